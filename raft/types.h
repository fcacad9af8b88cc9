// The basic types of Raft: entries, configurations, snapshots, hard state. Section numbers are those of Ongaro's
// dissertation, "Consensus: Bridging Theory and Practice" (2014).
//
// Thread-safety: plain values.
#pragma once

#include <cstdint>
#include <string>
#include <tuple>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"

namespace chainring::raft {

using ServerId =
    uint64_t;  // a coordinator's disk id [cluster-identity], so that a blank disk is another server; 0 is nobody
using Term = uint64_t;
using Index = uint64_t;  // the first entry has index 1
inline constexpr ServerId kNobody = 0;
// The vote of a server whose disk went back, and which may have voted for anybody. It stays in later terms until the
// server counts again, so a restart does not end the doubt [doubt-until-safe].
inline constexpr ServerId kVoteUnknown = UINT64_MAX;

enum class EntryKind : uint8_t { data = 0, configuration = 1, no_op = 2 };

struct Entry {
  Term term = 0;
  Index index = 0;
  EntryKind kind = EntryKind::data;
  std::string data;
  void fields(auto& a) { a(term, index, kind, data); }
  friend bool operator==(const Entry&, const Entry&) = default;
};

// One server is added, removed or promoted at a time (4.1); learners receive the log and do not count (4.2.1).
struct Configuration {
  std::vector<ServerId> voters;    // sorted
  std::vector<ServerId> learners;  // sorted, disjoint from voters
  void fields(auto& a) { a(voters, learners); }
  friend bool operator==(const Configuration&, const Configuration&) = default;
};

struct Snapshot {
  Index index = 0;  // 0: none
  Term term = 0;
  Configuration configuration;
  std::string data;  // of the state machine
  void fields(auto& a) { a(index, term, configuration, data); }
};

// Term and vote. They must be on disk before any message that depends on them is sent (3.8).
struct HardState {
  Term term = 0;
  ServerId vote = kNobody;
  void fields(auto& a) { a(term, vote); }
  friend bool operator==(const HardState&, const HardState&) = default;
};

// How far the disk of a server has come. It never falls while the disk keeps what it has synced [rollback-noticed].
struct Mark {
  ServerId server = kNobody;
  Term term = 0;
  Index index = 0;  // of the last entry, if that is of this term, because only those are never replaced in it; else 0
  bool has_voted = false;
  void fields(auto& a) {
    a(server, has_voted);
    varint_field(a, term);
    varint_field(a, index);
  }
  friend bool operator==(const Mark&, const Mark&) = default;
  [[nodiscard]] bool is_before(const Mark& other) const {
    return std::tie(term, index, has_voted) < std::tie(other.term, other.index, other.has_voted);
  }
};

}  // namespace chainring::raft
