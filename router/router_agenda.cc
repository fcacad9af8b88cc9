// The part of Router that says which parts work in a turn, and in which order (docs/design/event-loop.md).
#include "router/router.h"
#include "session/client/latency_events.h"
#include "session/diagnostics/monitors.h"
#include "session/outage/availability.h"
#include "session/pubsub/tracking.h"

namespace chainring::router {

void Router::fill_agenda() {
  using enum Agenda::Wakes;
  const auto tend_links = [this] {
    leader_.tick(now_.mono);
    links_.tick(now_.mono, identity_);
    patience_.tick(now_.mono);
    dispatcher_.follow_version(now_.mono);
    if (std::exchange(links_opened_, false)) retry_operations();  // once, since it looks at all slots
    clients_.availability().update(requests_.outages().sight());
  };
  const auto links_due = [this] {
    return std::min({leader_.next_tick(), links_.next_tick(), requests_.outages().next_change(),
                     clients_.availability().next_tick()});
  };
  agenda_.add(kLinks, {"links", all, tend_links, links_due});
  agenda_.add(kDispatcher, {"dispatcher", itself, [this] { dispatcher_.tick(now_.mono); },
                            [this] { return dispatcher_.next_tick(); }});
  const auto tend_replies = [this] {
    abandoned_reads_.tick(now_.mono);
    spare_rooms_.tick(now_.mono);
    patience_.tick(now_.mono);
  };
  agenda_.add(kReplies, {"replies", all, tend_replies,
                         [this] { return std::min(abandoned_reads_.next_tick(), spare_rooms_.next_tick()); }});

  const auto continue_operations = [this] {
    operations_.tick();
    backpressure_.tick();
    requests_.flow().tick(now_.mono);
  };
  const auto operations_due = [this] {
    return std::min(backpressure_.next_tick(now_.mono), requests_.flow().next_tick(now_.mono));
  };
  agenda_.add(kOperations, {"operations", all, continue_operations, operations_due});

  const auto serve_clients = [this] {
    clients_.flush(now_);
    wake_parts_with_work();
  };
  agenda_.add(kClients, {"clients", itself, serve_clients, [this] { return clients_.next_tick(); }});

  const auto serve_sentinel = [this] {
    if (hand_over_.tick(now_.mono)) close_ports();
    sentinel_port_.clients().begin_turn(now_);
    sentinel_port_.flush(now_);
    sentinel_.tick(now_.mono);
    departures_.tick(stopping(), links_.lease(), now_.mono);
  };
  const auto sentinel_due = [this] {
    return std::min(
        {hand_over_.next_tick(), sentinel_.next_tick(), departures_.next_tick(), sentinel_port_.clients().next_tick()});
  };
  agenda_.add(kSentinel, {"sentinel", all, serve_sentinel, sentinel_due});

  const auto send_messages = [this] {
    channels_.announce_listeners(now_.mono);
    other_routers_.tick(now_.mono);
    dispatcher_.set_monitored(clients_.monitors().active());
    monitors_latency_ = clients_.latency_events().is_on();
    free_pages_.limit(clients_.facts().allocator, settings_.memory_budget(), now_.mono);
  };
  const auto messages_due = [this] { return std::min(channels_.next_tick(), other_routers_.next_tick()); };
  agenda_.add(kMessages, {"messages", all, send_messages, messages_due});
  agenda_.add(kWaiting, {"waiting operations", all, [this] { requests_.start_operations(); },
                         [this] { return std::min(operations_.next_tick(), requests_.lines().next_tick()); }});
  agenda_.add(kLockWaits,
              {"lock waits", all, [this] { lock_waits_.tick(now_.mono); }, [this] { return lock_waits_.next_tick(); }});
}

// This is all that plain requests and their replies can cause [always-woken]. Any other event has woken all parts.
[[gnu::flatten]] void Router::wake_parts_with_work() {
  if (clients_.take_unusual() || requests_.has_operations() || backpressure_.holds_any() ||
      requests_.flow().has_work() || stopping())
    return agenda_.wake_all();
  if (clients_.has_work()) clients_.room().is_tight() ? agenda_.wake_all() : agenda_.wake(kClients);
  if (clients_.tracking().has_redirected()) agenda_.wake(kMessages);
  if (lock_waits_.any()) agenda_.wake(kLockWaits);
  agenda_.wake_by(kDispatcher, dispatcher_.next_tick());
  if (abandoned_reads_.has_work() || spare_rooms_.has_work())
    agenda_.wake_by(kReplies, std::min(abandoned_reads_.next_tick(), spare_rooms_.next_tick()));
}

}  // namespace chainring::router
