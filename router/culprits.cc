#include "router/culprits.h"

#include "base/text.h"
#include "router/flow/ticket_of.h"
#include "session/diagnostics/slow_log.h"

namespace chainring::router {
namespace {

// The client is 0 if the request was abandoned, or if this router has made it by itself.
session::Ticket ticket_in_flight(const Lane& lane, uint64_t id) {
  const InFlight* const item = lane.find(id);
  return item == nullptr ? session::Ticket() : ticket_of(*item);
}

// A node names only a long request in one slot. One over several slots is the oldest in flight, since others pass it.
const InFlight* lasting_transaction(const Lane& lane, Micros now) {
  const std::vector<InFlight*> items = lane.in_flight();
  if (items.empty() || items.front()->kind != InFlight::Kind::request) return nullptr;
  const auto* const oldest = static_cast<const Outstanding*>(items.front());
  return (oldest->flags & protocol::kRequestSpans) != 0 && oldest->sent_at < now - kMicrosPerSecond ? oldest : nullptr;
}

// REQUIRES: the map is not empty.
auto key_of_largest(const auto& sums) {
  return std::ranges::max_element(sums, {}, [](const auto& one) { return one.second; })->first;
}

}  // namespace

void Culprits::on_ran_long(const Lane& lane, const protocol::Frame& frame) {
  const auto ran = frame.read<protocol::RanLong>();
  const protocol::TableMember* const node = table_.member(lane.member());
  if (!ran || node == nullptr) return;
  const session::Ticket ticket = ticket_in_flight(lane, ran->request);
  if (ticket.client != 0) clients_.slow_log().add_run(ticket, *ran, node->name);
}

void Culprits::on_overloaded(const Lane& lane, const protocol::Frame& frame) {
  const auto said = frame.read<protocol::Overloaded>();
  const protocol::TableMember* const node = table_.member(lane.member());
  const Micros now = clients_.env().now.mono;
  std::erase_if(quiet_until_, [now](const auto& one) { return one.second <= now; });
  if (!said || node == nullptr || quiet_until_.contains(node->id)) return;
  const std::string cause = cause_at(lane, node->name, said->running);
  if (cause.empty()) return;
  quiet_until_[node->id] = now + session::OverloadWatch::kLogEvery;
  clients_.env().log.warning(concat("node ", node->name, " reports that it is overloaded: ", cause));
}

// Requests in flight come last, because most of them may only be waiting for a long command.
std::string Culprits::cause_at(const Lane& lane, std::string_view node, uint64_t running) const {
  const session::SlowLog& slow_log = clients_.slow_log();
  if (std::string cause = slow_log.heaviest_client(node); !cause.empty()) return cause;
  const InFlight* const item =
      running == protocol::Overloaded::kNone ? lasting_transaction(lane, clients_.env().now.mono) : lane.find(running);
  if (item == nullptr || item->kind != InFlight::Kind::request) return most_in_flight(std::array{&lane});
  const auto& request = static_cast<const Outstanding&>(*item);
  return concat(slow_log.client_text(request.to.ticket.client), " is running a long command in slot ", request.place);
}

std::string Culprits::most_in_flight(std::span<const Lane* const> lanes) const {
  std::vector<const Outstanding*> requests;
  std::map<session::ClientId, size_t> by_client;
  for (const Lane* const lane : lanes) {
    for (const InFlight* const item : lane->in_flight()) {
      if (item->kind != InFlight::Kind::request) continue;
      const Outstanding& request = *requests.emplace_back(static_cast<const Outstanding*>(item));
      if (request.to.ticket.client != 0) by_client[request.to.ticket.client] += request.cost();
    }
  }
  if (by_client.empty()) return {};
  const session::ClientId client = key_of_largest(by_client);
  size_t count = 0;
  std::map<Place, size_t> by_slot;
  for (const Outstanding* const request : requests) {
    if (request->to.ticket.client != client) continue;
    ++count;
    ++by_slot[request->place];
  }
  const Place slot = key_of_largest(by_slot);
  return concat(clients_.slow_log().client_text(client), " has the most in flight, with ", count, " of ",
                requests.size(), " requests, and ", by_slot[slot], " of them in slot ", slot);
}

[[gnu::noinline]] void Culprits::report_own_load() {
  leader_.set_overload(watch_.state());
  if (!watch_.is_log_due()) return;
  std::vector<const Lane*> lanes;
  links_.for_each_node([&](const Lane& lane) { lanes.push_back(&lane); });
  std::string cause = most_in_flight(lanes);
  if (const session::ClientId client = cause.empty() ? watch_.most_active_client() : 0; client != 0)
    cause = concat(clients_.slow_log().client_text(client), " is the most active");
  watch_.log(cause);
}

}  // namespace chainring::router
