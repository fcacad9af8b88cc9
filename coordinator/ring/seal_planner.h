// Decides when the cluster stops, and which slots are sealed (docs/design/persistence.md).
//
// Volatile: a new leader hears the nodes' reports again. Pure: time is an argument. Thread-safety: none; one owner.
// What the constructor takes is not owned and outlives it.
#pragma once

#include <map>
#include <optional>

#include "coordinator/health/lease.h"

namespace chainring::coordinator {

// How far the recorded stop has come, by the replicated state alone.
enum class Saving { under_way, done, failed };
[[nodiscard]] Saving saving_of(const RingState& ring);

// When a node was last known to begin or to finish its shutdown. Followers note that too.
struct NodeEndings {
  std::vector<MemberId> draining;
  Micros last_at = kNever;

  void follow(const RingState& ring, Micros now);
};

class SealPlanner {
 public:
  using Chain = std::vector<MemberId>;
  using Reports = std::map<MemberId, protocol::DiskReport>;

  SealPlanner(const RingState& ring, const LeaseBook& leases, NodeEndings seen = {})
      : ring_(ring), leases_(leases), endings_(std::move(seen)) {}

  void table_changed(Micros now);
  // Returns whether it differs from the last one.
  bool on_report(MemberId member, const protocol::DiskReport& report, Micros now);
  [[nodiscard]] const Reports& reports() const { return reports_; }

  // Whether a stop would keep data.
  [[nodiscard]] bool saves(Micros now) const;
  // `majority_ends`: too many coordinators were asked to end.
  [[nodiscard]] bool stop_is_due(bool majority_ends, Micros now) const;
  [[nodiscard]] bool stop_is_over(bool majority_ends, Micros now) const;
  [[nodiscard]] uint32_t slots_for_crash_seal() const;
  // What nodes have reported, and the note lacks.
  [[nodiscard]] std::optional<SavedEntry> news() const;
  // The last barrier of slots that are to be sealed. REQUIRES: no fail-over is due.
  [[nodiscard]] std::optional<IntentionEntry> plan(Micros now) const;
  // Whether the intended epoch is to be sealed instead of activated.
  [[nodiscard]] bool seals(Epoch intended, Micros now) const;

  [[nodiscard]] bool is_live(MemberId id, Micros now) const;
  [[nodiscard]] const protocol::DiskReport* report_of(MemberId id, Micros now) const;  // of a live member

 private:
  [[nodiscard]] bool is_to_be_sealed(const Chain& chain, Micros now) const;

  const RingState& ring_;
  const LeaseBook& leases_;
  Reports reports_;
  NodeEndings endings_;
};

}  // namespace chainring::coordinator
