#include "node/serve/router_requests.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/text.h"
#include "protocol/transaction.h"
#include "session/clients.h"

namespace chainring::node {
namespace {

// Requests that waited for a busy slot and are executed in one turn.
constexpr size_t kWaitingPerTurnMax = 1000;

constexpr Micros kEarlyKeptFor = 100 * kMicrosPerMilli;
constexpr size_t kEarlyBytesMax = size_t{16} << 20;

// Whether the request is a read that any member of the chain may answer. Writes and transactions are for the head,
// whatever the flags say.
bool is_replica_read(const protocol::Request& request) {
  constexpr uint16_t kHeadsOwn = protocol::kRequestWrite | protocol::kRequestTransaction;
  return (request.flags & protocol::kRequestAnyMember) != 0 && (request.flags & kHeadsOwn) == 0 && request.number == 0;
}

// Whether the slots ascend, as routers send them.
bool ascend(const std::vector<protocol::SlotRange>& slots) {
  uint32_t next = 0;
  for (const protocol::SlotRange& range : slots) {
    if (range.first < next || range.last < range.first) return false;
    next = uint32_t{range.last} + 1;
  }
  return true;
}

}  // namespace

void RouterRequests::on_request(Sender& sender, std::string_view payload) {
  protocol::Request request;
  std::string_view command;
  if (!protocol::split_payload(payload, request, command)) return;
  if (request.slot >= kSlotCount) {
    return answer(sender.link, request.id, 0, protocol::ReplyStatus::bounced, {});
  }
  if (is_replica_read(request)) {
    if (!may_read(request)) return send_back(sender, request, protocol::ReplyStatus::bounced);
    return run_request(sender, request, command, state_.now.mono);
  }
  if (must_bounce(sender, request)) return bounce(sender, request, protocol::ReplyStatus::bounced);
  if (state_.store.is_busy(request.slot) || waiting_.has(request.slot, sender.link))
    return wait_for_slot(sender, request, payload);
  if (has_run(sender, request, state_.now.mono)) return wait_again(sender, request, command, state_.now.mono);
  run_request(sender, request, command, state_.now.mono);
}

// Whether this member cannot execute the request now. Later requests must not overtake a bounced request of the same
// slot (R10).
bool RouterRequests::must_bounce(Sender& sender, const protocol::Request& request) const {
  const auto bounced = sender.bounced.find(request.slot);
  const bool behind = bounced != sender.bounced.end() && request.attempt <= bounced->second;
  if (behind || !state_.serving() || !state_.store.chains().takes_request(request.slot, request.epoch)) return true;
  if (bounced != sender.bounced.end()) sender.bounced.erase(bounced);
  return false;
}

// Whether the write has run before, or may have: then it is answered.
bool RouterRequests::has_run(const Sender& sender, const protocol::Request& request, Micros came_at) {
  if (request.number == 0) return false;
  const protocol::Sent sent = protocol::sent_of(request.flags);
  if (home_.under_way() > 0 && home_.answer_there(context_of(sender, request, came_at))) return true;
  const Destination to = destination_of(sender, request, came_at);
  switch (state_.store.answer_retry(request.slot, sender.incarnation, request.number, sent, to)) {
    case SenderLog::Verdict::fresh:
      return false;
    case SenderLog::Verdict::known:
      break;
    case SenderLog::Verdict::expired:
      answer(sender.link, request.id, request.slot, protocol::ReplyStatus::expired, {});
  }
  return true;
}

// Whether this member may answer a read of the slot (R5, R7), as its head or not.
bool RouterRequests::may_read(const protocol::Request& request) const {
  const Chains::View view = state_.store.chains().view(request.slot);
  return state_.serving() && view.active && request.epoch <= view.epoch && !state_.store.is_busy(request.slot);
}

// Reads for any member have no order among the requests of their slot, so they do not change its attempts.
void RouterRequests::send_back(Sender& sender, const protocol::Request& request, protocol::ReplyStatus status) {
  if (!is_replica_read(request)) return bounce(sender, request, status);
  ++counts_.referred;
  answer(sender.link, request.id, request.slot, protocol::ReplyStatus::ask_head, {});
}

void RouterRequests::bounce(Sender& sender, const protocol::Request& request, protocol::ReplyStatus status) {
  uint32_t& attempt = sender.bounced[request.slot];
  attempt = std::max(attempt, request.attempt);
  ++counts_.bounced;
  answer(sender.link, request.id, request.slot, status, {});
}

Destination RouterRequests::destination_of(const Sender& sender, const protocol::Request& request, Micros came_at) {
  return {sender.link, request.id, {}, came_at, false, is_replica_read(request), request.attempt};
}

RequestContext RouterRequests::context_of(const Sender& sender, const protocol::Request& request,
                                          Micros came_at) const {
  RequestContext requested;
  requested.slot = request.slot;
  requested.db = request.db;
  requested.resp = protocol::resp_of(request.flags);
  requested.sender = sender.incarnation;
  requested.number = request.number;
  requested.answered_below = request.answered_below;
  requested.all_answered = (request.flags & protocol::kRequestAllAnswered) != 0;
  requested.tail_answers = request.number != 0 && (request.flags & protocol::kRequestHeadAnswers) == 0;
  requested.now = state_.lease.wall(state_.now.mono);
  requested.memory_max = state_.memory_max();
  requested.may_span = true;
  requested.tracks = (request.flags & protocol::kRequestTracks) != 0;
  requested.monitored = (request.flags & protocol::kRequestMonitored) != 0;
  requested.client = request.client;
  requested.to = destination_of(sender, request, came_at);
  return requested;
}

void RouterRequests::refuse(const Sender& sender, const protocol::Request& request, std::string_view why) {
  std::string body;
  protocol::ReplyWriter(body, protocol::resp_of(request.flags)).error(why);
  answer(sender.link, request.id, request.slot, protocol::ReplyStatus::done, body);
}

void RouterRequests::run_transaction(Sender& sender, const protocol::Request& request, std::string_view command,
                                     Micros came_at, bool in_turn) {
  const Result<protocol::Transaction> transaction = protocol::parse_transaction(command, request.db);
  if (!transaction.ok()) {
    return refuse(sender, request, concat("ERR a peer forwarded no transaction: ", transaction.status().message()));
  }
  if (const std::string name = state_.missing_script(*transaction, came_at); !name.empty()) {
    if (wait_for_script(sender, request, command, came_at, name)) return;
    return bounce(sender, request, protocol::ReplyStatus::bounced);
  }
  RequestContext requested = context_of(sender, request, came_at);
  requested.bytes = command.size();
  const bool spans = (request.flags & protocol::kRequestSpans) != 0;
  if (!spans && !in_turn) {
    const std::optional<uint64_t> place = state_.store.line_up(*transaction, requested);
    if (place) return wait_for_keys(sender, request, command, came_at, *place);
  }
  ++counts_.requests[static_cast<size_t>(protocol::CommandId::exec)];
  if (spans) {
    return home_.begin(requested, command, request.db, (request.flags & protocol::kRequestSingle) != 0);
  }
  if (state_.store.execute(*transaction, requested)) return;
  send_back(sender, request, protocol::ReplyStatus::misplaced);
}

// A message has no record. When its number comes again, to the next head, routers leave out what they have had.
void RouterRequests::run_on_channels(const RequestContext& requested, const protocol::CommandSpec& command) {
  protocol::Published origin;
  origin.sender = requested.sender;
  origin.slot = requested.slot;
  origin.number = requested.number;
  std::string reply;
  protocol::ReplyWriter writer(reply, requested.resp);
  const Micros at = state_.owner.run_on_channels(command, parser_.args(), origin, writer);
  ++counts_.requests[static_cast<size_t>(command.id)];
  if (at <= state_.now.mono) return state_.store.answer(requested, 0, reply);
  state_.owner.answer_at(at, requested.slot, requested.to, std::move(reply));
}

// A blocking command has run before, and its answer may have been null. But it was another head, or another link, at
// which its client began to wait then.
void RouterRequests::wait_again(Sender& sender, const protocol::Request& request, std::string_view command,
                                Micros came_at) {
  const bool waits = (request.flags & protocol::kRequestWaits) != 0;
  if (!waits || !state_.store.chains().heads(request.slot, 0)) return;
  parser_.next();
  if (parser_.parse(command) != protocol::RequestParser::State::ready || parser_.args().empty()) return;
  const protocol::CommandSpec* const spec = protocol::find_command(parser_.args());
  if (spec == nullptr || !protocol::arity_fits(*spec, parser_.args().size())) return;
  Execution execution{context_of(sender, request, came_at), spec, parser_.args()};
  execution.waiter = request.client;
  state_.store.wait_again(execution);
}

void RouterRequests::on_stop_waiting(ConnId link, std::string_view payload) {
  const auto said = decode<protocol::StopWaiting>(payload);
  if (said && said->slot < kSlotCount) state_.store.stop_waiting({link, said->waiter}, said->slot);
}

void RouterRequests::call(const std::vector<KeyWaiters::Turn>& turns) {
  std::map<ConnId, protocol::TryAgain> by_link;
  for (const KeyWaiters::Turn& turn : turns) {
    if (early_.contains(turn)) {
      try_early(turn);
    } else {
      by_link[turn.waiter.link].turns.push_back({turn.slot, turn.waiter.id});
    }
  }
  for (const auto& [link, said] : by_link) {
    if (std::string* out = state_.transport.output(link)) {
      protocol::append_frame(*out, protocol::FrameType::try_again, said, {});
    }
  }
}

void RouterRequests::keep_early(const Sender& sender, const protocol::Request& request, std::string_view command) {
  std::string payload = encode(request).append(command);
  if (early_.empty()) give_up_early_at_ = state_.now.mono + kEarlyKeptFor;
  std::string& kept = early_[{request.slot, {sender.link, request.client}}];  // maybe from an earlier attempt
  early_bytes_ += payload.size() - kept.size();
  kept = std::move(payload);
}

// As if it came now. The link may be closed by now: then the router has sent the request again by another one.
void RouterRequests::try_early(KeyWaiters::Turn turn) {
  const std::string payload = std::move(early_.extract(turn).mapped());
  early_bytes_ -= payload.size();
  if (early_.empty()) give_up_early_at_ = kNever;
  const auto sender = senders_.find(turn.waiter.link);
  if (sender != senders_.end()) on_request(sender->second, payload);
}

void RouterRequests::give_up_early() {
  if (state_.now.mono < give_up_early_at_) return;
  keeps_early_ = false;
  while (!early_.empty()) try_early(early_.begin()->first);
  keeps_early_ = true;
}

void RouterRequests::run_request(Sender& sender, const protocol::Request& request, std::string_view command,
                                 Micros came_at, bool in_turn) {
  if (is_paused(request, command)) {
    const uint64_t revision = state_.shared_revision;
    const bool waits =
        waiting_.add_first(request.slot, {sender.link, came_at, encode(request).append(command), {}, 0, revision});
    if (!waits) bounce(sender, request, protocol::ReplyStatus::bounced);
    return;
  }
  if ((request.flags & protocol::kRequestTransaction) != 0) {
    return run_transaction(sender, request, command, came_at, in_turn);
  }
  const auto refuse = [&](std::string_view why) { this->refuse(sender, request, why); };
  const auto misplaced = [&] { send_back(sender, request, protocol::ReplyStatus::misplaced); };
  const RequestContext requested = context_of(sender, request, came_at);
  parser_.next();
  if (parser_.parse(command) != protocol::RequestParser::State::ready || parser_.size() != command.size() ||
      parser_.args().empty()) {
    return refuse("ERR a peer forwarded something that is not one request");
  }
  const protocol::CommandSpec* spec = protocol::find_command(parser_.args());
  const bool whole = spec != nullptr && protocol::arity_fits(*spec, parser_.args().size());
  if (whole && spec->routing == protocol::Routing::channel) return run_on_channels(requested, *spec);
  if (spec == nullptr || !Store::runs(spec->id) || request.db >= engine::kDatabaseCount) {
    return refuse(
        protocol::errors::unknown_command(parser_.args()[0], parser_.args().data() + 1, parser_.args().size() - 1));
  }
  if (!whole) return refuse(protocol::errors::wrong_arity(spec->name));

  Execution execution{requested, spec, parser_.args()};
  execution.bytes = command.size();
  execution.anywhere = true;
  if ((request.flags & protocol::kRequestWaits) != 0) execution.waiter = request.client;
  execution.looks = spec->id == protocol::CommandId::lindex;
  const bool head = state_.store.chains().heads(request.slot, 0);
  const std::string missing = head ? state_.missing_script(*spec, parser_.args(), came_at) : std::string();
  if (!missing.empty()) {
    if (wait_for_script(sender, request, command, came_at, missing)) return;
    return send_back(sender, request, protocol::ReplyStatus::bounced);
  }
  const bool readable = protocol::reads_named_keys(*spec) && engine::Database::runs(spec->id);
  if (!head && !readable) return send_back(sender, request, protocol::ReplyStatus::bounced);
  if (head && !in_turn) {
    const std::optional<uint64_t> place = state_.store.line_up(execution);
    if (place) return wait_for_keys(sender, request, command, came_at, *place);
  }
  execution.stays = keeps_early_ && early_bytes_ < kEarlyBytesMax;
  const Millis margin = state_.settings.number(Setting::drift_margin_ms);
  if (head ? !state_.store.execute(execution) : !state_.store.read(execution, margin)) return misplaced();
  if (execution.waiter != 0 && state_.store.came_early()) return keep_early(sender, request, command);
  ++counts_.requests[static_cast<size_t>(spec->id)];
}

void RouterRequests::on_slots_request(ConnId link, std::string_view payload) {
  protocol::SlotsRequest request;
  std::string_view command;
  if (!protocol::split_payload(payload, request, command) || !ascend(request.slots)) return;
  const Destination to{link, request.id, {}, state_.now.mono};
  parser_.next();
  const bool whole = parser_.parse(command) == protocol::RequestParser::State::ready &&
                     parser_.size() == command.size() && !parser_.args().empty();
  const protocol::CommandSpec* spec = whole ? protocol::find_command(parser_.args()) : nullptr;
  std::vector<protocol::SlotRange> served =
      state_.serving() ? state_.store.chains().headed(request.slots) : std::vector<protocol::SlotRange>();
  if (spec != nullptr && spec->id == protocol::CommandId::info) {
    session::InfoWriter lines;
    const std::string_view section = parser_.args().size() > 1 ? parser_.args()[1] : std::string_view("keyspace");
    state_.owner.info(section, lines);
    if (section == "memory") lines.field("maxmemory", static_cast<int64_t>(state_.memory_max()));
    std::string body;
    protocol::ReplyWriter(body, protocol::resp_of(request.flags)).bulk(lines.out());
    return release_all(to, served, body);
  }
  if (spec != nullptr && spec->id == protocol::CommandId::cluster_slot_stats) {
    std::string body;
    protocol::ReplyWriter(body, protocol::resp_of(request.flags))
        .bulk(encode(protocol::SlotFiguresList{state_.store.slot_figures(Store::Shown::served)}));
    return release_all(to, served, body);
  }
  const bool kills = spec != nullptr &&
                     (spec->id == protocol::CommandId::script_kill || spec->id == protocol::CommandId::function_kill);
  if (kills) {
    const bool functions = spec->id == protocol::CommandId::function_kill;
    const size_t killed = state_.owner.kill_scripts(served, functions);
    return release_all(to, served, concat(':', killed, "\r\n"));
  }
  if (const std::string_view busy = state_.busy_error(protocol::kNoSlot, state_.now.mono); !busy.empty()) {
    return release_all(to, served, protocol::error_reply(busy));
  }
  served = state_.store.idle_slots(std::move(served));  // the router asks again for the others
  if (served.empty()) return release_all(to, {}, "*0\r\n");
  const bool reads = spec != nullptr && (spec->flags & protocol::kWrite) == 0 && engine::Database::runs(spec->id);
  if (!reads || !protocol::arity_fits(*spec, parser_.args().size()) || request.db >= engine::kDatabaseCount) {
    return release_all(to, served, "-ERR a peer forwarded a command that nodes do not run\r\n");
  }
  Execution execution;
  execution.command = spec;
  execution.args = parser_.args();
  execution.db = request.db;
  execution.resp = protocol::resp_of(request.flags);
  execution.now = state_.lease.wall(state_.now.mono);
  execution.to = to;
  state_.store.execute_over(state_.store.slice(served, spec->id, request.db), execution);
}

void RouterRequests::answer(ConnId link, uint64_t request, Slot slot, protocol::ReplyStatus status,
                            std::string_view body) {
  std::string* out = state_.transport.output(link);
  if (out == nullptr) return;
  protocol::Reply reply;
  reply.id = request;
  reply.epoch = state_.store.chains().epoch(slot);
  reply.status = status;
  protocol::append_frame(*out, protocol::FrameType::reply, reply, body);
}

void RouterRequests::release(Slot slot, const Destination& to, std::string_view reply) {
  counts_.durations.add(state_.now.mono - to.came_at);
  answer(to.link, to.request, slot, protocol::ReplyStatus::done, reply);
}

// The tail answers only while the sender takes its replies (R37). Otherwise the head does, which also stops reading
// that sender's requests (R11).
bool RouterRequests::answer_for(MemberId head, const WriteAnswer& answer) {
  const ConnId link = state_.link_from(answer.sender);
  if (link == kNoConn || state_.transport.unsent(link) > kReplyBacklogMax) return false;
  return send_write_reply(link, head, answer, protocol::ReplyStatus::done);
}

void RouterRequests::answer_as_head(const WriteAnswer& answer, bool committed) {
  const ConnId link = state_.link_from(answer.sender);
  if (link == kNoConn) return;  // the sender asks again by the number of the write
  const auto status = committed ? protocol::ReplyStatus::done : protocol::ReplyStatus::unsettled;
  static_cast<void>(send_write_reply(link, state_.self, answer, status));
}

bool RouterRequests::send_write_reply(ConnId link, MemberId head, const WriteAnswer& answer,
                                      protocol::ReplyStatus status) {
  std::string* const out = state_.transport.output(link);
  if (out == nullptr) return false;
  const protocol::WriteReply reply{
      head, answer.request, answer.slot, answer.number, state_.store.chains().epoch(answer.slot), status};
  protocol::append_frame(*out, protocol::FrameType::write_reply, reply, answer.reply);
  return true;
}

void RouterRequests::unsettled(Slot slot, const Destination& to) {
  answer(to.link, to.request, slot, protocol::ReplyStatus::unsettled, {});
}

void RouterRequests::release_all(const Destination& to, std::span<const protocol::SlotRange> slots,
                                 std::string_view reply) {
  std::string* out = state_.transport.output(to.link);
  if (out == nullptr) return;
  protocol::append_frame(*out, protocol::FrameType::slots_reply,
                         protocol::SlotsReply{to.request, {slots.begin(), slots.end()}}, reply);
}

// Whether the request is a write during CLIENT PAUSE, whose router did not know of that when it sent it.
bool RouterRequests::is_paused(const protocol::Request& request, std::string_view command) {
  if (state_.now.mono >= state_.paused_until || is_replica_read(request)) return false;
  if ((request.flags & protocol::kRequestTransaction) != 0) {
    const Result<protocol::Transaction> transaction = protocol::parse_transaction(command, request.db);
    return transaction.ok() && std::any_of(transaction->commands.begin(), transaction->commands.end(),
                                           [this](const protocol::QueuedCommand& queued) {
                                             return state_.owner.pause_holds(*queued.spec, queued.args);
                                           });
  }
  parser_.next();
  if (parser_.parse(command) != protocol::RequestParser::State::ready || parser_.args().empty()) return false;
  const protocol::CommandSpec* const spec = protocol::find_command(parser_.args());
  return spec != nullptr && protocol::arity_fits(*spec, parser_.args().size()) &&
         state_.owner.pause_holds(*spec, parser_.args());
}

void RouterRequests::wait_for_slot(Sender& sender, const protocol::Request& request, std::string_view payload) {
  const Destination to = destination_of(sender, request, state_.now.mono);
  if (state_.store.answer_there(request.slot, sender.incarnation, request.number, to)) return;
  if (waiting_.add(request.slot, {sender.link, state_.now.mono, std::string(payload), {}})) return;
  bounce(sender, request, protocol::ReplyStatus::bounced);
}

// A router gives a request up after request-timeout-ms without a word. A long command is under way, and what came
// behind it for the same slot is in line. So is what waits for locked keys.
void RouterRequests::tell_who_waits() {
  if (state_.now.mono < tell_at_) return;
  const Micros interval = state_.request_timeout() / 3;
  tell_at_ = state_.now.mono + interval;
  const auto tell = [&](Slot slot, ConnId link, uint64_t request, Micros came_at) {
    const bool is_old = came_at + interval <= state_.now.mono;
    if (is_old && link != kNoConn) answer(link, request, slot, protocol::ReplyStatus::in_line, {});
  };
  for (const auto& [slot, to] : state_.store.suspended()) tell(slot, to.link, to.request, to.came_at);
  for (const auto& [slot, queue] : waiting_.slots()) {
    const bool busy = state_.store.is_busy(slot);
    std::set<ConnId> held;  // what came behind a request that waits for something else waits for that, too (R10)
    for (const WaitingRequests::Request& waits : queue) {
      if (waits.place != 0 || waits.paused != 0) held.insert(waits.link);
      if (!busy && !held.contains(waits.link)) continue;
      protocol::Request request;
      std::string_view command;
      const bool whole = protocol::split_payload(waits.payload, request, command);
      ASSERT(whole, "it was read when it came");
      tell(slot, waits.link, request.id, waits.came_at);
    }
  }
}

void RouterRequests::serve_waiting() {
  waiting_goes_on_ = false;
  if (state_.store.any_busy() || !waiting_.empty()) tell_who_waits();
  if (waiting_.empty()) return;
  std::vector<Slot> slots;
  for (const auto& [slot, queue] : waiting_.slots()) slots.push_back(slot);
  size_t left = kWaitingPerTurnMax;
  for (const Slot slot : slots) serve_slot(slot, left);
  waiting_goes_on_ = left == 0;
}

// A request that goes on waiting makes the later ones of its link wait (R10).
void RouterRequests::serve_slot(Slot slot, size_t& left) {
  TransactionLocks& locks = state_.store.locks();
  std::vector<ConnId> held;
  size_t index = 0;
  while (left > 0) {
    const WaitingRequests::Queue* const queue = waiting_.queue(slot);
    if (queue == nullptr || index == queue->size()) return;
    const WaitingRequests::Request& next = (*queue)[index];
    if (std::find(held.begin(), held.end(), next.link) != held.end()) {
      ++index;
      continue;
    }
    const bool busy = state_.store.is_busy(slot);
    const bool unread = !next.script.empty() && state_.scripts.is_wanted(next.script);
    const bool locked = next.place != 0 && !locks.may_go(slot, next.place);
    const bool paused = next.paused == state_.shared_revision && state_.now.mono < state_.paused_until;
    const Micros patience = state_.request_timeout() * (locked ? NodeState::kPatience : 1);
    const bool late = !busy && !paused && next.came_at + patience <= state_.now.mono;
    std::string_view error;
    if (busy) error = state_.busy_error(slot, next.came_at);
    if (locked && late) error = protocol::errors::kKeysInUse;
    if ((busy || unread || locked || paused) && error.empty() && !late) {
      held.push_back(next.link);
      ++index;
      continue;
    }
    --left;
    const size_t waiting = queue->size();
    const WaitingRequests::Request waited = waiting_.take(slot, index);
    if (waited.place != 0) locks.leave(slot, waited.place);
    serve(waited, busy || unread || locked, error);
    const WaitingRequests::Queue* const after = waiting_.queue(slot);
    if (after == nullptr || after->size() < waiting) continue;
    held.push_back(waited.link);  // it is at the front now, and waits for something else
    ++index;
  }
}

// A read that any member may answer has no order, so it goes back to wait in the head's order.
void RouterRequests::wait_for_keys(Sender& sender, const protocol::Request& request, std::string_view command,
                                   Micros came_at, uint64_t place) {
  const bool waits =
      !is_replica_read(request) &&
      waiting_.add_first(request.slot, {sender.link, came_at, encode(request).append(command), {}, place});
  if (waits) return;
  state_.store.locks().leave(request.slot, place);
  send_back(sender, request, protocol::ReplyStatus::bounced);
}

// The link may be closed by now: then the router has sent the request again by another one.
void RouterRequests::serve(const WaitingRequests::Request& waited, bool busy, std::string_view error) {
  const auto sender = senders_.find(waited.link);
  if (sender == senders_.end()) return;
  protocol::Request request;
  std::string_view command;
  const bool whole = protocol::split_payload(waited.payload, request, command);
  ASSERT(whole, "it was read when it came");
  if (must_bounce(sender->second, request) || (busy && error.empty())) {
    return bounce(sender->second, request, protocol::ReplyStatus::bounced);
  }
  if (has_run(sender->second, request, waited.came_at)) {
    return wait_again(sender->second, request, command, waited.came_at);
  }
  if (!busy) return run_request(sender->second, request, command, waited.came_at, waited.place != 0);
  const RequestContext requested = context_of(sender->second, request, waited.came_at);
  const bool transaction = (request.flags & protocol::kRequestTransaction) != 0;
  state_.store.refuse(requested, transaction ? concat(protocol::errors::kExecAbort, error) : std::string(error));
}

void RouterRequests::undone(Slot slot, const Destination& to, std::optional<Slot> wanted) {
  const auto sender = senders_.find(to.link);
  if (sender == senders_.end()) return;
  if (wanted && wanted != protocol::kNoSlot)
    return answer(to.link, to.request, slot, protocol::ReplyStatus::misplaced, concat(*wanted));
  protocol::Request request;
  request.id = to.request;
  request.slot = slot;
  request.attempt = to.attempt;
  // What came behind the script must not run before it.
  if (wanted) return bounce(sender->second, request, protocol::ReplyStatus::spans);
  if (to.any_member) request.flags = protocol::kRequestAnyMember;
  send_back(sender->second, request, protocol::ReplyStatus::bounced);
}

// Puts a request back to the front of its slot until the script is known. Returns false when too much waits.
bool RouterRequests::wait_for_script(const Sender& sender, const protocol::Request& request, std::string_view command,
                                     Micros came_at, const std::string& name) {
  std::string payload = encode(request);
  payload.append(command);
  return state_.ask_for_script(name) &&
         waiting_.add_first(request.slot, {sender.link, came_at, std::move(payload), name});
}

}  // namespace chainring::node
