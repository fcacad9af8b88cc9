#include "session/clients.h"

#include <utility>

#include "session/commands/commands.h"
#include "session/session.h"
#include "session/session_metrics.h"

namespace chainring::session {

struct Clients::State {
  Session session;
};

Clients::Clients(Settings& settings, Transport& transport, Random& random, Log& log, Backend& backend, RoleFacts facts)
    : state_(new State{Session(settings, transport, random, log, backend, std::move(facts))}) {}

Clients::~Clients() = default;

void Clients::accepted(ConnId conn, Now now) { state_->session.accepted(conn, now); }
bool Clients::owns(ConnId conn) const { return state_->session.owns(conn); }
Clients::Outcome Clients::on_event(const NetEvent& event, Now now) { return state_->session.on_event(event, now); }
std::span<const std::string> Clients::peer_args() const { return state_->session.peer_args(); }
std::string* Clients::reply_output(Ticket ticket) { return state_->session.reply_output(ticket); }
void Clients::complete_in_output(Ticket ticket, std::string& out, size_t begin) {
  state_->session.complete_in_output(ticket, out, begin);
}
void Clients::complete(Ticket ticket, std::string_view reply) { state_->session.complete(ticket, reply); }

void Clients::push(ClientId client, std::string_view bytes) { state_->session.push(client, bytes); }
bool Clients::has(ClientId client) const { return state_->session.has(client); }
bool Clients::try_again(ClientId client) { return state_->session.try_again(client); }
std::optional<protocol::Listeners> Clients::take_listener_changes() { return state_->session.take_listener_changes(); }
protocol::Listeners Clients::listeners() const { return state_->session.subscriptions().all(); }
void Clients::listeners_known(uint64_t version) { state_->session.listeners_known(version); }
int64_t Clients::deliver(const protocol::Published& published) { return state_->session.deliver(published); }
void Clients::note_slow(Ticket ticket, std::span<const std::string_view> args, Micros duration,
                        std::string_view server) {
  state_->session.note_slow(ticket, args, duration, server);
}
void Clients::note_event(std::string_view event, std::string_view of, Micros duration) {
  state_->session.note_event(event, of, duration);
}
void Clients::invalidate(const protocol::Invalidated& invalidated) { state_->session.invalidate(invalidated); }
void Clients::script_ran(Ticket ticket, const protocol::ScriptRan& ran) { state_->session.script_ran(ticket, ran); }
void Clients::distrust(Ticket ticket) { state_->session.tracking().distrust(ticket.client, ticket.position); }
void Clients::forget_keys(const std::function<bool(std::string_view key)>& gone) { state_->session.forget_keys(gone); }
size_t Clients::tracked_keys() const { return state_->session.tracking().keys(); }
bool Clients::is_next(Ticket ticket) const { return state_->session.is_next(ticket); }
void Clients::flush(Now now) { state_->session.flush(now); }
Micros Clients::next_tick() const { return state_->session.next_tick(); }
void Clients::hold(ClientId client, HoldReason reason) {
  if (Client* const found = state_->session.find(client)) state_->session.hold(*found, reason);
}
void Clients::release(ClientId client, HoldReason reason) {
  if (Client* const found = state_->session.find(client)) state_->session.release(*found, reason);
}
bool Clients::is_held(ClientId client, HoldReason reason) const {
  const Client* const found = state_->session.find(client);
  return found != nullptr && found->holds.has(reason);
}
void Clients::close_all() { state_->session.close_all(); }
void Clients::end_by(Micros latest) { state_->session.end_by(latest); }
size_t Clients::count() const { return state_->session.client_count(); }
Status Clients::health(Now now) const { return state_->session.health(now); }
const ProcessFigures* Clients::figures() const { return state_->session.facts().figures; }
void Clients::begin_turn(Now now) { state_->session.begin_turn(now); }
void Clients::metrics(Now now, MetricsWriter& out) const { write_metrics(state_->session, now, out); }
void Clients::set_port(uint16_t port) { state_->session.set_port(port); }

std::string Clients::run(ClientId caller, std::span<const std::string_view> args, protocol::RespVersion resp) {
  return state_->session.run_for(caller, args, resp);
}

void Clients::keep_monitored(bool keep) { state_->session.keep_monitored(keep); }
SettingForAll Clients::set_for_all(std::span<const std::string_view> args) {
  return split_setting(state_->session, args);
}
void Clients::follow(const protocol::Shared& said) { state_->session.follow(said); }
bool Clients::pause_holds(const protocol::CommandSpec& command, std::span<const std::string_view> args) const {
  return state_->session.pause_holds(command, args);
}
std::vector<protocol::Redirected> Clients::take_redirected() { return state_->session.take_redirected(); }
bool Clients::tell_redirected(const protocol::Redirected& redirected) {
  return state_->session.tell_redirected(redirected);
}
void Clients::redirect_is_broken(const protocol::Redirected& redirected) {
  state_->session.redirect_is_broken(redirected.reader, redirected.told);
}
std::string Clients::take_monitored() { return state_->session.take_monitored(); }
void Clients::show_monitored(std::string_view lines) { state_->session.show_monitored(lines); }
bool Clients::any_monitors() const { return state_->session.any_monitors(); }
bool Clients::shows_commands() const { return state_->session.shows_commands(); }

}  // namespace chainring::session
