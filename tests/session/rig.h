// Clients without a network: a fake transport below them, a fake role above them, and a clock that the test moves.
#pragma once

#include <algorithm>
#include <functional>
#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "base/settings/settings.h"
#include "base/world/process.h"
#include "protocol/wire/transaction.h"
#include "session/clients.h"
#include "session/quarantine/quarantine.h"
#include "tests/support/fake_transport.h"
#include "tests/support/listed_log.h"

namespace chainring::session {

// A role that answers each request at once with its last argument, or leaves it for the test to answer. It answers a
// transaction by the array of those. It notes the transaction's databases and marks in `transactions`.
class FakeBackend final : public Backend {
 public:
  struct Seen {
    Ticket ticket;
    std::vector<std::string> args;
    std::string bytes;
    int db;
    protocol::RespVersion resp;
  };

  void request(const ClientRequest& request) override;
  [[nodiscard]] CommandPlacement placement(const protocol::CommandSpec& command,
                                           std::span<const std::string_view> args) const override;
  void transaction(const ClientTransaction& transaction) override;
  void client_gone(ClientId client) override { gone.push_back(client); }
  [[nodiscard]] bool must_poll(const protocol::CommandSpec&, std::span<const std::string_view>) const override {
    return polls;
  }
  void stop_waiting(ClientId client) override { stopped.push_back(client); }
  void info(std::string_view section, InfoWriter& out) override;
  void reset_stats() override { ++resets; }
  [[nodiscard]] int64_t replicas(std::span<const Place> written) const override {
    if (reached.empty()) return 2;
    if (written.empty()) return *std::min_element(reached.begin(), reached.end());
    int64_t least = INT64_MAX;
    for (const Place place : written) least = std::min(least, reached.at(place));
    return least;
  }
  [[nodiscard]] std::optional<size_t> complete_logs(std::span<const Place> /*written*/) const override { return logs; }
  std::optional<size_t> logs;

  struct SeenTransaction {
    Ticket ticket;
    Place place;
    bool writes;
    std::vector<std::string> commands;  // each begins with its database
    std::vector<std::string> marks;
  };

  Clients* clients = nullptr;
  bool at_once = true;
  int resets = 0;
  std::vector<int64_t> reached;  // how many members a write reaches, by place: the place of a key is its first digit
  std::function<std::string(const ClientRequest&)> answer;  // instead of the last argument
  std::vector<Seen> seen;
  std::vector<SeenTransaction> transactions;
  std::string transaction_reply;  // instead of the array
  std::vector<ClientId> gone;
  bool polls = true;
  std::vector<ClientId> stopped;
};

// A router that asks no other process, so that the session itself answers INFO, CONFIG SET and the like.
inline constexpr RoleTraits kLoneRouter{.name = "router", .has_pubsub = true};

struct Rig {
  explicit Rig(const RoleTraits& role = kLoneRouter, std::function<Status(const Settings&)> rewrite_config = {});

  ConnId connect();
  // Delivers the bytes and runs a turn. Returns the replies that came.
  std::string send(ConnId conn, std::string_view bytes);
  // The same, for one request of space-separated words.
  std::string ask(ConnId conn, std::string_view words);
  // Runs one turn of the event loop, as a role does it.
  void one_turn();
  // Runs turns until no more are wanted at this time.
  void turn();
  void pass(Micros time);
  [[nodiscard]] bool open(ConnId conn) const { return transport.state(conn) == test::FakeTransport::State::open; }
  void set(Setting id, std::string_view value);

  Settings settings{kRouterRole};
  test::FakeTransport transport;
  SeededRandom random{7};
  ListedLog log;
  FakeBackend backend;
  ProcessFigures figures{
      .rss_bytes = 3 << 20, .system_memory_bytes = int64_t{8} << 30, .cpu_user = 1'500'000, .cpu_system = 250'000};
  Quarantine quarantine;
  Clients clients;
  Now now{.mono = 5 * kMicrosPerSecond, .wall = 1'700'000'000'123};
  std::vector<ConnId> peers;  // connections that became peers
};

// The RESP form of a request.
[[nodiscard]] std::string request(std::string_view words);
[[nodiscard]] std::string request(std::initializer_list<std::string_view> args);
[[nodiscard]] std::string bulk(std::string_view bytes);

}  // namespace chainring::session
