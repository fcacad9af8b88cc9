#include "node/moving/key_mover.h"

#include <algorithm>

namespace chainring::node {
namespace {

constexpr Micros kRestAfterFailedFetch = 5 * kMicrosPerMilli;

}  // namespace

bool Sweep::add(Slot previous_slot, std::string_view key, uint64_t value_bytes) {
  if (!keys.empty() && std::max(bytes, value_bytes) >= full_bytes) return false;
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
  backlogged_.clear();
  ArrivingKeys& arrivals = store_.arrivals;
  std::map<Source, size_t> fetches;
  for (const Route& route : fetching_) ++fetches[source_of(route)];
  std::map<Route, std::vector<std::string>> batches;
  std::erase_if(arrivals.take_news(), [&](const ArrivingKeys::Wanted& wanted) {
    const bool is_large = arrivals.any_large() && arrivals.is_large(wanted.slot, wanted.hash);
    const Route route{wanted.slot, view_.table.head(wanted.previous_slot),
                      is_large ? std::optional(wanted.hash) : std::nullopt};
    const auto batch = batches.find(route);
    const bool has_room = batch != batches.end()
                              ? batch->second.size() < fetched_keys_max_
                              : fetches[source_of(route)] < kFetchesMax && !fetching_.contains(route);
    if (!has_room) {
      backlogged_.insert(source_of(route));
      return false;
    }
    if (store_.chains().heads(wanted.slot, 0) && arrivals.lacks(wanted.slot, wanted.key)) {
      if (batch == batches.end()) ++fetches[source_of(route)];
      batches[route].push_back(wanted.key);
    } else {
      arrivals.end_fetch(wanted.hash);
      store_.locks().note_change();
    }
    return true;
  });
  for (const auto& [route, keys] : batches) start(std::get<0>(route), keys, route);
}

// Another transaction is copying one of their keys, and the other keys must not wait for that.
void KeyMover::withdraw_fetches_of_large_keys() {
  std::vector<uint64_t> stuck;
  for (const auto& numbered : in_flight_) {
    const Started& fetch = numbered.second;
    if (!fetch.route || std::get<2>(*fetch.route)) continue;
    const auto is_large = [&](uint64_t hash) { return store_.arrivals.is_large(std::get<0>(*fetch.route), hash); };
    if (std::ranges::any_of(fetch.hashes, is_large)) stuck.push_back(fetch.at_leader);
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
    for (const std::string& key : keys) started.hashes.push_back(store_.database()->hash_of(key));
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
  for (const uint64_t hash : ended.mapped().hashes) store_.arrivals.end_fetch(hash);
  if (has_moved && backlogged_.contains(source_of(*ended.mapped().route)))
    store_.arrivals.note_progress(view_.now.mono);
  has_free_route_ = true;
  if (!has_moved) rests_until_ = view_.now.mono + kRestAfterFailedFetch;
  store_.locks().note_change();  // so that requests want their keys again
}

}  // namespace chainring::node
