// What keeps requests from running for a time. CLIENT PAUSE, of this process or of all [shared-settings], lets them
// wait. A standby refuses writes, and any other cluster refuses those of a follower [standby-state]. One test tells
// that none of this applies.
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
  void pause_leaving() { restrictions_ |= kLeavingWrites; }
  void unpause_leaving();
  // From now on, blocking pops wait and never run [jobs-drain].
  void pause_pops() { restrictions_ |= kPops; }
  [[nodiscard]] static bool is_blocking_pop(const protocol::CommandSpec& command) {
    return command.has(protocol::kBlocking) && command.has(protocol::kWrite) && !command.has(protocol::kLockCommand);
  }
  void apply(const protocol::Shared& shared);
  void follow_standby();  // call it when standby-of has changed, or a client has become a follower
  [[nodiscard]] bool any() const { return (own_.until | shared_.until | restrictions_) != 0; }
  // The error for the client's writes; empty if it may write, or if this process has not heard the leader yet.
  [[nodiscard]] std::string_view write_refusal(ClientId client) const;
  // The same for one request. What a script does is judged where it runs.
  [[nodiscard]] std::string_view refusal(const Client& client, const protocol::CommandSpec& command) const;
  // Whether the request has to wait now.
  [[nodiscard]] bool holds(const Client& client, const protocol::CommandSpec& command,
                           std::span<const std::string_view> args) const {
    return any() && holds_during_pause(client, command, args);
  }
  // Whether CLIENT PAUSE WRITE would hold the command back.
  [[nodiscard]] bool counts_as_write(const protocol::CommandSpec& command,
                                     std::span<const std::string_view> args) const;
  [[nodiscard]] bool holds_writes() const { return env_.now.mono < std::max(own_.until, shared_.until); }
  // Whether an import keeps keys from expiring [import-holds-expiry], or the state of a standby does.
  [[nodiscard]] bool holds_expiry() const { return holds_expiry_ || is_standby_; }
  // Grows when the pause of all is ended early, and when a change was missed that may have done so.
  [[nodiscard]] uint64_t interruptions() const { return interruptions_; }
  void tick();
  [[nodiscard]] Micros next_tick() const;

 private:
  static constexpr int64_t kLeavingWrites = 1, kPops = 2;  // a graceful shutdown holds these back
  static constexpr int64_t kSomeWrites = 4;                // they are refused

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
  int64_t restrictions_ = 0;  // kLeavingWrites, kPops and kSomeWrites
  uint64_t revision_ = 0;     // of what is shared, without scripts
  uint64_t interruptions_ = 0;
  bool holds_expiry_ = false;
  bool has_heard_leader_ = false;  // until then, CONFIG SET may have overridden standby-of
  bool is_standby_ = false;
  std::vector<std::string> readers_;  // see protocol::Shared
};

}  // namespace chainring::session
