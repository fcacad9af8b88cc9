#include "node/chain/applier.h"

#include "base/check.h"
#include "base/text.h"

namespace chainring::node {
namespace {

[[gnu::noinline]] Status not_applicable(const protocol::RecordHead& head, const Status& why) {
  return {ErrorCode::corrupt,
          concat("record ", head.sequence, " of slot ", head.slot, " cannot be applied: ", why.message())};
}

WriteAnswer answer_in(const RecordQueue::Record& record) {
  RecordBody body;
  ByteReader reader(record.body().front);
  const bool whole = read_front(reader, body);
  ASSERT(whole, "what is kept was read when it came");
  const protocol::RecordHead& head = record.head;
  return {head.slot, head.sender, head.number, head.request, body.reply};
}

}  // namespace

bool Applier::apply(SlotState& state, const protocol::RecordHead& head, const RecordBody& body) {
  if (!body.earlier.empty() && body.earlier.back().number >= protocol::kRecordStamp) [[unlikely]]
    return apply_with_extras(state, head, body);
  return apply_changes(state, head, body);
}

[[gnu::noinline]] bool Applier::apply_with_extras(SlotState& state, const protocol::RecordHead& head,
                                                  const RecordBody& body) {
  RecordBody changes = body;
  const auto take = [&](uint64_t number) {
    if (changes.earlier.empty() || changes.earlier.back().number != number) return std::string_view();
    const std::string_view extra = changes.earlier.back().reply;
    changes.earlier.pop_back();
    return extra;
  };
  const std::string_view messages = take(protocol::kRecordMessages);
  const std::string_view stamp = take(protocol::kRecordStamp);
  if (!apply_changes(state, head, changes, stamp)) return false;
  if (messages.empty() || mailboxes_.keep(head.slot, messages, body.ops, observer_.unstaged())) return true;
  broken_ = not_applicable(head, {ErrorCode::corrupt, "its messages are malformed"});
  return false;
}

bool Applier::apply_changes(SlotState& state, const protocol::RecordHead& head, const RecordBody& body,
                            std::string_view stamp) {
  ASSERT(head.sequence == state.applied + 1, "records are applied strictly in sequence");
  if (Status applied = observer_.apply(head.slot, body.ops); !applied.ok()) {
    broken_ = not_applicable(head, applied);
    return false;
  }
  if (head.sender != 0) senders_.record_all(head, body.earlier, body.long_reply.empty() ? body.reply : body.long_reply);
  log_record(head, body);
  if (backlog_.records(head.slot)) backlog_.add(head, {body.bytes});
  if (stream_.is_on()) [[unlikely]]
    stream_.add(head, stamp, body.ops);
  ++applied_;
  state.applied = head.sequence;
  state.last_time = head.time;
  return true;
}

bool Applier::apply_copy(Slot slot, std::string_view ops) {
  Status applied = observer_.apply(slot, ops);
  if (applied.ok()) return true;
  if (applied.code() == ErrorCode::not_found) return false;  // a dictionary, which the source can send again
  broken_ = Status(ErrorCode::corrupt, concat("the copy of slot ", slot, " cannot be applied: ", applied.message()));
  return false;
}

void Applier::drop(Slot slot, bool outlived) {
  if (ChainLog* const log = writing_log()) log->dropped(slot);
  backlog_.forget(slot);
  stream_.end(slot);
  holds_.forget(slot);
  observer_.dropped(slot, outlived);
  mailboxes_.forget_slot(slot);  // the observer may still have sent some
}

RecordQueue::Record& Applier::keep(SlotState& state, const protocol::RecordHead& head, BodyParts body) {
  ASSERT(head.sequence == state.applied, "what was applied last is kept");
  const bool names_no_key = ByteReader(body.front).varint() == 0;
  if (names_no_key) state.whole_slot = head.sequence;
  RecordQueue::Record& record = state.pending.push_back(head, body);
  record.head.kind = protocol::RecordKind::ops;
  pending_bytes_ += record.bytes();
  if (record.has_long_ops) add_share(*record.long_ops()->owner);
  return record;
}

void Applier::forget_first(SlotState& state) {
  const RecordQueue::Record& record = *state.pending.first();
  pending_bytes_ -= record.bytes();
  if (record.has_long_ops) remove_share(*record.long_ops()->owner);
  state.pending.pop_front();
}

// Several records may have arrived in one block of memory. It counts once, and as a whole [memory-backpressure].
[[gnu::noinline]] void Applier::add_share(const OfferedMemory& memory) {
  if (++shares_[&memory] == 1) pending_bytes_ += memory.offered_bytes();
}

[[gnu::noinline]] void Applier::remove_share(const OfferedMemory& memory) {
  if (--shares_.at(&memory) > 0) return;
  shares_.erase(&memory);
  pending_bytes_ -= memory.offered_bytes();
}

[[gnu::noinline]] void Applier::answer_as_head(const RecordQueue::Record& record, bool committed) {
  answers_->answer_as_head(answer_in(record), committed);
}

bool Applier::answer_as_tail(const RecordQueue::Record& record, MemberId head) {
  return answers_->answer_for(head, answer_in(record));
}

}  // namespace chainring::node
