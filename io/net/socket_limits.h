// Measures the queues of the sockets of a Network, and limits their buffers while memory is short [socket-budget].
// A SocketBudget chooses the sizes, and this class makes the system calls. Internal to io.
//
// Thread-safety: none; belongs to its Network. Units: bytes. `now` is the time at which the last turn began.
#pragma once

#include <cstddef>

#include "base/time.h"
#include "io/net/acceptor.h"
#include "io/net/connection_table.h"
#include "io/net/input_memory.h"
#include "io/net/ring_driver.h"
#include "io/net/socket_budget.h"

namespace chainring::io {

class SocketLimits {
 public:
  // The budget covers the connections, their input, the listeners, and what the ring is about to send. All references
  // outlive it.
  SocketLimits(const ConnectionTable& connections, InputMemory& input, Acceptor& acceptor, const RingDriver& ring)
      : connections_(connections), input_(input), acceptor_(acceptor), ring_(ring) {}

  // With 0, as at first, there is no limit.
  void set_budget(size_t bytes, Micros now);

  void begin_turn(Micros now) {
    if (now >= measure_at_) measure_buffers(now);
  }
  // The latest time for the next begin_turn().
  [[nodiscard]] Micros next_deadline() const { return wake_to_measure_at_; }

  void note_accepted(Connection& connection, Micros now) {
    if (has_budget()) enter_budget(connection, now);
  }
  // So many bytes may have entered a queue of this connection.
  void note_traffic(Connection& connection, size_t bytes, Micros now) {
    connection.use.unmeasured += bytes;
    if (budget_.add_traffic(bytes)) measure_buffers(now);
  }
  // Call it after a read. It may move the input, so never call it during a turn.
  void note_input(Connection& connection, size_t size_before, Micros now) {
    const size_t bytes = connection.input.size() - size_before;
    if (bytes >= kSocketBufferBytesMin || input_.is_much()) note_long_input(connection, bytes, now);
  }

  // Sets Connection::read_bytes_max for the next read.
  void limit_read(Connection& connection) const;
  // Sizes the buffers of this connection at once, instead of after the next measurement.
  void limit_buffers(Connection& connection, Micros now) const;

 private:
  [[nodiscard]] bool has_budget() const { return budget_.total() != 0; }
  void enter_budget(Connection& connection, Micros now);
  void limit_listeners();
  void measure_buffers(Micros now);
  void note_long_input(Connection& connection, size_t bytes, Micros now);

  const ConnectionTable& connections_;
  InputMemory& input_;
  Acceptor& acceptor_;
  const RingDriver& ring_;
  SocketBudget budget_;
  Micros measure_at_ = kNever;          // in the first turn from then on
  Micros wake_to_measure_at_ = kNever;  // no event says that the queue of a held connection grows
  bool has_limited_listeners_ = false;  // at any time so far
};

}  // namespace chainring::io
