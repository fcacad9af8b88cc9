// A frame that carries a batch of requests, or of answers to writes. Each item is a message and its body, and the
// message's field `body_bytes` says where the next item begins. The receiver handles the items in their order.
//
// Thread-safety: none; one owner.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "protocol/wire/frame.h"
#include "protocol/wire/messages.h"

namespace chainring::protocol {

// Takes the first item off the payload. Returns false, and changes `payload` in no way, if there is no whole item.
template <class Message>
[[nodiscard]] bool take_item(std::string_view& payload, Message& message, std::string_view& body) {
  std::string_view rest;
  if (!split_payload(payload, message, rest)) return false;
  if (message.body_bytes != kRestOfFrame && message.body_bytes > rest.size()) return false;
  body = rest.substr(0, message.body_bytes);
  payload = rest.substr(body.size());
  return true;
}

// Collects the items of one frame.
class Batch {
 public:
  // The receiver begins with a frame only when all of it has arrived, so a batch ends at about this size.
  static constexpr size_t kFullBytes = size_t{16} << 10;

  explicit Batch(FrameType type) : type_(type) {}

  // REQUIRES: the body is shorter than kRestOfFrame.
  template <class Message>
  void add(Message message, std::string_view body) {
    message.body_bytes = static_cast<uint32_t>(body.size());
    ByteWriter writer(items_);
    writer(message);
    writer.raw(body);
  }
  [[nodiscard]] bool empty() const { return items_.empty(); }
  [[nodiscard]] bool full() const { return items_.size() >= kFullBytes; }
  [[nodiscard]] size_t bytes() const { return items_.size(); }

  // Appends the frame to a link's output, and begins the next batch. With nullptr, the items are dropped.
  void end(std::string* out) {
    if (out != nullptr) append_frame(*out, type_, [this](std::string& payload) { payload.append(items_); });
    items_.clear();
    if (items_.capacity() > 4 * kFullBytes) items_.shrink_to_fit();
  }

 private:
  FrameType type_;
  std::string items_;
};

}  // namespace chainring::protocol
