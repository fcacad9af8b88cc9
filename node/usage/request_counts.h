// Adds up the sampled commands of one period by key, by command and by kind of key.
//
// No clock is read for a command. So the count kCpuNanos has units of SlotStatistics' work here, which the owner
// converts.
//
// Thread-safety: none; one owner. Limits: those of protocol::HeavyNames and protocol::KindTable [usage-bounded].
#pragma once

#include "engine/usage_observer.h"
#include "protocol/usage/heavy_names.h"
#include "protocol/usage/kind_table.h"

namespace chainring::node {

struct RequestCounts {
  Micros since = 0;
  protocol::HeavyNames keys = {}, commands = {};
  protocol::KindTable kind_reads = {};
  uint64_t network_bytes = 0, work = 0;

  void add_command(const engine::Call& call, size_t reply_bytes);
  void add_to_kind(std::string_view key, protocol::ReadCount which, uint64_t count);
};

}  // namespace chainring::node
