// Follows the list of hosts in the host's file, so that an edit needs no restart [hosts-follow].
//
// Thread-safety: none; one owner. The calls block on the file, and on looking up the names of a changed list.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/log.h"
#include "supervisor/host/host_list.h"

namespace chainring::supervisor {

class ListedHosts {
 public:
  // Both arguments outlive it. A list from an option or a variable never changes.
  ListedHosts(const server::RoleCommand& command, Log& log);

  // Returns the list if it has changed, and if this host has the same entry and address in it as in `present`.
  [[nodiscard]] std::optional<HostList> take_change(const HostList& present);

 private:
  const server::RoleCommand& command_;
  Log& log_;
  std::optional<std::vector<std::string>> in_file_;  // as last read; nullopt: the file does not count
  std::string trouble_;                              // with the file, as last logged
};

}  // namespace chainring::supervisor
