#include "router/waiting/lock_replies.h"

#include "protocol/placement_rules.h"
#include "protocol/resp.h"
#include "protocol/slot.h"
#include "protocol/wire/lock_messages.h"

namespace chainring::router {

std::optional<LockReplies::Reply> LockReplies::answered(const Recipient& to, std::string_view reply, Micros now,
                                                        Micros deadline) {
  const uint32_t leg = to.operation == this ? to.leg : ++last_leg_;
  Reply& held = held_[leg];
  if (to.operation != this) {
    const std::vector<protocol::LockMessage> messages = protocol::take_messages(reply);
    held = {to, std::string(reply), messages.size() + 1};  // a message may fail while it is submitted
    for (const auto& [sharded, channel, text] : messages) {
      const std::string_view args[] = {sharded ? "SPUBLISH" : "PUBLISH", channel, text};
      const uint16_t flags = protocol::request_flags(protocol::RespVersion::resp2, true);
      // The client's later publishers wait for it [publishers-wait].
      dispatcher_.submit({table_.placement().has_home() ? protocol::kHomeSlot : protocol::slot_of(channel),
                          0,
                          flags,
                          protocol::request_bytes(args),
                          {to.ticket, this, leg},
                          deadline,
                          true,
                          0,
                          session::Rank::message},
                         now);
    }
  } else if (!reply.starts_with(':')) {
    held.text = protocol::error_reply(protocol::errors::kOutcomeUnknown);
  }
  if (--held.open_messages > 0) return std::nullopt;
  return std::move(held_.extract(leg).mapped());
}

}  // namespace chainring::router
