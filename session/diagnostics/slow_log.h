// The commands that have recently executed for long, for SLOWLOG and the log [slow-is-execution].
//
// Thread-safety: none; owned by the Clients. Limits: slowlog-max-len entries, each of kArgsMax arguments of up to
// kArgBytesMax bytes, and the sums of the last kRunsMax reported commands.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <tuple>
#include <vector>

#include "protocol/wire/load_messages.h"
#include "session/client/backend.h"

namespace chainring::session {

class SlowLog {
 public:
  static constexpr size_t kArgsMax = 32;
  static constexpr size_t kArgBytesMax = 128;
  static constexpr size_t kRunsMax = 1024;
  // A slow command that has run for so long also gets a line in the log, at most once in kLogInterval.
  static constexpr Micros kLoggedFrom = 100 * kMicrosPerMilli;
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
  // A node has executed a command of this request, or a part of one. The parts are added up, and get one entry when
  // their sum reaches slowlog-log-slower-than. `server` is empty for this process.
  void add_run(Ticket ticket, const protocol::RanLong& run, std::string_view server);
  [[nodiscard]] Micros wants_runs_from() const;  // shorter ones need not be reported
  // No clock is read for what is answered within a turn. But whoever lets every command be noted, gets these, too.
  void note_answered_at_once(ClientId client, std::span<const std::string_view> args) {
    if (env_.settings.number(Setting::slowlog_log_slower_than) == 0) note({client, 0}, args, 0, {});
  }
  void clear() { entries_.clear(); }
  [[nodiscard]] const std::deque<Entry>& entries() const { return entries_; }  // the newest first

  // For the log: the client whose reported commands have recently taken most time at `server`, with the command and the
  // slot. It is empty if all of them together have taken little.
  [[nodiscard]] std::string heaviest_client(std::string_view server) const;
  [[nodiscard]] std::string client_text(ClientId id) const;  // as in "client 10.0.0.7:4711 (billing)"

  // The same as shortened(), without passwords and their hashes.
  [[nodiscard]] static std::vector<std::string> shown(std::span<const std::string_view> args);
  // What is kept of the arguments, as Redis cuts them.
  [[nodiscard]] static std::vector<std::string> shortened(std::span<const std::string_view> args);
  [[nodiscard]] static std::string shortened(std::string_view arg);

 private:
  struct Run {
    Micros duration = 0;
    Micros reported_at = 0;
    Slot slot = 0;
    std::string_view command;  // its name in the command table
    std::string server;
    std::optional<uint64_t> entry;  // its id

    [[nodiscard]] std::string text() const;
  };
  using Runs = std::map<std::tuple<ClientId, uint64_t, uint32_t>, Run>;  // by ticket and RanLong::command

  void add_entry(ClientId id, std::vector<std::string> args, Micros duration, std::string_view server);

  const Environment env_;
  Connections& connections_;
  std::deque<Entry> entries_;
  uint64_t next_id_;
  Runs runs_;
  std::deque<Runs::iterator> oldest_runs_;
  Micros log_at_ = 0;
};

}  // namespace chainring::session
