// A joint read asks one node for keys of several slots [joint-read].
//
// It travels as a SlotsRequest that has kRequestSpans and lists no slots. The body begins with a JointRead. Without
// kRequestAnyMember, the node reads only slots that it heads.
//
// - With kRequestTransaction, a transaction follows (protocol/wire/transaction.h), and the slots ascend. The body of
//   the SlotsReply is the reply to it, or is empty if the node declines.
// - Otherwise one RESP request follows for each slot. The body of the SlotsReply has a string (base/bytes.h) for each,
//   which is its reply. The node has declined the requests whose strings are empty or missing.
//   With SlotsRequest::kWantsQuiet, a varint follows the last string. It says for how many microseconds none of the
//   keys has changed [quiet-snapshot].
//
// Thread-safety: plain values.
#pragma once

#include <vector>

#include "base/ids.h"
#include "protocol/command/command.h"

namespace chainring::protocol {

inline constexpr size_t kJointReadSlotsMax = 1024;
inline constexpr size_t kJointReadBytesMax = size_t{64} << 10;  // of its requests, or of its transaction

struct JointRead {
  struct OfSlot {
    Slot slot = 0;
    Epoch epoch = 0;              // the node reads the slot only under this very epoch [lease-check]
    uint64_t answered_below = 0;  // the sender's writes with lower numbers are committed [lazy-acks]
    void fields(auto& a) { a(slot, epoch, answered_below); }
  };
  std::vector<OfSlot> slots;
  void fields(auto& a) { a(slots); }
};

// Whether the command may be part of a joint read.
[[nodiscard]] inline bool reads_jointly(const CommandSpec& command) {
  return command.has(kPlain) && !command.has(kHeadOnly) && reads_named_keys(command);
}

}  // namespace chainring::protocol
