// Reads the files of this machine's installation, and finds where its services listen. A host of a cluster listens only
// on its own address [listens-as-listed], so 127.0.0.1 does not reach it.
//
// Thread-safety: safe; reads files, and may look up names.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "server/config/config_file.h"
#include "server/config/environment_file.h"

namespace chainring::client {

// The folder with the configuration of the services of this host, as the installation made it.
[[nodiscard]] std::string services_folder();

// The paths of the files for separate units in such a folder: those of the router, the coordinator and the nodes.
[[nodiscard]] std::vector<std::pair<Role, std::string>> unit_files_in(const std::string& folder);

// The settings in a file. What is wrong in it is left out, because the process that has the file reports that.
[[nodiscard]] Settings settings_in(const std::string& file, Role role);

// What the files in such a folder say, as far as they can be read.
struct Installation {
  struct Unit {
    std::string path;
    Settings settings;
  };
  std::string host_path;
  server::HostFile host;            // with the addresses and the directory that secrets.env gives to the service
  server::FileVariables variables;  // of secrets.env
  std::vector<Unit> units = {};     // in the order of unit_files_in()
};
[[nodiscard]] Installation read_installation(const std::string& folder = services_folder());

// The addresses or names to try, of which the likeliest comes first. All belong to this machine. The last one is
// 127.0.0.1, unless that is another entry in the list of hosts. The result is not empty.
[[nodiscard]] std::vector<std::string> own_service_hosts(const Installation& installed);

}  // namespace chainring::client
