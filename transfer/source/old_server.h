// Sends ordinary commands to the server from which data is imported, and closes it for writes [cut-over].
//
// Thread-safety: none; every call blocks for a bounded time.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/coordinator_survey.h"
#include "client/redis_client.h"

namespace chainring::transfer {

// Connects and authenticates. No error contains the password. Thread-safety: safe.
[[nodiscard]] Result<client::RedisClient> connect_to_old_server(const client::RedisEndpoint& server);

// A place in the replication stream of a server.
struct StreamPosition {
  std::string id;       // of the stream; a restart or a failover changes it
  uint64_t offset = 0;  // the bytes before that place
};

class OldServer {
 public:
  explicit OldServer(client::RedisEndpoint endpoint) : endpoint_(std::move(endpoint)) {}

  [[nodiscard]] const client::RedisEndpoint& endpoint() const { return endpoint_; }
  // Puts the server's address before the message. The errors of the other methods do not have it.
  [[nodiscard]] Status fault(const Status& error) const;
  // Connects again once if the connection is lost, so the command must be safe to repeat.
  [[nodiscard]] Result<client::RedisReply> ask(const std::vector<std::string>& words);

  // Logs in, and reads INFO if the user may. All methods below require that it has succeeded.
  [[nodiscard]] Status examine();
  // A field of that INFO, or an empty text.
  [[nodiscard]] std::string told(std::string_view name) const { return client::info_field(info_, name); }
  // These are false if the server has not told.
  [[nodiscard]] bool is_chainring() const { return !told("chainring_role").empty(); }
  [[nodiscard]] bool is_replica() const { return told("role") == "slave"; }
  [[nodiscard]] bool is_before_redis_7() const { return major_version().value_or(7) < 7; }
  // Whether a password was given although the server has none.
  [[nodiscard]] bool ignores_password() const { return client_ && client_->was_password_needless(); }

  // Checks what following needs, except for PSYNC itself.
  [[nodiscard]] Status check_followable();
  // Checks that close() will be allowed, and will stop the writes.
  [[nodiscard]] Status check_closable();
  // The present end of its stream. Fails with invalid_argument if a master has become a replica.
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
  using Commands = std::vector<std::vector<std::string>>;

  [[nodiscard]] std::optional<uint64_t> major_version() const;
  [[nodiscard]] Status run(const Commands& commands);
  [[nodiscard]] Result<uint64_t> setting(const std::string& name);
  [[nodiscard]] Commands config_set(uint64_t replicas, uint64_t lag) const;

  client::RedisEndpoint endpoint_;
  std::string info_;
  std::optional<client::RedisClient> client_;
  uint64_t replicas_ = 0, lag_ = 0;  // min-replicas-to-write and min-replicas-max-lag of the open server
};

}  // namespace chainring::transfer
