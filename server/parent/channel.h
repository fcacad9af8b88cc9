// The socket between a worker and its parent, and the messages on it. Both ends are the same program file.
//
// Thread-safety: none; one owner. No call blocks.
#pragma once

#include <cstring>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "io/fd.h"
#include "server/parent/worker_plan.h"
#include "session/diagnostics/worker_board.h"

namespace chainring::server {

// Tells a process that it is a worker. The value lists descriptors: its end of the channel, the memory of the board if
// there is one, and its listening sockets.
inline constexpr char kWorkerVariable[] = "CHAINRING_WORKER";

// Names the end of a channel on which a node and its workers tell `chainring up` that they have crashed at a record of
// their append-only log [log-stop-at]. The message is an Activity::LogPlace.
inline constexpr char kCrashVariable[] = "CHAINRING_CRASH_CHANNEL";

// Names and values of settings in turn, as CONFIG SET takes them.
using SettingList = std::vector<std::string>;
[[nodiscard]] SettingList to_list(const SettingValues& values);

// The first one has the settings with which the worker starts. Later ones have what was set at other workers.
struct MessageToWorker {
  bool acknowledges = false;  // the parent has taken the worker's last settings, before those of this message
  SettingList settings;
  std::string not_ready = {};              // why some worker is not ready; empty: all are
  session::WorkerBoard::Facts board = {};  // in the first message to the worker of a router; else it has no places
  void fields(auto& a) { a(acknowledges, settings, not_ready, board); }
};

struct MessageToParent {
  std::string trouble;         // why the worker does not serve; empty: it serves
  uint64_t stop_progress = 0;  // Process::stop_progress()
  SettingList settings;        // that clients have set at this worker; no more follow until they are acknowledged
  bool restarts = false;       // the leader has ordered a restart, so the parent has to exit too [restart-in-order]
  std::string not_ready = {};  // why the worker is not ready; empty: it is
  SettingList secrets = {};    // for a host: all secrets, if one has changed
  void fields(auto& a) { a(trouble, stop_progress, settings, restarts, not_ready, secrets); }
};

class WorkerChannel {
 public:
  static constexpr size_t kMessageBytesMax = size_t{128} * 1024;  // far more than all settings together

  WorkerChannel() = default;  // closed
  explicit WorkerChannel(io::Fd fd) : fd_(std::move(fd)) {}
  // Returns the two ends of a new channel.
  [[nodiscard]] static Result<std::pair<WorkerChannel, WorkerChannel>> open();

  // Returns false if the message has to be sent again later. A message for an end that was closed is dropped.
  [[nodiscard]] bool send(const auto& message) { return send_bytes(encode(message)); }
  // Returns nullopt if no message is waiting.
  template <class Message>
  [[nodiscard]] std::optional<Message> receive() {
    const std::string bytes = receive_bytes();
    if (bytes.empty()) return std::nullopt;
    return decode<Message>(bytes);
  }
  // The same for a struct that was sent as it lies in memory, because a signal handler cannot encode it.
  template <class Message>
  [[nodiscard]] std::optional<Message> receive_plain() {
    const std::string bytes = receive_bytes();
    if (bytes.size() != sizeof(Message)) return std::nullopt;
    Message message{};
    std::memcpy(&message, bytes.data(), sizeof message);
    return message;
  }

  // False after receive() has found the other end closed.
  [[nodiscard]] bool is_open() const { return fd_.is_open() && !has_ended_; }
  [[nodiscard]] int fd() const { return fd_.number(); }

 private:
  [[nodiscard]] bool send_bytes(std::string_view bytes);
  [[nodiscard]] std::string receive_bytes();

  io::Fd fd_;
  bool has_ended_ = false;
};

}  // namespace chainring::server
