#include "server/host/service_manager.h"

#include <sys/socket.h>
#include <sys/un.h>

#include <cerrno>
#include <cstddef>
#include <cstdlib>
#include <cstring>

#include "base/text.h"
#include "io/fd.h"

namespace chainring::server {

void ServiceReport::update(const Status& health, Micros now, const Send& send) {
  const bool becomes_ready = !ready_ && (health.ok() || now >= late_at_);
  const std::string status = health.ok() ? "serves" : concat("does not serve: ", health.message());
  if (!becomes_ready && status == status_) return;
  if (!send(concat(becomes_ready ? "READY=1\n" : "", "STATUS=", status, '\n'))) return;
  status_ = status;
  ready_ = ready_ || becomes_ready;
}

void ServiceReport::extend_stop(uint64_t progress, const Send& send) {
  if (!told_progress(progress) && send(concat("EXTEND_TIMEOUT_USEC=", kStopExtension, '\n'))) stop_progress_ = progress;
}

ServiceNotifier::ServiceNotifier(Micros started_at) : report_(started_at) {
  if (const char* const value = std::getenv("NOTIFY_SOCKET"); value != nullptr) socket_ = value;
  ::unsetenv("NOTIFY_SOCKET");
}

void ServiceNotifier::notify(const Status& health, uint64_t stop_progress, Micros now) {
  if (!has_manager()) return;
  const auto send = [&](std::string_view text) { return tell_service_manager(socket_, text); };
  report_.update(health, now, send);
  report_.extend_stop(stop_progress, send);
}

bool tell_service_manager(const std::string& socket, std::string_view text) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (socket.size() < 2 || socket.size() >= sizeof address.sun_path) return true;
  std::memcpy(address.sun_path, socket.data(), socket.size());
  if (socket[0] == '@') address.sun_path[0] = '\0';  // a name without a file
  const io::Fd fd(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + socket.size());
  const auto* const to = reinterpret_cast<const sockaddr*>(&address);
  if (!fd.is_open()) return false;
  const bool sent = ::sendto(fd.number(), text.data(), text.size(), MSG_NOSIGNAL, to, size) >= 0;
  return sent || (errno != EAGAIN && errno != ENOBUFS && errno != ENOMEM);
}

}  // namespace chainring::server
