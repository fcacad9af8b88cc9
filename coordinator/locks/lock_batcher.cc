#include "coordinator/locks/lock_batcher.h"

#include <algorithm>

#include "base/text.h"
#include "base/utf8.h"

namespace chainring::coordinator {
namespace {

using protocol::ReplyStatus;
using End = LockResult::End;
using Verdict = DeduplicationTable::Verdict;

constexpr size_t kRequestOverheadBytes = 64;  // in an entry

size_t bytes_of(const LockEffect& effect) {
  size_t bytes = 0;
  for (const LockChanges::OfSlot& of_slot : effect.ops) bytes += of_slot.ops.size();
  for (const LockChanges::Size& size : effect.sizes) bytes += size.key.size();
  if (!effect.grant) return bytes;
  for (const std::string& name : effect.grant->names) bytes += name.size();
  return bytes + effect.grant->owner.size();
}

}  // namespace

// The empty reply stands for ReplyStatus::spans. It is kept like any answer, so that no late copy runs.
bool LockBatcher::add_if_repeated(const LeaderRequest& request) {
  const RequestTag& tag = request.tag;
  if (!tag.numbered()) return false;
  DeduplicationTable::Found found = logged_.find(tag.sender, tag.number, tag.sent);
  if (found.verdict == Verdict::fresh) found = unlogged_.find(tag.sender, tag.number, tag.sent);
  const auto sender = answered_below_.find(tag.sender);
  const bool was_given_up = sender != answered_below_.end() && tag.number < sender->second;
  if (found.verdict == Verdict::fresh && !was_given_up) return false;
  PendingAnswer answer{request.origin, request.resp, ReplyStatus::expired};
  if (found.verdict == Verdict::known) {
    answer.reply = *found.answer;
    answer.status = answer.reply == LockReply() ? ReplyStatus::spans : ReplyStatus::done;
  }
  add(std::move(answer));
  return true;
}

bool LockBatcher::may_pass(const RequestTag& tag) const {
  constexpr size_t kPassingMax = DeduplicationTable::kAnswersMax / 4;
  static_assert(kPassingMax * kPassingReplyBytesMax <= DeduplicationTable::kAnswerBytesMax / 4);
  if (!tag.numbered()) return true;
  const auto proposed = proposed_below_.find(tag.sender);
  return (proposed == proposed_below_.end() || tag.number >= proposed->second) && !has_copy_of(tag) &&
         tag.number - tag.answered_below < kPassingMax;
}

// An entry is copied many times on its way. Answers crowd the table when they take a quarter of the state's memory.
void LockBatcher::set_budget(const MemoryBudget& budget) {
  entry_bytes_max_ = std::min(kEntryBytes, static_cast<size_t>(budget.log) / 2);
  room_ = std::min(kUnconfirmedBytesMax, static_cast<size_t>(budget.in_flight) / 8);
  crowded_from_ = std::min<uint64_t>(DeduplicationTable::kAllAnswerBytesMax / 2,
                                     static_cast<uint64_t>(budget.state) / 4 / DeduplicationTable::memory_for(1));
}

bool LockBatcher::has_room_for(const RequestTag& tag) {
  if (!tag.numbered() || tag.number <= tag.answered_below) return true;
  const bool is_crowded = is_crowded_ || logged_.bytes() + unlogged_.bytes() >= crowded_from_;
  const size_t room = is_crowded ? kUnconfirmedCrowdedBytesMax : room_;
  const auto kept_from = [&](uint64_t first) {
    return logged_.bytes_of(tag.sender, first) + unlogged_.bytes_of(tag.sender, first);
  };
  AnswerBytes& bytes = answer_bytes_[tag.sender];
  if (bytes.in_batch + kept_from(0) < room) return true;
  if (!bytes.unconfirmed) bytes.unconfirmed = kept_from(tag.answered_below);
  if (bytes.in_batch + *bytes.unconfirmed < room) return true;
  bytes.unconfirmed.reset();  // the sender will have confirmed more when it comes back
  return false;
}

void LockBatcher::note_number(const RequestTag& tag) {
  numbers_.emplace(tag.sender, tag.number);
  const auto [sender, is_new] = answered_below_.try_emplace(tag.sender, 0);
  sender->second = std::max(sender->second, tag.answered_below);
  if (is_new) entry_bytes_ += unlogged_.bytes_of(tag.sender);
}

void LockBatcher::add(const LeaderRequest& request, LockResult result) {
  const bool has_changed = !result.effect.empty();
  const bool is_decided = result.end == End::answered || result.end == End::spans;
  const bool is_numbered = is_decided && request.tag.numbered();
  PendingAnswer answer{request.origin, request.resp};
  if (result.end == End::spans) answer.status = ReplyStatus::spans;
  if (result.end == End::misplaced) answer.status = ReplyStatus::misplaced;
  answer.client = request.client;
  answer.is_numbered = is_numbered;
  answer.has_written = has_changed && (protocol::may_write(*request.spec) || request.is_transaction());
  if (!result.broken.empty())
    answer.broken = concat(result.broken, " was broken by the client ", printable(request.address));
  if (const std::optional<LockGrant>& grant = result.effect.grant;
      grant && result.is_first_grant && request.origin.waits) {
    answer.give_back = std::make_unique<protocol::LockGiveBack>(grant->db, 0, grant->owner, grant->names);
  }
  if (result.effect.grant || result.effect.flushes) answer.applied = requests_.size();
  if (has_changed || is_numbered) {
    LockBatch::Request& logged = requests_.emplace_back();
    if (has_changed) {
      logged.client = request.client;
      logged.address = request.address;
      logged.effect = std::move(result.effect);
    }
    if (is_numbered) {
      logged.tag = request.tag;
      logged.reply = result.reply;
      note_number(request.tag);
      answer_bytes_[request.tag.sender].in_batch += logged.reply.size() + DeduplicationTable::kAnswerOverheadBytes;
    }
    entry_bytes_ += kRequestOverheadBytes + bytes_of(logged.effect) + logged.reply.size();
    has_changes_ = has_changes_ || has_changed;
  }
  if (result.end == End::answered) answer.reply.resp = std::move(result.reply);
  if (result.end != End::conflict && result.end != End::joins_line && request.gives_back == 0) add(std::move(answer));
}

void LockBatcher::add(PendingAnswer answer) {
  reply_bytes_ += answer.reply.resp.size();
  answers_.push_back(std::move(answer));
}

LockBatch LockBatcher::entry(Millis time) {
  LockBatch batch;
  batch.time = time;
  batch.requests = std::exchange(requests_, {});
  for (const auto& [sender, told_below] : answered_below_) {
    // Answers that were forgotten because there were too many must not run again.
    const uint64_t answered_below = std::max(told_below, unlogged_.answered_below(sender));
    LockBatch::Unlogged of{sender, answered_below, unlogged_.forgotten_below(sender), {}};
    for (const auto& [number, answer] : unlogged_.of(sender)) {
      if (number >= answered_below) of.answers.push_back({number, answer.resp});
    }
    if (!of.answers.empty() || of.forgotten_below != 0) batch.unlogged.push_back(std::move(of));
  }
  for (LockBatch::Request& request : batch.requests) {
    RequestTag& tag = request.tag;
    if (tag.numbered()) tag.answered_below = std::max(tag.answered_below, unlogged_.answered_below(tag.sender));
  }
  return batch;
}

std::vector<PendingAnswer> LockBatcher::end_logged() {
  proposed_below_ = answered_below_;
  for (const auto& [sender, number] : numbers_) proposed_below_[sender] = std::max(proposed_below_[sender], number + 1);
  for (auto& [sender, below] : proposed_below_) {
    for (const auto& [number, answer] : unlogged_.of(sender)) below = std::max(below, number + 1);
    unlogged_.forget_answers(sender);
  }
  return abandon();
}

std::vector<PendingAnswer> LockBatcher::end_unlogged() {
  ++unlogged_batches_;
  for (LockBatch::Request& request : requests_) {
    const RequestTag& tag = request.tag;
    if (unlogged_.find(tag.sender, tag.number, protocol::Sent::once).verdict != Verdict::fresh) continue;
    unlogged_.record(tag.sender, tag.number, tag.answered_below, unlogged_batches_, {std::move(request.reply)},
                     DeduplicationTable::Overflow::keeps_all);
  }
  return abandon();
}

std::vector<PendingAnswer> LockBatcher::abandon() {
  requests_.clear();
  numbers_.clear();
  answer_bytes_.clear();
  answered_below_.clear();
  entry_bytes_ = reply_bytes_ = 0;
  has_changes_ = false;
  return std::exchange(answers_, {});
}

}  // namespace chainring::coordinator
