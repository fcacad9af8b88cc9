#include "node/transaction/participant.h"

#include <algorithm>
#include <optional>
#include <set>

#include "base/text.h"
#include "node/transaction/slot_notes.h"
#include "protocol/transaction.h"

namespace chainring::node {
namespace {

using protocol::FrameType;
using Verdict = protocol::Vote::Verdict;

constexpr std::string_view kPartTooLong = "ERR the transaction would change too much at once; it was not executed";

}  // namespace

// T1, T17: under the lease, and under the very epoch that home knows.
bool Participant::heads(Slot slot, Epoch epoch) const {
  const Chains& chains = state_.store.chains();
  return slot < kSlotCount && state_.serving() && chains.heads(slot, 0) && chains.epoch(slot) == epoch;
}

void Participant::vote(ConnId via, const protocol::TransactionId& id, Slot slot, Verdict verdict, std::string_view body,
                       Sequence needs) {
  const std::string message = encode(protocol::Vote{id, slot, verdict, body});
  if (needs == 0) return messenger_.send(via, FrameType::vote, message);
  state_.store.send_when(slot, needs, Destination::of_message(via, FrameType::vote), message);
}

bool Participant::is_too_late(ConnId via, const protocol::TransactionId& id, Slot slot, Millis now) {
  const Millis expired_by = state_.store.expired_by(slot);
  if (no_earlier(expired_by, now) == now) return false;
  release(slot, id);
  vote(via, id, slot, Verdict::later, concat(expired_by));
  return true;
}

void Participant::on_claim(ConnId via, const protocol::Claim& claim) {
  if (!heads(claim.slot, claim.epoch)) return vote(via, claim.id, claim.slot, Verdict::moved);
  KeyLocks& locks = state_.store.locks();
  if (claim.kind == protocol::Claim::Kind::confirm) {
    const bool kept = locks.claimed(claim.slot, claim.id) != nullptr;
    return vote(via, claim.id, claim.slot, kept ? Verdict::yes : Verdict::moved);
  }
  if (claim.fetches && is_too_late(via, claim.id, claim.slot, claim.now)) return;
  std::optional<std::vector<uint64_t>> keys = state_.store.keys_in(claim.slot, claim.keys, claim.marks);
  if (!keys) return vote(via, claim.id, claim.slot, Verdict::moved);
  const bool free = !state_.store.is_busy(claim.slot) && locks.is_free(claim.slot, *keys, KeyLocks::Use::lock);
  if (!free && claim.kind == protocol::Claim::Kind::take) return vote(via, claim.id, claim.slot, Verdict::busy);

  const PartId id{claim.slot, claim.id};
  Part& part = parts_[id];
  part.via = via;
  part.keys = *std::move(keys);
  part.fetches = claim.fetches;
  if (claim.fetches) {
    part.unread.assign(claim.unread.begin(), claim.unread.end());
    const std::set<std::string_view> unread(claim.unread.begin(), claim.unread.end());
    for (const std::string_view key : claim.keys) {
      if (!unread.contains(key)) part.fetched.emplace_back(key);
    }
  }
  if (free) return grant(id, part);
  part.place = locks.join(claim.slot, part.keys, KeyLocks::Use::lock);
  in_line_.push_back(id);
}

void Participant::grant(const PartId& id, Part& part) {
  const auto& [slot, transaction] = id;
  state_.store.locks().claim(slot, transaction, part.keys);
  std::string values;
  const bool all = std::all_of(part.fetched.begin(), part.fetched.end(), [&](const std::string& key) {
    return state_.store.fetch(slot, key, kFetchedBytesMax, values);
  });
  for (const std::string& key : part.unread) state_.store.fetch_unread(slot, key, values);
  part.fetched.clear();
  part.unread.clear();
  if (!all) return give_up(id, Verdict::refused);  // the error is home's, which knows all keys
  vote(part.via, transaction, slot, Verdict::yes, values, state_.store.chains().rests_on(slot, part.keys));
}

void Participant::serve_line() {
  for (size_t at = 0; at < in_line_.size();) {
    const PartId id = in_line_[at];
    const auto part = parts_.find(id);
    const bool waits = part != parts_.end() && part->second.place != 0;
    KeyLocks& locks = state_.store.locks();
    if (waits && (state_.store.is_busy(id.first) || !locks.may_go(id.first, part->second.place))) {
      ++at;
      continue;
    }
    in_line_.erase(in_line_.begin() + static_cast<ptrdiff_t>(at));
    if (!waits) continue;
    locks.leave(id.first, std::exchange(part->second.place, 0));
    grant(id, part->second);
  }
}

void Participant::on_prepare(ConnId via, const protocol::Prepare& prepare) {
  const PartId id{prepare.slot, prepare.id};
  const auto refuse = [&](Verdict verdict) {
    release(prepare.slot, prepare.id);
    vote(via, prepare.id, prepare.slot, verdict);
  };
  const Result<protocol::Transaction> work = protocol::parse_transaction(prepare.work, 0);
  if (!heads(prepare.slot, prepare.epoch) || !work.ok()) return refuse(Verdict::moved);
  KeyLocks& locks = state_.store.locks();
  const KeyLocks::Hashes* const claimed = locks.claimed(prepare.slot, prepare.id);
  if (prepare.claimed && claimed == nullptr) return refuse(Verdict::moved);
  if (state_.store.is_busy(prepare.slot)) return refuse(Verdict::busy);
  if (!prepare.has_ops && is_too_late(via, prepare.id, prepare.slot, prepare.now)) return;

  RequestContext requested;
  requested.slot = prepare.slot;
  requested.resp = prepare.resp;
  requested.now = prepare.now;
  requested.memory_max = state_.memory_max();
  Store::PartCheck check = state_.store.check_part(*work, requested, prepare.ops, prepare.needs_memory);
  if (!check.fits) return refuse(Verdict::moved);
  if (!prepare.claimed && !locks.is_free(prepare.slot, check.keys, KeyLocks::Use::lock)) return refuse(Verdict::busy);
  Part& part = parts_[id];
  part.via = via;
  part.records = prepare.records;
  part.now = prepare.now;
  if (!prepare.claimed) {
    part.keys = std::move(check.keys);
    locks.claim(prepare.slot, prepare.id, part.keys);
  }
  if (!check.refusal.empty()) return give_up(id, Verdict::refused, check.refusal);
  if (!check.unchanged) {
    return give_up(id, Verdict::changed, {}, state_.store.chains().rests_on(prepare.slot, part.keys));
  }
  if (prepare.has_ops) return prepared(id, part, std::string(prepare.ops), {});
  part.dry_run = ++last_dry_run_;
  dry_runs_.emplace(part.dry_run, id);
  state_.store.dry_run(*work, requested, part.dry_run);
}

void Participant::dry_run_ended(uint64_t id, DryRun&& result) {
  const auto run = dry_runs_.find(id);
  ASSERT(run != dry_runs_.end(), "each dry run was begun here, and ends once");
  const PartId of = run->second;
  dry_runs_.erase(run);
  const auto part = parts_.find(of);
  if (part == parts_.end() || part->second.dry_run != id) return;  // it was released meanwhile
  part->second.dry_run = 0;
  if (!result.error.empty()) return give_up(of, Verdict::refused, result.error);
  if (!result.done) return give_up(of, Verdict::moved);
  prepared(of, part->second, std::move(result.ops), result.reply);
}

// The record of a part that may change something has all that is needed to carry it out (T3).
void Participant::prepared(const PartId& id, Part& part, std::string ops, std::string_view reply) {
  const auto& [slot, transaction] = id;
  if (!part.records) {
    part.ops = std::move(ops);
    return vote(part.via, transaction, slot, Verdict::yes, reply, state_.store.chains().rests_on(slot, part.keys));
  }
  if (2 * ops.size() > kOpsBytesMax) return give_up(id, Verdict::refused, kPartTooLong);
  std::string note;
  add_note(note, lock_note_name(transaction), encode(LockNote{part.keys, ops}));
  const Sequence needs = state_.store.change(slot, part.now, note);
  const ConnId via = part.via;
  release(slot, transaction);
  vote(via, transaction, slot, Verdict::yes, reply, needs);
}

void Participant::give_up(const PartId& id, Verdict verdict, std::string_view body, Sequence needs) {
  const ConnId via = parts_.at(id).via;
  release(id.first, id.second);
  vote(via, id.second, id.first, verdict, body, needs);
}

void Participant::release(Slot slot, const protocol::TransactionId& id) {
  const auto part = parts_.find({slot, id});
  if (part == parts_.end()) return;
  if (part->second.place != 0) state_.store.locks().leave(slot, part->second.place);
  state_.store.locks().release(slot, id);
  parts_.erase(part);
}

const std::string* Participant::prepared_ops(Slot slot, const protocol::TransactionId& id) const {
  const auto part = parts_.find({slot, id});
  const bool kept = part != parts_.end() && state_.store.locks().claimed(slot, id) != nullptr;
  return kept ? &part->second.ops : nullptr;
}

// A slot without the lock has carried out what was committed. What it did may not be committed itself, so the answer
// waits for all that is there.
void Participant::on_outcome(ConnId via, const protocol::Outcome& outcome) {
  const Slot slot = outcome.slot;
  release(slot, outcome.id);
  if (slot >= kSlotCount || !state_.serving() || !state_.store.chains().heads(slot, 0)) return;
  Sequence needs = 0;
  if (state_.store.locks().is_recorded(slot, outcome.id)) {
    const std::string name = lock_note_name(outcome.id);
    const std::string text = read_note(*state_.store.database(), slot, name);
    const auto note = decode<LockNote>(text);
    ASSERT(note.has_value(), "a lock's note has its ops");
    std::string ops;
    remove_note(ops, name);
    if (outcome.committed) ops.append(note->ops);
    needs = state_.store.change(slot, state_.lease.wall(state_.now.mono), ops);
  } else {
    needs = state_.store.chains().rests_on(slot, {});
  }
  if (!outcome.committed) return;
  const std::string message = encode(protocol::Finished{outcome.id, slot});
  state_.store.send_when(slot, needs, Destination::of_message(via, FrameType::finished), message);
}

void Participant::link_closed(ConnId link) {
  std::vector<PartId> lost;
  for (const auto& [id, part] : parts_) {
    if (part.via == link) lost.push_back(id);
  }
  for (const PartId& id : lost) release(id.first, id.second);
}

// Claims of a home that has another head now, or of slots that have left, are nobody's any more.
void Participant::follow_table() {
  std::vector<PartId> over;
  for (const auto& [id, part] : parts_) {
    const bool led = state_.table.has_ranges() && state_.table.range(id.second.home).epoch <= id.second.epoch;
    if (!led || !state_.store.chains().heads(id.first, 0)) over.push_back(id);
  }
  for (const PartId& id : over) release(id.first, id.second);
}

void Participant::tick() {
  if (state_.now.mono < ask_at_) return;
  std::vector<PartId> present;
  state_.store.locks().for_each_recorded([&](Slot slot, const KeyLocks::Recorded& lock) {
    if (state_.store.chains().heads(slot, 0)) present.emplace_back(slot, lock.id);
  });
  constexpr Micros kForEachPart = 50;  // those of a large transaction take longer, and questions would delay them
  ask_at_ = state_.now.mono + kAskInterval + static_cast<Micros>(present.size()) * kForEachPart;
  std::sort(present.begin(), present.end());
  for (const PartId& id : present) {
    const bool overdue = std::binary_search(overdue_.begin(), overdue_.end(), id);
    if (!overdue || !state_.table.has_ranges()) continue;
    const MemberId head = state_.table.head(id.second.home);
    const std::optional<ConnId> link = head == kNoMember ? std::nullopt : messenger_.link_to(head);
    if (link) messenger_.send(*link, FrameType::ask_outcome, encode(protocol::AskOutcome{id.second, id.first}));
  }
  overdue_ = std::move(present);
}

}  // namespace chainring::node
