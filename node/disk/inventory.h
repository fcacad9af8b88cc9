// What a node knows about the copies of slots in its directory, and about the cluster around them
// (docs/design/persistence.md). All decisions about these copies are pure functions of the two.
//
// Thread-safety: plain values.
#pragma once

#include <map>
#include <set>

#include "node/disk/copy_name.h"
#include "node/disk/log_findings.h"
#include "ring/table.h"

namespace chainring::node {

// It leaves out the log that this process writes.
struct Inventory {
  enum class Listing : uint8_t {
    none,
    early,  // before the registration, so an earlier process with this name may still have written
    final,
  };
  enum class Kept : uint8_t { no, by_predecessor, by_this_process };  // [lost-keys-stay]
  struct Copy {
    std::set<uint64_t> files;
    std::optional<LogFindings> log;  // once it is surveyed
    bool is_used = false;            // this process has written it, or has loaded it without a fault
    bool is_damaged = false;         // a file of the save cannot be read, or is missing although a later one is there
    Kept kept = Kept::no;
    std::set<Epoch> searched;  // the seals for which all its complete slots were loaded, or have failed
  };
  // Where a sealed slot has come from.
  struct Source {
    Epoch epoch = 0;
    uint64_t id = 0;           // CopyName::id, which the log and the final save of a process share
    protocol::Cut cut = 0;     // 0 for a save
    bool is_complete = false;  // the copy itself shows that, so it has needed no choice of the leader [complete-copy]
  };

  // Forgets what concerns the seals that this cluster map no longer has.
  void forget_ended_seals(const ring::Table& table);

  Listing listing = Listing::none;
  std::map<CopyName, Copy> copies;  // also those of other nodes and clusters
  std::map<Slot, Source> loaded;    // while they are sealed
  std::set<Epoch> searched;         // the seals for which all complete copies are loaded
  TableVersion loaded_for = 0;      // the protocol::LogStart for which all is loaded that could be
  TableVersion known_loss = 0;      // the last one for which this node has chosen the copies to keep
  Micros revise_kept_at = kNever;   // when the list of kept files is due; 0: it lacks some
};

// Lifetime: that of what it refers to.
struct DiskSituation {
  enum class OwnLog : uint8_t { undecided, off, writing };

  [[nodiscard]] const protocol::Seal* seal_of(const protocol::TableRange& range) const {
    return protocol::seal_of(table.message().seals, range);
  }
  [[nodiscard]] bool is_own(const CopyName& name) const { return name.node == node && name.is_of_cluster(cluster_id); }
  [[nodiscard]] bool is_own_log(const CopyName& name) const { return name.kind == CopyName::Kind::log && is_own(name); }
  // Whether the chain names a process that had this node's name.
  [[nodiscard]] bool has_predecessor(const protocol::TableRange& range) const;
  // Whether the copy was written for the range's seal [files-by-epoch], or by a member of its chain [log-of-the-chain].
  [[nodiscard]] bool is_of_chain(const CopyName& name, const protocol::TableRange& range) const;
  // Whether some slots may come back from this copy without an operator, now or when they are sealed.
  [[nodiscard]] bool may_count(const CopyName& name) const;
  // Whether the chain or the intended chain has this process.
  [[nodiscard]] bool is_in(const protocol::TableRange& range) const {
    return ring::contains(range.chain, self) || ring::contains(range.next_chain, self);
  }

  const ring::Table& table;
  std::string_view node;
  uint64_t cluster_id = 0;
  MemberId self = kNoMember;
  Micros now = 0;
  bool wants_survey = false;  // see protocol::Grant::wants_logs
  bool appendonly = false;
  bool is_tight = false;  // see DiskBudget, also for the next one
  bool needs_room_of_old_logs = false;
  OwnLog own_log = OwnLog::undecided;
  const std::set<Incarnation>& ancestors;  // of the own log [log-inherits]
  const std::bitset<kSlotCount>& on_disk;  // see Learner::on_disk()
};

}  // namespace chainring::node
