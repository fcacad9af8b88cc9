// Keeps the number of unanswered requests low in an overload, by making whole pipelines wait.
//
// **[short-backlog]** A process has about kUnansweredMax unanswered requests, and one more for each client. Further
// pipelines wait, and a client with up to kFewRequestsMax requests passes them. The limit rises while no replies come,
// so that an outage of one slot does not stop the others.
//
// **[living-first]** A pipeline that has begun goes first, for up to kTogetherMax requests. Clients that have been
// served before follow in their order, and then the newest ones, because older ones have probably timed out. One turn
// in sixteen is for a client that has left, or else for the oldest. A waiting client is read until it sends more, so
// the process sees it leave. In the line of Room, four living clients go before each that has left.
//
// Thread-safety: none. Memory: one id for each waiting client.
#pragma once

#include <algorithm>
#include <deque>
#include <functional>
#include <optional>
#include <span>
#include <vector>

#include "session/client/backend.h"

namespace chainring::session {

class PipelineQueue {
 public:
  // Pipelines wait beyond so many unanswered requests, and one more for each client, which may be blocked.
  static constexpr size_t kUnansweredMax = 16384;
  // A client never waits here for so few requests.
  static constexpr size_t kFewRequestsMax = 4;

  // A pipeline that has been called goes first until it has begun so many requests. Half a pipeline serves nobody.
  static constexpr size_t kTogetherMax = 1024;

  enum class Standing { begun, established, newcomer, left };
  using HasLeft = std::function<bool(ClientId)>;

  void note_begun() { ++unanswered_; }
  void note_ended(size_t requests) { unanswered_ -= requests; }
  [[nodiscard]] size_t unanswered() const { return unanswered_; }

  // While this is false, nobody has to wait.
  [[nodiscard]] bool is_active() const { return unanswered_ >= active_from_; }
  // `requests`: what the client would have in flight. `clients`: how many the process has.
  [[nodiscard]] bool must_wait(ClientId client, size_t requests, size_t clients) const;
  void add(ClientId client, Standing standing, Micros now);
  [[nodiscard]] bool empty() const { return active_from_ != 0; }

  // Returns the clients that may each use one share of a turn now. Lifetime: until the next call.
  [[nodiscard]] std::span<const ClientId> call(size_t clients, Micros now, const HasLeft& has_left);
  [[nodiscard]] Micros next_call(size_t clients) const;  // REQUIRES: !empty()

 private:
  [[nodiscard]] size_t limit(size_t clients) const { return kUnansweredMax + clients + stuck_; }
  // Returns nothing if the next client has left, and has been put among those that have.
  [[nodiscard]] std::optional<ClientId> take_next(const HasLeft& has_left);

  size_t unanswered_ = 0;
  size_t active_from_ = kUnansweredMax;  // 0 while clients wait
  size_t stuck_ = 0;                     // an estimate of the unanswered requests that wait for an outage to end
  // The clients of each standing are in the order of their arrival.
  std::deque<ClientId> begun_;
  std::deque<ClientId> established_;
  std::deque<ClientId> newcomers_;
  std::deque<ClientId> left_;
  std::vector<ClientId> called_;  // sorted
  uint64_t calls_ = 0;
  Micros called_at_ = 0;
};

}  // namespace chainring::session
