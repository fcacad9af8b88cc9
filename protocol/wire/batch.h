// A frame that carries a batch of requests, or of answers to writes. Each item is a message and its body, and the
// message's field `body_bytes` says where the next item begins. The receiver handles the items in their order.
//
// Thread-safety: none; one owner.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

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
    auto write = [this]<class... Field>(const Field&... fields) {
      if constexpr (PlainNumbers<Field...>) {
        char* at = extend((sizeof(Field) + ...));
        ((std::memcpy(at, &fields, sizeof(Field)), at += sizeof(Field)), ...);
      } else {
        (append_encoded(fields), ...);
      }
    };
    message.fields(write);
    append(body);
  }
  [[nodiscard]] bool empty() const { return size_ == 0; }
  [[nodiscard]] bool full() const { return size_ >= kFullBytes; }
  [[nodiscard]] size_t bytes() const { return size_; }

  // Appends the frame to a link's output, and begins the next batch. With nullptr, the items are dropped.
  void end(std::string* out, WireVersion version) {
    if (out != nullptr)
      append_frame(*out, {type_, version}, [this](std::string& payload) { payload.append(room_.data(), size_); });
    size_ = 0;
    if (room_.size() > 4 * kFullBytes) room_ = std::vector<char>();
  }

 private:
  [[nodiscard]] char* extend(size_t bytes) {
    size_ += bytes;
    if (size_ > room_.size()) grow();
    return room_.data() + size_ - bytes;
  }
  [[gnu::noinline]] void grow() { room_.resize(size_ + kFullBytes / 4); }
  void append(std::string_view bytes) { bytes.copy(extend(bytes.size()), bytes.size()); }
  [[gnu::noinline]] void append_encoded(const auto& field) { append(encode(field)); }

  FrameType type_;
  std::vector<char> room_;  // begins with the items
  size_t size_ = 0;
};

}  // namespace chainring::protocol
