// The order of a *flow*, which is the unanswered requests of one client for one place [client-order]. They are linked
// by Outstanding::own_previous and own_next. Requests of different flows have no order.
//
// A flow is *parked* while one of its requests waits at the sender. Only then does it have an object of its own.
//
// The answer to a read is *held* while an earlier request of its flow is not answered. If that earlier request comes
// back and is sent again, the read is sent again too. Otherwise the client would see the read's older state after the
// earlier request's newer state.
//
// Pure. Thread-safety: none. Ownership: the requests are the caller's.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>

#include <boost/intrusive/list.hpp>

#include "session/sender/outstanding.h"
#include "session/sender/retry_timer.h"

namespace chainring::session {

// The nearest earlier request that this one has to follow; nullptr for none.
[[nodiscard]] inline Outstanding* own_before(const Outstanding& request) {
  return request.alone ? nullptr : request.own_previous;
}

// The same without those whose answers are held.
[[nodiscard]] inline const Outstanding* unanswered_before(const Outstanding& request) {
  const Outstanding* before = own_before(request);
  while (before != nullptr && before->stage == Stage::answered_early) before = before->own_previous;
  return before;
}

// Whether an earlier read is not answered yet, or its answer is held. The write must wait for that read: if the link
// broke now, the read would run again after the write, and the client would see its own later write.
[[nodiscard]] inline bool waits_for_read(const Outstanding& write) {
  for (const Outstanding* before = own_before(write); before != nullptr; before = before->own_previous) {
    if (!before->is_write()) return true;
    if (before->out() && !before->alone) break;  // it has waited for the reads before it
  }
  return false;
}

// Whether the request must not be sent to the head now.
[[nodiscard]] inline bool must_wait(const Outstanding& request) {
  if (request.is_write()) return waits_for_read(request);
  const Outstanding* const before = unanswered_before(request);
  return before != nullptr && (before->stage != Stage::at_head || !before->out());
}

// Whether an earlier request is parked, or is in flight at another member. Then the head's answer to `read` must not be
// used, because the earlier request could still see a later state than `read` did.
[[nodiscard]] bool would_overtake(const Outstanding& read);

// The held read whose answer may be given once `request` is removed; nullptr for none.
[[nodiscard]] inline Outstanding* freed_by(Outstanding& request) {
  if (!request.holds) return nullptr;
  if (Outstanding* const before = own_before(request)) {
    before->holds = true;
    return nullptr;
  }
  Outstanding* const next = request.own_next;
  return next != nullptr && next->stage == Stage::answered_early ? next : nullptr;
}

// A parked flow.
struct Flow : boost::intrusive::list_base_hook<boost::intrusive::link_mode<boost::intrusive::auto_unlink>> {
  [[nodiscard]] Outstanding* find(Stage stage) const;  // the first request in that stage; nullptr for none
  [[nodiscard]] bool has_in_flight() const;

  Place place = 0;
  Outstanding* first = nullptr;  // nullptr when its last request has ended
  // A request has come back, and those behind it are going to. Nothing is sent until none is in flight.
  bool is_stopped = false;
  bool is_probing = false;  // only its first request is sent, when `retry` is due, until that is answered
  bool asks_head = false;   // its reads go to no other member
  RetryTimer retry;
  std::list<Flow>::iterator self;
};

// Owns the parked flows, in the order in which they were parked. Those that are *due* may be able to go on.
class ParkedFlows {
 public:
  // Parks the flow of the request. REQUIRES: request.flow is nullptr.
  Flow& add(Outstanding& request);
  void remove(Flow& flow);

  void wake(Flow& flow) {
    if (!flow.is_linked()) due_.push_back(flow);
  }
  void wake_all();
  void retry_all_now(Micros now) {
    for (Flow& flow : all_) flow.retry.retry_now(now);
  }
  [[nodiscard]] bool any_due() const { return !due_.empty(); }
  [[nodiscard]] Flow& take_due();  // REQUIRES: any_due()
  [[nodiscard]] bool empty() const { return all_.empty(); }

 private:
  std::list<Flow> all_;
  boost::intrusive::list<Flow, boost::intrusive::constant_time_size<false>> due_;
};

}  // namespace chainring::session
