// How the LRU and LFU policies rank keys: by the use before the last one (LRU-2: O'Neil, O'Neil and Weikum, 1993). So a
// key that a scan has read once goes before those that are used again and again.
//
// A working set that moves wants the opposite: all its keys are new, and those that stay in their way were used often.
// Therefore the use before the last one counts as `patience` ago at most, also for keys that were used only once. With
// little patience the ranking is that of plain LRU. The patience grows with each use of a key that plain LRU would have
// given up, and shrinks when one comes back that it would have kept.
//
// Time is counted in uses of all keys. What is known of a key are 15 bits, its *stamp*: when it was used last, and how
// long before that it had been used, in steps of half an octave.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <optional>

namespace chainring::engine {

class Recency {
 public:
  // Some key is used, when eviction chooses among so many.
  void tick(uint64_t keys);
  // A stamp is never 0. Uses that follow each other closely count as one: a client that stores what it has missed and
  // reads it at once has used it once.
  [[nodiscard]] uint16_t after_use(uint16_t stamp, uint64_t keys);
  // Of a key that is new; `evicted` is its stamp from when it was evicted, if that is still known.
  [[nodiscard]] uint16_t after_first_use(std::optional<uint16_t> evicted, uint64_t keys);
  // Greater for keys that shall stay; above kLeastRank for keys that were used lately.
  [[nodiscard]] int64_t rank(uint16_t stamp) const;
  static constexpr int64_t kLeastRank = -1000;

  // Uses were not noted for a while: the stamps of before rank below kLeastRank.
  void begin_anew() { now_ += 1000; }

  // Learns how long plain LRU would keep a key: as many keys are used in that time as there is room for. `stored` is
  // the stamp of a random key. `evicted` is that of a random place among `places` for evicted keys, if it is in use.
  void observe(uint16_t stored, std::optional<uint16_t> evicted, uint64_t places, uint64_t keys);

 private:
  static constexpr uint32_t kUnitsPerRound = 32;  // a round is as many uses as there are keys
  static constexpr uint32_t kPatienceMin = kUnitsPerRound, kPatienceMax = 16 * kUnitsPerRound;
  static constexpr int kGapBits = 4;
  struct Gaps;

  [[nodiscard]] static const Gaps& gaps();
  [[nodiscard]] uint16_t make_stamp(uint32_t gap) const;  // of a key that is used now
  [[nodiscard]] uint32_t age(uint16_t stamp) const;
  void learn(bool patience_pays, uint64_t keys);

  uint32_t now_ = 0;
  uint64_t uses_ = 0;  // since the last unit of time, times kUnitsPerRound
  double patience_ = kPatienceMax;
  double lru_keeps_ = kUnitsPerRound;
  double agreement_ = 0;  // of the last few hundred lessons: 1 when patience always paid, -1 when it never did
};

}  // namespace chainring::engine
