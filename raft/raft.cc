#include "raft/raft.h"

#include <algorithm>
#include <optional>
#include <span>
#include <tuple>
#include <utility>

#include "base/text.h"

namespace chainring::raft {
namespace {

// While the disk hangs, older messages than these are dropped. Raft tolerates the loss of any message.
constexpr size_t kHeldMessagesMax = 256;
// [patient-elections]. One split vote is ordinary bad luck, so the first two terms without a leader have the configured
// timeout. Each further term doubles it.
constexpr int kQuickTerms = 2;
constexpr int kDoublingsMax = 4;
constexpr Micros kSyncRememberedFor = 60 * kMicrosPerSecond;
// Within so many election timeouts, a leader and every server without a leader have spoken [doubt-until-safe].
constexpr Micros kDoubtOfStartTimeouts = 2;

// The disk can have a snapshot or entries of a later term than the hard state. No message was sent in that term yet.
HardState with_term_of_log(const HardState& stored, const EntryLog& log) {
  if (log.last_term() <= stored.term) return stored;
  return {log.last_term(), stored.vote == kVoteUnknown ? kVoteUnknown : kNobody};
}

Status not_leading() { return {ErrorCode::unavailable, "this server does not lead the group"}; }

bool is_well_formed(const Message& m) {
  if (m.type < MessageType::append || m.type > MessageType::timeout_now || m.term == 0) return false;
  Term term = m.log_term;
  Index index = m.index;
  for (const Entry& entry : m.entries) {
    if (entry.index != ++index || entry.term < term || entry.term > m.term || entry.term == 0) return false;
    if (entry.kind > EntryKind::no_op) return false;
    if (entry.kind == EntryKind::configuration && !configuration_of(entry)) return false;
    term = entry.term;
  }
  return m.type != MessageType::snapshot || (m.index > 0 && is_valid(m.configuration));
}

bool is_acknowledgement(const Message& m) { return m.type == MessageType::append_reply && !m.refused; }

}  // namespace

Core::Core(const CoreOptions& options, Random& random, const HardState& hard_state, EntryLog log, Micros now)
    : options_(options),
      random_(random),
      now_(now),
      hard_state_(with_term_of_log(hard_state, log)),
      offered_hard_state_(hard_state),
      stable_hard_state_(hard_state),
      log_(std::move(log)),
      stable_(log_.last_index()),
      offered_(stable_),
      committed_(log_.snapshot().index),
      applied_(committed_),
      guard_(mark_of(hard_state_), kDoubtOfStartTimeouts * options.election_us, random) {
  ASSERT(options_.id != kNobody, "a server has an id");
  ASSERT(options_.heartbeat_us > 0, "a leader must be heard");
  ASSERT(options_.heartbeat_us < options_.election_us, "a leader must be heard before its followers lose patience");
  if (went_back()) guard_.note_rollback();
  reset_election_timer();
}

void Core::tick(Micros now) {
  now_ = std::max(now_, now);
  guard_.tick(now_);
  guard_.raise_own(mark_of(stable_hard_state_));
  if (lead_) {
    if (!lead_->tick(now_)) become_follower(term(), kNobody);
    return;
  }
  if (now_ < election_deadline_) return;
  // A tick that comes much too late means that this server itself has stalled (a slow sync, a frozen process). The
  // leader's heartbeats may still be unread, so the election waits one more heartbeat interval.
  if (now_ - election_deadline_ > options_.heartbeat_us) {
    election_deadline_ = now_ + options_.heartbeat_us;
    return;
  }
  // An election cannot have failed while this server's vote is still on its way to the disk [patient-elections].
  const bool awaits_disk = syncing_ && hard_state_ != stable_hard_state_;
  if (may_campaign() && !awaits_disk) return begin_pre_vote();
  leader_ = kNobody;
  reset_election_timer();
}

Micros Core::next_tick() const {
  if (has_work()) return now_;
  if (role_ == Role::leader) return lead_->next_tick();
  return may_campaign() || leader_ != kNobody ? election_deadline_ : kNever;
}

void Core::step(const Message& m) {
  if (m.to != options_.id || m.from == options_.id || m.from == kNobody || !is_well_formed(m)) return;
  note_ = std::max(note_, Note{m.note_term, m.note});
  check_marks(m);
  // The doubt has to be on the disk before anything that could hide the rollback from the next process.
  if (went_back() && stable_hard_state_.vote != kVoteUnknown) return;
  const bool asks_for_vote = m.type == MessageType::vote || m.type == MessageType::pre_vote;
  if (asks_for_vote && ignores_election(m)) return;
  if (m.term < term()) return answer_older_term(m);
  // The terms of a pre-vote and of its grant are hypothetical (9.6).
  const bool hypothetical = m.type == MessageType::pre_vote || (m.type == MessageType::pre_vote_reply && !m.refused);
  if (m.term > term() && !hypothetical) become_follower(m.term, kNobody);
  switch (m.type) {
    case MessageType::append:
      return on_append(m);
    case MessageType::vote:
    case MessageType::pre_vote:
      return on_vote_request(m);
    case MessageType::vote_reply:
    case MessageType::pre_vote_reply:
      return on_vote_reply(m);
    case MessageType::snapshot:
      return on_snapshot_chunk(m);
    case MessageType::snapshot_reply:
    case MessageType::append_reply:
      if (lead_) lead_->on_reply(m);
      return;
    case MessageType::timeout_now:
      if (role_ == Role::follower && may_campaign() && !is_in_doubt()) begin_election(true);
      return;
  }
}

Message& Core::send(MessageType type, ServerId to) {
  Message& m = add_message(messages_, type, options_.id, to, term());
  m.doubt = guard_.doubt();
  m.went_back = went_back();
  return m;
}

// A server that was cut off can have a greater term than the working leader. It has to tell the leader, or it could
// never follow again. The leader then steps down, and the next leader has a term that both accept.
void Core::answer_older_term(const Message& m) {
  const bool from_leader = m.type == MessageType::append || m.type == MessageType::snapshot;
  if (from_leader) send(MessageType::append_reply, m.from).refused = true;
  if (m.type == MessageType::vote) send(MessageType::vote_reply, m.from).refused = true;
  if (m.type == MessageType::pre_vote) send(MessageType::pre_vote_reply, m.from).refused = true;
}

bool Core::has_work() const {
  const bool has_entries = offered_ < log_.last_index() && !is_deferred_;
  if (!syncing_ && (installed_ || hard_state_ != offered_hard_state_ || has_entries)) return true;
  if (next_to_apply() != nullptr || std::ranges::any_of(messages_, [this](const Message& m) { return may_leave(m); })) {
    return true;
  }
  if (!reads_.confirmed.empty() || !reads_.failed.empty() || !fault_.ok()) return true;
  return lead_ && lead_->has_work();
}

Ready Core::take_ready() {
  ASSERT(!syncing_, "one Ready is in flight at a time");
  is_deferred_ = false;
  Ready ready;
  ready.snapshot = std::exchange(installed_, std::nullopt);
  if (hard_state_ != offered_hard_state_) ready.hard_state = offered_hard_state_ = hard_state_;
  ready.entries_first = offered_ + 1;
  ready.entries_last = offered_ = log_.last_index();
  if (ready.must_sync()) syncing_ = offered_;
  sync_.began_at = now_;
  return ready;
}

void Core::defer_from(Index index) {
  ASSERT(syncing_ && index > stable_ && index <= offered_, "only entries of the Ready in flight are deferred");
  syncing_ = offered_ = index - 1;
  is_deferred_ = true;
}

Micros Core::sync_time() const {
  return std::max(syncing_ ? now_ - sync_.began_at : 0, now_ - sync_.finished_at < kSyncRememberedFor ? sync_.took : 0);
}

// The own disk is the best guess for the disks of the others. The limit keeps one long stall from causing another.
Micros Core::time_for_syncs(int count) const {
  return std::min(count * sync_time(), options_.election_us << kDoublingsMax);
}

void Core::persisted() {
  if (syncing_) sync_ = {.began_at = now_, .finished_at = now_, .took = now_ - sync_.began_at};
  // A vote takes two syncs in a row: the candidate's, and then the voter's.
  if (stable_hard_state_ != offered_hard_state_) election_deadline_ += time_for_syncs(2);
  stable_ = std::exchange(syncing_, std::nullopt).value_or(stable_);
  stable_hard_state_ = offered_hard_state_;
  guard_.raise_own(mark_of(stable_hard_state_));
  if (lead_) lead_->persisted(stable_);
}

// [send-before-sync]: nothing leaves before the term and the vote are on disk, and no acknowledgement before its
// entries. A leader's entries may, because it counts itself only when it has synced them.
bool Core::may_leave(const Message& m) const {
  if (hard_state_ != stable_hard_state_) return false;
  return !is_acknowledgement(m) || m.index <= stable_;
}

// The newest acknowledgement that waits for the disk, if the leader should not wait as long for an answer: it wants a
// round of reads confirmed, or has heard nothing for a heartbeat. Else nullptr.
const Message* Core::overdue_acknowledgement() const {
  if (messages_.empty() || hard_state_ != stable_hard_state_) return nullptr;
  const Message& newest = messages_.back();
  return newest.round != answered_round_ || now_ >= answered_at_ + options_.heartbeat_us ? &newest : nullptr;
}

std::vector<Message> Core::take_messages() {
  if (lead_ && !lead_->send_to_peers()) become_follower(term(), kNobody);
  std::vector<Message> leaving;
  const auto send_now = [&](Message m) {
    m.note = note_.value;
    m.note_term = note_.term;
    m.marks.assign(guard_.marks().begin(), guard_.marks().end());
    if (is_acknowledgement(m)) {
      answered_round_ = m.round;
      answered_at_ = now_;
    }
    leaving.push_back(std::move(m));
  };
  for (Message& m : std::exchange(messages_, {})) {
    may_leave(m) ? send_now(std::move(m)) : messages_.push_back(std::move(m));
  }
  if (messages_.size() > kHeldMessagesMax) messages_.erase(messages_.begin(), messages_.end() - kHeldMessagesMax);
  if (const Message* const overdue = overdue_acknowledgement()) {
    Message so_far = *overdue;
    so_far.index = stable_;
    send_now(std::move(so_far));
  }
  return leaving;
}

// The entries from `index` on are being replaced. What the disk has of them counts no more, and is never acknowledged.
void Core::forget_from(Index index) {
  stable_ = std::min(stable_, index - 1);
  offered_ = std::min(offered_, index - 1);
  if (syncing_) syncing_ = std::min(*syncing_, index - 1);
  std::erase_if(messages_, [&](const Message& m) { return is_acknowledgement(m) && m.index >= index; });
}

// A committed entry is on the disks of a majority, so it need not wait for this server's own.
const Entry* Core::next_to_apply() const {
  return applied_ < committed_ && !installed_ ? &log_.at(applied_ + 1) : nullptr;
}

void Core::applied_to(Index index) {
  ASSERT(index > applied_, "an entry is applied once");
  ASSERT(index <= committed_, "only committed entries are applied");
  applied_ = index;
}

Reads Core::take_reads() { return std::exchange(reads_, {}); }

void Core::compact(SnapshotMark snapshot, Index base) {
  ASSERT(snapshot.index <= applied_, "a snapshot holds what was applied");
  ASSERT(base <= offered_, "an entry stays until the disk has got it");
  is_deferred_ = false;
  log_.compact(std::move(snapshot), base);
  if (lead_) lead_->restart_snapshots();
}

void Core::commit_to(Index index) {
  ASSERT(index <= log_.last_index(), "what is committed is in the log");
  committed_ = std::max(committed_, index);
}

void Core::set_note(int64_t note) {
  if (role_ == Role::leader) note_ = {term(), std::max(note_.value, note)};
}

void Core::set_fault(std::string_view what) {
  if (fault_.ok()) {
    fault_ =
        Status(ErrorCode::corrupt, concat("raft: ", what, "; a coordinator's disk has lost data that it had synced"));
  }
}

Result<Index> Core::propose(std::string data) {
  return is_settled() ? lead_->propose(std::move(data)) : Result<Index>(not_leading());
}

Result<Index> Core::propose_configuration(const Configuration& to) {
  return is_settled() ? lead_->propose_configuration(to) : Result<Index>(not_leading());
}

Status Core::read(uint64_t context) { return is_settled() ? lead_->read(context) : not_leading(); }

// The successor may have to sync a batch in flight, the remaining entries and its vote.
Status Core::transfer_leadership(ServerId to) {
  return is_settled() ? lead_->transfer_leadership(to, options_.election_us + time_for_syncs(3)) : not_leading();
}

int64_t Core::quorum_note() const { return lead_ ? lead_->quorum_note(note_.term == term() ? note_.value : 0) : 0; }

// ---- a disk that went back [rollback-noticed, doubt-until-safe]

Mark Core::mark_of(const HardState& hard_state) const {
  return {options_.id, hard_state.term, log_.matches(stable_, hard_state.term) ? stable_ : 0,
          hard_state.vote != kNobody};
}

void Core::remember_marks(std::span<const Mark> marks) {
  for (const Mark& mark : marks) guard_.remember(mark);
}

void Core::check_marks(const Message& m) {
  const std::optional<Mark> forgotten = guard_.hear(m.marks, configuration(), now_);
  if (!forgotten || (went_back() && forgotten->term <= term())) return;
  become_follower(forgotten->term, kNobody);
  messages_.clear();
  hard_state_.vote = kVoteUnknown;
  guard_.note_rollback();
}

// The term has its leader, so a vote for it rules out a second one.
void Core::end_doubt(ServerId leader) {
  if (went_back()) hard_state_.vote = leader;
  guard_.end_doubt();
  guard_.raise_own(mark_of(stable_hard_state_));
}

// ---- elections: pre-vote, vote, and which requests a server ignores (3.4, 4.2.3, 9.6)

// A server still campaigns while the entry that removes it is not committed: it may be the only electable server that
// has this entry (4.2.2). Once it knows that the removal is committed, it does not campaign.
bool Core::may_campaign() const {
  // Another server has noticed the rollback, so the group has grown since this log ended.
  if (went_back() && configuration().voters.size() == 1) return false;
  if (is_voter(configuration(), options_.id)) return true;
  const Index changed = log_.configuration_index();
  return changed > committed_ && is_voter(log_.configuration_at(changed - 1), options_.id);
}

// 4.2.3 and check-quorum: while a leader is in contact, an election could only disturb it.
bool Core::has_leader_contact() const {
  if (role_ == Role::leader) return true;
  return leader_ != kNobody && now_ < last_contact_ + options_.election_us;
}

bool Core::ignores_election(const Message& m) const { return is_blank() || (!m.transfer && has_leader_contact()); }

void Core::reset_election_timer() {
  const Micros timeout = options_.election_us << std::max(0, leaderless_terms_ - kQuickTerms);
  election_deadline_ = now_ + timeout + static_cast<Micros>(random_.below(static_cast<uint64_t>(timeout)));
}

void Core::enter_term(Term term, ServerId vote) {
  incoming_.reset();
  hard_state_ = HardState{term, went_back() ? kVoteUnknown : vote};
  leaderless_terms_ = std::min(leaderless_terms_ + 1, kQuickTerms + kDoublingsMax);
}

void Core::become_follower(Term term, ServerId leader) {
  if (lead_) lead_->fail_reads();
  if (term > hard_state_.term) enter_term(term, kNobody);
  lead_.reset();
  if (role_ != Role::follower) reset_election_timer();
  role_ = Role::follower;
  leader_ = leader;
}

void Core::begin_pre_vote() {
  // A new leader's no-op would wait behind the entries that its disk has no room for. This server has never
  // acknowledged them, so it may forget them, as it would in a restart [owned-space].
  if (const Index kept = std::max(offered_, committed_); is_deferred_ && kept < log_.last_index()) {
    log_.truncate(kept + 1);
    forget_from(kept + 1);
    if (!may_campaign()) return;  // one of them had made it a voter
  }
  role_ = Role::pre_candidate;
  leader_ = kNobody;
  reset_election_timer();
  ask_for_votes(MessageType::pre_vote, term() + 1, false);
}

void Core::begin_election(bool transfer) {
  role_ = Role::candidate;
  leader_ = kNobody;
  enter_term(term() + 1, options_.id);
  campaign_began_at_ = now_;
  reset_election_timer();
  ask_for_votes(MessageType::vote, term(), transfer);
}

void Core::ask_for_votes(MessageType type, Term term, bool transfer) {
  granted_ = {options_.id};
  granted_surely_.clear();
  if (!is_in_doubt()) granted_surely_.push_back(options_.id);
  refused_.clear();
  for (const ServerId voter : configuration().voters) {
    if (voter == options_.id) continue;
    Message& m = send(type, voter);
    m.term = term;
    m.index = log_.last_index();
    m.log_term = log_.last_term();
    m.transfer = transfer;
  }
  count_ballot();
}

void Core::on_vote_request(const Message& m) {
  const bool real = m.type == MessageType::vote;
  // A server that went back may vote twice. Its vote counts only in a unanimous election, which has no other candidate.
  const bool has_vote = went_back() ? role_ != Role::candidate : hard_state_.vote == kNobody;
  const bool free = real ? has_vote && leader_ == kNobody : m.term > term();
  // 3.6.1: a server that lacks an entry that may be committed must not lead.
  const bool up_to_date = std::tie(m.log_term, m.index) >= std::make_tuple(log_.last_term(), log_.last_index());
  const bool again = real && hard_state_.vote == m.from;
  Message& reply = send(real ? MessageType::vote_reply : MessageType::pre_vote_reply, m.from);
  reply.refused = !(up_to_date && (free || again));
  if (!reply.refused && real) {
    if (!went_back()) hard_state_.vote = m.from;
    reset_election_timer();
  }
  if (!reply.refused && !real) reply.term = m.term;
}

void Core::on_vote_reply(const Message& m) {
  const bool real = m.type == MessageType::vote_reply;
  if (role_ != (real ? Role::candidate : Role::pre_candidate)) return;
  if (!real && !m.refused && m.term != term() + 1) return;  // the answer to an older pre-vote
  auto& answers = m.refused ? refused_ : granted_;
  const auto known = [&](const std::vector<ServerId>& ids) {
    return std::find(ids.begin(), ids.end(), m.from) != ids.end();
  };
  if (known(granted_) || known(refused_)) return;
  answers.push_back(m.from);
  if (!m.refused && m.doubt == 0) granted_surely_.push_back(m.from);
  count_ballot();
}

// The winner of a unanimous election has every entry that any disk has kept, and a later term than any.
Ballot Core::ballot() const {
  const std::vector<ServerId>& voters = configuration().voters;
  const auto has_granted = [this](ServerId voter) { return std::ranges::count(granted_, voter) != 0; };
  if (std::ranges::all_of(voters, has_granted)) return Ballot::won;
  const Ballot of_the_sure = count_votes(voters, granted_surely_, refused_);
  return of_the_sure == Ballot::won && is_in_doubt() ? Ballot::pending : of_the_sure;
}

void Core::count_ballot() {
  switch (ballot()) {
    case Ballot::pending:
      return;
    case Ballot::lost:
      return become_follower(term(), kNobody);
    case Ballot::won:
      if (role_ != Role::candidate) return begin_election(false);
      end_doubt(options_.id);
      role_ = Role::leader;
      leader_ = options_.id;
      lead_.emplace(options_, term(), log_, stable_, committed_, messages_, reads_, now_);
      lead_->expect_first_answers_after(std::min(now_ - campaign_began_at_, options_.election_us << kDoublingsMax));
      leaderless_terms_ = 0;
  }
}

// ---- a follower: its leader's appends and snapshots (3.5, chapter 5)

void Core::follow(const Message& m) {
  if (role_ == Role::leader) return set_fault("two servers lead one term");
  if (role_ != Role::follower || leader_ != m.from) become_follower(term(), m.from);
  last_contact_ = now_;
  leaderless_terms_ = 0;
  reset_election_timer();
}

void Core::on_append(const Message& m) {
  follow(m);
  if (!fault_.ok()) return;
  if (is_in_doubt() && m.doubt == guard_.doubt()) end_doubt(m.from);
  pace_.note(std::min(stable_, committed_), m.commit, now_);
  if (m.commit <= committed_) up_to_date_in_ = term();
  // Entries that are committed here are in every later leader's log (3.6.3), so they match without a comparison.
  if (m.index < committed_) return acknowledge(m, committed_);
  if (!log_.matches(m.index, m.log_term)) return refuse_append(m);
  if (!store_entries(m)) return;
  const Index last = m.index + m.entries.size();
  commit_to(std::min(m.commit, last));
  if (m.commit <= last) up_to_date_in_ = term();
  acknowledge(m, last);
}

// Keeps entries that agree with the message, so that a late append removes nothing.
bool Core::store_entries(const Message& m) {
  for (const Entry& entry : m.entries) {
    if (log_.matches(entry.index, entry.term)) continue;
    if (entry.index <= log_.last_index()) {
      if (entry.index <= committed_) {
        set_fault("the leader contradicts a committed entry");
        return false;
      }
      log_.truncate(entry.index);
      forget_from(entry.index);
    }
    log_.append(entry);
  }
  return true;
}

void Core::refuse_append(const Message& m) {
  Message& reply = send(MessageType::append_reply, m.from);
  reply.refused = true;
  reply.index = m.index;
  reply.round = m.round;
  reply.hint = log_.last_agreement(m.index, m.log_term);
  reply.log_term = log_.term_at(reply.hint).value_or(0);
}

void Core::acknowledge(const Message& m, Index match) {
  Message& reply = send(MessageType::append_reply, m.from);
  reply.index = match;
  reply.round = m.round;
}

void Core::on_snapshot_chunk(const Message& m) {
  follow(m);
  if (!fault_.ok()) return;
  if (m.index <= committed_) return acknowledge(m, committed_);
  if (log_.matches(m.index, m.log_term)) {  // the entries are here already, and are now known to be committed
    commit_to(m.index);
    return acknowledge(m, m.index);
  }
  const bool continues =
      incoming_ && incoming_->from == m.from && incoming_->term == m.term && incoming_->snapshot.index == m.index;
  if (!continues) incoming_ = IncomingSnapshot{m.from, m.term, Snapshot{m.index, m.log_term, m.configuration, {}}};
  std::string& data = incoming_->snapshot.data;
  const bool fits = m.offset == data.size() && m.chunk.size() <= options_.limits.snapshot_bytes_max - data.size();
  if (fits) data += m.chunk;
  if (fits && m.last_chunk) {
    install(std::move(incoming_->snapshot));
    return acknowledge(m, log_.snapshot().index);
  }
  Message& reply = send(MessageType::snapshot_reply, m.from);
  reply.index = m.index;
  reply.offset = data.size();
  reply.round = m.round;
}

void Core::install(Snapshot snapshot) {
  ASSERT(snapshot.index > committed_, "a snapshot never takes the state back");
  incoming_.reset();
  log_ = EntryLog(SnapshotMark{snapshot.index, snapshot.term, snapshot.configuration});
  forget_from(committed_ + 1);
  offered_ = committed_ = applied_ = snapshot.index;
  installed_ = std::move(snapshot);
}

}  // namespace chainring::raft
