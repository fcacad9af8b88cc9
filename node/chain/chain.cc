#include "node/chain/chain.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/text.h"
#include "protocol/wire/runs.h"

namespace chainring::node {
namespace {

// Copied in one turn. A write waits for a turn at each member of its chain, so turns have to be short. But each
// turn also costs a system call, a ping and a turn of the learner.
constexpr size_t kCopyBytesPerTurn = size_t{64} << 10;

// What the longest record holds beside its ops and replies: the hashes of its keys, its messages, and numbers. Only a
// short record has a stamp that lists ops [short-records].
constexpr size_t kAroundOpsBytesMax = protocol::kParsedBytesMax / protocol::kParsedKeyBytes * sizeof(uint64_t) +
                                      SlotDeduplication::kAnswersMax * 16 + 2 * protocol::kRecordMessagesBytesMax +
                                      1024;
constexpr size_t kOpsAndRepliesBytesMax = protocol::kFramePayloadMax - Outgoing::kBatchBytes - kAroundOpsBytesMax;
static_assert(kOpsBytesMax + 4 * SlotDeduplication::kRoomBytes <= kOpsAndRepliesBytesMax);

// Moves a long reply to the end of the record. A reply that does not fit the frame stays only at the head. That takes
// hundreds of megabytes of key names, because other large changes travel in chunks [short-records].
[[gnu::noinline]] void fit_replies(const LocalRecord& record, RecordBody& body) {
  size_t room = kOpsAndRepliesBytesMax - record.ops.size() - record.value.size();
  const auto fit = [&room](std::string_view& reply) {
    if (reply.size() > room) reply = {};
    room -= reply.size();
  };
  if (record.joined != nullptr) room -= std::min(room, record.joined->size());
  fit(body.reply);
  for (protocol::EarlierAnswer& earlier : body.earlier) {
    if (earlier.number != protocol::kJoinedAnswers) fit(earlier.reply);
  }
  if (body.reply.size() <= kCopiedReplyBytesMax) return;
  body.long_reply = std::exchange(body.reply, {});
}

// Returns the reply. The body then has a view of `length`.
[[gnu::noinline]] std::string_view announce_long_reply(RecordBody& body, std::string& length) {
  length = encode(uint64_t{body.long_reply.size()});
  body.earlier.push_back({kReplyAfterOps, length});
  return body.long_reply;
}

[[gnu::noinline]] void add_messages(RecordBody& body, std::string_view messages) {
  body.earlier.push_back({protocol::kRecordMessages, messages});
}

[[gnu::noinline]] void add_to_stream(StreamBacklog& stream, const protocol::RecordHead& head, const LocalRecord& record,
                                     RecordBody& body) {
  const std::string_view stamp = stream.make_stamp(head.slot, record.ops, record.key_hashes.empty());
  stream.add(head, stamp, record.ops);
  if (!stamp.empty()) body.earlier.push_back({protocol::kRecordStamp, stamp});
}

[[gnu::noinline]] std::string_view key_hashes_of(const RecordQueue::Record& record) {
  ByteReader reader(record.body().front);
  return reader.raw(reader.varint() * sizeof(uint64_t));
}

}  // namespace

// ---- at the head ----------------------------------------------------------------------------------------------------

std::vector<protocol::SlotRange> Chains::headed(std::span<const protocol::SlotRange> wanted) const {
  std::vector<protocol::SlotRange> ranges;
  for (const protocol::SlotRange& range : wanted) {
    for (uint32_t slot = range.first; slot <= range.last && slot < kSlotCount; ++slot) {
      const Slot here = static_cast<Slot>(slot);
      if (heads(here, 0)) protocol::append_run(ranges, {here, here});
    }
  }
  return ranges;
}

[[gnu::flatten]] Sequence Chains::append(const LocalRecord& record) {
  ASSERT(heads(record.slot, 0), "only the active head makes records");
  SlotState& state = slots_[record.slot];
  ASSERT(record.time == no_earlier(state.last_time, record.time), "time within a slot never goes back [head-expires]");
  ASSERT(record.value.empty() || takes_value_apart(record.slot), "the caller has asked");
  protocol::RecordHead head;
  head.slot = record.slot;
  head.cut = cut_;
  head.epoch = state.epoch;
  head.sequence = state.applied + 1;
  head.sender = record.sender;
  head.number = record.number;
  head.answered_below = record.answered_below;
  head.request = record.request;
  head.time = record.time;
  state.last_time = record.time;
  state.applied = head.sequence;

  RecordBody body;
  body.reply = record.reply;
  body.ops = record.ops;
  // These answers are views into the table, so the table changes only when they are written.
  if (head.sender != 0) {
    body.earlier = senders_.take_unrecorded(record.slot, record.sender, record.answered_below);
    if (record.joined != nullptr) body.earlier.push_back({protocol::kJoinedAnswers, *record.joined});
    if (!body.earlier.empty() || body.reply.size() > kCopiedReplyBytesMax) fit_replies(record, body);
  }
  applier_.log_record(head, body);
  const bool is_held = holds().any(record.slot);
  if (is_held) head.kind = protocol::RecordKind::unsynced;
  if (stream().is_on()) [[unlikely]]
    add_to_stream(stream(), head, record, body);
  if (record.messages != nullptr) [[unlikely]]
    add_messages(body, *record.messages);
  std::string_view end = record.value;
  if (!body.long_reply.empty()) [[unlikely]]
    end = announce_long_reply(body, reply_length_);
  const auto remember_answer = [&] {
    if (head.sender != 0) senders_.record(head, head.number, record.reply);
    if (record.joined != nullptr) senders_.record_joined(head, *record.joined);
  };
  if (state.successor != kNoMember) {
    const BodyParts parts =
        write_front(out_.begin_record(state.successor, state.position, head), record.key_hashes, body, end);
    RecordQueue::Record& kept = applier_.keep(state, head, parts);
    kept.came_at = record.came_at;
    if (backlog_.records(record.slot)) backlog_.add(head, parts);
    out_.end_record(kept.body().long_ops);
    remember_answer();
    return head.sequence;
  }
  if (is_held) [[unlikely]] {
    scratch_.clear();
    applier_.keep(state, head, write_front(scratch_, record.key_hashes, body, end)).came_at = record.came_at;
  }
  if (copies_.copies(record.slot) || backlog_.records(record.slot)) {
    scratch_.clear();
    write_body(scratch_, record.key_hashes, body);
    if (backlog_.records(record.slot)) backlog_.add(head, {body.bytes});
  } else if (quiet_times_.is_in_use()) {
    scratch_.clear();
    for (const uint64_t hash : record.key_hashes) ByteWriter{scratch_}(hash);
    body.key_hashes = scratch_;
  }
  remember_answer();
  is_held ? send_to_learners(state, head, body) : commit_as_tail(state, head, body, kNoBatch);
  return head.sequence;
}

// ---- at every member ------------------------------------------------------------------------------------------------

Sequence Chains::rests_on(Slot slot, std::span<const uint64_t> key_hashes) const {
  const SlotState& state = slots_[slot];
  if (state.applied == state.committed) return 0;
  Sequence last = key_hashes.empty() ? state.applied : state.whole_slot;
  for (const uint64_t hash : key_hashes) last = std::max(last, state.pending.last_touching(hash));
  return last > state.committed ? last : 0;
}

// The records stay until they are acknowledged, since the head may owe answers to other senders [head-owes].
bool Chains::learn_answered(Slot slot, Incarnation sender, uint64_t answered_below) {
  SlotState& state = slots_[slot];
  if (!state.active()) return false;
  const Sequence before = state.committed;
  for (const auto* record = state.pending.first_after(before); record != nullptr; record = record->next) {
    if (record->head.sender != sender) continue;
    if (record->head.number >= answered_below) break;  // its later records hardly ever have lower numbers
    state.committed = record->head.sequence;
  }
  if (state.committed == before) return false;
  observer_.committed(slot, state.committed);
  return true;
}

// Records that only a request has shown to be committed are still in the queue, and not in quiet_times_.
Micros Chains::quiet_time(Slot slot, uint64_t key_hash, Incarnation sender, uint64_t answered_below) {
  const SlotState& state = slots_[slot];
  const Micros quiet = quiet_times_.of(key_hash, now_);
  const Sequence last = std::max(state.whole_slot, state.pending.last_touching(key_hash));
  if (last <= state.acknowledged()) return quiet;
  for (const auto* record = state.pending.first(); record != nullptr; record = record->next) {
    const protocol::RecordHead& head = record->head;
    if (head.sequence >= last && head.sender == sender) return head.number < answered_below ? quiet : 0;
  }
  return 0;
}

bool Chains::handles(protocol::FrameType type) {
  switch (type) {
    case protocol::FrameType::records:
    case protocol::FrameType::ack:
    case protocol::FrameType::ack_wanted:
    case protocol::FrameType::synced:
    case protocol::FrameType::gap:
    case protocol::FrameType::learn:
    case protocol::FrameType::copy_part:
    case protocol::FrameType::copy_end:
    case protocol::FrameType::catch_up:
      return true;
    default:
      return false;
  }
}

Status Chains::on_frame(MemberId from, protocol::FrameType type, std::string_view payload) {
  switch (type) {
    case protocol::FrameType::records:
      return on_records(from, payload);
    case protocol::FrameType::ack:
      return on_ack(from, payload);
    case protocol::FrameType::ack_wanted:
      return on_ack_wanted(from, payload);
    case protocol::FrameType::synced:
      return on_synced(from, payload);
    case protocol::FrameType::gap:
      return on_gap(from, payload);
    case protocol::FrameType::learn:
      return on_learn(from, payload);
    case protocol::FrameType::copy_part:
      return learner_.on_copy_part(from, payload);
    case protocol::FrameType::copy_end:
      return learner_.on_copy_end(from, payload);
    case protocol::FrameType::catch_up:
      return learner_.on_catch_up(from, payload);
    default:
      break;
  }
  ASSERT(false, "the caller asks whether frames of this type are handled here");
  return Status();
}

// ---- records --------------------------------------------------------------------------------------------------------

Status Chains::on_records(MemberId from, std::string_view payload) {
  ByteReader reader(payload);
  uint64_t number = 0;
  reader(number);
  const uint64_t records = reader.varint();
  if (reader.failed() || records > reader.rest().size()) return Status(ErrorCode::corrupt, "malformed records frame");
  if (from != kNoMember) acknowledgements_.begin_batch(from, number, records, payload.size());
  const bool whole = take_records(from, reader, records);
  if (from != kNoMember) acknowledgements_.end_batch(records);
  applier_.answers().end_answers();
  if (!whole) return Status(ErrorCode::corrupt, "malformed record");
  if (!reader.complete()) return Status(ErrorCode::corrupt, "malformed records frame");
  return Status();
}

[[gnu::flatten]] bool Chains::take_records(MemberId from, ByteReader& reader, size_t records) {
  for (size_t left = records; left > 0;) {
    const size_t count = std::min(left, read_records_.size());
    for (size_t i = 0; i < count; ++i) {
      if (!read_record(reader, read_records_[i].head, read_records_[i].body)) return false;
    }
    if (count > 1) look_ahead_at_records(count);
    for (size_t i = 0; i < count; ++i) {
      if (broken().ok()) on_record(from, read_records_[i].head, read_records_[i].body);
    }
    left -= count;
  }
  return true;
}

// Most records touch one key, of the first database.
void Chains::look_ahead_at_records(size_t count) const {
  std::array<engine::KeyPlace, engine::kLookedAheadMax> keys;
  for (size_t i = 0; i < count; ++i) {
    const std::string_view hashes = read_records_[i].body.key_hashes;
    keys[i] = {0, read_records_[i].head.slot, 0};
    if (!hashes.empty()) ByteReader{hashes}(keys[i].hash);
  }
  look_ahead({keys.data(), count});
}

// For a record with many keys, as of MSET or a sweep. The processor's cache holds a few hundred.
[[gnu::noinline]] void Chains::look_ahead_at_keys(Slot slot, std::string_view hashes) const {
  constexpr size_t kKeysMax = 512;
  std::array<engine::KeyPlace, engine::kLookedAheadMax> keys;
  for (ByteReader reader(hashes.substr(0, kKeysMax * sizeof(uint64_t))); reader.rest().size() >= sizeof(uint64_t);) {
    const size_t count = std::min(keys.size(), reader.rest().size() / sizeof(uint64_t));
    for (size_t i = 0; i < count; ++i) {
      keys[i] = {0, slot, 0};
      reader(keys[i].hash);
    }
    observer_.look_ahead({keys.data(), count});
  }
}

[[gnu::noinline]] void Chains::look_ahead(std::span<const engine::KeyPlace> keys) const {
  for (const engine::KeyPlace& key : keys) {
    load_whole(slots_[key.slot]);
    senders_.load_table(key.slot);
  }
  for (const engine::KeyPlace& key : keys) senders_.load_senders(key.slot);
  observer_.look_ahead(keys);
}

void Chains::on_record(MemberId from, const protocol::RecordHead& head, const RecordBody& body) {
  SlotState& state = slots_[head.slot];
  if (head.kind == protocol::RecordKind::levelling) return on_levelling(head, body);
  if (head.epoch > state.epoch) {
    state.dropped_early_record = true;
    return;
  }
  if (state.learning) return on_record_as_learner(from, head, body);
  if (!state.active() || head.epoch != state.epoch || from == kNoMember || from != state.predecessor) return;
  if (head.sequence > state.applied + 1) return out_.request_gap(head.slot, state);
  if (head.sequence <= state.applied) {  // our acknowledgement was lost with a link
    return acknowledgements_.add_at_once(head.slot);
  }
  if (body.key_hashes.size() > 2 * sizeof(uint64_t)) look_ahead_at_keys(head.slot, body.key_hashes);
  if (!applier_.apply(state, head, body)) return;
  state.gap_requested = false;
  const BatchId batch = acknowledgements_.add_to_batch(head.slot);
  if (head.kind == protocol::RecordKind::unsynced || holds().any(head.slot)) [[unlikely]]
    return on_held_record(state, head, body, batch);
  if (state.successor == kNoMember) return commit_as_tail(state, head, body, batch);
  RecordQueue::Record& kept = applier_.keep(state, head, BodyParts::of(body));
  kept.batch = batch;
  out_.add_record(state.successor, state.position, head, kept.body());
}

// Records that bring this member to where others are, before the epoch that it has promised is active [stop-promise].
// They are answered to nobody: another member of the next chain may not have them yet [tail-answers].
[[gnu::noinline]] void Chains::on_levelling(const protocol::RecordHead& head, const RecordBody& body) {
  SlotState& state = slots_[head.slot];
  const bool promised = head.epoch == state.promised && state.promised > state.epoch;
  const bool whole = !state.learning || state.learning->copied;
  if (!promised || !whole || head.sequence != state.applied + 1 || !applier_.apply(state, head, body)) return;
  applier_.keep(state, head, BodyParts::of(body));
  membership_.repeat_statements();
}

// The source is the tail, so all members have the record. A learner answers nobody, and need not wait for disks.
[[gnu::noinline]] void Chains::on_record_as_learner(MemberId from, const protocol::RecordHead& head,
                                                    const RecordBody& body) {
  SlotState& state = slots_[head.slot];
  const Learning& learning = *state.learning;
  if (!state.follows() || !learning.copied || from != learning.source || head.epoch != learning.epoch) return;
  if (head.sequence > state.applied + 1) return out_.request_gap(head.slot, state);
  if (head.sequence == state.applied + 1) {
    if (!applier_.apply(state, head, body)) return;
    state.gap_requested = false;
    state.committed = state.applied;
    observer_.committed(head.slot, state.committed);
  }
  acknowledgements_.add(head.slot, now_);
}

// A copy has to follow the database, so it cannot wait for the commit [copy-stream].
void Chains::send_to_learners(const SlotState& state, const protocol::RecordHead& head, const RecordBody& body) {
  if (!copies_.copies(head.slot)) return;
  copies_.applied(head, body,
                  [&](MemberId learner) { out_.add_record(learner, state.position, head, BodyParts::of(body)); });
}

// All members have the record that this member has applied last, and no disk holds it back. The tail keeps nothing of
// it.
void Chains::commit_as_tail(SlotState& state, const protocol::RecordHead& head, const RecordBody& body, BatchId batch) {
  send_to_learners(state, head, body);
  state.committed = state.applied;
  if (quiet_times_.is_in_use()) quiet_times_.note_commit(body.key_hashes);
  if (state.predecessor != kNoMember) {
    acknowledgements_.committed(head.slot, batch, now_);
    if (head.request != 0 &&
        !applier_.answers().answer_for(state.head, {head.slot, head.sender, head.number, head.request, body.reply})) {
      acknowledgements_.add_unanswered(head.slot, head.sequence);
    }
  }
  observer_.committed(head.slot, state.committed);
}

Status Chains::on_gap(MemberId from, std::string_view payload) {
  const auto gap = decode<protocol::Gap>(payload);
  if (!gap || gap->slot >= kSlotCount) return Status(ErrorCode::corrupt, "malformed gap");
  const SlotState& state = slots_[gap->slot];
  const bool valid = state.active() && gap->epoch == state.epoch && from != kNoMember && from == state.successor;
  if (valid) send_again(gap->slot, gap->expected);
  return Status();
}

// The successor may also have missed that earlier records are synced.
void Chains::send_again(Slot slot, Sequence from) {
  const SlotState& state = slots_[slot];
  const Sequence free = holds().free_through(slot, state.applied);
  for (const auto* record = state.pending.first(); record != nullptr; record = record->next) {
    if (record->head.sequence < from) continue;
    protocol::RecordHead head = record->head;
    head.epoch = state.epoch;
    if (head.sequence > free) head.kind = protocol::RecordKind::unsynced;
    out_.add_record(state.successor, state.position, head, record->body());
  }
  if (holds().is_in_use() && !state.pending.empty()) freed_.push_back(slot);
}

// ---- records that wait for disks [sync-in-parallel, synced-follows] -------------------------------------------------

// The tail keeps such a record as the other members do. A Synced on a newer link may have freed it already.
[[gnu::noinline]] void Chains::on_held_record(SlotState& state, protocol::RecordHead head, const RecordBody& body,
                                              BatchId batch) {
  if (head.kind == protocol::RecordKind::unsynced) applier_.holds().hold_for_predecessor(head.slot, head.sequence);
  head.kind = protocol::RecordKind::unsynced;
  RecordQueue::Record& kept = applier_.keep(state, head, BodyParts::of(body));
  kept.batch = batch;
  if (state.successor == kNoMember) {
    send_to_learners(state, head, body);
  } else {
    out_.add_record(state.successor, state.position, head, kept.body());
  }
  if (!holds().any(head.slot)) follow_holds(head.slot);
}

void Chains::note_synced(uint64_t position) {
  const std::vector<Slot>& released = applier_.holds().release_here(position, *applier_.log());
  for (const Slot slot : released) follow_holds(slot);
  if (!released.empty()) applier_.answers().end_answers();
}

Status Chains::on_synced(MemberId from, std::string_view payload) {
  const auto synced = decode<protocol::Synced>(payload);
  if (!synced || std::ranges::any_of(synced->items, [](const auto& item) { return item.slot >= kSlotCount; }))
    return Status(ErrorCode::corrupt, "malformed synced frame");
  for (const protocol::RecordsThrough& item : synced->items) {
    const SlotState& state = slots_[item.slot];
    if (!state.active() || item.epoch != state.epoch || from == kNoMember || from != state.predecessor) continue;
    applier_.holds().release_for_predecessor(item.slot, item.sequence);
    follow_holds(item.slot);
  }
  applier_.answers().end_answers();
  return Status();
}

// Some records of the slot may wait for no disk any more.
void Chains::follow_holds(Slot slot) {
  SlotState& state = slots_[slot];
  if (state.promised > state.epoch) return membership_.repeat_statements();  // [stated-is-synced]
  const Sequence free = holds().free_through(slot, state.applied);
  if (!state.active() || !applier_.holds().take_rise(slot, free)) return;
  if (state.successor != kNoMember) return freed_.push_back(slot);
  for (auto* record = state.pending.first(); record != nullptr && record->head.sequence <= free;
       record = record->next) {
    if (record->head.request != 0)
      record->owed = state.predecessor == kNoMember || !applier_.answer_as_tail(*record, state.head);
  }
  commit_to(slot, free, now_, {});
}

[[gnu::noinline]] void Chains::send_synced() {
  std::map<MemberId, protocol::Synced> frames;
  for (const Slot slot : freed_) {
    const SlotState& state = slots_[slot];
    if (state.active() && state.successor != kNoMember)
      frames[state.successor].items.push_back({slot, state.epoch, holds().free_through(slot, state.applied)});
  }
  freed_.clear();
  for (const auto& [to, synced] : frames) out_.add(to, ChainMessage::Way::dialled, protocol::FrameType::synced, synced);
}

// ---- acknowledgements -----------------------------------------------------------------------------------------------

Status Chains::on_ack(MemberId from, std::string_view payload) {
  const auto ack = decode<protocol::Ack>(payload);
  if (!ack) return Status(ErrorCode::corrupt, "malformed ack");
  for (size_t i = 0; i < ack->items.size(); ++i) {
    const protocol::AckItem& item = ack->items[i];
    load_slots_ahead(slots_, i, ack->items.size(), [&](size_t k) { return ack->items[k].slot; });
    if (item.slot >= kSlotCount) return Status(ErrorCode::corrupt, "ack of a slot that does not exist");
    SlotState& state = slots_[item.slot];
    if (from == kNoMember) continue;
    if (state.tail()) copies_.acknowledged(item.slot, item.epoch, from, item.committed);
    acknowledgements_.on_pressure_report(from, item, ack->shared_revision);
    if (!state.takes_acks(from, item.epoch)) continue;
    if (item.committed > state.applied) return Status(ErrorCode::corrupt, "ack of a record that was never sent");
    commit_to(item.slot, item.committed, now_ - item.waited_us, item.unanswered);
  }
  for (const protocol::BatchAck& batch : ack->batches) on_batch_ack(from, batch);
  out_.sent().forget_settled(from, slots_);
  return Status();
}

[[gnu::flatten]] void Chains::on_batch_ack(MemberId from, const protocol::BatchAck& ack) {
  const std::vector<SentBatches::Record> records = out_.sent().take(from, ack.number);
  for (size_t i = 0; i < records.size(); ++i) {
    load_slots_ahead(slots_, i, records.size(), [&](size_t k) { return records[k].slot; });
    const auto [slot, epoch, sequence] = records[i];
    if (slots_[slot].takes_acks(from, epoch)) commit_to(slot, sequence, now_ - ack.waited_us, {});
  }
}

void Chains::commit_to(Slot slot, Sequence sequence, Micros committed_at, std::span<const Sequence> unanswered) {
  SlotState& state = slots_[slot];
  if (sequence <= state.acknowledged()) return;
  while (!state.pending.empty() && state.pending.first()->head.sequence <= sequence) {
    const RecordQueue::Record& record = *state.pending.first();
    const bool owed = record.owed || std::ranges::find(unanswered, record.head.sequence) != unanswered.end();
    if (record.head.request != 0) settle_write(slot, record, owed, committed_at);
    if (state.predecessor != kNoMember) acknowledgements_.committed(slot, record.batch, committed_at);
    if (quiet_times_.is_in_use()) quiet_times_.note_commit(key_hashes_of(record));
    applier_.forget_first(state);
  }
  state.committed = std::max(state.committed, sequence);
  observer_.committed(slot, state.committed);
}

// The write's record is committed. `owed`: nobody can tell whether the tail has answered it [head-owes].
void Chains::settle_write(Slot slot, const RecordQueue::Record& record, bool owed, Micros committed_at) {
  const bool head = slots_[slot].predecessor == kNoMember;
  if (head) applier_.answers().request_took(std::max<Micros>(committed_at - record.came_at, 0));
  if (!owed) return;
  if (!head) return acknowledgements_.add_unanswered(slot, record.head.sequence);
  applier_.answer_as_head(record, true);
}

Status Chains::on_ack_wanted(MemberId from, std::string_view payload) {
  const auto wanted = decode<protocol::AckWanted>(payload);
  if (!wanted) return Status(ErrorCode::corrupt, "malformed request for acks");
  for (const protocol::RecordsThrough& item : wanted->items) {
    if (item.slot >= kSlotCount) return Status(ErrorCode::corrupt, "ack requested for a slot that does not exist");
    const SlotState& state = slots_[item.slot];
    if (!state.active() || item.epoch != state.epoch || from == kNoMember || from != state.predecessor) continue;
    if (item.sequence <= state.acknowledged()) {
      acknowledgements_.add_at_once(item.slot);
    } else {
      want_commit(item.slot, item.sequence);
    }
  }
  return Status();
}

// ---- links and copies -----------------------------------------------------------------------------------------------

void Chains::link_up(MemberId member) {
  acknowledgements_.forget_reports_of(member);
  copies_.link_up(member, [&](Slot slot) { return !slots_[slot].active(); });
  for (const protocol::TableRange& range : membership_.ranges()) {
    if (!ring::contains(range.chain, member)) continue;  // most slots, and all would not fit the processor's cache
    for (uint32_t slot = range.first; slot <= range.last; ++slot) {
      SlotState& state = slots_[slot];
      if (!state.active() || state.successor != member) continue;
      // What the tail could not answer may have been said on the link that broke.
      for (auto* record = state.pending.first(); record != nullptr; record = record->next) record->owed = true;
      send_again(static_cast<Slot>(slot), 0);
    }
  }
  membership_.levelling().link_up(member, out_);
}

Status Chains::on_learn(MemberId from, std::string_view payload) {
  const auto learn = decode<protocol::Learn>(payload);
  if (!learn) return Status(ErrorCode::corrupt, "malformed request for a copy");
  for (const protocol::LearnRun& run : learn->runs) {
    for (uint32_t slot = run.first; slot <= run.last && slot < kSlotCount; ++slot) {
      const auto kept = std::ranges::lower_bound(learn->kept, slot, {}, &protocol::KeptSlot::slot);
      const bool is_kept = kept != learn->kept.end() && kept->slot == slot;
      copies_.on_learn(static_cast<Slot>(slot), run.epoch, from, run.since,
                       is_kept ? std::optional(kept->position) : std::nullopt);
    }
  }
  return Status();
}

void Chains::copy(const std::function<size_t(MemberId)>& room) {
  const auto frozen = [this](Slot slot) { return !slots_[slot].active() || !observer_.may_copy(slot); };
  copies_.work(std::max(kCopyBytesPerTurn, copies_.owed_bytes()), room, frozen,
               [this](Slot slot) { return summary(slot, SlotDeduplication::kFrameRepliesBytesMax); });
}

protocol::SlotSummary Chains::summary(Slot slot, size_t reply_bytes_max) const {
  return {slots_[slot].applied, slots_[slot].last_time, senders_.records(slot, reply_bytes_max),
          senders_.forgotten_for(slot)};
}

std::vector<ChainMessage> Chains::take_messages() {
  // The end of a copy comes before the records that follow it.
  std::vector<ChainMessage> messages = copies_.take_messages();
  out_.flush_records();
  if (!freed_.empty()) send_synced();
  learner_.send(out_);
  if (acknowledgements_.has_messages()) acknowledgements_.send(out_);
  if (messages.empty()) return out_.take();
  for (ChainMessage& message : out_.take()) messages.push_back(std::move(message));
  return messages;
}

}  // namespace chainring::node
