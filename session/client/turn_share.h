// How much one connection may have done in a turn of the event loop. The rest follows in the next turn, after the
// others had theirs. So a connection with a long pipeline delays the others by its share, and not by its pipeline.
//
// Thread-safety: none; plain state of one connection.
#pragma once

#include <cstddef>
#include <cstdint>

namespace chainring::session {

// Requests of one connection in a turn, and their bytes with those of the replies. One request may exceed the bytes.
inline constexpr size_t kTurnRequestsMax = 64;
inline constexpr size_t kTurnBytesMax = size_t{32} * 1024;

class TurnShare {
 public:
  // `turn`: a number that grows with every turn.
  void begin(uint64_t turn) {
    if (turn == turn_) return;
    turn_ = turn;
    requests_ = bytes_ = 0;
  }
  void add_request(size_t bytes) {
    ++requests_;
    bytes_ += bytes;
  }
  void add_reply(size_t bytes) { bytes_ += bytes; }
  void use_up() { requests_ = kTurnRequestsMax; }
  [[nodiscard]] size_t bytes() const { return bytes_; }
  [[nodiscard]] bool used_up() const { return requests_ >= kTurnRequestsMax || bytes_ >= kTurnBytesMax; }

 private:
  uint64_t turn_ = 0;
  size_t requests_ = 0;
  size_t bytes_ = 0;
};

}  // namespace chainring::session
