// A simulated server that follows a router by PSYNC, and keeps the keys in an engine of its own. After a broken link it
// asks to continue. It speaks either as a standby, which takes any router, or as a Redis, which keeps to the first one.
//
// Thread-safety: none. The world and the hosts are not owned and outlive it. Units: the world's time.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "protocol/wire/log_messages.h"
#include "tests/sim/backups/restored_backup.h"
#include "tests/sim/hosts.h"

namespace chainring::sim {

class FollowerClient final : public Process {
 public:
  // Adds a host and starts a follower on it. The world owns the follower.
  [[nodiscard]] static FollowerClient& add_to(World& world, const Hosts& hosts, bool speaks_cuts);
  FollowerClient(World& world, const Hosts& hosts, Transport& transport, bool speaks_cuts)
      : world_(world), hosts_(hosts), transport_(transport), speaks_cuts_(speaks_cuts) {}

  // It is called after the snapshot and after each segment. The data then has all records below the cut, which is 0 for
  // a Redis.
  std::function<void(protocol::Cut)> on_state;

  // It dials again at this time.
  void hang_up(Micros until);
  [[nodiscard]] RestoredBackup* data() { return data_ ? &*data_ : nullptr; }
  [[nodiscard]] bool speaks_cuts() const { return speaks_cuts_; }
  [[nodiscard]] size_t full_copies() const { return full_copies_; }
  [[nodiscard]] size_t segments() const { return segments_; }
  [[nodiscard]] size_t commands() const { return commands_; }
  [[nodiscard]] const std::string& fault() const { return fault_; }  // the first one in the stream

  [[nodiscard]] Status start(Now) override { return {}; }
  void turn(Now now, std::span<const NetEvent> events) override;
  [[nodiscard]] Micros next_wake() const override { return kNever; }
  void request_stop(Now) override {}
  [[nodiscard]] bool finished() const override { return false; }
  [[nodiscard]] Status outcome() const override { return {}; }

 private:
  enum class Phase : uint8_t { reply, snapshot, commands };

  void keep_alive();
  void send(const Operation::Command& command);
  // Each returns whether it has taken something from received_.
  [[nodiscard]] bool read_reply();
  [[nodiscard]] bool read_snapshot();
  [[nodiscard]] bool read_command();
  void apply_transaction();
  void acknowledge();

  World& world_;
  const Hosts& hosts_;
  Transport& transport_;
  const bool speaks_cuts_;
  HostId host_ = 0;
  ConnId conn_ = kNoConn;
  Micros dial_at_ = 0;
  Micros heard_at_ = 0;
  Phase phase_ = Phase::reply;
  std::string received_;
  std::string offered_name_;  // with the snapshot that is on its way
  uint64_t offered_position_ = 0;
  std::optional<RestoredBackup> data_;
  std::string name_ = "?";
  uint64_t position_ = 0;  // a cut or an offset
  uint64_t unapplied_bytes_ = 0;
  std::optional<std::vector<Operation::Command>> transaction_;
  size_t full_copies_ = 0, segments_ = 0, commands_ = 0;
  std::string fault_;
};

}  // namespace chainring::sim
