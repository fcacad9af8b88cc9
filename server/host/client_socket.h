// Opens the Unix socket that the setting `unixsocket` names. Thread-safety: safe.
#pragma once

#include <string>

#include "base/settings/settings.h"
#include "base/text.h"
#include "io/net/socket_file.h"

namespace chainring::server {

// `settings` gives the permissions. An error names the setting and the path.
[[nodiscard]] inline Result<io::SocketFile> open_client_socket(const std::string& path, const Settings& settings) {
  Result<io::SocketFile> file = io::SocketFile::open(path, settings.socket_permissions());
  if (file) return file;
  return Status(file.status().code(), concat("cannot listen on the unixsocket ", path, ": ", file.status().message()));
}

}  // namespace chainring::server
