#include "raft/replica.h"

#include <algorithm>
#include <deque>
#include <optional>
#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "raft/configuration.h"
#include "raft/raft.h"
#include "raft/storage/mark_file.h"
#include "raft/storage/reservation.h"
#include "raft/storage/reserved_log.h"
#include "raft/storage/write_ahead_log.h"

namespace chainring::raft {
namespace {

// The next snapshot waits while a peer is being sent one, until the log is this many times too long.
constexpr uint64_t kSnapshotDelayMax = 4;
// A server whose disk does not finish a snapshot, or is full, stops listening when its log is this many times too
// long, and has at least so many bytes. So its memory stays bounded, and another server takes over if it leads.
constexpr uint64_t kHeldLogTimesMax = 2 * kSnapshotDelayMax;
constexpr uint64_t kHeldLogBytesMin = uint64_t{16} << 20;
// After a snapshot for which the disk had no space.
constexpr Micros kSnapshotRetryInterval = kMicrosPerSecond;

using Job = std::shared_ptr<const BackgroundDisk::Job>;

}  // namespace

struct Replica::State {
  struct Leadership {
    bool leading = false;
    Term term = 0;
    ServerId leader = kNobody;
    friend bool operator==(const Leadership&, const Leadership&) = default;
  };

  // A snapshot of this server's own state that is being written.
  struct OwnSnapshot {
    enum class Stage : uint8_t { writing, written, finishing };
    SnapshotMark mark;
    std::unique_ptr<SnapshotWriter> file;
    Stage stage = Stage::writing;
  };

  // The batch in flight.
  struct Batch {
    std::shared_ptr<LogStore::Work> work;
    BackgroundDisk* thread;
    bool writes_snapshot;  // the log cannot read its snapshot until the batch is done
    Job job = nullptr;     // null while it waits for its next attempt
    Micros retry_at = 0;   // 0: no attempt has failed

    void submit() {
      job = thread->submit([shared = work](Disk& disk) { return (*shared)(disk); });
    }
  };

  State(const ReplicaOptions& given, ReplicaDisks its_disks, Random& source, StateMachine& state_machine)
      : options(given),
        disks(its_disks),
        random(source),
        machine(state_machine),
        reservation(its_disks, given.reserved_unit_bytes),
        mark_file(its_disks.snapshots, given.election_us) {}

  void start_core(const HardState& hard_state, EntryLog entries, Micros start) {
    now = start;
    const CoreOptions core_options{options.id, options.heartbeat_us, options.election_us, options.limits,
                                   options.commit_notice_us};
    core.emplace(core_options, random, hard_state, std::move(entries), start);
    applied = core->applied();
  }

  [[nodiscard]] Result<LogStore::Contents> open_log();
  [[nodiscard]] Status try_repair();
  [[nodiscard]] Status flush();
  [[nodiscard]] bool cannot_write() const { return repair || (syncing && syncing->retry_at != 0); }
  [[nodiscard]] uint64_t log_bytes_needed() const;
  [[nodiscard]] Status move_to_reserved_log(Ready& ready);
  void put_entries(const Ready& ready);
  [[nodiscard]] bool make_room_for_chunk(const Message& m);
  [[nodiscard]] uint64_t state_bytes_needed() const;
  [[nodiscard]] bool has_disk_work();
  [[nodiscard]] Status begin_sync();
  [[nodiscard]] Status finish_sync();
  [[nodiscard]] Status collect_messages();
  [[nodiscard]] Status fill_chunk(Message& m);
  void apply_committed();
  [[nodiscard]] bool log_reaches(uint64_t bytes) const;
  [[nodiscard]] bool snapshot_is_due() const;
  [[nodiscard]] bool sending_snapshot() const { return core->leadership() && core->leadership()->sending_snapshot(); }
  [[nodiscard]] Status continue_snapshot();
  void compact(const SnapshotMark& mark);
  [[nodiscard]] Status delete_needless_files();
  void report_leadership();
  void answer_reads();

