// A whole Raft group in one thread on virtual time, from one seed: the production Replica on simulated disks and a
// simulated network. The seed also draws the size of the group, its limits, and which faults there are and how often.
//
// A run has two phases. In the first there are faults, and a Checker checks every turn of every server. In the second
// there are none, and within a bound a leader must be elected, accept a proposal and answer a read.
// In some seeds both phases are then repeated, and one more fault puts the disk of one server back into the first
// phase. Thread-safety: none.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <queue>
#include <string>
#include <vector>

#include "base/random.h"
#include "base/time.h"
#include "raft/replica.h"
#include "tests/raft/simulation_checker.h"
#include "tests/raft/simulation_server.h"

namespace chainring::raft::testing {

// How often each fault happens. The seed switches each kind on or off, so that some runs have a single kind.
struct FaultPlan {
  uint32_t loss_percent = 0;
  uint32_t duplicate_percent = 0;
  uint32_t late_percent = 0;  // messages that are delayed by up to late_us
  Micros delay_us = 1000;     // the greatest delay of other messages
  Micros late_us = 0;
  Micros turn_us = 0;          // inputs within this time are handled in one turn
  Micros sync_us = 0;          // the longest time of a job of the disk; 0: jobs are done within the flush
  uint32_t stall_percent = 0;  // jobs of the disk that take up to late_us longer
  bool partitions = false;
  bool crashes = false;      // of the machine: unsynced data is lost or torn
  bool kills = false;        // of the process: written data can still be read
  bool disk_faults = false;  // syncs that fail, power cuts in the middle of a flush
  Micros reserves_from = 0;  // when the servers may move their logs to reserved space, and have marks
  bool full_disks = false;
  bool pauses = false;
  bool changes = false;  // of the group's members
  bool transfers = false;
  bool rollbacks = false;
  uint32_t hunt_percent = 0;  // of new leaders, which are cut off or crash before they have sent a message
  Micros fault_mean_us = 0;   // mean time between two faults
};

struct Statistics {
  uint64_t turns = 0, messages = 0, lost = 0, duplicated = 0, late = 0, partitions = 0, crashes = 0, kills = 0;
  uint64_t disk_faults = 0, pauses = 0, changes = 0, transfers = 0, hunted = 0, snapshots_installed = 0;
  uint64_t elections = 0, stalls = 0, syncs_cut_off = 0, sent_before_sync = 0, rollbacks = 0;
  uint64_t committed = 0, reads_answered = 0, reads_failed = 0;
  void add(const Statistics& other);
};

class Simulation {
 public:
  explicit Simulation(uint64_t seed);
  ~Simulation();

  // Runs the simulation. Returns the violation, or an empty text.
  [[nodiscard]] std::string run();
  // The state of the servers, one line each.
  [[nodiscard]] std::string describe() const;
  [[nodiscard]] const Statistics& statistics() const { return statistics_; }

 private:
  enum class EventKind : uint8_t { turn, job_done, deliver, restart, proposal, read, fault, member_change, transfer };
  struct Event {
    Micros time;
    uint64_t order;
    EventKind kind;
    uint32_t subject;  // a server's place, a message's slot, or place * kThreads + a thread of the disk
    uint64_t life;     // the server's life; events of an earlier life are ignored
    bool operator>(const Event& other) const { return time != other.time ? time > other.time : order > other.order; }
  };

  void draw_plan();
  void add_servers();
  void run_until(Micros end);
  void handle(const Event& event);
  void schedule(Micros delay, EventKind kind, uint32_t subject = 0, uint64_t life = 0);
  void schedule_turn(uint32_t place, Micros time);
  void repeat(EventKind kind, Micros mean_us);

  // A server's turn.
  void turn(uint32_t place);
  void check_turn(SimServer& server);
  void begin_jobs(uint32_t place);
  void finish_job(uint32_t place, uint32_t thread);
  void schedule_next_tick(uint32_t place);
  [[nodiscard]] Micros gathering_time();
  void send(SimServer& from);
  void transmit(const Message& message);
  void deliver(uint32_t slot);
  [[nodiscard]] SimServer* server_of(ServerId id);
  [[nodiscard]] SimServer* some_leader();  // also when its state machine does not know it yet
  [[nodiscard]] SimServer& some_server();

  // Faults.
  void inject_fault();
  [[nodiscard]] bool hunt(SimServer& server);
  void cut_off(size_t place, bool one_way);
  void cut_links();
  void heal_links();
  void crash(SimServer& server, bool power_loss);
  void interrupt_jobs(SimServer& server);
  void restart(uint32_t place);
  void fill_or_free_disk(SimServer& server);
  void arm_disk_fault(SimServer& server);
  void pause(SimServer& server);
  void play_rollbacks(const FaultPlan& plan, SimServer& restored);
  void roll_back();
  void change_members();
  [[nodiscard]] bool edit(Configuration& configuration);
  void stop_faults();

  // Clients.
  void propose();
  void read();
  void expect_liveness();
  [[nodiscard]] bool everybody_applied(const Configuration& configuration, Index index);

  static constexpr size_t kServersMax = 7;
  SeededRandom random_;
  FaultPlan plan_;
  ReplicaOptions options_;
  bool faults_ = true;
  SimServer* restored_ = nullptr;  // the one whose disk goes back to old_files_; nullptr until that may happen
  chainring::testing::SimDisk::Files old_files_;
  Micros now_ = 0;
  uint64_t order_ = 0;
  std::priority_queue<Event, std::vector<Event>, std::greater<>> events_;
  std::vector<Message> in_flight_;
  std::vector<uint32_t> free_slots_;
  std::vector<std::unique_ptr<SimServer>> servers_;
  size_t founders_ = 0;
  std::array<std::array<bool, kServersMax>, kServersMax> cut_{};  // [from][to], by place
  std::map<uint64_t, Index> reads_;                               // context -> the commit index when the read began
  uint64_t next_context_ = 1;
  uint64_t next_proposal_ = 1;
  Checker checker_;
  Statistics statistics_;
};

}  // namespace chainring::raft::testing
