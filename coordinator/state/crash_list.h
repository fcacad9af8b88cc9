// The replicated list of the requests that crashed a process, and that the cluster therefore refuses [crash-once].
// Each process has a copy of it in a session::Quarantine.
//
// The leader removes a report after ten minutes by the time of locks [lock-time]. RING LIFT marks a report as lifted
// but keeps it, so that a copy of the report that arrives late has no effect.
//
// Pure and deterministic. Thread-safety: none; one owner. Limits: protocol::kCrashReportsMax crashes.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "coordinator/state/entries/shared_entries.h"
#include "protocol/wire/crash_messages.h"

namespace chainring::coordinator {

// These make entries at the leader. `time` is its lock time.
[[nodiscard]] QuarantineEntry plan_quarantine(const protocol::CrashReport& report, Millis time);
// `which` is the argument of RING LIFT. An error is the text for the client.
[[nodiscard]] Result<QuarantineEntry> plan_lift(std::string_view which, Millis time);

class CrashList {
 public:
  // Returns the reply to RING LIFT: the number of requests that are no longer refused.
  std::string apply(const QuarantineEntry& entry);

  // Grows with every change.
  [[nodiscard]] uint64_t revision() const { return revision_; }
  // Whether a crash has expired by this lock time, so that the leader should propose its removal.
  [[nodiscard]] bool has_expired(Millis time) const;
  // All crashes, the oldest first, with the time that is left at this lock time.
  [[nodiscard]] std::vector<protocol::CrashReport> reports(Millis time) const;
  // The same, but only the newest crash of each request that is refused.
  [[nodiscard]] std::vector<protocol::CrashReport> refused(Millis time) const;

  void fields(auto& a) { a(revision_, crashes_); }

 private:
  void add(const Crash& crash);
  [[nodiscard]] size_t lift(const QuarantineEntry& entry);

  uint64_t revision_ = 0;
  std::vector<Crash> crashes_;  // the oldest first
};

}  // namespace chainring::coordinator
