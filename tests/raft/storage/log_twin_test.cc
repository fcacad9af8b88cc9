// The log against a twin that keeps everything in plain vectors, over random work, crashes and power cuts.
#include <optional>

#include "raft/storage/reserved_log.h"
#include "raft/storage/write_ahead_log.h"
#include "tests/raft/storage/snapshot_steps.h"
#include "tests/support/sim_disk.h"

#include <catch2/catch.hpp>

namespace chainring::raft {
namespace {

using chainring::testing::SimDisk;

const Configuration kThree{{1, 2, 3}, {}};
constexpr uint64_t kSeeds = 3000;
constexpr int kSteps = 120;

struct Twin {
  HardState hard_state;
  Index snapshot = 0;
  Term snapshot_term = 0;
  std::vector<Entry> entries;

  [[nodiscard]] Index last() const { return snapshot + entries.size(); }
  [[nodiscard]] Term last_term() const { return entries.empty() ? snapshot_term : entries.back().term; }
  void put(const Entry& entry) {
    entries.resize(entry.index - snapshot - 1);
    entries.push_back(entry);
  }
  void take_snapshot(Index index) {
    snapshot_term = entries[index - snapshot - 1].term;
    entries.erase(entries.begin(), entries.begin() + static_cast<std::ptrdiff_t>(index - snapshot));
    snapshot = index;
  }
  void install(Index index, Term term) {
    entries.clear();
    snapshot = index;
    snapshot_term = term;
  }
  friend bool operator==(const Twin&, const Twin&) = default;
};

class Work {
 public:
  // A ReservedLog does all its work on a full disk.
  Work(uint64_t seed, bool is_reserved) : random_(seed), is_reserved_(is_reserved) {
    if (is_reserved_) {
      for (const FilePair& names : {kLogNames, kSnapshotNames}) {
        for (const std::string_view name : names) REQUIRE((*disk_.open(name))->reserve(1 << 16).ok());
      }
      disk_.set_full(true);
      REQUIRE(ReservedLog(disk_, random_).sync().ok());
    }
    open();
  }

  void run() {
    runs_out_of_space_ = true;
    for (int step = 0; step < kSteps; ++step) {
      switch (random_.below(12)) {
        case 0:
          if (is_reserved_) sync();  // it writes the hard state first in a batch, where a Replica puts it too
          put_hard_state();
          break;
        case 1:
          overwrite();
          break;
        case 2:
          sync();
          save_snapshot();
          break;
        case 3:
          sync();
          install();
          break;
        case 4:
          reopen(random_.percent(50));
          break;
        case 5:
          if (random_.percent(40)) disk_.cut_power_after(random_.below(12));
          break;
        case 6:
          if (random_.percent(40)) disk_.fail_sync_after(random_.below(4));
          break;
        case 7:
        case 8:
          sync();
          break;
        default:
          append();
          break;
      }
    }
    sync();
    reopen(true);
  }

  // Does every kind of work, while the power fails after so many changes of the disk. Returns whether it has failed.
  bool run_until_power_cut(uint64_t changes) {
    disk_.cut_power_after(changes);
    for (int round = 0; round < 2; ++round) {
      put_hard_state();
      for (int i = 0; i < 8; ++i) append();
      sync();
      overwrite();
      sync();
      save_snapshot();
      install();
    }
    const bool failed = restarts_ > 0;
    reopen(true);
    return failed;
  }

