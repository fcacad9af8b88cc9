// A simulated operator who recovers a cluster that has lost all its coordinators. It asks every running node for its
// newest table, and tells the new coordinators to found the next generation from these tables [next-generation]. It
// repeats this until they have done so.
//
// Thread-safety: none.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/world/process.h"
#include "base/world/transport.h"
#include "protocol/resp.h"

namespace chainring::sim {

class RecoveryOperator final : public Process {
 public:
  struct Plan {
    std::vector<Address> nodes;
    std::vector<Address> coordinators;
    std::function<bool(size_t)> lives;   // whether that node runs
    std::function<void()> founded;       // called once
    Micros patience = kMicrosPerSecond;  // then it closes the connection and connects again
  };
  RecoveryOperator(Plan plan, Transport& transport) : plan_(std::move(plan)), transport_(transport) {}

  [[nodiscard]] Status start(Now now) override;
  void turn(Now now, std::span<const NetEvent> events) override;
  [[nodiscard]] Micros next_wake() const override { return done_ ? kNever : act_at_; }
  void request_stop(Now) override {}
  [[nodiscard]] bool finished() const override { return false; }
  [[nodiscard]] Status outcome() const override { return {}; }

 private:
  void dial(Now now);
  void hang_up(Now now);
  void ask();
  void take(Now now, const protocol::ReplyValue& reply);
  // It asks the nodes one after the other, then a coordinator.
  [[nodiscard]] bool asks_a_node() const { return next_node_ < plan_.nodes.size(); }

  Plan plan_;
  Transport& transport_;
  ConnId conn_ = kNoConn;
  size_t next_node_ = 0;
  size_t next_coordinator_ = 0;  // coordinators are asked in turn
  std::vector<std::string> statements_;
  Micros act_at_ = 0;  // when it connects next, or stops waiting
  bool done_ = false;
};

}  // namespace chainring::sim
