// Checks a simulated Raft group from outside: Raft's five safety properties (figure 3.2 of the dissertation),
// linearizability of reads, and [send-before-sync]. It keeps its own copy of every log and never asks one server about
// another. A server says how much of its state is durable. Its messages must rest on that part only, and a restart
// must find that part on the disk.
//
// Cost: proportional to the changes of a turn. Now and then a server is compared in full.
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>

#include "raft/message.h"
#include "raft/raft.h"
#include "raft/types.h"

namespace chainring::raft::testing {

uint64_t digest_of(const Entry& entry);
// The state machine of the simulation: a chained hash over all data entries.
uint64_t next_state(uint64_t state, EntryKind kind, uint64_t digest);

class Checker {
 public:
  // The server has restarted. It must have everything that was durable when it stopped.
  void started(ServerId id, const Core& core);
  // To be called after each turn of a server, before others get its messages. More calls in between do no harm.
  void turned(ServerId id, const Core& core);
  // The server is about to crash, perhaps in the middle of a turn.
  void crashing(ServerId id, const Core& core) { turned(id, core); }
  // The test has put the disk of this server back while it was down. It may forget what was durable, and nothing else
  // is excused [doubt-until-safe].
  void went_back(ServerId id);

  // These three are to be called after turned(), the last two in the order in which the state machine saw them.
  void sent(const Message& message);
  void applied(ServerId id, Index index, uint64_t state);
  void restored(ServerId id, uint64_t state, uint64_t entries);

  // The number of entries that were committed on any server when the read began.
  [[nodiscard]] Index read_frontier() const { return committed_.size(); }
  void read_answered(ServerId id, Index frontier, Index applied);
  void told_leading(ServerId id, Term term, const Core& core);
  // A majority knows this note. Every leader elected from now on must know it, until a server restarts.
  void note_confirmed(int64_t note);
  void server_forgot_note();

  void fail(ServerId id, const std::string& what);
  [[nodiscard]] bool ok() const { return violation_.empty(); }
  [[nodiscard]] const std::string& violation() const { return violation_; }
  [[nodiscard]] Index committed() const { return committed_.size(); }
  [[nodiscard]] uint64_t elections() const { return leader_of_.size(); }

 private:
  struct KnownEntry {
    Term term;
    Term previous_term;
    EntryKind kind;
    uint64_t digest;
  };
  struct CommittedEntry {
    Term term;
    Term commit_term;        // term of the leader that committed it first
    uint64_t state;          // digest of the state machine after this entry
    uint64_t configuration;  // digest of the newest configuration up to this entry
  };
  // A server as of its last turn.
  struct Mirror {
    // Its log in memory, from index 1. A snapshot counts as the committed entries that it covers.
    std::vector<Term> terms;
    Index durable = 0;  // up to here the disk has the same entries
    Term term = 0;
    HardState durable_hard_state;
    std::vector<ServerId> voters;
    Index committed = 0;
    Index snapshot = 0;
    bool was_leader = false;
    std::pair<Term, int64_t> note;  // with the term of the leader that set it
    uint64_t turns = 0;
    // For each time that its disk went back: the durable part of `terms`. A leader may still count these entries.
    std::vector<std::vector<Term>> forgotten;
    Term forgotten_term = 0;
  };

  void forget_unsynced_terms(ServerId id, Term kept);
  void take_hard_state(ServerId id, Mirror& mirror, const Core& core);
  void take_vote(ServerId id, Term term, ServerId candidate);
  void check_durable(const Message& message);
  void check_leader(ServerId id, const Mirror& mirror, const Core& core);
  [[nodiscard]] bool take_log(ServerId id, Mirror& mirror, const Core& core);  // returns whether entries were replaced
  void take_entry(ServerId id, Mirror& mirror, const KnownEntry& entry);
  [[nodiscard]] static KnownEntry known_entry(const EntryLog& log, Index index);
  [[nodiscard]] const KnownEntry* known(Index index, Term term) const;
  void take_commits(ServerId id, Mirror& mirror, const Core& core);
  void commit(ServerId id, const Core& core, Index index);
  void check_majority_has(ServerId id, const Core& core, Index index);
  void check_configuration(ServerId id, const Core& core);
  void check_snapshot(ServerId id, Mirror& mirror, const Core& core);
  void compare_in_full(ServerId id, const Mirror& mirror, const Core& core);

  std::map<ServerId, Mirror> mirrors_;
  std::unordered_map<Term, ServerId> leader_of_;
  std::map<std::pair<ServerId, Term>, ServerId> votes_;
  std::vector<std::vector<KnownEntry>> known_;  // by index - 1
  std::vector<CommittedEntry> committed_;       // by index - 1
  std::unordered_set<uint64_t> states_;         // digests of committed states
  int64_t quorum_note_ = 0;
  bool notes_kept_ = true;
  std::string violation_;
};

}  // namespace chainring::raft::testing
