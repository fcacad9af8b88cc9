#include "raft/leader.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/text.h"

namespace chainring::raft {

Leader::Leader(const CoreOptions& options, Term term, EntryLog& log, Index stable, Index& committed,
               std::vector<Message>& messages, Reads& reads, Micros now)
    : options_(options),
      term_(term),
      log_(log),
      stable_(stable),
      committed_(committed),
      messages_(messages),
      reads_(reads),
      now_(now) {
  refresh_peers();
  // 6.4 and 3.6.2: once an entry of its own term is committed, the leader knows that all earlier entries are too.
  first_index_ = append_own(EntryKind::no_op, {});
}

Index Leader::append_own(EntryKind kind, std::string data) {
  Entry entry{term_, log_.last_index() + 1, kind, std::move(data)};
  uncommitted_bytes_ += EntryLog::weight(entry);
  log_.append(std::move(entry));
  return log_.last_index();
}

// A removed server still gets entries until its removal is committed, so that it learns about the removal.
void Leader::refresh_peers() {
  const auto add = [&](ServerId server) {
    if (server == options_.id || peers_.contains(server)) return;
    Progress peer;
    peer.next = log_.last_index() + 1;
    peer.last_contact = now_;
    peer.pace = Pace(now_);
    peers_.emplace(server, std::move(peer));
  };
  for (const ServerId server : configuration().voters) add(server);
  for (const ServerId server : configuration().learners) add(server);
}

Result<Index> Leader::propose(std::string data) {
  if (handing_over()) return Status(ErrorCode::unavailable, "leadership is being handed over");
  if (data.size() > options_.limits.proposal_bytes_max) {
    return Status(ErrorCode::invalid_argument,
                  concat("a proposal has at most ", options_.limits.proposal_bytes_max, " bytes"));
  }
  if (uncommitted_bytes_ >= options_.limits.uncommitted_bytes_max ||
      log_.last_index() - committed_ >= options_.limits.uncommitted_entries_max) {
    return Status(ErrorCode::resource_exhausted, "too many proposals are waiting to be committed");
  }
  return append_own(EntryKind::data, std::move(data));
}

Result<Index> Leader::propose_configuration(const Configuration& to) {
  if (handing_over()) return Status(ErrorCode::unavailable, "leadership is being handed over");
  if (log_.configuration_index() > committed_) {
    return Status(ErrorCode::unavailable, "the last change of the group is not committed yet");
  }
  if (Status status = check_change(configuration(), to); !status) return status;
  if (Status status = check_voters(to); !status) return status;
  const Index index = append_own(EntryKind::configuration, encode(to));
  refresh_peers();
  return index;
}

// A change must not make the group depend on servers that lack the log. So a new voter must have caught up (4.2.1), and
// so must a majority of the new configuration.
Status Leader::check_voters(const Configuration& to) const {
  size_t ready = 0;
  for (const ServerId voter : to.voters) {
    const bool caught_up = voter == options_.id || has_caught_up(voter);
    if (caught_up) ++ready;
    if (!caught_up && !is_voter(configuration(), voter)) {
      return {ErrorCode::unavailable, "the learner has not caught up yet"};
    }
  }
  if (ready >= majority_of(to.voters.size())) return {};
  return {ErrorCode::unavailable, "most of the voters that would remain do not answer or lack much of the log"};
}

bool Leader::has_caught_up(ServerId server) const {
  const Progress* peer = progress(server);
  if (peer == nullptr || peer->doubt != 0) return false;
  return answers(*peer) && peer->match > 0 && peer->match + options_.limits.lag_entries_max >= log_.last_index();
}

Status Leader::read(uint64_t context) {
  if (pending_.size() >= options_.limits.reads_pending_max) {
    return {ErrorCode::resource_exhausted, "too many reads are waiting"};
  }
  // The round that confirms this read begins with the next take_messages(), so after this call.
  pending_.push_back(PendingRead{context, round_ + 1});
  return {};
}

Status Leader::transfer_leadership(ServerId to, Micros timeout) {
  if (to == options_.id) return {ErrorCode::already_exists, "this server leads already"};
  if (!is_voter(configuration(), to)) return {ErrorCode::invalid_argument, "only a voter can lead"};
  if (handing_over()) return {ErrorCode::unavailable, "leadership is being handed over already"};
  transfer_ = Transfer{to, now_ + timeout};
  continue_transfer();
  return {};
}

void Leader::continue_transfer() {
  if (!handing_over()) return;
  const Progress* peer = progress(transfer_.to);
  if (peer == nullptr || peer->doubt != 0) return;
  if (peer->match == log_.last_index()) send(MessageType::timeout_now, transfer_.to);
}

bool Leader::tick(Micros now) {
  now_ = now;
  // A stall of the leader itself must not count as silence of its peers.
  const Micros stall = std::max<Micros>(0, now_ - heartbeat_due_);
  for (auto& [id, peer] : peers_) {
    peer.last_contact += stall;
    peer.pace.excuse(stall);
  }
  // 6.2: a leader that cannot reach a majority must not hold its clients for ever.
  const Micros unheard = majority_unheard_for();
  if (unheard >= 2 * options_.election_us) return false;
  is_silent_ = unheard >= options_.election_us;
  if (handing_over() && now_ >= transfer_.deadline) transfer_ = {};
  if (now_ < heartbeat_due_) return true;
  heartbeat_due_ = now_ + options_.heartbeat_us;
  heartbeat_now_ = true;
  return true;
}

Micros Leader::majority_unheard_for() const {
  return now_ - std::max(first_answers_at_, quorum_of(&Progress::last_contact, now_));
}

const Progress* Leader::progress(ServerId peer) const {
  const auto found = peers_.find(peer);
  return found == peers_.end() ? nullptr : &found->second;
}

void Leader::on_reply(const Message& m) {
  const auto found = peers_.find(m.from);
  if (found == peers_.end()) return;
  Progress& peer = found->second;
  peer.last_contact = now_;
  is_silent_ = is_silent_ && majority_unheard_for() >= options_.election_us;
  if (m.round < peer.first_round) return;  // it may tell of entries that the peer has forgotten since
  peer.went_back = m.went_back;
  if (std::exchange(peer.doubt, m.doubt) != m.doubt) {
    if (m.doubt != 0) return forget_log_of(peer);
    advance_commit();
  }
  if (m.note_term == term_) peer.note = std::max(peer.note, m.note);
  if (m.type == MessageType::append_reply) return on_append_reply(m, peer);
  if (peer.state != Progress::State::snapshot || m.index != peer.snapshot_index) return;
  // A smaller offset is an old reply, or the peer has begun again. It gets the missing chunk when it answers a later
  // round.
  if (m.offset > peer.snapshot_offset) peer.chunk_sent = false;
  peer.snapshot_offset = m.offset;
}

// The peer may have lost entries that it has acknowledged.
void Leader::forget_log_of(Progress& peer) {
  peer.match = 0;
  peer.become_probe(log_.last_index() + 1);
  peer.first_round = round_ + 1;
  peer.owed = log_.last_index();
  wants_round_ = true;
}

// [doubt-until-safe]. The peer has every entry again that it may have acknowledged. And every voter was still in this
// term after the doubt began, so no candidate of a later term can hold a vote that the peer has forgotten.
bool Leader::may_count_again(const Progress& peer) const {
  return peer.match >= peer.owed && least_of(&Progress::round, round_) >= peer.first_round;
}

void Leader::on_append_reply(const Message& m, Progress& peer) {
  peer.round = std::max(peer.round, std::min(m.round, round_));
  // A chunk is sent again only after a later round was answered. On a slow link copies would pile up otherwise.
  if (peer.round > peer.chunk_round) peer.chunk_sent = false;
  confirm_reads();
  if (m.refused) return on_refused_append(m, peer);
  if (m.index > log_.last_index()) return;  // no server that follows this leader has such an entry
  const bool progressed = peer.acknowledge(m.index);
  const bool past_snapshot = peer.state == Progress::State::snapshot && peer.match >= log_.base();
  if (peer.state == Progress::State::probe || past_snapshot) peer.become_replicate();
  if (peer.doubt == 0) peer.pace.note(peer.match, std::max(stable_, committed_), now_);
  if (!progressed) return;
  peer.match_round = round_;
  advance_commit();
  continue_transfer();
}

void Leader::on_refused_append(const Message& m, Progress& peer) {
  if (peer.state == Progress::State::snapshot) return;
  // Either the refusal is old and the peer has matched since, or its disk went back. A later round tells which.
  if (m.index <= peer.match) {
    if (m.round > peer.match_round) return forget_log_of(peer);
    wants_round_ = wants_round_ || round_ == peer.match_round;
    return;
  }
  const bool probing = peer.state == Progress::State::probe;
  if (probing && m.index != peer.next - 1) return;  // the answer to another probe
  const Index agreement = log_.last_agreement(m.hint, m.log_term);
  peer.become_probe(std::max(peer.match + 1, std::min(m.index, agreement + 1)));
}

void Leader::persisted(Index stable) {
  stable_ = stable;
  advance_commit();
}

// 3.6.2: a leader commits only entries of its own term by counting replicas. The entries before them are committed with
// them.
void Leader::advance_commit() {
  const Index reached = quorum_of(&Progress::match, stable_);
  if (reached <= committed_ || log_.term_at(reached) != term_) return;
  for (Index i = committed_ + 1; i <= reached; ++i) uncommitted_bytes_ -= EntryLog::weight(log_.at(i));
  // A server that is removed has to hear of that before it is forgotten.
  const Micros delay = log_.configuration_index() > committed_ ? 0 : options_.commit_notice_us;
  commit_notice_due_ = std::min(commit_notice_due_, now_ + delay);
  committed_ = reached;
}

void Leader::confirm_reads() {
  if (pending_.empty()) return;
  const uint64_t confirmed = quorum_of(&Progress::round, round_);
  while (!pending_.empty() && pending_.front().round <= confirmed) {
    reads_.confirmed.push_back(pending_.front().context);
    pending_.pop_front();
  }
}

void Leader::fail_reads() {
  for (const PendingRead& read : pending_) reads_.failed.push_back(read.context);
}

// This runs at the end of a turn, so that all proposals and reads of a turn share messages.
bool Leader::send_to_peers() {
  if (is_silent_) return true;
  const bool heartbeat = std::exchange(heartbeat_now_, false);
  // A peer that answers a round sent after a chunk has received the chunk, or will never receive it.
  const bool new_round = needs_round() || (heartbeat && sending_snapshot());
  wants_round_ = false;
  if (new_round) ++round_;
  const auto lacks_commit = [this](const Progress& peer) {
    return peer.state == Progress::State::replicate && peer.commit_sent < committed_;
  };
  const bool is_notice_due = commit_notice_due_ <= now_;
  bool all_know = true;
  for (auto& [id, peer] : peers_) {
    if (heartbeat) peer.probe_sent = false;
    send_next(id, peer, heartbeat || new_round || (is_notice_due && lacks_commit(peer)));
    all_know = all_know && !lacks_commit(peer);
  }
  if (all_know) commit_notice_due_ = kNever;
  if (new_round) confirm_reads();
  if (heartbeat) continue_transfer();
  return finish_removals();
}

// With `announce` the peer gets a message even when there is no entry to send.
void Leader::send_next(ServerId id, Progress& peer, bool announce) {
  bool sent = false;
  if (peer.state != Progress::State::snapshot && peer.next <= log_.base()) {
    ASSERT(log_.snapshot().index >= log_.base(), "what is gone from the log is in a snapshot");
    peer.become_snapshot(log_.snapshot().index);
  }
  if (peer.state == Progress::State::probe && !peer.probe_sent) {
    send_entries(id, peer);
    peer.probe_sent = sent = true;
  }
  while (peer.state == Progress::State::replicate && peer.next <= log_.last_index() &&
         peer.in_flight.size() < options_.limits.appends_in_flight_max) {
    send_entries(id, peer);
    sent = true;
  }
  if (peer.state == Progress::State::snapshot && !peer.chunk_sent && answers(peer)) send_chunk(id, peer);
  if (announce && !sent) send_append(id, peer);
}

// The message names the last entry sent before it. A peer that lost that entry refuses the message, and the leader
// learns about the loss. For a peer that is being sent a snapshot no such entry is named.
Message& Leader::send_append(ServerId id, Progress& peer) {
  const bool placed = peer.state != Progress::State::snapshot;
  Message& m = send(MessageType::append, id);
  m.index = placed ? peer.next - 1 : 0;
  m.log_term = placed ? *log_.term_at(m.index) : 0;
  m.commit = committed_;
  m.round = round_;
  if (peer.doubt != 0 && may_count_again(peer)) m.doubt = peer.doubt;
  if (placed) peer.commit_sent = committed_;
  return m;
}

void Leader::send_entries(ServerId id, Progress& peer) {
  Message& m = send_append(id, peer);
  m.entries = log_.slice(peer.next, options_.limits.append_bytes_max);
  if (peer.state == Progress::State::replicate) peer.sent_append(m.index + m.entries.size());
}

void Leader::send_chunk(ServerId id, Progress& peer) {
  const SnapshotMark& snapshot = log_.snapshot();
  ASSERT(peer.snapshot_index == snapshot.index, "the newest snapshot is the one that is sent");
  Message& m = send(MessageType::snapshot, id);
  m.index = snapshot.index;
  m.log_term = snapshot.term;
  m.configuration = snapshot.configuration;
  m.offset = peer.snapshot_offset;
  m.round = round_;
  peer.chunk_sent = true;
  peer.chunk_round = round_;
}

void Leader::restart_snapshots() {
  for (auto& [id, peer] : peers_) {
    if (peer.state == Progress::State::snapshot) peer.become_snapshot(log_.snapshot().index);
  }
}

bool Leader::sending_snapshot() const {
  return std::any_of(peers_.begin(), peers_.end(), [&](const auto& peer) {
    return peer.second.state == Progress::State::snapshot && answers(peer.second);
  });
}

// Once a removal is committed and announced, the removed server is forgotten. A leader that was removed hands over to a
// voter that has all entries, and follows (4.2.2).
bool Leader::finish_removals() {
  if (log_.configuration_index() > committed_) return true;
  std::erase_if(peers_, [&](const auto& item) { return !is_member(configuration(), item.first); });
  if (is_voter(configuration(), options_.id)) return true;
  for (const ServerId voter : configuration().voters) {
    if (progress(voter)->match != log_.last_index() || progress(voter)->doubt != 0) continue;
    send(MessageType::timeout_now, voter);
    break;
  }
  return false;
}

}  // namespace chainring::raft
