// A worker's link to its parent. The worker gets its name and its listening sockets from the parent, and reports
// whether it serves.
//
// **[workers-agree]** What a client changes by CONFIG SET at one worker reaches all others through the parent, which
// puts concurrent changes into one order. A worker ignores a forwarded value while its own change of that setting is
// unacknowledged, because its own comes later in that order. A restarted worker gets all changes so far, so it also has
// a rotated password.
//
// A child of `chainring host` has such a link too, on which it only reports.
//
// Thread-safety: none; the thread of the event loop owns it.
#pragma once

#include <functional>
#include <memory>
#include <span>
#include <vector>

#include "io/net/socket.h"
#include "server/parent/channel.h"
#include "server/parent/shared_board.h"

namespace chainring::server {

// Whether a parent has started this process as one of its workers.
[[nodiscard]] bool is_worker_process();

class ParentLink {
 public:
  using Setter = std::function<void(std::span<const std::string_view> pairs)>;

  // Takes over what the parent has passed to this process, and changes `settings` to those of this worker.
  // REQUIRES: is_worker_process().
  [[nodiscard]] static Result<std::unique_ptr<ParentLink>> inherit(Settings& settings);
  ParentLink(WorkerChannel channel, std::vector<io::Listener> listeners, std::unique_ptr<SharedBoard> board = nullptr)
      : channel_(std::move(channel)), listeners_(std::move(listeners)), board_(std::move(board)) {}
  // The link to a host, of a child that has started with `settings`.
  ParentLink(WorkerChannel channel, const Settings& settings);

  [[nodiscard]] int fd() const { return channel_.fd(); }
  [[nodiscard]] session::WorkerBoard* board() const { return board_.get(); }  // nullptr for the worker of a node
  // Hands out the parent's socket for this port, once. The port 0 stands for unixsocket.
  [[nodiscard]] Result<io::Listener> take_listener(const Address& address);

  // Sends what has changed since the last call, and what could not be sent before.
  void report(const Status& health, const Status& readiness, uint64_t stop_progress);
  [[nodiscard]] bool has_reported(uint64_t stop_progress) const { return !is_due_ && stop_progress == stop_progress_; }

  // An error unless the parent has said that all its workers are ready.
  [[nodiscard]] Status readiness_of_all() const {
    return any_not_ready_.empty() ? Status() : Status(ErrorCode::unavailable, any_not_ready_);
  }

  // The leader has ordered a restart of the whole cluster.
  void report_restart();
  // Sends the secrets if one has changed, because a host needs them for the children that it starts later.
  void report_secrets(const Settings& settings);

  // A client has set these names and values at this worker, which now has `settings`.
  void on_config_set(const Settings& settings, std::span<const std::string_view> pairs);
  // Reads the parent's messages, and gives `set` what was set at other workers. Returns false once the parent is gone.
  [[nodiscard]] bool receive(const Setter& set);

 private:
  void flush();

  WorkerChannel channel_;
  std::vector<io::Listener> listeners_;
  std::unique_ptr<SharedBoard> board_;
  std::string trouble_ = "it is starting";
  std::string not_ready_ = "it is starting";
  std::string any_not_ready_ = "the workers are starting";
  uint64_t stop_progress_ = 0;
  bool restarts_ = false;
  bool is_due_ = false;  // a message has to be sent
  SettingValues unsent_, unacknowledged_;
  SettingList secrets_, unsent_secrets_;
};

}  // namespace chainring::server
