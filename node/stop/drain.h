// How long a node that was asked to stop goes on: it hands over its slots first, and serves them until then.
// What nobody takes, it saves.
//
// Thread-safety: none; one owner. What the constructor takes is not owned and outlives it.
#pragma once

#include <algorithm>

#include "node/stop/slot_files.h"
#include "session/peer/coordinator_link.h"

namespace chainring::node {

class Drain {
 public:
  Drain(NodeState& state, const session::CoordinatorLink& coordinator, const SlotFiles& files)
      : state_(state), coordinator_(coordinator), files_(files) {}

  void begin() {
    const Micros now = state_.now.mono;
    const Millis timeout = state_.settings.number(Setting::drain_timeout_ms);
    drained_by_ = now + timeout * kMicrosPerMilli;
    leaves_at_ = now + (files_.saves() ? std::min(kWholeClusterWithin, timeout * kMicrosPerMilli / 4) : 0);
    drain_sent_ = state_.store.chains().copies().bytes_sent();
    if (timeout != 0 && state_.store.chains().copies().any()) copying_until_ = now + kDrainGoesOn;
    state_.heartbeat_due = true;  // it carries the request to leave
    if (is_in_a_chain() && !state_.table.message().stopped)
      state_.log.info("stopping: the slots are handed over to others first");
  }
  [[nodiscard]] bool has_begun() const { return drained_by_ != kNever; }
  [[nodiscard]] Micros deadline() const { return drained_by_; }
  [[nodiscard]] Micros ends_at() const {
    return saving_until_ != 0 ? saving_until_ : std::min(std::max(drained_by_, copying_until_), alone_until_);
  }
  // For heartbeats.
  [[nodiscard]] bool leaves() const { return state_.now.mono >= leaves_at_ && !state_.table.message().saves; }
  [[nodiscard]] protocol::Ending ending() const {
    return !has_begun()         ? protocol::Ending::no
           : saving_until_ != 0 ? protocol::Ending::saving
                                : protocol::Ending::asked;
  }

  // Returns whether it is over; call it in each turn until then. Others in its chains do without this node at once.
  // What is left in the end are slots of which it has the only copy. REQUIRES: has_begun().
  [[nodiscard]] bool update() {
    if (!is_in_a_chain()) return true;
    const Micros now = state_.now.mono;
    if (saving_until_ != 0 || state_.table.message().saves) return has_given_saving_up();
    const uint64_t sent = state_.store.chains().copies().bytes_sent();
    if (std::exchange(drain_sent_, sent) != sent) copying_until_ = now + kDrainGoesOn;
    alone_until_ = anyone_takes_over() ? kNever : std::min(alone_until_, now + kWaitForOthers);
    if (now < ends_at()) return false;
    if (files_.saves() && state_.serving()) return has_given_saving_up();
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

  // When all nodes are asked to end within this time, none has given its copies up, and all of them save.
  static constexpr Micros kWholeClusterWithin = 2 * kMicrosPerSecond;
  // For each step of the coordinators, before the saving and after it.
  static constexpr Micros kWaitForSeal = 10 * kMicrosPerSecond;

  [[nodiscard]] bool has_given_saving_up() {
    const bool gets_on = std::exchange(table_seen_, state_.table.version()) != state_.table.version();
    if (gets_on || files_.is_saving()) saving_until_ = state_.now.mono + kWaitForSeal;
    if (state_.now.mono < saving_until_) return false;
    state_.log.warning("the coordinators have not noted this node's slots as saved; the next start says what is there");
    return true;
  }

  // Whether this node is in a chain that is in force or intended, unless the table shows that it has saved that.
  [[nodiscard]] bool is_in_a_chain() const {
    const protocol::TableMessage& table = state_.table.message();
    if (state_.self == kNoMember || (table.stopped && !table.saves)) return false;
    return std::ranges::any_of(table.ranges, [&](const protocol::TableRange& range) {
      if (!ring::names(range, state_.self)) return false;
      const protocol::Seal* const seal = protocol::seal_of(table.seals, range);
      if (seal == nullptr || seal->outcome_of(state_.self) == nullptr) return true;
      return range.next_epoch != seal->held && ring::contains(range.next_chain, state_.self);
    });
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
  const SlotFiles& files_;
  Micros leaves_at_ = kNever;  // when it asks others to do without it
  Micros saving_until_ = 0;    // 0: it does not wait for a seal
  TableVersion table_seen_ = 0;
  Micros drained_by_ = kNever;   // the latest time for handing over the slots
  Micros copying_until_ = 0;     // the same while copies leave; 0: none did
  Micros alone_until_ = kNever;  // how long it waits for somebody who could take them over; kNever: there is one
  uint64_t drain_sent_ = 0;      // CopySource::bytes_sent()
};

}  // namespace chainring::node
