// The new coordinators that `chainring recover` turns into the next generation of a cluster [next-generation].
//
// Thread-safety: none; one owner. The calls block until they are done or interrupted. `interrupts` outlives it.
#pragma once

#include <set>
#include <span>
#include <string>
#include <vector>

#include "base/settings/settings.h"
#include "client/recovery_report.h"
#include "client/ring_connection.h"
#include "console/interrupt.h"

namespace chainring::cli {

class NewGroup {
 public:
  // REQUIRES: `coordinators` is not empty.
  NewGroup(std::vector<Settings::NamedAddress> coordinators, client::RedisEndpoint login,
           console::Interrupts& interrupts);

  // Takes the cluster that these coordinators run out of `ids`, unless it is the only one.
  void leave_out_own_cluster(std::set<std::string>& ids);
  // Returns the JSON of the recovery that the statements would lead to.
  [[nodiscard]] Result<std::string> plan(const std::vector<std::string>& statements);
  // Starts that generation, and tells `nodes` where its coordinators are.
  [[nodiscard]] Status found(const client::RecoveryReport& plan, const std::vector<std::string>& statements,
                             bool accepts_loss, std::span<const client::RedisEndpoint> nodes);
  [[nodiscard]] client::RingConnection& first() { return rings_.front(); }

 private:
  void tell_coordinators(const client::RedisEndpoint& process) const;
  [[nodiscard]] Result<std::string> ask_leader(const std::vector<std::string>& words);
  [[nodiscard]] std::string form_group() const;
  [[nodiscard]] bool is_founded(const client::RecoveryReport& plan);

  const std::vector<Settings::NamedAddress> coordinators_;
  const client::RedisEndpoint login_;
  console::Interrupts& interrupts_;
  std::vector<client::RingConnection> rings_;  // to each of them
};

}  // namespace chainring::cli
