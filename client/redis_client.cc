#include "client/redis_client.h"

#include <fcntl.h>
#include <hiredis/hiredis.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstring>

#include "base/text.h"
#include "base/utf8.h"
#include "io/net/own_addresses.h"
#include "io/net/socket.h"
#include "io/real_clock.h"
#include "protocol/resp.h"

namespace chainring::client {
namespace {

timeval to_timeval(Millis time) { return {time / 1000, (time % 1000) * 1000}; }

constexpr std::string_view kSecretRefusedNote = " (the peer secret was tried first, and refused)";

RedisReply to_reply(const redisReply& reply) {
  switch (reply.type) {
    case REDIS_REPLY_STRING:
    case REDIS_REPLY_STATUS:
    case REDIS_REPLY_ERROR:  // within a list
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

Status error_of_reply(std::string_view text) {
  using enum ErrorKind;
  constexpr ErrorKind kPassing[] = {cluster_down, try_again, no_leader, still_checking, not_leader, loading};
  const ErrorKind kind = protocol::error_kind(text);
  ErrorCode code = kind == timeout ? ErrorCode::outcome_unknown : ErrorCode::invalid_argument;
  if (std::ranges::count(kPassing, kind) != 0) code = ErrorCode::unavailable;
  return {code, printable(text), kind};
}

void RedisClient::Free::operator()(redisContext* context) const { redisFree(context); }

Result<RedisClient> RedisClient::open(const Address& address, const std::optional<io::TlsClientOptions>& tls,
                                      Millis timeout) {
  const auto dial = [&](const std::string& host) {
    return std::unique_ptr<redisContext, Free>(
        redisConnectWithTimeout(host.c_str(), address.port, to_timeval(timeout)));
  };
  std::unique_ptr<redisContext, Free> context = dial(address.host);
  // Debian resolves the machine's own name to 127.0.1.1, where a host of that name does not listen [listens-as-listed].
  if (context != nullptr && context->err == REDIS_ERR_IO && io::is_private_name(address.host)) {
    for (const std::string& own : io::own_addresses()) {
      std::unique_ptr<redisContext, Free> other = dial(own);
      if (other == nullptr || other->err != 0) continue;
      context = std::move(other);
      break;
    }
  }
  const std::string where = concat(address.host, ':', address.port);
  if (context == nullptr) {
    return Status(ErrorCode::resource_exhausted, concat("cannot connect to ", where, ": out of memory"));
  }
  if (context->err != 0) {
    return Status(ErrorCode::unavailable, concat("cannot connect to ", where, ": ", context->errstr));
  }
  redisEnableKeepAlive(context.get());  // a long wait must notice that the server's machine is gone
  ::fcntl(context->fd, F_SETFD, FD_CLOEXEC);
  RedisClient client(std::move(context), timeout);
  client.where_ = where;
  if (!tls) return client;
  Result<std::unique_ptr<io::TlsClient>> started = io::TlsClient::start(client.context_->fd, *tls, timeout);
  if (!started) return client.tls_error(started.status());
  client.tls_ = *std::move(started);
  return client;
}

Result<RedisClient> RedisClient::connect_local(const std::string& path, Millis timeout) {
  std::unique_ptr<redisContext, Free> context(redisConnectUnixWithTimeout(path.c_str(), to_timeval(timeout)));
  if (context == nullptr) return Status(ErrorCode::resource_exhausted, "out of memory");
  if (context->err != 0) return Status(ErrorCode::unavailable, context->errstr);
  return RedisClient(std::move(context), timeout);
}

int RedisClient::socket() const { return context_->fd; }

// A certificate that was refused would be refused again, like a wrong password.
Status RedisClient::tls_error(const Status& error) const {
  const ErrorCode code = error.code() == ErrorCode::permission_denied ? ErrorCode::invalid_argument : error.code();
  return {code, concat("cannot connect securely to ", where_, ": ", error.message()), ErrorKind::tls_failed};
}

// A server that accepts only TLS closes a plain connection at its first bytes, perhaps with an alert.
Status RedisClient::lost_connection(const Status& error) const {
  if (has_had_reply_ || tls_ != nullptr || where_.empty()) return error;
  return {error.code(),
          concat(error.message(), "; the server may accept only TLS", was_secret_refused_ ? kSecretRefusedNote : ""),
          ErrorKind::may_need_tls};
}

Result<RedisReply> RedisClient::command(const std::vector<std::string>& arguments,
                                        const std::function<bool()>& keeps_waiting) {
  // The commands that connect also print, and treat a closed pipe as an error.
  std::signal(SIGPIPE, SIG_IGN);
  std::string request, input;
  protocol::append_request(request, std::vector<std::string_view>(arguments.begin(), arguments.end()));
  std::string_view unsent = request;
  void* received = nullptr;
  // A server may answer before it has read the whole request, but it closes the connection then.
  for (Micros moved_at = io::read_mono(); received == nullptr; input.clear()) {
    const Millis waited = (io::read_mono() - moved_at) / kMicrosPerMilli;
    const Result<bool> moved = exchange(unsent, input, std::max<Millis>(timeout_ - waited, 0));
    if (!moved) return lost_connection(moved.status());
    if (*moved) {
      moved_at = io::read_mono();
    } else if (io::read_mono() - moved_at >= timeout_ * kMicrosPerMilli) {
      if (!keeps_waiting || !keeps_waiting()) return no_answer_in_time();
      moved_at = io::read_mono();
    }
    redisReader* const reader = context_->reader;
    if (redisReaderFeed(reader, input.data(), input.size()) != REDIS_OK ||
        redisReaderGetReply(reader, &received) != REDIS_OK) {
      return lost_connection({ErrorCode::outcome_unknown, reader->errstr});
    }
  }
  has_had_reply_ = true;
  const std::unique_ptr<redisReply, void (*)(void*)> reply(static_cast<redisReply*>(received), freeReplyObject);
  if (reply->type != REDIS_REPLY_ERROR) return to_reply(*reply);
  const Status error = error_of_reply({reply->str, reply->len});
  std::string text(error.message());
  // The reply names a forbidden command, but not the command that had a forbidden key or channel.
  if (error.is(ErrorKind::no_permission) && protocol::error_details(text).subject.empty())
    append_text(text, " (in ", printable(arguments.front()), ')');
  if (was_secret_refused_ &&
      error.is(ErrorKind::no_auth, ErrorKind::wrong_password, ErrorKind::no_permission, ErrorKind::denied))
    text += kSecretRefusedNote;
  return Status(error.code(), std::move(text), error.kind());
}

Result<bool> RedisClient::exchange(std::string_view& out, std::string& in, Millis wait) {
  if (tls_ == nullptr) return exchange_plain(out, in, wait);
  Result<bool> moved = tls_->exchange(out, in, wait);
  if (!moved && moved.status().code() == ErrorCode::permission_denied) return tls_error(moved.status());
  return moved;
}

Result<bool> RedisClient::exchange_plain(std::string_view& out, std::string& in, Millis wait) {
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

Result<RedisReply> ask_once(const RedisEndpoint& endpoint, const std::vector<std::string>& words, Millis timeout) {
  Result<RedisClient> client = RedisClient::connect(endpoint, timeout);
  return client ? client->command(words) : client.status();
}

}  // namespace chainring::client
