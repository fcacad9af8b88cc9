#include "coordinator/locks/lock_lines.h"

#include <algorithm>

#include "base/check.h"
#include "protocol/slot.h"

namespace chainring::coordinator {

size_t LockLines::count(uint8_t db, std::string_view name) const {
  const auto at = lines_.find(LockKey(db, name));
  return at == lines_.end() ? 0 : at->second.places.size();
}

// ---- who stands where

void LockLines::add(LeaderRequest request) {
  Result<protocol::LockCall> call = protocol::parse_lock_call(*request.spec, request.command().args);
  ASSERT(call.ok(), "it was looked at when it came");
  const Place place(request.waits_since, ++arrivals_);
  const Micros until = request.waits_since + call->wait * kMicrosPerMilli;
  for (const std::string_view name : call->names) {
    const auto at = lines_.try_emplace(LockKey(request.db, name)).first;
    at->second.places.insert(place);
    check_at(at, context_.now.mono);
  }
  by_id_.emplace(request.waiter, place);
  timeouts_.emplace(until, place);
  bytes_ += request.bytes();
  memory_bytes_ += request.memory_bytes();
  waiters_.emplace(place, Waiter{std::move(request), *std::move(call), until});
}

LeaderRequest LockLines::remove(Place place) {
  Waiter waiter = std::move(waiters_.extract(place).mapped());
  for (const std::string_view name : waiter.call.names) {
    const auto at = lines_.find(LockKey(waiter.request.db, name));
    at->second.places.erase(place);
    check_at(at, at->second.places.empty() ? kNever : context_.now.mono);
    if (at->second.places.empty()) lines_.erase(at);
  }
  by_id_.erase(waiter.request.waiter);
  timeouts_.erase({waiter.until, place});
  bytes_ -= waiter.request.bytes();
  memory_bytes_ -= waiter.request.memory_bytes();
  return std::move(waiter.request);
}

bool LockLines::hurry(const WaiterId& id) {
  const auto at = by_id_.find(id);
  if (at == by_id_.end()) return false;
  Waiter& waiter = waiters_.at(at->second);
  waiter.request.leaves = true;
  timeouts_.erase({std::exchange(waiter.until, context_.now.mono), at->second});
  timeouts_.emplace(waiter.until, at->second);
  return true;
}

void LockLines::forget(const WaiterId& id) {
  if (const auto at = by_id_.find(id); at != by_id_.end()) remove(at->second);
}

void LockLines::forget_link(ConnId link) {
  for (auto at = waiters_.begin(); at != waiters_.end();) {
    const auto waiter = at++;
    if (waiter->second.request.origin.link == link) remove(waiter->first);
  }
}

std::vector<LeaderRequest> LockLines::take_all() {
  std::vector<LeaderRequest> all;
  while (!waiters_.empty()) all.push_back(remove(waiters_.begin()->first));
  stalled_.clear();
  return all;
}

// ---- whose turn it is

bool LockLines::is_passed_over(const Waiter& waiter) const {
  const ConnId link = waiter.request.origin.link;
  return waiter.request.leaves || (link != kNoConn && context_.host.is_out_of_touch(link));
}

// An owner does not queue for a name that it holds, because those before it wait for that very owner.
bool LockLines::is_first(Place place, uint8_t db, const protocol::LockCall& call, LockTrial& trial) const {
  return std::ranges::all_of(call.names, [&](std::string_view name) {
    const auto at = lines_.find(LockKey(db, name));
    if (at == lines_.end() || trial.look(db, name, call.owner).by_owner) return true;
    const Line& line = at->second;
    return std::all_of(line.places.begin(), line.places.lower_bound(place), [&](Place earlier) {
      context_.looks.take(1);
      const Waiter& waiter = waiters_.at(earlier);
      return is_passed_over(waiter) ||
             (waiter.call.names.size() > 1 && context_.now.mono >= keeps_until(line, earlier));
    });
  });
}

bool LockLines::may_go_first(const LeaderRequest& request, const protocol::LockCall& call, LockTrial& trial) const {
  return lines_.empty() || is_first({request.waits_since, UINT64_MAX}, request.db, call, trial);
}

// Whether a transaction over several slots uses one of the waiter's locks. The line comes before the next one then.
bool LockLines::wait_for_transactions(const LockKey& key, const Waiter& waiter) {
  const auto is_claimed = [this](std::string_view name) { return context_.is_claimed(protocol::key_hash(name)); };
  if (std::ranges::none_of(waiter.call.names, is_claimed)) return false;
  for (const std::string_view name : waiter.call.names) context_.wanted.insert(protocol::key_hash(name));
  stalled_.insert(key);
  return true;
}

// If nobody is granted, it notes when that may change without a request.
std::optional<LockLines::Place> LockLines::find_granted(Lines::iterator at, LockTrial& trial) {
  const auto& [db, name] = at->first;
  Line& line = at->second;
  const Micros now = context_.now.mono;
  Micros again = kNever;
  bool is_kept = false;
  for (const Place& place : line.places) {
    const Waiter& waiter = waiters_.at(place);
    context_.looks.take(1);
    if (is_passed_over(waiter)) {
      again = now + kSilenceRecheck;
      continue;
    }
    if (wait_for_transactions(at->first, waiter)) {
      check_at(at, kNever);
      return std::nullopt;
    }
    const auto is_available = [&](std::string_view one) {
      return trial.is_available(waiter.request.db, one, waiter.call);
    };
    if (!is_available(name)) break;
    if (std::ranges::all_of(waiter.call.names, is_available) && is_first(place, db, waiter.call, trial)) return place;
    is_kept = true;
    line.kept_since = std::min(line.kept_since, now);
    const Micros until = keeps_until(line, place);
    if (now < until) again = std::min(again, until);
    if (now < until || waiter.call.names.size() == 1) break;
  }
  if (!is_kept) line.kept_since = kNever;
  // An owner of a shared lock that has expired is removed when this batch is applied.
  const Micros expires_at = context_.clock.when(context_.space.first_deadline(db, name));
  check_at(at, std::min(again, std::max(expires_at, now + 1)));
  return std::nullopt;
}

std::optional<LeaderRequest> LockLines::take_granted(LockTrial& trial) {
  while (!checks_.empty() && checks_.begin()->first <= context_.now.mono && context_.looks.left > 0) {
    const std::optional<Place> place = find_granted(lines_.find(checks_.begin()->second), trial);
    trial.discard();  // whoever gets a lock that has expired removes it again
    if (!place) continue;
    const Waiter& waiter = waiters_.at(*place);
    for (const std::string_view name : waiter.call.names)
      lines_.at(LockKey(waiter.request.db, name)).kept_since = kNever;
    return remove(*place);
  }
  return std::nullopt;
}

std::optional<LeaderRequest> LockLines::take_timed_out() {
  if (timeouts_.empty() || timeouts_.begin()->first > context_.now.mono) return std::nullopt;
  return remove(timeouts_.begin()->second);
}

// ---- when lines are looked at

void LockLines::check_at(Lines::iterator at, Micros time) {
  const Micros before = std::exchange(at->second.check_at, time);
  if (before == time) return;
  if (before != kNever) checks_.erase({before, at->first});
  if (time != kNever) checks_.emplace(time, at->first);
}

void LockLines::note_change(uint8_t db, std::string_view name) {
  if (lines_.empty()) return;
  if (const auto at = lines_.find(LockKey(db, name)); at != lines_.end()) check_at(at, context_.now.mono);
}

void LockLines::note_any_change() {
  for (auto at = lines_.begin(); at != lines_.end(); ++at) check_at(at, context_.now.mono);
}

void LockLines::begin_batch() {
  for (const auto& [db, name] : std::exchange(stalled_, {})) note_change(db, name);
}

Micros LockLines::next_tick() const {
  return std::min(checks_.empty() ? kNever : checks_.begin()->first,
                  timeouts_.empty() ? kNever : timeouts_.begin()->first);
}

}  // namespace chainring::coordinator
