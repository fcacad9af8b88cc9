// The requests that this process refuses because an equal request crashed a process [crash-once].
//
// A process learns of a crash from the dying process itself, or from the coordinators' leader, which replicates the
// list (coordinator/state/crash_list.h). A report from the dying process takes effect at once. It is *unconfirmed*
// until the leader's list contains it, and the owner forwards it to the leader until then.
//
// Limits: protocol::kCrashReportsMax confirmed reports, and as many unconfirmed ones.
// Thread-safety: none; one owner.
#pragma once

#include <array>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/wire/crash_messages.h"
#include "session/quarantine/request_digest.h"

namespace chainring::session {

class Quarantine {
 public:
  struct Entry {
    protocol::CrashReport report;
    Micros until = 0;  // monotonic
    bool confirmed = false;
  };

  // Drops the entries that have expired. Call it first in each turn.
  void begin_turn(Micros now) {
    now_ = now;
    if (!entries_.empty()) expire();
  }
  // Takes the payload of a `crashed` frame. Returns false when the report is known already, or malformed.
  bool add(std::string_view payload);
  // Replaces the confirmed reports by the leader's list. Returns whether that adds a request to the quarantine.
  bool follow(std::span<const protocol::CrashReport> reports);
  [[nodiscard]] std::vector<protocol::CrashReport> unconfirmed() const;

  [[nodiscard]] bool empty() const { return entries_.empty(); }
  // Changes whenever find() may give another result. It is not 0 unless empty().
  [[nodiscard]] uint32_t version() const { return version_; }

  // The entry that refuses the request, or nullptr. The request is hashed only if its command is in the list.
  // Lifetime: until the next call of a non-const method.
  [[nodiscard]] const Entry* find(const RawRequest& request) const {
    return entries_.empty() ? nullptr : hash_and_find(request);
  }
  [[nodiscard]] const Entry* find(const RequestDigest& digest) const;
  [[nodiscard]] bool has_command(std::string_view command) const;  // as in a digest

  // The error for a request that was not executed because of this entry.
  [[nodiscard]] std::string refusal(const Entry& entry) const;
  // The error for a request that was in flight when the process crashed.
  [[nodiscard]] static std::string unknown_outcome(const Entry& entry);

 private:
  void expire();
  [[nodiscard]] Entry entry_of(protocol::CrashReport report, bool confirmed) const;
  [[nodiscard]] bool knows(uint64_t id) const;
  [[nodiscard]] const Entry* hash_and_find(const RawRequest& request) const;

  std::vector<Entry> entries_;  // the confirmed ones first; each group with the oldest first
  uint32_t version_ = 0;
  Micros now_ = 0;
};

// "command eval, digest 0123456789abcdef", for errors, logs and the status.
[[nodiscard]] std::string describe_request(const protocol::CrashReport& report);

// Builds the `crashed` frame of this process without using the heap.
class CrashFrame {
 public:
  // `id` and `process` are as in protocol::CrashReport.
  CrashFrame(uint64_t id, std::string_view process);
  // Async-signal-safe. Lifetime of the result: until the next call. REQUIRES: the command is in the command table.
  [[nodiscard]] std::string_view build(const RequestDigest& request);

 private:
  std::array<char, 512> frame_{};
  size_t command_at_ = 0;  // the fields before it never change
};

}  // namespace chainring::session
