#include "base/world/role_pair.h"

#include <algorithm>
#include <utility>

namespace chainring {

void RolePair::Member::turn(Now now) {
  if (!runs) return;
  process->turn(now, side.take_events());
  runs = !process->finished();
  if (!runs) side.close_all();
}

// As in the event loop, a turn follows the request.
void RolePair::Member::stop(Now now) {
  if (!runs || std::exchange(was_asked_to_stop, true)) return;
  process->request_stop(now);
  turn(now);
}

void RolePair::set_roles(std::unique_ptr<Process> node, std::unique_ptr<Process> router) {
  node_.process = std::move(node);
  router_.process = std::move(router);
}

Status RolePair::start(Now now) {
  const Status started = node().start(now);
  return started.ok() ? router().start(now) : started;
}

// The node runs even without events, so that it judges its lease by the clock of this iteration [node-turns-first].
void RolePair::turn(Now now, std::span<const NetEvent> events) {
  sides_.distribute(events);
  node_.turn(now);
  if (router_.side.has_events() || now.mono >= router_.next_wake()) router_.turn(now);
  now.worked = 0;
  now.is_repeated = true;
  if (node_.side.has_events()) node_.turn(now);
  if (router_.side.has_events()) router_.turn(now);
  if (is_stopping_ || keeps_node_ || !node_.runs || !router_.runs) continue_stop(now);
}

Micros RolePair::next_wake() const {
  const bool begins_stop = router_.runs ? (is_stopping_ || keeps_node_) && !router_.was_asked_to_stop
                                        : is_stopping_ && node_.runs && !node_.was_asked_to_stop;
  return sides_.has_events() || begins_stop ? 0 : std::min(node_.next_wake(), router_.next_wake());
}

// One role makes room on the link after the turn of the other. An event says so in the next turn, which comes at once.
std::string_view RolePair::overslept() const {
  if (sides_.has_events()) return {};
  const std::string_view part = node_.runs ? node().overslept() : std::string_view();
  return part.empty() && router_.runs ? router().overslept() : part;
}

void RolePair::request_stop(Now /*now*/) { stop_after_turn(); }

// [router-drains-first]
void RolePair::continue_stop(Now now) {
  router_.stop(now);
  if (!router_.runs && (is_stopping_ || !keeps_node_)) node_.stop(now);
}

Status RolePair::outcome() const { return node().outcome().ok() ? router().outcome() : node().outcome(); }

Status RolePair::health(Now now) const {
  const Status of_node = node().health(now);
  return of_node.ok() ? router().health(now) : of_node;
}

Status RolePair::readiness(Now now) const {
  const Status of_node = node().readiness(now);
  return of_node.ok() ? router().readiness(now) : of_node;
}

}  // namespace chainring
