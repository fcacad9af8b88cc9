#include "transfer/source/old_server.h"

#include "base/text.h"
#include "base/utf8.h"
#include "console/phrases.h"
#include "protocol/error_kind.h"
#include "transfer/source/server_url.h"

namespace chainring::transfer {
namespace {

constexpr Millis kOldServerTimeout = 15'000;
constexpr uint64_t kFollowedMajorVersionMin = 6;  // earlier servers may send scripts instead of their writes
constexpr uint64_t kUnreachableReplicas = 1'000'000;
constexpr char kReplicasSetting[] = "min-replicas-to-write", kLagSetting[] = "min-replicas-max-lag";

Status not_followed(std::string message) { return {ErrorCode::invalid_argument, std::move(message)}; }

Status with_tls_advice(const Status& error) {
  std::string_view advice;
  if (error.is(ErrorKind::tls_failed)) {
    advice = "\ncheck --from-cacert, --from-cert, --from-key and --from-sni; use redis:// for a server without TLS";
  }
  if (error.is(ErrorKind::may_need_tls)) advice = "\nif so, use rediss://";
  return {error.code(), concat(error.message(), advice)};
}

// " --name 'value'" for a shell, or nothing for an empty value.
std::string shell_option(std::string_view name, std::string_view value) {
  return value.empty() ? "" : concat(' ', name, ' ', console::shell_quoted(value));
}

}  // namespace

Result<client::RedisClient> connect_to_old_server(const client::RedisEndpoint& server) {
  Result<client::RedisClient> client = client::RedisClient::connect(server, kOldServerTimeout);
  if (client || client.status().code() != ErrorCode::invalid_argument) return client;
  if (client.status().is(ErrorKind::denied, ErrorKind::too_many_clients, ErrorKind::tls_failed)) return client;
  // Other replies are not shown, because a server that does not know AUTH quotes its arguments.
  return Status(ErrorCode::permission_denied, "it refused the user or the password");
}

Result<client::RedisReply> OldServer::ask(const std::vector<std::string>& words) {
  if (client_) {
    Result<client::RedisReply> reply = client_->command(words);
    if (reply || reply.status().code() != ErrorCode::outcome_unknown) return reply;
    client_.reset();
  }
  Result<client::RedisClient> connected = connect_to_old_server(endpoint_);
  if (!connected) return connected.status();
  Result<client::RedisReply> reply = connected->command(words);
  if (reply || reply.status().code() != ErrorCode::outcome_unknown) client_ = *std::move(connected);
  return reply;
}

Status OldServer::fault(const Status& error) const {
  return {error.code(),
          concat("the server at ", address_text(endpoint_), ": ", console::without_error_code(error.message()))};
}

Status OldServer::examine() {
  const Result<client::RedisReply> info = ask({"INFO"});
  if (info.status().is(ErrorKind::no_auth)) {
    return {ErrorCode::permission_denied, concat("it needs a password; put it into ", kFromPasswordVariable)};
  }
  if (info.status().is(ErrorKind::no_permission, ErrorKind::unknown_command)) return {};
  if (!info) return with_tls_advice(info.status());
  info_ = info->text;
  if (is_chainring() && told("chainring_role") != "router")
    return not_followed("it is a process of Chainring, but no router; give --from a router");
  if (!told("sentinel_masters").empty()) return not_followed("it is a Sentinel; give --from the master or a replica");
  return {};
}

std::optional<uint64_t> OldServer::major_version() const {
  const std::string version = client::info_field(info_, "redis_version");
  return parse_uint(version.substr(0, version.find('.')));
}

Status OldServer::check_followable() {
  if (info_.empty()) return not_followed("it refuses INFO");
  if (major_version().value_or(0) >= kFollowedMajorVersionMin) return position().status();
  return not_followed(concat("its version '", printable(told("redis_version")), "' is older than Redis 6"));
}

Status OldServer::check_closable() {
  if (is_replica()) return not_followed("it is a replica");
  // Setting the present value changes nothing, and shows whether the user may do it.
  const Result<uint64_t> replicas = setting(kReplicasSetting);
  const Status allowed =
      replicas ? ask({"CONFIG", "SET", kReplicasSetting, concat(*replicas)}).status() : replicas.status();
  if (allowed.ok()) return {};
  return {allowed.code(),
          concat("it refuses CONFIG GET or CONFIG SET: ", console::without_error_code(allowed.message()))};
}

Result<StreamPosition> OldServer::position() {
  const Result<client::RedisReply> info = ask({"INFO", "replication"});
  // A server that runs a long script answers BUSY for a while.
  if (!info) return Status(ErrorCode::unavailable, std::string(info.status().message()));
  if (!is_replica() && client::info_field(info->text, "role") != "master") {
    return not_followed("it is not a master any more, so the cut-over could not stop the writes");
  }
  const std::optional<uint64_t> offset = parse_uint(client::info_field(info->text, "master_repl_offset"));
  if (!offset) return not_followed("it does not report its replication offset");
  return StreamPosition{client::info_field(info->text, "master_replid"), *offset};
}

Result<uint64_t> OldServer::setting(const std::string& name) {
  const Result<client::RedisReply> reply = ask({"CONFIG", "GET", name});
  if (!reply) return reply.status();
  const auto value = reply->elements.size() == 2 ? parse_uint(reply->elements[1].text) : std::nullopt;
  if (!value) return not_followed(concat("it does not report ", name));
  return *value;
}

Status OldServer::read_settings() {
  const Result<uint64_t> replicas = setting(kReplicasSetting);
  if (!replicas) return replicas.status();
  const Result<uint64_t> lag = setting(kLagSetting);
  if (!lag) return lag.status();
  // An earlier import may have left the server closed. Its original value is unknown, so the default is used.
  replicas_ = *replicas == kUnreachableReplicas ? 0 : *replicas;
  lag_ = *lag;
  return {};
}

// A lag of 0 switches the check of the replicas off, so only then the lag has to change as well.
OldServer::Commands OldServer::config_set(uint64_t replicas, uint64_t lag) const {
  Commands commands(1, {"CONFIG", "SET", kReplicasSetting, concat(replicas)});
  if (lag_ != 0) return commands;
  if (is_before_redis_7()) commands.push_back({"CONFIG", "SET"});  // it takes one setting at a time
  commands.back().insert(commands.back().end(), {kLagSetting, concat(lag)});
  return commands;
}

Status OldServer::run(const Commands& commands) {
  for (const std::vector<std::string>& words : commands) {
    if (const Result<client::RedisReply> reply = ask(words); !reply) return reply.status();
  }
  return {};
}

// CLIENT PAUSE would not do, because it ends by itself.
Status OldServer::close() { return run(config_set(kUnreachableReplicas, 1)); }

Status OldServer::reopen() { return run(config_set(replicas_, lag_)); }

Status OldServer::check_closed() {
  const Result<uint64_t> replicas = setting(kReplicasSetting);
  if (!replicas || *replicas == kUnreachableReplicas) return replicas.status();
  return {ErrorCode::unavailable, "it was opened for writes during the cut-over"};
}

std::string OldServer::reopen_command() const {
  const bool needs_password = !endpoint_.password.empty();
  const client::TlsOptions& tls = endpoint_.tls;
  const std::string client = concat(
      "redis-cli -h ", endpoint_.host, " -p ", endpoint_.port, tls.is_used() ? " --tls" : "",
      shell_option("--cacert", tls.cacert), shell_option("--cert", tls.cert), shell_option("--key", tls.key),
      shell_option("--sni", tls.sni), shell_option("--user", endpoint_.user), needs_password ? " --askpass " : " ");
  std::vector<std::string> lines;
  for (const auto& words : config_set(replicas_, lag_)) lines.push_back(client + join_with(" ", words));
  return join_with(" && ", lines);
}

}  // namespace chainring::transfer
