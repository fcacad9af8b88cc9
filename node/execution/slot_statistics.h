// What executions cost this node, by slot and by command: processor time, and bytes of requests and replies.
//
// No clock is read for a command. The length of a turn, which the event loop measures in any case, is shared out among
// what was executed in it: by requests, bytes, and the elements that commands say they look at. The shares are added in
// the next turn, all at once, so that the waits for memory overlap.
//
// Thread-safety: none; one owner. Limits: 24 bytes for each slot, 24 more while it is in use, and 20 for each request
// of a turn.
#pragma once

#include <algorithm>
#include <array>
#include <bitset>
#include <vector>

#include <numeric>
#include "base/ids.h"
#include "base/time.h"
#include "protocol/command/command.h"
#include "protocol/wire/load_messages.h"

namespace chainring::node {

class SlotStatistics {
 public:
  struct Use {
    uint64_t cpu_ns = 0;
    uint64_t bytes_in = 0;
    uint64_t bytes_out = 0;
  };

  // In this turn a request was executed.
  [[gnu::always_inline]] void note(Slot slot, protocol::CommandId command, size_t bytes_in, size_t bytes_out) {
    ++requests_[static_cast<size_t>(command)];
    add({slot, command, kRequestWork + work_of(bytes_in + bytes_out), capped(bytes_in), capped(bytes_out)});
  }
  // In this turn a command looked at so many elements. It may go on in the next one.
  void note_elements(Slot slot, protocol::CommandId command, size_t elements) {
    add({slot, command, capped(elements * kElementWork), 0, 0});
  }
  // In this turn something else took long, so its length says nothing about the requests.
  void note_other_work() { mixed_ = true; }

  // Call it at the beginning of each turn. `worked`: the length of the last one (Now::worked).
  void begin_turn(Micros worked);

  [[nodiscard]] const Use& of(Slot slot) const { return uses_[slot]; }
  [[nodiscard]] uint64_t cpu_ns(protocol::CommandId command) const { return by_command_[static_cast<size_t>(command)]; }

  [[nodiscard]] uint64_t cpu_ns() const { return std::accumulate(by_command_.begin(), by_command_.end(), uint64_t{0}); }
  // The measure by which requests share the time of a turn.
  [[nodiscard]] static uint64_t work_of_request(size_t bytes, size_t elements) {
    return kRequestWork + work_of(bytes) + elements * kElementWork;
  }

  // Counters of the database.
  struct Keys {
    uint64_t hits = 0;
    uint64_t misses = 0;
    uint64_t evictions = 0;
  };
  static constexpr size_t kHottestMax = 10;
  // The rates since the last call, and the slots that took most time. Call it about once a second.
  [[nodiscard]] protocol::NodeLoad sample(Micros now, const Keys& keys);
  // The slot that took most time, as of the last sample(). Its time is 0 if no slot was used.
  [[nodiscard]] protocol::HotSlot hottest() const;

 private:
  // In some nanoseconds, so roughly; only the proportions count.
  static constexpr uint32_t kRequestWork = 512;
  static constexpr uint32_t kElementWork = 32;
  static constexpr size_t kBytesPerWork = 4;

  struct Noted {
    Slot slot;
    protocol::CommandId command;
    uint32_t work;
    uint32_t bytes_in;
    uint32_t bytes_out;
  };

  [[nodiscard]] static uint32_t capped(size_t value) {
    return static_cast<uint32_t>(std::min<size_t>(value, UINT32_MAX / 2));
  }
  [[nodiscard]] static uint32_t work_of(size_t bytes) { return capped(bytes / kBytesPerWork); }
  void add(const Noted& noted) {
    noted_.push_back(noted);
    work_ += noted.work;
  }

  std::vector<Use> uses_ = std::vector<Use>(kSlotCount);
  std::array<uint64_t, protocol::kCommandCount> by_command_{};
  std::vector<Noted> noted_;  // in this turn
  uint64_t work_ = 0;         // of noted_
  bool mixed_ = false;
  std::array<uint64_t, protocol::kCommandCount> requests_{};  // since the last sample(), like the next one
  uint64_t busy_us_ = 0;

  // As of the last sample().
  struct Sampled {
    Slot slot = 0;
    uint32_t us_per_second = 0;
    uint64_t cpu_ns = 0;
    uint64_t bytes = 0;
  };
  std::vector<Sampled> sampled_;        // the slots that were used since then, or whose rate is not yet 0
  std::bitset<kSlotCount> is_sampled_;  // by slot: whether sampled_ has it
  Keys sampled_keys_;
  Micros sampled_at_ = 0;
};

}  // namespace chainring::node
