#include "node/limits/member_levels.h"

#include <algorithm>
#include <utility>

#include "node/limits/eviction_rounds.h"
#include "ring/table.h"

namespace chainring::node {
namespace {

using protocol::MemoryNeed;

// A member that waits restates its level in every round.
constexpr Micros kWaitHeededFor = 2 * EvictionRounds::kAnswerTimeout;

uint64_t first_refused_bytes(const protocol::MemoryLevel& level) {
  return level.need == MemoryNeed::refuse ? 0 : level.capacity;
}

}  // namespace

bool stores(const protocol::TableRange& range, MemberId member) {
  return ring::names(range, member) || ring::contains(range.goal, member);
}

void MemberLevels::on_level(MemberId member, const protocol::MemoryLevel& level, Micros now) {
  constexpr uint64_t kWhole = protocol::MemoryLevel::kWhole;
  const uint64_t share = std::min<uint64_t>(level.share, kWhole);
  uint64_t debt = level.excess / kWhole * share + (level.excess % kWhole * share + kWhole - 1) / kWhole;
  for (const Batch& batch : in_flight_) {
    if (const auto paid = batch.bytes.find(member); paid != batch.bytes.end()) debt -= std::min(debt, paid->second);
  }
  // A question is answered even if the excess is gone. The member would otherwise take this head for silent.
  Member& stated = members_[member];
  stated = {level, now, debt, level.excess != 0 || stated.awaits_offer};
  summarize();
}

bool MemberLevels::has_work() const {
  return std::ranges::any_of(members_, [](const auto& one) { return one.second.debt > 0 || one.second.awaits_offer; });
}

void MemberLevels::note_eviction(const protocol::TableRange& range, uint64_t bytes) {
  const auto pay = [&](MemberId id) {
    batch_.bytes[id] += bytes;
    if (const auto at = members_.find(id); at != members_.end()) at->second.debt -= std::min(at->second.debt, bytes);
  };
  for (const MemberId id : range.chain) pay(id);
  for (const MemberId id : range.goal) {
    if (!ring::contains(range.chain, id)) pay(id);
  }
}

void MemberLevels::end_batch(std::vector<Record> records, Micros now) {
  batch_.uncommitted = std::move(records);
  batch_.evicted_at = now;
  if (!batch_.uncommitted.empty()) in_flight_.push_back(std::move(batch_));
  batch_ = {};
}

// A chain that commits nothing must not stop evictions in the others, so an old batch is forgotten too. On
// a link that is slower than that, a debt may be paid twice, but no more often: a member gives no share to a head whose
// answer is late.
void MemberLevels::forget_past(const std::function<bool(const Record&)>& is_committed, Micros now) {
  for (; !in_flight_.empty(); in_flight_.pop_front()) {
    Batch& oldest = in_flight_.front();
    while (!oldest.uncommitted.empty() && is_committed(oldest.uncommitted.back())) oldest.uncommitted.pop_back();
    if (!oldest.uncommitted.empty() && now - oldest.evicted_at < EvictionRounds::kAnswerTimeout) break;
  }
  const size_t forgotten = std::erase_if(members_, [now](const auto& one) {
    return now - one.second.stated_at >=
           (one.second.level.need == MemoryNeed::wait ? kWaitHeededFor : EvictionRounds::kLevelHeededFor);
  });
  if (forgotten > 0) summarize();
}

void MemberLevels::for_each_uncommitted(const std::function<void(const Record&)>& visit) const {
  for (const Batch& batch : in_flight_) std::ranges::for_each(batch.uncommitted, visit);
}

bool MemberLevels::waits(MemberId member) const {
  const auto at = members_.find(member);
  return at != members_.end() && at->second.level.need == MemoryNeed::wait;
}

bool MemberLevels::refuses(const std::vector<MemberId>& chain, uint64_t bytes) const {
  return std::ranges::any_of(chain, [&](MemberId id) {
    const auto at = members_.find(id);
    return at != members_.end() && bytes >= first_refused_bytes(at->second.level);
  });
}

void MemberLevels::summarize() {
  any_waits_ = false;
  refused_from_ = UINT64_MAX;
  for (const auto& [id, member] : members_) {
    any_waits_ = any_waits_ || member.level.need == MemoryNeed::wait;
    refused_from_ = std::min(refused_from_, first_refused_bytes(member.level));
  }
}

}  // namespace chainring::node
