#include "node/serve/direct_clients.h"

#include <algorithm>
#include <bitset>
#include <utility>

#include "base/text.h"
#include "protocol/command/backup.h"
#include "protocol/command/command.h"
#include "protocol/lock_keys.h"
#include "session/client/connections.h"
#include "session/client/reply_room.h"
#include "session/diagnostics/monitors.h"
#include "session/diagnostics/slow_log.h"
#include "session/pubsub/tracking.h"
#include "session/users/judge.h"

namespace chainring::node {
namespace {

using session::HoldReason;

// For a request that has waited too long, or finds too much waiting.
constexpr std::string_view kBetweenChains =
    "TRYAGAIN the slot is moving, failing over or overloaded; the command was not executed, try again";
constexpr std::string_view kGuardNeedsRouter = "ERR guarded writes need a router, and this is a node";
constexpr std::string_view kUncertain = "TRYAGAIN the read depends on an uncommitted write; try again";

// Whether a member that follows may answer, as far as the command is concerned.
bool reads_only(const protocol::CommandSpec& command) {
  return protocol::takes_keys(command) ? protocol::reads_named_keys(command) : command.has(protocol::kReadonly);
}

bool heads_all(const Chains& chains, std::span<const protocol::SlotRange> slots) {
  for (const auto& [first, last] : slots) {
    for (Slot slot = first; slot <= last; ++slot) {
      if (!chains.heads(slot, 0)) return false;
    }
  }
  return true;
}

}  // namespace

DirectClients::DirectClients(const NodeView& view, Settings& settings, Store& store, RequestScheduler& requests,
                             ChannelBroker& channels, InfoSource info, Transport& transport, Random& random, Log& log,
                             session::RoleFacts facts)
    : view_(view),
      store_(store),
      requests_(requests),
      info_(std::move(info)),
      log_(log),
      channels_(channels),
      clients_(settings, transport, random, log, *this, view.quarantine, std::move(facts)),
      leader_(view, store, channels, log, clients_, transport, random),
      cluster_(view, store, clients_) {}

Micros DirectClients::next_tick() const {
  if (!walks_due_.empty()) return view_.now.mono;
  const Micros oldest = store_.committer.outbox().oldest_of_clients();
  return std::min(leader_.next_tick(), oldest == kNever ? kNever : oldest + view_.request_timeout());
}

std::optional<size_t> DirectClients::complete_logs(std::span<const session::Place> written) const {
  return view_.table.complete_logs_of(written, view_.settings.text(Setting::appendfsync) == "always");
}

int64_t DirectClients::replicas(std::span<const session::Place> written) const {
  return static_cast<int64_t>(written.empty() ? view_.table.replicas_of_all(view_.self)
                                              : view_.table.replicas_of(written));
}

template <class Asked>
Request DirectClients::request_of(const Asked& asked) {
  Request request;
  request.to.receiver = request.source = this;
  request.db = asked.db;
  request.resp = asked.resp;
  request.tracks = asked.tracks;
  request.no_touch = clients_.connections().marks().has_no_touch(asked.ticket.client);
  request.monitored = clients_.monitors().active();
  request.to.ticket = asked.ticket;
  request.to.came_at = asked.came_at;
  return request;
}

void DirectClients::request(const session::ClientRequest& asked) {
  using protocol::CommandId;
  using protocol::Routing;
  const protocol::CommandSpec& command = *asked.command;
  if (protocol::changes_users(command)) return leader_.forward(asked);
  if (command.routing == Routing::session) return cluster_.answer(asked);
  if (command.routing == Routing::coordinator) {
    return command.id == CommandId::ring_table ? cluster_.answer_ring_table(asked) : leader_.forward(asked);
  }
  if (!asked.guard.empty() && protocol::may_write(command) && !protocol::publishes(command) &&
      (protocol::runs_script(command) || locate(command, asked.args).place != kLocks)) {
    return clients_.complete(asked.ticket, protocol::error_reply(kGuardNeedsRouter));
  }
  Request request = request_of(asked);
  request.command = &command;
  request.args = asked.args;
  request.payload = asked.bytes;
  request.to.reads = reads_only(command);
  if (asked.names_client) request.client = asked.ticket.client;
  if (asked.blocks) request.waiter = asked.ticket.client;
  if (command.routing == Routing::channel)
    return protocol::publishes(command) ? requests_.submit(request) : requests_.run_on_channels(request);
  if (command.id == CommandId::script_kill || command.id == CommandId::function_kill) {
    const size_t killed = requests_.kill_scripts(protocol::kAllSlots, command.id == CommandId::function_kill);
    return killed > 0 ? complete(asked.ticket, "+OK\r\n") : refuse(request, protocol::errors::kNotBusy);
  }
  if (command.id == CommandId::ring_export) return refuse(request, protocol::kAskRouter);
  if (!Store::executes(command.id)) {
    return refuse(request,
                  protocol::errors::unknown_command(asked.args[0], asked.args.data() + 1, asked.args.size() - 1));
  }
  written_ = protocol::may_write(command) ? asked.written : nullptr;
  if (command.routing == Routing::all_slots || command.routing == Routing::scan) {
    submit_to_all_slots(request);
  } else {
    if (asked.key_hash && !view_.table.is_lock(asked.args[only_key_of(command, asked.args)])) {
      request.slot = asked.slot;
      request.key_hash = asked.key_hash;
    }
    requests_.submit(request);
  }
  written_ = nullptr;
}

void DirectClients::transaction(const session::ClientTransaction& transaction) {
  if (transaction.tracks) clients_.tracking().distrust(transaction.ticket);
  if (!transaction.guard.empty() && transaction.writes && transaction.place != kLocks) {
    return clients_.complete(transaction.ticket, protocol::error_reply(kGuardNeedsRouter));
  }
  if (transaction.place == kLocks) return leader_.forward(transaction);
  Request request = request_of(transaction);
  request.fix_slot(static_cast<Slot>(transaction.place));
  request.payload = transaction.payload;
  request.to.reads = !transaction.writes;
  requests_.submit(request);
}

// Replies that come later are ignored by session::Clients.
void DirectClients::client_gone(session::ClientId client) {
  requests_.forget(kNoConn, client);
  leader_.forget(client);
  stop_waiting(client);
  walks_.erase(client);
  declined_.erase(client);
}

// When this node has missed an epoch, another head may have served the slot meanwhile.
void DirectClients::forget_keys_elsewhere() {
  clients_.tracking().follow_map(view_.table.message());
  if (clients_.tracking().keys() == 0) return;
  const Chains& chains = store_.chains();
  tracked_in_.resize(kSlotCount);
  std::bitset<kSlotCount> lost;
  for (Slot slot = 0; slot < kSlotCount; ++slot) {
    const Epoch before = std::exchange(tracked_in_[slot], chains.epoch(slot));
    lost[slot] = !chains.heads(slot, 0) || chains.epoch(slot) > before + 1;
  }
  clients_.tracking().forget_keys(
      [this, lost](std::string_view key) { return lost[view_.table.placement().slot_of(key)]; });
}

void DirectClients::stop_waiting(session::ClientId client) {
  leader_.lock_waits().stop(client);
  const auto at = blocked_in_.find(client);
  if (at == blocked_in_.end()) return;
  store_.blocking.waiters().leave({kNoConn, client}, at->second);
  blocked_in_.erase(at);
}

session::CommandPlacement DirectClients::locate(const protocol::CommandSpec& command,
                                                std::span<const std::string_view> args) const {
  key_positions_.clear();
  protocol::key_positions(command, args, key_positions_);
  session::CommandPlacement found;
  const auto names_lock = [&](size_t position) { return view_.table.is_lock(args[position]); };
  if (protocol::runs_script(command) && std::any_of(key_positions_.begin(), key_positions_.end(), names_lock)) {
    found.place = kLocks;
    return found;
  }
  for (const size_t position : key_positions_) {
    const session::Place place = names_lock(position) ? kLocks : view_.table.placement().slot_of(args[position]);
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
Slot DirectClients::own_slot() const {
  if (view_.table.placement().is_unsharded()) return protocol::kHomeSlot;
  for (Slot slot = 0; slot < kSlotCount; ++slot) {
    if (store_.chains().heads(slot, 0)) return slot;
  }
  return 0;
}

session::CommandPlacement DirectClients::placement(const protocol::CommandSpec& command,
                                                   std::span<const std::string_view> args) const {
  const bool of_keys = protocol::takes_keys(command) && command.routing != protocol::Routing::coordinator;
  if (protocol::publishes(command)) return {own_slot(), {}, true};
  if (command.id == protocol::CommandId::lock_guard) return {{}, std::string(kGuardNeedsRouter)};
  if (!of_keys || !Store::executes(command.id)) return {{}, session::not_in_transaction(command)};
  session::CommandPlacement found = locate(command, args);
  if (!found.place || *found.place == kLocks) return found;
  found.refusal = redirection(static_cast<Slot>(*found.place), &command, args);
  if (!found.refusal.empty()) found.place.reset();
  return found;
}

// ---- admission ------------------------------------------------------------------------------------------------------

// The error that sends a client elsewhere. Empty when this node is the head, or it is not settled yet who is.
std::string DirectClients::redirection(Slot slot, const protocol::CommandSpec* command,
                                       std::span<const std::string_view> args) const {
  if (store_.memory.backpressure() || store_.chains().heads(slot, 0)) return {};
  if (!view_.table.has_ranges()) return std::string(protocol::errors::kClusterDown);
  const protocol::TableRange& range = view_.table.range(slot);
  if (range.next_epoch != 0) return {};
  if (range.chain.empty()) return std::string(protocol::errors::kClusterDown);
  const protocol::TableMember& head = *view_.table.member(range.chain.front());
  // When it is absent, a failover is about to begin, or the last copy may come back [last-copy].
  if (head.id == view_.self || head.state == protocol::MemberState::absent) return {};
  if (head.state == protocol::MemberState::gone) return std::string(protocol::errors::kClusterDown);
  // Some libraries update only the named slot, and then look the key's slot up again.
  if (view_.table.placement().has_home() && command != nullptr) {
    key_positions_.clear();
    protocol::key_positions(*command, args, key_positions_);
    if (!key_positions_.empty()) slot = protocol::slot_of(args[key_positions_.front()]);
  }
  return concat("MOVED ", slot, " ", head.host, ":", head.port);
}

bool DirectClients::redirect(const Request& request) {
  const std::string error = redirection(request.slot, request.command, request.args);
  if (error.starts_with("MOVED")) cluster_.outdate();
  if (!error.empty()) refuse(request, error);
  return !error.empty();
}

// At each try, since the placement rules may have changed. Returns false when it has none, and is dealt with.
bool DirectClients::find_slot(Request& request) {
  if (protocol::publishes(*request.command)) {
    const bool heads_keys = view_.table.placement().has_home() && store_.chains().heads(protocol::kHomeSlot, 0);
    request.slot = heads_keys ? protocol::kHomeSlot : channels_.own_slot().value_or(protocol::slot_of(request.args[1]));
    return true;
  }
  const session::CommandPlacement found = locate(*request.command, request.args);
  if (!found.place) {
    refuse(request, found.refusal);
    return false;
  }
  if (!found.anywhere) store_.direct_use |= protocol::kServesDirectKeys;
  if (*found.place == kLocks) {
    session::ClientRequest forwarded{request.to.ticket, request.command,    request.args, request.payload, request.db,
                                     request.resp,      request.to.came_at, false,        written_};
    forwarded.tracks = request.tracks && clients_.tracking().track_locks(request.to.ticket, *request.command);
    leader_.forward(forwarded);
    return false;
  }
  request.slot = static_cast<Slot>(*found.place);
  request.anywhere = found.anywhere;
  return true;
}

// The request may have waited while its user lost a right. Returns false when it has been refused for that.
bool DirectClients::judge_again(Request& request) {
  const session::Judge& judge = clients_.judge();
  request.user = judge.user_of_scripts(request.to.ticket);
  const std::string error = judge.refusal_now(request.to.ticket, request.raw());
  if (!error.empty()) refuse(request, error);
  return error.empty();
}

RequestSource::Admission DirectClients::admit(Request& request) {
  store_.memory.update_backpressure();
  undone_at_once_.reset();
  if (clients_.users().is_in_use() && !judge_again(request)) return Admission::answered;
  if (request.slot == protocol::kNoSlot) return admit_to_all_slots(request);
  if (request.key_hash) store_.direct_use |= protocol::kServesDirectKeys;
  if (!request.key_hash && !request.slot_is_fixed && !find_slot(request)) return Admission::answered;
  request.room = clients_.reply_room().room_now(request.to.ticket);
  request.must_fit = request.room != protocol::kAnyRoom;
  if (request.waiter != 0) blocked_in_[request.waiter] = request.slot;
  const Chains& chains = store_.chains();
  const bool open = view_.serving() && !store_.memory.backpressure();
  const bool heads = chains.heads(request.slot, 0);
  if (!heads && open && request.to.reads && request.command != nullptr && chains.view(request.slot).active) {
    if (request.tracks) clients_.tracking().distrust(request.to.ticket);  // only heads tell of changes
    return Admission::member;
  }
  if (!heads && redirect(request)) return Admission::answered;
  if (written_ != nullptr) written_->add(request.slot);
  return heads && open ? Admission::head : Admission::later;
}

bool DirectClients::has_room(const Request& request) {
  const auto declined = declined_.find(request.to.ticket.client);
  if (declined == declined_.end()) return true;
  if (!clients_.reply_room().allows(request.to.ticket, declined->second)) return false;
  declined_.erase(declined);
  return true;
}

bool DirectClients::find_room(const RequestContext& requested, size_t reply_bytes) {
  return clients_.reply_room().allows(requested.to.ticket, reply_bytes);
}

void DirectClients::too_long(const RequestContext& requested, size_t reply_bytes) {
  if (clients_.has(requested.to.ticket.client)) declined_[requested.to.ticket.client] = reply_bytes;
  undone(requested.slot, requested.to, std::nullopt);
}

std::optional<Wait> DirectClients::after_try(Request& request, bool taken) {
  if (taken && store_.busy.contains(request.slot)) return Wait{HoldReason::execution};
  if (taken ? !undone_at_once_ : redirect(request)) return std::nullopt;
  if (taken && declined_.contains(request.to.ticket.client)) return Wait{HoldReason::room};
  if (!taken || !undone_at_once_->wanted) return Wait{HoldReason::slot, requests_.changes()};
  request.fix_slot(*undone_at_once_->wanted);
  return requests_.run(request);
}

// ---- commands on all slots that this node heads ---------------------------------------------------------------------

void DirectClients::submit_to_all_slots(Request& request) {
  request.slot = protocol::kNoSlot;
  request.slots = protocol::kAllSlots;
  request.scan_ends = true;
  if (written_ != nullptr) written_->add_all();
  const session::Ticket ticket = request.to.ticket;
  if (!request.to.reads || engine::has_pages(request.command->id)) walks_.try_emplace(ticket.client, request);
  requests_.submit(request);
  if (Walk* const walk = walk_of(ticket)) {
    walk->holds = true;
    clients_.hold(ticket.client, HoldReason::execution);
  }
}

// A write has to reach all slots, so it waits while one of them is between two chains. KEYS leaves out slots that move
// to another head meanwhile: it does not promise keys that move.
RequestSource::Admission DirectClients::admit_to_all_slots(Request& request) {
  if (store_.memory.backpressure() || !view_.serving()) return Admission::later;
  Walk* const walk = walk_of(request.to.ticket);
  if (walk == nullptr) return Admission::head;
  const Chains& chains = store_.chains();
  if (!request.to.reads) {
    if (view_.table.placement().is_moving()) return Admission::later;  // keys could escape to a flushed node
    if (!view_.table.has_ranges() || incomplete_as_of_ == view_.table.version()) return Admission::later;
    if (!heads_all(chains, view_.table.headed_by(view_.self))) {
      incomplete_as_of_ = view_.table.version();  // thousands of requests may ask
      return Admission::later;
    }
    if (walk->begun && !heads_all(chains, walk->slots.left())) {
      unsettled(request.slot, request.to);
      return Admission::answered;
    }
  }
  if (!walk->begun) walk->slots = SlotWalk(chains.headed(protocol::kAllSlots));
  request.slots = walk->slots.next();
  request.page = walk->slots.page();
  return Admission::head;
}

DirectClients::Walk* DirectClients::walk_of(const session::Ticket& ticket) {
  const auto walk = walks_.find(ticket.client);
  return walk != walks_.end() && walk->second.request.to.ticket.position == ticket.position ? &walk->second : nullptr;
}

void DirectClients::continue_walk() {
  const auto walk = walks_.find(walks_due_.front());
  walks_due_.pop_front();
  if (walk == walks_.end()) return;
  OwnedRequest part(static_cast<const Request&>(walk->second.request));  // the walk may end while it runs
  requests_.submit(part);
}

void DirectClients::release_all(const Destination& to, std::span<const protocol::SlotRange> slots,
                                std::string_view reply) {
  Walk* const walk = walk_of(to.ticket);
  if (walk == nullptr) return complete(to.ticket, reply);
  if (to.reads && reply.size() > session::Window::kLightBytesMax &&
      !clients_.reply_room().allows(to.ticket, reply.size())) {
    declined_[to.ticket.client] = reply.size();  // The page is read again when there is room [reply-room].
    walk->request.expects_long_reply = true;
  } else {
    walk->slots.add(reply, slots);
    if (walk->slots.ended()) return complete(to.ticket, *offer(walk->slots.reply()));
    walk->begun = true;
  }
  walk->request.to.came_at = view_.now.mono;  // each part has request-timeout-ms
  walks_due_.push_back(to.ticket.client);
}

// ---- replies --------------------------------------------------------------------------------------------------------

void DirectClients::complete(session::Ticket ticket, std::string_view reply) {
  const Walk* const walk = walks_.empty() ? nullptr : walk_of(ticket);
  if (walk == nullptr) return clients_.complete(ticket, reply);
  if (walk->begun && !walk->request.to.reads && reply.starts_with('-')) {  // some slots are changed already
    clients_.complete(ticket, protocol::error_reply(protocol::errors::kOutcomeUnknown));
  } else {
    clients_.complete(ticket, reply);
  }
  if (walk->holds) clients_.release(ticket.client, HoldReason::execution);
  walks_.erase(ticket.client);
}

void DirectClients::refuse(const Request& request, std::string_view why) {
  complete(request.to.ticket, protocol::error_reply(why));
}

void DirectClients::send_back(const Request& request, protocol::ReplyStatus /*status*/) {
  refuse(request, kBetweenChains);
}

void DirectClients::give_up_replies() {
  store_.committer.outbox().give_up_clients(view_.now.mono - view_.request_timeout());
}

void DirectClients::unsettled(Slot /*slot*/, const Destination& to) {
  complete(to.ticket, protocol::error_reply(to.reads ? kUncertain : protocol::errors::kOutcomeUnknown));
}

void DirectClients::resumed(const Destination& to) { requests_.execution_ended(to); }

Micros DirectClients::wants_runs_from() const { return clients_.slow_log().wants_runs_from(); }

// When SLOWLOG takes all commands, the session adds those for which it has not held the client.
void DirectClients::ran(const Destination& to, const protocol::RanLong& run) {
  if (wants_runs_from() > 0 || clients_.is_held(to.ticket.client, HoldReason::execution))
    clients_.slow_log().add_run(to.ticket, run, {});
}

void DirectClients::undone(Slot /*slot*/, const Destination& to, std::optional<Slot> wanted) {
  if (!requests_.execution_undone(to, wanted)) undone_at_once_ = Undone{wanted};
}

}  // namespace chainring::node
