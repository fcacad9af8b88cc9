// Tells a node which replies this router has received [replies-forgotten].
//
// Thread-safety: that of the arguments.
#pragma once

#include "base/settings/settings.h"
#include "protocol/wire/chain_messages.h"
#include "session/sender/dispatcher.h"

namespace chainring::router {

// Answers a frame of the type `receipt_wanted`. A malformed one is ignored.
inline void send_receipt(session::Lane& lane, const protocol::Frame& frame, session::Dispatcher& dispatcher,
                         const Settings& settings) {
  const auto wanted = frame.read<protocol::ReceiptWanted>();
  if (!wanted || wanted->slots.size() > kSlotCount) return;
  protocol::Receipt receipt{settings.number(Setting::request_timeout_ms)};
  for (const Slot slot : wanted->slots) {
    if (slot < kSlotCount) receipt.slots.push_back({slot, dispatcher.answered_below(slot)});
  }
  lane.post(protocol::FrameType::receipt, receipt);
}

}  // namespace chainring::router
