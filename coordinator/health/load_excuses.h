// Tells whether the load of clients or a move of keys explains why a host is slow [load-is-no-fault]. Excluding such a
// host would only move the load to the next one.
//
// The load explains the slowness in these cases:
//   - A node spends a quarter of its time on one slot, or the head of the home is overloaded.
//   - A node carries at least 10 MiB/s, and more than all other nodes together. That may fill its link. The clients of
//     a router inside it count too.
//   - One of these held within the last seven seconds, so that its slow pings still count.
//   - The traffic of clients doubled as the slowness began, and exceeds 1 MiB/s. A move of keys that carries more than
//     1 MiB is such a surge too.
//
// Volatile. Pure: time is an argument. Thread-safety: none; one owner.
#pragma once

#include <deque>
#include <map>
#include <optional>

#include "coordinator/health/witness_book.h"

namespace chainring::coordinator {

class LoadExcuses {
 public:
  void on_load(MemberId member, const protocol::NodeLoad& load, bool heads_home, Micros now);
  // A move of keys is about to begin, and will carry so many bytes.
  void on_key_move(uint64_t bytes) { moving_bytes_ = bytes; }
  // Call it regularly. `is_slow` says whether some host or link is slow.
  void advance(bool is_slow, bool keys_move, Micros now);

  // Whether a node of the host has had a load in the last seconds that would make the next host slow too.
  [[nodiscard]] bool has_hot_slot(std::string_view host, const WitnessBook& book) const;
  // Whether the slowness began with a surge of traffic that still lasts. That excuses it for a minute at most.
  [[nodiscard]] bool is_saturated() const { return surge_from_ != 0; }

 private:
  struct Sample {
    Micros at = 0;
    uint64_t bytes = 0;  // in a second
  };
  struct Load : Sample {
    std::optional<Micros> hot_at;  // when the member was last overloaded, if that still counts
  };

  [[nodiscard]] uint64_t total_bytes() const;

  std::map<MemberId, Load> loads_;
  std::deque<Sample> totals_;  // of the cluster, for as long as pings take to show slowness
  uint64_t surge_from_ = 0;    // the traffic below which the surge is over
  Micros surge_began_at_ = 0;
  uint64_t moving_bytes_ = 0;  // of the last move that this leader has begun
  Micros move_counts_until_ = 0;
  bool was_slow_ = false;
};

}  // namespace chainring::coordinator
