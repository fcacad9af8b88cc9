// One server of the simulated group: a Replica, its disk, and a state machine that records its calls.
//
// Thread-safety: none.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "base/time.h"
#include "raft/replica.h"
#include "tests/raft/slow_disk.h"
#include "tests/support/sim_disk.h"

namespace chainring::raft::testing {

class NotingMachine final : public StateMachine {
 public:
  struct Applied {
    Index index;
    uint64_t state;
  };
  // The calls of one flush, in the order of the checks.
  struct Notes {
    bool restored = false;
    uint64_t restored_state = 0;
    uint64_t restored_entries = 0;
    std::vector<Applied> applied;
    std::vector<uint64_t> reads_ready;
    std::vector<uint64_t> reads_failed;
    bool began_to_lead = false;
    Term term = 0;
    void clear() { *this = Notes{}; }
  };

  // Called from within the flush when the server begins to lead. Proposals made there are sent with the next flush.
  using OnLeading = std::function<void()>;
  NotingMachine(size_t padding_bytes, Random& random, OnLeading on_leading)
      : padding_(padding_bytes), random_(random), on_leading_(std::move(on_leading)) {}

  void apply(const Entry& entry) override;
  void begin_snapshot() override;
  Piece continue_snapshot(std::string& out) override;
  Status restore(std::string_view snapshot) override;
  void read_ready(uint64_t context) override { notes.reads_ready.push_back(context); }
  void read_failed(uint64_t context) override { notes.reads_failed.push_back(context); }
  void leadership(bool leading, Term term, ServerId leader) override;

  [[nodiscard]] uint64_t state() const { return state_; }

  Notes notes;

 private:
  const size_t padding_;
  Random& random_;
  const OnLeading on_leading_;
  std::optional<std::string> unwritten_;  // the rest of the snapshot that was begun
  uint64_t state_ = 0;
  uint64_t entries_ = 0;
};

enum class DiskFault { none, sync, power };

struct SimServer {
  SimServer(ServerId given, uint64_t seed, size_t padding) : id(given), random(seed), padding_bytes(padding) {}

  // Starts the server from its disk. REQUIRES: !up().
  [[nodiscard]] Status start(const ReplicaOptions& options, Micros now);
  // Stops the server. The disk remains, and the jobs that wait for it are lost.
  void stop();
  [[nodiscard]] bool up() const { return replica != nullptr; }
  void propose_two();

  const ServerId id;
  SeededRandom random;
  const size_t padding_bytes;
  chainring::testing::SimDisk disk;
  struct DiskThread {
    SlowDisk jobs;
    bool busy = false;  // the end of its first job is scheduled
  };
  static constexpr uint32_t kLogThread = 0, kSnapshotThread = 1, kThreads = 2;
  std::array<DiskThread, kThreads> threads = {DiskThread{SlowDisk(disk)}, DiskThread{SlowDisk(disk)}};
  std::unique_ptr<NotingMachine> machine;
  std::unique_ptr<Replica> replica;
  std::vector<Message> inbox;
  bool leads = false;  // after its last turn
  uint64_t life = 0;
  Micros turn_at = kNever;  // the turn that is scheduled
  Micros paused_until = 0;
  DiskFault disk_fault = DiskFault::none;  // that is armed
};

}  // namespace chainring::raft::testing
