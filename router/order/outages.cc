#include "router/order/outages.h"

#include <algorithm>

#include "base/release.h"
#include "protocol/error_kind.h"
#include "session/client/connections.h"

namespace chainring::router {
namespace {

// If so much of a client's input is unread, more of the same pipeline probably waits in the network.
constexpr size_t kBacklogBytesMin = 4096;
// That rest arrives without a longer pause than this.
constexpr Micros kBacklogPauseMax = 10 * kMicrosPerMilli;

constexpr std::string_view kSignalRefused =
    "-TRYAGAIN an earlier write of this pipeline was refused; the command was not executed, try again\r\n";

}  // namespace

[[gnu::noinline]] void Outages::note_reply(session::ClientId client, std::string_view reply) {
  if (!reply.starts_with('-') || protocol::outage_outcome(reply, false) == protocol::OutageOutcome::no_outage) return;
  const session::Client* const alive = clients_.connections().find_alive(client);
  if (alive == nullptr) return;
  Failing& failing = failing_[client];
  failing.failed_at = now_.mono;
  if (clients_.env().transport.input(alive->conn).size() < kBacklogBytesMin) return;
  failing.backlog_since = arrival_deadline(client) - timeout_;
  failing.drained_at = kNever;
}

// A refused signal refuses no others. Otherwise the errors of a connection that always has one in flight would not end.
void Outages::note_refused_write(session::Ticket ticket, std::string_view error) {
  const session::Client* const alive = clients_.connections().find_alive(ticket.client);
  if (alive == nullptr || error.find("TRYAGAIN ") == std::string_view::npos || error == kSignalRefused) return;
  Failing& failing = failing_[ticket.client];
  failing.failed_at = failing.refused_at = now_.mono;
  if (alive->replies.head() >= failing.parsed_end) failing.refused_position = UINT64_MAX;
  failing.refused_position = std::min(failing.refused_position, ticket.position);
  failing.parsed_end = alive->replies.head() + alive->replies.pending();
}

std::string_view Outages::refusal_of_signal(session::Ticket ticket, session::Rank rank) const {
  if ((rank != session::Rank::push && rank != session::Rank::message) || !is_failing(ticket.client)) return {};
  const Failing& failing = failing_.at(ticket.client);
  const session::Client* const alive = clients_.connections().find_alive(ticket.client);
  const bool had_arrived =
      ticket.position < failing.parsed_end || (alive != nullptr && alive->active_at <= failing.refused_at);
  return ticket.position > failing.refused_position && had_arrived ? kSignalRefused : std::string_view();
}

void Outages::note_timeout(Place place) {
  if (now_.mono >= any_down_until_) down_until_.clear();
  down_until_[place] = any_down_until_ = now_.mono + timeout_ / 8;
}

// Without a leading coordinator, the leases of all nodes run out.
bool Outages::is_down(Place place) const {
  if (const auto until = down_until_.find(place); until != down_until_.end() && now_.mono < until->second) return true;
  return !hears_leader() || !has_working_head(place);
}

bool Outages::has_working_head(Place place) const {
  Lane* const head = links_.open_lane(place);
  if (head == nullptr || !is_slot(place)) return head != nullptr;
  return !links_.has_lapsed(head->member()) && !head->node_state().lacks_lease && !table_.message().stopped &&
         table_.range(place).next_epoch == 0;
}

// Before kGrowthVersion, nodes do not say whether they have a lease, and the leader's silence has to stand for that.
session::Availability::Sight Outages::sight() const {
  const auto works = [this](Place place) { return has_working_head(place); };
  const bool may_have_leases = hears_leader() || links_.transport().version().current() >= kGrowthVersion;
  const bool has_head = table_.has_ranges() && table_.placement().has_one_slot()
                            ? works(protocol::kHomeSlot)
                            : std::ranges::any_of(table_.message().ranges, works, &protocol::TableRange::first);
  return {may_have_leases && has_head, hears_leader(), links_.lease()};
}

bool Outages::is_down(std::span<const Place> places) const {
  const auto is_place_down = [this](Place place) { return is_down(place); };
  if (!places.empty()) return std::ranges::any_of(places, is_place_down);
  return !table_.has_ranges() || now_.mono < any_down_until_ ||
         std::ranges::any_of(table_.message().ranges, is_place_down, &protocol::TableRange::first);
}

Micros Outages::arrival_deadline(session::ClientId client) const {
  const session::Client* const alive = is_failing(client) ? clients_.connections().find_alive(client) : nullptr;
  if (alive == nullptr) return renewed_deadline();
  const Failing& failing = failing_.at(client);
  const bool has_backlog = alive->active_at - kBacklogPauseMax <= failing.drained_at;
  return std::min(alive->active_at, has_backlog ? failing.backlog_since : kNever) + timeout_;
}

void Outages::tick() {
  for (auto at = failing_.begin(); at != failing_.end();) {
    const session::Client* const alive = clients_.connections().find_alive(at->first);
    Failing& failing = at->second;
    if (alive != nullptr && failing.drained_at == kNever && !alive->state.stalled) failing.drained_at = now_.mono;
    const bool is_over =
        alive == nullptr || (failing.failed_at + timeout_ < now_.mono && alive->replies.head() >= failing.parsed_end);
    at = is_over ? failing_.erase(at) : std::next(at);
  }
}

}  // namespace chainring::router
