// Sends replies on the links of routers, large ones in pieces. Replies may pass each other, as they do in the outbox:
// the router puts them in order [client-order].
//
// Thread-safety: none; one owner. The Transport is not owned and outlives it.
#pragma once

#include <algorithm>
#include <map>
#include <string>
#include <string_view>

#include "session/peer/pieces.h"

namespace chainring::node {

class ReplyFrames {
 public:
  explicit ReplyFrames(Transport& transport) : transport_(transport) {}

  // Links that are closed are ignored.
  template <class Message>
  void send(ConnId link, protocol::FrameType type, const Message& message, std::string_view body) {
    std::string* const out = transport_.output(link);
    if (out == nullptr) return;
    if (body.size() <= kCopiedBytesMax) return protocol::append_frame(*out, type, message, body);
    links_[link].add(session::PieceSender::kUnordered, type, encode(message), body);
  }
  // For a message that must not pass any reply [invalidation-order].
  template <class Message>
  void send_behind_replies(ConnId link, protocol::FrameType type, const Message& message) {
    if (!links_.contains(link)) return send(link, type, message, {});
    links_[link].add(session::PieceSender::kBehindAll, type, encode(message), {});
  }

  // The unsent bytes of a link, without the few replies that are leaving in pieces.
  [[nodiscard]] size_t backlog(ConnId link) const {
    const auto found = links_.find(link);
    return transport_.unsent(link) + (found == links_.end() ? 0 : found->second.waiting_bytes());
  }

  [[nodiscard]] bool has_pieces_due() const {
    return std::any_of(links_.begin(), links_.end(),
                       [this](const auto& one) { return one.second.is_due(transport_, one.first); });
  }
  // Call it once in a turn. Calls then(link) for each link that had pieces to send.
  template <class Then>
  void send_pieces(Then&& then) {
    for (auto& [link, pieces] : links_) {
      pieces.send(transport_, link);
      then(link);
    }
    std::erase_if(links_, [](const auto& one) { return one.second.empty(); });
  }
  void forget(ConnId link) { links_.erase(link); }

 private:
  Transport& transport_;
  std::map<ConnId, session::PieceSender> links_;  // none is empty
};

}  // namespace chainring::node
