// The log in memory, as the core uses it: all entries after a base, and the configurations among them.
//
// Replica bounds the memory by taking snapshots. raft/storage/write_ahead_log.h is the log on disk.
// Thread-safety: none; belongs to one Core.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "raft/types.h"

namespace chainring::raft {

// A snapshot's place in the log, without the state itself.
struct SnapshotMark {
  Index index = 0;  // 0: none
  Term term = 0;
  Configuration configuration;
};

class EntryLog {
 public:
  EntryLog() = default;
  // A log that begins right after a snapshot.
  explicit EntryLog(SnapshotMark snapshot);

  [[nodiscard]] Index base() const { return base_index_; }  // the last index that is no longer in memory
  [[nodiscard]] Index last_index() const { return base_index_ + entries_.size(); }
  [[nodiscard]] Term last_term() const { return entries_.empty() ? base_term_ : entries_.back().term; }
  // The term of the entry at `index`. Nothing when `index` is before the base or after the last entry.
  [[nodiscard]] std::optional<Term> term_at(Index index) const;
  [[nodiscard]] bool matches(Index index, Term term) const { return term_at(index) == term; }
  // REQUIRES: base() < index <= last_index(). Lifetime: until the entry is truncated or compacted.
  [[nodiscard]] const Entry& at(Index index) const;
  // Total weight() of the entries after `index`. REQUIRES: base() <= index <= last_index().
  [[nodiscard]] uint64_t bytes_after(Index index) const;
  [[nodiscard]] uint64_t bytes() const { return bytes_; }

  // Copies entries from `from` on, as many as fit into `bytes_max`, but at least one when there is one.
  [[nodiscard]] std::vector<Entry> slice(Index from, uint64_t bytes_max) const;

  // REQUIRES: entry.index == last_index() + 1, terms never fall, a configuration entry carries a valid one.
  void append(Entry entry);
  // Drops `from` and all that follows. REQUIRES: snapshot().index < from.
  void truncate(Index from);

  // The last place where this log can agree with one that has `term` at `index`: the greatest index up to `index` whose
  // term is not above `term` (the paper's fast backtracking, section 5.3). It does not look below the base.
  [[nodiscard]] Index last_agreement(Index index, Term term) const;

  // The newest snapshot. A peer that needs entries from before the base gets it.
  [[nodiscard]] const SnapshotMark& snapshot() const { return snapshot_; }
  // Records that a snapshot of the state at snapshot.index was taken, and drops entries up to `base`.
  // REQUIRES: base() <= base <= snapshot.index <= last_index().
  void compact(SnapshotMark snapshot, Index base);

  // The configuration in use is the newest in the log, committed or not (4.1). Empty on a blank server.
  [[nodiscard]] const Configuration& configuration() const { return configurations_.back().configuration; }
  [[nodiscard]] Index configuration_index() const { return configurations_.back().index; }
  // REQUIRES: index >= snapshot().index.
  [[nodiscard]] const Configuration& configuration_at(Index index) const;

  // The bytes that an entry counts against limits: its data and an overhead.
  static uint64_t weight(const Entry& entry) { return entry.data.size() + kEntryOverheadBytes; }

 private:
  static constexpr uint64_t kEntryOverheadBytes = 32;
  struct IndexedConfiguration {
    Index index = 0;
    Configuration configuration;
  };

  Index base_index_ = 0;
  Term base_term_ = 0;
  std::deque<Entry> entries_;
  uint64_t bytes_ = 0;
  SnapshotMark snapshot_;
  std::vector<IndexedConfiguration> configurations_ = {
      IndexedConfiguration{}};  // ascending; the first is the snapshot's
};

}  // namespace chainring::raft
