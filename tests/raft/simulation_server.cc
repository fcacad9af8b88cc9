#include "tests/raft/simulation_server.h"

#include "base/bytes.h"
#include "base/check.h"
#include "raft/raft.h"
#include "tests/raft/simulation_checker.h"

namespace chainring::raft::testing {
namespace {

constexpr uint32_t kAbandonPercent = 3;  // of the pieces of a snapshot
constexpr uint64_t kPieceBytesMax = 200;

struct SavedState {
  uint64_t state = 0;
  uint64_t entries = 0;
  std::string padding;  // makes the snapshot longer than one chunk
  void fields(auto& a) { a(state, entries, padding); }
};

}  // namespace

void NotingMachine::apply(const Entry& entry) {
  state_ = next_state(state_, entry.kind, digest_of(entry));
  ++entries_;
  notes.applied.push_back(Applied{entry.index, state_});
}

void NotingMachine::begin_snapshot() { unwritten_ = encode(SavedState{state_, entries_, std::string(padding_, 'p')}); }

StateMachine::Piece NotingMachine::continue_snapshot(std::string& out) {
  ASSERT(unwritten_.has_value(), "only a snapshot that was begun is continued");
  std::string rest = *std::exchange(unwritten_, std::nullopt);
  if (random_.percent(kAbandonPercent)) return Piece::abandoned;
  const size_t bytes = random_.below(kPieceBytesMax);
  out += rest.substr(0, bytes);
  if (bytes >= rest.size()) return Piece::last;
  unwritten_ = rest.substr(bytes);
  return Piece::more;
}

Status NotingMachine::restore(std::string_view snapshot) {
  const auto saved = decode<SavedState>(snapshot);
  if (!saved) return {ErrorCode::corrupt, "the snapshot of the simulation's state is damaged"};
  unwritten_.reset();
  state_ = saved->state;
  entries_ = saved->entries;
  notes.restored = true;
  notes.restored_state = state_;
  notes.restored_entries = entries_;
  return {};
}

void NotingMachine::leadership(bool leading, Term term, ServerId) {
  notes.began_to_lead = leading;
  notes.term = term;
  if (leading) on_leading_();
}

Status SimServer::start(const ReplicaOptions& options, Micros now) {
  ASSERT(!up(), "one life at a time");
  ReplicaOptions own = options;
  own.id = id;
  machine = std::make_unique<NotingMachine>(padding_bytes, random, [this] { propose_two(); });
  const ReplicaDisks disks{disk, threads[kLogThread].jobs, threads[kSnapshotThread].jobs};
  auto opened = Replica::open(own, disks, random, *machine, now);
  if (!opened) return opened.status();
  replica = *std::move(opened);
  turn_at = kNever;
  leads = false;
  paused_until = 0;
  disk_fault = DiskFault::none;
  return {};
}

void SimServer::propose_two() {
  for (const char* text : {"first", "second"}) {
    ASSERT(replica->propose(text).ok(), "whoever is told that it leads may propose at once");
  }
}

void SimServer::stop() {
  replica.reset();
  machine.reset();
  for (DiskThread& thread : threads) {
    thread.jobs.drop_jobs();
    thread.busy = false;
  }
  inbox.clear();
  turn_at = kNever;
  ++life;
}

}  // namespace chainring::raft::testing
