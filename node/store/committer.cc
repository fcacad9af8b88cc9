#include "node/store/committer.h"

#include "base/shared_bytes.h"
#include "engine/change/events.h"

namespace chainring::node {

// The tail answers a router's write with the record [tail-answers]. The head sends a long reply itself, in pieces.
void Committer::settle(const RequestContext& requested, Millis time, engine::Ops& ops,
                       std::span<const uint64_t> key_hashes, std::string& reply, const std::string* joined) {
  if (requested.waiter != 0) blocking_.note_tried(requested, reply);
  const bool is_long = reply.size() > kCopiedReplyBytesMax;
  std::shared_ptr<const std::string> long_reply;
  if (is_long) [[unlikely]]
    long_reply = offer(std::exchange(reply, {}));
  const std::string_view text = is_long ? *long_reply : reply;
  Sequence needs = 0;
  if (!ops.empty()) {
    ASSERT(ops.slots().size() == 1 && ops.slots()[0].slot == requested.slot,
           "a command for one slot changes that slot");
    LocalRecord record;
    record.slot = requested.slot;
    record.sender = requested.number != 0 ? requested.sender : 0;
    record.number = requested.number;
    record.answered_below = requested.answered_below;
    // Messages leave from here, so the answer does, too, behind them [channel-order].
    const bool publishes = ops.noted(engine::Ops::kMessage);
    // The same if a member is short of memory. The next write must find that a deletion has helped [deleted-is-free].
    // And if the writer may cache the key, so that it gets the invalidation together with the reply.
    const bool invalidates = requested.client != 0 && observer_ != nullptr && observer_->broadcasts();
    const bool by_tail = requested.tail_answers && !publishes && !invalidates && !reply.empty() &&
                         !chains_.acknowledgements().pressure_behind(requested.slot);
    if (by_tail) record.request = requested.to.request;
    record.came_at = requested.to.came_at;
    record.time = time;
    record.key_hashes = key_hashes;
    record.reply = requested.number != 0 ? text : std::string_view();
    record.ops = ops.slots()[0].bytes;
    std::shared_ptr<const std::string> long_ops;
    if (record.ops.size() > kCopiedOpsBytesMax || !ops.borrowed().empty()) [[unlikely]]
      long_ops = take_long_ops(ops, record);
    record.joined = joined;
    const std::string_view changes = record.value.empty() ? record.ops : ops.slots()[0].bytes;
    const bool has_messages = publishes || ops.noted(engine::Ops::kEvent);
    const Origin by{requested.to.link, requested.client};
    needs = has_messages ? append_with_messages(record, changes, by) : append(record, changes, by);
    note_read(requested, key_hashes);
    if (record.request != 0 && needs > chains_.committed(requested.slot)) return;
    if (has_messages) return reply_after_messages(requested.slot, needs, requested.to, text);
  } else if (requested.may_lose_number && !chains_.senders().has_room_for_read(requested.slot, text.size())) {
    return requested.to.receiver->undone(requested.slot, requested.to, std::nullopt);
  } else {
    note_read(requested, key_hashes);
    needs = rests_on(requested, key_hashes);
    note_answer(requested, needs, text);
  }
  is_long ? send_when(requested.slot, needs, requested.to, text)
          : reply_when(requested.slot, needs, requested.to, reply);
}

// Spare capacity would stay alive with the record, without counting as uncommitted [memory-backpressure].
[[gnu::noinline]] std::shared_ptr<const std::string> Committer::take_long_ops(engine::Ops& ops, LocalRecord& record) {
  std::optional<std::string> bytes;
  if (ops.borrowed().size() > kCopiedOpsBytesMax && record.reply.size() <= kCopiedReplyBytesMax &&
      chains_.takes_value_apart(record.slot))
    bytes = ops.before_borrowed();
  if (bytes) {
    record.value = ops.borrowed();
  } else {
    ops.copy_borrowed();
    bytes = std::exchange(ops.bytes_of(record.slot), {});
    if (bytes->size() <= kCopiedBytesMax && bytes->size() < bytes->capacity() / 4 * 3) bytes->shrink_to_fit();
  }
  std::shared_ptr<const std::string> owner = offer(*std::move(bytes));
  record.ops = *owner;
  return owner;
}

// Each sender's earlier answers without a record go along, as they do with a record of its own.
std::string Committer::encode_joined(std::span<const Answered> answers) {
  std::vector<protocol::JoinedAnswer> joined;
  size_t room = SlotDeduplication::kFrameRepliesBytesMax;
  for (const Answered& answer : answers) {
    const RequestContext& requested = *answer.requested;
    if (requested.number == 0) continue;
    auto own = chains_.senders().take_unrecorded(requested.slot, requested.sender, requested.answered_below);
    own.push_back({requested.number, *answer.reply});
    for (const auto& [number, reply] : own) {
      const std::string_view kept = reply.size() <= room ? reply : std::string_view();
      room -= kept.size();
      joined.push_back({requested.sender, number, requested.answered_below, kept});
    }
  }
  return encode(joined);
}

// The record is that of the first write. The head answers the other requests.
void Committer::settle_together(std::span<const Answered> answers, Millis time, engine::Ops& ops,
                                std::span<const uint64_t> key_hashes) {
  if (carrier_ != nullptr && carrier_->expects_messages(answers[0].requested->slot)) ops.note(engine::Ops::kMessage);
  if (answers.size() == 1) return settle(*answers[0].requested, time, ops, key_hashes, *answers[0].reply);
  size_t first = 0;
  while (first + 1 < answers.size() && answers[first].requested->number == 0) ++first;
  RequestContext writer = *answers[first].requested;
  writer.client = 0;  // a client with NOLOOP has to hear of the changes of the others
  const std::string joined = encode_joined(answers.subspan(first + 1));
  settle(writer, time, ops, key_hashes, *answers[first].reply, &joined);
  const Sequence decision = chains_.applied(writer.slot);
  for (const Answered& answer : answers) {
    if (&answer == &answers[first]) continue;
    const auto shared = answer.reply->size() > kUnsharedBytesMax ? offer(std::exchange(*answer.reply, {})) : nullptr;
    reply_after_messages(writer.slot, decision, answer.requested->to, shared ? *shared : *answer.reply);
  }
}

// Comes behind the command's own changes, which its client knows.
void Committer::note_read(const RequestContext& requested, std::span<const uint64_t> key_hashes) {
  if (!requested.tracks || observer_ == nullptr) return;
  observer_->keys_read(requested.slot, key_hashes, {requested.to.link, requested.client});
}

Sequence Committer::append(const LocalRecord& record, std::string_view changes, Origin by) {
  const Sequence sequence = chains_.append(record);
  if (watches_.any()) watches_.note_changes(record.slot, changes, sequence);
  if (blocking_.waiters().any(record.slot)) blocking_.waiters().changed(record.slot, changes);
  if (observer_ != nullptr && observer_->observes()) observer_->keys_changed(record.slot, changes, by);
  return sequence;
}

Sequence Committer::append(Slot slot, Millis now, std::string_view ops, std::span<const uint64_t> key_hashes) {
  const Millis time = chains_.execution_time(slot, now);
  LocalRecord record{.slot = slot, .time = time, .key_hashes = key_hashes, .reply = {}, .ops = ops};
  return append_with_messages(record, ops, {});
}

void Committer::append_removals(const engine::Ops& ops, Millis now, KeyspaceEvent event) {
  const uint32_t wanted = audience_ == nullptr ? 0 : audience_->events();
  for (const engine::Ops::OfSlot& of : ops.slots()) {
    RecordMessages messages = messages_in(of.slot, {});
    const auto add = [&](std::string_view channel, std::string_view text) { messages.add({{}, channel, text}); };
    if (wanted != 0)
      engine::for_each_removal_event(of.bytes, event, [&](const auto& one) { engine::tell_event(wanted, one, add); });
    const std::vector<uint64_t> keys = keys_of(of.bytes);
    const Millis time = chains_.execution_time(of.slot, now);
    LocalRecord record{.slot = of.slot, .time = time, .key_hashes = keys, .reply = {}, .ops = of.bytes};
    append_with(std::move(messages), record, of.bytes, {});
  }
}

// None: the whole slot.
std::vector<uint64_t> Committer::keys_of(std::string_view ops) const {
  std::vector<uint64_t> keys;
  bool whole_slot = false;
  engine::for_each_op(ops, [&](const engine::Op& op, std::string_view) {
    whole_slot = whole_slot || engine::changes_whole_slot(op.code);
    if (whole_slot) return keys.clear();
    engine::for_each_changed_key(op, [&](uint8_t, std::string_view key) { keys.push_back(database_->hash_of(key)); });
  });
  return keys;
}

// [unchanged-waits-alone]. Any uncommitted record of the slot may be an earlier write of the same client, unless the
// router has said that there is none. If that record were lost, the router would send its write again, and it would run
// after this one [client-order].
Sequence Committer::rests_on(const RequestContext& requested, std::span<const uint64_t> key_hashes) {
  if (requested.number != 0 && !requested.is_first) key_hashes = {};
  const Sequence last = chains_.rests_on(requested.slot, key_hashes);
  const bool more_is_known = last != 0 && requested.all_answered &&
                             chains_.learn_answered(requested.slot, requested.sender, requested.answered_below);
  return more_is_known ? chains_.rests_on(requested.slot, key_hashes) : last;
}

void Committer::note_answer(const RequestContext& requested, Sequence needs, std::string_view reply) {
  if (requested.number == 0) return;
  chains_.senders().note(requested.slot, requested.sender, requested.number, requested.answered_below, needs, reply);
}

void Committer::answer(const RequestContext& requested, Sequence needs, std::string reply) {
  std::shared_ptr<const std::string> shared;
  if (reply.size() > kUnsharedBytesMax) shared = offer(std::exchange(reply, {}));
  const std::string_view text = shared ? *shared : reply;
  note_answer(requested, needs, text);
  send_when(requested.slot, needs, requested.to, text);
}

void Committer::refuse(const RequestContext& requested, std::string_view error) {
  const std::string reply = protocol::error_reply(error);
  note_answer(requested, 0, reply);
  requested.to.receiver->release(requested.slot, requested.to, reply);  // the slot may be kNoSlot, which has no chain
}

SlotDeduplication::Verdict Committer::answer_retry(Slot slot, Incarnation sender, uint64_t number,
                                                   SlotDeduplication::Sent sent, const Destination& to) {
  const SlotDeduplication::Found found = chains_.senders().find(slot, sender, number, sent);
  if (found.verdict == SlotDeduplication::Verdict::known) {
    reply_after_messages(slot, found.answer->sequence, to, SharedBytes(found.answer->text()));
  }
  return found.verdict;
}

void Committer::send_when(Slot slot, Sequence needs, const Destination& to, std::string_view message) {
  if (needs <= chains_.committed(slot)) return to.receiver->release(slot, to, message);
  outbox_.hold(slot, needs, to, message);
  chains_.want_commit(slot, needs);
}

void Committer::reply_when(Slot slot, Sequence needs, const Destination& to, std::string& reply) {
  if (reply.size() <= kUnsharedBytesMax) return send_when(slot, needs, to, reply);
  send_when(slot, needs, to, *offer(std::exchange(reply, {})));
}

void Committer::reply_over(std::vector<protocol::SlotRange> slots, protocol::SlotRange looked_at, const Destination& to,
                           const std::string& reply) {
  // The reply depends on all uncommitted records of the slots that were looked at: a key that was found may still be
  // lost, and so may the removal of a key that was not found [reply-waits].
  std::vector<std::pair<Slot, Sequence>> needs;
  for (const protocol::SlotRange& range : slots) {
    const uint32_t last = std::min(range.last, looked_at.last);
    for (uint32_t slot = std::max(range.first, looked_at.first); slot <= last; ++slot) {
      const Sequence newest = chains_.rests_on(static_cast<Slot>(slot), {});
      if (newest != 0) needs.emplace_back(static_cast<Slot>(slot), newest);
    }
  }
  if (needs.empty()) return to.receiver->release_all(to, slots, reply);
  for (const auto& [slot, newest] : needs) chains_.want_commit(slot, newest);
  outbox_.hold_all(needs, std::move(slots), to, reply);
}

void Committer::publish(const RequestContext& requested, std::span<protocol::SlotMessage> messages,
                        std::string_view reply) {
  static constexpr uint64_t kNoKey[] = {0};  // a record without any key would hold up all reads of its slot
  RecordMessages addressed = messages_in(requested.slot, {});
  for (protocol::SlotMessage& message : messages) addressed.add(std::move(message));
  LocalRecord record;
  record.slot = requested.slot;
  record.time = chains_.execution_time(requested.slot, requested.now);
  record.key_hashes = kNoKey;
  if (requested.number != 0) {
    record.sender = requested.sender;
    record.number = requested.number;
    record.answered_below = requested.answered_below;
    record.reply = reply;
  }
  const Sequence sequence = append_with(std::move(addressed), record, {}, {});
  if (requested.to.receiver != nullptr) reply_after_messages(requested.slot, sequence, requested.to, reply);
}

RecordMessages Committer::messages_in(Slot slot, std::string_view ops) const {
  RecordMessages messages(carrier_, {chains_.epoch(slot), chains_.applied(slot) + 1});
  messages.add_ops(ops, database_->unstaged());
  return messages;
}

[[gnu::noinline]] Sequence Committer::append_with_messages(LocalRecord& record, std::string_view changes, Origin by) {
  return append_with(messages_in(record.slot, changes), record, changes, by);
}

Sequence Committer::append_with(RecordMessages messages, LocalRecord& record, std::string_view changes, Origin by) {
  const std::string kept = messages.take_kept();
  if (!kept.empty()) {
    record.request = 0;
    record.messages = &kept;
    const bool is_whole = chains_.mailboxes().keep(record.slot, kept, changes, database_->unstaged());
    ASSERT(is_whole, "the ids of a slot's messages ascend");
  }
  const Sequence sequence = append(record, changes, by);
  record.messages = nullptr;
  if (!kept.empty()) carry_when(record.slot, sequence, {.is_message = true}, {});
  return sequence;
}

[[gnu::noinline]] void Committer::reply_after_messages(Slot slot, Sequence record, const Destination& to,
                                                       std::string_view reply) {
  if (carrier_ == nullptr || record == 0 || (chains_.mailboxes().empty() && !carrier_->expects_messages(slot)))
    return send_when(slot, record, to, reply);
  Destination carried = to;
  carried.follows_all = record != chains_.applied(slot);  // the messages of a retried large change are in later records
  carry_when(slot, chains_.applied(slot), carried, reply);
}

void Committer::carry_when(Slot slot, Sequence record, const Destination& to, std::string_view reply) {
  if (record <= chains_.committed(slot)) return carrier_->committed(slot, record, to, reply);
  outbox_.hold(slot, record, to, reply, carrier_);
  chains_.want_commit(slot, record);
}

// What the client has read or was refused has to be known there before the reply, so the head sends that as well.
void Committer::tell_calls(RequestContext& requested, const ScriptCalls& script, const protocol::Placement& placement) {
  protocol::ScriptRan ran;
  if (observer_ == nullptr || !script.ran(ran)) return;
  if (requested.tracks && chains_.heads(requested.slot, 0)) {
    std::vector<uint64_t> read;
    for (const std::string_view key : ran.read) {
      if (placement.slot_of(key) == requested.slot) read.push_back(database_->hash_of(key));
    }
    observer_->keys_read(requested.slot, read, {requested.to.link, requested.client});
  }
  if (requested.tracks || !ran.refused.empty() || !ran.failed.empty()) requested.tail_answers = false;
  observer_->script_ran(requested.to, std::move(ran));
}

}  // namespace chainring::node
