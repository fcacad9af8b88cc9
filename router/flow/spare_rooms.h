// Gives each link to a node some room that no request has reserved.
//
// **[spare-room]** While the router has memory, all replies on a link share up to kBytesMax, so a long reply among
// short ones is not declined. The router renews this room when it was used, and when the earlier requests are answered.
// An ordinary write has no undo log, so one write may exceed the spare room, and uses it up. Until the renewal, a write
// runs as a long command if it can return stored data and its keys hold more than its room.
//
// Thread-safety: none. What the constructor gets is not owned and outlives it. Units: bytes.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>

#include "protocol/wire/flow_messages.h"
#include "router/operation/operation.h"
#include "session/client/reply_room.h"

namespace chainring::router {

class SpareRooms {
 public:
  SpareRooms(const session::ReplyRoom& room, Links& links, const Dispatcher& dispatcher)
      : room_(room), links_(links), dispatcher_(dispatcher) {}

  // The link is new, or a reply on it has exceeded the room of its request.
  void note_use(const Lane& lane) {
    if (lane.member() == kNoMember) return;
    spares_[lane.member()].is_used = true;
    due_at_ = 0;
  }
  [[nodiscard]] bool has_work() const { return due_at_ != kNever; }
  [[nodiscard]] Micros next_tick() const { return dispatcher_.states_room() ? due_at_ : kNever; }

  void tick(Micros now) {
    if (now < next_tick()) return;
    due_at_ = kNever;
    std::erase_if(spares_, [this](const auto& spare) { return links_.member_lane(spare.first) == nullptr; });
    const size_t bytes = std::min(room_.spare() / std::max<size_t>(spares_.size(), 1), kBytesMax);
    for (auto& [member, spare] : spares_) {
      Lane& lane = *links_.member_lane(member);
      if (!spare.is_used || !lane.open()) continue;
      // The replies that have used the last but one grant have to arrive and be counted first.
      if (bytes < session::Window::kLightBytesMax || lane.answered_below() < spare.given_before) {
        due_at_ = now + kRetryAfter;
        continue;
      }
      lane.post(protocol::FrameType::spare_room, protocol::SpareRoom{bytes});
      spare = {false, lane.next_id()};
    }
  }

 private:
  static constexpr size_t kBytesMax = size_t{4} << 20;
  static constexpr Micros kRetryAfter = 10 * kMicrosPerMilli;

  struct Spare {
    bool is_used = false;
    uint64_t given_before = 0;  // the id of a request
  };

  const session::ReplyRoom& room_;
  Links& links_;
  const Dispatcher& dispatcher_;
  std::map<MemberId, Spare> spares_;
  Micros due_at_ = kNever;
};

}  // namespace chainring::router
