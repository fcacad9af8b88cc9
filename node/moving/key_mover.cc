#include "node/moving/key_mover.h"

#include <algorithm>

namespace chainring::node {
namespace {

constexpr Micros kRestAfterFailedFetch = 5 * kMicrosPerMilli;

}  // namespace

bool Sweep::add(Slot previous_slot, std::string_view key, uint64_t value_bytes) {
  if (!keys.empty() && std::max(bytes, value_bytes) >= kFullBytes) return false;
  home = previous_slot;
  keys.emplace_back(key);
  bytes += value_bytes;
  return true;
}

Micros KeyMover::next_tick() const {
  const bool has_work = view_.table.placement().is_moving() && (has_free_route_ || store_.arrivals.has_news());
  return has_work ? std::max(view_.now.mono, rests_until_) : kNever;
}

void KeyMover::work() {
  if (view_.now.mono < next_tick()) return;
  if (store_.arrivals.any_large()) withdraw_fetches_of_large_keys();
  has_free_route_ = false;
  std::map<Route, std::vector<std::string>> batches;
  std::erase_if(store_.arrivals.take_news(), [&](const auto& wanted) {
    const auto& [slot, key] = wanted;
    if (!store_.arrivals.lacks(slot, key)) {
      store_.locks().note_change();
      return true;
    }
    const uint64_t hash = store_.database()->hash_of(key);
    const Route route{slot, view_.table.head(view_.table.placement().other_slot_of(key)),
                      store_.arrivals.is_large(slot, hash) ? std::optional(hash) : std::nullopt};
    const bool has_room = batches.contains(route) || fetching_.size() + batches.size() < kFetchesMax;
    if (!has_room || fetching_.contains(route) || batches[route].size() >= fetched_keys_max_) return false;
    batches[route].push_back(key);
    return true;
  });
  for (const auto& [route, keys] : batches) start(std::get<0>(route), keys, route);
}

// Another transaction is copying one of their keys, and the other keys must not wait for that.
void KeyMover::withdraw_fetches_of_large_keys() {
  std::vector<uint64_t> stuck;
  for (const auto& numbered : in_flight_) {
    const Started& fetch = numbered.second;
    const auto is_large = [&](uint64_t hash) { return store_.arrivals.is_large(std::get<0>(*fetch.route), hash); };
    if (std::ranges::any_of(fetch.shared, is_large)) stuck.push_back(fetch.at_leader);
  }
  for (const uint64_t number : stuck) leader_.withdraw(number);
}

// The command only names the keys.
void KeyMover::start(Slot home, const std::vector<std::string>& keys, std::optional<Route> route) {
  ASSERT(route || sweeps() < kSweepsMax, "the walk waits for its sweeps");
  if (!store_.chains().heads(home, 0)) return;
  std::vector<std::string_view> args = {"EXISTS"};
  args.insert(args.end(), keys.begin(), keys.end());
  const uint64_t number = ++last_number_;
  Started& started = in_flight_[number] = {route};
  Purpose purpose = Purpose::sweep;
  if (route) {
    fetching_.insert(*route);
    purpose = std::get<2>(*route) ? Purpose::fetch : Purpose::shared_fetch;
  }
  if (purpose == Purpose::shared_fetch) {
    for (const std::string& key : keys) started.shared.push_back(store_.database()->hash_of(key));
  }
  RequestContext requested;
  requested.slot = home;
  requested.to = {this, kNoConn, number, {0, number}};
  const uint64_t at_leader = leader_.begin_own(requested, args, purpose);
  if (in_flight_.contains(number)) started.at_leader = at_leader;
}

void KeyMover::release(Slot /*slot*/, const Destination& to, std::string_view reply) {
  obstacle_ = reply.starts_with('-') ? reply.substr(1, reply.find('\r') - 1) : std::string_view();
  // A fetch does not know the sizes of its keys, which may be too large for one transaction together.
  const bool was_too_large = obstacle_ == protocol::kNeedsTooMuchMemory;
  fetched_keys_max_ = was_too_large ? 1 : std::min(2 * fetched_keys_max_, kBatchKeysMax);
  end(to.request, obstacle_.empty());
}

void KeyMover::end(uint64_t number, bool has_moved) {
  const auto ended = in_flight_.extract(number);
  ASSERT(!ended.empty(), "a transaction is answered once");
  if (!ended.mapped().route) return;
  fetching_.erase(*ended.mapped().route);
  has_free_route_ = true;
  if (!has_moved) rests_until_ = view_.now.mono + kRestAfterFailedFetch;
  store_.locks().note_change();  // so that requests want their keys again
}

}  // namespace chainring::node
