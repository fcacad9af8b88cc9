#include "node/store/read_hints.h"

#include <algorithm>
#include <cstring>
#include <string_view>
#include <utility>

#include "base/release.h"
#include "engine/keyspace/key_store.h"
#include "node/usage/usage.h"

namespace chainring::node {
namespace {

using protocol::ReadHint;

// Eviction by LRU or LFU needs hints sooner, because a small cache may replace all its keys within a second.
constexpr Micros kRankedReportInterval = 5 * kMicrosPerMilli;
// After a question, a member sends each hint at once for so long. The head asks again when half of it is over.
constexpr Micros kHurriedFor = kMicrosPerSecond;
constexpr size_t kMarkedKeysPerTurnMax = 4096;  // less than a millisecond

}  // namespace

void ReadHints::follow(const ring::Table& table, MemberId self) {
  engine::KeyUses& uses = database_->store().uses();
  hints_ = &uses.hints();
  uses.set_other_readers(this);
  if (!readers_at_.empty()) distribute();
  std::map<MemberId, Peer> former = std::exchange(peers_, {});
  std::map<std::vector<MemberId>, uint16_t> known;
  const std::vector<uint16_t> before = std::exchange(readers_at_, std::vector<uint16_t>(kSlotCount));
  readers_.assign(1, {});
  const Slot marked = marking_.empty() ? protocol::kNoSlot : marking_.back();
  marking_.clear();
  for (const protocol::TableRange& range : table.message().ranges) {
    if (!ring::contains(range.chain, self)) continue;
    const auto [at, is_new] = known.try_emplace(range.chain, static_cast<uint16_t>(readers_.size()));
    if (is_new) readers_.push_back({{}, range.chain.front() != self});
    for (const MemberId member : range.chain) {
      if (!is_new || member == self) continue;
      peers_.insert(former.extract(member));
      readers_.back().peers.push_back(&peers_[member]);
    }
    for (Slot slot = range.first; slot <= range.last; ++slot) {
      readers_at_[slot] = at->second;
      if ((before.empty() || before[slot] == 0) && !unheard_.contains(slot)) unheard_.set(slot, true);
      if (unheard_.contains(slot) && chains_.view(slot).active) marking_.push_back(slot);
    }
  }
  if (marking_.empty() || marking_.back() != marked || before.empty() || before[marked] == 0) cursor_ = {};
  mark_unheard_keys();
}

void ReadHints::note_unheard(Slot slot) {
  if (unheard_.contains(slot)) return;
  unheard_.set(slot, true);
  if (chains_.view(slot).active) marking_.push_back(slot);
}

// The time of keys is 0 before the first lease.
bool ReadHints::can_mark() const { return !marking_.empty() && database_->store().uses().clock() != 0; }

void ReadHints::mark_unheard_keys() {
  for (size_t left = kMarkedKeysPerTurnMax; can_mark(); marking_.pop_back(), cursor_ = {}) {
    if (!engine::mark_as_used(database_->store(), marking_.back(), cursor_, left)) return;
    unheard_.set(marking_.back(), false);
  }
}

void ReadHints::on_frame(MemberId from, const protocol::Frame& frame) {
  const auto read = frame.read<protocol::KeysRead>();
  if (from == kNoMember || hints_ == nullptr || !read) return;
  std::vector<engine::KeyPlace> keys;
  for (const auto& [slot, hash] : read->keys) {
    if (slot < kSlotCount) keys.push_back({hash, slot, 0});
  }
  database_->note_uses(keys);
  engine::apply_read_hints(database_->store(), read->hints, [this](Slot slot) { return !readers_of(slot).has_head; });
  usage_->curve().on_member_reads(from, *read);

  const auto found = peers_.find(from);
  if (found == peers_.end()) return;
  Peer& peer = found->second;
  if (read->has_gap) {
    for (Slot slot = 0; slot < kSlotCount; ++slot) {
      if (std::ranges::count(readers_of(slot).peers, &peer) > 0) note_unheard(slot);
    }
    cursor_ = {};
  }
  if (read->answer == peer.asked_at) end_wait(peer);
  if (read->question == 0) return;
  peer.answer = read->question;
  hurried_until_ = now_ + kHurriedFor;
  is_urgent_ = true;
}

// ---- questions

void ReadHints::ask(Slot slot) {
  if (database_->store().version().current() < kGrowthVersion) return;
  for (Peer* const peer : readers_of(slot).peers) {
    if (peer->is_awaited || now_ < peer->asked_at + kHurriedFor / 2) continue;
    peer->question = peer->asked_at = std::max<Micros>(now_, 1);
    peer->is_awaited = is_urgent_ = true;
  }
}

bool ReadHints::have_answered(Slot slot) const {
  return std::ranges::none_of(readers_of(slot).peers,
                              [this](const Peer* peer) { return peer->is_awaited && peer->is_prompt_until <= now_; });
}

void ReadHints::end_wait(Peer& peer) {
  peer.is_awaited = false;
  peer.question = 0;
  peer.is_prompt_until = peer.asked_at + kHurriedFor;
}

// ---- reports

Micros ReadHints::report_at() const {
  if (is_urgent_ || hints_->size() >= kHintsPerFrameMax || (is_hurried() && !hints_->empty())) return now_;
  const bool has_followed = usage_->curve().has_member_reads();
  const auto waits = [](const auto& peer) { return peer.second.has_news(); };
  if (hints_->empty() && !has_followed && std::ranges::none_of(peers_, waits)) return kNever;
  // The link for a question or an answer may be about to come up.
  const bool is_wanted_soon = has_followed || is_hurried() || (database_->store().uses().ranks() && !hints_->empty()) ||
                              std::ranges::any_of(peers_, [](const auto& peer) { return peer.second.is_awaited; });
  return reported_at_ + (is_wanted_soon ? kRankedReportInterval : kReportInterval);
}

// A member that has not answered within kReportInterval would have sent its hints by then in any case.
void ReadHints::work() {
  if (hints_ == nullptr) return;
  mark_unheard_keys();
  for (auto& [member, peer] : peers_) {
    if (peer.is_awaited && now_ >= peer.asked_at + kReportInterval) end_wait(peer);
  }
  if (now_ < report_at()) return;
  reported_at_ = now_;
  is_urgent_ = false;
  has_messages_ = true;
  distribute();
}

Micros ReadHints::next_work() const {
  if (hints_ == nullptr) return kNever;
  Micros next = can_mark() ? now_ : report_at();
  for (const auto& [member, peer] : peers_) {
    if (peer.is_awaited) next = std::min(next, peer.asked_at + kReportInterval);
  }
  return std::max(next, now_);
}

void ReadHints::distribute() {
  const bool tells_all = database_->store().version().current() >= kGrowthVersion;
  struct Sorted {
    std::vector<ReadHint> for_all, for_head;
  };
  std::vector<Sorted> sorted(readers_.size());
  for (const ReadHint& hint : *hints_) {
    Sorted& of_chain = sorted[readers_at_[hint.slot]];
    (tells_all && hint.kind != ReadHint::Kind::repeat ? of_chain.for_all : of_chain.for_head).push_back(hint);
  }
  const auto add = [](Peer* peer, const std::vector<ReadHint>& hints) {
    if (hints.empty()) return;
    peer->hints.append(reinterpret_cast<const char*>(hints.data()), hints.size() * sizeof(ReadHint));
  };
  for (size_t i = 0; i < sorted.size(); ++i) {
    for (Peer* const peer : readers_[i].peers) add(peer, sorted[i].for_all);
    if (readers_[i].has_head) add(readers_[i].peers.front(), sorted[i].for_head);
  }
  hints_->clear();
  news_from_ = 1;
  if (hints_->capacity() > 2 * kHintsPerFrameMax) hints_->shrink_to_fit();
  for (const protocol::FollowedUse& read : usage_->curve().take_member_reads()) {
    if (const Readers& readers = readers_of(read.slot); readers.has_head) readers.peers[0]->followed.push_back(read);
  }
}

void ReadHints::send(const std::function<std::string*(MemberId)>& output_for) {
  has_messages_ = false;
  for (auto& [member, peer] : peers_) {
    if (!peer.has_news()) continue;
    if (std::string* const out = output_for(member)) {
      append_frames(peer, *out);
    } else if (peer.hints.size() > kWaitingBytesMax) {
      peer.has_gap = true;
    }
    peer.followed.clear();
    if (peer.has_gap) std::string().swap(peer.hints);
  }
}

void ReadHints::append_frames(Peer& peer, std::string& out) const {
  const WireVersion version = database_->store().version().current();
  const std::string hints = std::exchange(peer.hints, {});
  std::string_view rest = hints;
  do {
    protocol::KeysRead report{.keys = {}, .followed = std::exchange(peer.followed, {})};
    report.followed_below = usage_->curve().followed_below();
    report.hints = rest.substr(0, kHintsPerFrameMax * sizeof(ReadHint));
    rest.remove_prefix(report.hints.size());
    for (size_t at = 0; version < kGrowthVersion && at < report.hints.size(); at += sizeof(ReadHint)) {
      ReadHint hint;
      std::memcpy(&hint, &report.hints[at], sizeof hint);
      report.keys.push_back({hint.slot, hint.hash});
    }
    report.has_gap = std::exchange(peer.has_gap, false);
    report.question = std::exchange(peer.question, 0);
    if (rest.empty()) report.answer = std::exchange(peer.answer, 0);
    protocol::append_frame(out, {protocol::FrameType::keys_read, version}, report, {});
  } while (!rest.empty());
}

}  // namespace chainring::node
