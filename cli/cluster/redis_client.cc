#include "cli/cluster/redis_client.h"

#include <fcntl.h>
#include <hiredis/hiredis.h>
#include <poll.h>
#include <sys/socket.h>

#include <cerrno>
#include <csignal>
#include <cstring>

#include "base/text.h"
#include "base/utf8.h"

namespace chainring::cli {
namespace {

struct FreeReply {
  void operator()(redisReply* reply) const { freeReplyObject(reply); }
};

timeval to_timeval(Millis time) { return {time / 1000, (time % 1000) * 1000}; }

Status connection_error(const redisContext& context) {
  const bool late = context.err == REDIS_ERR_IO && (errno == EAGAIN || errno == EWOULDBLOCK);
  return Status(ErrorCode::outcome_unknown, late ? "no answer in time" : context.errstr);
}

Status error_reply(std::string_view text) {
  ErrorCode code = ErrorCode::invalid_argument;
  for (const std::string_view passing : {"CLUSTERDOWN", "TRYAGAIN", "NOTLEADER", "LOADING"}) {
    if (text.starts_with(passing)) code = ErrorCode::unavailable;
  }
  if (text.starts_with("TIMEOUT")) code = ErrorCode::outcome_unknown;
  return Status(code, printable(text));
}

RedisReply to_reply(const redisReply& reply) {
  switch (reply.type) {
    case REDIS_REPLY_STRING:
    case REDIS_REPLY_STATUS:
      return {RedisReply::Kind::text, std::string(reply.str, reply.len), 0, {}};
    case REDIS_REPLY_INTEGER:
      return {RedisReply::Kind::integer, "", reply.integer, {}};
    case REDIS_REPLY_ARRAY: {
      RedisReply list{RedisReply::Kind::list, "", static_cast<int64_t>(reply.elements), {}};
      for (size_t i = 0; i < reply.elements; ++i) list.elements.push_back(to_reply(*reply.element[i]));
      return list;
    }
    default:
      return {};
  }
}

}  // namespace

void RedisClient::Free::operator()(redisContext* context) const { redisFree(context); }

Result<RedisClient> RedisClient::connect(const RedisEndpoint& endpoint, Millis timeout) {
  const timeval limit = to_timeval(timeout);
  std::unique_ptr<redisContext, Free> context(redisConnectWithTimeout(endpoint.host.c_str(), endpoint.port, limit));
  const std::string where = concat("cannot connect to ", endpoint.host, ':', endpoint.port);
  if (context == nullptr) return Status(ErrorCode::resource_exhausted, concat(where, ": out of memory"));
  if (context->err != 0) return Status(ErrorCode::unavailable, concat(where, ": ", context->errstr));
  redisSetTimeout(context.get(), limit);
  redisEnableKeepAlive(context.get());  // a long wait must notice that the server's machine is gone
  ::fcntl(context->fd, F_SETFD, FD_CLOEXEC);
  RedisClient client(std::move(context));
  if (!endpoint.password.empty() || !endpoint.user.empty()) {
    const Result<RedisReply> answer = endpoint.user.empty()
                                          ? client.command({"AUTH", endpoint.password})
                                          : client.command({"AUTH", endpoint.user, endpoint.password});
    // A server without a password takes commands all the same.
    const bool needs_none = !answer && answer.status().message().find("without any password") != std::string::npos;
    if (!answer && !needs_none) return answer.status();
  }
  if (endpoint.db != 0) {
    if (const auto selected = client.command({"SELECT", concat(endpoint.db)}); !selected) return selected.status();
  }
  return client;
}

Result<RedisClient> RedisClient::connect_local(const std::string& path, Millis timeout) {
  const timeval limit = to_timeval(timeout);
  std::unique_ptr<redisContext, Free> context(redisConnectUnixWithTimeout(path.c_str(), limit));
  if (context == nullptr) return Status(ErrorCode::resource_exhausted, "out of memory");
  if (context->err != 0) return Status(ErrorCode::unavailable, context->errstr);
  redisSetTimeout(context.get(), limit);
  return RedisClient(std::move(context));
}

void RedisClient::set_timeout(Millis timeout) { redisSetTimeout(context_.get(), to_timeval(timeout)); }

Result<RedisReply> RedisClient::command(const std::vector<std::string>& arguments) {
  // hiredis writes to sockets without MSG_NOSIGNAL. A closed connection must cause an error, not end this process.
  std::signal(SIGPIPE, SIG_IGN);
  std::vector<const char*> starts;
  std::vector<size_t> sizes;
  for (const std::string& argument : arguments) {
    starts.push_back(argument.data());
    sizes.push_back(argument.size());
  }
  errno = 0;
  const std::unique_ptr<redisReply, FreeReply> reply(static_cast<redisReply*>(
      redisCommandArgv(context_.get(), static_cast<int>(starts.size()), starts.data(), sizes.data())));
  if (reply == nullptr) return connection_error(*context_);
  if (reply->type == REDIS_REPLY_ERROR) {
    return error_reply({reply->str, reply->len});
  }
  return to_reply(*reply);
}

Result<bool> RedisClient::exchange(std::string_view& out, std::string& in, Millis wait) {
  const auto failed = [](ssize_t result) { return result < 0 && errno != EAGAIN && errno != EINTR; };
  const auto lost = [] { return Status(ErrorCode::outcome_unknown, std::strerror(errno)); };
  pollfd socket{context_->fd, static_cast<short>(out.empty() ? POLLIN : POLLIN | POLLOUT), 0};
  if (failed(::poll(&socket, 1, static_cast<int>(wait)))) return lost();
  char buffer[64 * 1024];
  const ssize_t got = ::recv(socket.fd, buffer, sizeof buffer, MSG_DONTWAIT);
  if (failed(got)) return lost();
  if (got == 0) return Status(ErrorCode::outcome_unknown, "the connection was closed");
  if (got > 0) in.append(buffer, static_cast<size_t>(got));
  const ssize_t sent = out.empty() ? 0 : ::send(socket.fd, out.data(), out.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
  if (failed(sent) && got < 0) return lost();  // what has come may say why
  if (sent > 0) out.remove_prefix(static_cast<size_t>(sent));
  return got > 0 || sent > 0;
}

}  // namespace chainring::cli
