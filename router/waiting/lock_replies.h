// Publishes the messages that precede a reply of the leading coordinator, and holds the reply until the heads of their
// channels have answered [lock-messages]. If a message fails, the reply says that the outcome is unknown.
//
// Thread-safety: none. What the constructor gets is not owned and outlives it. Limits: a reply is held until its
// messages time out.
#pragma once

#include <map>

#include "router/operation/operation.h"

namespace chainring::router {

class LockReplies final : public session::LegOwner {
 public:
  struct Reply {
    Recipient to;
    std::string text;
    size_t open_messages = 0;
  };

  LockReplies(Dispatcher& dispatcher, const ring::Table& table) : dispatcher_(dispatcher), table_(table) {}

  // Takes a reply that begins with messages, or the answer to one of those messages. Returns the reply without its
  // messages when it may leave.
  [[nodiscard]] std::optional<Reply> answered(const Recipient& to, std::string_view reply, Micros now, Micros deadline);

 private:
  Dispatcher& dispatcher_;
  const ring::Table& table_;
  std::map<uint32_t, Reply> held_;  // by Recipient::leg
  uint32_t last_leg_ = 0;
};

}  // namespace chainring::router
