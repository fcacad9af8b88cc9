// Lets the parent of nodes tell the coordinators that a node has exited, so that they need not wait for its lease
// [early-failover]. The parent chooses the incarnation of each node that it starts, and so knows whom to name.
//
// A thread sends the notices (peer/exit_notifier.h). It starts with the first notice. A notice that is lost or refused
// is not reported, because the node's lease then expires as usual.
//
// Thread-safety: none; one owner.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/settings/settings.h"

namespace chainring::server {

// Draws an incarnation, and writes it into `environment` (ChildCommand::environment) in place of an earlier one.
// REQUIRES: the parent calls it anew for every process that it starts, because no two may have the same incarnation.
[[nodiscard]] Incarnation choose_child_incarnation(std::vector<std::string>& environment);

// The incarnation that the parent of this process has chosen, or else a random one. A value that another process has
// put into the environment is ignored. REQUIRES: no other thread changes the environment.
[[nodiscard]] Incarnation own_incarnation();

class ExitNotices {
 public:
  ExitNotices();
  ~ExitNotices();  // waits up to 200 ms for notices that are still on their way
  ExitNotices(const ExitNotices&) = delete;
  ExitNotices& operator=(const ExitNotices&) = delete;

  // Returns at once. `settings` are the node's: they give the coordinators, the secrets and the length of a lease.
  // REQUIRES: waitpid() has reported the exit of the process with this incarnation.
  void tell(Incarnation exited, const Settings& settings);

 private:
  class Sender;
  std::unique_ptr<Sender> sender_;  // nullptr before the first notice
};

}  // namespace chainring::server
