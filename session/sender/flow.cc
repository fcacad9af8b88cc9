#include "session/sender/flow.h"

#include <iterator>

#include "base/check.h"

namespace chainring::session {

bool would_overtake(const Outstanding& read) {
  for (const Outstanding* before = own_before(read); before != nullptr; before = before->own_previous) {
    if (before->stage != Stage::at_head && before->stage != Stage::answered_early) return true;
  }
  return false;
}

Outstanding* Flow::find(Stage stage) const {
  Outstanding* request = first;
  while (request != nullptr && request->stage != stage) request = request->own_next;
  return request;
}

bool Flow::has_in_flight() const {
  for (const Outstanding* request = first; request != nullptr; request = request->own_next) {
    if (request->stage == Stage::at_head || request->stage == Stage::at_member) return true;
  }
  return false;
}

Flow& ParkedFlows::add(Outstanding& request) {
  ASSERT(request.flow == nullptr, "a flow is parked once");
  Flow& flow = all_.emplace_back();
  flow.self = std::prev(all_.end());
  flow.place = request.place;
  flow.first = &request;
  while (flow.first->own_previous != nullptr) flow.first = flow.first->own_previous;
  for (Outstanding* own = flow.first; own != nullptr; own = own->own_next) own->flow = &flow;
  return flow;
}

void ParkedFlows::remove(Flow& flow) {
  for (Outstanding* own = flow.first; own != nullptr; own = own->own_next) own->flow = nullptr;
  all_.erase(flow.self);
}

// A client that has reconnected then finds the writes of its former connection.
void ParkedFlows::wake_all() {
  due_.clear();
  for (Flow& flow : all_) due_.push_back(flow);
}

Flow& ParkedFlows::take_due() {
  Flow& flow = due_.front();
  due_.pop_front();
  return flow;
}

}  // namespace chainring::session
