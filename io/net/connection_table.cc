#include "io/net/connection_table.h"

#include <utility>

#include "base/check.h"

namespace chainring::io {

Connection& ConnectionTable::add(Fd fd, std::string peer, Connection::State state) {
  if (free_indices_.empty()) {
    ASSERT(places_.size() <= kIndexMask, "the system has fewer file descriptors than this");
    free_indices_.push_back(static_cast<uint32_t>(places_.size()));
    places_.emplace_back();
  }
  const uint32_t index = free_indices_.back();
  free_indices_.pop_back();
  const ConnId id = (next_serial_++ << kIndexBits) | index;
  places_[index] = std::make_unique<Connection>(id, std::move(fd), std::move(peer), state);
  return *places_[index];
}

void ConnectionTable::remove(const Connection& connection) {
  const auto index = static_cast<uint32_t>(connection.id & kIndexMask);
  removed_.push_back(std::move(places_[index]));
  free_indices_.push_back(index);
}

void ConnectionTable::note_link(ConnId conn) {
  std::erase_if(links_, [&](ConnId id) { return id == conn || find(id) == nullptr; });
  links_.push_back(conn);
}

}  // namespace chainring::io
