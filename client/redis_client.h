// A Redis client for the operator's commands: one connection, every wait bounded.
// Thread-safety: none; one owner.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/time.h"
#include "base/world/transport.h"
#include "client/redis_endpoint.h"
#include "console/command_error.h"
#include "io/tls/client.h"
#include "protocol/error_kind.h"

struct redisContext;

namespace chainring::client {

[[nodiscard]] inline Status no_answer_in_time() {
  return {ErrorCode::outcome_unknown, "no answer in time", ErrorKind::no_answer};
}

// An error reply as RedisClient::command() returns it.
[[nodiscard]] Status error_of_reply(std::string_view text);

struct RedisReply {
  enum class Kind { text, integer, nil, list };
  Kind kind = Kind::nil;
  std::string text;
  int64_t integer = 0;               // for a list: its number of elements
  std::vector<RedisReply> elements;  // of a list
};

class RedisClient {
 public:
  // Connects, logs in and selects the database. `timeout` limits each of these steps, and each later command.
  //
  // With peer secrets and no user, it logs in as the built-in user [built-in-user], and uses TLS with the peers' key
  // where the process demands that. If the process has another secret or an earlier release, it uses the password. The
  // code of an error is invalid_argument when a password or a certificate was refused.
  [[nodiscard]] static Result<RedisClient> connect(const RedisEndpoint& endpoint, Millis timeout);
  // Connects without sending anything, so that exchange() can carry any protocol.
  [[nodiscard]] static Result<RedisClient> open(const Address& address, const std::optional<io::TlsClientOptions>& tls,
                                                Millis timeout);
  // Connects to a Unix socket. `path` has at most 107 bytes.
  [[nodiscard]] static Result<RedisClient> connect_local(const std::string& path, Millis timeout);

  [[nodiscard]] bool is_built_in_user() const { return is_built_in_user_; }
  // Whether a password was sent to a server that has none.
  [[nodiscard]] bool was_password_needless() const { return was_password_needless_; }

  // Limits each later command. REQUIRES: timeout > 0.
  void set_timeout(Millis timeout) { timeout_ = timeout; }

  // An error reply becomes an error. Its code is unavailable when the command was not executed and may work later,
  // outcome_unknown when the server does not know the outcome, and otherwise invalid_argument. When the connection is
  // lost during a command the code is outcome_unknown, and the client cannot be used again. Whenever the timeout
  // passes, `keeps_waiting` may start it again by returning true.
  [[nodiscard]] Result<RedisReply> command(const std::vector<std::string>& arguments,
                                           const std::function<bool()>& keeps_waiting = {});

  // For pipelines and streams. Waits for at most `wait` until bytes can move. Then it removes from `out` what the
  // connection takes, and appends to `in` what has come. Returns whether any moved. REQUIRES: all replies are read
  // before the next command(), and `out` begins with what the last call has left in it.
  [[nodiscard]] Result<bool> exchange(std::string_view& out, std::string& in, Millis wait);

 private:
  class Login;  // the steps of connect()
  struct Free {
    void operator()(redisContext* context) const;
  };
  RedisClient(std::unique_ptr<redisContext, Free> context, Millis timeout)
      : context_(std::move(context)), timeout_(timeout) {}

  [[nodiscard]] int socket() const;
  [[nodiscard]] Result<bool> exchange_plain(std::string_view& out, std::string& in, Millis wait);
  [[nodiscard]] Status tls_error(const Status& error) const;
  [[nodiscard]] Status lost_connection(const Status& error) const;

  std::unique_ptr<redisContext, Free> context_;  // has the socket and the parser of replies
  std::unique_ptr<io::TlsClient> tls_;           // null for a plain connection
  Millis timeout_;
  std::string where_;  // "host:port"; empty for a Unix socket
  bool has_had_reply_ = false;
  bool is_built_in_user_ = false;
  bool was_password_needless_ = false;
  bool was_secret_refused_ = false;  // errors that keep the client out say so
};

// Sends one command over a connection of its own.
[[nodiscard]] Result<RedisReply> ask_once(const RedisEndpoint& endpoint, const std::vector<std::string>& words,
                                          Millis timeout);

// Parses the text of a reply, or passes its error on.
template <class Report>
[[nodiscard]] Result<Report> parsed(const Result<RedisReply>& reply, Result<Report> (*parse)(std::string_view)) {
  return reply ? parse(reply->text) : reply.status();
}

}  // namespace chainring::client