  const ReplicaOptions options;
  const ReplicaDisks disks;
  Random& random;
  StateMachine& machine;
  std::unique_ptr<LogStore> log;
  ReservedLog* reserved = nullptr;  // the same object, if it is of this kind
  Reservation reservation;
  MarkFile mark_file;
  bool may_reserve = false;
  uint64_t log_bytes_max = kLogBytesMax;
  Micros full_log_answers_at = 0;
  LogStore::Work repair;  // until it has succeeded, the server takes no part in its group
  Micros repair_at = 0;
  uint64_t awaited_log_bytes = 0;  // the capacity for which the next entry waits; 0: none waits
  Micros snapshot_retry_at = 0;    // 0: no snapshot waits for space
  std::optional<Core> core;        // once the disk holds a group
  Micros now = 0;
  // The last entry in the machine's state. The core is ahead while a leader's snapshot waits for the batch in flight.
  Index applied = 0;
  Leadership reported;
  std::optional<Batch> syncing;
  std::optional<OwnSnapshot> own;
  std::deque<Job> deletions;
  std::vector<Message> messages;
  std::optional<Snapshot> outgoing;  // held in memory only while it is being sent to a peer
  SnapshotFile incoming;             // the snapshot that a leader sent last, up to the end of its latest chunk
  Status failure;
};

Replica::Replica(std::unique_ptr<State> state) : state_(std::move(state)) {}
Replica::~Replica() = default;

Result<std::unique_ptr<Replica>> Replica::open(const ReplicaOptions& options, ReplicaDisks disks, Random& random,
                                               StateMachine& machine, Micros now) {
  auto state = std::make_unique<State>(options, disks, random, machine);
  state->now = now;
  auto opened = state->open_log();
  if (!opened) return opened.status();
  if (Status status = state->reservation.measure(); !status) return status;
  LogStore::Contents contents = *std::move(opened);
  if (contents.founded) {
    if (contents.snapshot.index > 0) {
      if (Status status = machine.restore(contents.snapshot.data); !status) return status;
    }
    EntryLog entries(SnapshotMark{contents.snapshot.index, contents.snapshot.term, contents.snapshot.configuration});
    for (Entry& entry : contents.entries) entries.append(std::move(entry));
    state->start_core(contents.hard_state, std::move(entries), now);
    const auto marks = state->mark_file.load(disks.directory);
    if (!marks) return marks.status();
    state->core->remember_marks(*marks);
  }
  return std::unique_ptr<Replica>(new Replica(std::move(state)));
}

Result<LogStore::Contents> Replica::State::open_log() {
  auto opened = ReservedLog::open(disks.directory, random);
  if (!opened) return opened.status();
  if (opened->log == nullptr) {
    auto released = WriteAheadLog::open(disks.directory, options.segment_bytes);
    if (!released) return released.status();
    log = std::move(released->log);
    return std::move(released->contents);
  }
  reserved = opened->log.get();
  log = std::move(opened->log);
  may_reserve = true;
  repair = std::move(opened->repair);
  if (Status status = try_repair(); !status) return status;
  return std::move(opened->contents);
}

// It waits for the disk, but nothing depends on this server yet.
Status Replica::State::try_repair() {
  Status status = repair(disks.directory);
  repair_at = now + kNoSpaceRetryInterval;
  if (status.ok()) repair = nullptr;
  return lacks_space(status) ? Status() : status;
}

void Replica::allow_reserved_log() { state_->may_reserve = true; }

void Replica::allow_marks() { state_->core->allow_marks(); }

DiskSpace Replica::disk_space() const {
  if (state_->cannot_write()) return {.is_full = true};
  DiskSpace space = state_->reservation.space();
  space.is_full = space.is_full || state_->snapshot_retry_at != 0;
  return space;
}

void Replica::limit_log(uint64_t bytes) { state_->log_bytes_max = std::min(bytes, kLogBytesMax); }

bool Replica::is_log_full() const {
  return state_->own && state_->core->log().bytes() > (kSnapshotDelayMax + 1) * state_->log_bytes_max;
}

bool Replica::founded() const { return state_->core.has_value(); }

Status Replica::found(const Configuration& configuration, Micros now) {
  if (!state_->failure.ok()) return state_->failure;  // a second sync would prove nothing
  if (founded()) return {ErrorCode::already_exists, "the disk holds a group already"};
  if (!is_valid(configuration) || !is_member(configuration, state_->options.id)) {
    return {ErrorCode::invalid_argument, "only its members can bootstrap a group"};
  }
  // Every founding server has the same first entry, as if a leader of term 1 had sent it.
  const Entry first{1, 1, EntryKind::configuration, encode(configuration)};
  const HardState hard_state{1, kNobody};
  state_->log->put(first);
  state_->log->put(hard_state);
  if (Status status = state_->log->sync(); !status) return state_->failure = status;
  EntryLog entries;
  entries.append(first);
  state_->start_core(hard_state, std::move(entries), now);
  return {};
}

Status Replica::join_blank(Micros now) {
  if (!state_->failure.ok()) return state_->failure;
  if (founded()) return {ErrorCode::already_exists, "the disk holds a group already"};
  state_->log->put(HardState{});
  if (Status status = state_->log->sync(); !status) return state_->failure = status;
  state_->start_core(HardState{}, EntryLog(), now);
  return {};
}

void Replica::tick(Micros now) {
  state_->now = std::max(state_->now, now);
  if (state_->core && !state_->repair) state_->core->tick(now);
}

Micros Replica::next_tick() const {
  if (!state_->core) return kNever;
  if (state_->repair) return state_->repair_at;
  if (state_->has_disk_work()) return state_->now;
  const bool retries = state_->cannot_write() || state_->awaited_log_bytes != 0;
  const Micros saves_marks = std::max(state_->now, state_->mark_file.next_tick(state_->core->guard().revision()));
  return std::min({state_->core->next_tick(), saves_marks, retries ? state_->now + kNoSpaceRetryInterval : kNever});
}

void Replica::step(const Message& message) {
  if (!state_->core || state_->repair) return;
  const uint64_t held_max = std::max(kHeldLogTimesMax * state_->log_bytes_max, kHeldLogBytesMin);
  if (state_->core->log().bytes() > held_max && (state_->own || disk_space().is_full)) return;
  if (message.type == MessageType::snapshot && !state_->make_room_for_chunk(message)) return;
  if (message.entries.empty() || !is_log_full()) return state_->core->step(message);
  // The leader has to hear from this server, but it sends the entries again after each answer.
  if (state_->now < state_->full_log_answers_at) return;
  state_->full_log_answers_at = state_->now + state_->options.heartbeat_us;
  Message heartbeat = message;
  heartbeat.entries.clear();
  state_->core->step(heartbeat);
}

// Returns false while the files are too small, and the leader then repeats the chunk. An installed snapshot that cannot
// be written would hold back all later votes [owned-space].
bool Replica::State::make_room_for_chunk(const Message& m) {
  if (!may_reserve || reservation.log_bytes() == 0) return true;
  if (m.to != options.id || m.term < core->term() || m.index <= core->committed()) return true;
  const uint64_t data_bytes = std::min(m.offset + m.chunk.size(), options.limits.snapshot_bytes_max);
  incoming = {m.index, m.log_term, snapshot_file_bytes({m.index, m.log_term, m.configuration, {}}) + data_bytes};
  return incoming.bytes <= reservation.snapshot_bytes();
}

uint64_t Replica::State::state_bytes_needed() const {
  return std::max(machine.snapshot_bytes(), incoming.index > applied ? incoming.bytes : 0);
}

namespace {

Status not_founded() { return {ErrorCode::unavailable, "the group is not bootstrapped yet"}; }

}  // namespace

Result<Index> Replica::propose(std::string data) {
  return state_->core ? state_->core->propose(std::move(data)) : Result<Index>(not_founded());
}

Result<Index> Replica::propose_configuration(const Configuration& configuration) {
  return state_->core ? state_->core->propose_configuration(configuration) : Result<Index>(not_founded());
}

Status Replica::read(uint64_t context) { return state_->core ? state_->core->read(context) : not_founded(); }

Status Replica::transfer_leadership(ServerId to) {
  return state_->core ? state_->core->transfer_leadership(to) : not_founded();
}

Status Replica::flush() {
  if (state_->core && state_->failure.ok()) state_->failure = state_->flush();
  return state_->failure;
}

Status Replica::State::flush() {
  if (!core->fault().ok()) return core->fault();
  if (repair) return now < repair_at ? Status() : try_repair();
  if (Status status = reservation.collect(now); !status) return status;
  if (Status status = finish_sync(); !status) return status;
  if (reported.leading && !core->leading()) report_leadership();  // before another leader's entries are applied
  if (Status status = begin_sync(); !status) return status;
  if (Status status = collect_messages(); !status) return status;
  apply_committed();
  if (may_reserve) reservation.grow(state_bytes_needed(), log_bytes_needed(), now, 2 * log_bytes_max);
  if (Status status = continue_snapshot(); !status) return status;
  if (Status status = delete_needless_files(); !status) return status;
  if (Status status = mark_file.keep(core->guard().marks(), core->guard().revision(), now); !status) return status;
  report_leadership();
  answer_reads();
  return {};
}

// Whether the disk has done something that the next flush() goes on from.
bool Replica::State::has_disk_work() {
  if ((syncing && syncing->job && syncing->job->done) || reservation.has_finished_job()) return true;
  if (!own) return false;
  if (own->stage == OwnSnapshot::Stage::writing) return own->file->has_room();
  return own->stage == OwnSnapshot::Stage::finishing && own->file->idle();
}

uint64_t Replica::State::log_bytes_needed() const {
  if (reserved != nullptr) return awaited_log_bytes;
  const EntryLog& entries = core->log();
  const uint64_t records = entries.last_index() - entries.base() + 1;
  return (kCheckpointHeaderBytes + records * kEntryOverheadBytesMax + entries.bytes()) / 8 * 9;
}

// Widens `ready` to all that the server has, because the new log begins empty.
Status Replica::State::move_to_reserved_log(Ready& ready) {
  const Index snapshot_index = core->log().snapshot().index;
  if (!ready.snapshot && snapshot_index > 0) {
    auto snapshot = log->read_snapshot();
    if (!snapshot) return snapshot.status();
    ready.snapshot = *std::move(snapshot);
  }
  ready.hard_state = HardState{core->term(), core->vote()};
  ready.entries_first = snapshot_index + 1;
  auto empty = std::make_unique<ReservedLog>(disks.directory, random);
  reserved = empty.get();
  log = std::move(empty);
  return {};
}

// An entry that does not fit waits for a larger file or for a snapshot. Votes do not wait with it [owned-space].
void Replica::State::put_entries(const Ready& ready) {
  if (reserved != nullptr) reserved->set_committed(core->committed());
  for (Index i = ready.entries_first; i <= ready.entries_last; ++i) {
    const Entry& entry = core->log().at(i);
    const uint64_t needed = reserved == nullptr ? 0 : reserved->capacity_for(entry);
    if (needed > reservation.log_bytes()) {
      awaited_log_bytes = needed;
      // After a restart of all servers, the leader cannot tell what is committed until this entry is stored.
      if (reserved != nullptr && core->role() != Role::leader) core->commit_to(reserved->committed());
      return core->defer_from(i);
    }
    log->put(entry);
  }
}

Status Replica::State::begin_sync() {
  if (syncing) return {};
  awaited_log_bytes = 0;
  Ready ready = core->take_ready();
  if (!ready.must_sync()) return {};
  if (ready.snapshot) {
    if (own && own->stage != OwnSnapshot::Stage::finishing) own.reset();
    if (Status status = machine.restore(ready.snapshot->data); !status) return status;
    applied = ready.snapshot->index;
  }
  const bool is_snapshotting = own && own->stage == OwnSnapshot::Stage::writing;
  const bool moves =
      reserved == nullptr && may_reserve && !is_snapshotting && log_bytes_needed() <= reservation.log_bytes();
  if (Status status = moves ? move_to_reserved_log(ready) : Status(); !status) return status;
  // Such a batch writes or deletes the files of own snapshots, so it has to run after their jobs.
  const bool follows_snapshots = moves || (reserved != nullptr && ready.snapshot);
  if (follows_snapshots) own.reset();
  if (ready.snapshot) log->put(*std::exchange(ready.snapshot, std::nullopt));
  if (ready.hard_state) log->put(*ready.hard_state);
  put_entries(ready);
  if (reserved != nullptr && !reserved->has_batch()) {
    core->persisted();
    return {};
  }
  if (reserved != nullptr) reserved->set_capacity(reservation.log_bytes());
  syncing = Batch{std::make_shared<LogStore::Work>(log->take_batch()),
                  follows_snapshots ? &disks.snapshots : &disks.log, follows_snapshots};
  syncing->submit();
  return finish_sync();
}

// To the core, a disk without space looks like a slow one [writes-await-space].
Status Replica::State::finish_sync() {
  if (syncing && !syncing->job && now >= syncing->retry_at) syncing->submit();
  if (!syncing || !syncing->job || !syncing->job->done) return {};
  if (lacks_space(syncing->job->status)) {
    syncing->job.reset();
    syncing->retry_at = now + kNoSpaceRetryInterval;
    return {};
  }
  if (!syncing->job->status.ok()) return syncing->job->status;
  syncing.reset();
  log->batch_synced();
  core->persisted();
  return {};
}

Status Replica::State::collect_messages() {
  for (Message& m : core->take_messages()) {
    if (m.type == MessageType::snapshot) {
      if (m.index != core->log().snapshot().index) continue;  // it has waited, and there is a newer snapshot now
      if (syncing && syncing->writes_snapshot) continue;      // the core repeats a chunk that was lost
      if (Status status = fill_chunk(m); !status) return status;
    }
    messages.push_back(std::move(m));
  }
  if (!sending_snapshot()) outgoing.reset();
  return {};
}

Status Replica::State::fill_chunk(Message& m) {
  if (!outgoing || outgoing->index != m.index) {
    auto snapshot = log->read_snapshot();
    if (!snapshot) return snapshot.status();
    outgoing = *std::move(snapshot);
  }
  ASSERT(outgoing->index == m.index, "the newest snapshot is the one that is sent");
  m.offset = std::min<uint64_t>(m.offset, outgoing->data.size());
  m.chunk = outgoing->data.substr(m.offset, options.limits.snapshot_chunk_bytes);
  m.last_chunk = m.offset + m.chunk.size() == outgoing->data.size();
  return {};
}

void Replica::State::apply_committed() {
  while (const Entry* entry = core->next_to_apply()) {
    if (entry->kind == EntryKind::data) machine.apply(*entry);
    applied = entry->index;
    core->applied_to(applied);
  }
}

// Counts applied entries only, because a snapshot replaces no others.
bool Replica::State::log_reaches(uint64_t bytes) const {
  const EntryLog& entries = core->log();
  return entries.bytes() >= bytes && entries.bytes() - entries.bytes_after(core->applied()) >= bytes;
}

// A newer snapshot would make the transfer to a peer begin again.
bool Replica::State::snapshot_is_due() const {
  const uint64_t times = sending_snapshot() ? kSnapshotDelayMax : 1;
  const uint64_t unsaved = core->applied() - core->log().snapshot().index;
  const uint64_t every = options.snapshot_entries;
  if (unsaved == 0 || now < snapshot_retry_at) return false;
  if (reserved != nullptr) {
    if (!reserved->has_spare_snapshot_file()) return false;
    if (awaited_log_bytes != 0 && reservation.space().is_full) return true;
    if (reserved->bytes_through(core->applied()) / times >= reservation.log_bytes_between_snapshots()) return true;
  }
  return (every > 0 && unsaved / times >= every) || log_reaches(times * log_bytes_max);
}

// The file gets its name only when the log has the snapshot's last entry on disk, so that the log continues it. But a
// full ReservedLog needs the snapshot first, and then skips the entries that it includes.
Status Replica::State::continue_snapshot() {
  using Stage = OwnSnapshot::Stage;
  if (!own) {
    if (!snapshot_is_due()) {
      if (now >= snapshot_retry_at) snapshot_retry_at = 0;
      return {};
    }
    const Index index = core->applied();
    const SnapshotMark mark{index, *core->log().term_at(index), core->log().configuration_at(index)};
    own = OwnSnapshot{mark, log->begin_snapshot(disks.snapshots, {mark.index, mark.term, mark.configuration, {}})};
    machine.begin_snapshot();
  }
  if (own->stage == Stage::writing && own->file->has_room()) {
    std::string data;
    const StateMachine::Piece piece = machine.continue_snapshot(data);
    if (piece == StateMachine::Piece::abandoned) {
      own.reset();
      return {};
    }
    own->file->append(std::move(data));
    if (piece == StateMachine::Piece::last) own->stage = Stage::written;
  }
  if (own->stage == Stage::written && (core->stable() >= own->mark.index || awaited_log_bytes != 0)) {
    own->file->finish();
    own->stage = Stage::finishing;
  }
  const bool is_idle = own->file->idle();
  if (lacks_space(own->file->status())) {
    if (own->stage == Stage::writing) return {};  // the machine ends a snapshot only with its last piece
    snapshot_retry_at = now + kSnapshotRetryInterval;
    own.reset();
    return {};
  }
  if (!own->file->status().ok()) return own->file->status();
  if (own->stage != Stage::finishing || !is_idle) return {};
  snapshot_retry_at = 0;
  log->adopt_snapshot(own->file->written());
  compact(own->mark);
  own.reset();
  return {};
}

// Half as many entries as a snapshot covers stay in memory, so that a peer that is slightly behind needs no snapshot.
void Replica::State::compact(const SnapshotMark& mark) {
  const EntryLog& entries = core->log();
  if (mark.index <= entries.snapshot().index) return;  // a leader has sent a newer one meanwhile
  const uint64_t kept = log_reaches(log_bytes_max) ? 0 : std::min(mark.index, options.snapshot_entries / 2);
  core->compact(mark, std::max(entries.base(), std::min(mark.index - kept, core->stable())));
}

Status Replica::State::delete_needless_files() {
  if (WriteAheadLog::Work work = log->take_deletions()) deletions.push_back(disks.snapshots.submit(std::move(work)));
  for (; !deletions.empty() && deletions.front()->done; deletions.pop_front()) {
    const Status& status = deletions.front()->status;
    if (!status.ok() && !lacks_space(status)) return status;  // the next start deletes what is left
  }
  return {};
}

void Replica::State::report_leadership() {
  const Leadership is{core->leading(), core->term(), core->leader()};
  if (is == reported) return;
  reported = is;
  machine.leadership(is.leading, is.term, is.leader);
}

void Replica::State::answer_reads() {
  const Reads reads = core->take_reads();
  for (const uint64_t context : reads.confirmed) machine.read_ready(context);
  for (const uint64_t context : reads.failed) machine.read_failed(context);
}

std::vector<Message> Replica::take_messages() {
  if (!state_->failure.ok()) return {};
  return std::exchange(state_->messages, {});
}

bool Replica::leading() const { return state_->reported.leading; }
Term Replica::term() const { return state_->core ? state_->core->term() : 0; }
ServerId Replica::leader() const { return state_->core ? state_->core->leader() : kNobody; }
Index Replica::applied() const { return state_->applied; }
Index Replica::committed() const { return state_->core ? state_->core->committed() : 0; }

const Configuration& Replica::configuration() const {
  static const Configuration kBlank;
  return state_->core ? state_->core->configuration() : kBlank;
}

void Replica::set_heartbeat_note(int64_t note) {
  if (state_->core) state_->core->set_note(note);
}

int64_t Replica::heartbeat_note() const { return state_->core ? state_->core->note() : 0; }
int64_t Replica::quorum_note() const { return state_->core ? state_->core->quorum_note() : 0; }

const Core* Replica::core() const { return state_->core ? &*state_->core : nullptr; }

}  // namespace chainring::raft
