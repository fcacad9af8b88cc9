// How the parts of a transaction reach each other. This node may lead a transaction and take part in it, so messages to
// itself go the same way.
//
// Thread-safety: an interface; all calls come from the owner's thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/world/transport.h"
#include "protocol/wire/frame.h"

namespace chainring::node {

// Longer arguments and replies of steps travel in pieces, so that other messages pass between them.
inline constexpr size_t kStepPieceBytes = size_t{512} << 10;

// A frame that waits.
struct Message {
  protocol::FrameType type;
  std::string payload;
};

class Messenger {
 public:
  virtual ~Messenger() = default;
  // The link to the slot's head, for protocol::kLockPart to the coordinators' leader; kNoConn for this node itself.
  // nullopt: there is none at present, and one is dialled.
  [[nodiscard]] virtual std::optional<ConnId> link_to(Slot slot) = 0;
  // For a slot without a link: whether its head has been out of reach for a lease.
  [[nodiscard]] virtual bool is_silent(Slot slot) const = 0;
  // Sends by a link, or to this node. A message by a link that is closed is lost.
  virtual void send(ConnId link, protocol::FrameType type, std::string_view payload) = 0;
  [[nodiscard]] virtual size_t unsent(ConnId link) const = 0;  // bytes
};

}  // namespace chainring::node
