#include "session/client/limits.h"

#include "base/settings/client_state.h"
#include "session/client/connections.h"

namespace chainring::session {
namespace {

// Connections that may stay beyond maxclients until their first request shows whether they are peers. So a full table
// of clients does not cut the cluster's own links.
constexpr size_t kUnadmittedMax = 128;
constexpr Micros kUnadmittedTimeout = kMicrosPerSecond;
constexpr Micros kFullFor = kMicrosPerSecond;  // a process that has refused a client counts as full for so long
constexpr Micros kCheckInterval = kMicrosPerSecond;
// A smaller maxmemory-clients would close every client, even the one that connects to raise it. Redis has the same
// lower bound.
constexpr size_t kClientMemoryLimitMin = size_t{128} * 1024;
// The memory of an idle connection in all layers, and what TLS adds to it.
constexpr size_t kConnectionBytes = 2048, kTlsConnectionBytes = size_t{16} * 1024;

}  // namespace

bool Limits::offers_tls() const { return !env_.settings.text(Setting::tls_cert_file).empty(); }

size_t Limits::clients_max() const {
  const size_t bytes_max = connections_bytes(env_.settings.memory_budget());
  const size_t free = bytes_max - std::min(bytes_max, admitted_ * kConnectionBytes + with_tls_ * kTlsConnectionBytes);
  const size_t fitting = admitted_ + free / (kConnectionBytes + (offers_tls() ? kTlsConnectionBytes : 0));
  return std::min(static_cast<size_t>(env_.settings.number(Setting::maxclients)), fitting);
}

void Limits::count_as_tls(Client& client, bool is_tls) {
  if (std::exchange(client.state.counts_as_tls, is_tls)) --with_tls_;
  if (is_tls) ++with_tls_;
}

Client* Limits::accept(ConnId conn) {
  if (connections_.by_id().size() >= clients_max() + kUnadmittedMax || env_.transport.is_surplus(conn)) {
    const std::string_view error = turn_away();
    if (std::string* out = env_.transport.output(conn)) append_text(*out, '-', error, "\r\n");
    env_.transport.close_after_flush(conn);
    return nullptr;
  }
  Client& client = connections_.add(conn);
  client.state.admitted = admitted_ < clients_max();
  if (client.state.admitted) ++admitted_;
  count_as_tls(client, client.state.admitted && offers_tls());
  return &client;
}

bool Limits::admit(Client& client) {
  if (client.state.admitted || admitted_ < clients_max()) {
    if (!std::exchange(client.state.admitted, true)) ++admitted_;
    count_as_tls(client, env_.transport.origin(client.conn).is_tls);
    return true;
  }
  connections_.close_after_replies(client);
  connections_.answer_error(client, turn_away());
  return false;
}

void Limits::withdraw(Client& client) {
  if (std::exchange(client.state.admitted, false)) --admitted_;
  count_as_tls(client, false);
}

std::string_view Limits::turn_away() {
  ++connections_.counters().rejected_connections;
  full_until_ = env_.now.mono + kFullFor;
  return env_.role.speaks_cluster ? "ERR max number of clients + cluster connections reached"
                                  : "ERR max number of clients reached";
}

Status Limits::health(Now now) const {
  if (admitted_ < clients_max() && now.mono >= full_until_) return {};
  const bool lacks_memory = std::cmp_less(clients_max(), env_.settings.number(Setting::maxclients));
  return {ErrorCode::resource_exhausted, concat(admitted_, " clients are connected, and ",
                                                lacks_memory ? "the memory has room for " : "maxclients is ",
                                                clients_max(), ": further ones are refused")};
}

void Limits::close_for_its_query(Client& client) {
  if (connections_.must_log_in(client)) return connections_.close_before_login(client, "its request is too long");
  env_.log.stranger_warning(concat("closed client ", client.id, " at ", env_.transport.peer_name(client.conn),
                                   ": its request is longer than client-query-buffer-limit"));
  ++connections_.counters().query_limit_closed;
  connections_.kill(client);
}

bool Limits::has_too_much_memory() const { return connections_.counted_memory() > memory_max_; }

// Closes the biggest clients first, until the others fit. The count is never too small: it still contains output that
// has left since the last check. So the exact figures are needed only when the count is over the limit.
void Limits::evict_clients() {
  const int64_t set = env_.settings.number(Setting::maxmemory_clients);
  const MemoryBudget& budget = env_.settings.memory_budget();
  const int64_t asked = set < 0 ? budget.data / 100 * -set : set;
  const int64_t bytes = asked == 0 ? MemoryBudget::kUnlimited : asked;
  const size_t limit = std::max(static_cast<size_t>(bytes), kClientMemoryLimitMin);
  memory_max_ = limit;
  if (!has_too_much_memory()) return;
  std::vector<Client*> evictable;
  for (const auto& [id, client] : connections_.by_id()) {
    connections_.account(*client);
    if (client->state.dead) connections_.discount(*client);
    if (!client->options.no_evict && !client->state.dead) evictable.push_back(client);
  }
  const auto own = [](const Client* one) { return one->memory.counted_bytes + one->messages.own_bytes; };
  const auto used_by = [&](const Client* one) { return std::max(own(one), connections_.unread_bytes(*one)); };
  std::ranges::sort(evictable, std::greater(), [&](const Client* one) { return std::pair(used_by(one), one->id); });
  // Stored messages are freed only when their readers are gone. So the clients with fewer of them wait for the next
  // call.
  size_t bytes_min = 0;
  for (Client* client : evictable) {
    if (connections_.counted_memory() <= limit || used_by(client) < bytes_min) return;
    if (bytes_min == 0 && used_by(client) > own(client)) bytes_min = used_by(client) / 8 * 7;
    env_.log.stranger_warning(concat("closed client ", client->id, " at ", env_.transport.peer_name(client->conn),
                                     ": it used ", used_by(client),
                                     " bytes, and the total of all clients exceeded maxmemory-clients"));
    ++connections_.counters().evicted_clients;
    connections_.discount(*client);
    connections_.kill(*client);
  }
}

Micros Limits::next_tick(bool any_subscribers) const {
  if (connections_.by_id().empty()) return kNever;
  const bool checks = connections_.by_id().size() > admitted_ || env_.password_needed() ||
                      env_.settings.number(Setting::timeout) > 0 ||
                      env_.settings.output_limit(ClientClass::normal).soft_bytes > 0 || any_subscribers;
  return checks ? check_at_ : kNever;
}

void Limits::check_timeouts() {
  if (env_.now.mono < check_at_) return;
  check_at_ = env_.now.mono + kCheckInterval;
  const Micros timeout = env_.settings.number(Setting::timeout) * kMicrosPerSecond;
  for (const auto& [id, client] : connections_.by_id()) {
    if (client->memory.over_soft_since != kNever) connections_.check_output(*client);
    const bool unadmitted = !client->state.admitted && (!client->state.asked || client->peer_words != nullptr);
    if (connections_.must_log_in(*client) && env_.now.mono >= client->login.deadline) {
      connections_.close_before_login(*client, "the time limit for AUTH has passed");
      continue;
    }
    const bool waits = client->replies.pending() > 0 || client->holds.has(HoldReason::pause) ||
                       client->holds.has(HoldReason::room) || client->listens;
    const bool idle = timeout > 0 && !waits && env_.now.mono - client->active_at > timeout;
    if (idle) ++connections_.counters().idle_closed;
    if (idle || (unadmitted && env_.now.mono - client->created_at >= kUnadmittedTimeout)) connections_.kill(*client);
  }
}

}  // namespace chainring::session