 private:
  void append() {
    const Term term = std::max<Term>(1, pending_.last_term() + (random_.percent(10) ? 1 : 0));
    put(Entry{term, pending_.last() + 1, EntryKind::data, std::string(random_.below(80), 'x')});
  }
  void overwrite() {
    if (pending_.entries.empty()) return;
    const Index from = pending_.snapshot + 1 + random_.below(pending_.entries.size());
    put(Entry{pending_.last_term() + 1, from, EntryKind::data, "new"});
  }
  void put(const Entry& entry) {
    log_->put(entry);
    pending_.put(entry);
    stages_.push_back(pending_);
  }
  void put_hard_state() {
    pending_.hard_state = HardState{pending_.hard_state.term + 1, random_.below(4)};
    log_->put(pending_.hard_state);
    stages_.push_back(pending_);
  }
  void set_without_space(bool is_without) {
    disk_.set_full(is_reserved_ || is_without);
    disk_.set_copy_on_write(is_without);
  }
  void sync() {
    const LogStore::Work work = log_->take_batch();
    set_without_space(runs_out_of_space_ && random_.percent(15));
    Status status = work(disk_);
    set_without_space(false);
    if (lacks_space(status) && random_.percent(70)) status = work(disk_);
    if (!status.ok()) return reopen(false);
    log_->batch_synced();
    settle();
    if (!testing::delete_needless_files(*log_, disk_).ok()) reopen(false);
  }
  void save_snapshot() {
    if (pending_.entries.empty()) return;
    const Index index = pending_.snapshot + 1 + random_.below(pending_.entries.size());
    pending_.take_snapshot(index);
    stages_.push_back(pending_);
    const Snapshot snapshot{index, pending_.snapshot_term, kThree, "state"};
    if (!testing::save_snapshot(*log_, disk_, snapshot).ok()) return reopen(false);
    if (!is_reserved_) settle();  // otherwise it counts from the next batch on
  }
  void install() {
    const Index index = pending_.snapshot + 1 + random_.below(pending_.entries.size() + 10);
    // Another term than the log's at that index, or beyond its end: else the core keeps its log.
    const Term term = pending_.last_term() + 1;
    pending_.install(index, term);
    stages_.push_back(pending_);
    log_->put(Snapshot{index, term, kThree, "installed"});
    if (random_.percent(50)) put_hard_state();
    if (random_.percent(50)) append();
    sync();
  }
  void settle() { stages_ = {pending_}; }

  // Ends the process, with the power or without, and compares: the log must be in one of the stages since the last
  // success, that one included.
  void reopen(bool power_loss) {
    ++restarts_;
    log_.reset();
    if (power_loss || random_.percent(50)) disk_.crash(random_);
    disk_.disarm();
    if (power_was_cut()) disk_.crash(random_);
    open();
  }
  // The power stays away after a cut until the crash.
  bool power_was_cut() { return !disk_.sync_directory().ok(); }

  LogStore::Contents open_released() {
    auto opened = WriteAheadLog::open(disk_, 50 + random_.below(600));
    REQUIRE(opened.status().ok());
    log_ = std::move(opened->log);
    return std::move(opened->contents);
  }
  LogStore::Contents open_reserved() {
    for (;; disk_.crash(random_)) {
      auto opened = ReservedLog::open(disk_, random_);
      REQUIRE(opened.status().ok());
      if (random_.percent(20)) disk_.cut_power_after(random_.below(5));
      if (!opened->repair(disk_).ok()) continue;
      opened->log->set_capacity(random_.below(3000));
      log_ = std::move(opened->log);
      return std::move(opened->contents);
    }
  }
  void open() {
    const LogStore::Contents contents = is_reserved_ ? open_reserved() : open_released();
    const Twin found{contents.hard_state, contents.snapshot.index, contents.snapshot.term, contents.entries};
    REQUIRE(std::find(stages_.begin(), stages_.end(), found) != stages_.end());
    pending_ = found;
    settle();
  }

  SeededRandom random_;
  SimDisk disk_;
  const bool is_reserved_;
  bool runs_out_of_space_ = false;
  std::unique_ptr<LogStore> log_;
  int restarts_ = 0;
  Twin pending_;                     // with all that was put
  std::vector<Twin> stages_ = {{}};  // every state since the last success
};

}  // namespace

TEST_CASE("LogStore: equals its twin after random work, crashes and full disks", "[owned-space]") {
  const bool is_reserved = GENERATE(false, true);
  for (uint64_t seed = 1; seed <= kSeeds; ++seed) {
    INFO("seed " << seed);
    Work(seed, is_reserved).run();
  }
}

TEST_CASE("LogStore: equals its twin after a power cut at every change of the disk") {
  const bool is_reserved = GENERATE(false, true);
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    uint64_t changes = 0;
    for (bool failed = true; failed; ++changes) {
      INFO("seed " << seed << ", after " << changes << " changes");
      failed = Work(seed, is_reserved).run_until_power_cut(changes);
    }
    CHECK(changes > (is_reserved ? 30 : 40));
  }
}

}  // namespace chainring::raft
