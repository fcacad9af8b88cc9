// A Redis client for the operator's commands: one connection, every wait bounded.
// Thread-safety: none; one owner.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/time.h"

struct redisContext;

namespace chainring::cli {

struct RedisEndpoint {
  std::string host;
  uint16_t port = 0;
  std::string password;  // empty: no AUTH is sent
  int db = 0;
  std::string user{};  // empty: the default user
};

// The message of an error reply without the code ERR, which means nothing to people.
[[nodiscard]] inline std::string_view without_error_code(std::string_view message) {
  if (message.starts_with("ERR ")) message.remove_prefix(4);
  return message;
}

struct RedisReply {
  enum class Kind { text, integer, nil, list };
  Kind kind = Kind::nil;
  std::string text;
  int64_t integer = 0;               // for a list: its number of elements
  std::vector<RedisReply> elements;  // of a list
};

class RedisClient {
 public:
  // Connects, authenticates when there is a password, and selects the database. `timeout` limits each of these steps,
  // and each later command.
  [[nodiscard]] static Result<RedisClient> connect(const RedisEndpoint& endpoint, Millis timeout);
  // Connects to a Unix socket. `path` has at most 107 bytes.
  [[nodiscard]] static Result<RedisClient> connect_local(const std::string& path, Millis timeout);

  // Limits each later command. REQUIRES: timeout > 0.
  void set_timeout(Millis timeout);

  // An error reply becomes an error. Its code is unavailable when the command was not executed and may work later,
  // outcome_unknown when the server does not know the outcome, and otherwise invalid_argument. When the connection is
  // lost during a command the code is outcome_unknown, and the client cannot be used again.
  [[nodiscard]] Result<RedisReply> command(const std::vector<std::string>& arguments);

  // For pipelines and streams. Waits for at most `wait` until bytes can move. Then it removes from `out` what the
  // connection takes, and appends to `in` what has come. Returns whether any moved. REQUIRES: all replies are read
  // before the next command().
  [[nodiscard]] Result<bool> exchange(std::string_view& out, std::string& in, Millis wait);

 private:
  struct Free {
    void operator()(redisContext* context) const;
  };
  explicit RedisClient(std::unique_ptr<redisContext, Free> context) : context_(std::move(context)) {}

  std::unique_ptr<redisContext, Free> context_;
};

}  // namespace chainring::cli
