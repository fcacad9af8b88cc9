// CLIENT PAUSE, of this process and of all [shared-settings]: which requests wait, and until when.
//
// Thread-safety: none. What the constructor gets is not owned and outlives it.
#pragma once

#include <algorithm>

#include "protocol/wire/messages.h"
#include "session/client/backend.h"

namespace chainring::session {

struct PauseRequest {
  Millis length = 0;
  bool all = true;  // false: only writes wait
};

// `args`: of CLIENT PAUSE. An error is the text for the client.
[[nodiscard]] Result<PauseRequest> parse_pause(std::span<const std::string_view> args);

class Pauses {
 public:
  Pauses(const Environment& env, Connections& connections) : env_(env), connections_(connections) {}

  void pause(const PauseRequest& asked);
  void unpause();
  // Between these two calls, the writes of clients with `state.leaving` wait [sentinel-drain].
  void pause_leaving() { stopping_ |= kLeavingWrites; }
  void unpause_leaving();
  // From now on, blocking pops wait and never run [jobs-drain].
  void pause_pops() { stopping_ |= kPops; }
  [[nodiscard]] static bool is_blocking_pop(const protocol::CommandSpec& command) {
    return command.has(protocol::kBlocking) && command.has(protocol::kWrite) && !command.has(protocol::kLockCommand);
  }
  void apply(const protocol::Shared& shared);
  [[nodiscard]] bool any() const { return (own_.until | shared_.until | stopping_) != 0; }
  // Whether the request has to wait now.
  [[nodiscard]] bool holds(const Client& client, const protocol::CommandSpec& command,
                           std::span<const std::string_view> args) const {
    return any() && holds_during_pause(client, command, args);
  }
  // Whether CLIENT PAUSE WRITE would hold the command back.
  [[nodiscard]] bool counts_as_write(const protocol::CommandSpec& command,
                                     std::span<const std::string_view> args) const;
  [[nodiscard]] bool holds_writes() const { return env_.now.mono < std::max(own_.until, shared_.until); }
  // Whether an import keeps keys from expiring [import-holds-expiry].
  [[nodiscard]] bool holds_expiry() const { return holds_expiry_; }
  // Grows when the pause of all is ended early, and when a change was missed that may have done so.
  [[nodiscard]] uint64_t interruptions() const { return interruptions_; }
  void tick();
  [[nodiscard]] Micros next_tick() const;

 private:
  static constexpr int64_t kLeavingWrites = 1, kPops = 2;

  struct Pause {
    Micros until = 0;  // monotonic; 0: there is none
    bool all = false;  // false: only writes wait
  };

  [[nodiscard]] bool holds_during_pause(const Client& client, const protocol::CommandSpec& command,
                                        std::span<const std::string_view> args) const;
  void resume_postponed();

  const Environment env_;
  Connections& connections_;
  Pause own_, shared_;
  int64_t stopping_ = 0;   // what a graceful shutdown holds back: kLeavingWrites and kPops
  uint64_t revision_ = 0;  // of what is shared, without scripts
  uint64_t interruptions_ = 0;
  bool holds_expiry_ = false;
  std::vector<std::string> readers_;  // see protocol::Shared
};

}  // namespace chainring::session
