#include "session/client/pipeline_queue.h"

#include "session/client/turn_share.h"

namespace chainring::session {
namespace {

// If no room comes for this time, some requests count as stuck. So an outage of one slot does not stop the others.
constexpr Micros kStuckAfter = 10 * kMicrosPerMilli;
constexpr size_t kStuckStep = 1024;
constexpr size_t kUnstuckPerCall = 8;
// Of so many calls, one is for the newest of the other clients, and one for the oldest.
constexpr uint64_t kCallsPerRound = 16;

}  // namespace

bool PipelineQueue::must_wait(ClientId client, size_t requests, size_t clients) const {
  return requests > kFewRequestsMax && (!empty() || unanswered_ >= limit(clients)) &&
         !std::ranges::binary_search(called_, client);
}

void PipelineQueue::add(ClientId client, Standing standing, Micros now) {
  if (empty()) called_at_ = now;
  active_from_ = 0;
  if (standing == Standing::established) return established_.push_back(client);
  standing == Standing::left ? others_.push_front(client) : others_.push_back(client);
}

// A waiting client is not read, so nobody sees it leave. The newest one is the most likely to be still there.
ClientId PipelineQueue::take_next() {
  const uint64_t place = ++calls_ % kCallsPerRound;
  const bool is_established = others_.empty() || (place > 1 && !established_.empty());
  std::deque<ClientId>& queue = is_established ? established_ : others_;
  const bool takes_oldest = is_established || place == 0;
  const ClientId next = takes_oldest ? queue.front() : queue.back();
  takes_oldest ? queue.pop_front() : queue.pop_back();
  return next;
}

std::span<const ClientId> PipelineQueue::call(size_t clients, Micros now) {
  called_.clear();
  if (unanswered_ < kUnansweredMax) stuck_ = 0;
  if (!empty() && unanswered_ >= limit(clients) && now >= called_at_ + kStuckAfter) {
    stuck_ += kStuckStep;
    called_at_ = now;
  }
  while (!empty() && unanswered_ + called_.size() * kTurnRequestsMax < limit(clients)) {
    called_.push_back(take_next());
    called_at_ = now;
    stuck_ -= std::min(stuck_, kUnstuckPerCall);
    if (established_.empty() && others_.empty()) active_from_ = kUnansweredMax;
  }
  std::ranges::sort(called_);
  return called_;
}

Micros PipelineQueue::next_call(size_t clients) const {
  return unanswered_ < limit(clients) ? 0 : called_at_ + kStuckAfter;
}

}  // namespace chainring::session
