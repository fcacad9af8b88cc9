// Hears at the head of each slot which keys are read by clients that cache them, which keys change, and what scripts
// do.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "base/ids.h"
#include "base/world/transport.h"
#include "node/serve/outbox.h"
#include "protocol/wire/channel_messages.h"

namespace chainring::node {

// Who has sent a request: a router's link, or kNoConn for this node's own clients. `client`: which of them, when it
// tracks keys; else 0.
struct Origin {
  ConnId link = kNoConn;
  uint64_t client = 0;
};

class KeyObserver {
 public:
  virtual ~KeyObserver() = default;
  // Whether it wants to hear of changes.
  [[nodiscard]] virtual bool observes() const = 0;
  // `hashes`: of the keys, by engine::Database::hash_of().
  virtual void keys_read(Slot slot, std::span<const uint64_t> hashes, const Origin& by) = 0;
  virtual void keys_changed(Slot slot, std::string_view ops, const Origin& by) = 0;
  // `to`: where the reply to the script's request goes, later.
  virtual void script_ran(const Destination& to, protocol::ScriptRan&& ran) = 0;
};

}  // namespace chainring::node
