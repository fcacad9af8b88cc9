// Large frames cross a link in pieces, so that other frames pass between them and no turn copies much (docs/wire.md).
// Both classes belong to one direction of one connection, and go with it.
//
// Limits: kStreamsMax frames are in pieces at once. The owner bounds those that wait, by waiting_bytes().
// Thread-safety: none.
#pragma once

#include <array>
#include <bitset>
#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "base/shared_bytes.h"
#include "base/world/transport.h"
#include "protocol/wire/frame.h"

namespace chainring::peer {

inline constexpr size_t kPieceBytes = size_t{128} << 10;
inline constexpr size_t kStreamsMax = 8;

class PieceSender {
 public:
  // Which earlier frames a frame may not pass: those of the same slot, none, or all.
  using Order = uint32_t;
  static constexpr Order kUnordered = 0x10000;
  static constexpr Order kBehindAll = 0x10001;

  // Whether a frame with this tail has to go through add(). All others go straight to the output.
  [[nodiscard]] bool takes(Order order, std::string_view tail) const {
    return tail.size() > kCopiedBytesMax || (!frames_.empty() && must_wait(order));
  }
  // The payload is `message` and then `tail`, which is kept as SharedBytes.
  void add(Order order, protocol::FrameType type, std::string message, std::string_view tail);

  // Whether send() has something to do. While frames are left, it is so again by the next `drained` event.
  [[nodiscard]] bool is_due(const Transport& transport, ConnId conn) const;
  // Sends a piece of each frame that is under way, and what has waited for those that end. Call it once in a turn.
  void send(Transport& transport, ConnId conn);

  [[nodiscard]] bool empty() const { return frames_.empty(); }
  [[nodiscard]] size_t bytes() const { return bytes_; }                            // of all frames that are kept
  [[nodiscard]] size_t waiting_bytes() const { return bytes_ - streamed_bytes_; }  // of those that are not under way

 private:
  struct Frame {
    Order order;
    protocol::FrameType type;
    std::string message;
    SharedBytes tail;
    size_t sent = 0;  // of the tail
    std::optional<uint8_t> stream = {};

    [[nodiscard]] size_t cost() const { return sizeof(Frame) + message.size() + tail.size(); }
  };

  [[nodiscard]] bool must_wait(Order order) const;
  void find_stream(Frame& frame);
  [[nodiscard]] bool send_next(Frame& frame, Transport& transport, ConnId conn);

  std::list<Frame> frames_;
  std::set<Order> orders_;            // of frames_
  std::bitset<kStreamsMax> streams_;  // that are in use
  size_t bytes_ = 0;
  size_t streamed_bytes_ = 0;
  uint64_t due_at_ = 0;  // a value of Transport::backlog_sent()
};

class PieceReceiver {
 public:
  // Takes a `piece` frame. With `ready` it was the last one: type and payload of `frame` are the large frame's now, and
  // `owner` has that payload, as offered memory. After `error` the connection has to be closed.
  [[nodiscard]] protocol::FrameState add(protocol::Frame& frame, std::shared_ptr<const std::string>& owner);
  // Forgets the unfinished frames, and frees their memory.
  void clear() {
    for (Stream& stream : streams_) std::string().swap(stream.payload);
  }

 private:
  struct Stream {
    protocol::Piece first;
    std::string payload;
  };
  std::array<Stream, kStreamsMax> streams_;
};

}  // namespace chainring::peer
