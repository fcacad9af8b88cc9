// A simulated client that takes one backup at a time, when a test or a director tells it to.
//
// Thread-safety: none. The world and the hosts are not owned and outlive it. Units: the world's time.
#pragma once

#include <set>
#include <string>

#include "tests/sim/hosts.h"

namespace chainring::sim {

enum class BackupWay : uint8_t {
  sync,           // as redis-cli --rdb does
  retrying_sync,  // as chainring export does: it says `capa retry`, and reconnects after the error code TRYAGAIN
  save,
  bgsave,  // it polls INFO until the file is written
};

struct Backup {
  BackupWay way = BackupWay::sync;
  size_t router = 0;
  Micros began = 0;
  Micros ended = kNever;
  size_t retries = 0;      // that the client has made itself
  std::string error = {};  // empty if the router has reported success
  std::string file = {};
};

class BackupClient final : public Process {
 public:
  // Adds a host and starts a client on it. The world owns the client.
  [[nodiscard]] static BackupClient& add_to(World& world, const Hosts& hosts);
  BackupClient(World& world, const Hosts& hosts, Transport& transport)
      : world_(world), hosts_(hosts), transport_(transport) {}

  void begin(BackupWay way, size_t router);  // REQUIRES: !is_busy()
  void set_reading(bool is_reading);
  [[nodiscard]] bool is_busy() const { return conn_ != kNoConn; }
  [[nodiscard]] const Backup& backup() const { return backup_; }  // the last one that it has begun

  [[nodiscard]] Status start(Now) override { return {}; }
  void turn(Now now, std::span<const NetEvent> events) override;
  [[nodiscard]] Micros next_wake() const override { return poll_at_; }
  void request_stop(Now) override {}
  [[nodiscard]] bool finished() const override { return false; }
  [[nodiscard]] Status outcome() const override { return {}; }

 private:
  void dial();
  void send(std::string_view lines);
  void read_stream(bool is_closed);
  void read_save_reply(Micros now);
  void end(std::string_view error);

  World& world_;
  const Hosts& hosts_;
  Transport& transport_;
  ConnId conn_ = kNoConn;
  Micros poll_at_ = kNever;
  std::set<size_t> left_saves_;  // the routers at which it has lost its connection during a save
  bool asks_again_ = false;      // at poll_at_
  std::string received_;
  Backup backup_;
};

}  // namespace chainring::sim
