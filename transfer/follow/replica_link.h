// Connects to a Redis or Valkey server as a replica, and stores what it sends in two temporary files: the snapshot, and
// the commands after it [import-follows]. A thread of its own does that, so that the server need not buffer commands
// while the import is busy. After a broken link it asks the server to continue from its offset.
//
// Thread-safety: one thread may use the object.
#pragma once

#include <atomic>
#include <condition_variable>
#include <deque>
#include <memory>
#include <mutex>
#include <string>
#include <thread>

#include "transfer/input/temporary_file.h"
#include "transfer/source/old_server.h"

namespace chainring::transfer {

class ReplicaLink {
 public:
  struct State {
    Status failure;                           // once it is set, the link has stopped for good
    bool is_accepted = false;                 // the server has agreed to send a snapshot
    uint64_t snapshot_bytes = 0;              // received so far
    std::shared_ptr<TemporaryFile> snapshot;  // set from when it is complete until release_snapshot()
    uint64_t begin = 0;                       // the offset at which the commands begin; set with `snapshot`
    StreamPosition end;                       // of the commands that are stored
    uint64_t resumptions = 0;                 // how often the server has continued after a broken link
  };
  struct Piece {
    std::string bytes;
    Millis arrived_at = 0;  // a time of day
  };

  // `commands` must be empty.
  ReplicaLink(client::RedisEndpoint server, std::shared_ptr<TemporaryFile> commands);
  ~ReplicaLink();
  ReplicaLink(const ReplicaLink&) = delete;
  ReplicaLink& operator=(const ReplicaLink&) = delete;

  [[nodiscard]] State state();
  // Returns when there is a snapshot, when the commands reach beyond `offset`, when the link has failed, or after
  // `how_long`.
  void wait_beyond(uint64_t offset, Millis how_long);
  void release_snapshot();
  // The next stored commands from `offset` on, up to `end` at most. Those before `offset` cannot be read again.
  // REQUIRES: the snapshot is complete, and begin <= offset < end <= state().end.offset.
  [[nodiscard]] Result<Piece> read(uint64_t offset, uint64_t end);

 private:
  struct Arrival {
    uint64_t end;  // an offset
    Millis at;
  };

  // The following functions run on the link's thread. The codes unavailable and outcome_unknown mean that another
  // connection may succeed.
  void run();
  [[nodiscard]] Status use_one_connection();
  [[nodiscard]] Result<std::string> send_psync(client::RedisClient& client, std::string& input);
  [[nodiscard]] Status receive_snapshot(client::RedisClient& client, std::string_view reply, std::string& input);
  [[nodiscard]] Status receive_commands(client::RedisClient& client, std::string& input);
  // Exchanges bytes once. Fails if the link is stopping, or if the server has been silent for too long.
  [[nodiscard]] Status exchange(client::RedisClient& client, std::string_view& output, std::string& input);
  void note_arrival(uint64_t end);
  void update(const auto& change);

  const client::RedisEndpoint server_;
  const std::shared_ptr<TemporaryFile> commands_;
  std::atomic<bool> stopping_ = false;
  std::atomic<uint64_t> discarded_ = 0;  // bytes of `commands_`
  std::mutex mutex_;
  std::condition_variable changed_;
  State state_;                   // guarded by `mutex_`
  std::deque<Arrival> arrivals_;  // of the unread commands; guarded by `mutex_`

  // Only the link's thread uses these.
  bool has_snapshot_ = false;
  int snapshots_begun_ = 0;
  Micros heard_at_ = 0;   // on this connection
  Micros broken_at_ = 0;  // when the last connection ended on which the server had accepted PSYNC

  std::thread thread_;
};

}  // namespace chainring::transfer
