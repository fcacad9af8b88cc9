// What the running nodes report about their append-only logs, and which of that has to be committed [log-behind].
//
// **[log-lengths]** Every kLengthsEvery, the leader commits how many bytes of each log are synced. A log that comes
// back shorter than the note before the last one is outdated or damaged, and does not count. The last note is not
// demanded, because some drives forget what they have just reported as synced. A log that ends between the two notes is
// used only if no other log counts, and the status then warns of it.
//
// Volatile: a new leader hears the reports again. Pure: time is an argument. Thread-safety: none; one owner. The ring
// is not owned and outlives it.
#pragma once

#include <map>
#include <optional>
#include <set>

#include "coordinator/state/ring_state.h"

namespace chainring::coordinator {

class LogBook {
 public:
  // Twice this time is what an outdated log may lack without an operator, so it has to fit [crash-kept].
  static constexpr Micros kLengthsEvery = 2 * kMicrosPerSecond;

  LogBook(const RingState& ring, Micros now) : ring_(ring), lengths_at_(now + kLengthsEvery) {}

  void on_report(MemberId member, const protocol::LogReport& report);
  [[nodiscard]] const std::map<MemberId, protocol::LogReport>& reports() const { return reports_; }

  // Whether the member's log still counts by the replicated state, although the member has said that it does not.
  [[nodiscard]] bool withholds_lease(MemberId member) const;
  // When no disk of a chain has room for a new log beside the old one, its newest member removes its old log first. It
  // does so only while another running member still has one [superseded-logs-go].
  [[nodiscard]] bool makes_room_first(MemberId member) const;
  // The changes of state that are not committed yet. It leaves out a slow log that a chain needs [last-disk-stays].
  [[nodiscard]] std::vector<LogStateEntry> news();
  // Returns an entry once in kLengthsEvery, while there are logs.
  [[nodiscard]] std::optional<LogLengthsEntry> take_lengths(Micros now);
  // The entry after which the logs of these members count only if they reach their saves [complete-copy].
  [[nodiscard]] std::optional<LogLengthsEntry> lengths_of(const SavedEntry& saves) const;

 private:
  [[nodiscard]] bool is_last_disk(MemberId member) const;

  const RingState& ring_;
  std::map<MemberId, protocol::LogReport> reports_;  // of the members that have had a log
  std::set<MemberId> changed_;
  Micros lengths_at_;
};

}  // namespace chainring::coordinator
