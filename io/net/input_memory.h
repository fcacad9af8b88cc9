// The memory of the input buffers of all connections. Internal to io.
//
// Whatever changes the capacity of a Connection's input goes through this class, so that its sum is right. It does not
// refuse anything: the caller asks has_room() first. Thread-safety: none; belongs to its Network. Units: bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include "io/net/block_pool.h"
#include "io/net/connection.h"

namespace chainring::io {

class InputMemory {
 public:
  explicit InputMemory(size_t bytes_max) : bytes_max_(bytes_max) {}

  [[nodiscard]] size_t capacity() const { return capacity_; }
  [[nodiscard]] bool has_room(size_t more_bytes) const { return capacity_ + more_bytes <= bytes_max_; }
  // While there is much input, clients get short reads and keep no spare room [socket-budget].
  [[nodiscard]] bool is_much() const { return capacity_ > much_above_; }
  void set_much_above(size_t bytes) { much_above_ = bytes; }  // at first, no amount is much
  // For blocks that belong to no input buffer. They are not counted.
  [[nodiscard]] BlockPool& pool() { return pool_; }

  // These four call the functions of the same names in Connection and ReadBuffer.
  [[nodiscard]] Connection::Received receive(Connection& connection) {
    const size_t before = connection.input.capacity();
    const Connection::Received received = connection.receive(pool_);
    note_change(connection, before);
    return received;
  }
  void take(Connection& connection, Block&& block, size_t count) {
    const size_t before = connection.input.capacity();
    connection.take(std::move(block), count, pool_);
    note_change(connection, before);
  }
  [[nodiscard]] std::span<char> make_space(Connection& connection, size_t bytes) {
    const size_t before = connection.input.capacity();
    const ReadBuffer::Space space = connection.input.make_space(bytes, pool_);
    note_change(connection, before);
    return {space.at, space.size};
  }
  void shrink_to_fit(Connection& connection) {
    const size_t before = connection.input.capacity();
    connection.input.shrink_to_fit(pool_);
    note_change(connection, before);
  }

  // Gives back the memory that the connection does not need. This invalidates views of its input.
  void release(Connection& connection) {
    const size_t before = connection.input.capacity();
    connection.input.release_if_empty(pool_);
    if (!connection.reading && is_much()) connection.input.shrink_to_fit(pool_);
    note_change(connection, before);
  }
  // The same, in finish_turn(). REQUIRES: !connection.in_emptied_list, and the connection is not freed before then.
  void release_after_turn(Connection& connection) {
    connection.in_emptied_list = true;
    emptied_.push_back(&connection);
  }
  void finish_turn() {
    for (Connection* connection : emptied_) {
      connection->in_emptied_list = false;
      if (connection->state != Connection::State::closed) release(*connection);
    }
    emptied_.clear();
  }
  // The input of a closed connection stays valid, but it does not count any more.
  void note_closed(const Connection& connection) { capacity_ -= connection.input.capacity(); }

 private:
  void note_change(const Connection& connection, size_t before) { capacity_ += connection.input.capacity() - before; }

  const size_t bytes_max_;
  size_t much_above_ = SIZE_MAX;
  size_t capacity_ = 0;
  std::vector<Connection*> emptied_;
  BlockPool pool_;
};

}  // namespace chainring::io
