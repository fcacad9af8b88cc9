#include "io/net/socket_limits.h"

#include <algorithm>
#include <utility>

#include "io/net/socket.h"
#include "io/net/socket_queues.h"

namespace chainring::io {
namespace {

constexpr Micros kMeasureIntervalMin = 5 * kMicrosPerMilli;
constexpr Micros kMeasureIntervalMax = 200 * kMicrosPerMilli;  // a slow reader shows its progress this often
constexpr Micros kMeasureIntervalPerConnection = 15;

// A sender that is held back since then doubles its pause after each attempt. Returns when that pause ends at the
// latest.
Micros end_of_backoff(Micros since, Micros now) {
  constexpr Micros kFirstPause = kMicrosPerSecond, kPauseMax = 120 * kMicrosPerSecond;
  return now + std::min(2 * (now - since), kPauseMax) + kFirstPause;
}

// A small change is not worth a system call.
bool is_near(size_t size, size_t wanted) { return size >= wanted - wanted / 8 && size <= wanted + wanted / 8; }

// The kernel takes a whole packet of up to 64 KiB however low its limit is, so a small limit needs small sends.
void set_send_limit(Connection& connection, size_t limit) {
  if (is_near(connection.use.send_limit, limit)) return;
  connection.use.send_limit = limit;
  connection.send_bytes_max = limit != 0 && limit < kOutputLowWater ? limit : kSendBytesMax;
  limit_unsent(connection.fd.number(), connection.is_tcp, limit == 0 && !connection.is_tcp ? kUsualBufferBytes : limit);
}

// With 0, the buffer gets its former size, and the kernel tunes it again.
void set_receive_size(Connection& connection, size_t size) {
  SocketUse& use = connection.use;
  const int fd = connection.fd.number();
  if (size == 0) {
    if (use.tuned_size == 0) return;
    fix_receive_buffer(fd, std::max(std::exchange(use.tuned_size, 0), use.queues.receive_size));
    return release_receive_buffer(fd);
  }
  if (use.tuned_size != 0 && is_near(use.queues.receive_size, size)) return;
  if (use.tuned_size == 0) use.tuned_size = std::max(use.queues.receive_size, kUsualBufferBytes);
  use.queues.receive_size = size;
  fix_receive_buffer(fd, size);
}

void measure(Connection& connection, Micros now) {
  SocketUse& use = connection.use;
  const SocketQueues before = std::exchange(use.queues, socket_queues(connection.fd.number()));
  const bool may_be_sending = !connection.reading || use.unmeasured + before.received != 0;
  if (use.tuned_size != 0 && may_be_sending) use.resumes_by = end_of_backoff(use.limited_at, now);
  use.unmeasured = 0;
  if (!connection.is_link() && use.queues.sent < before.sent)
    connection.note_read_by_peer(before.sent - use.queues.sent);
  if (use.cut_at == kNever) return;
  if (use.queues.drops != before.drops) use.resends_by = end_of_backoff(use.cut_at, now);
  if (use.tuned_size == 0 && use.resends_by < now) use.cut_at = kNever;
}

}  // namespace

void SocketLimits::set_budget(size_t bytes, Micros now) {
  if (bytes == budget_.total()) return;
  budget_.set_total(bytes);
  input_.set_much_above(has_budget() ? bytes / 4 : SIZE_MAX);
  measure_buffers(now);
}

// The kernel may have made the connection while memory was short.
[[gnu::noinline]] void SocketLimits::enter_budget(Connection& connection, Micros now) {
  if (connection.is_tcp && has_limited_listeners_) {
    connection.use.limited_at = now;
    connection.use.queues = socket_queues(connection.fd.number());
    connection.use.has_first_window = connection.use.queues.receive_size < kUsualBufferBytes;
    if (connection.use.has_first_window) connection.use.tuned_size = kUsualBufferBytes;
  }
  limit_buffers(connection, now);
  limit_listeners();
}

void SocketLimits::limit_listeners() {
  const size_t first_size = budget_.first_receive_size(connections_.count());
  has_limited_listeners_ = has_limited_listeners_ || first_size != 0;
  if (has_limited_listeners_) acceptor_.set_first_receive_buffer(first_size != 0 ? first_size : kUsualBufferBytes);
}

[[gnu::noinline]] void SocketLimits::measure_buffers(Micros now) {
  size_t queued = 0, busy = 0;
  bool has_unread_queue = false;
  for (const RingDriver::Send& one : ring_.sends()) queued += one.connection->unsent();
  for (const std::unique_ptr<Connection>& connection : connections_.places()) {
    if (connection == nullptr || connection->state == Connection::State::connecting) continue;
    const SocketUse& use = connection->use;
    const bool is_quiet = connection->reading && use.unmeasured < kSocketBufferBytesMin && use.cut_at == kNever &&
                          use.queues.received + use.queues.sent == 0;
    if (is_quiet && !budget_.is_short() && !input_.is_much()) continue;
    if (!use.has_ended || use.unmeasured + use.queues.sent != 0 || connection->reading) measure(*connection, now);
    // The role has made no room for the last read of a client that it holds.
    const size_t read_ahead = connection->reading ? 0 : std::min(connection->input.capacity(), kBlockBytesMax);
    const size_t bytes = use.queues.received + use.queues.sent + read_ahead + connection->held_bytes;
    queued += bytes;
    if (bytes != 0) ++busy;
    has_unread_queue = has_unread_queue || (!connection->reading && use.queues.received != 0);
  }
  const bool was_short = budget_.is_short();
  budget_.note_measurement(queued, busy + ring_.sends().size());
  const Micros interval =
      std::max(budget_.time_to_fill(), kMeasureIntervalPerConnection * std::ssize(connections_.places()));
  measure_at_ = has_budget() ? now + std::clamp(interval, kMeasureIntervalMin, kMeasureIntervalMax) : kNever;
  wake_to_measure_at_ = has_unread_queue ? measure_at_ : kNever;
  limit_listeners();
  if (!was_short && !budget_.is_short()) return;

  for (const std::unique_ptr<Connection>& connection : connections_.places()) {
    if (connection != nullptr && connection->state != Connection::State::connecting) limit_buffers(*connection, now);
  }
}

// An idle connection keeps its receive buffer until the budget is exhausted, unless its window is still small.
[[gnu::noinline]] void SocketLimits::limit_buffers(Connection& connection, Micros now) const {
  SocketUse& use = connection.use;
  set_send_limit(connection, connection.is_link() ? 0 : budget_.send_limit());
  if (!connection.is_tcp || !budget_.is_short()) return set_receive_size(connection, 0);
  const bool is_idle = connection.reading && use.tuned_size == 0 && use.queues.received == 0;
  if (is_idle && !use.has_first_window && !budget_.is_exhausted()) return;
  if (use.has_ended) return;
  if (use.queues.receive_size == 0) use.queues = socket_queues(connection.fd.number());
  const ReceiveWindow window = receive_window(connection.fd.number(), use.queues);
  use.has_ended = window.has_ended;
  if (connection.is_link()) return set_receive_size(connection, budget_.link_receive_size(use, window));
  const size_t reading_bytes =
      connection.reading ? std::max<size_t>(connection.input.size(), use.queues.received != 0 ? 1 : 0) : 0;
  if (use.tuned_size == 0 && use.resumes_by < now) use.limited_at = now;
  if (budget_.must_cut(use)) use.cut_at = std::min(use.cut_at, now);
  set_receive_size(connection, budget_.client_receive_size(use, window, reading_bytes, now));
}

[[gnu::noinline]] void SocketLimits::note_long_input(Connection& connection, size_t bytes, Micros now) {
  if (input_.is_much() && !connection.is_link() && connection.input.capacity() <= kBlockBytesMax) {
    // Thousands of clients may have a few bytes each, and a block for each of them would exceed the budget.
    input_.shrink_to_fit(connection);
  }
  if (bytes >= kSocketBufferBytesMin) connection.use.has_first_window = false;
  const bool may_have_more = bytes >= connection.read_bytes_max && connection.use.tuned_size == 0;
  note_traffic(connection, may_have_more ? std::max(bytes, kUsualBufferBytes) : bytes, now);
}

// A client that the role has not admitted yet gets a short read. Each further read of its request doubles the input.
[[gnu::noinline]] void SocketLimits::limit_read(Connection& connection) const {
  const bool is_limited = input_.is_much() && !connection.is_link();
  connection.read_bytes_max =
      is_limited ? std::clamp(std::max(connection.input.size(), budget_.total() / 8 / connections_.places().size()),
                              kSocketBufferBytesMin, kBlockBytesMax)
                 : kBlockBytesMax;
}

}  // namespace chainring::io
