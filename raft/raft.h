// The consensus core: Raft as a pure state machine. Its inputs are messages, ticks and proposals. Its outputs are the
// state to write to disk, the messages to send and the entries that are committed. It owns no disk, no network, no
// clock and no thread.
//
// One turn of its owner (Replica) is:
//   1. Call tick(), step(), propose() ... any number of times.
//   2. If the disk has synced the last Ready, call persisted().
//   3. Unless a Ready is still in flight, call take_ready(), and let the disk write and sync it.
//   4. Send take_messages(). The core keeps back each message that rests on something unsynced [send-before-sync].
//   5. Apply each next_to_apply() and report it by applied_to(). Then answer take_reads().
//
// Section numbers are those of Ongaro's dissertation. Beyond its basic algorithm: pre-vote (9.6), check-quorum (6.2),
// leader stickiness (4.2.3), pipelined appends (10.2.1), read-index (6.4), leadership transfer (3.10), and one server
// added, removed or promoted at a time, never before an entry of the leader's own term is committed (4.1 and its
// erratum).
//
// A blank server (one without any log) does not vote, because it does not know yet that it belongs to a group. An
// election must never depend on such a server. So a server becomes a voter only when it has the log, and a change of
// the group is refused when the remaining majority has not caught up.
//
// A server that has just started, or whose disk went back, is in doubt. Its votes and acknowledgements count only
// together with those of all voters [doubt-until-safe].
//
// **[send-before-sync]** The leader sends entries while it is still syncing them itself, but counts toward the majority
// only when its own sync is done. No message may promise what a crash could erase. So a server sends a vote, a request
// for votes or an acknowledgement only after it has synced the state that the message reports. It sends no message of a
// term before it has synced that term, and never acknowledges entries that were replaced during their sync. Followers
// learn of a commit with the next entry, or after 2 ms.
//
// **[patient-elections]** Elections finish even if disks or links are slower than `election-ms`. A server starts no
// election while it is syncing its term or vote, and afterwards adds twice the duration of that sync to its timer. From
// the third term in a row without a leader, each term doubles the timeout, up to 16 times `election-ms`. A new leader
// delays its first quorum check by the time that its election took. The timeout returns to `election-ms` as soon as a
// leader is known, so the next failure is noticed as quickly as before.
//
// Thread-safety: none; one owner. Messages from peers are checked, never trusted.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/random.h"
#include "raft/leader.h"
#include "raft/pace.h"
#include "raft/rollback_guard.h"

namespace chainring::raft {

enum class Role { follower, pre_candidate, candidate, leader };

struct Ready {
  std::optional<Snapshot> snapshot;  // from the leader: it replaces the whole log and the state
  std::optional<HardState> hard_state;
  // Entries [entries_first, entries_last] of log() are new; they replace what the disk holds from entries_first on.
  Index entries_first = 1;
  Index entries_last = 0;

  [[nodiscard]] bool must_sync() const { return snapshot || hard_state || entries_first <= entries_last; }
};

class Core {
 public:
  // `log` and `hard_state` are the contents of the disk. REQUIRES: 0 < heartbeat_us < election_us.
  // Ownership: random is not owned and outlives the Core.
  Core(const CoreOptions& options, Random& random, const HardState& hard_state, EntryLog log, Micros now);
  Core(const Core&) = delete;  // its Leader refers to its members

  // --- inputs
  void tick(Micros now);
  [[nodiscard]] Micros next_tick() const;
  void step(const Message& message);
  [[nodiscard]] Result<Index> propose(std::string data);
  [[nodiscard]] Result<Index> propose_configuration(const Configuration& to);
  [[nodiscard]] Status read(uint64_t context);
  [[nodiscard]] Status transfer_leadership(ServerId to);
  void set_note(int64_t note);
  // The entries up to `index` are known to be committed. REQUIRES: log() has them, and role() is not leader.
  void commit_to(Index index);
  // All servers understand marks and doubts from now on. A message with marks has the same effect.
  void allow_marks() { guard_.turn_on(); }
  void remember_marks(std::span<const Mark> marks);  // from an earlier life

  // --- outputs, in the order of a turn
  [[nodiscard]] bool has_work() const;
  // A Ready that must_sync() is in flight until persisted(). REQUIRES: none is.
  [[nodiscard]] Ready take_ready();
  // The disk has no room for the entries of that Ready from `index` on. The next Ready offers them again.
  // A server that begins to campaign forgets the uncommitted ones.
  void defer_from(Index index);
  void persisted();
  // Messages of type snapshot have an empty `chunk`: the owner fills in the bytes at `offset`.
  [[nodiscard]] std::vector<Message> take_messages();
  [[nodiscard]] const Entry* next_to_apply() const;  // nullptr when all that is committed is applied
  void applied_to(Index index);
  [[nodiscard]] Reads take_reads();

  // The owner has saved a snapshot of the state as of `snapshot.index`. Drops entries up to `base`.
  void compact(SnapshotMark snapshot, Index base);

