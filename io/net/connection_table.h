// Owns the connections of a Network, and finds them by their ids. Internal to io.
//
// An id is never used twice, and a later connection has a greater one. Thread-safety: none; belongs to its Network.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "io/net/connection.h"

namespace chainring::io {

class ConnectionTable {
 public:
  Connection& add(Fd fd, std::string peer, Connection::State state);
  // The connection is not found any more, but it stays in memory until free_removed().
  void remove(const Connection& connection);
  [[nodiscard]] bool has_removed() const { return !removed_.empty(); }
  void free_removed() { removed_.clear(); }

  // Finds a connection that the process may still use.
  [[nodiscard]] Connection* find(ConnId conn) const {
    Connection* connection = find_any(conn);
    return connection != nullptr && connection->alive() ? connection : nullptr;
  }
  // Also finds one that is only flushing or lingering.
  [[nodiscard]] Connection* find_any(ConnId conn) const {
    const uint64_t index = conn & kIndexMask;
    if (index >= places_.size()) return nullptr;
    Connection* connection = places_[index].get();
    return connection != nullptr && connection->id == conn ? connection : nullptr;
  }

  [[nodiscard]] size_t count() const { return places_.size() - free_indices_.size(); }
  // All connections, with nullptr where a place is free. A loop over them may call remove(), but not add().
  [[nodiscard]] const std::vector<std::unique_ptr<Connection>>& places() const { return places_; }

  // Adds the connection to links(), which may also have some that are closed by now.
  void note_link(ConnId conn);
  [[nodiscard]] const std::vector<ConnId>& links() const { return links_; }

 private:
  // The low bits of a ConnId are an index into `places_`, and the high bits are a serial number.
  static constexpr unsigned kIndexBits = 24;
  static constexpr uint64_t kIndexMask = (uint64_t{1} << kIndexBits) - 1;

  std::vector<std::unique_ptr<Connection>> places_;
  std::vector<uint32_t> free_indices_;
  uint64_t next_serial_ = 1;
  std::vector<std::unique_ptr<Connection>> removed_;
  std::vector<ConnId> links_;
};

}  // namespace chainring::io
