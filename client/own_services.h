// Where the services of this machine listen, as the files of its installation say. A host of a cluster listens only on
// its own address [listens-as-listed], so 127.0.0.1 does not reach it.
//
// Thread-safety: safe; reads files, and may look up names.
#pragma once

#include <string>
#include <vector>

#include "server/config/config_file.h"

namespace chainring::client {

// The file of `chainring host` in this folder, with the addresses and the directory that secrets.env gives to the
// service.
[[nodiscard]] server::HostFile read_installed_host(const std::string& folder);

// The addresses or names to try, of which the likeliest comes first. All belong to this machine. The last one is
// 127.0.0.1, unless that is another entry in the list of hosts. The result is not empty.
[[nodiscard]] std::vector<std::string> own_service_hosts(const std::string& folder);

}  // namespace chainring::client
