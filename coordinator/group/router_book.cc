#include "coordinator/group/router_book.h"

#include <algorithm>

namespace chainring::coordinator {
namespace {

// update() asks to be called at every heartbeat. A gap of so many means that the leader itself has stood still.
constexpr int kStalledHeartbeats = 3;

}  // namespace

void RouterBook::on_report(ConnId link, const protocol::ListedRouter& router, bool serves, Micros now) {
  if (complete_at_ == kNever) {
    complete_at_ = now + lease_;
    due_at_ = now;
  }
  if (!serves) return on_closed(link);
  if (processes_.insert_or_assign(link, Process{router, now}).second) due_at_ = now;
}

void RouterBook::on_assignments(std::span<const protocol::Assignment> proposed, Micros now) {
  for (const protocol::Assignment& proposal : proposed) {
    if (proposal.group >= protocol::kHostGroupsMax) continue;
    Assigned& assigned = assigned_[proposal.group];
    assigned.renewed_at = now;
    if (assigned.router != protocol::kNoRouter) continue;
    assigned.router = proposal.router;
    due_at_ = now;
  }
}

void RouterBook::on_closed(ConnId link) {
  if (processes_.erase(link) > 0) due_at_ = 0;
}

bool RouterBook::update(Micros now) {
  if (now < due_at_) return false;
  // Routers leave a leader that does not answer, which says nothing about their health. So it starts over.
  if (updated_at_ != kNever && now - updated_at_ > kStalledHeartbeats * heartbeat_) {
    addresses_.clear();
    complete_at_ = now + lease_;
  }
  due_at_ = now + heartbeat_;
  find_addresses_that_are_up(now);
  update_states(now);
  update_assignments(now);
  protocol::RouterList list{now >= complete_at_, {}};
  for (const auto& [key, entry] : addresses_) {
    list.routers.push_back({key.first, key.second, entry.sentinel_port, entry.state, entry.is_preferred});
  }
  for (const auto& [group, assigned] : assigned_) list.assignments.push_back({group, assigned.router});
  if (!list.complete) due_at_ = std::min(due_at_, complete_at_);
  updated_at_ = now;
  if (list == list_) return false;
  list_ = std::move(list);
  return true;
}

void RouterBook::find_addresses_that_are_up(Micros now) {
  std::erase_if(processes_, [&](const auto& process) { return now - process.second.heard_at >= lease_; });
  for (auto& [key, entry] : addresses_) entry.is_up = false;
  for (const auto& [link, process] : processes_) {
    due_at_ = std::min(due_at_, process.heard_at + lease_);
    const Key key{process.router.host, process.router.port};
    if (addresses_.size() >= protocol::kListedRoutersMax && !addresses_.contains(key)) continue;
    Entry& entry = addresses_.try_emplace(key, Entry{.since = now, .is_up = false}).first->second;
    // One overloaded worker is enough, because clients cannot choose among them.
    entry.is_preferred = process.router.is_preferred && (entry.is_preferred || !entry.is_up);
    entry.is_up = true;
    entry.sentinel_port = process.router.sentinel_port;
  }
}

void RouterBook::update_states(Micros now) {
  const Micros memory = recovery_time(kRecoveryDoublingsMax + 1);
  const bool any_up = std::ranges::any_of(addresses_, [](const auto& address) { return address.second.is_up; });
  bool any_healthy = false;
  for (auto& [key, entry] : addresses_) {
    if (entry.is_up == (entry.state == State::down)) {
      entry.state = entry.is_up ? State::recovering : State::down;
      entry.since = now;
      if (!entry.is_up) entry.failures = std::min(entry.failures + 1, kRecoveryDoublingsMax + 1);
    }
    if (entry.state == State::recovering && now - entry.since >= recovery_time(entry.failures)) {
      entry.state = State::healthy;
    }
    // When all routers fail together, the cause is not theirs. They should get their clients back at the same time.
    if (!any_up || now - entry.since >= 2 * memory) entry.failures = 0;
    any_healthy = any_healthy || entry.state == State::healthy;
  }
  for (auto& [key, entry] : addresses_) {
    if (!any_healthy && entry.is_up) entry.state = State::healthy;
  }
  std::erase_if(addresses_,
                [&](const auto& address) { return !address.second.is_up && now - address.second.since >= memory; });
}

void RouterBook::update_assignments(Micros now) {
  std::erase_if(assigned_,
                [&](const auto& group) { return now - group.second.renewed_at >= protocol::Assignment::kKeptFor; });
  std::map<uint64_t, bool> is_up;
  for (const auto& [key, entry] : addresses_) is_up[protocol::address_id({key.first, key.second})] = entry.is_up;
  for (auto& [group, assigned] : assigned_) {
    const auto known = is_up.find(assigned.router);
    const bool is_lost = known == is_up.end() ? now >= complete_at_ : !known->second;
    if (is_lost) assigned.router = protocol::kNoRouter;
  }
}

Micros RouterBook::recovery_time(int failures) const {
  return failures == 0 ? 0 : (kRecoveryLeases * lease_) << (failures - 1);
}

}  // namespace chainring::coordinator
