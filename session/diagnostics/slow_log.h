// The slowest commands of late, for SLOWLOG.
//
// Thread-safety: none; owned by the Clients. Limits: slowlog-max-len entries, each of kArgsMax arguments of up to
// kArgBytesMax bytes.
#pragma once

#include <deque>
#include <vector>

#include "session/client/backend.h"

namespace chainring::session {

class SlowLog {
 public:
  static constexpr size_t kArgsMax = 32;
  static constexpr size_t kArgBytesMax = 128;
  static constexpr std::string_view kRedacted = "(redacted)";  // stands for a secret

  struct Entry {
    uint64_t id = 0;
    Millis at = 0;
    Micros duration = 0;
    std::vector<std::string> args;
    std::string address;
    std::string name;  // of the client, and of the node that answered
  };

  // Each process has other ids, so that those of several routers can stand in one log.
  SlowLog(const Environment& env, Connections& connections, uint64_t first_id)
      : env_(env), connections_(connections), next_id_(first_id) {}

  // A request of the client has taken so long. `server`: who has answered it. Passwords and their hashes are left out
  // [no-secret-logged].
  void note(Ticket ticket, std::span<const std::string_view> args, Micros duration, std::string_view server);
  // No clock is read for what is answered within a turn. But whoever lets every command be noted, gets these, too.
  void note_answered_at_once(ClientId client, std::span<const std::string_view> args) {
    if (env_.settings.number(Setting::slowlog_log_slower_than) == 0) note({client, 0}, args, 0, {});
  }
  void clear() { entries_.clear(); }
  [[nodiscard]] const std::deque<Entry>& entries() const { return entries_; }  // the newest first

  // What is kept of the arguments, as Redis cuts them.
  [[nodiscard]] static std::vector<std::string> shortened(std::span<const std::string_view> args);
  [[nodiscard]] static std::string shortened(std::string_view arg);

 private:
  const Environment env_;
  Connections& connections_;
  std::deque<Entry> entries_;
  uint64_t next_id_;
};

}  // namespace chainring::session
