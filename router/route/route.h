// Decides where a router sends a request: to one slot, to several, to all of them, or to the coordinators. A "place" is
// one such destination (session/client/place.h).
//
// The decision depends only on the command, its keys, the lock prefixes and the placement rules. Which node serves a
// slot is looked up later, when the request is sent.
//
// Thread-safety: these are pure functions.
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "protocol/command/command.h"
#include "protocol/lock_keys.h"
#include "protocol/placement_rules.h"
#include "session/client/place.h"

namespace chainring::router {

using session::is_slot, session::kLockPlace, session::kPlaceCount, session::kRingPlace, session::Place;

// The setting lock-prefixes. The first byte of a key settles most questions.
class LockPrefixes {
 public:
  explicit LockPrefixes(std::vector<std::string> prefixes) : prefixes_(std::move(prefixes)) {
    for (const std::string& prefix : prefixes_) initials_[static_cast<uint8_t>(prefix[0])] = true;
  }

  // `tag` is hash_tag(key).
  [[nodiscard]] bool match(std::string_view key, std::string_view tag) const {
    return !key.empty() && (initials_[static_cast<uint8_t>(key[0])] || initials_[static_cast<uint8_t>(tag[0])]) &&
           protocol::has_lock_prefix(key, tag, prefixes_);
  }
  [[nodiscard]] const std::vector<std::string>& list() const { return prefixes_; }

 private:
  std::vector<std::string> prefixes_;
  std::array<bool, 256> initials_ = {};
};

// What decides the place of a key: the lock prefixes and patterns first, then the placement rules. Neither is owned.
struct Placing {
  const LockPrefixes& lock_prefixes;
  const protocol::Placement& placement;

  [[nodiscard]] Place place_of(std::string_view key) const {
    const std::string_view tag = protocol::hash_tag(key);
    const bool is_lock = lock_prefixes.match(key, tag) || placement.makes_lock(key);
    return is_lock ? kLockPlace : placement.slot_of(key, tag);
  }
};

// The result of route(). It is reused from request to request, so that routing does not allocate.
struct Plan {
  enum class Kind : uint8_t {
    one_place,  // the request's bytes go unchanged to `place`
    split,      // `keys` says which argument belongs to which place
    spans,      // a transaction over several slots, led by the head of `place`, which has the first key but for locks
    all_slots,  // goes to all heads, and the answers are merged
    scan,
    info,
    refused,  // `refusal` is the error to answer
  };
  struct Key {
    Place place = 0;
    uint32_t order = 0;     // its index among the request's keys, and so that of its value in the reply
    uint32_t argument = 0;  // its index in the request
  };

  Kind kind = Kind::refused;
  Place place = 0;
  std::vector<Key> keys;  // of a split: sorted by place, and within a place in the request's order
  std::string refusal;
  std::vector<size_t> positions;  // scratch

  // The places that the request needs. There are none if it concerns all slots, or is refused.
  [[nodiscard]] std::vector<Place> places() const;
};

// Calls `visit` with each run of plan.keys that are in the same place.
template <class Visit>
void for_each_place(const Plan& plan, Visit&& visit) {
  for (size_t begin = 0; begin < plan.keys.size();) {
    size_t end = begin + 1;
    while (end < plan.keys.size() && plan.keys[end].place == plan.keys[begin].place) ++end;
    visit(std::span(plan.keys).subspan(begin, end - begin));
    begin = end;
  }
}

// REQUIRES: arity_fits(command, args.size()).
void route(const protocol::CommandSpec& command, std::span<const std::string_view> args, const Placing& placing,
           Plan& plan);

// Whether any member of a chain answers the command as the head would. Not so for commands that tell how one member
// keeps a value (its memory, when it was last used), or that change this.
[[nodiscard]] inline bool any_member_answers(const protocol::CommandSpec& command) {
  return !command.has(protocol::kHeadOnly) && protocol::reads_named_keys(command);
}

}  // namespace chainring::router
