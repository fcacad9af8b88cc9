#include "session/clients.h"

#include "session/client/limits.h"
#include "session/client/read_ahead.h"
#include "session/client/reply_room.h"
#include "session/client/room.h"
#include "session/commands/commands.h"
#include "session/commands/debug_commands.h"
#include "session/commands/transactions.h"
#include "session/outage/availability.h"
#include "session/users/judge.h"
#include "session/users/revocations.h"

namespace chainring::session {
namespace {

// One revocation may close thousands of clients at every node. Closing them in one turn would cost the nodes their
// leases.
constexpr size_t kClosesPerTurnMax = 128;
// A client that only closes its sending side does so right behind its last request [abandoned-reads].
constexpr Micros kHalfCloseWithin = 20 * kMicrosPerMilli;

// Whether the client waits for something that it must not get once it is gone. A client that has timed out during a
// pause may have repeated its request elsewhere.
bool must_stay_connected(const Client& client) {
  const bool gets_export = client.last_command != nullptr && client.last_command->id == protocol::CommandId::sync;
  return gets_export || client.holds.has(HoldReason::blocked) || client.holds.has(HoldReason::pause) ||
         client.holds.has(HoldReason::login);
}

}  // namespace

Clients::Clients(Settings& settings, Transport& transport, Random& random, Log& log, Backend& backend,
                 const Quarantine& quarantine, RoleFacts facts)
    : env_{settings, transport, log, backend, now_, facts.role, users_, quarantine},
      random_(random),
      facts_(std::move(facts)),
      port_(static_cast<uint16_t>(settings.number(Setting::port))),
      latency_events_(std::make_unique<LatencyEvents>(env_)),
      connections_(std::make_unique<Connections>(env_, *latency_events_, facts_.client_ids_from)),
      limits_(std::make_unique<Limits>(env_, *connections_)),
      room_(std::make_unique<Room>(env_, *connections_)),
      reply_room_(std::make_unique<ReplyRoom>(env_, *connections_, *room_)),
      read_ahead_(std::make_unique<ReadAhead>(env_, *connections_, *room_)),
      logins_(std::make_unique<Logins>(env_, *connections_)),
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

}  // namespace chainring::session
