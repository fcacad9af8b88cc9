// How long a node that was asked to stop goes on: it hands over its slots first, and serves them until then.
//
// Thread-safety: none; one owner. The state and the link are not owned and outlive it.
#pragma once

#include <algorithm>

#include "node/member/node_state.h"
#include "session/peer/coordinator_link.h"

namespace chainring::node {

class Drain {
 public:
  Drain(NodeState& state, const session::CoordinatorLink& coordinator) : state_(state), coordinator_(coordinator) {}

  void begin() {
    const Micros now = state_.now.mono;
    const Millis timeout = state_.settings.number(Setting::drain_timeout_ms);
    drained_by_ = now + timeout * kMicrosPerMilli;
    drain_sent_ = state_.store.chains().copies().bytes_sent();
    if (timeout != 0 && state_.store.chains().copies().any()) copying_until_ = now + kDrainGoesOn;
    state_.heartbeat_due = true;  // it carries the request to leave
    if (is_in_a_chain()) state_.log.info("stopping: the slots are handed over to others first");
  }
  [[nodiscard]] bool has_begun() const { return drained_by_ != kNever; }
  [[nodiscard]] Micros deadline() const { return drained_by_; }
  [[nodiscard]] Micros ends_at() const { return std::min(std::max(drained_by_, copying_until_), alone_until_); }

  // Returns whether it is over; call it in each turn until then. Others in its chains do without this node at once.
  // What is left in the end are slots of which it has the only copy. REQUIRES: has_begun().
  [[nodiscard]] bool update() {
    if (!is_in_a_chain()) return true;
    const Micros now = state_.now.mono;
    const uint64_t sent = state_.store.chains().copies().bytes_sent();
    if (std::exchange(drain_sent_, sent) != sent) copying_until_ = now + kDrainGoesOn;
    alone_until_ = anyone_takes_over() ? kNever : std::min(alone_until_, now + kWaitForOthers);
    if (now < ends_at()) return false;
    if (state_.settings.number(Setting::drain_timeout_ms) != 0) {
      state_.log.warning(now < alone_until_
                             ? "the slots could not be handed over in time; what only this node held is lost"
                             : "nobody is there to take over the slots; what only this node held is lost");
    }
    return true;
  }

 private:
  // How long a node that was asked to end waits for others who could take over its slots, such as one that is being
  // started again. When the whole cluster is stopped, nobody comes.
  static constexpr Micros kWaitForOthers = 5 * kMicrosPerSecond;
  // A node goes on beyond drain-timeout-ms until it has copied nothing for so long.
  static constexpr Micros kDrainGoesOn = 5 * kMicrosPerSecond;

  // Whether this node is in a chain that is in force or intended.
  [[nodiscard]] bool is_in_a_chain() const {
    const std::vector<protocol::TableRange>& ranges = state_.table.message().ranges;
    return state_.self != kNoMember && !state_.table.message().stopped &&
           std::any_of(ranges.begin(), ranges.end(),
                       [&](const auto& range) { return ring::names(range, state_.self); });
  }

  // Whether there is another node that is not about to end, and a leader who could give it the slots.
  [[nodiscard]] bool anyone_takes_over() const {
    if (!state_.serving() && coordinator_.none_runs()) return false;
    const std::vector<protocol::TableMember>& members = state_.table.message().members;
    return std::any_of(members.begin(), members.end(), [this](const protocol::TableMember& member) {
      const bool stays = member.state == protocol::MemberState::up || member.state == protocol::MemberState::joining;
      return stays && member.id != state_.self;
    });
  }

  NodeState& state_;
  const session::CoordinatorLink& coordinator_;
  Micros drained_by_ = kNever;   // the latest time for handing over the slots
  Micros copying_until_ = 0;     // the same while copies leave; 0: none did
  Micros alone_until_ = kNever;  // how long it waits for somebody who could take them over; kNever: there is one
  uint64_t drain_sent_ = 0;      // CopySource::bytes_sent()
};

}  // namespace chainring::node
