// The payload of a `stopped` frame.
//
// A failover may stop all slots of a member. With 8 bytes for each, the report would hold up the heartbeats of Raft on
// a thin link, and each new leader would need it again. So its numbers are varints from kGroupsVersion on.
//
// Thread-safety: a plain value.
#pragma once

#include "base/bytes.h"
#include "protocol/wire/messages.h"

namespace chainring::protocol {

struct PackedStopped : Stopped {
  using Stopped::fields;  // for archives that only visit the fields

  void fields(VersionedWriter& out) {
    if (out.version() < kGroupsVersion) return Stopped::fields(out);
    out(member, epoch);
    out.varint(runs.size());
    for (const StoppedRun& run : runs) {
      out(run.first);
      out.varint(run.applied.size());
      for (const Sequence number : run.applied) out.varint(number);
    }
  }

  void fields(VersionedReader& in) {
    if (in.version() < kGroupsVersion) return Stopped::fields(in);
    in(member, epoch);
    const uint64_t run_count = in.varint();
    if (run_count > kSlotCount) return in.fail();
    runs.assign(run_count, {});
    uint64_t slots_left = kSlotCount;
    for (StoppedRun& run : runs) {
      in(run.first);
      const uint64_t slots = in.varint();
      if (slots > slots_left) return in.fail();
      slots_left -= slots;
      run.applied.resize(slots);
      for (Sequence& number : run.applied) number = in.varint();
    }
  }
};

}  // namespace chainring::protocol
