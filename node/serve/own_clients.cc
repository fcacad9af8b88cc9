#include "node/serve/own_clients.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "protocol/command_reach.h"
#include "protocol/lock_keys.h"
#include "protocol/transaction.h"

namespace chainring::node {
namespace {

constexpr std::string_view kUncertain = "TRYAGAIN the answer has not become certain at this node; try again";

// Whether a member that follows may answer, as far as the command is concerned.
bool reads_only(const protocol::CommandSpec& command) {
  return protocol::takes_keys(command) ? protocol::reads_named_keys(command)
                                       : (command.flags & protocol::kReadonly) != 0;
}

}  // namespace

OwnClients::OwnClients(NodeState& state, session::RoleFacts facts)
    : state_(state),
      clients_(state.settings, state.transport, state.random, state.log, *this, std::move(facts)),
      walks_(state, clients_),
      leader_(state, clients_),
      cluster_(state, clients_) {}

Micros OwnClients::next_tick() const {
  const Micros oldest = state_.store.oldest_held_client();
  return std::min({clients_.next_tick(), parked_.next_deadline(), walks_.next_tick(), leader_.next_tick(),
                   oldest == kNever ? kNever : oldest + state_.request_timeout()});
}

int64_t OwnClients::replicas(std::span<const session::Place> written) const {
  return static_cast<int64_t>(written.empty() ? state_.table.replicas_of_all(state_.self)
                                              : state_.table.replicas_of(written));
}

std::string OwnClients::moved(Slot slot) const {
  const protocol::TableMember* head = state_.table.member(state_.table.head(slot));
  ASSERT(head != nullptr, "a table lists the members of its chains");
  return concat("MOVED ", slot, " ", head->host, ":", head->port);
}

Admission OwnClients::admission(Slot slot, bool reads_here) const {
  if (state_.backpressure) return Admission::waits;
  const Admission found =
      decide_admission(state_.table, state_.store.chains(), state_.self, slot, reads_here, state_.serving());
  const bool here = found == Admission::head || found == Admission::member;
  return here && state_.store.is_busy(slot) ? Admission::waits : found;
}

void OwnClients::refuse(const session::ClientRequest& request, std::string_view why) {
  std::string reply;
  protocol::ReplyWriter(reply, request.resp).error(why);
  clients_.complete(request.ticket, reply);
}

void OwnClients::request(const session::ClientRequest& request) {
  state_.owner.update_backpressure();
  const bool kills = request.command->id == protocol::CommandId::script_kill ||
                     request.command->id == protocol::CommandId::function_kill;
  if (kills) return kill_scripts(request);
  const bool runs = Store::runs(request.command->id);
  switch (request.command->routing) {
    case protocol::Routing::slot:
    case protocol::Routing::split_sum:
    case protocol::Routing::split_values:
    case protocol::Routing::split_ok:
      if (runs) return run_on_keys(request);
      break;
    case protocol::Routing::all_slots:
    case protocol::Routing::scan:
      if (runs) return run_on_all_slots(request);
      break;
    case protocol::Routing::channel: {
      std::string reply;
      protocol::ReplyWriter writer(reply, request.resp);
      const Micros at = state_.owner.run_on_channels(*request.command, request.args, {}, writer);
      if (at <= state_.now.mono) return clients_.complete(request.ticket, reply);
      return state_.owner.answer_at(at, own_slot(), {kNoConn, 0, request.ticket}, std::move(reply));
    }
    case protocol::Routing::coordinator:
      return request.command->id == protocol::CommandId::ring_table ? cluster_.answer_ring_table(request)
                                                                    : leader_.forward(request);
    case protocol::Routing::session:
      return cluster_.answer(request);
  }
  refuse(request, protocol::errors::unknown_command(request.args[0], request.args.data() + 1, request.args.size() - 1));
}

Execution OwnClients::execution_for(const session::ClientRequest& request) const {
  Execution execution;
  execution.command = request.command;
  execution.args = request.args;
  execution.db = request.db;
  execution.resp = request.resp;
  execution.bytes = request.bytes.size();
  execution.now = state_.lease.wall(state_.now.mono);
  execution.memory_max = state_.memory_max();
  execution.monitored = clients_.shows_commands();
  execution.to.ticket = request.ticket;
  execution.to.came_at = request.came_at;
  execution.to.reads = reads_only(*request.command);
  return execution;
}

// A write has to reach all slots that this node heads, so it waits while one of them is between two chains.
bool OwnClients::can_run_on_all_slots(bool writes) const {
  if (state_.backpressure || !state_.serving() || state_.store.any_busy()) return false;
  return !writes || heads_all_its_slots(state_.table, state_.store.chains(), state_.self);
}

void OwnClients::run_on_all_slots(const session::ClientRequest& request) {
  if (request.written != nullptr && protocol::may_write(*request.command)) request.written->add_all();
  if (!can_run_on_all_slots(protocol::may_write(*request.command))) return park(request, protocol::kNoSlot);
  std::vector<protocol::SlotRange> headed = state_.store.chains().headed(protocol::kAllSlots);
  if (state_.store.slice(headed, request.command->id, request.db) != headed)
    return walks_.begin(request, std::move(headed));
  Execution execution = execution_for(request);
  execution.scan_ends = true;
  state_.store.execute_over(std::move(headed), execution);
}

// Replies that come later are ignored by session::Clients.
void OwnClients::client_gone(session::ClientId client) {
  for (const ParkedRequest& gone : parked_.forget(client)) leave_line(gone);
  leader_.forget(client);
  stop_waiting(client);
  std::erase_if(suspended_, [client](const auto& one) { return one.second.ticket.client == client; });
  walks_.forget(client);
}

// When this node has missed an epoch, another head may have served the slot meanwhile.
void OwnClients::forget_keys_elsewhere() {
  if (clients_.tracked_keys() == 0) return;
  const Chains& chains = state_.store.chains();
  tracked_in_.resize(kSlotCount);
  clients_.forget_keys([&](std::string_view key) {
    const Slot slot = state_.table.placement().slot_of(key);
    return !chains.heads(slot, 0) || chains.epoch(slot) > tracked_in_[slot] + 1;
  });
  for (uint32_t slot = 0; slot < kSlotCount; ++slot) tracked_in_[slot] = chains.epoch(static_cast<Slot>(slot));
}

void OwnClients::stop_waiting(session::ClientId client) {
  const auto at = waits_in_.find(client);
  if (at == waits_in_.end()) return;
  state_.store.stop_waiting({kNoConn, client}, at->second);
  waits_in_.erase(at);
}

session::CommandPlacement OwnClients::place_of(const protocol::CommandSpec& command,
                                               std::span<const std::string_view> args) const {
  key_positions_.clear();
  protocol::key_positions(command, args, key_positions_);
  session::CommandPlacement found;
  const auto names_lock = [&](size_t position) {
    return protocol::is_lock_key(args[position], state_.table.message().lock_prefixes);
  };
  if (protocol::goes_with_locks(command) && std::any_of(key_positions_.begin(), key_positions_.end(), names_lock)) {
    found.place = kLocks;
    return found;
  }
  for (const size_t position : key_positions_) {
    const session::Place place = names_lock(position) ? kLocks : state_.table.placement().slot_of(args[position]);
    if (found.place && *found.place != place) return {{}, std::string(protocol::errors::kCrossSlot)};
    found.place = place;
  }
  if (!found.place) {
    found.place = own_slot();
    found.anywhere = true;
  }
  return found;
}

// For commands without keys: a slot that this node heads; any slot when it heads none.
Slot OwnClients::own_slot() const {
  for (Slot slot = 0; slot < kSlotCount; ++slot) {
    if (state_.store.chains().heads(slot, 0)) return slot;
  }
  return 0;
}

void OwnClients::run_on_keys(const session::ClientRequest& request) {
  const session::CommandPlacement found = place_of(*request.command, request.args);
  if (!found.place) return refuse(request, found.refusal);
  if (*found.place == kLocks) {
    if (request.tracks) clients_.distrust(request.ticket);
    return leader_.forward(request);
  }
  run_on_slot(request, static_cast<Slot>(*found.place), found.anywhere);
}

void OwnClients::run_on_slot(const session::ClientRequest& request, Slot slot, bool anywhere) {
  Execution execution = execution_for(request);
  execution.slot = slot;
  execution.anywhere = anywhere;
  execution.tracks = request.tracks;
  if (request.names_client) execution.client = request.ticket.client;
  if (request.waits) {
    execution.waiter = request.ticket.client;
    waits_in_[request.ticket.client] = slot;
  }
  Admission found = admission(slot, execution.to.reads);
  if (found == Admission::member) {
    const Millis margin = state_.settings.number(Setting::drift_margin_ms);
    if (request.tracks) clients_.distrust(request.ticket);  // only heads tell of changes
    if (state_.store.read(execution, margin)) {
      if (state_.store.is_busy(slot)) note_suspended(parked_of(request, slot));
      return;
    }
    found = admission(slot, false);
  }
  const bool may_write = protocol::may_write(*request.command) && found != Admission::moved && found != Admission::lost;
  if (may_write && request.written != nullptr) request.written->add(slot);
  switch (found) {
    case Admission::head:
      return run_here(request, execution);
    case Admission::moved:
      cluster_.outdate();
      return refuse(request, moved(slot));
    case Admission::lost:
      return refuse(request, protocol::errors::kClusterDown);
    case Admission::waits:
    case Admission::member:
      return park(request, slot);
  }
}

void OwnClients::run_here(const session::ClientRequest& request, const Execution& execution) {
  const Slot slot = execution.slot;
  if (const std::string name = state_.missing_script(*request.command, request.args, request.came_at); !name.empty()) {
    ParkedRequest parked = parked_of(request, slot);
    parked.script = name;
    if (!state_.ask_for_script(name)) return refuse(request, kBetweenChains);
    return park(std::move(parked));
  }
  if (const auto place = in_turn_ ? std::nullopt : state_.store.line_up(execution)) {
    ParkedRequest parked = parked_of(request, slot);
    parked.place = *place;
    return park(std::move(parked));
  }
  undone_at_once_.reset();
  if (!state_.store.execute(execution)) return park(request, slot);
  if (state_.store.is_busy(slot)) return note_suspended(parked_of(request, slot));
  const std::optional<Undone> undone = std::exchange(undone_at_once_, std::nullopt);
  if (!undone) return;
  if (undone->wanted) return run_on_slot(request, *undone->wanted, false);
  park(request, slot);
}

ParkedRequest OwnClients::parked_of(const session::ClientRequest& request, Slot slot) const {
  ParkedRequest parked;
  parked.ticket = request.ticket;
  parked.slot = slot;
  parked.db = request.db;
  parked.resp = request.resp;
  parked.reads_here = reads_only(*request.command);
  parked.writes = protocol::may_write(*request.command);
  parked.came_at = request.came_at;
  parked.deadline = request.came_at + state_.request_timeout();
  parked.bytes = request.bytes;
  parked.waits = request.waits;
  parked.tracks = request.tracks;
  parked.names_client = request.names_client;
  return parked;
}

void OwnClients::park(const session::ClientRequest& request, Slot slot) { park(parked_of(request, slot)); }

void OwnClients::park(ParkedRequest parked) {
  const session::Ticket ticket = parked.ticket;
  if (!parked_.park(std::move(parked))) return clients_.complete(ticket, protocol::error_reply(kBetweenChains));
  clients_.hold(ticket.client);
  // The state may change back before the end of this turn: a lease that has run out may be granted again.
  if (admission_state() != admission_state_) admission_changed_ = true;
}

OwnClients::AdmissionState OwnClients::admission_state() const {
  return {state_.table.version(), state_.serving(), state_.backpressure};
}

void OwnClients::check_parked() {
  const bool moved_meanwhile = std::exchange(admission_changed_, false);
  const AdmissionState before = std::exchange(admission_state_, admission_state());
  if (parked_.count() == 0) return;
  for (const ParkedRequest& late :
       parked_.take([this](const ParkedRequest& parked) { return parked.deadline <= state_.now.mono; })) {
    leave_line(late);
    clients_.complete(late.ticket, protocol::error_reply(kBetweenChains));
    clients_.release(late.ticket.client);
  }
  if (state_.store.any_busy()) refuse_behind_scripts();
  if (!moved_meanwhile && before == admission_state_) return;
  std::optional<bool>
      can_write_everywhere;  // computed once, since it looks at all slots and thousands of requests may wait for it
  const auto can_go_on = [&](const ParkedRequest& parked) {
    if (parked.slot == protocol::kNoSlot) {
      if (!parked.writes) return can_run_on_all_slots(false);
      if (!can_write_everywhere) can_write_everywhere = can_run_on_all_slots(true);
      return *can_write_everywhere;
    }
    if (!parked.script.empty() && state_.scripts.is_wanted(parked.script)) return false;
    if (parked.place != 0 && !state_.store.locks().may_go(parked.slot, parked.place)) return false;
    return admission(parked.slot, parked.reads_here) != Admission::waits;
  };
  for (const ParkedRequest& parked : parked_.take(can_go_on)) {
    clients_.release(parked.ticket.client);
    leave_line(parked);
    in_turn_ = parked.place != 0;
    run_parked(parked);
    in_turn_ = false;
  }
}

void OwnClients::leave_line(const ParkedRequest& parked) {
  if (parked.place != 0) state_.store.locks().leave(parked.slot, parked.place);
}

void OwnClients::refuse_behind_scripts() {
  const auto error_of = [this](const ParkedRequest& parked) { return state_.busy_error(parked.slot, parked.came_at); };
  for (const ParkedRequest& parked : parked_.take([&](const ParkedRequest& one) { return !error_of(one).empty(); })) {
    const std::string_view error = error_of(parked);
    const std::string why = parked.transaction ? concat(protocol::errors::kExecAbort, error) : std::string(error);
    leave_line(parked);
    clients_.complete(parked.ticket, protocol::error_reply(why));
    clients_.release(parked.ticket.client);
  }
}

// The request was checked when it came, so it is complete and its command exists.
void OwnClients::run_parked(const ParkedRequest& parked) {
  if (parked.transaction) {
    return transaction({parked.ticket, parked.slot, parked.writes, parked.bytes, parked.db, parked.resp, parked.came_at,
                        false, false, false, parked.tracks});
  }
  parser_.next();
  const bool whole = parser_.parse(parked.bytes) == protocol::RequestParser::State::ready;
  ASSERT(whole && !parser_.args().empty(), "what was parked is one request");
  session::ClientRequest again;
  again.ticket = parked.ticket;
  again.command = protocol::find_command(parser_.args());
  again.args = parser_.args();
  again.bytes = parked.bytes;
  again.db = parked.db;
  again.resp = parked.resp;
  again.came_at = parked.came_at;
  again.waits = parked.waits;
  again.tracks = parked.tracks;
  again.names_client = parked.names_client;
  if (parked.runs_in) return run_on_slot(again, *parked.runs_in, false);
  request(again);
}

void OwnClients::give_up_replies() { state_.store.give_up_clients(state_.now.mono - state_.request_timeout()); }

// The client of a suspended request is held, so that no later request of it is executed before this one.
void OwnClients::note_suspended(ParkedRequest&& request) {
  clients_.hold(request.ticket.client);
  const Slot slot = request.slot;
  suspended_.insert_or_assign(slot, std::move(request));
}

void OwnClients::release(const Destination& to, std::string_view reply) {
  if (to.pushed) return clients_.push(to.ticket.client, reply);
  clients_.complete(to.ticket, reply);
}

void OwnClients::unsettled(const Destination& to) {
  const std::string error = protocol::error_reply(to.reads ? kUncertain : protocol::errors::kOutcomeUnknown);
  if (!walks_.give_up(to.ticket, error)) clients_.complete(to.ticket, error);
}

void OwnClients::release_all(const Destination& to, std::span<const protocol::SlotRange> slots,
                             std::string_view reply) {
  if (!walks_.take_slice(to.ticket, slots, reply)) clients_.complete(to.ticket, reply);
}

void OwnClients::resumed(Slot slot) {
  const auto at = suspended_.find(slot);
  if (at == suspended_.end()) return;  // the client is gone
  undone_ = std::move(at->second);
  suspended_.erase(at);
  note_duration(*undone_);
  clients_.release(undone_->ticket.client);
}

// Short commands are not timed here: reading a clock for each would cost as much as many of them.
void OwnClients::note_duration(const ParkedRequest& request) {
  const Micros duration = state_.now.mono - request.came_at;
  const int64_t slow_after = state_.settings.number(Setting::slowlog_log_slower_than);
  if (slow_after < 0 || duration < slow_after) return;
  protocol::RequestParser parser;
  const bool single = !request.transaction && parser.parse(request.bytes) == protocol::RequestParser::State::ready;
  constexpr std::string_view kExec[] = {"EXEC"};
  clients_.note_slow(request.ticket, single ? parser.args() : std::span<const std::string_view>(kExec), duration, {});
}

void OwnClients::undone(const Destination& to, std::optional<Slot> wanted) {
  if (!undone_ || undone_->ticket.client != to.ticket.client || undone_->ticket.place != to.ticket.place) {
    undone_at_once_ = Undone{wanted};  // whoever asked for the execution has the request
    return;
  }
  undone_->runs_in = wanted;
  if (wanted) undone_->slot = *wanted;
  park(*std::exchange(undone_, std::nullopt));
}

void OwnClients::kill_scripts(const session::ClientRequest& request) {
  std::string reply;
  const bool functions = request.command->id == protocol::CommandId::function_kill;
  protocol::ReplyWriter writer(reply, request.resp);
  if (state_.owner.kill_scripts(protocol::kAllSlots, functions) > 0) {
    writer.ok();
  } else {
    writer.error(protocol::errors::kNotBusy);
  }
  clients_.complete(request.ticket, reply);
}

session::CommandPlacement OwnClients::placement(const protocol::CommandSpec& command,
                                                std::span<const std::string_view> args) const {
  const bool of_keys = protocol::takes_keys(command) && command.routing != protocol::Routing::coordinator;
  if (protocol::publishes(command)) return {own_slot(), {}, true};
  if (!of_keys || !Store::runs(command.id)) return {{}, session::not_in_transaction(command)};
  session::CommandPlacement found = place_of(command, args);
  if (!found.place || *found.place == kLocks) return found;
  const auto slot = static_cast<Slot>(*found.place);
  const Admission at = admission(slot, false);
  if (at == Admission::moved) return {{}, moved(slot)};
  if (at == Admission::lost) return {{}, std::string(protocol::errors::kClusterDown)};
  return found;
}

void OwnClients::transaction(const session::ClientTransaction& transaction) {
  state_.owner.update_backpressure();
  if (transaction.tracks) clients_.distrust(transaction.ticket);
  if (transaction.place == kLocks) return leader_.forward(transaction);
  const auto refuse = [&](std::string_view why) { clients_.complete(transaction.ticket, protocol::error_reply(why)); };
  const auto slot = static_cast<Slot>(transaction.place);
  switch (admission(slot, false)) {
    case Admission::head:
      break;
    case Admission::moved:
      return refuse(moved(slot));
    case Admission::lost:
      return refuse(protocol::errors::kClusterDown);
    case Admission::waits:
    case Admission::member:
      return park(parked_of(transaction));
  }
  const Result<protocol::Transaction> parsed = protocol::parse_transaction(transaction.payload, transaction.db);
  ASSERT(parsed.ok(), "the session queues whole commands");
  if (const std::string name = state_.missing_script(*parsed, transaction.came_at); !name.empty()) {
    ParkedRequest parked = parked_of(transaction);
    parked.script = name;
    if (!state_.ask_for_script(name)) return refuse(protocol::errors::kClusterDown);
    return park(std::move(parked));
  }
  RequestContext requested;
  requested.slot = slot;
  requested.db = transaction.db;
  requested.resp = transaction.resp;
  requested.bytes = transaction.payload.size();
  requested.now = state_.lease.wall(state_.now.mono);
  requested.memory_max = state_.memory_max();
  requested.tracks = transaction.tracks;
  requested.monitored = clients_.shows_commands();
  requested.to.ticket = transaction.ticket;
  requested.to.came_at = transaction.came_at;
  requested.to.reads = !transaction.writes;
  if (const auto place = in_turn_ ? std::nullopt : state_.store.line_up(*parsed, requested)) {
    ParkedRequest parked = parked_of(transaction);
    parked.place = *place;
    return park(std::move(parked));
  }
  undone_at_once_.reset();
  if (!state_.store.execute(*parsed, requested)) return park(parked_of(transaction));
  if (state_.store.is_busy(slot)) return note_suspended(parked_of(transaction));
  if (std::exchange(undone_at_once_, std::nullopt)) park(parked_of(transaction));
}

ParkedRequest OwnClients::parked_of(const session::ClientTransaction& transaction) const {
  ParkedRequest parked;
  parked.ticket = transaction.ticket;
  parked.slot = static_cast<Slot>(transaction.place);
  parked.db = transaction.db;
  parked.resp = transaction.resp;
  parked.came_at = transaction.came_at;
  parked.deadline = transaction.came_at + state_.request_timeout();
  parked.transaction = true;
  parked.tracks = transaction.tracks;
  parked.writes = transaction.writes;
  parked.bytes = transaction.payload;
  return parked;
}

}  // namespace chainring::node
