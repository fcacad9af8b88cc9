// Requests to change the ring: which are allowed, how the unfinished change is undone, and whom operators have removed.
//
// Replicated, pure and deterministic. Thread-safety: none; one owner.
#pragma once

#include <algorithm>

#include "base/result.h"
#include "coordinator/state/holdouts.h"
#include "coordinator/state/members.h"

namespace chainring::coordinator {

inline constexpr size_t kChangeTextBytesMax = 4096;  // of the description of a change; the oldest parts are dropped

// The unfinished change of the ring that operators asked for.
struct RingChange {
  struct Undo {
    std::string name;
    bool placed = false;
    bool weight_overridden = false;
    uint32_t weight = 0;
    void fields(auto& a) { a(name, placed, weight_overridden, weight); }
  };
  std::string text;          // "add n4, weight n1 200"; the latest parts when there are very many; empty: no change
  std::vector<Undo> undo;    // the earlier state of the nodes that it names
  uint32_t undo_copies = 0;  // the earlier copies; 0: the change itself undoes another one
  void fields(auto& a) { a(text, undo, undo_copies); }
};

// The nodes whose names stand for their workers although none of these runs [name-covers-workers]. Running workers
// report what they are. Members that do not run are taken for workers if they have such names, and share a failure
// host.
[[nodiscard]] std::vector<std::string> absent_parents(const Members& members);

// Turns a request that names a node with workers into one for all of them, and returns any other request unchanged.
// `workers` is the number that the node's running workers report, or 0 if none does. The leader calls this before it
// proposes the entry, because heartbeats are not replicated.
[[nodiscard]] ReshardEntry for_workers(ReshardEntry entry, const Members& members, uint32_t workers);
// Turns the removal of a node whose members are all gone into remove_gone, and returns any other request unchanged.
[[nodiscard]] ReshardEntry for_gone_node(ReshardEntry entry, const Members& members);

class Reshard {
 public:
  [[nodiscard]] Status check(const ReshardEntry& entry, const Members& members) const;
  // Returns whether the target is affected. REQUIRES: check() allows it.
  [[nodiscard]] bool apply(const ReshardEntry& entry, Members& members, uint32_t& copies);
  // The same for the steps of the leader's own entry. Steps that are not allowed are skipped.
  [[nodiscard]] bool apply(const ScaleEntry& entry, Members& members, uint32_t copies);
  void finish();  // all slots are at their target

  // What is done of the present change or repair. A rollback starts from zero [progress-never-falls].
  struct Done {
    uint32_t slots = 0;  // that have reached their target; a slot counts each time
    MoveProgress progress;
    void fields(auto& a) { a(slots, progress); }
  };
  [[nodiscard]] const Done& done() const { return done_; }
  // REQUIRES for both: the cluster version is at least kDeliveryVersion.
  void count_done(uint32_t left_before, uint32_t left) { done_.slots += left_before - std::min(left_before, left); }
  void record(const MoveProgress& progress);

  [[nodiscard]] bool paused() const { return paused_; }
  [[nodiscard]] const RingChange& change() const { return change_; }
  [[nodiscard]] const Holdouts& holdouts() const { return holdouts_; }
  [[nodiscard]] Holdouts& holdouts() { return holdouts_; }
  // Without the holdouts, which snapshots have at their end.
  void fields(auto& a) {
    a(paused_, change_);
    if (a.version() >= kDeliveryVersion) a(done_);
  }

 private:
  [[nodiscard]] Status check_workers(const ReshardEntry& entry, const Members& members) const;
  void change_members(const ReshardEntry& entry, Members& members);
  void note_decision(const ReshardEntry& entry, const Members& members);
  void note_undone(const Member& member, const Members& members);
  void remember_for_undo(const Member& member);
  void begin_change(const ReshardEntry& entry, uint32_t copies);
  void undo_change(Members& members, uint32_t& copies);

  bool paused_ = false;
  RingChange change_;
  Done done_;
  Holdouts holdouts_;
};

}  // namespace chainring::coordinator
