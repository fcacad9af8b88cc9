#include "session/client/logins.h"

#include "base/text.h"
#include "peer/secret.h"
#include "session/client/admission.h"
#include "session/client/connections.h"

namespace chainring::session {
namespace {

constexpr std::array kPasswordSettings = {Setting::requirepass, Setting::requirepass_previous};
constexpr Micros kLoginTimeout = 60 * kMicrosPerSecond;
// The delay after the second failed login of a client. It doubles with each further one, up to 10 s.
constexpr Micros kLoginDelay = 10 * kMicrosPerMilli;
constexpr uint32_t kLoginDelayDoublingsMax = 10;

}  // namespace

bool Logins::is_requirepass(std::string_view password) const {
  bool fits = false;
  for (const Setting setting : kPasswordSettings) {
    const std::string_view known = env_.settings.text(setting);
    fits |= peer::secrets_equal(known, password) && !known.empty();
  }
  return fits;
}

protocol::UserRef Logins::user_named(std::string_view name) const {
  if (protocol::UserRef user = env_.users.users()->find(name); user != nullptr || name != kDefaultUser) return user;
  std::string line = concat("user ", kDefaultUser, " on", env_.default_is_closed() ? "" : " nopass");
  for (const Setting setting : kPasswordSettings) {
    const std::string_view password = env_.settings.text(setting);
    if (!password.empty()) append_text(line, " #", protocol::hash_password(password));
  }
  if (line != implied_default_.line) {
    Result<protocol::User> user = protocol::User::parse(concat(line, " ~* &* +@all"));
    ASSERT(user.ok(), "these rules are valid");
    implied_default_ = {std::move(line), std::make_shared<const protocol::User>(*std::move(user))};
  }
  return implied_default_.user;
}

bool Logins::log_in(Client& client, std::string_view name, std::string_view password) {
  protocol::UserRef user = env_.users.users()->find(name);
  std::string hash = protocol::hash_password(password);
  const bool is_default = name == kDefaultUser;
  const bool fits = user != nullptr ? user->is_on() && user->accepts(hash) : is_default && is_requirepass(password);
  const bool is_kept_out = is_default && !denial(env_, env_.transport.origin(client.conn)).empty();
  if (is_kept_out || (!fits && (!is_default || env_.password_needed()))) {
    note_failure(client);
    return false;
  }
  client.login.is_built_in = false;
  client.login.password_hash = std::move(hash);
  set_user(client, std::move(user));
  set_authenticated(client, true);
  if (client.login.is_limited) newly_limited_.push_back(client.id);
  return true;
}

void Logins::log_in_built_in(Client& client) const {
  client.login.is_built_in = true;
  set_user(client, nullptr);
  set_authenticated(client, true);
}

// `default` may have lost its password since the client came in, and protected-mode then keeps strangers from it.
void Logins::log_out(Client& client) const {
  const bool is_served = client.state.asked && client.peer_words == nullptr;
  if (is_served && !denial(env_, env_.transport.origin(client.conn)).empty()) connections_.kill(client);
  client.login.is_built_in = false;
  client.login.password_hash.clear();
  set_user(client, env_.users.default_user());
  set_authenticated(client, !env_.password_needed());
}

void Logins::set_user(Client& client, protocol::UserRef user) const {
  client.login.is_limited = user != nullptr && !user->rights().is_unlimited() && !env_.is_open_to_all();
  client.login.user = std::move(user);
}

bool Logins::is_built_in(ClientId client) const {
  const Client* const found = connections_.find(client);
  return found != nullptr && found->login.is_built_in;
}

void Logins::set_authenticated(Client& client, bool authenticated) const {
  client.login.authenticated = authenticated;
  if (authenticated) {
    client.login.failures = 0;
    client.login.deadline = kNever;
  } else if (client.login.deadline == kNever) {
    client.login.deadline = env_.now.mono + kLoginTimeout;
  }
  protocol::RequestLimits limits;
  limits.bulk_bytes_max = static_cast<uint64_t>(env_.settings.number(Setting::proto_max_bulk_len));
  limits.request_bytes_max = static_cast<uint64_t>(env_.settings.number(Setting::client_query_buffer_limit));
  const bool is_limited = connections_.must_log_in(client) || env_.role.is_sentinel;
  client.parser.set_limits(is_limited ? protocol::kUnauthenticatedLimits : limits);
}

void Logins::note_failure(Client& client) {
  ++connections_.counters().failed_logins;
  const uint32_t failures_before = client.login.failures++;
  if (failures_before == 0) return;
  const uint32_t doublings = std::min(failures_before - 1, kLoginDelayDoublingsMax);
  delays_.emplace(env_.now.mono + (kLoginDelay << doublings), client.id);
  connections_.hold(client, HoldReason::login);
}

void Logins::tick() {
  while (!delays_.empty() && delays_.begin()->first <= env_.now.mono) {
    Client* client = connections_.find(delays_.begin()->second);
    delays_.erase(delays_.begin());
    if (client != nullptr) connections_.release(*client, HoldReason::login);
  }
}

}  // namespace chainring::session
