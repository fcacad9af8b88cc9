// The sentinel-port, on which a router says that it is a Sentinel and serves no data.
//
// Its clients have a session of their own. So they share no channels with the clients of the data port, and
// maxclients applies to each port separately.
//
// Thread-safety: none. What the constructor gets by reference is not owned and outlives it.
#pragma once

#include "router/sentinel/sentinel.h"

namespace chainring::router {

class SentinelPort final : private session::Backend {
 public:
  SentinelPort(Sentinel& sentinel, const session::Quarantine& quarantine, Settings& settings, Transport& transport,
               Random& random, Log& log);

  // Does nothing without the setting.
  [[nodiscard]] Status listen();
  // Whether a new connection came to this port.
  [[nodiscard]] bool has_accepted(ConnId conn) const;
  // Call it at the end of each turn, before Sentinel::tick().
  void flush(Now now);

  [[nodiscard]] session::Clients& clients() { return clients_; }
  [[nodiscard]] const session::Clients& clients() const { return clients_; }

 private:
  // ---- session::Backend. Only the commands of protocol::runs_on_sentinel_port() get here.
  void request(const session::ClientRequest& request) override;
  [[nodiscard]] session::CommandPlacement placement(const protocol::CommandSpec& command,
                                                    std::span<const std::string_view> args) const override;
  void transaction(const session::ClientTransaction& transaction) override;
  void client_gone(session::ClientId /*client*/) override {}
  void info(std::string_view /*section*/, session::InfoWriter& /*out*/) override {}
  [[nodiscard]] int64_t replicas(std::span<const session::Place> /*written*/) const override { return 0; }

  [[nodiscard]] std::string describe(const session::ClientRequest& request) const;  // the text of INFO

  Sentinel& sentinel_;
  session::Clients clients_;
  uint16_t port_ = 0;  // 0: it does not listen
};

}  // namespace chainring::router
