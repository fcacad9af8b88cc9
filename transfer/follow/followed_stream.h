// Feeds the replication stream of one server into a replay, which the masters of a Redis Cluster share.
//
// Thread-safety: none; the calls block. Lifetime: all references must outlive the object.
#pragma once

#include <memory>
#include <span>
#include <string_view>

#include "transfer/follow/eviction_repair.h"
#include "transfer/follow/replica_link.h"

namespace chainring::transfer {

class FollowedStream {
 public:
  struct Destination {
    ImportTarget& target;
    Replay& replay;
    EvictionRepair& repair;
    bool is_shared = false;  // other streams go there too
  };

  // Connects as a replica. `commands` must be empty.
  FollowedStream(OldServer& server, std::shared_ptr<TemporaryFile> commands, const Destination& to)
      : server_(server), link_(server.endpoint(), std::move(commands)), to_(to) {}

  [[nodiscard]] OldServer& server() { return server_; }
  [[nodiscard]] ReplicaLink& link() { return link_; }

  // Continues behind the link's snapshot.
  void begin(const ImportFile& snapshot);
  // Replays the next stored commands, without waiting for their replies. REQUIRES: begin(), and replayed() < end.
  [[nodiscard]] Status replay_piece(uint64_t end);
  // An offset of the server.
  [[nodiscard]] uint64_t replayed() const { return reader_.fed(); }
  // Counts the replayed writes, except for deletions, which expiry also causes.
  [[nodiscard]] uint64_t client_writes() const { return client_writes_; }

 private:
  [[nodiscard]] Status add(std::span<const std::string_view> words, Millis arrived_at);
  [[nodiscard]] Status add_write(const LoggedCommand& command, std::span<const std::string_view> words);
  [[nodiscard]] Status delete_library_once(std::span<const std::string_view> words);

  OldServer& server_;
  ReplicaLink link_;
  const Destination to_;
  CommandReader reader_;
  uint64_t db_ = 0;
  bool is_db_selected_ = false;  // in the replay
  uint64_t client_writes_ = 0;
};

}  // namespace chainring::transfer
