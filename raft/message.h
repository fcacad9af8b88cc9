// The messages between the servers of a Raft group. docs/wire.md names the frame that carries them.
//
// Messages may be lost, duplicated, delayed and reordered. The first four fields are always set. The others depend on
// the type; unused fields are zero or empty. Section numbers are those of Ongaro's dissertation.
// Thread-safety: plain values.
#pragma once

#include <cstdint>
#include <string>
#include <tuple>
#include <vector>

#include "base/bytes.h"
#include "base/release.h"
#include "raft/types.h"

namespace chainring::raft {

// Pinned: these numbers are on the wire.
enum class MessageType : uint8_t {
  append = 1,  // leader -> peer: entries after (index, log_term), or none (a heartbeat)
  // Peer -> leader: `index` is the last entry known to match, or with `refused` the one that did not match.
  append_reply = 2,
  vote = 3,            // candidate -> voter: (index, log_term) is the candidate's last entry
  vote_reply = 4,      // voter -> candidate
  pre_vote = 5,        // like vote, with the term that the sender would begin (9.6); receivers keep their term
  pre_vote_reply = 6,  // like vote_reply; the term is the pre_vote's when granted, the voter's own when refused
  snapshot = 7,        // leader -> peer: a chunk of the snapshot at (index, log_term)
  snapshot_reply = 8,  // peer -> leader: holds the first `offset` bytes of the snapshot at `index`
  timeout_now = 9,     // leader -> voter: begin an election at once (3.10)
};

struct Message {
  MessageType type = MessageType::append;
  ServerId from = kNobody;
  ServerId to = kNobody;
  Term term = 0;

  Index index = 0;
  Term log_term = 0;     // append_reply with `refused`: the term of the sender's entry at `hint`
  Index commit = 0;      // append
  Index hint = 0;        // append_reply with `refused`: the greatest index at which the logs can match
  bool refused = false;  // replies
  // Vote: the leader itself asked for this election, so voters do not ignore it in the leader's favour.
  bool transfer = false;
  uint64_t round = 0;  // append, snapshot and their replies: the newest round of reads (6.4)
  // The greatest heartbeat note that the sender knows [lock-time]. Every message carries it, so that the winner of an
  // election knows the notes of all servers that voted for it. Notes are compared by note_term first. So a note that a
  // deposed leader sets by its own clock never replaces a later leader's.
  int64_t note = 0;
  Term note_term = 0;  // term of the leader that set the note
  std::vector<Entry> entries;

  // snapshot and snapshot_reply
  uint64_t offset = 0;
  bool last_chunk = false;
  Configuration configuration;
  std::string chunk;

  // Every message has the highest marks that its sender knows [rollback-noticed].
  std::vector<Mark> marks;
  // A reply names the doubt of its sender, or has 0. An append names the doubt that it ends [doubt-until-safe].
  uint64_t doubt = 0;
  bool went_back = false;  // replies: the sender knows that its disk went back

  void fields(auto& a) {
    const bool has_marks = a.version() >= kGrowthVersion;
    // Varints make room for the marks, so that the leader's traffic does not grow.
    const auto numbers = [&](auto&... number) { ((has_marks ? varint_field(a, number) : a(number)), ...); };
    a(type, from, to);
    numbers(term, index, log_term, commit, hint);
    a(refused, transfer);
    numbers(round);
    a(note);
    numbers(note_term);
    a(entries);
    numbers(offset);
    a(last_chunk, configuration, chunk);
    if (!has_marks) return;
    a(marks, went_back);
    numbers(doubt);
  }
  friend bool operator==(const Message&, const Message&) = default;
};

// Returns it, for the fields that depend on its type. Lifetime: until the next one is added.
inline Message& add_message(std::vector<Message>& messages, MessageType type, ServerId from, ServerId to, Term term) {
  Message& m = messages.emplace_back();
  std::tie(m.type, m.from, m.to, m.term) = std::tie(type, from, to, term);
  return m;
}

}  // namespace chainring::raft