  // --- state
  [[nodiscard]] Role role() const { return role_; }
  [[nodiscard]] Term term() const { return hard_state_.term; }
  [[nodiscard]] ServerId vote() const { return hard_state_.vote; }
  [[nodiscard]] ServerId leader() const { return leader_; }
  // Whether this server leads, and has committed and applied an entry of its own term.
  [[nodiscard]] bool leading() const { return lead_ && applied_ >= lead_->first_index(); }
  // Whether this server leads, or counts as a follower and has once held all entries that its leader had committed.
  [[nodiscard]] bool is_up_to_date() const {
    return leading() || (role_ == Role::follower && leader_ != kNobody && up_to_date_in_ == term() && !is_in_doubt());
  }
  // How long ago the disk of this follower last had all that was committed.
  [[nodiscard]] Micros lag() const { return lead_ ? 0 : pace_.lag(now_); }
  [[nodiscard]] bool is_in_doubt() const { return guard_.doubt() != 0; }
  [[nodiscard]] bool went_back() const { return hard_state_.vote == kVoteUnknown; }  // and is still in doubt
  [[nodiscard]] const RollbackGuard& guard() const { return guard_; }
  [[nodiscard]] Index committed() const { return committed_; }
  [[nodiscard]] Index applied() const { return applied_; }
  [[nodiscard]] Index stable() const { return stable_; }
  [[nodiscard]] const HardState& stable_hard_state() const { return stable_hard_state_; }
  // How long the last sync took, or how long the one in flight has taken if that is longer. A sync that finished more
  // than a minute ago does not count.
  [[nodiscard]] Micros sync_time() const;
  [[nodiscard]] const EntryLog& log() const { return log_; }
  [[nodiscard]] const Configuration& configuration() const { return log_.configuration(); }
  [[nodiscard]] int64_t note() const { return note_.value; }
  [[nodiscard]] Term note_term() const { return note_.term; }  // of the leader that set it
  [[nodiscard]] int64_t quorum_note() const;
  // nullptr unless role() is leader. Lifetime: until the next input or take_messages().
  [[nodiscard]] const Leader* leadership() const { return lead_ ? &*lead_ : nullptr; }
  [[nodiscard]] bool has_caught_up(ServerId server) const { return lead_ && lead_->has_caught_up(server); }
  // An error once a leader has contradicted an entry that is committed here: some disk has lost synced data. The
  // process must end.
  [[nodiscard]] const Status& fault() const { return fault_; }

 private:
  // The snapshot that a leader is sending here.
  struct IncomingSnapshot {
    ServerId from = kNobody;
    Term term = 0;  // of that leader
    Snapshot snapshot;
  };

  [[nodiscard]] bool is_settled() const { return lead_ && committed_ >= lead_->first_index(); }
  void answer_older_term(const Message& m);
  Message& send(MessageType type, ServerId to);
  [[nodiscard]] bool is_blank() const { return configuration().voters.empty(); }
  [[nodiscard]] bool may_leave(const Message& m) const;
  [[nodiscard]] const Message* overdue_acknowledgement() const;
  void forget_from(Index index);
  void set_fault(std::string_view what);

  // --- a disk that went back
  [[nodiscard]] Mark mark_of(const HardState& hard_state) const;
  void check_marks(const Message& m);
  void end_doubt(ServerId leader);

  // --- elections
  [[nodiscard]] bool may_campaign() const;
  [[nodiscard]] bool has_leader_contact() const;
  [[nodiscard]] bool ignores_election(const Message& m) const;
  void reset_election_timer();
  [[nodiscard]] Micros time_for_syncs(int count) const;
  void enter_term(Term term, ServerId vote);
  void become_follower(Term term, ServerId leader);
  void begin_pre_vote();
  void begin_election(bool transfer);
  void ask_for_votes(MessageType type, Term term, bool transfer);
  void on_vote_request(const Message& m);
  void on_vote_reply(const Message& m);
  [[nodiscard]] Ballot ballot() const;
  void count_ballot();

  // --- a follower
  void follow(const Message& m);
  void on_append(const Message& m);
  [[nodiscard]] bool store_entries(const Message& m);
  void refuse_append(const Message& m);
  void acknowledge(const Message& m, Index match);
  void on_snapshot_chunk(const Message& m);
  void install(Snapshot snapshot);

  const CoreOptions options_;
  Random& random_;
  Micros now_;

  HardState hard_state_;
  HardState offered_hard_state_;  // the last one returned by take_ready()
  HardState stable_hard_state_;   // the one on disk
  EntryLog log_;
  Index stable_;                  // the last entry on disk
  bool is_deferred_ = false;      // the entries after offered_ wait for room, so they are no work
  Index offered_;                 // the last entry returned by take_ready()
  std::optional<Index> syncing_;  // while a Ready is in flight: its last entry that has not been replaced since
  struct SyncTimes {
    Micros began_at = 0;  // of the Ready in flight
    Micros finished_at = 0;
    Micros took = 0;
  };
  SyncTimes sync_;
  Index committed_;
  Index applied_;
  RollbackGuard guard_;
  Pace pace_{now_};

  Role role_ = Role::follower;
  ServerId leader_ = kNobody;
  Micros last_contact_ = 0;  // when the last message from that leader arrived
  Term up_to_date_in_ = 0;   // the last term in which the commit index reached the leader's
  Micros election_deadline_ = 0;
  Micros campaign_began_at_ = 0;
  int leaderless_terms_ = 0;  // terms that this server has entered since it last knew a leader
  std::vector<ServerId> granted_;
  std::vector<ServerId> granted_surely_;  // those of them that were in no doubt
  std::vector<ServerId> refused_;
  std::optional<Leader> lead_;  // set exactly while role_ is leader
  std::optional<IncomingSnapshot> incoming_;
  uint64_t answered_round_ = 0;  // of the last acknowledgement that has left, and when that was
  Micros answered_at_ = 0;
  std::optional<Snapshot> installed_;
  struct Note {
    Term term = 0;  // of the leader that set it
    int64_t value = 0;
    friend auto operator<=>(const Note&, const Note&) = default;
  };
  Note note_;

  std::vector<Message> messages_;
  Reads reads_;
  Status fault_;
};

}  // namespace chainring::raft
