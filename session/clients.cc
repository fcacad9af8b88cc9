#include "session/clients.h"

#include <algorithm>

#include "base/release.h"
#include "protocol/command/backup.h"
#include "protocol/command/sentinel.h"
#include "protocol/command/version_gate.h"
#include "protocol/users/script_refusals.h"
#include "protocol/wire/frame.h"
#include "protocol/wire/joint_read.h"
#include "session/client/admission.h"
#include "session/client/blocked_clients.h"
#include "session/client/handshakes.h"
#include "session/client/limits.h"
#include "session/client/read_ahead.h"
#include "session/client/reply_room.h"
#include "session/client/room.h"
#include "session/commands/commands.h"
#include "session/commands/debug_commands.h"
#include "session/commands/transactions.h"
#include "session/diagnostics/flush_log.h"
#include "session/outage/availability.h"
#include "session/quarantine/quarantine.h"
#include "session/settings/pause.h"
#include "session/settings/setting_overrides.h"
#include "session/users/judge.h"
#include "session/users/revocations.h"
#include "session/users/user_changes.h"

namespace chainring::session {
namespace {

using protocol::CommandId;
using protocol::CommandSpec;
using protocol::RequestParser;

// One revocation may close thousands of clients at every node. Closing them in one turn would cost the nodes their
// leases.
constexpr size_t kClosesPerTurnMax = 128;
// A client that only closes its sending side does so right behind its last request [abandoned-reads].
constexpr Micros kHalfCloseWithin = 20 * kMicrosPerMilli;
constexpr size_t kKeptScratchBytesMax = 1024 * 1024;

// Whether the client waits for something that it must not get once it is gone. A client that has timed out during a
// pause may have repeated its request elsewhere.
bool must_stay_connected(const Client& client) {
  const bool gets_export = client.last_command != nullptr && client.last_command->id == protocol::CommandId::sync;
  return gets_export || client.holds.has(HoldReason::blocked) || client.holds.has(HoldReason::pause) ||
         client.holds.has(HoldReason::login);
}

// Whether this is a request that a web page can make a browser send to a port that does not speak HTTP.
bool is_http(std::string_view name) {
  return equals_ignoring_case(name, "post") || equals_ignoring_case(name, "host:");
}

// Whether the command runs at once, even after MULTI.
bool acts_at_once(CommandId id) {
  return id == CommandId::exec || id == CommandId::discard || id == CommandId::multi || id == CommandId::watch ||
         id == CommandId::quit || id == CommandId::reset;
}

// Whether a router involves other processes in a command that the session would otherwise answer by itself.
bool concerns_whole_cluster(const CommandSpec& command) {
  return command.has(protocol::kAllNodes | protocol::kAllRouters | protocol::kSetsForAll) ||
         protocol::is_backup(command.id) || protocol::is_sentinel_query(command.id);
}

// Whether the role's Backend answers the command, even if the session has a handler for it.
bool goes_to_backend(const RoleTraits& role, const CommandSpec& command) {
  if (!role.is_sentinel) return role.fronts_cluster && concerns_whole_cluster(command);
  return command.id == CommandId::info || command.id == CommandId::role || protocol::is_sentinel_query(command.id);
}

// The Backend writes the SLOWLOG entry if it forwards the request, or if it holds the client while it works on it.
bool backend_logs_slow(const RoleTraits& role, const Client& client) {
  return role.fronts_cluster || (client.holds.any() && !client.awaited);
}

bool asks_to_wait_for_lock(const CommandSpec& command, std::span<const std::string_view> args) {
  if (command.id != CommandId::lock_acquire || args.size() <= static_cast<size_t>(-command.arity)) return false;
  const Result<protocol::LockCall> call = protocol::parse_lock_call(command, args);
  return call.ok() && call->wait > 0;
}

// [joint-order]
[[gnu::noinline]] bool waits_for_order(Backend& backend, Client& client, const ParsedRequest& request) {
  if (client.replies.pending() > 0) return backend.waits_for_order(client, request);
  client.state.awaits_snapshots = false;
  return false;
}

// Whether the requests are all `bytes` of the input, and have at most one run of writes. That run would have to wait
// for the reads before it in any case [read-after-commit].
bool is_last_round(std::span<const ParsedRequest> requests, size_t bytes) {
  size_t runs = 0;
  bool wrote = false;
  for (const ParsedRequest& request : requests) {
    const bool writes = request.command != nullptr && protocol::may_write(*request.command);
    if (!std::exchange(wrote, writes) && writes) ++runs;
    bytes -= request.bytes.size();
  }
  return bytes == 0 && runs <= 1;
}

// [link-line]. The window bounds the number of short requests.
bool is_heavy(const Client& client, const ParsedRequest& request) {
  constexpr size_t kShortBytesMax = 512;
  const size_t bytes = request.bytes.size();
  return bytes > kShortBytesMax && bytes * (client.replies.pending() + 1) > Window::kLightBytesMax;
}

// [abandoned-reads]. The output of this client is discarded.
[[gnu::noinline]] void skip_read(Connections& connections, Client& client) { connections.answer(client, "$-1\r\n"); }

// The reply to a long ECHO or PING is the end of its request, which the output can share [short-turns]. This is empty
// for any other request.
std::string_view echoed_part(const Client& client, const ParsedRequest& request) {
  if (request.args.size() != 2 || request.args[1].size() <= kCopiedBytesMax) return {};  // so it is no inline command
  const bool gets_array = client.listens && client.options.resp == protocol::RespVersion::resp2;
  if (request.command->id != CommandId::echo && (request.command->id != CommandId::ping || gets_array)) return {};
  return request.bytes.substr(request.bytes.find('$', request.bytes.find('$') + 1));
}

HandlerTable make_table() {
  HandlerTable table{};
  add_acl_commands(table);
  add_debug_commands(table);
  add_observing_commands(table);
  add_connection_commands(table);
  add_client_commands(table);
  add_tracking_commands(table);
  add_server_commands(table);
  add_transaction_commands(table);
  return table;
}

// [always-woken]
bool is_routine_for(const Transaction& transaction, const CommandSpec& command) {
  if (command.id != CommandId::exec) return command.id == CommandId::multi || protocol::is_routine(command);
  return transaction.open() && transaction.is_routine();
}

}  // namespace

Handler find_handler(protocol::CommandId id) {
  static const HandlerTable table = make_table();
  return table[static_cast<size_t>(id)];
}

Clients::Clients(Settings& settings, Transport& transport, Random& random, Log& log, Backend& backend,
                 const Quarantine& quarantine, RoleFacts facts)
    : env_{settings, transport, log, backend, now_, facts.role, users_, quarantine},
      facts_(std::move(facts)),
      port_(static_cast<uint16_t>(settings.number(Setting::port))),
      latency_events_(std::make_unique<LatencyEvents>(env_)),
      connections_(std::make_unique<Connections>(env_, *latency_events_, facts_.client_ids_from)),
      limits_(std::make_unique<Limits>(env_, *connections_)),
      room_(std::make_unique<Room>(env_, *connections_)),
      reply_room_(std::make_unique<ReplyRoom>(env_, *connections_, *room_)),
      read_ahead_(std::make_unique<ReadAhead>(env_, *connections_, *room_)),
      logins_(std::make_unique<Logins>(env_, *connections_)),
      handshakes_(std::make_unique<Handshakes>(env_, *connections_, *limits_, *logins_, random)),
      refusal_log_(
          std::make_unique<RefusalLog>(env_, *connections_, facts_.client_ids_from,
                                       [this](const Client& client) { return describe_client(*this, client); })),
      judge_(std::make_unique<Judge>(env_, *connections_, *logins_, *refusal_log_)),
      monitors_(std::make_unique<Monitors>(env_, *connections_)),
      slow_log_(std::make_unique<SlowLog>(env_, *connections_, facts_.client_ids_from)),
      subscriptions_(std::make_unique<Subscriptions>(env_, *connections_)),
      tracking_(std::make_unique<Tracking>(settings, *connections_, *subscriptions_)),
      blocked_(std::make_unique<BlockedClients>(env_, *connections_)),
      availability_(std::make_unique<Availability>(env_, *blocked_, *subscriptions_, *tracking_)),
      revocations_(std::make_unique<Revocations>(env_, *connections_, *logins_, *monitors_, *subscriptions_, *tracking_,
                                                 *blocked_)),
      pauses_(std::make_unique<Pauses>(env_, *connections_)),
      overrides_(std::make_unique<SettingOverrides>()),
      sleepers_(std::make_unique<Sleepers>(env_, *connections_)),
      transactions_(std::make_unique<Transactions>(
          env_, *connections_, *tracking_,
          [this](const Client& client, auto args) { return run(client.id, args, client.options.resp); })),
      statistics_(std::make_unique<PortStatistics>(*this)) {
  room_->follow_settings();
  // Without a peer secret there are no users to wait for [secret-first].
  if (settings.text(Setting::peer_secret).empty()) users_.note_leader();
  if (facts_.take_config_setter) facts_.take_config_setter([this](auto pairs) { set_own_settings(pairs); });
}

Clients::~Clients() = default;

// ---- connections ------------------------------------------------------------------------------------------------

bool Clients::owns(ConnId conn) const { return count() != 0 && connections_->on(conn) != nullptr; }
bool Clients::has(ClientId client) const { return connections_->find(client) != nullptr; }
std::string Clients::address_of(ClientId client) const {
  const Client* const found = connections_->find(client);
  return found == nullptr ? std::string() : env_.transport.peer_name(found->conn);
}
std::string_view Clients::guard_of(ClientId client) const {
  const Client* const found = connections_->find(client);
  return found == nullptr ? std::string_view() : found->options.guard();
}
std::span<const std::string> Clients::peer_args() const { return handshakes_->peer_args(); }
size_t Clients::count() const { return connections_->by_id().size(); }
size_t Clients::waiting_for_room() const { return room_->waiting(); }
size_t Clients::bytes_in_flight() const {
  size_t bytes = connections_->client_memory();
  for (const auto& [id, client] : connections_->by_id()) bytes += client->window.request_bytes();
  return bytes;
}

void Clients::accepted(ConnId conn, Now now) {
  now_ = now;
  is_unusual_ = true;
  if (Client* const client = limits_->accept(conn)) logins_->log_out(*client);
}

Clients::Outcome Clients::on_event(const NetEvent& event, Now now) {
  now_ = now;
  Client* const found = connections_->on(event.conn);
  if (found == nullptr) return Outcome::handled;
  Client& client = *found;
  const Micros last_active_at = std::exchange(client.active_at, now.mono);
  is_unusual_ |= event.kind != NetEvent::Kind::input || client.state.watched_for_end;
  auto outcome = Outcome::handled;
  switch (event.kind) {
    case NetEvent::Kind::input:
      if (client.state.stalled && !room_->discard_refused(client) && !client.state.watched_for_end &&
          !client.state.leaving && !read_ahead_->on_input(client))
        env_.transport.set_reading(client.conn, false);
      if (client.state.watched_for_end) blocked_->watch_for_end(client);
      if (!client.state.stalled) outcome = serve(client);
      break;
    case NetEvent::Kind::ended:
      client.state.ended = true;
      client.state.has_timed_out = now.mono > std::max(last_active_at, client.resumed_at) + kHalfCloseWithin;
      connections_->note_departure(client);
      if (client.state.watched_for_end) connections_->kill(client);
      room_->discard_refused(client);
      if (!client.state.stalled) outcome = serve(client);
      break;
    case NetEvent::Kind::broken:  // [sent-requests-run]
      client.state.broken = true;
      connections_->note_departure(client);
      if (must_stay_connected(client)) connections_->kill(client);
      break;
    case NetEvent::Kind::drained:
      connections_->on_drained(client);
      break;
    case NetEvent::Kind::closed:
      forget(client);
      break;
    case NetEvent::Kind::accepted:
    case NetEvent::Kind::connected:
      break;
  }
  if (Client* const dead = connections_->close_next_dead()) forget(*dead);
  return outcome;
}

void Clients::forget(Client& client) {
  const ClientId id = client.id;
  is_unusual_ = true;
  limits_->withdraw(client);
  monitors_->remove(id);
  blocked_->forget(id);
  room_->forget(id);
  tracking_->stop(client);
  subscriptions_->requests().forget(client);
  connections_->erase(client);
  env_.backend.client_gone(id);
}

void Clients::close_all() {
  for (Client* client : connections_->oldest_first()) {
    env_.transport.close_after_flush(client->conn);
    forget(*client);
  }
}

// What has come is executed and answered, as if every client had closed its sending side behind it.
void Clients::wind_up() {
  if (now_.mono >= end_by_) {
    end_by_ = kNever;
    return close_all();
  }
  if (std::exchange(winding_up_, true)) return;
  for (Client* client : connections_->oldest_first()) {
    env_.transport.set_reading(client->conn, false);
    if (client->holds.has(HoldReason::pause)) {  // what CLIENT PAUSE holds back has not begun
      connections_->close_after_replies(*client);
      connections_->remove_if_done(*client);
    } else if (!client->state.stalled) {
      static_cast<void>(serve(*client));
    }
  }
}

// ---- holds and turns ------------------------------------------------------------------------------------------------

void Clients::hold(ClientId client, HoldReason reason) {
  if (Client* const found = connections_->find(client)) connections_->hold(*found, reason);
}

void Clients::release(ClientId client, HoldReason reason) {
  if (Client* const found = connections_->find(client)) connections_->release(*found, reason);
}

bool Clients::is_held(ClientId client, HoldReason reason) const {
  const Client* const found = connections_->find(client);
  return found != nullptr && found->holds.has(reason);
}

void Clients::set_queued(ClientId client, bool queued) {
  if (Client* const found = connections_->find(client)) found->state.queued = queued;
}

// Clients that have used up their share of the last turn go on at the end of this one, after the others.
void Clients::begin_turn(Now now) {
  now_ = now;
  connections_->counters().longest_turn = std::max(connections_->counters().longest_turn, now.worked);
  if (now.worked >= kMicrosPerMilli) latency_events_->note("execution", {}, now.worked);
  ++turn_;
  turn_line_.begin_turn();
}

// Returns false for a peer in its handshake, because only on_event() can hand its connection to the role.
[[gnu::noinline]] bool Clients::wait_for_turn(Client& client) {
  if (client.peer_words != nullptr) return false;
  if (!client.state.asked) client.state.waited_for_room = true;  // so it cannot become a peer any more
  connections_->hold(client, HoldReason::turn);
  turn_line_.join(client.id);
  return true;
}

void Clients::resume(Client& client) {
  if (client.state.dead || client.state.closing || client.holds.any()) return;
  client.state.stalled = false;
  client.resumed_at = now_.mono;
  const Outcome outcome = serve(client);
  ASSERT(outcome == Outcome::handled, "no peer is held back");
  if (client.state.stalled || client.state.dead) return;
  if (client.replies.pending() == 0) connections_->end_delay(client);
  if (!client.state.closing) env_.transport.set_reading(client.conn, true);
}

// A pipeline that is called may find the turn used up. It keeps its call until it has had a turn [short-backlog].
void Clients::resume_all() {
  const bool calls_pipelines = turn_line_.has_passed_mark();
  if (calls_pipelines) connections_->call_pipelines();
  for (const ClientId id : connections_->take_resuming()) {
    Client* client = connections_->find(id);
    if (client == nullptr) continue;
    is_unusual_ |= client->awaited.has_value();
    if (client->replies.is_cut_off()) blocked_->unblock(id);  // nobody would get what its blocking command takes
    while (!client->state.dead && client->awaited && client->awaited->reply) transactions_->continue_exec(*client);
    client->state.resuming = false;
    resume(*client);
  }
  if (calls_pipelines && turn_line_.is_used_up()) turn_line_.set_mark();
  turn_line_.call([this](ClientId id) {
    Client* const client = connections_->find(id);
    if (client != nullptr && client->holds.remove(HoldReason::turn)) resume(*client);
  });
}

void Clients::flush(Now now) {
  now_ = now;
  connections_->recent().sample(connections_->counters(), now.mono);
  statistics_->tick(now.mono);
  pauses_->tick();
  logins_->tick();
  judge_->tick();
  if (end_by_ != kNever) wind_up();
  if (winding_up_) {  // for all that wait the time is up
    for (const Client* client : connections_->oldest_first()) blocked_->unblock(client->id);
  }
  is_unusual_ |= blocked_->next_tick() <= now.mono;
  blocked_->tick(pauses_->holds_writes());
  is_unusual_ |= tracking_->next_tick() <= now.mono;
  tracking_->tick();
  sleepers_->tick(*slow_log_);
  room_->follow_settings();
  room_->tick();
  read_ahead_->tick();
  if (subscriptions_->requests().has_work()) {
    is_unusual_ = true;
    subscriptions_->requests().work();
  }
  resume_all();
  revocations_->review_logins();
  is_unusual_ |= connections_->messages().tick();
  limits_->check_timeouts();
  limits_->evict_clients();
  for (size_t closed = 0; closed < kClosesPerTurnMax; ++closed) {
    Client* const dead = connections_->close_next_dead();
    if (dead == nullptr) break;
    forget(*dead);
  }
}

bool Clients::has_work() const {
  return !turn_line_.empty() || limits_->has_too_much_memory() || room_->is_tight() ||
         connections_->messages().next_tick() != kNever || subscriptions_->requests().has_work() ||
         connections_->next_tick() != kNever;
}

Micros Clients::next_tick() const {
  if (subscriptions_->requests().has_work()) return 0;
  if (!turn_line_.empty() || (end_by_ != kNever && !winding_up_)) return 0;
  return std::min({connections_->next_tick(), limits_->next_tick(subscriptions_->clients() > 0), pauses_->next_tick(),
                   logins_->next_tick(), judge_->next_tick(), blocked_->next_tick(), sleepers_->next_tick(),
                   statistics_->next_tick(), room_->next_tick(), read_ahead_->next_tick(), end_by_,
                   connections_->messages().next_tick(), tracking_->next_tick()});
}

// ---- parsing, checking and executing requests -----------------------------------------------------------------------

// Returns the requests at the front of `input`: a batch, or else one, or none.
std::span<const ParsedRequest> Clients::parse(Client& client, std::string_view input) {
  running_.request = nullptr;
  batch_.clear();
  for (std::string_view rest = input; client.login.authenticated && !rest.empty();) {  // others have lower limits
    if (!batch_.add(rest, client.options.db)) break;
  }
  if (!batch_.requests().empty()) {
    if (env_.quarantine.empty()) env_.backend.look_ahead(batch_.requests());  // they have not been looked up yet
    return batch_.requests();
  }
  if (input.empty()) client.parser.next();  // a connection that has failed has lost the part that was parsed
  const RequestParser::State state = client.parser.parse(input);
  if (state == RequestParser::State::ready) {
    const auto args = client.parser.args();
    unbatched_ = {input.substr(0, client.parser.size()), args, args.empty() ? nullptr : protocol::find_command(args)};
    return {&unbatched_, 1};
  }
  if (state == RequestParser::State::need_more) {
    if (client.state.ended || winding_up_) connections_->close_after_replies(client);
  } else if (client.parser.too_big()) {
    limits_->close_for_its_query(client);
  } else {
    connections_->close_after_replies(client);
    connections_->answer_error(client, concat("ERR ", client.parser.error()));
  }
  return {};
}

// [read-after-commit]. REQUIRES: the Backend has found the slot and the hash of the first request.
bool Clients::waits_for_commit(const Client& client, std::span<const ParsedRequest> requests, size_t bytes) {
  const ParsedRequest& next = requests.front();
  return env_.backend.reads_after_commit(client.id, next.slot) && protocol::reads_jointly(*next.command) &&
         !client.transaction.open() && !tracking_->tracks(client.id) && is_last_round(requests, bytes);
}

Clients::Outcome Clients::serve(Client& client) {
  const std::string_view input = env_.transport.input(client.conn);
  connections_->recent().input_buffer.see(input.size(), now_.mono);
  client.memory.output_bytes = env_.transport.unsent(client.conn);
  const size_t older_output = client.state.output_delayed ? 0 : client.memory.output_bytes;
  client.share.begin(turn_);
  if (turn_line_.is_used_up() && client.state.asked) client.share.use_up();  // [clients-yield]
  running_.transaction = &client.transaction;
  const Activity activity(running_);
  auto verdict = Verdict::executed;
  size_t taken = 0;
  size_t words = 0;
  std::span<const ParsedRequest> parsed;  // the next requests; those of a held client are parsed again
  while (verdict == Verdict::executed) {
    if (!client.state.stalled) connections_->hold_for_backlog(client);
    if (client.state.dead || client.state.closing || client.state.stalled) break;
    if (taken == input.size() && !client.state.ended && !winding_up_) break;
    if (client.share.used_up() && taken < input.size() && wait_for_turn(client)) break;
    if (parsed.empty() || !client.login.authenticated) {
      parsed = parse(client, input.substr(taken));
      if (parsed.empty()) break;
      if (connections_->hold_in_overload(client, parsed.size())) {
        client.parser.next();
        break;
      }
    }
    const ParsedRequest& request = parsed.front();
    if (client.replies.pending() > 0 && request.key_hash && waits_for_commit(client, parsed, input.size() - taken)) {
      connections_->hold_for_commit(client, older_output);
      client.parser.next();
      break;
    }
    parsed = parsed.subspan(1);
    const size_t size = request.bytes.size();
    client.share.add_request(size);
    words += request.args.size() + 1;
    blame(request);
    if (!request.args.empty()) verdict = execute(client, request);
    client.parser.next();
    if (verdict != Verdict::postponed) taken += size;
  }
  running_.request = nullptr;
  turn_line_.spend(words * TurnLine::kWordBytes + client.share.bytes());
  connections_->counters().net_input_bytes += taken;
  if (taken > 0) env_.transport.consume(client.conn, taken);
  if (const size_t pending = client.replies.pending(); pending > 0)
    client.window.add_requests(taken, client.replies.head() + pending);
  connections_->account(client);
  if ((taken != input.size() || !Room::is_negligible(client, taken)) && room_->is_limited() && verdict != Verdict::peer)
    room_->after_serving(client, taken > 0);
  connections_->remove_if_done(client);
  if (verdict != Verdict::peer) return Outcome::handled;
  env_.transport.allow_half_close(client.conn, false);
  forget(client);
  return Outcome::became_peer;
}

[[gnu::noinline]] Clients::Verdict Clients::shake_hands(Client& client, std::span<const std::string_view> args) {
  return handshakes_->take(client, args, port_) ? Verdict::peer : Verdict::executed;
}

// Decides at a client's first request whether it is served. Otherwise it is told why not, and closed.
[[gnu::noinline]] bool Clients::is_admitted(Client& client) {
  const std::string_view error = denial(env_, env_.transport.origin(client.conn));
  if (error.empty()) return limits_->admit(client);
  connections_->close_after_replies(client);
  connections_->answer_error(client, error);
  return false;
}

// WAIT counts the members that the earlier writes have reached. A login must not change the user of earlier requests,
// which may be judged again.
bool Clients::follows_earlier_requests(const Client& client, const CommandSpec& command) const {
  if (command.has(protocol::kPlain)) return false;
  if (command.id == CommandId::wait || command.id == CommandId::waitaof || command.id == CommandId::client_no_touch)
    return !client.transaction.open();
  if (command.id == CommandId::reset && connections_->marks().of(client.id) != 0) return true;
  return command.has(protocol::kNoAuth) && users_.is_in_use();
}

// Returns nothing if the request may run now.
std::optional<Clients::Verdict> Clients::screen(Client& client, const ParsedRequest& request) {
  const CommandSpec* const command = request.command;
  const auto args = request.args;
  if (client.peer_words != nullptr) return shake_hands(client, args);
  if (!client.state.asked) {
    if (const std::optional<Verdict> verdict = screen_first(client, request)) return verdict;
  }
  if (!env_.quarantine.empty() && refuse_quarantined(client, request)) return Verdict::executed;
  if (const Refused why = why_refused(env_, client, command, args.size()); why != Refused::no)
    return refuse(client, request, refusal_text(why, command, args));
  if (const ClusterVersion& version = env_.transport.version(); version.is_behind()) [[unlikely]] {
    const std::string_view name = protocol::new_name_in(version.release(), *command, args);
    if (!name.empty()) return refuse(client, request, protocol::needs_finished_upgrade(name));
  }
  if (!judge_->allows_all(client)) {
    if (const std::optional<Verdict> verdict = check_rights(client, request)) return verdict;
  }
  if (pauses_->any()) [[unlikely]] {
    if (const std::optional<Verdict> verdict = screen_restricted(client, request)) return verdict;
  }
  const bool concerns_snapshots =
      client.state.awaits_snapshots || (!request.is_placed && command->has(protocol::kReadonly));
  if (concerns_snapshots && waits_for_order(env_.backend, client, request)) return postpone(client, HoldReason::order);
  const bool would_overtake = client.state.queued && !env_.backend.may_follow(client, request);
  if ((would_overtake || follows_earlier_requests(client, *command)) && client.replies.pending() > 0)
    return postpone(client, HoldReason::order);
  if (room_->is_tight() && !room_->admits(client)) return Verdict::postponed;
  if (is_heavy(client, request)) return screen_heavy(client, request);
  return std::nullopt;
}

// Only its first request shows whether a connection is a peer's, which must not wait behind clients.
[[gnu::noinline]] std::optional<Clients::Verdict> Clients::screen_first(Client& client, const ParsedRequest& request) {
  client.state.asked = is_unusual_ = true;
  if (request.command != nullptr && request.command->id == CommandId::peer && !client.state.waited_for_room)
    return shake_hands(client, request.args);
  if (!is_admitted(client)) return Verdict::executed;
  if (turn_line_.is_used_up() && wait_for_turn(client)) return Verdict::postponed;
  return std::nullopt;
}

// [router-crash-once]. A client that has not logged in runs nothing, and must not learn what others have sent.
[[gnu::noinline]] bool Clients::refuse_quarantined(Client& client, const ParsedRequest& request) {
  if (connections_->must_log_in(client) || !env_.quarantine.has_command(running_.command())) return false;
  const Quarantine::Entry* const crash = env_.quarantine.find(running_.digest());
  if (crash == nullptr) return false;
  const CommandId id = request.command->id;
  client.transaction.fail();
  if (id == CommandId::watch) client.transaction.lose_watch();
  if (id == CommandId::exec) client.transaction = {};
  client.options.skip_this = std::exchange(client.options.skip_next, false);
  ++connections_->counters().rejected[static_cast<size_t>(id)];
  connections_->answer_error(client, env_.quarantine.refusal(*crash));
  return true;
}

[[gnu::noinline]] std::optional<Clients::Verdict> Clients::screen_heavy(Client& client, const ParsedRequest& request) {
  if (const size_t args = request.args.size(); args > RequestBatch::kArgsMax) {
    const protocol::RequestSize size{request.bytes.size(), protocol::parsed_bytes(*request.command, args), args};
    const std::string error = protocol::size_refusal(size, env_.settings.memory_budget().clients);
    if (!error.empty()) return refuse(client, request, error);
  }
  if (!env_.backend.admits_heavy(client, request)) return Verdict::postponed;
  return std::nullopt;
}

// As in Redis, a replica refuses a write before a pause can hold it.
[[gnu::noinline]] std::optional<Clients::Verdict> Clients::screen_restricted(Client& client,
                                                                             const ParsedRequest& request) {
  const std::string_view error = pauses_->refusal(client, *request.command);
  if (!error.empty()) return refuse(client, request, std::string(error));
  if (pauses_->holds(client, *request.command, request.args)) return postpone(client, HoldReason::pause);
  return std::nullopt;
}

[[gnu::noinline]] std::optional<Clients::Verdict> Clients::check_rights(Client& client, const ParsedRequest& request) {
  if (judge_->hold_back(client, *request.command, request.args)) return Verdict::postponed;
  client.last_command = request.command;  // ACL LOG shows it
  const std::string error = judge_->refusal(client, *request.command, request.args);
  if (error.empty()) return std::nullopt;
  return refuse(client, request, error);
}

[[gnu::noinline]] Clients::Verdict Clients::postpone(Client& client, HoldReason reason) {
  connections_->hold(client, reason);
  if (client.state.broken && reason == HoldReason::pause) connections_->close_after_replies(client);
  return Verdict::postponed;
}

[[gnu::noinline]] Clients::Verdict Clients::refuse(Client& client, const ParsedRequest& request,
                                                   const std::string& error) {
  const CommandSpec* const command = request.command;
  if (command == nullptr && is_http(request.args[0])) {
    env_.log.stranger_warning(
        concat("closed ", env_.transport.peer_name(client.conn),
               ": it sent an HTTP request to the Redis port, possibly a cross-protocol attack from a web page"));
    connections_->kill(client);
    return Verdict::executed;
  }
  client.options.skip_this = std::exchange(client.options.skip_next, false);
  if (command != nullptr) ++connections_->counters().rejected[static_cast<size_t>(command->id)];
  connections_->answer_error(client, Transactions::fail(client, command, error));
  return Verdict::executed;
}

[[gnu::flatten]] Clients::Verdict Clients::execute(Client& client, const ParsedRequest& request) {
  if (const std::optional<Verdict> verdict = screen(client, request)) {
    is_unusual_ = true;
    return *verdict;
  }
  const CommandSpec& command = *request.command;
  client.options.skip_this = std::exchange(client.options.skip_next, false);
  client.last_command = &command;
  if (!client.transaction.open()) client.login.changes_own_user = false;
  Connections& connections = *connections_;
  ++connections.counters().commands;
  ++connections.counters().calls[static_cast<size_t>(command.id)];
  connections.set_running(command.id);
  if (command.has(protocol::kPlain) && request.bytes[0] == '*' && !client.transaction.open() && !monitors_->active()) {
    hand_over(client, request, request.bytes);
    if (!backend_logs_slow(env_.role, client)) slow_log_->note_answered_at_once(client.id, request.args);
  } else {
    const uint64_t before = connections.message_cost();
    dispatch(client, request);
    if (connections.message_cost() != before) spend(client, connections.message_cost() - before);  // [fan-out-yields]
  }
  connections.set_running(CommandId::count_);
  return Verdict::executed;
}

// Counts the work that the size of a request does not show [clients-yield].
void Clients::spend_on(Client& client, const CommandSpec& command) {
  // Reports weigh more here than in the limit of a transaction, because waiting for a turn refuses nothing.
  constexpr size_t kReportWeight = 8;
  const Transaction& queued = client.transaction;
  if (command.id == CommandId::exec)
    return spend(client,
                 kReportWeight * queued.own_cost() + queued.count() * TurnLine::kWordBytes + queued.parsed_bytes());
  // The rest is spent once for all that share the reply, by spend_on_all_slots().
  if (env_.role.fronts_cluster && TurnLine::is_shared(command)) return spend(client, TurnLine::kReportBytes);
  const bool asks_all_slots =
      (command.has(protocol::kAllNodes) && command.id != CommandId::info) || protocol::covers_keyspace(command);
  spend(client,
        kReportWeight * TurnLine::cost_of_report(command, count()) + (asks_all_slots ? TurnLine::kAllSlotsBytes : 0));
}

void Clients::spend_on_all_slots(ClientId id) {
  if (Client* const client = connections_->find(id)) spend(*client, TurnLine::kAllSlotsBytes);
}

void Clients::spend(Client& client, size_t cost) {
  turn_line_.spend(cost);
  if (turn_line_.is_used_up()) client.share.use_up();
}

[[gnu::noinline]] void Clients::dispatch(Client& client, const ParsedRequest& request) {
  const CommandSpec& command = *request.command;
  const auto args = request.args;
  is_unusual_ |= monitors_->active() || !is_routine_for(client.transaction, command);
  if (monitors_->active()) monitors_->show(command, args, client.options.db, env_.transport.peer_name(client.conn));
  if (command.routing == protocol::Routing::session || protocol::covers_keyspace(command)) spend_on(client, command);
  if (command.id == CommandId::exec) return transactions_->exec(client);
  if (protocol::changes_users(command)) return change_users(client, request);
  if (client.transaction.open() && !acts_at_once(command.id)) return transactions_->queue(client, command, args);
  if (!protocol::takes_keys(command) || command.has(protocol::kBlocking))
    tracking_->note_other_command(client.id, command);
  if (changes_subscriptions(command)) {
    subscriptions_->requests().run(client, command, args);
    return slow_log_->note_answered_at_once(client.id, args);
  }
  if (command.id == CommandId::client_tracking) return client_tracking(*this, client, args);
  if (command.id == CommandId::debug && args.size() == 3) {
    if (equals_ignoring_case(args[1], "sleep")) return sleepers_->add(client, args[2]);
    if (equals_ignoring_case(args[1], "object")) {
      return ask_backend(client, {{}, describe_value(args[2]), &protocol::command(CommandId::eval_ro)});
    }
  }
  if (flushes_keys(command)) log_flush(env_, client, command, args, client.options.db);
  const bool gathered = goes_to_backend(env_.role, command);
  const Handler handler = gathered ? nullptr : find_handler(command.id);
  if (handler == nullptr) {
    ask_backend(client, request);
    if (!gathered && backend_logs_slow(env_.role, client)) return;
    return slow_log_->note_answered_at_once(client.id, args);
  }
  scratch_.clear();
  protocol::ReplyWriter reply(scratch_, client.options.resp);
  CommandContext call{*this, client, args, reply};
  const bool is_refused = command.id == CommandId::ping && availability_->is_loading();
  const std::string_view echoed = is_refused ? std::string_view() : echoed_part(client, request);
  if (echoed.empty()) handler(call);
  if (command.id == CommandId::reset) return subscriptions_->requests().answer(client, scratch_);
  connections_->answer(client, echoed.empty() ? scratch_ : echoed);
  if (scratch_.capacity() > kKeptScratchBytesMax) std::string().swap(scratch_);
  slow_log_->note_answered_at_once(client.id, args);
}

void Clients::change_users(Client& client, const ParsedRequest& request) {
  const CommandSpec& command = *request.command;
  const Result<std::vector<std::string>> prepared = prepare_user_change(env_, *logins_, client, command, request.args);
  if (!prepared.ok()) {
    return connections_->answer_error(client,
                                      Transactions::fail(client, &command, std::string(prepared.status().message())));
  }
  const std::vector<std::string_view> args(prepared->begin(), prepared->end());
  if (shuts_out_sender(*logins_, client, command, args)) client.login.changes_own_user = true;
  if (client.transaction.open()) return transactions_->queue(client, command, args);
  ask_backend(client, {{}, args, &command});
}

void Clients::ask_backend(Client& client, const ParsedRequest& request) {
  const CommandSpec& command = *request.command;
  const auto args = request.args;
  std::string_view bytes = request.bytes;
  if (!bytes.starts_with('*')) {
    scratch_.clear();
    protocol::append_request(scratch_, args);
    bytes = scratch_;
  }
  if (command.id == CommandId::watch) return transactions_->watch(client, command, args, bytes);
  const auto blocking = command.has(protocol::kBlocking) ? protocol::parse_blocking(command, args) : std::nullopt;
  const bool is_lock_wait = asks_to_wait_for_lock(command, args);
  // [sent-requests-run] ends here. Nobody would get what this command takes, and later ones may rely on it.
  if (client.state.broken && (blocking || is_lock_wait || command.id == CommandId::sync))
    return connections_->close_after_replies(client);
  if (blocking) return blocked_->block(client, command, args, *blocking);
  if (is_lock_wait) return blocked_->wait_for_lock(client, command, args);
  hand_over(client, request, bytes);
}

void Clients::hand_over(Client& client, const ParsedRequest& request, std::string_view bytes) {
  const CommandSpec& command = *request.command;
  const auto args = request.args;
  if (client.state.broken && command.has(protocol::kReadonly)) [[unlikely]]
    return skip_read(*connections_, client);
  ClientRequest asked = connections_->request_of(client, connections_->open_position(client), command, args, bytes);
  asked.names_client = tracking_->tracks(client.id);
  asked.tracks = asked.names_client && tracking_->track_request(asked.ticket, command, args);
  asked.key_hash = request.key_hash;
  asked.slot = request.slot;
  asked.is_placed = request.is_placed;
  connections_->ask(client, asked);
}

std::string Clients::run(ClientId caller, std::span<const std::string_view> args, protocol::RespVersion resp) {
  const CommandSpec* const command = protocol::find_command(args);
  const Handler handler = command == nullptr ? nullptr : find_handler(command->id);
  ASSERT(handler != nullptr, "it is one of the session's own commands");
  std::string text;
  protocol::ReplyWriter reply(text, resp);
  Client elsewhere(0, kNoConn, now_.mono);
  Client* const here = connections_->find(caller);
  CommandContext call{*this, here == nullptr ? elsewhere : *here, args, reply};
  handler(call);
  return text;
}

// ---- replies --------------------------------------------------------------------------------------------------------

std::string* Clients::reply_output(Ticket ticket) {
  const Client* const client = connections_->find(ticket.client);
  const bool leaves = client != nullptr && !client->state.dead && !client->awaited &&
                      client->replies.is_first(ticket.position) && client->replies.waiting_count() == 0;
  return leaves ? env_.transport.output(client->conn) : nullptr;
}

void Clients::complete_in_output(Ticket ticket, std::string& out, size_t begin) {
  Client& client = *connections_->find(ticket.client);
  const std::string_view reply = std::string_view(out).substr(begin);
  if (tracking_->clients() > 0) return tracking_->complete(client, ticket.position, reply, &out);
  connections_->complete(client, ticket.position, reply, &out);
}

[[gnu::noinline]] void Clients::complete_split(Ticket ticket, const protocol::SplitReply& reply) {
  if (tracking_->tracks(ticket.client) || reply_output(ticket) == nullptr)
    return complete(ticket, *offer(reply.joined()));
  connections_->complete_split(*connections_->find(ticket.client), ticket.position, reply);
}

[[gnu::flatten]] void Clients::complete(Ticket ticket, std::string_view reply) {
  Client* const client = connections_->find_alive(ticket.client);
  if (client == nullptr) return;
  if (client->awaited && client->awaited->position == ticket.position) return complete_awaited(*client, reply);
  if (tracking_->clients() > 0) return tracking_->complete(*client, ticket.position, reply);
  connections_->complete(*client, ticket.position, reply);
}

[[gnu::noinline]] void Clients::complete_awaited(Client& client, std::string_view reply) {
  is_unusual_ = true;
  if (client.awaited->what == Awaited::For::blocking) return blocked_->on_reply(client, reply);
  if (client.awaited->what == Awaited::For::redirect) return tracking_->on_found(client, reply);
  transactions_->on_reply(client, reply);
}

void Clients::push(ClientId client, std::string_view bytes) { connections_->push(client, bytes); }

bool Clients::is_next(Ticket ticket) const {
  const Client* const client = connections_->find(ticket.client);
  return client == nullptr || client->replies.is_first(ticket.position);
}

void Clients::script_ran(Ticket ticket, const protocol::ScriptRan& ran) {
  monitors_->show_script(ran);
  for (const protocol::ScriptRan::Failure& failure : ran.failed) connections_->counters().count_in_script(failure);
  if (!ran.omits_reads) tracking_->script_read(ticket, ran);
  const Client* const client = ran.refused.empty() ? nullptr : connections_->find(ticket.client);
  for (const protocol::ScriptRan::Refusal& refusal : ran.refused) {
    const std::optional<protocol::Denial> denied = protocol::ScriptRefusals::denial_of(refusal);
    if (client != nullptr && denied) refusal_log_->note_in_script(*client, *denied);
  }
}

// ---- settings, users and metrics ------------------------------------------------------------------------------------

void Clients::follow(const protocol::Shared& shared) {
  pauses_->apply(shared);
  pauses_->follow_standby();
  if (overrides_->apply(shared.settings, env_.settings, env_.log)) settings_changed();
  if (statistics_->follow_resets(shared.resets)) reset_statistics();
}

bool Clients::follow(protocol::UserList list) {
  if (list.revision <= users_.list().revision) return false;
  follow(std::make_shared<const protocol::Users>(std::move(list), *users_.users()));
  return true;
}

void Clients::follow(std::shared_ptr<const protocol::Users> users) {
  const bool needed_password = env_.password_needed();
  users_.set(std::move(users));
  revocations_->follow(needed_password);
}

void Clients::set_own_settings(RoleFacts::SettingPairs pairs) {
  for (size_t i = 0; i + 1 < pairs.size(); i += 2) {
    const SettingSpec* const spec = find_setting(pairs[i]);
    ASSERT(spec != nullptr, "another worker has accepted the name");
    if (const Status set = env_.settings.set(spec->id, pairs[i + 1]); !set.ok()) env_.log.warning(set.message());
  }
  overrides_->note_own(pairs, env_.settings);
  settings_changed();
}

void Clients::settings_changed() {
  is_unusual_ = true;
  for (const auto& [id, client] : connections_->by_id()) {
    logins_->set_user(*client, client->login.user);
    logins_->set_authenticated(*client, client->login.authenticated);
  }
  pauses_->follow_standby();
  if (pauses_->any()) blocked_->fail_writers([this](ClientId client) { return pauses_->write_refusal(client); });
  revocations_->follow_settings();
  env_.backend.settings_changed();
  if (facts_.settings_changed) facts_.settings_changed(env_.settings);
}

void Clients::reset_statistics() {
  statistics_->reset();
  env_.backend.reset_stats();
}

void Clients::metrics(Now now, MetricsWriter& out) const {
  out.value(Metric::build_info, 1, {kChainringVersion, env_.role.name, env_.settings.text(Setting::name)});
  out.value(Metric::wire_version, kWireVersion);
  out.seconds(Metric::uptime, now.mono - facts_.started_at);
  out.seconds(Metric::longest_turn, connections_->counters().longest_turn);
  if (facts_.figures != nullptr && facts_.local_node == nullptr) {  // [inside-counts-once]
    out.seconds(Metric::process_cpu, facts_.figures->cpu_user, {"user"});
    out.seconds(Metric::process_cpu, facts_.figures->cpu_system, {"system"});
    out.value(Metric::process_memory, static_cast<uint64_t>(facts_.figures->rss_bytes));
    out.value(Metric::open_files, facts_.figures->open_files);
    out.value(Metric::open_files_max, facts_.figures->open_files_max);
  }
  out.value(Metric::clients, count());
  out.value(Metric::clients_max, static_cast<uint64_t>(env_.settings.number(Setting::maxclients)));
  out.value(Metric::client_memory, connections_->client_memory());
  connections_->counters().write_metrics(out);
}

}  // namespace chainring::session
