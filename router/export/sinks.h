// Where an export goes: to a client as the answer to SYNC, or into a file.
//
// Thread-safety: none. What the constructors get by reference is not owned and outlives them.
#pragma once

#include <optional>
#include <string>

#include "protocol/wire/log_messages.h"
#include "router/export/spool.h"
#include "session/clients.h"

namespace chainring::router {

class ExportSink {
 public:
  virtual ~ExportSink() = default;
  [[nodiscard]] virtual std::string name() const = 0;  // for the log
  // Whether it takes more now; after finish(), whether it has all. An error is final.
  [[nodiscard]] virtual Result<bool> ready() = 0;
  virtual void append(std::string bytes) = 0;
  virtual void finish() = 0;
  // Only a follower needs these two. The cut comes before the first bytes.
  virtual void note_cut(protocol::Cut /*cut*/) {}
  [[nodiscard]] virtual Status append_deadlines(std::string_view /*ops*/) { return {}; }
  // Discards what was appended. Returns false if that is too late.
  [[nodiscard]] virtual bool begin_again() = 0;
  // Lets begin_again() succeed for as long as possible. REQUIRES: nothing was appended since the beginning.
  virtual void hold_back() {}
  // When ready() has last passed on bytes that were held back.
  [[nodiscard]] virtual Micros passed_on_at() const { return 0; }
  // The last call. Returns what the client gets as its reply. After an error nothing is left that looks whole.
  [[nodiscard]] virtual std::string close(const Status& outcome) = 0;
};

// As Redis sends a file of unknown length: "$EOF:<mark>\r\n", the file, the mark. Then the connection is closed.
// REQUIRES: all earlier requests of the client are answered, and nothing else is pushed to it.
class ClientSink final : public ExportSink {
 public:
  static constexpr size_t kUnsentBytesMax = size_t{1} << 20;

  ClientSink(session::Clients& clients, session::ClientId client, std::string mark)
      : clients_(clients), client_(client), mark_(std::move(mark)), sent_at_(clients.env().now.mono) {}

  [[nodiscard]] std::string name() const override;
  [[nodiscard]] Result<bool> ready() override;
  void append(std::string bytes) override;
  void finish() override { holds_back_ = false; }
  [[nodiscard]] bool begin_again() override;
  void hold_back() override;
  [[nodiscard]] Micros passed_on_at() const override { return sent_at_; }
  [[nodiscard]] std::string close(const Status& outcome) override;

 private:
  void send(std::string_view bytes);

  session::Clients& clients_;
  const session::ClientId client_;
  const std::string mark_;
  Micros sent_at_;
  Micros keep_alive_at_ = sent_at_ + kMicrosPerSecond;
  bool begun_ = false;
  bool holds_back_ = false;      // until the file is complete, or the spool is full
  std::unique_ptr<Spool> held_;  // until its bytes are sent
};

// Of SAVE and BGSAVE at this router.
struct SaveHistory {
  std::optional<Micros> running_since;
  Millis saved_at = 0;  // wall time; at first the router's start, as in Redis
  int64_t last_seconds = -1;
  int64_t saves = 0;  // that have begun
  bool last_failed = false;
};

// dbfilename in the router's dir. An old file that may hold lost keys is renamed, not replaced [backup-kept].
// REQUIRES: the router has a disk, and no other save runs.
class FileSink final : public ExportSink {
 public:
  FileSink(session::Clients& clients, SaveHistory& history);

  [[nodiscard]] std::string name() const override { return name_; }
  [[nodiscard]] Result<bool> ready() override;
  void append(std::string bytes) override;
  [[nodiscard]] bool begin_again() override;
  void finish() override;
  [[nodiscard]] std::string close(const Status& outcome) override;

 private:
  const Now& now_;
  Log& log_;
  SaveHistory& history_;
  const std::string name_;
  const std::string router_;
  const std::string unfinished_name_;
  BackgroundDisk& disk_;
  std::unique_ptr<FileWriter> file_;
  uint64_t size_ = 0;
  // The new name of the old file, if it was kept. The disk's last job writes it; read it only when the file is idle.
  const std::shared_ptr<std::string> kept_ = std::make_shared<std::string>();
  bool finished_ = false;
};

}  // namespace chainring::router
