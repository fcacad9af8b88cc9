#include "session/client/pipeline_queue.h"

#include "session/client/turn_share.h"

namespace chainring::session {
namespace {

// If no room comes for this time, some requests count as stuck. So an outage of one slot does not stop the others.
constexpr Micros kStuckAfter = 10 * kMicrosPerMilli;
constexpr size_t kStuckStep = 1024;
constexpr size_t kUnstuckPerCall = 8;
// Of so many calls, one is for the newest newcomer, and one for a client that has left or else the oldest newcomer.
constexpr uint64_t kCallsPerRound = 16;
constexpr size_t kGonePerCallMax = 1024;  // [short-turns]

ClientId take_oldest(std::deque<ClientId>& queue) {
  const ClientId oldest = queue.front();
  queue.pop_front();
  return oldest;
}

ClientId take_newest(std::deque<ClientId>& queue) {
  const ClientId newest = queue.back();
  queue.pop_back();
  return newest;
}

}  // namespace

bool PipelineQueue::must_wait(ClientId client, size_t requests, size_t clients) const {
  return requests > kFewRequestsMax && (!empty() || unanswered_ >= limit(clients)) &&
         !std::ranges::binary_search(called_, client);
}

void PipelineQueue::add(ClientId client, Standing standing, Micros now) {
  if (empty()) called_at_ = now;
  active_from_ = 0;
  std::deque<ClientId>& living = standing == Standing::established ? established_ : newcomers_;
  (standing == Standing::begun ? begun_ : standing == Standing::left ? left_ : living).push_back(client);
}

// The newest of the newcomers is the most likely to be still there when its replies come. Few of them become
// established, so that the established ones time out only as fast as they are replaced.
std::optional<ClientId> PipelineQueue::take_next(const HasLeft& has_left) {
  if (!begun_.empty()) return take_oldest(begun_);
  const uint64_t place = calls_++ % kCallsPerRound;
  if (!left_.empty() && (place == 0 || (established_.empty() && newcomers_.empty()))) return take_oldest(left_);
  const bool is_established = !established_.empty() && (place > 1 || newcomers_.empty());
  if (!is_established && place == 0) return take_oldest(newcomers_);
  const ClientId next = is_established ? take_oldest(established_) : take_newest(newcomers_);
  if (!has_left(next)) return next;
  left_.push_back(next);
  --calls_;
  return std::nullopt;
}

std::span<const ClientId> PipelineQueue::call(size_t clients, Micros now, const HasLeft& has_left) {
  called_.clear();
  if (unanswered_ < kUnansweredMax) stuck_ = 0;
  if (!empty() && unanswered_ >= limit(clients) && now >= called_at_ + kStuckAfter) {
    stuck_ += kStuckStep;
    called_at_ = now;
  }
  for (size_t gone = 0; !empty() && unanswered_ + called_.size() * kTurnRequestsMax < limit(clients);) {
    const std::optional<ClientId> next = take_next(has_left);
    if (!next && ++gone == kGonePerCallMax) break;
    if (!next) continue;
    called_.push_back(*next);
    called_at_ = now;
    stuck_ -= std::min(stuck_, kUnstuckPerCall);
    if (begun_.empty() && established_.empty() && newcomers_.empty() && left_.empty()) active_from_ = kUnansweredMax;
  }
  std::ranges::sort(called_);
  return called_;
}

Micros PipelineQueue::next_call(size_t clients) const {
  return unanswered_ < limit(clients) ? 0 : called_at_ + kStuckAfter;
}

}  // namespace chainring::session
