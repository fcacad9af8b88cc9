#include "client/ring_connection.h"

#include <algorithm>

#include "base/text.h"
#include "client/coordinator_survey.h"

namespace chainring::client {
namespace {

constexpr std::string_view kOrSecret = ", or put the peer secret into CHAINRING_PEER_SECRET";

}  // namespace

std::optional<RedisEndpoint> leader_in(std::string_view error, const RedisEndpoint& asked) {
  if (protocol::error_kind(error) != ErrorKind::not_leader) return std::nullopt;
  return parse_leader(protocol::error_details(error).subject, asked);
}

std::string explain_error(const Status& error) {
  const std::string_view message = console::without_error_code(error.message());
  // A router answers CLUSTERDOWN to any command that it cannot deliver. For RING commands the leader is missing.
  if (error.is(ErrorKind::cluster_down, ErrorKind::not_leader, ErrorKind::no_leader)) {
    return "no leading coordinator is reachable; a majority of the coordinators must be running and able to reach each "
           "other. `chainring status` shows which of them are running";
  }
  if (error.is(ErrorKind::no_auth)) {
    return concat(message,
                  " Give the password with --password or in REDISCLI_AUTH, and a user's name with --user"
                  "\nto log in as the built-in user, give the directory of `chainring up` with --dir",
                  kOrSecret);
  }
  if (error.is(ErrorKind::wrong_password)) return concat(message, " Check --user, and --password or REDISCLI_AUTH");
  if (error.is(ErrorKind::no_permission))
    return concat(message, "\ngive a user who has this right with --user", kOrSecret);
  if (error.is(ErrorKind::denied)) {
    return concat(message, "\nconnect as the server demands (see --tls, --cert and --user)", kOrSecret);
  }
  if (error.is(ErrorKind::tls_failed)) {
    return concat(message,
                  "\ncheck --cacert, --cert, --key and --sni; leave out --tls if the server has no certificate");
  }
  if (error.is(ErrorKind::may_need_tls)) return concat(message, "\nif so, add --tls", kOrSecret);
  const bool refused = error.code() == ErrorCode::invalid_argument && !error.is(ErrorKind::unknown_command);
  if (refused || error.is(ErrorKind::try_again, ErrorKind::still_checking)) return std::string(message);
  return concat(message, "\ngive a router or a coordinator of a running cluster with --host and --port");
}

Result<RedisReply> RingConnection::command(const std::vector<std::string>& words, Millis timeout,
                                           const std::function<bool()>& keeps_waiting) {
  if (leader_) {
    Result<RedisReply> answer = ask_at(*leader_, words, timeout, keeps_waiting);
    if (answer || answer.status().code() == ErrorCode::invalid_argument) return answer;
    client_.reset();
    leader_.reset();  // the next call asks `endpoint_` for the current leader
    return answer;
  }
  Result<RedisReply> answer = ask_at(endpoint_, words, timeout, keeps_waiting);
  if (!answer.status().is(ErrorKind::not_leader)) return answer;
  // A coordinator that is empty, removed or cut off names no leader, or a former one [any-coordinator].
  for (const bool searches : {false, true}) {
    leader_ = searches ? find_leader(endpoint_, std::min(timeout, kReplyTimeout))
                       : leader_in(answer.status().message(), endpoint_);
    if (!leader_) continue;
    client_.reset();
    answer = ask_at(*leader_, words, timeout, keeps_waiting);
    const bool is_wrong = !client_ || answer.status().is(ErrorKind::not_leader);
    if (answer || answer.status().code() != ErrorCode::unavailable || !is_wrong) break;
    client_.reset();
    leader_.reset();
  }
  return answer;
}

Result<RedisReply> RingConnection::ask_at(const RedisEndpoint& endpoint, const std::vector<std::string>& words,
                                          Millis timeout, const std::function<bool()>& keeps_waiting) {
  if (!client_) {
    Result<RedisClient> client = RedisClient::connect(endpoint, std::min(timeout, kReplyTimeout));
    if (!client) {
      const Status& status = client.status();
      const bool refused = status.code() == ErrorCode::invalid_argument;
      return refused ? status : Status(ErrorCode::unavailable, std::string(status.message()), status.kind());
    }
    client_ = *std::move(client);
    has_connected_ = true;
  }
  client_->set_timeout(timeout);
  Result<RedisReply> reply = client_->command(words, keeps_waiting);
  if (!reply && reply.status().code() == ErrorCode::outcome_unknown) client_.reset();
  return reply;
}

Result<std::string> RingConnection::ask(const std::vector<std::string>& words) {
  std::vector<std::string> all{"RING"};
  all.insert(all.end(), words.begin(), words.end());
  Result<RedisReply> reply = command(all);
  if (!reply) return reply.status();
  return std::move(reply->text);
}

std::string RingConnection::where() const {
  return concat(endpoint_.host, ':', endpoint_.port, origin_.empty() ? "" : concat(" (", origin_, ")"));
}

std::string RingConnection::explain(const Status& error) const {
  const std::string_view message = error.message();
  if (error.is(ErrorKind::no_permission) && !endpoint_.user.empty()) {
    return concat(message, "\ngive this user the right, or leave out --user and CHAINRING_USER");
  }
  const bool kept_out = error.is(ErrorKind::no_auth, ErrorKind::wrong_password, ErrorKind::denied);
  const bool refused = error.code() == ErrorCode::invalid_argument && !kept_out;
  return concat(refused || error.is(ErrorKind::tls_failed) ? "" : concat(where(), ": "), explain_error(error));
}

}  // namespace chainring::client
