// What belongs to one role of a process: its settings, its log, its configuration file, its further ports and its HTTP
// pages. A node with a router inside has two of these.
//
// Thread-safety: none; it belongs to the thread of the event loop. Ownership: it outlives the Loop and its role's
// Process, and owns neither.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "base/random.h"
#include "io/logger.h"
#include "io/net/socket_file.h"
#include "server/config/setting_options.h"
#include "server/dashboard/pages.h"
#include "session/client/role_facts.h"

namespace chainring::io {
class Loop;
}

namespace chainring::server {

class ParentLink;

class RunningRole {
 public:
  // `command` outlives it. `settings` are those of the command, with what the process has changed in them.
  RunningRole(const RoleCommand& command, Settings settings, std::unique_ptr<io::Logger> log);
  RunningRole(const RunningRole&) = delete;
  RunningRole& operator=(const RunningRole&) = delete;

  // Once the role runs, these are a copy as of the last follow().
  [[nodiscard]] Settings& settings() { return settings_; }
  [[nodiscard]] io::Logger& log() { return *log_; }
  [[nodiscard]] Random& random() { return random_; }

  // Writes the first lines of the log. The parent of a worker has logged most warnings.
  void introduce(bool is_worker);
  void reopen_log();

  // Adds what concerns the configuration file and the pages to the facts from which the role is made.
  void describe(session::RoleFacts& facts, bool is_worker);
  // Makes CONFIG SET and CONFIG REWRITE of the settings for TLS reach the other role too [inside-one-tls].
  // REQUIRES: describe() was called with `facts`, and the other role makes the same call.
  void share_settings_with(RunningRole& other, session::RoleFacts& facts);
  // Takes the role's settings after a change. Returns whether a secret has changed.
  bool follow(const Settings& now);

  // The functions below REQUIRE this call. `shown` is what the pages describe.
  void attach(Process& role, std::unique_ptr<PageSource> shown);
  // Opens tls-port, unixsocket and HTTP, after the role has opened its own ports. `parent` is that of a worker, or
  // nullptr.
  [[nodiscard]] Status open_ports(io::Loop& loop, ParentLink* parent);
  [[nodiscard]] uint16_t tls_port() const { return tls_port_; }  // that open_ports() has opened, or 0
  // Makes tick() close them once the role has finished, so that another process can take them.
  void close_ports_at_end(io::Loop& loop) { closing_loop_ = &loop; }
  [[nodiscard]] bool has_ports_to_close() const { return closing_loop_ != nullptr; }

  // Call it right after a turn, by next_tick() at the latest.
  void tick(Now now);
  [[nodiscard]] Micros next_tick() const { return std::min(pages_.next_tick(), log_->next_tick()); }

 private:
  [[nodiscard]] Status open_tls_port(io::Loop& loop);
  [[nodiscard]] Status open_unix_socket(io::Loop& loop, ParentLink* parent);
  [[nodiscard]] Status open_http_port(io::Loop& loop);

  const RoleCommand& command_;
  Settings settings_;
  const std::unique_ptr<io::Logger> log_;
  SeededRandom random_;
  Pages pages_;
  Process* role_ = nullptr;
  std::unique_ptr<PageSource> shown_;
  uint16_t tls_port_ = 0;
  uint16_t http_port_ = 0;
  io::Loop* closing_loop_ = nullptr;  // see close_ports_at_end()
  std::optional<io::SocketFile> socket_file_;
  bool serves_ = false;

  // The other role of the process uses these.
  std::function<void(session::RoleFacts::SettingPairs)> set_settings_;
  std::function<Status(const Settings&)> rewrite_config_;
  Settings in_file_;  // as of the start or the last CONFIG REWRITE
};

}  // namespace chainring::server
