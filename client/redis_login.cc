// How RedisClient::connect() chooses the kind of connection and the user.

#include <sys/socket.h>

#include <atomic>
#include <cstdio>
#include <optional>
#include <utility>

#include "base/text.h"
#include "client/redis_client.h"
#include "console/secret_input.h"
#include "io/net/socket.h"
#include "peer/handshake.h"
#include "peer/operator_handshake.h"
#include "protocol/users/user.h"

namespace chainring::client {
namespace {

struct OtherEnd {
  Address dialled;  // with a numeric host
  bool is_loopback = false;
};

OtherEnd other_end_of(int socket) {
  io::SocketAddress other{};
  socklen_t size = sizeof other;
  if (::getpeername(socket, &other.any, &size) != 0) return {};
  OtherEnd end{peer::parse_address(io::to_text(other)), io::is_loopback(other)};
  std::erase_if(end.dialled.host, [](char c) { return c == '[' || c == ']'; });
  return end;
}

// Whether the error shows that the server speaks plain RESP at this port and has no built-in user.
bool lacks_built_in_user(const Status& error) {
  return error.is(ErrorKind::peer_refused, ErrorKind::unknown_command, ErrorKind::no_auth);
}

// A command may connect many times, and says this once.
void warn_of_unused_options(const std::string& names) {
  static std::atomic<bool> has_warned = false;
  if (names.empty() || has_warned.exchange(true)) return;
  std::fprintf(stderr,
               "chainring: the command has logged in by the peer secret, so it ignores %s; add --user to log in as a "
               "client does\n",
               names.c_str());
}

}  // namespace

class RedisClient::Login {
 public:
  Login(const RedisEndpoint& endpoint, Millis timeout) : endpoint_(endpoint), timeout_(timeout) {}

  Result<RedisClient> run() {
    const bool demands_built_in = endpoint_.user == protocol::kBuiltInUser;
    if (demands_built_in || (endpoint_.user.empty() && !endpoint_.peer_secrets.empty())) {
      if (std::optional<Result<RedisClient>> client = as_built_in_user()) return *std::move(client);
    }
    if (!demands_built_in) return endpoint_.user.empty() ? by_password() : as_named_user();
    return Status(ErrorCode::invalid_argument,
                  concat("the user ", protocol::kBuiltInUser, " logs in by the peer secret, which ",
                         endpoint_.peer_secrets.empty() ? "cannot be read here" : "the server has not accepted",
                         "; put it into CHAINRING_PEER_SECRET"));
  }

 private:
  [[nodiscard]] Result<RedisClient> open(const std::optional<io::TlsClientOptions>& tls) const {
    return RedisClient::open({endpoint_.host, endpoint_.port}, tls, timeout_);
  }

  // Returns nullopt when the password may still work. A plain connection comes first, because a process of an earlier
  // release does not answer TLS.
  std::optional<Result<RedisClient>> as_built_in_user() {
    if (endpoint_.peer_secrets.empty()) return std::nullopt;
    if (!endpoint_.tls.is_used()) {
      Result<RedisClient> client = open(std::nullopt);
      if (!client) return client;
      Status status = shake_hands(*client);
      if (status.ok()) return client;
      if (status.is(ErrorKind::no_answer, ErrorKind::too_many_clients)) return status;
      is_secret_refused_ = status.is(ErrorKind::wrong_peer_secret);
      if (is_secret_refused_ || lacks_built_in_user(status)) return std::nullopt;
    }
    for (const std::string& secret : endpoint_.peer_secrets) {
      Result<RedisClient> client = open(io::TlsClientOptions{.peer_secret = secret});
      Status status = client ? shake_hands(*client) : client.status();
      if (status.ok()) return client;
      if (client && status.is(ErrorKind::no_answer, ErrorKind::too_many_clients)) {
        return status;
      }
      if (status.code() != ErrorCode::invalid_argument) break;
      is_secret_refused_ = true;
    }
    return std::nullopt;
  }

  // Where the process demands TLS and the options have none, the peers' key opens the connection for the user.
  Result<RedisClient> as_named_user() {
    Result<RedisClient> client = by_password();
    const bool needs_tls = client.status().is(ErrorKind::may_need_tls, ErrorKind::denied);
    if (!needs_tls || endpoint_.tls.is_used()) return client;
    std::optional<Result<RedisClient>> opened = as_built_in_user();
    if (!opened || !opened->ok()) return client;
    return send_password(**std::move(opened));
  }

  Status shake_hands(RedisClient& client) const {
    const OtherEnd end = other_end_of(client.socket());
    peer::OperatorHandshake handshake(endpoint_.peer_secrets, end.dialled, console::draw_secret());
    const Result<RedisReply> challenge = client.command(handshake.first_request());
    if (!challenge) return challenge.status();
    // A real process would not have asked. Whoever has, could pass the proof on within that other machine.
    if (!end.is_loopback && client.tls_ == nullptr) {
      return {ErrorCode::permission_denied, std::string(peer::kOperatorNeedsKey)};
    }
    const Result<std::vector<std::string>> proofs = handshake.on_challenge(challenge->text);
    if (!proofs) return proofs.status();
    const Result<RedisReply> answer = client.command(*proofs);
    if (!answer) return answer.status();
    if (!handshake.is_proved_by(answer->text)) {
      return {ErrorCode::permission_denied, std::string(protocol::phrases::kWrongPeerSecret),
              ErrorKind::wrong_peer_secret};
    }
    client.is_built_in_user_ = true;
    return {};
  }

  [[nodiscard]] Result<RedisClient> by_password() const {
    std::optional<io::TlsClientOptions> tls;
    if (const TlsOptions& given = endpoint_.tls; given.is_used()) {
      tls = io::TlsClientOptions{.host = given.sni.empty() ? endpoint_.host : given.sni,
                                 .ca_file = given.cacert,
                                 .cert_file = given.cert,
                                 .key_file = given.key};
    }
    Result<RedisClient> client = open(tls);
    if (!client) return client;
    client->was_secret_refused_ = is_secret_refused_;
    if (endpoint_.password.empty() && endpoint_.user.empty()) return client;
    return send_password(*std::move(client));
  }

  [[nodiscard]] Result<RedisClient> send_password(RedisClient client) const {
    client.is_built_in_user_ = false;
    const Result<RedisReply> answer = endpoint_.user.empty()
                                          ? client.command({"AUTH", endpoint_.password})
                                          : client.command({"AUTH", endpoint_.user, endpoint_.password});
    // A server without a password takes commands all the same.
    client.was_password_needless_ = answer.status().is(ErrorKind::needs_no_password);
    if (answer || client.was_password_needless_) return client;
    if (answer.status().is(ErrorKind::unknown_command)) {  // this reply quotes the password
      return Status(ErrorCode::invalid_argument, "the server does not know the command AUTH");
    }
    if (!endpoint_.password.empty() || !answer.status().is(ErrorKind::wrong_password)) return answer.status();
    return Status(answer.status().code(), concat(answer.status().message(), " No password was given."),
                  ErrorKind::wrong_password);
  }

  const RedisEndpoint& endpoint_;
  const Millis timeout_;
  bool is_secret_refused_ = false;
};

Result<RedisClient> RedisClient::connect(const RedisEndpoint& endpoint, Millis timeout) {
  Result<RedisClient> client = Login(endpoint, timeout).run();
  if (client && client->is_built_in_user()) warn_of_unused_options(endpoint.typed_options);
  if (!client || endpoint.db == 0) return client;
  if (const auto selected = client->command({"SELECT", concat(endpoint.db)}); !selected) return selected.status();
  return client;
}

}  // namespace chainring::client
