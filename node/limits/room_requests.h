// A member whose memory is nearly full asks the heads of all its slots, itself among them, to give up keys: each as
// many bytes as it heads slots. If the member made room alone, out of the slots that it heads, nothing would be left
// there, while others kept what nobody uses [heads-evict]. Here are the requests that this head still has to meet.
//
// A request takes the place of the member's last one. A lost one does not matter: it asks again as long as it is short.
//
// Pure. Thread-safety: none; one owner.
#pragma once

#include <algorithm>
#include <map>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "protocol/wire/messages.h"
#include "ring/table.h"

namespace chainring::node {

class RoomRequests {
 public:
  // After a search in vain, as when no key has a deadline.
  static constexpr Micros kPauseAfterNothing = 100 * kMicrosPerMilli;

  void ask(MemberId member, uint64_t bytes) { owed_[member].bytes = bytes; }
  // Whose turn it is to get something now; kNoMember for nobody.
  [[nodiscard]] MemberId next(Micros now) {
    const auto wants = [now](const auto& member) { return member.second.bytes > 0 && member.second.not_before <= now; };
    auto at = std::find_if(owed_.upper_bound(last_), owed_.end(), wants);
    if (at == owed_.end()) at = std::find_if(owed_.begin(), owed_.end(), wants);
    return at == owed_.end() ? kNoMember : last_ = at->first;
  }
  [[nodiscard]] Micros next_at() const {
    Micros next = kNever;
    for (const auto& [member, owed] : owed_) {
      if (owed.bytes > 0) next = std::min(next, owed.not_before);
    }
    return next;
  }
  [[nodiscard]] uint64_t bytes(MemberId member) const { return owed_.at(member).bytes; }
  // So much was given up for it; 0: there was nothing to give.
  void met(MemberId member, uint64_t bytes, Micros now) {
    Owed& owed = owed_.at(member);
    if (bytes == 0) owed.not_before = now + kPauseAfterNothing;
    owed.bytes = bytes == 0 ? 0 : owed.bytes - std::min(owed.bytes, bytes);
  }

  // The slots that `self` heads by these ranges of a table, and `member` has.
  [[nodiscard]] static std::vector<protocol::SlotRange> slots(const std::vector<protocol::TableRange>& ranges,
                                                              MemberId self, MemberId member) {
    std::vector<protocol::SlotRange> slots;
    for (const protocol::TableRange& range : ranges) {
      const bool shared = ring::contains(range.chain, member) && range.chain.front() == self;
      if (shared) slots.push_back({range.first, range.last});
    }
    return slots;
  }
  // The heads of the slots that the member has, and how many of these each of them heads.
  [[nodiscard]] static std::map<MemberId, uint64_t> heads(const ring::Table& table, MemberId member) {
    std::map<MemberId, uint64_t> heads;
    for (const protocol::TableRange& range : table.message().ranges) {
      if (ring::contains(range.chain, member)) heads[range.chain.front()] += range.last - range.first + 1U;
    }
    return heads;
  }

 private:
  struct Owed {
    uint64_t bytes = 0;
    Micros not_before = 0;
  };
  std::map<MemberId, Owed> owed_;
  MemberId last_ = kNoMember;
};

}  // namespace chainring::node
