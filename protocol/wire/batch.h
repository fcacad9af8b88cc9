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

  // It sets message.body_bytes. REQUIRES: the body is shorter than kRestOfFrame.
  template <class Message>
  void add(Message&& message, std::string_view body) {
    message.body_bytes = static_cast<uint32_t>(body.size());
    const size_t bytes_max = sizeof(Message) + body.size();  // without the fields of variable length
    char* at = make_room(bytes_max);
    auto write = [&]<class... Field>(const Field&... fields) {
      if constexpr (PlainNumbers<Field...>) {
        ((std::memcpy(at, &fields, sizeof(Field)), at += sizeof(Field)), ...);
      } else {
        ((at = write_encoded(at, fields, bytes_max)), ...);
      }
    };
    message.fields(write);
    size_ = static_cast<size_t>(at - room_.data()) + body.size();
    body.copy(at, body.size());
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
  // Returns the end of the items.
  [[nodiscard]] char* make_room(size_t bytes) {
    if (size_ + bytes > room_.size()) grow(bytes);
    return room_.data() + size_;
  }
  [[gnu::noinline]] void grow(size_t bytes) { room_.resize(size_ + bytes + kFullBytes / 4); }
  // Returns the end of the field, behind which there is room for `more` bytes.
  [[gnu::noinline]] char* write_encoded(const char* at, const auto field, size_t more) {
    const std::string bytes = encode(field);
    size_ = static_cast<size_t>(at - room_.data());
    char* const to = make_room(bytes.size() + more);
    return to + bytes.copy(to, bytes.size());
  }

  FrameType type_;
  std::vector<char> room_;  // begins with the items
  size_t size_ = 0;
};

}  // namespace chainring::protocol
