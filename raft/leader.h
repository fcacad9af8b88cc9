// All that only a leader has and does in its term: proposals, replication to each peer, the commit index, reads,
// changes of the group, and the transfer of leadership.
//
// **[silent-leader]** A leader that has not heard a majority for one `election-ms` sends nothing, so that followers who
// still hear it elect another. It steps down only after a second one, and goes on if answers come before that. On a
// lossy link they are usually just late, and an election and new links there would take far longer.
//
// Thread-safety: none; belongs to one Core, which owns what the constructor gets by reference.
#pragma once

#include <algorithm>
#include <deque>
#include <map>

#include "base/result.h"
#include "raft/entry_log.h"
#include "raft/limits.h"
#include "raft/message.h"
#include "raft/pace.h"
#include "raft/quorum.h"

namespace chainring::raft {

struct CoreOptions {
  ServerId id = kNobody;
  Micros heartbeat_us = 0;
  Micros election_us = 0;  // timeouts are drawn from [election_us, 2 * election_us)
  Limits limits;
  // Followers learn of a commit with the next entry. Without one, they get a message of its own after so long.
  Micros commit_notice_us = 0;
};

struct Reads {
  std::vector<uint64_t> confirmed;  // may be answered from the state as applied now
  std::vector<uint64_t> failed;     // leadership was lost
};

// What a leader knows about one peer, and what it sends the peer next. Invariant: match < next.
struct Progress {
  enum class State {
    probe,      // the leader does not know where the logs agree: it sends one append at a time
    replicate,  // appends are pipelined, as many as the window allows (10.2.1)
    snapshot,   // the peer needs entries that were compacted: it is sent the snapshot in chunks
  };

  State state = State::probe;
  Index match = 0;  // entries up to here are known to be on the peer's disk
  Index next = 1;   // first entry to send
  bool probe_sent = false;
  std::deque<Index> in_flight;  // the last index of each unacknowledged append with entries, ascending
  Index commit_sent = 0;        // the commit index in the last append

  // The snapshot in transfer. The chunk at `snapshot_offset` is the next one to send, or is sent and not acknowledged
  // yet.
  Index snapshot_index = 0;
  uint64_t snapshot_offset = 0;
  bool chunk_sent = false;
  uint64_t chunk_round = 0;  // the newest round of reads when the chunk was sent

  Micros last_contact = 0;  // when the peer last answered in this term
  uint64_t round = 0;       // the newest round of reads that the peer has answered
  int64_t note = 0;         // the greatest heartbeat note in the peer's answers
  Pace pace;                // it is not level while it is in doubt

  // [doubt-until-safe]
  uint64_t doubt = 0;  // these two are from its last answer
  bool went_back = false;
  uint64_t match_round = 0;  // the newest round that was begun when `match` last grew
  // Since the leader last gave up what it knew of the peer's log: the first round, and the last entry at that time.
  uint64_t first_round = 0;
  Index owed = 0;

  void become_probe(Index first) {
    ASSERT(first > match, "what matches is not sent again");
    state = State::probe;
    next = first;
    probe_sent = false;
    in_flight.clear();
  }
  void become_replicate() {
    state = State::replicate;
    next = match + 1;
    in_flight.clear();
  }
  void become_snapshot(Index index) {
    state = State::snapshot;
    snapshot_index = index;
    snapshot_offset = 0;
    chunk_sent = false;
    in_flight.clear();
  }
  void sent_append(Index last) {
    in_flight.push_back(last);
    next = last + 1;
  }
  // Returns whether `match` has grown.
  bool acknowledge(Index index) {
    while (!in_flight.empty() && in_flight.front() <= index) in_flight.pop_front();
    if (index <= match) return false;
    match = index;
    if (next <= match) next = match + 1;
    return true;
  }
};

class Leader {
 public:
  // It appends to `log`, which is on disk up to `stable`, advances `committed`, and adds to `messages` and `reads`.
  Leader(const CoreOptions& options, Term term, EntryLog& log, Index stable, Index& committed,
         std::vector<Message>& messages, Reads& reads, Micros now);

  // The first answers may take as long as the votes did, so the quorum check begins that much later. After that,
  // answers arrive as often as heartbeats leave, however long the round trip is [patient-elections].
  void expect_first_answers_after(Micros delay) { first_answers_at_ = now_ + delay; }

