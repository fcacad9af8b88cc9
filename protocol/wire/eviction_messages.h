// What the members and heads of a full cache tell each other [heads-evict]; see docs/design/eviction.md.
//
// Thread-safety: plain values. Units: bytes, and engine::Coldness.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/release.h"
#include "base/time.h"

namespace chainring::protocol {

// What a member wants heads to do with requests.
enum class MemoryNeed : uint8_t {
  none,
  wait,    // the member is above maxmemory, and evictions are making room: hold requests and copies
  refuse,  // the member is above maxmemory, and nothing can be evicted: refuse writes that need memory
};

// Each statement replaces the member's last one, so a lost or repeated one does no harm.
struct MemoryLevel {
  static constexpr uint32_t kWhole = 1 << 16;

  uint64_t capacity = UINT64_MAX;  // a larger value could not fit even if all keys were evicted
  uint64_t excess = 0;             // how far the member is above its target; if not 0, the head answers with an offer
  uint32_t share = 0;              // the part of the excess, out of kWhole, that this head shall evict
  uint32_t least_coldness = 0;     // the head spares warmer keys, because another head has much colder ones
  MemoryNeed need = MemoryNeed::none;
  void fields(auto& a) { a(capacity, excess, share, least_coldness, need); }
};

// What a head could evict in the slots that it shares with the member.
struct EvictionOffer {
  uint64_t bytes = 0;     // an estimate of all that the policy may evict there
  uint32_t coldness = 0;  // of its next victims
  void fields(auto& a) { a(bytes, coldness); }
};

// A use of one of the keys that the prediction of hit ratios follows [hit-curve].
struct FollowedUse {
  enum class Kind : uint8_t { hit, miss, write, removal };

  uint64_t hash = 0;
  Millis at = 0;        // a time of keys
  Millis deadline = 0;  // like `bytes`, only for a hit and a write
  uint32_t bytes = 0;
  Slot slot = 0;
  uint8_t db = 0;
  Kind kind = Kind::hit;
  void fields(auto& a) { a(hash, at, deadline, bytes, slot, db, kind); }
};

// A read that other members of the key's chain have to hear of [read-hints]. It travels as it lies in memory, because
// there is one for every few reads.
struct ReadHint {
  enum class Kind : uint8_t {
    repeat,   // only the head wants it, to rank the key
    first,    // the first use of the key in this second
    counted,  // it has raised the counter of an LFU policy
  };

  uint64_t hash;
  uint32_t second;  // of the time of keys
  Slot slot;
  uint8_t db;
  Kind kind;
};
static_assert(sizeof(ReadHint) == 16, "it has no padding");

// The reads that a member has answered since its last such message [read-hints].
struct KeysRead {
  struct Key {
    Slot slot = 0;
    uint64_t hash = 0;
    void fields(auto& a) { a(slot, hash); }
  };
  std::vector<Key> keys;  // before kGrowthVersion, in place of `hints`, and only to the head
  // All reads of the keys whose hash, cut to its low 32 bits, is below `followed_below`.
  std::vector<FollowedUse> followed = {};
  uint32_t followed_below = 0;
  std::string hints = {};  // an array of ReadHint
  bool has_gap = false;    // the sender has dropped hints, because it could not reach the receiver
  // A head that is asked how a key is used wants all hints at once [idle-time]. It sends the time of its own clock, and
  // the member repeats that time after the last hint that it had. 0 stands for none.
  Micros question = 0;
  Micros answer = 0;
  void fields(auto& a) {
    a(keys, followed, followed_below);
    if (a.version() >= kGrowthVersion) a(hints, has_gap, question, answer);
  }
};

}  // namespace chainring::protocol
