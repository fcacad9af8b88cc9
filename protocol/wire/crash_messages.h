// The report of a request that crashed a process [crash-once], and the notice that a node has exited [early-failover].
//
// Thread-safety: plain values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/ids.h"
#include "base/time.h"

namespace chainring::protocol {

// How long equal requests are refused after a crash.
inline constexpr Millis kQuarantineMs = Millis{10} * 60 * 1000;
// The number of reports that are kept. One more evicts the oldest.
inline constexpr size_t kCrashReportsMax = 64;

// The dying process sends this on each of its links before it closes them. Its peers forward it to the coordinators'
// leader until it comes back to them in Shared.
struct CrashReport {
  uint64_t id = 0;      // random; identifies the crash, since many peers forward the same report
  std::string process;  // role and name: "node n1"
  std::string command;  // these two are the request's RequestDigest
  uint64_t digest = 0;
  Millis left_ms = 0;   // until the quarantine expires
  bool lifted = false;  // by an operator; the report is kept so that a late copy of it has no effect
  void fields(auto& a) { a(id, process, command, digest, left_ms, lifted); }
};

// This incarnation of a node will never serve again. Only the process itself and its parent can know that.
struct ExitNotice {
  Incarnation incarnation = 0;
  void fields(auto& a) { a(incarnation); }
};

}  // namespace chainring::protocol