  // These four REQUIRE that first_index() is committed.
  [[nodiscard]] Result<Index> propose(std::string data);
  [[nodiscard]] Result<Index> propose_configuration(const Configuration& to);
  [[nodiscard]] Status read(uint64_t context);
  [[nodiscard]] Status transfer_leadership(ServerId to, Micros timeout);
  // These two return false when the leader has to step down: it hears no majority, or it has been removed.
  [[nodiscard]] bool tick(Micros now);
  [[nodiscard]] bool send_to_peers();
  void on_reply(const Message& m);  // to an append or a snapshot chunk
  void persisted(Index stable);
  void restart_snapshots();  // the log has a newer one
  void fail_reads();

  [[nodiscard]] Index first_index() const { return first_index_; }  // of the no-op that opens the term
  [[nodiscard]] Micros next_tick() const { return std::min(heartbeat_due_, is_silent_ ? kNever : commit_notice_due_); }
  [[nodiscard]] bool has_work() const { return !is_silent_ && (commit_notice_due_ <= now_ || needs_round()); }
  [[nodiscard]] int64_t quorum_note(int64_t own) const { return quorum_of(&Progress::note, own); }
  [[nodiscard]] const Progress* progress(ServerId peer) const;  // nullptr for a server that is no peer
  // Whether a snapshot is being sent to a peer that answers. A newer snapshot would make the transfer begin again.
  [[nodiscard]] bool sending_snapshot() const;
  // Whether a peer answers, is in no doubt, and lacks at most lag_entries_max entries.
  [[nodiscard]] bool has_caught_up(ServerId server) const;
  // Whether a transfer is under way. It ends with the leadership, or after its timeout.
  [[nodiscard]] bool handing_over() const { return transfer_.to != kNobody; }

 private:
  struct PendingRead {
    uint64_t context;
    uint64_t round;  // the first round that confirms it
  };
  struct Transfer {
    ServerId to = kNobody;
    Micros deadline = 0;
  };

  // The greatest value of the field that a majority of the voters has reached. A voter in doubt counts only with what
  // all voters have reached [doubt-until-safe].
  template <class T>
  [[nodiscard]] T quorum_of(T Progress::* field, T own) const {
    return quorum_value(configuration().voters, [&](ServerId id) {
      if (id == options_.id) return own;
      const Progress& peer = peers_.at(id);
      return peer.doubt == 0 ? peer.*field : least_of(field, own);
    });
  }
  template <class T>
  [[nodiscard]] T least_of(T Progress::* field, T own) const {
    for (const ServerId id : configuration().voters) {
      if (id != options_.id) own = std::min(own, peers_.at(id).*field);
    }
    return own;
  }
  [[nodiscard]] const Configuration& configuration() const { return log_.configuration(); }
  [[nodiscard]] bool answers(const Progress& peer) const { return now_ < peer.last_contact + options_.election_us; }
  [[nodiscard]] Micros majority_unheard_for() const;
  [[nodiscard]] bool needs_round() const {
    return wants_round_ || (!pending_.empty() && pending_.back().round > round_);
  }
  Message& send(MessageType type, ServerId to) { return add_message(messages_, type, options_.id, to, term_); }
  [[nodiscard]] Index append_own(EntryKind kind, std::string data);
  void refresh_peers();
  [[nodiscard]] Status check_voters(const Configuration& to) const;
  void forget_log_of(Progress& peer);
  [[nodiscard]] bool may_count_again(const Progress& peer) const;
  void on_append_reply(const Message& m, Progress& peer);
  void on_refused_append(const Message& m, Progress& peer);
  void advance_commit();
  void confirm_reads();
  void continue_transfer();
  void send_next(ServerId id, Progress& peer, bool announce);
  Message& send_append(ServerId id, Progress& peer);  // without entries: a heartbeat
  void send_entries(ServerId id, Progress& peer);
  void send_chunk(ServerId id, Progress& peer);
  [[nodiscard]] bool finish_removals();

  const CoreOptions& options_;
  const Term term_;
  EntryLog& log_;
  Index stable_;
  Index& committed_;
  std::vector<Message>& messages_;
  Reads& reads_;
  Micros now_;
  Index first_index_ = 0;
  std::map<ServerId, Progress> peers_;
  std::deque<PendingRead> pending_;  // ascending by round
  uint64_t round_ = 0;               // the newest round that was begun
  Micros heartbeat_due_ = now_ + options_.heartbeat_us;
  Micros first_answers_at_ = 0;
  bool is_silent_ = false;  // [silent-leader]
  bool heartbeat_now_ = false;
  bool wants_round_ = false;  // even if no read waits for one
  Micros commit_notice_due_ = kNever;
  uint64_t uncommitted_bytes_ = log_.bytes_after(committed_);
  Transfer transfer_;
};

}  // namespace chainring::raft
