// What each slot holds and costs, and the answer to CLUSTER SLOT-STATS that is made of it.
//
// Thread-safety: plain values and pure functions.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "protocol/reply.h"

namespace chainring::protocol {

struct SlotFigures {
  Slot slot = 0;
  uint64_t keys = 0;  // of all databases; counted by the head alone
  uint64_t cpu_us = 0;
  uint64_t bytes_in = 0;   // of requests
  uint64_t bytes_out = 0;  // of replies
  void fields(auto& a) { a(slot, keys, cpu_us, bytes_in, bytes_out); }
};

// A node's answer to a router that asks for all slots it serves.
struct SlotFiguresList {
  std::vector<SlotFigures> slots;  // ascending
  void fields(auto& a) { a(slots); }
};

// `args`: CLUSTER SLOT-STATS SLOTSRANGE first last, or ORDERBY metric [LIMIT count] [ASC | DESC]. `slots`: those that
// the answer may name, ascending.
void answer_slot_stats(std::span<const std::string_view> args, std::vector<SlotFigures> slots, ReplyWriter& reply);

}  // namespace chainring::protocol
