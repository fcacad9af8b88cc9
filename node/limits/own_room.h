// How a member that is short of memory makes room by itself: it compresses strings of all its slots. Only what is left
// then has to be given up, which the heads of the slots do (node/limits/room_requests.h).
//
// Pure. Thread-safety: none; one owner.
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>
#include <utility>

#include "base/random.h"
#include "base/time.h"
#include "engine/database.h"
#include "protocol/wire/messages.h"

namespace chainring::node {

class OwnRoom {
 public:
  void enable(bool compresses) { compresses_ = compresses; }

  // Makes room for one turn. `bytes_short` is what the member is short of. Returns what the heads shall give up, every
  // few milliseconds, since each time takes a message to each of them; else 0.
  [[nodiscard]] uint64_t make_for_turn(engine::Database& database, std::span<const protocol::SlotRange> slots,
                                       uint64_t bytes_short, Random& random, Micros now) {
    const uint64_t expected = left_ + asked_for_;  // from the heads
    goes_on_ = false;
    if (!compresses_ || now < tries_again_at_) {
      left_ = bytes_short;
    } else if (bytes_short > expected) {
      const uint64_t wanted = bytes_short - expected;
      const engine::Database::Room room = database.compress(slots, wanted, kKeysPerTurnMax, random);
      left_ += room.left;
      goes_on_ = room.made + room.left < wanted;
      if (goes_on_ && room.made < room.left / kWorthwhilePart) {
        left_ = bytes_short;
        tries_again_at_ = now + kPauseInVain;
        goes_on_ = false;
      }
    }
    if (now < asks_again_at_) return 0;
    asks_again_at_ = now + kAsksEvery;
    return asked_for_ = std::min(bytes_short, std::exchange(left_, 0));
  }
  void has_enough() { goes_on_ = false; }
  // Whether there is more to do, and the next turn shall follow at once.
  [[nodiscard]] bool goes_on() const { return goes_on_; }

  // Makes room for one write. Returns what is left to give up.
  [[nodiscard]] uint64_t make_for_write(engine::Database& database, std::span<const protocol::SlotRange> slots,
                                        uint64_t bytes, Random& random, Micros now) const {
    if (!compresses_ || now < tries_again_at_) return bytes;
    return bytes - std::min(bytes, database.compress(slots, bytes, kKeysPerWriteMax, random).made);
  }

 private:
  static constexpr Micros kAsksEvery = 5 * kMicrosPerMilli;
  static constexpr size_t kKeysPerTurnMax = 200;  // some tenths of a millisecond
  static constexpr size_t kKeysPerWriteMax = 10;
  // When compressing makes less than this part of the room, it waits for a while.
  static constexpr uint64_t kWorthwhilePart = 8;
  static constexpr Micros kPauseInVain = 100 * kMicrosPerMilli;

  bool compresses_ = false;
  bool goes_on_ = false;
  uint64_t left_ = 0;       // to the heads, since they were asked last
  uint64_t asked_for_ = 0;  // last time
  Micros asks_again_at_ = 0;
  Micros tries_again_at_ = 0;
};

}  // namespace chainring::node
