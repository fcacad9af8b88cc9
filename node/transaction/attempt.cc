#include "node/transaction/attempt.h"

#include "node/keys/keys_in_doubt.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

#include "base/bytes.h"
#include "protocol/lock_keys.h"
#include "protocol/slot.h"

namespace chainring::node {
namespace {

// Of the steps that one process has not answered: a megabyte, or some hundred short ones.
constexpr size_t kUnansweredElementsMax = 4096;

bool may_change(const protocol::Step& step) {
  if (step.kind == protocol::Step::Kind::keep_fallback || step.kind == protocol::Step::Kind::note_arrival) return true;
  if (step.kind >= protocol::Step::Kind::arrive && step.kind <= protocol::Step::Kind::adopt) return true;
  if (step.kind == protocol::Step::Kind::write) return step.db != engine::kGuestDatabase;
  return step.kind == protocol::Step::Kind::run && protocol::may_write(*protocol::find_command(step.args));
}

}  // namespace

void Attempt::begin(PacedFiber& fiber) {
  fiber_ = &fiber;
  task_ = tasks_.current();
  now_ = view_.key_time();
}

void Attempt::add_member(KnownKeys& known, const RequestDigest& request) {
  members_.push_back(&known);
  known_count_ += known.count;
  count_bytes();
  act_for(known, request);
}

void Attempt::act_for(KnownKeys& known, const RequestDigest& request) {
  known_ = &known;
  if (std::exchange(request_, request) != request) flush();
}

void Attempt::give_up(Failure failure) {
  if (!failure_) failure_ = std::move(failure);
  fiber_->give_up();
}

Slot Attempt::locate(std::string_view key) {
  fiber_->pace(cost_of(key.size()) / 4);
  const protocol::Placement& placement = view_.table.placement();
  const bool is_lock = view_.table.is_lock(key);
  if (!is_lock && store_.rules().refuses(key))
    give_up({protocol::Vote::Verdict::refused, std::string(protocol::kPatternIsBeingAdded)});
  if (!is_lock && store_.rules().holds_back(key)) give_up({protocol::Vote::Verdict::moved, {}, Cause::unserved});
  const Slot slot = is_lock ? protocol::kLockPart : placement.slot_of(key);
  const uint64_t hash = is_lock ? protocol::key_hash(key) : store_.database()->hash_of(key);
  if (!is_lock && placement.moves(key)) locate_moving(key, slot, hash);
  if (!known_->hashes[slot].insert(hash).second) return slot;
  ++known_->count;
  ++known_count_;
  count_bytes();
  if (!is_lock && !placement.is_moving()) known_->names.add(key, hash, slot);  // no rule can place a lock
  return slot;
}

// What this node knows of arrivals holds under one epoch. Only the epoch of home is fixed before the first step.
void Attempt::locate_moving(std::string_view key, Slot slot, uint64_t hash) {
  if (!moves_.located.insert(hash).second || (slot == id_.home && !store_.arrivals.lacks(slot, key))) return;
  const Slot from = view_.table.placement().other_slot_of(key);
  known_->hashes[from].insert(hash);
  moves_.due.push_back({std::string(key), from, slot, hash});
}

void Attempt::count_bytes() {
  all_bytes_ -= counted_bytes_;
  counted_bytes_ = result_bytes_ + known_count_ * kBytesPerKey;
  all_bytes_ += counted_bytes_;
}

Attempt::Part Attempt::reach(Slot slot) {
  const Epoch epoch = slot == protocol::kLockPart ? 0 : view_.table.range(slot).epoch;
  const bool settled =
      slot == protocol::kLockPart || (is_settled(view_.table, slot, epoch) && !has_no_running_copy(view_.table, slot));
  const std::optional<ConnId> link = settled ? messenger_.link_to(slot) : std::nullopt;
  if (!link)
    give_up({protocol::Vote::Verdict::moved,
             {},
             settled && !messenger_.is_silent(slot) ? Cause::dialling : Cause::unserved});
  return {*link, epoch};
}

// A slot has one head under an epoch, and a step under another epoch is refused. So all leaders agree on this order.
Attempt::LockOrder Attempt::lock_order(Slot slot) const {
  if (slot == protocol::kLockPart) return {0, 0};
  return {view_.table.head(slot), slot + 1U};
}

void Attempt::wait_for(const KnownKeys& keys) { claim(Locking::in_order, std::array{&keys}, {}); }

void Attempt::lock(Locking locking, std::span<const std::string_view> marks) { claim(locking, members_, marks); }

// [no-deadlock]: who holds locks waits only for later slots, so nobody waits for ever. A process takes its steps in
// their order, so only the next process has to wait for their results.
void Attempt::claim(Locking locking, std::span<const KnownKeys* const> keys, std::span<const std::string_view> marks) {
  std::map<LockOrder, Step> steps;
  const auto step_in = [&](Slot slot) -> Step& {
    fiber_->pace(1);
    return steps.try_emplace(lock_order(slot), Step{Step::Kind::lock, slot}).first->second;
  };
  // What is no mark of keys was made by the coordinators, who judge it.
  for (const std::string_view mark : marks)
    step_in(Watches::slot_of_mark(mark).value_or(protocol::kLockPart)).args.push_back(mark);
  for (const KnownKeys* const known : keys) {
    for (const auto& [slot, hashes] : known->hashes) {
      static_cast<void>(reach(slot));  // nothing stays locked for a slot that is not served
      if (locking != Locking::marked) std::ranges::copy(hashes, std::back_inserter(step_in(slot).hashes));
    }
    const size_t used_slots = is_in_only_slot() ? 1 : kSlotCount;
    for (Slot slot = 0; known->all_slots && slot < used_slots; ++slot) step_in(slot).kind = Step::Kind::lock_all;
  }

  ConnId link = kNoConn;
  for (auto& [order, step] : steps) {
    if (keys.size() > 1) {
      std::ranges::sort(step.hashes);
      step.hashes.erase(std::unique(step.hashes.begin(), step.hashes.end()), step.hashes.end());
    }
    step.may_wait = may_wait_ && locking == Locking::in_order;
    if (step.kind == Step::Kind::lock_all) {
      step.last = keys.front()->spared;
    } else if (passes_flushes_ && step.args.empty() && step.slot != protocol::kLockPart) {
      step.last = kEveryDatabase;
    }
    const ConnId next = reach(step.slot).link;
    if (step.may_wait && std::exchange(link, next) != next) wait_for_results();
    if (lock_order(step.slot) != order) give_up({protocol::Vote::Verdict::moved});  // it has a new head
    enqueue(step, 0);
  }
  if (locking != Locking::in_order) return;
  wait_for_results();
  // No known key can expire any more, so these keys pass check_time() however long the attempt takes.
  now_ = no_earlier(valid_from_, view_.key_time());
}

void Attempt::send_arguments(Step& step, uint64_t bytes) {
  std::string piece = encode(bytes);
  ByteWriter writer(piece);
  writer.varint(step.args.size());
  for (std::string_view arg : std::exchange(step.args, {})) {
    writer.varint(arg.size());
    do {
      const std::string_view some = arg.substr(0, kStepPieceBytes / 2);
      arg.remove_prefix(some.size());
      if (piece.append(some).size() < kStepPieceBytes / 2) continue;
      post({Step::Kind::arguments, step.slot, 0, {piece}});
      piece.clear();
    } while (!arg.empty());
  }
  post({Step::Kind::arguments, step.slot, 0, {piece}});
}

void Attempt::begin_frame(Peer& peer) {
  if (!peer.frame.empty()) return;
  peer.request = request_;
  ByteWriter{peer.frame}(protocol::Steps{id_, peer.steps, now_, request_});
}

void Attempt::enqueue(Step& step, Ticket ticket) {
  // Raft locks have limits for a whole attempt, and a flush would change keys that later members watch [group-apart].
  if (members_.size() > 1 && (step.slot == protocol::kLockPart || known_->all_slots))
    give_up({protocol::Vote::Verdict::moved});
  constexpr size_t kLengthBytesMax = 5;
  const bool changes = may_change(step);
  uint64_t bytes = kLengthBytesMax;
  for (const std::string_view arg : step.args) bytes += kLengthBytesMax + arg.size();
  const bool is_long = bytes > 2 * kStepPieceBytes && step.slot != protocol::kLockPart;
  if (is_long) send_arguments(step, bytes);
  auto part = parts_.find(step.slot);
  if (part == parts_.end()) {
    part = parts_.emplace(step.slot, reach(step.slot)).first;
    peers_[part->second.link].slots.push_back(step.slot);
  }
  if (step.kind != Step::Kind::walk) highest_ = std::max(highest_, std::optional(lock_order(step.slot)));
  Peer& peer = peers_[part->second.link];
  wait_until([&] { return peer.cost < kUnansweredElementsMax; });
  step.epoch = part->second.epoch;
  begin_frame(peer);
  ByteWriter writer(peer.frame);
  const size_t before = peer.frame.size();
  const uint8_t db = step.db;
  if (known_ != nullptr && known_->no_touch && step.slot != protocol::kLockPart) step.db |= protocol::kNoTouchInDb;
  writer(step);
  step.db = db;
  ++peer.steps;
  const bool applies = (step.kind == Step::Kind::write || step.kind == Step::Kind::draft) && !is_long;
  const size_t cost = applies ? cost_of_applying(step.args.back()) : cost_of(peer.frame.size() - before);
  peer.unanswered.push_back({ticket, cost, changes, charged_});
  peer.cost += cost;
  fiber_->pace(cost);
}

void Attempt::flush() {
  for (auto& [link, peer] : peers_) {
    if (!peer.frame.empty()) messenger_.send(link, protocol::FrameType::steps, peer.frame);
    peer.frame.clear();
  }
}

// Only on_results() and on_yes() can make the condition true.
template <class Condition>
void Attempt::wait_until(const Condition& holds) {
  if (holds()) return;
  flush();
  waits_since_ = view_.now.mono;
  tasks_.park_until(holds);
  waits_since_ = kNever;
}

void Attempt::wait_for_results() {
  for (const auto& peer : peers_) wait_until([&] { return peer.second.unanswered.empty(); });
}

Attempt::Ticket Attempt::send(Step step) {
  const Ticket ticket = ++last_ticket_;
  enqueue(step, ticket);
  return ticket;
}

Attempt::Ticket Attempt::keep(std::string reply) {
  result_bytes_ += reply.size();
  count_bytes();
  results_[++last_ticket_].reply = std::move(reply);
  return last_ticket_;
}

protocol::StepResult Attempt::take(Ticket ticket) {
  wait_until([&] { return results_.contains(ticket); });
  const auto found = results_.find(ticket);
  protocol::StepResult result = std::move(found->second);
  results_.erase(found);
  result_bytes_ -= result.reply.size();
  count_bytes();
  fiber_->pace(cost_of(result.reply.size()) / 4);
  return result;
}

protocol::StepResult Attempt::call(Step step) {
  step.may_wait = may_wait_ && lock_order(step.slot) > highest_;
  return take(send(std::move(step)));
}

// Records keep their locks, so they are asked for right behind the steps. Without them, what was read was there at one
// time only if every slot has kept its locks until all had them.
void Attempt::vote() {
  for (const auto& [link, peer] : peers_) {
    for (const Unanswered& step : peer.unanswered) records_ = records_ || step.may_change;
  }
  if (!records_) wait_for_results();
  if (records_ && view_.table.any_slot_lacks_log()) check_logs();
  check_time();
  for (auto& [link, peer] : peers_) {
    if (peer.request != request_) begin_frame(peer);  // a crash in the vote is not the fault of the last member
  }
  flush();
  prepared_ = true;
  for (const auto& [link, peer] : peers_) {
    messenger_.send(link, protocol::FrameType::prepare, encode(protocol::Prepare{id_, peer.steps, records_}));
  }
  for (const auto& peer : peers_) wait_until([&] { return peer.second.voted; });
  check_time();
}

// [transaction-time]. An attempt runs to its end before it is checked, so that the next one knows all its keys.
void Attempt::check_time() {
  if (std::max(now_, valid_from_) >= valid_until_)
    give_up({.verdict = protocol::Vote::Verdict::moved, .cause = Cause::expiry});
}

// [log-brakes]. A slot that is only read counts too, because it records its vote, and home records the decision.
void Attempt::check_logs() {
  const auto lacks_log = [this](const auto& part) { return view_.table.lacks_log(part.first); };
  if (view_.table.lacks_log(id_.home) || std::ranges::any_of(parts_, lacks_log))
    give_up({.verdict = protocol::Vote::Verdict::moved, .cause = Cause::log});
}

void Attempt::on_results(ConnId via, protocol::StepResults results) {
  tasks_.wake(task_);
  Peer& peer = peers_.at(via);
  if (results.results.empty() && waits_since_ != kNever) waits_since_ = view_.now.mono;  // [copies-renew-waits]
  valid_from_ = std::max(valid_from_, results.valid_from);
  valid_until_ = std::min(valid_until_, results.valid_until);
  for (protocol::StepResult& result : results.results) {
    if (peer.unanswered.empty()) return;
    if (result.missing != 0 || !peer.long_reply.empty()) {
      if (peer.long_reply.empty())
        peer.long_reply.reserve(result.reply.size() + std::min<uint64_t>(result.missing, protocol::kReplyBytesMax));
      peer.long_reply.append(result.reply);
      if (result.missing != 0) continue;
      result.reply = std::exchange(peer.long_reply, {});
    }
    const Unanswered step = peer.unanswered.front();
    peer.unanswered.pop_front();
    peer.cost -= step.cost;
    records_ = records_ || result.changed;
    if (step.ticket == 0) continue;
    result_bytes_ += result.reply.size();
    count_bytes();
    results_.emplace(step.ticket, std::move(result));
  }
}

void Attempt::on_step_time(ConnId via, const protocol::StepTime& time) {
  const Peer& peer = peers_.at(via);
  const uint64_t answered = peer.steps - peer.unanswered.size();
  if (time.step < answered || time.step >= peer.steps) return;
  const Charged& charged = peer.unanswered[time.step - answered].charged;
  if (charged.times != nullptr) charged.times->add(charged.command, time.duration);
}

void Attempt::on_yes(ConnId via, const protocol::Vote& vote) {
  tasks_.wake(task_);
  Peer& peer = peers_.at(via);
  if (!prepared_ || !peer.unanswered.empty() || std::exchange(peer.voted, true)) return;
  peer.holds = records_ || !vote.recorded.empty();
  recorded_.insert(recorded_.end(), vote.recorded.begin(), vote.recorded.end());
}

bool Attempt::fits(const ring::Table& table) const {
  return is_settled(table, id_.home, id_.epoch) && std::all_of(parts_.begin(), parts_.end(), [&](const auto& part) {
           return part.first == protocol::kLockPart || is_settled(table, part.first, part.second.epoch);
         });
}

void Attempt::release() {
  for (auto& [link, peer] : peers_) {
    if (!prepared_) peer.slots.clear();
    if (peer.holds)
      messenger_.send(link, protocol::FrameType::outcome, encode(protocol::Outcome{id_, peer.slots, false}));
  }
}

}  // namespace chainring::node
