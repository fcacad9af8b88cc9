// What INFO says about all processes behind one port. These are the workers of a router, or else this process alone.
//
// **[workers-count-together]** All workers of a router give the same run id, and no counter is lower than in an earlier
// answer of any worker, except after CONFIG RESETSTAT. They post their counts in memory that the parent keeps.
//
// A worker posts its figures regularly, and also before it adds up all posts. So no sum has anything that a later sum
// at another worker lacks. A restarted worker continues from the last post of its former process.
//
// Thread-safety: none; owned by the Clients.
#pragma once

#include "session/client/statistics.h"
#include "session/clients.h"
#include "session/diagnostics/node_counters.h"
#include "session/diagnostics/worker_board.h"

namespace chainring::session {

struct PortFigures {
  // The numbers before kFirstGauge outlast their process.
  enum Number : uint8_t {
    kCpuUser,
    kCpuSystem,
    kReadsFromHeads,
    kReadsFromOthers,
    kConnected,
    kConnectedMax,
    kBlocked,
    kTracking,
    kSubscribed,
    kWatching,
    kCommandsPerSecond,
    kInputPerSecond,
    kOutputPerSecond,
    kNumberCount,
  };
  static constexpr size_t kFirstGauge = kConnected;

  std::array<int64_t, kNumberCount> numbers{};
  Counters counters;
};

class PortStatistics {
 public:
  explicit PortStatistics(Clients& clients);

  [[nodiscard]] const std::string& run_id() const;
  [[nodiscard]] Micros started_at() const;  // monotonic

  void add_up();
  // REQUIRES for both: add_up() was called in this turn.
  [[nodiscard]] int64_t number(PortFigures::Number which) const { return sum_.numbers[which]; }
  [[nodiscard]] const Counters& counters() const;
  // Of this process, in bytes. Counting it visits all clients, so the more there are, the longer a count is kept.
  [[nodiscard]] size_t client_memory();
  // Call it before new readings are noted in nodes().
  void learn_of_nodes();
  [[nodiscard]] NodeCounters& nodes() { return nodes_; }

  // Takes protocol::Shared::resets, and returns whether it has changed.
  [[nodiscard]] bool follow_resets(uint64_t resets) { return std::exchange(resets_, resets) != resets; }
  void reset();

  void tick(Micros now) {
    if (now >= post_at_) post();
  }
  [[nodiscard]] Micros next_tick() const { return post_at_; }

 private:
  static constexpr Micros kPostEvery = 100 * kMicrosPerMilli;

  [[nodiscard]] std::array<int64_t, PortFigures::kNumberCount> own_numbers() const;
  void post();

  Clients& clients_;
  WorkerBoard* const board_;  // nullptr: this process has its port to itself
  uint64_t resets_ = 0;
  PortFigures inherited_;  // from the former processes of this worker
  PortFigures sum_;
  NodeCounters nodes_;
  Micros post_at_ = kNever;
  size_t client_memory_ = 0;
  Micros memory_counted_at_ = -kNever;
};

}  // namespace chainring::session
