#include "node/transaction/home.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/check.h"
#include "base/text.h"
#include "node/transaction/placement_hint.h"
#include "node/transaction/slot_notes.h"
#include "protocol/lock_keys.h"
#include "protocol/reply.h"
#include "protocol/resp.h"
#include "protocol/runs.h"

namespace chainring::node {
namespace {

using protocol::FrameType;
using Verdict = protocol::Vote::Verdict;

// Before a transaction begins again that has met a slot without a head, or a closed link.
constexpr Micros kPause = 2 * kMicrosPerMilli;
// The attempts in which scripts and SORT tell the keys that they use without naming them. Most need one or two.
constexpr uint32_t kLackingAttemptsMax = 1024;

constexpr std::string_view kTooMuch = "ERR the command would change too much at once; it was not executed";
constexpr std::string_view kTooManyKeys =
    "ERR the command uses too many keys in other slots that it does not name; it was not executed";
constexpr std::string_view kLocksApart =
    "CROSSSLOT a transaction with locks and other keys cannot have scripts, nor commands whose keys are in several "
    "slots";

}  // namespace

Home::~Home() = default;

void Home::begin(const RequestContext& requested, std::string_view payload, uint8_t db, bool single) {
  auto made = std::make_unique<Running>();
  Running& running = *made;
  running.requested = requested;
  running.payload = payload;
  running.single = single;
  Result<protocol::Transaction> parsed = protocol::parse_transaction(running.payload, db);
  ASSERT(parsed.ok(), "the caller has parsed it once");
  running.transaction = *std::move(parsed);
  running.writes = (running.transaction.flags() & (protocol::kWrite | protocol::kMayWrite)) != 0;
  running.seed = state_.random.next();
  for (const protocol::QueuedCommand& command : running.transaction.commands) {
    if (command.spec->group == "scripting" && running.script == nullptr) running.script = command.spec;
  }
  running.first_number = last_number_ + 1;
  running_.emplace(running.first_number, std::move(made));
  attempt(running);
}

bool Home::answer_there(const RequestContext& again) {
  if (again.number == 0) return false;
  for (const auto& [first, running] : running_) {
    RequestContext& known = running->requested;
    if (known.slot != again.slot || known.sender != again.sender) continue;
    running->given_up = running->given_up || known.number < again.answered_below;
    if (known.number != again.number) continue;
    const Micros came_at = known.to.came_at;
    known = again;
    known.to.came_at = came_at;
    return true;
  }
  return false;
}

// ---- an attempt -----------------------------------------------------------------------------------------------------

void Home::attempt(Running& running) {
  const Slot home = running.requested.slot;
  if (!state_.serving() || !state_.store.chains().heads(home, 0)) return bounce(running);
  attempts_.erase(running.id.number);
  running.id = {home, state_.store.chains().epoch(home), ++last_number_};
  attempts_[running.id.number] = &running;
  const Millis now = running.keeps_time ? running.requested.now : state_.lease.wall(state_.now.mono);
  running.requested.now = no_earlier(running.not_before, now);
  ++counts_.attempts;
  bool settled = true;
  if (const std::string error = find_parts(running, settled); !error.empty()) return refuse(running, error);
  running.unasked = running.parts.size();
  running.claimed_to = 0;
  running.unserved = !settled || !find_links(running);
  if (running.unserved) return again(running, drop_unserved_guesses(running) ? 0 : kPause);
  running.changes = running.writes;
  if (running.lines_up || running.gathers) return claim_all(running);
  prepare_all(running);
}

std::string Home::find_parts(Running& running, bool& settled) {
  running.parts.clear();
  const protocol::Placement& placement = state_.table.placement();
  const auto slot_of = [&](std::string_view key) {
    return protocol::is_lock_key(key, state_.table.message().lock_prefixes) ? protocol::kLockPart
                                                                            : placement.slot_of(key);
  };
  const auto add_key = [&](std::string_view key) {
    const Slot slot = slot_of(key);
    settled = settled && (slot == protocol::kLockPart || !placement.would_move(key));
    running.parts[slot].keys.push_back(key);
    return slot;
  };
  running.parts[running.requested.slot];
  running.split.split(running.transaction, slot_of);
  const std::vector<protocol::QueuedCommand>& commands = running.split.commands(running.transaction);
  std::vector<size_t> positions;
  for (uint32_t index = 0; index < commands.size(); ++index) {
    const protocol::QueuedCommand& command = commands[index];
    protocol::key_positions(*command.spec, command.args, positions);
    Slot place = running.requested.slot;
    for (const size_t position : positions) {
      const Slot slot = add_key(command.args[position]);
      if (position == positions.front()) place = slot;
      running.gathers = running.gathers || slot != place;
    }
    running.gathers = running.gathers || command.spec->group == "scripting" ||
                      protocol::uses_key_patterns(*command.spec, command.args);
    running.parts[place].commands.push_back(index);
  }
  for (const std::string& key : running.lacked) add_key(key);
  for (const std::string& key : running.guessed) add_key(key);
  if (running.transaction.commands.size() == 1) {
    const protocol::QueuedCommand& command = running.transaction.commands.front();
    for (const std::string_view key : protocol::unread_keys(*command.spec, command.args)) {
      running.parts[slot_of(key)].unread.push_back(key);
    }
  }
  for (const std::string& mark : running.transaction.marks) {
    // What is no mark of keys was made by the coordinators, who judge it.
    running.parts[Store::slot_of_mark(mark).value_or(protocol::kLockPart)].marks.push_back(mark);
  }
  for (auto& [slot, part] : running.parts) part.slot = slot;
  const bool mixes = running.gathers && running.parts.contains(protocol::kLockPart);
  return mixes ? std::string(kLocksApart) : std::string();
}

bool Home::find_links(Running& running) {
  bool all = true;
  for (auto& [slot, part] : running.parts) {
    if (slot == protocol::kLockPart) {
      const std::optional<ConnId> leader = messenger_.link_to_locks();
      part.link = leader.value_or(kNoConn);
      all = all && leader.has_value();
      continue;
    }
    const protocol::TableRange& range = state_.table.range(slot);
    const MemberId head = state_.table.head(slot);
    if (head == kNoMember || range.next_epoch != 0) {
      all = false;
      continue;
    }
    const std::optional<ConnId> link = messenger_.link_to(head);
    part.epoch = range.epoch;
    part.link = link.value_or(kNoConn);
    part.reached = link.has_value();
    all = all && part.reached;
  }
  return all;
}

void Home::claim(Running& running, Part& part, protocol::Claim::Kind kind) {
  protocol::Claim claim;
  claim.id = running.id;
  claim.slot = part.slot;
  claim.epoch = part.epoch;
  claim.kind = kind;
  claim.now = running.requested.now;
  if (kind != protocol::Claim::Kind::confirm) {
    const std::set<std::string_view> keys(part.keys.begin(), part.keys.end());
    claim.fetches = running.gathers;
    claim.keys.assign(keys.begin(), keys.end());
    claim.unread = part.unread;
    claim.marks = part.marks;
  }
  if (!std::exchange(part.asked, true)) --running.unasked;
  part.awaited = true;
  ++running.awaited;
  messenger_.send(part.link, FrameType::claim, encode(claim));
}

// One by one and in ascending order, whoever holds locks waits only for higher slots: so nobody waits for ever (T13).
void Home::claim_all(Running& running) {
  running.phase = Phase::claims;
  for (auto at = running.parts.lower_bound(running.claimed_to); at != running.parts.end(); ++at) {
    if (at->second.asked) continue;
    running.claimed_to = at->first;
    claim(running, at->second, running.lines_up ? protocol::Claim::Kind::wait : protocol::Claim::Kind::take);
    if (running.lines_up) return;
  }
}

std::string Home::work_of(const Running& running, const Part& part) const {
  protocol::TransactionHead head;
  head.marks.assign(part.marks.begin(), part.marks.end());
  std::string commands;
  uint8_t db = 0;
  if (!running.gathers) {
    for (const uint32_t index : part.commands) {
      const protocol::QueuedCommand& command = running.split.commands(running.transaction)[index];
      if (command.db != db) head.databases.push_back({head.commands, db = command.db});
      ++head.commands;
      protocol::append_request(commands, command.args);
    }
  }
  return encode(head) + commands;
}

void Home::prepare_all(Running& running) {
  const bool claimed = running.phase != Phase::waits;
  const bool needs_memory = (running.transaction.flags() & protocol::kDenyOom) != 0;
  running.phase = Phase::prepares;
  for (auto& [slot, part] : running.parts) {
    const std::string work = work_of(running, part);
    protocol::Prepare prepare;
    prepare.id = running.id;
    prepare.slot = slot;
    prepare.epoch = part.epoch;
    prepare.claimed = claimed;
    prepare.records = running.changes && slot != running.requested.slot;
    prepare.now = running.requested.now;
    prepare.resp = running.requested.resp;
    prepare.work = work;
    prepare.has_ops = running.gathers;
    prepare.needs_memory = needs_memory;
    prepare.ops = part.ops;
    part.asked = part.awaited = true;
    ++running.awaited;
    messenger_.send(part.link, FrameType::prepare, encode(prepare));
  }
}

// Nothing was written, so no record keeps the locks. What was read was there at one time only if every slot has kept
// its locks until all had them.
void Home::confirm_all(Running& running) {
  running.phase = Phase::confirms;
  for (auto& [slot, part] : running.parts) claim(running, part, protocol::Claim::Kind::confirm);
}

void Home::on_vote(ConnId via, const protocol::Vote& vote) {
  const auto attempt = attempts_.find(vote.id.number);
  if (attempt == attempts_.end() || attempt->second->id != vote.id) return;
  Running& running = *attempt->second;
  const auto at = running.parts.find(vote.slot);
  if (at == running.parts.end() || !at->second.awaited || at->second.link != via) return;
  Part& part = at->second;
  part.awaited = false;
  --running.awaited;
  switch (vote.verdict) {
    case Verdict::yes:
      if (running.phase != Phase::confirms) part.body = vote.body;
      if (running.awaited == 0) go_on(running);
      return;
    case Verdict::busy:
      running.keeps_time = false;
      running.lines_up = true;
      return again(running, 0);
    case Verdict::moved:
      return again(running, kPause);
    case Verdict::later:
      running.keeps_time = false;
      running.not_before = no_earlier(running.not_before, parse_int(vote.body).value_or(0));
      return again(running, 0);
    case Verdict::changed: {
      std::string null;
      protocol::ReplyWriter(null, running.requested.resp).null_array();
      return answer_unchanged(running, null);
    }
    case Verdict::refused:
      if (running.phase == Phase::claims && drop_guesses(running)) return;
      return refuse(running, vote.body.empty() ? too_large_to_gather(running.transaction) : std::string(vote.body));
  }
}

void Home::go_on(Running& running) {
  switch (running.phase) {
    case Phase::claims:
      if (running.unasked > 0) return claim_all(running);
      return running.gathers ? compute(running) : prepare_all(running);
    case Phase::prepares:
      return running.changes ? decide(running) : confirm_all(running);
    case Phase::confirms:
      return answer_unchanged(running, merged_reply(running));
    case Phase::waits:
    case Phase::computes:
      break;
  }
  ASSERT(false, "no votes are awaited in this phase");
}

void Home::compute(Running& running) {
  if (copies_ == nullptr) {
    copies_ =
        std::make_unique<engine::Database>(engine::DatabaseOptions{.hash_seed = state_.table.message().hash_seed});
  }
  Slot room = 0;
  while (rooms_[room] && room + 1U < kSlotCount) ++room;
  if (rooms_[room]) return again(running, kPause);
  rooms_[room] = true;
  running.gathering = std::make_unique<Gathering>(*copies_, room);
  std::vector<uint64_t> keys;
  uint64_t bytes = 0;
  for (auto& [slot, part] : running.parts) {
    bytes += part.body.size();
    for (const std::string_view key : part.keys) keys.push_back(copies_->hash_of(key));
  }
  if (bytes > Participant::kFetchedBytesMax) {
    return drop_guesses(running) ? void() : refuse(running, too_large_to_gather(running.transaction));
  }
  for (auto& [slot, part] : running.parts) {
    running.gathering->add(part.body);
    std::string().swap(part.body);
  }
  running.phase = Phase::computes;
  const ScriptKeys::Surroundings around{copies_.get(), &state_.scripts.catalogue(), &state_.table.placement(),
                                        &state_.table.message().lock_prefixes, nullptr};
  after_step(running,
             running.gathering->start(running.transaction, running.requested, running.random.emplace(running.seed),
                                      around, std::move(keys), state_.store.audience()));
}

void Home::after_step(Running& running, Gathering::State state) {
  switch (state) {
    case Gathering::State::suspended:
      work_at_ = state_.now.mono;
      return;
    case Gathering::State::lacks_keys:
      return begin_with_more_keys(running);
    case Gathering::State::too_long:
      return refuse(running, kTooMuch);
    case Gathering::State::done:
      break;
  }
  if (running.script != nullptr) state_.store.tell_calls(running.requested, running.gathering->script_keys());
  running.reply = running.gathering->reply();
  std::map<Slot, std::string> ops = running.gathering->ops(state_.table.placement(), running.requested.slot);
  running.changes = !ops.empty();
  for (auto& [slot, changes] : ops) {
    const auto part = running.parts.find(slot);
    ASSERT(part != running.parts.end(), "only keys that were gathered can be changed");
    part->second.ops = std::move(changes);
  }
  end_gathering(running);
  prepare_all(running);
}

// SORT needs all keys that it lacks. Of a script this is sure of the first one only: what it has done then, without the
// first, led to the others.
void Home::begin_with_more_keys(Running& running) {
  const std::vector<std::string>& lacking = running.gathering->lacking();
  const size_t sure = running.script == nullptr ? lacking.size() : 1;
  running.lacked.insert(running.lacked.end(), lacking.begin(), lacking.begin() + static_cast<ptrdiff_t>(sure));
  if (running.guesses) {
    running.guessed.insert(running.guessed.end(), lacking.begin() + static_cast<ptrdiff_t>(sure), lacking.end());
  }
  size_t bytes = 0;
  for (const auto* keys : {&running.lacked, &running.guessed}) {
    for (const std::string& key : *keys) bytes += key.size();
  }
  const bool too_many = running.lacked.size() + running.guessed.size() >= ScriptKeys::kLackingMax ||
                        bytes > ScriptKeys::kLackingBytesMax || ++running.lacking_attempts > kLackingAttemptsMax;
  running.keeps_time = true;
  if (!too_many) return again(running, 0);
  if (!drop_guesses(running)) refuse(running, kTooManyKeys);
}

bool Home::drop_unserved_guesses(Running& running) {
  const protocol::Placement& placement = state_.table.placement();
  return std::erase_if(running.guessed, [&](const std::string& key) {
           const auto part = running.parts.find(placement.slot_of(key));
           return placement.would_move(key) || part == running.parts.end() || !part->second.reached;
         }) > 0;
}

bool Home::drop_guesses(Running& running) {
  if (running.guessed.empty()) return false;
  running.guessed.clear();
  running.guesses = false;
  again(running, 0);
  return true;
}

void Home::end_gathering(Running& running) {
  if (running.gathering == nullptr) return;
  rooms_[running.gathering->room()] = false;
  running.gathering.reset();
}

void Home::release_parts(Running& running) {
  end_gathering(running);
  for (auto& [slot, part] : running.parts) {
    if (!part.asked) continue;
    messenger_.send(part.link, FrameType::outcome, encode(protocol::Outcome{running.id, slot, false}));
  }
  running.parts.clear();
  running.awaited = 0;
}

// All locks are released before anybody waits (T14).
void Home::again(Running& running, Micros pause) {
  release_parts(running);
  running.phase = Phase::waits;
  running.begins_at = state_.now.mono + pause;
  work_at_ = std::min(work_at_, running.begins_at);
}

// ---- the end --------------------------------------------------------------------------------------------------------

std::string Home::merged_reply(const Running& running) {
  const std::string header = concat('*', running.transaction.commands.size(), "\r\n");
  std::string reply;
  if (running.gathers) {
    reply = running.reply;
  } else {
    std::vector<std::string_view> replies(running.split.commands(running.transaction).size());
    for (const auto& [slot, part] : running.parts) {
      std::string_view rest = part.body;
      rest.remove_prefix(std::min(rest.size(), concat('*', part.commands.size(), "\r\n").size()));
      for (const uint32_t index : part.commands) {
        const std::optional<std::string_view> one = protocol::take_reply(rest);
        ASSERT(one.has_value(), "a part that voted yes has all its replies");
        replies[index] = *one;
      }
    }
    reply = header + running.split.merge(replies);
  }
  return running.single && reply.starts_with(header) ? reply.substr(header.size()) : reply;
}

// T1: under the lease and the epoch in which the votes were asked for. T2: everybody hears of it when the record is
// committed. A sender that has heard nothing may have given the transaction up and written again: then it must not run
// behind that (R20).
void Home::decide(Running& running) {
  const Slot home = running.requested.slot;
  const Chains& chains = state_.store.chains();
  const std::string* const own = participant_.prepared_ops(home, running.id);
  const bool leads = state_.serving() && chains.heads(home, 0) && chains.epoch(home) == running.id.epoch;
  if (!leads || own == nullptr) return again(running, 0);
  if (running.given_up) return refuse(running, protocol::errors::kOutcomeUnknown);
  const std::string reply = merged_reply(running);
  if (reply.size() > protocol::kReplyBytesMax) return refuse(running, protocol::errors::kReplyTooLong);

  std::vector<Slot> others;
  for (const auto& [slot, part] : running.parts) {
    if (slot != home) others.push_back(slot);
  }
  std::string ops;
  if (!others.empty()) add_note(ops, decision_note_name(running.id), encode(others));
  ops.append(*own);
  if (ops.empty()) return answer_unchanged(running, reply);
  state_.store.decide(running.requested, ops, reply);
  participant_.release(home, running.id);
  const Sequence needs = chains.applied(home);
  for (const auto& [slot, part] : running.parts) {
    if (slot == home) continue;
    state_.store.send_when(home, needs, Destination::of_message(part.link, FrameType::outcome),
                           encode(protocol::Outcome{running.id, slot, true}));
  }
  if (!others.empty()) {
    const Micros tell_at = state_.now.mono + time_for(others.size());
    decided_[running.id] = {{others.begin(), others.end()}, tell_at};
    work_at_ = std::min(work_at_, tell_at);
  }
  ++counts_.committed;
  running.parts.clear();
  remove(running);
}

void Home::answer_unchanged(Running& running, std::string_view reply) {
  const std::string kept(reply);
  release_parts(running);
  state_.store.answer(running.requested, 0, kept);
  remove(running);
}

void Home::refuse(Running& running, std::string_view error) {
  constexpr std::string_view kPlainCode = "ERR ";
  std::string text(error);
  if (!running.single) {
    if (error.starts_with(kPlainCode)) error.remove_prefix(kPlainCode.size());
    text = concat(protocol::errors::kExecAbort, error);
  }
  release_parts(running);
  state_.store.refuse(running.requested, text);
  remove(running);
}

// Nothing of it has run, and this node cannot lead it any more: its sender asks the next head.
void Home::bounce(Running& running) {
  release_parts(running);
  const RequestContext requested = running.requested;
  remove(running);
  state_.owner.undone(requested.slot, requested.to, std::nullopt);
}

void Home::remove(Running& running) {
  end_gathering(running);
  attempts_.erase(running.id.number);
  running_.erase(running.first_number);
}

// ---- what happens besides -------------------------------------------------------------------------------------------

// Parts that have not been asked yet count, too: what they are sent by that link would be lost.
void Home::link_closed(ConnId link) {
  for (const auto& [first, running] : running_) {
    const bool concerned = std::any_of(running->parts.begin(), running->parts.end(),
                                       [link](const auto& part) { return part.second.link == link; });
    if (concerned) again(*running, kPause);
  }
}

void Home::follow_table() {
  std::erase_if(decided_, [this](const auto& one) { return !state_.store.chains().heads(one.first.home, 0); });
  adopt_at_ = state_.now.mono;
  work_at_ = std::min(work_at_, adopt_at_);
  const bool placed_anew = state_.table.placement().changing() || rules_ != state_.table.message().rules;
  rules_ = state_.table.message().rules;
  for (const auto& [first, running] : running_) {
    const bool moved =
        placed_anew || std::any_of(running->parts.begin(), running->parts.end(), [this](const auto& part) {
          if (part.first == protocol::kLockPart) return false;
          const protocol::TableRange& range = state_.table.range(part.first);
          return range.epoch != part.second.epoch || range.next_epoch != 0;
        });
    const Slot home = running->requested.slot;
    if (moved || !state_.store.chains().heads(home, 0)) again(*running, 0);
  }
}

size_t Home::kill_scripts(std::span<const protocol::SlotRange> slots, bool functions) {
  std::vector<Running*> killed;
  for (const auto& [first, running] : running_) {
    const bool runs = running->phase == Phase::computes || running->lacking_attempts > 0;
    const bool wanted = runs && running->script != nullptr && protocol::is_function(*running->script) == functions;
    if (wanted && protocol::contains(slots, running->requested.slot)) killed.push_back(running.get());
  }
  for (Running* const running : killed) refuse(*running, protocol::errors::kScriptKilled);
  return killed.size();
}

// Its sender gives it up after request-timeout-ms without a word, and then nobody knows whether it ran. So it is told
// in time that the transaction is under way, or work() refuses that before.
void Home::tell_sender(Running& running) {
  const RequestContext& requested = running.requested;
  const Micros timeout = state_.request_timeout();
  running.told_at = std::max(running.told_at, requested.to.came_at);
  const bool computes = running.phase == Phase::computes;  // until SCRIPT KILL, as in one slot
  const bool in_time = computes || state_.now.mono < requested.to.came_at + NodeState::kPatience * timeout;
  const bool may_wait_on = !running.unserved && in_time;
  if (!may_wait_on || state_.now.mono < running.told_at + timeout / 2) return;
  running.told_at = state_.now.mono;
  const protocol::Reply told{requested.to.request, running.id.epoch, protocol::ReplyStatus::in_line};
  messenger_.send(requested.to.link, FrameType::reply, encode(told));
}

void Home::work() {
  if (state_.now.mono < work_at_) return;
  work_at_ = kNever;
  if (state_.serving() && (state_.now.mono >= adopt_at_)) adopt_decisions();
  std::vector<Running*> due;
  for (const auto& [first, running] : running_) due.push_back(running.get());
  for (Running* const running : due) {
    const bool waits = running->phase == Phase::waits;
    tell_sender(*running);
    if (running->told_at + state_.request_timeout() / 4 * 3 <= state_.now.mono) {
      refuse(*running, running->unserved ? protocol::errors::kClusterDown : protocol::errors::kKeysInUse);
    } else if (running->phase == Phase::computes) {
      after_step(*running, running->gathering->resume());
    } else if (waits && running->begins_at <= state_.now.mono) {
      attempt(*running);
    } else if (waits) {
      work_at_ = std::min(work_at_, running->begins_at);
    }
  }
  for (auto& [id, decided] : decided_) {
    if (decided.tell_at <= state_.now.mono) tell_committed(id, decided);
    work_at_ = std::min(work_at_, decided.tell_at);
  }
  if (!running_.empty()) work_at_ = std::min(work_at_, state_.now.mono + kTellAgain);
  if (copies_ != nullptr && copies_->free_some(1000)) work_at_ = state_.now.mono;
}

}  // namespace chainring::node
