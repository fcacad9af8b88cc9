// What cluster maps and heartbeats say about the nodes' append-only logs (docs/design/persistence.md). The
// coordinators store LogStatus and LogStart, so their bytes stay as they are.
//
// Thread-safety: plain values.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/release.h"
#include "base/time.h"

namespace chainring::protocol {

// The number of a mark in the logs. It rises about once a second [one-cut].
using Cut = uint64_t;
inline constexpr Cut kNoCut = UINT64_MAX;  // a log is read to its end
// The same, even if its writer was a learner. Only a complete log has all records up to there [logs-are-complete].
inline constexpr Cut kAllRecords = kNoCut - 1;
// A cut is at most this many marks before the last mark of any log that is read.
inline constexpr uint64_t kCutWindow = 4;

// The sender has this cut number, or a higher one, for all that follows on the link.
struct CutNumber {
  Cut number = 0;
  void fields(auto& a) { a(number); }
};

enum class LogState : uint8_t {
  off = 0,
  starting = 1,
  counts = 2,
  behind = 3,
  // From kGrowthVersion on. The log counts, and no record is committed before it is synced there [logs-are-complete].
  complete = 4,
};
[[nodiscard]] constexpr bool log_counts(LogState state) {
  return state == LogState::counts || state == LogState::complete;
}

// The state of a member's log, as the coordinators have committed it [log-behind].
struct LogStatus {
  MemberId member = kNoMember;
  uint32_t change = 0;  // of the LogReport that said so
  LogState state = LogState::off;
  void fields(auto& a) { a(member, change, state); }
  friend bool operator==(const LogStatus&, const LogStatus&) = default;
};

// What a heartbeat says about the log that its sender writes.
struct LogReport {
  uint32_t change = 0;  // counts the changes of `state`
  LogState state = LogState::off;
  uint64_t synced = 0;        // the length of the log that is synced, since the process began [log-lengths]
  std::string trouble = {};   // why the log is behind
  bool has_outdated = false;  // the directory has a log with slots that counts no more [superseded-logs-go]
  bool is_only_slow = false;  // it is behind, but could stay complete [last-disk-stays]
  void fields(auto& a) {
    a(change, state, synced, trouble, has_outdated);
    if (a.version() >= kGrowthVersion) a(is_only_slow);
  }
};

// A cluster map that an earlier process has left in the node's directory [map-on-disk].
struct KeptMap {
  uint64_t cluster_id = 0;
  TableVersion version = 0;
  bool is_refused = false;  // a leader has answered it with a MapRefusal
  void fields(auto& a) { a(cluster_id, version, is_refused); }
  friend bool operator==(const KeptMap&, const KeptMap&) = default;
};

// The leader does not register the node, because it has never had the node's kept map [newer-map-refused].
struct MapRefusal {
  uint64_t cluster_id = 0;
  void fields(auto& a) { a(cluster_id); }
};

// Says from which log sealed slots are loaded.
struct LogSource {
  Slot first = 0;
  Slot last = 0;
  Epoch epoch = 0;              // of their seal
  MemberId reader = kNoMember;  // it has the log in its directory, and becomes their first chain
  Incarnation writer = 0;
  Cut cut = kNoCut;  // only records that were made under lower numbers are loaded
  void fields(auto& a) { a(first, last, epoch, reader, writer, cut); }
  friend bool operator==(const LogSource&, const LogSource&) = default;
};

// The slots of this seal keep their cut, because other slots may be served with it already [logs-together].
struct KeptCut {
  Epoch epoch = 0;
  Cut cut = kNoCut;
  void fields(auto& a) { a(epoch, cut); }
};

// The leader's latest choice of logs.
struct LogStart {
  TableVersion id = 0;                  // the version of the cluster map that brought it; 0: there has been none
  Millis moment = 0;                    // the time of keys to which the data has gone back [crash-kept]
  Millis ends_at = 0;                   // the latest time of keys in the chosen logs
  bool is_doubtful = false;             // a chosen log is shorter than its last note [log-lengths]
  bool is_older = false;                // a chosen log counts only because an operator has said so [serve-older]
  std::vector<LogSource> sources = {};  // ascending
  std::vector<KeptCut> kept_cuts = {};
  void fields(auto& a) { a(id, moment, ends_at, is_doubtful, is_older, sources, kept_cuts); }

  // Whether the chosen logs have all acknowledged writes [logs-are-complete].
  [[nodiscard]] bool is_whole() const {
    const auto has_all = [](const LogSource& source) { return source.cut == kAllRecords; };
    return !is_doubtful && !is_older && std::ranges::all_of(sources, has_all);
  }
  // Whether the slots of the seal with this epoch may lack some.
  [[nodiscard]] bool loses_writes_of(Epoch epoch) const {
    return !is_whole() && std::ranges::contains(sources, epoch, &LogSource::epoch);
  }
};

// Returns the state `off` for a member that is not listed.
[[nodiscard]] inline LogStatus log_status_of(const std::vector<LogStatus>& logs, MemberId member) {
  const auto at = std::ranges::find(logs, member, &LogStatus::member);
  return at == logs.end() ? LogStatus{member} : *at;
}

}  // namespace chainring::protocol
