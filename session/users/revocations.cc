#include "session/users/revocations.h"

#include "session/client/admission.h"
#include "session/client/connections.h"
#include "session/users/judge.h"

namespace chainring::session {
namespace {

// Whether the client's user may send this request.
bool may_send(const Client& client, std::span<const std::string_view> args) {
  return !client.login.user->rights().judge(*protocol::find_command(args), args);
}

void doubt_requests(Client& client) { client.login.doubted_below = client.replies.head() + client.replies.pending(); }

}  // namespace

void Revocations::follow(bool needed_password) {
  for (Client* const client : connections_.oldest_first()) {
    if (client->login.is_built_in || client->state.dead || client->login.user == nobody()) continue;
    follow(*client, client->login.authenticated || !needed_password);
  }
}

void Revocations::follow(Client& client, bool was_logged_in) {
  const protocol::UserRef older = client.login.user;
  const protocol::UserRef user = env_.users.users()->find(client.login.name());
  if (user == older) return;
  const bool has_begun_nothing = !was_logged_in || !client.state.asked || client.peer_words != nullptr;
  // A client that came in before the list was known has not passed protected-mode yet.
  const bool is_unchecked = !env_.users.is_known() && !denial(env_, env_.transport.origin(client.conn)).empty();
  if (has_begun_nothing || is_unchecked || env_.is_open_to_all()) return logins_.log_out(client);
  const bool has_asked = client.login.changes_own_user && client.replies.pending() > 0;
  const bool stays = user != nullptr && (has_asked || (user->is_on() && user->accepts(client.login.password_hash)));
  if (!stays && env_.users.is_known()) return shut_out(client, has_asked);
  if (stays) {
    logins_.set_user(client, user);
    logins_.set_authenticated(client, true);
    if (older != nullptr && user->rights().covers(older->rights())) return;
  } else {
    logins_.log_out(client);  // its commands have waited for this list, and one of them may be AUTH
  }
  // While CLIENT TRACKING looks for the client that is to be told, its prefixes cannot be judged.
  const bool begins_tracking = client.awaited && client.awaited->what == Awaited::For::redirect;
  if (begins_tracking && client.login.is_limited) return shut_out(client, false);
  review(client);
}

void Revocations::shut_out(Client& client, bool answers) {
  logins_.set_user(client, nobody());
  doubt_requests(client);
  if (!answers) return connections_.kill(client);
  review(client);
  connections_.close_after_replies(client);
}

void Revocations::follow_settings() {
  const auto begins = [](bool& before, bool now) { return !std::exchange(before, now) && now; };
  const bool demands_tls = begins(demanded_certificates_, env_.settings.demands_client_certificates());
  const bool protects = begins(was_protected_, env_.settings.flag(Setting::protected_mode));
  const bool demands_login = std::exchange(was_open_to_all_, env_.is_open_to_all()) && !env_.is_open_to_all();
  if (!demands_tls && !protects && !demands_login) return;
  for (Client* const client : connections_.oldest_first()) {
    if (client->login.is_built_in || client->state.dead || client->peer_words != nullptr) continue;
    const ConnOrigin origin = env_.transport.origin(client->conn);
    // Protected mode spares those who have logged in as other users, so an operator does not lock themselves out.
    const bool is_concerned = (demands_tls && !origin.is_tls) || client->login.name() == protocol::kDefaultUser;
    // A client that has sent nothing may still begin TLS, and is checked at its first request.
    const bool is_denied = is_concerned && client->state.asked && !denial(env_, origin).empty();
    if (is_denied || (demands_login && env_.password_needed())) turn_away(*client);
  }
}

// The client gets the replies to what it has begun, because it may have changed the setting itself.
void Revocations::turn_away(Client& client) {
  if (client.listens || !blocked_.request_of(client.id).empty()) return connections_.kill(client);
  monitors_.remove(client.id);
  connections_.close_after_replies(client);
  turned_away_.push_back(client.id);
}

void Revocations::review_logins() {
  for (; !turned_away_.empty(); turned_away_.pop_back()) {
    if (Client* const client = connections_.find_alive(turned_away_.back())) connections_.remove_if_done(*client);
  }
  for (const ClientId id : logins_.take_newly_limited()) {
    if (Client* const client = connections_.find_alive(id)) review(*client);
  }
}

// A client that is not told of messages or changes any more would not notice that, so it is closed.
void Revocations::review(Client& client) {
  if (!client.login.is_limited) return;
  doubt_requests(client);
  if (!may_listen(client) || !may_track(client)) return connections_.kill(client);
  const protocol::Rights& rights = client.login.user->rights();
  if (!rights.allows(protocol::command(protocol::CommandId::monitor))) monitors_.remove(client.id);
  const auto is_forbidden = [&](const protocol::CommandSpec& command, std::span<const std::string_view> args) {
    return rights.judge(command, args).has_value();
  };
  // While the client awaits a reply, its EXEC has begun.
  if (client.transaction.open() && !client.awaited && client.transaction.any_command(is_forbidden)) {
    client.transaction.fail();
  }
  const std::vector<std::string_view> blocking = blocked_.request_of(client.id);
  if (blocking.empty()) return;
  if (const auto denial = rights.judge(*protocol::find_command(blocking), blocking)) {
    blocked_.unblock(client.id, denial->error(client.login.name()));
  }
}

bool Revocations::may_listen(const Client& client) const {
  constexpr std::pair<Subscriptions::Kind, std::string_view> kCommands[] = {
      {Subscriptions::Kind::channel, "SUBSCRIBE"},
      {Subscriptions::Kind::pattern, "PSUBSCRIBE"},
      {Subscriptions::Kind::shard, "SSUBSCRIBE"}};
  for (const auto& [kind, command] : kCommands) {
    for (const protocol::Listened* const listened : subscriptions_.names(client.id, kind)) {
      if (!may_send(client, std::array<std::string_view, 2>{command, listened->name()})) return false;
    }
  }
  return true;
}

bool Revocations::may_track(const Client& client) const {
  const Tracking::Mode* const mode = tracking_.mode(client.id);
  if (mode == nullptr) return true;
  std::vector<std::string_view> args = {"CLIENT", "TRACKING", "ON"};
  if (mode->broadcasts) args.emplace_back("BCAST");
  for (const protocol::Listened* const prefix : subscriptions_.names(client.id, Subscriptions::Kind::prefix))
    args.insert(args.end(), {"PREFIX", prefix->name()});
  return may_send(client, args);
}

}  // namespace chainring::session
