// The parts that this member's slots have in transactions over several slots: the records by which they vote, decide
// and carry out an outcome, and what their notes say. node/transaction decides, this carries out.
//
// Pure. Thread-safety: none; one owner. What the constructor takes is not owned and outlives it.
#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <deque>

#include "engine/step.h"
#include "node/execution/paced_fiber.h"
#include "node/keys/slot_notes.h"
#include "node/store/committer.h"

namespace chainring::node {

class PartRecorder;

class PreparedWrites {
 public:
  PreparedWrites(DatabaseRef database, Chains& chains, TransactionLocks& locks, Committer& committer)
      : database_(database), chains_(chains), locks_(locks), committer_(committer) {}

  // What the slots of this member have decided, and not all slots concerned have carried out yet. Lifetime of
  // iterators: until a note changes.
  using DecisionsBySlot = boost::unordered_flat_map<Slot, std::vector<Decision>>;
  [[nodiscard]] const DecisionsBySlot& decisions() const { return decisions_; }
  [[nodiscard]] std::span<const Decision> decisions(Slot home) const {
    const auto kept = decisions_.find(home);
    return kept == decisions_.end() ? std::span<const Decision>() : kept->second;
  }
  // Reads decisions and recorded locks anew, if ops have changed a note.
  void refresh_notes(Slot slot);
  void read_notes_of(Slot slot);  // also when those of other slots have changed with them
  void forget(Slot slot) { decisions_.erase(slot); }

  // Whether these ops are too much for one record, and the bytes of a piece then [short-records].
  [[nodiscard]] bool needs_pieces(std::span<const std::string> ops, size_t borrowed_bytes = 0) const;
  [[nodiscard]] size_t piece_bytes() const { return piece_bytes_; }
  [[nodiscard]] size_t travelling_piece_bytes() const {
    constexpr size_t kBytesMin = 64;  // each of these pieces takes a round trip
    return std::clamp(piece_bytes_, kBytesMin, engine::kTravellingPieceBytes);
  }
  void set_piece_bytes(size_t bytes) { piece_bytes_ = bytes; }
  // Whether the node has its lease: work that goes on over many turns makes no record without it.
  [[nodiscard]] bool is_leased() const { return leased_; }
  void set_leased(bool leased) { leased_ = leased; }
  // Such work also waits while too much waits for the node's disk [log-brakes].
  [[nodiscard]] bool waits_for_disk() const { return waits_for_disk_; }
  void set_waits_for_disk(bool waits) { waits_for_disk_ = waits; }

  // `now`: the time of its records. REQUIRES for this and the next two: this member heads the slots.
  [[nodiscard]] PartRecorder recorder(PacedFiber& fiber, const protocol::TransactionId& id, Millis now);
  // Applies these ops and makes a record of them. The change belongs to the cut of its date, if it has one
  // [backup-decided, decision-dates]. REQUIRES: they fit the present state.
  Sequence change(Slot slot, Millis now, std::string_view ops, const protocol::TransactionDate& date = {});
  // Commits an attempt, by one record with the decision, home's own ops and the replies [decision-record, run-once].
  void decide(Decision decision, Millis now, std::string_view ops, std::span<const Committer::Answered> answers,
              bool only_moves = false);
  // The slots in which that has happened since the last call.
  [[nodiscard]] std::vector<Slot> take_decided() { return std::exchange(decided_, {}); }
  [[nodiscard]] bool any_decided() const { return !decided_.empty(); }
  // Grows whenever a transaction changes a whole slot that this member heads, as SWAPDB does.
  [[nodiscard]] uint64_t whole_slot_changes() const { return whole_slot_changes_; }

 private:
  void apply_own(Slot slot, std::string_view ops);
  [[nodiscard]] std::vector<uint64_t> changed_keys(std::string_view ops);

  DatabaseRef database_;
  Chains& chains_;
  TransactionLocks& locks_;
  Committer& committer_;
  DecisionsBySlot decisions_;
  uint64_t note_changes_ = 0;  // Database::note_changes(), as of locks_ and decisions_
  std::vector<Slot> decided_;
  uint64_t whole_slot_changes_ = 0;
  size_t piece_bytes_ = engine::kPieceBytes;
  bool leased_ = true;
  bool waits_for_disk_ = false;
};

// Makes the records by which a slot votes and carries out an outcome [durable-vote]. A long change is noted in pieces,
// each in a record of its own, and carried out in as many [short-records]. Its keys stay hidden until the last one.
//
// Few bytes are uncommitted at a time, so that the records of others do not wait behind them.
//
// Lifetime: within the fiber's work. Each function gives that work up when this member has stopped to head a slot;
// the next head finds the notes, and goes on.
class PartRecorder {
 public:
  PartRecorder(PreparedWrites& prepared, DatabaseRef database, Chains& chains, const TransactionLocks& locks,
               PacedFiber& fiber, const protocol::TransactionId& id, Millis now)
      : prepared_(prepared), database_(database), chains_(chains), locks_(locks), fiber_(fiber), id_(id), now_(now) {}

  // Records the lock on `keys` (hashes; none: the whole slot) with the ops, which the database does not have.
  void note(Slot slot, std::vector<uint64_t> keys, std::span<const std::string> ops,
            DatabaseSet databases = kEveryDatabase);
  // Applies and records ops on the draft of this name [draft-values].
  void extend_draft(Slot slot, std::string_view name, std::string_view ops);
  // Ends the slot's recorded lock, if it has one. A change in pieces is never left half done: one that was begun is
  // finished, and one that lacks pieces rolls back, whatever `committed` says [begun-is-finished].
  void end(Slot slot, bool committed, const protocol::TransactionDate& date);

  // wait_for_commits() also waits for the present records of these keys (none: of the slot).
  void rest_on(Slot slot, std::span<const uint64_t> keys);
  void wait_for_commits() { wait_for_room(0); }

 private:
  struct Uncommitted {
    Slot slot;
    Epoch epoch;
    Sequence sequence;
    size_t cost;
  };

  void record(Slot slot, Epoch epoch, std::string_view ops, size_t cost);
  void await(Slot slot, Sequence sequence, size_t cost);
  void wait_for_room(size_t cost_max);

  PreparedWrites& prepared_;
  DatabaseRef database_;
  Chains& chains_;
  const TransactionLocks& locks_;
  PacedFiber& fiber_;
  const protocol::TransactionId id_;
  const Millis now_;
  protocol::TransactionDate date_;
  std::deque<Uncommitted> uncommitted_;
  size_t cost_ = 0;  // of uncommitted_, in elements
};

}  // namespace chainring::node
