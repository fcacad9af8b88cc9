// Sends ordinary commands to the server from which data is imported, and closes it for writes [cut-over].
//
// Thread-safety: none; every call blocks for a bounded time.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/cluster/redis_client.h"

namespace chainring::cli {

// Connects and authenticates. No error contains the password. Thread-safety: safe.
[[nodiscard]] Result<RedisClient> connect_to_old_server(const RedisEndpoint& server);

// A place in the replication stream of a server.
struct StreamPosition {
  std::string id;       // of the stream; a restart or a failover changes it
  uint64_t offset = 0;  // the bytes before that place
};

class OldServer {
 public:
  explicit OldServer(RedisEndpoint endpoint) : endpoint_(std::move(endpoint)) {}

  // Checks that the server can be followed, and that close() will be allowed.
  [[nodiscard]] Status check();
  // The present end of its stream. Fails with invalid_argument if the server is a replica.
  [[nodiscard]] Result<StreamPosition> position();

  // Reads the settings that close() changes and reopen() restores.
  [[nodiscard]] Status read_settings();
  // Makes the server refuse writes until it is reopened or restarted. After an error it may be closed all the same.
  // REQUIRES of these four: read_settings() has succeeded.
  [[nodiscard]] Status close();
  [[nodiscard]] Status reopen();
  // Fails if somebody has opened the server since close(), because it may then have newer writes.
  [[nodiscard]] Status check_closed();
  // What reopen() does, as a command for a shell. It does not contain the password.
  [[nodiscard]] std::string reopen_command() const;

 private:
  // Connects again once if the connection is lost, so the command must be safe to repeat.
  [[nodiscard]] Result<RedisReply> ask(const std::vector<std::string>& words);
  [[nodiscard]] Result<uint64_t> setting(const std::string& name);
  [[nodiscard]] std::vector<std::string> config_set(uint64_t replicas, uint64_t lag) const;

  const RedisEndpoint endpoint_;
  std::optional<RedisClient> client_;
  uint64_t replicas_ = 0, lag_ = 0;  // min-replicas-to-write and min-replicas-max-lag of the open server
};

}  // namespace chainring::cli
