#include "peer/pieces.h"

#include <utility>

namespace chainring::peer {

bool PieceSender::must_wait(Order order) const {
  return order == kBehindAll ? !orders_.empty() : order != kUnordered && orders_.contains(order);
}

void PieceSender::add(Order order, protocol::FrameType type, std::string message, std::string_view tail) {
  ASSERT(message.size() + tail.size() <= protocol::kFramePayloadMax, "frames are built within their limit");
  frames_.push_back({order, type, std::move(message), SharedBytes(tail)});
  if (!must_wait(order)) find_stream(frames_.back());
  bytes_ += frames_.back().cost();
  orders_.insert(order);
}

void PieceSender::find_stream(Frame& frame) {
  if (frame.stream || streams_.all()) return;
  uint8_t stream = 0;
  while (streams_[stream]) ++stream;
  streams_.set(stream);
  frame.stream = stream;
  streamed_bytes_ += frame.cost();
}

// Other frames wait for what is in the output, so it is kept short. Where they fill it themselves, pieces get half.
bool PieceSender::is_due(const Transport& transport, ConnId conn) const {
  return !empty() && (transport.unsent(conn) <= kOutputLowWater || transport.backlog_sent(conn) >= due_at_);
}

void PieceSender::send(Transport& transport, ConnId conn) {
  if (!is_due(transport, conn) || transport.output(conn) == nullptr) return;
  const size_t before = transport.unsent(conn);
  orders_.clear();
  for (auto frame = frames_.begin(); frame != frames_.end();) {
    if (!must_wait(frame->order) && send_next(*frame, transport, conn)) {
      bytes_ -= frame->cost();
      frame = frames_.erase(frame);
    } else {
      orders_.insert(frame->order);
      ++frame;
    }
  }
  const size_t added = transport.unsent(conn) - before;
  due_at_ = transport.backlog_sent(conn) + 2 * added;
}

// Returns whether all of the frame has left.
bool PieceSender::send_next(Frame& frame, Transport& transport, ConnId conn) {
  const std::string_view tail = frame.tail;
  if (!frame.stream && tail.size() <= kCopiedBytesMax) {
    protocol::write_frame(transport, conn, protocol::label(frame.type, transport), frame.message, tail);
    return true;
  }
  find_stream(frame);
  if (!frame.stream) return false;
  const protocol::Piece piece{*frame.stream, frame.type, static_cast<uint32_t>(frame.message.size() + tail.size())};
  std::string front = encode(piece);
  if (frame.sent == 0) front.append(frame.message);
  protocol::write_frame(transport, conn, protocol::label(protocol::FrameType::piece, transport), front,
                        tail.substr(frame.sent, kPieceBytes));
  frame.sent += kPieceBytes;
  if (frame.sent < tail.size()) return false;
  streams_.reset(piece.stream);
  streamed_bytes_ -= frame.cost();
  return true;
}

protocol::FrameState PieceReceiver::add(protocol::Frame& frame, std::shared_ptr<const std::string>& owner) {
  protocol::Piece piece;
  std::string_view bytes;
  const bool whole = protocol::split_payload(frame.payload, piece, bytes);
  if (!whole || piece.stream >= kStreamsMax || piece.size > protocol::kFramePayloadMax)
    return protocol::FrameState::error;
  auto& [first, payload] = streams_[piece.stream];
  if (payload.empty()) {
    first = piece;
    payload.reserve(piece.size);  // its pages are touched piece by piece
  }
  if (piece.type != first.type || piece.size != first.size || payload.size() + bytes.size() > piece.size) {
    return protocol::FrameState::error;
  }
  payload.append(bytes);
  if (payload.size() < piece.size) return protocol::FrameState::need_more;
  owner = offer(std::exchange(payload, {}));
  frame.type = piece.type;
  frame.payload = *owner;
  return protocol::FrameState::ready;
}

}  // namespace chainring::peer
