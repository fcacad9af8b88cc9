#include "tests/raft/simulation_checker.h"

#include <algorithm>
#include <functional>
#include <string_view>
#include <utility>

#include "base/bytes.h"
#include "base/text.h"
#include "raft/configuration.h"
#include "raft/quorum.h"

namespace chainring::raft::testing {
namespace {

constexpr uint64_t kFullComparisonEach = 64;  // calls of turned()

uint64_t mix(uint64_t a, uint64_t b) {
  uint64_t z = (a ^ (b + 0x9e3779b97f4a7c15ULL + (a << 6) + (a >> 2))) * 0xbf58476d1ce4e5b9ULL;
  return z ^ (z >> 29);
}

}  // namespace

uint64_t digest_of(const Entry& entry) {
  return mix(static_cast<uint64_t>(entry.kind), std::hash<std::string_view>()(entry.data));
}

uint64_t next_state(uint64_t state, EntryKind kind, uint64_t digest) {
  return kind == EntryKind::data ? mix(state, digest) : state;
}

void Checker::fail(ServerId id, const std::string& what) {
  if (ok()) violation_ = concat("server ", id, ": ", what);
}

void Checker::went_back(ServerId id) {
  Mirror& mirror = mirrors_[id];
  mirror.terms.resize(std::min<Index>(mirror.durable, mirror.terms.size()));
  mirror.forgotten.push_back(std::exchange(mirror.terms, {}));
  mirror.forgotten_term = std::max(mirror.forgotten_term, mirror.term);
  mirror.durable = 0;
  mirror.durable_hard_state = {};
}

void Checker::started(ServerId id, const Core& core) {
  Mirror& mirror = mirrors_[id];
  const EntryLog& log = core.log();
  if (log.base() > committed_.size()) return fail(id, "a snapshot of entries that nobody committed");
  const auto term_at = [&](Index i) { return i <= log.base() ? committed_[i - 1].term : log.at(i).term; };
  for (Index i = 1; i <= mirror.durable; ++i) {
    if (i > log.last_index() || term_at(i) != mirror.terms[i - 1]) {
      return fail(id, concat("durability: entry ", i, " was on disk before the crash"));
    }
  }
  const HardState& before = mirror.durable_hard_state;
  if (core.term() < before.term) return fail(id, "durability: the term was forgotten");
  // A write that begins or ends the doubt of a rollback may have been in flight.
  const bool may_differ = !mirror.forgotten.empty() && (core.went_back() || before.vote == kVoteUnknown);
  if (core.term() == before.term && before.vote != kNobody && core.vote() != before.vote && !may_differ) {
    return fail(id, "durability: the vote was forgotten");
  }
  forget_unsynced_terms(id, std::max(core.term(), mirror.forgotten_term));
  mirror.terms.clear();
  for (Index i = 1; i <= log.base(); ++i) mirror.terms.push_back(term_at(i));
  for (Index i = log.base() + 1; i <= log.last_index(); ++i) {
    if (known(i, term_at(i)) == nullptr) return fail(id, concat("recovery: entry ", i, " was never there"));
    take_entry(id, mirror, known_entry(log, i));
  }
  mirror.durable = core.stable();
  mirror.term = core.term();
  mirror.durable_hard_state = core.stable_hard_state();
  mirror.voters = core.configuration().voters;
  mirror.committed = core.committed();
  mirror.snapshot = 0;  // the crash may have taken the newest one away
  mirror.was_leader = false;
  mirror.note = {};
}

// The only voter of a group leads before its term is synced. If a crash takes that term away, no other server has
// heard of it, and it may be used again.
void Checker::forget_unsynced_terms(ServerId id, Term kept) {
  std::erase_if(leader_of_, [&](const auto& led) {
    if (led.second != id || led.first <= kept) return false;
    for (auto& versions : known_) {
      std::erase_if(versions, [&](const KnownEntry& entry) { return entry.term == led.first; });
    }
    return true;
  });
}

void Checker::turned(ServerId id, const Core& core) {
  Mirror& mirror = mirrors_[id];
  take_hard_state(id, mirror, core);
  if (core.stable() < std::min(mirror.durable, mirror.committed)) fail(id, "a committed entry is durable no more");
  if (core.stable() > core.log().last_index()) fail(id, "calls more entries durable than it has");
  if (!ok()) return;
  mirror.durable = core.stable();
  const bool cut = take_log(id, mirror, core);
  if (!ok()) return;
  check_leader(id, mirror, core);
  take_commits(id, mirror, core);
  check_snapshot(id, mirror, core);
  const std::pair note(core.note_term(), core.note());
  if (note < mirror.note) fail(id, "the heartbeat note went back");
  mirror.note = note;
  mirror.was_leader = core.role() == Role::leader;
  mirror.voters = core.configuration().voters;
  if (++mirror.turns % kFullComparisonEach == 0) compare_in_full(id, mirror, core);
  if (cut || mirror.turns % kFullComparisonEach == 0) check_configuration(id, core);
}

// A vote counts from its sync on. Before that a crash may take it back.
void Checker::take_hard_state(ServerId id, Mirror& mirror, const Core& core) {
  const HardState& durable = core.stable_hard_state();
  if (core.term() < mirror.term || durable.term < mirror.durable_hard_state.term) return fail(id, "the term went back");
  if (mirror.forgotten.empty()) {
    if (core.went_back()) return fail(id, "says that its disk went back, which it never did");
    if (durable != mirror.durable_hard_state && durable.vote != kNobody) take_vote(id, durable.term, durable.vote);
  }
  if (core.term() > mirror.term) mirror.was_leader = false;
  mirror.term = core.term();
  mirror.durable_hard_state = durable;
}

void Checker::take_vote(ServerId id, Term term, ServerId candidate) {
  const auto [vote, first] = votes_.try_emplace({id, term}, candidate);
  if (vote->second != candidate) fail(id, concat("voted twice in term ", term));
}

// Election safety and leader completeness.
void Checker::check_leader(ServerId id, const Mirror& mirror, const Core& core) {
  if (core.role() != Role::leader) return;
  const auto [leader, first] = leader_of_.try_emplace(core.term(), id);
  if (leader->second != id) return fail(id, concat("election safety: two leaders in term ", core.term()));
  if (!first) return;
  for (Index i = 1; i <= committed_.size(); ++i) {
    const CommittedEntry& entry = committed_[i - 1];
    if (entry.commit_term >= core.term()) continue;
    if (i > mirror.terms.size() || mirror.terms[i - 1] != entry.term) {
      return fail(id, concat("leader completeness: entry ", i, " is missing in the leader of term ", core.term()));
    }
  }
  if (core.note() < quorum_note_) fail(id, "was elected without the note that a quorum knew");
}

bool Checker::take_log(ServerId id, Mirror& mirror, const Core& core) {
  const EntryLog& log = core.log();
  // A server that stood still may commit many entries and replace them by a snapshot in one turn.
  const Index compacted = std::min<Index>({log.base(), core.committed(), mirror.terms.size()});
  for (Index i = committed_.size() + 1; i <= compacted && ok(); ++i) commit(id, core, i);
  if (log.base() > committed_.size()) fail(id, "a snapshot of entries that nobody committed");

  Index kept = std::min<Index>(log.last_index(), mirror.terms.size());  // up to here the mirror is still right
  while (kept > log.base() && mirror.terms[kept - 1] != log.at(kept).term) --kept;
  kept = std::max(kept, log.base());
  const bool cut = kept < mirror.terms.size();
  if (cut && mirror.was_leader && core.role() == Role::leader) fail(id, "leader append-only: a leader cut its log");
  if (cut && kept < mirror.committed) fail(id, "a committed entry was cut off");
  if (!ok()) return cut;
  mirror.terms.resize(kept);
  if (log.snapshot().index != mirror.snapshot) {  // what a snapshot replaced is as it was committed
    for (Index i = 1; i <= log.base(); ++i) mirror.terms[i - 1] = committed_[i - 1].term;
  }
  for (Index i = kept + 1; i <= log.last_index(); ++i) take_entry(id, mirror, known_entry(log, i));
  return cut;
}

Checker::KnownEntry Checker::known_entry(const EntryLog& log, Index index) {
  const Entry& entry = log.at(index);
  return KnownEntry{entry.term, *log.term_at(index - 1), entry.kind, digest_of(entry)};
}

const Checker::KnownEntry* Checker::known(Index index, Term term) const {
  if (index > known_.size()) return nullptr;
  const auto& versions = known_[index - 1];
  const auto found =
      std::find_if(versions.begin(), versions.end(), [&](const KnownEntry& version) { return version.term == term; });
  return found == versions.end() ? nullptr : &*found;
}

// Log matching: an index and a term name one entry and, by induction, all entries before it.
void Checker::take_entry(ServerId id, Mirror& mirror, const KnownEntry& entry) {
  const Term previous = mirror.terms.empty() ? 0 : mirror.terms.back();
  mirror.terms.push_back(entry.term);
  const Index index = mirror.terms.size();
  if (known_.size() < index) known_.resize(index);
  const KnownEntry* same = known(index, entry.term);
  if (same == nullptr) {
    known_[index - 1].push_back(entry);
    same = &entry;
  }
  if (same->digest != entry.digest || same->previous_term != previous) {
    fail(id, concat("log matching: another entry ", index, " of term ", entry.term));
  }
}

void Checker::take_commits(ServerId id, Mirror& mirror, const Core& core) {
  if (core.committed() < mirror.committed) return fail(id, "the commit index went back");
  if (core.committed() > mirror.terms.size()) return fail(id, "commits more than it has");
  for (Index i = mirror.committed + 1; i <= core.committed() && ok(); ++i) {
    if (i > committed_.size()) commit(id, core, i);
    if (committed_[i - 1].term != mirror.terms[i - 1]) {
      fail(id, concat("state machine safety: entry ", i, " was committed with another term"));
    }
  }
  mirror.committed = core.committed();
}

void Checker::commit(ServerId id, const Core& core, Index index) {
  const KnownEntry* entry = known(index, mirrors_[id].terms[index - 1]);
  if (entry == nullptr) return fail(id, concat("committed entry ", index, " out of nowhere"));
  const uint64_t before = committed_.empty() ? 0 : committed_.back().state;
  const uint64_t state = next_state(before, entry->kind, entry->digest);
  const uint64_t older = committed_.empty() ? 0 : committed_.back().configuration;
  const uint64_t configuration = entry->kind == EntryKind::configuration ? entry->digest : older;
  committed_.push_back(CommittedEntry{entry->term, core.term(), state, configuration});
  states_.insert(state);
  check_majority_has(id, core, index);
}

// The configuration may have changed in this turn, before or after the commit.
void Checker::check_majority_has(ServerId id, const Core& core, Index index) {
  const Term term = committed_[index - 1].term;
  const auto has_on_disk = [&](ServerId voter) {
    const Mirror& mirror = mirrors_[voter];
    const auto has = [&](const std::vector<Term>& terms) { return index <= terms.size() && terms[index - 1] == term; };
    return (index <= mirror.durable && has(mirror.terms)) || std::ranges::any_of(mirror.forgotten, has);
  };
  const auto majority_has = [&](const std::vector<ServerId>& voters) {
    return static_cast<size_t>(std::ranges::count_if(voters, has_on_disk)) >= majority_of(voters.size());
  };
  if (majority_has(core.configuration().voters) || majority_has(mirrors_[id].voters)) return;
  fail(id, concat("entry ", index, " was committed before a majority had it on disk"));
}

// 4.1: the newest configuration in the log is the one in use, committed or not.
void Checker::check_configuration(ServerId id, const Core& core) {
  const EntryLog& log = core.log();
  Index newest = log.last_index();
  while (newest > log.base() && log.at(newest).kind != EntryKind::configuration) --newest;
  if (newest == log.base()) newest = log.snapshot().index;
  const Configuration& expected =
      newest <= log.snapshot().index ? log.snapshot().configuration : *decode<Configuration>(log.at(newest).data);
  if (core.configuration() != expected) fail(id, "uses another configuration than the newest in its log");
}

// A snapshot carries the configuration that was in use at its index.
void Checker::check_snapshot(ServerId id, Mirror& mirror, const Core& core) {
  const SnapshotMark& snapshot = core.log().snapshot();
  if (!ok() || snapshot.index == mirror.snapshot) return;
  mirror.snapshot = snapshot.index;
  if (snapshot.index > committed_.size()) return fail(id, "a snapshot of entries that nobody committed");
  const Entry as_entry{0, 0, EntryKind::configuration, encode(snapshot.configuration)};
  if (digest_of(as_entry) != committed_[snapshot.index - 1].configuration) {
    fail(id, concat("the snapshot at ", snapshot.index, " carries another configuration"));
  }
}

void Checker::compare_in_full(ServerId id, const Mirror& mirror, const Core& core) {
  const EntryLog& log = core.log();
  for (Index i = log.base() + 1; i <= mirror.terms.size(); ++i) {
    const Entry& entry = log.at(i);
    const KnownEntry* before = known(i, entry.term);
    if (before == nullptr || before->digest != digest_of(entry) || mirror.terms[i - 1] != entry.term) {
      return fail(id, concat("entry ", i, " changed in place"));
    }
  }
}

// [send-before-sync]. A later term on disk is as good as a vote there, because it rules out a second vote too.
void Checker::check_durable(const Message& m) {
  const Mirror& mirror = mirrors_[m.from];
  const HardState& durable = mirror.durable_hard_state;
  if (m.type == MessageType::pre_vote_reply && !m.refused) return;  // it carries the term that the asker would begin
  const bool is_vote = m.type == MessageType::vote || (m.type == MessageType::vote_reply && !m.refused);
  // A server whose disk went back may vote again, but only with a vote that does not count toward a majority.
  if (is_vote && (mirror.forgotten.empty() || m.doubt == 0)) {
    const ServerId candidate = m.type == MessageType::vote ? m.from : m.to;
    if (durable.term <= m.term && durable != HardState{m.term, candidate}) {
      return fail(m.from, concat("a vote for ", candidate, " in term ", m.term, " left before its sync"));
    }
    take_vote(m.from, m.term, candidate);
  }
  const Term term = m.type == MessageType::pre_vote ? m.term - 1 : m.term;
  if (term > durable.term) return fail(m.from, concat("a message of term ", term, " left before the term's sync"));
  if (m.type != MessageType::append_reply || m.refused || m.index == 0) return;
  if (m.index > mirror.durable) return fail(m.from, concat("acknowledged entry ", m.index, " before its sync"));
  if (mirror.terms[m.index - 1] > m.term) fail(m.from, concat("acknowledged entry ", m.index, ", which is replaced"));
}

void Checker::sent(const Message& message) {
  check_durable(message);
  if (message.type != MessageType::append && message.type != MessageType::snapshot) return;
  const auto leader = leader_of_.find(message.term);
  if (leader != leader_of_.end() && leader->second == message.from) return;
  fail(message.from, concat("election safety: leads term ", message.term, " without being its leader"));
}

void Checker::applied(ServerId id, Index index, uint64_t state) {
  if (index > committed_.size()) return fail(id, concat("applied entry ", index, " that nobody committed"));
  if (committed_[index - 1].state != state) {
    fail(id, concat("state machine safety: another state after entry ", index));
  }
}

void Checker::restored(ServerId id, uint64_t state, uint64_t entries) {
  if (entries > 0 && !states_.contains(state)) fail(id, "restored a state that never was");
}

void Checker::read_answered(ServerId id, Index frontier, Index applied) {
  if (applied < frontier) {
    fail(id, concat("stale read: the state was that of entry ", applied, ", but entry ", frontier,
                    " was committed before the read began"));
  }
}

void Checker::told_leading(ServerId id, Term term, const Core& core) {
  if (core.role() != Role::leader || core.term() != term) return fail(id, "was told to lead and does not");
  if (core.log().term_at(core.applied()) != term) fail(id, "was told to lead before an entry of its term was applied");
}

void Checker::note_confirmed(int64_t note) {
  if (notes_kept_) quorum_note_ = std::max(quorum_note_, note);
}

void Checker::server_forgot_note() {
  notes_kept_ = false;
  quorum_note_ = INT64_MIN;
}

}  // namespace chainring::raft::testing
