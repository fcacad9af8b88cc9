#include "session/client/logins.h"

#include "peer/secret.h"
#include "session/client/connections.h"

namespace chainring::session {
namespace {

constexpr Micros kLoginTimeout = 60 * kMicrosPerSecond;
// The delay after the second failed login of a client. It doubles with each further one, up to 10 s.
constexpr Micros kLoginDelay = 10 * kMicrosPerMilli;
constexpr uint32_t kLoginDelayDoublingsMax = 10;

}  // namespace

bool Logins::log_in(Client& client, std::string_view user, std::string_view password) {
  const std::string_view previous = env_.settings.text(Setting::requirepass_previous);
  const bool is_previous = peer::secrets_equal(previous, password) && !previous.empty();
  const bool is_known = peer::secrets_equal(env_.settings.text(Setting::requirepass), password) || is_previous;
  const bool fits = user == kDefaultUser && (is_known || !env_.password_needed());
  fits ? set_authenticated(client, true) : note_failure(client);
  return fits;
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
