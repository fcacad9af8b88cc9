// The limits on clients, as Redis has them: output and query buffers, memory of all clients together, idle time. And
// the end of them all.
#include <algorithm>
#include <utility>
#include <vector>

#include "base/text.h"
#include "session/client/limits.h"
#include "session/session.h"

namespace chainring::session {
namespace {

// The memory of a client beside its buffers, its entries in tables included.
constexpr size_t kClientBytes = 1024;
static_assert(sizeof(Client) <= kClientBytes);
constexpr Micros kUnadmittedTimeout = kMicrosPerSecond;
constexpr Micros kFullFor = kMicrosPerSecond;  // a process that has refused a client counts as full for so long
constexpr Micros kCheckInterval = kMicrosPerSecond;
// The delay after the second failed login of a client. It doubles with each further one, up to 10 s.
constexpr Micros kLoginDelay = 10 * kMicrosPerMilli;
constexpr uint32_t kLoginDelayDoublingsMax = 10;
// A smaller maxmemory-clients would close every client, even the one that connects to raise it. Redis has the same
// lower bound.
constexpr size_t kClientMemoryLimitMin = size_t{128} * 1024;

}  // namespace

std::string_view Session::too_many_clients() const {
  return speaks_cluster() ? "ERR max number of clients + cluster connections reached"
                          : "ERR max number of clients reached";
}

void Session::note_turned_away() {
  ++counters_.rejected_connections;
  full_until_ = now_.mono + kFullFor;
}

Status Session::health(Now now) const {
  const int64_t clients_max = settings_.number(Setting::maxclients);
  if (admitted_ < static_cast<size_t>(clients_max) && now.mono >= full_until_) return {};
  return {ErrorCode::resource_exhausted,
          concat(admitted_, " clients are connected, and maxclients is ", clients_max, ": further ones are refused")};
}

protocol::RequestLimits Session::request_limits(bool authenticated) const {
  if (!authenticated) return protocol::kUnauthenticatedLimits;
  protocol::RequestLimits limits;
  limits.bulk_bytes_max = static_cast<uint64_t>(settings_.number(Setting::proto_max_bulk_len));
  limits.request_bytes_max = static_cast<uint64_t>(settings_.number(Setting::client_query_buffer_limit));
  return limits;
}

bool Session::must_log_in(const Client& client) const { return !client.authenticated && password_needed(); }

void Session::close_before_login(Client& client, std::string_view why) {
  log_.stranger_warning(concat("closed client ", client.id, " at ", transport_.peer_name(client.conn),
                               ": it has not logged in, and ", why));
  ++counters_.login_closed;
  kill(client);
}

void Session::note_failed_login(Client& client) {
  ++counters_.failed_logins;
  const uint32_t failures_before = client.failed_logins++;
  if (failures_before == 0) return;
  const uint32_t doublings = std::min(failures_before - 1, kLoginDelayDoublingsMax);
  login_delays_.emplace(now_.mono + (kLoginDelay << doublings), client.id);
  hold(client, HoldReason::login);
}

void Session::end_login_delays() {
  while (!login_delays_.empty() && login_delays_.begin()->first <= now_.mono) {
    Client* client = find(login_delays_.begin()->second);
    login_delays_.erase(login_delays_.begin());
    if (client != nullptr) release(*client, HoldReason::login);
  }
}

void Session::close_for_its_query(Client& client) {
  if (must_log_in(client)) return close_before_login(client, "its request is too long");
  log_.stranger_warning(concat("closed client ", client.id, " at ", transport_.peer_name(client.conn),
                               ": its request is longer than client-query-buffer-limit"));
  ++counters_.query_limit_closed;
  kill(client);
}

// ---- replies that are not read --------------------------------------------------------------------------------------

// The figure that is known without asking the Transport is never too small, so most calls do not ask.
void Session::check_output(Client& client) {
  const bool listens = subscriptions_.any(client.id);
  const OutputLimit& limit = settings_.output_limit(listens ? ClientClass::pubsub : ClientClass::normal);
  const auto waiting = [&client] { return client.output_bytes + client.replies.waiting_bytes(); };
  const auto reaches = [&](uint64_t bound) { return bound > 0 && waiting() >= bound; };
  output_peak_.see(waiting(), now_.mono);
  if (must_log_in(client) && reaches(kOutputBeforeLoginMax)) {
    client.output_bytes = transport_.unsent(client.conn);
    if (reaches(kOutputBeforeLoginMax) && !client.dead) return close_before_login(client, "does not read its replies");
  }
  if (reaches(limit.hard_bytes) || reaches(limit.soft_bytes) || reaches(kOutputBytesSoftMax)) {
    client.output_bytes = transport_.unsent(client.conn);
  }
  const bool over_soft = reaches(limit.soft_bytes);
  if (!over_soft) {
    client.over_soft_since = kNever;
  } else if (client.over_soft_since == kNever) {
    client.over_soft_since = now_.mono;
  }
  const bool too_long = over_soft && now_.mono - client.over_soft_since > limit.soft_seconds * kMicrosPerSecond;
  if (client.dead || !(too_long || reaches(limit.hard_bytes))) return;
  log_.stranger_warning(concat("closed client ", client.id, " at ", transport_.peer_name(client.conn), ": it left ",
                               waiting(), " bytes of replies unread, beyond client-output-buffer-limit"));
  ++counters_.output_limit_closed;
  kill(client);
}

// ---- the memory of all clients --------------------------------------------------------------------------------------

size_t Session::memory_of(const Client& client) const {
  return kClientBytes + transport_.input(client.conn).size() + transport_.unsent(client.conn) +
         client.replies.waiting_bytes() + client.transaction.bytes();
}

size_t Session::client_memory() const {
  size_t bytes = 0;
  for (const auto& [id, client] : by_id_) bytes += memory_of(*client);
  return bytes;
}

void Session::account(Client& client) {
  const size_t bytes = memory_of(client);
  client_bytes_ += bytes - client.counted_bytes;
  client.counted_bytes = bytes;
}

void Session::add_memory(Client& client, size_t bytes) {
  client.counted_bytes += bytes;
  client_bytes_ += bytes;
}

size_t Session::client_memory_limit() const {
  const int64_t limit = settings_.number(Setting::maxmemory_clients);
  const int64_t bytes = limit < 0 ? settings_.number(Setting::maxmemory) / 100 * -limit : limit;
  return bytes == 0 ? 0 : std::max(static_cast<size_t>(bytes), kClientMemoryLimitMin);
}

// Closes the biggest clients first, until the others fit. The count is never too small: it still contains output that
// has left since the last check. So the exact figures are needed only when the count is over the limit.
void Session::evict_clients() {
  const size_t limit = client_memory_limit();
  if (limit == 0 || client_bytes_ <= limit) return;
  std::vector<Client*> evictable;
  for (const auto& [id, client] : by_id_) {
    account(*client);
    if (client->dead) client_bytes_ -= std::exchange(client->counted_bytes, 0);
    if (!client->no_evict && !client->dead) evictable.push_back(client);
  }
  std::sort(evictable.begin(), evictable.end(), [](const Client* a, const Client* b) {
    return std::pair(a->counted_bytes, a->id) > std::pair(b->counted_bytes, b->id);
  });
  for (Client* client : evictable) {
    if (client_bytes_ <= limit) return;
    log_.stranger_warning(concat("closed client ", client->id, " at ", transport_.peer_name(client->conn), ": it used ",
                                 client->counted_bytes,
                                 " bytes, and all clients together more than maxmemory-clients"));
    ++counters_.evicted_clients;
    client_bytes_ -= std::exchange(client->counted_bytes, 0);
    kill(*client);
  }
}

// ---- time -----------------------------------------------------------------------------------------------------------

bool Session::clients_need_checks() const {
  if (by_id_.empty()) return false;
  return by_id_.size() > admitted_ || password_needed() || settings_.number(Setting::timeout) > 0 ||
         settings_.output_limit(ClientClass::normal).soft_bytes > 0 || subscriptions_.clients() > 0;
}

void Session::check_clients() {
  check_at_ = now_.mono + kCheckInterval;
  const Micros timeout = settings_.number(Setting::timeout) * kMicrosPerSecond;
  for (const auto& [id, client] : by_id_) {
    if (client->over_soft_since != kNever) check_output(*client);
    const bool unadmitted = !client->admitted && (!client->asked || client->peer_words != nullptr);
    if (must_log_in(*client) && now_.mono >= client->login_by) {
      close_before_login(*client, "its time for that is over");
      continue;
    }
    const bool waits = client->replies.pending() > 0 || client->holds.has(HoldReason::pause) || subscriptions_.any(id);
    const bool idle = timeout > 0 && !waits && now_.mono - client->active_at > timeout;
    if (idle) ++counters_.idle_closed;
    if (idle || (unadmitted && now_.mono - client->created_at >= kUnadmittedTimeout)) kill(*client);
  }
}

// ---- the end of the process -----------------------------------------------------------------------------------------

void Session::close_all() {
  for (Client* client : clients()) {
    transport_.close_after_flush(client->conn);
    forget(*client);
  }
}

// What has come is executed and answered, as if every client had closed its sending side behind it.
void Session::wind_up() {
  if (now_.mono >= end_by_) {
    end_by_ = kNever;
    return close_all();
  }
  if (std::exchange(winding_up_, true)) return;
  for (Client* client : clients()) {
    transport_.set_reading(client->conn, false);
    if (client->holds.has(HoldReason::pause)) {  // what CLIENT PAUSE holds back has not begun
      close_after_replies(*client);
      remove_if_done(*client);
    } else if (!client->stalled) {
      static_cast<void>(serve(*client));
    }
  }
}

}  // namespace chainring::session
