// Sends replies and published messages to other processes, large ones in pieces. Replies may pass each other, as they
// do in the outbox: the router puts them in order [client-order]. No message or reply passes a message of the same slot
// [channel-order].
//
// Thread-safety: none; one owner. The Transport is not owned and outlives it.
#pragma once

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "peer/pieces.h"
#include "protocol/split_reply.h"
#include "protocol/wire/delivery_messages.h"

namespace chainring::node {

class ReplyFrames {
 public:
  // A small reply waits behind about so many unsent bytes.
  static constexpr size_t kBacklogBytesMax = size_t{256} << 10;

  explicit ReplyFrames(Transport& transport) : transport_(transport) {}

  // Links that are closed are ignored.
  template <class Message>
  void send(ConnId link, protocol::FrameType type, const Message& message, std::string_view body = {}) {
    if (body.size() <= kCopiedBytesMax) return protocol::send_frame(transport_, link, type, message, body);
    if (transport_.output(link) == nullptr) return;
    links_[link].add(peer::PieceSender::kUnordered, type, encode(message), body);
  }
  // The long strings of the body are copied only if it leaves in pieces [sent-from-storage].
  template <class Message>
  void send_split(ConnId link, protocol::FrameType type, const Message& message, const protocol::SplitReply& body) {
    if (body.size() > kCopiedBytesMax) return send(link, type, message, *offer(body.joined()));
    std::string* const out = transport_.output(link);
    if (out == nullptr) return;
    const size_t begin = out->size();
    protocol::append_frame(*out, protocol::label(type, transport_), message, std::string_view());
    protocol::end_frame(*out, begin, body.size());
    body.write(transport_, link);
  }
  // For a reply to a request in `slot`.
  template <class Message>
  void send_behind_messages(ConnId link, Slot slot, protocol::FrameType type, const Message& message,
                            std::string_view body) {
    if (!has_message_of(link, slot)) return send(link, type, message, body);
    links_[link].add(slot, type, encode(message), body);
  }
  void deliver(ConnId link, const protocol::Delivery& delivery, std::string_view text) {
    constexpr auto kType = protocol::FrameType::delivery;
    if (text.size() <= kCopiedBytesMax) return send_behind_messages(link, delivery.slot, kType, delivery, text);
    if (transport_.output(link) != nullptr) links_[link].add(delivery.slot, kType, encode(delivery), text);
  }
  void publish(ConnId link, const protocol::Published& published) {
    if (published.message.size() <= kCopiedBytesMax && !has_message_of(link, published.slot)) {
      return send(link, protocol::FrameType::published, published);
    }
    if (transport_.output(link) == nullptr) return;
    std::string head;
    ByteWriter writer(head);
    published.fields_before_message(writer);
    writer.varint(published.message.size());
    links_[link].add(published.slot, protocol::FrameType::published, std::move(head), published.message);
  }
  // For a message that must not pass any reply [invalidation-order].
  template <class Message>
  void send_behind_replies(ConnId link, protocol::FrameType type, const Message& message) {
    if (!links_.contains(link)) return send(link, type, message);
    links_[link].add(peer::PieceSender::kBehindAll, type, encode(message), {});
  }

  // Whether further requests of this link have to wait [work-needs-room]. The few replies that are leaving in pieces
  // hold nothing up, unless those of all links take more than `bytes_max`.
  [[nodiscard]] bool is_full(ConnId link, size_t bytes_max) const {
    const auto found = links_.find(link);
    if (found == links_.end()) return transport_.unsent(link) > kBacklogBytesMax;
    return transport_.unsent(link) + found->second.waiting_bytes() > kBacklogBytesMax || bytes_in_pieces() > bytes_max;
  }
  [[nodiscard]] size_t bytes_of(ConnId link) const {
    const auto found = links_.find(link);
    return transport_.unsent(link) + (found == links_.end() ? 0 : found->second.bytes());
  }

  [[nodiscard]] bool has_pieces() const { return !links_.empty(); }
  [[nodiscard]] bool has_pieces_due() const {
    return std::any_of(links_.begin(), links_.end(),
                       [this](const auto& one) { return one.second.is_due(transport_, one.first); });
  }
  // Call it once in a turn.
  void send_pieces() {
    for (auto& [link, pieces] : links_) pieces.send(transport_, link);
    std::erase_if(links_, [](const auto& one) { return one.second.empty(); });
  }
  void forget(ConnId link) {
    links_.erase(link);
    silent_.erase(link);
  }

  // A link is silent when nothing has come on it for a lease. Nobody should begin to wait for an answer on it.
  void note_silence(ConnId link, bool is_silent) {
    if (is_silent) silences_ += silent_.insert(link).second ? 1U : 0U;
    if (!is_silent) silent_.erase(link);
  }
  [[nodiscard]] bool is_silent(ConnId link) const { return silent_.contains(link); }
  [[nodiscard]] uint64_t silences() const { return silences_; }  // how often a link has fallen silent

 private:
  [[nodiscard]] size_t bytes_in_pieces() const {
    size_t bytes = 0;
    for (const auto& [link, pieces] : links_) bytes += pieces.bytes();
    return bytes;
  }
  [[nodiscard]] bool has_message_of(ConnId link, Slot slot) const {
    const auto found = links_.find(link);
    return found != links_.end() && found->second.takes(slot, {});
  }

  Transport& transport_;
  std::map<ConnId, peer::PieceSender> links_;  // none is empty
  std::set<ConnId> silent_;
  uint64_t silences_ = 0;
};

}  // namespace chainring::node
