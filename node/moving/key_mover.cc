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
  has_free_route_ = false;
  std::map<Route, std::vector<std::string>> batches;
  std::erase_if(store_.arrivals.take_news(), [&](const auto& wanted) {
    const auto& [slot, key] = wanted;
    if (!store_.arrivals.lacks(slot, key)) {
      store_.locks().note_change();
      return true;
    }
    const Route route{slot, view_.table.head(view_.table.placement().other_slot_of(key))};
    const bool has_room = batches.contains(route) || fetching_.size() + batches.size() < kFetchesMax;
    if (!has_room || fetching_.contains(route) || batches[route].size() >= fetched_keys_max_) return false;
    batches[route].push_back(key);
    return true;
  });
  for (const auto& [route, keys] : batches) start(route.first, keys, route);
}

// The command only names the keys. As a request it has a digest, by which a crash is blamed on it [crash-once].
void KeyMover::start(Slot home, const std::vector<std::string>& keys, std::optional<Route> route) {
  ASSERT(route || sweeps() < kSweepsMax, "the walk waits for its sweeps");
  if (!store_.chains().heads(home, 0)) return;
  std::vector<std::string_view> args = {"EXISTS"};
  args.insert(args.end(), keys.begin(), keys.end());
  std::string payload = encode(protocol::TransactionHead{{}, {}, 1});
  protocol::append_request(payload, args);

  const uint64_t number = ++last_number_;
  in_flight_.emplace(number, route);
  if (route) fetching_.insert(*route);
  RequestContext requested;
  requested.slot = home;
  requested.now = view_.key_time();
  requested.to = {this, kNoConn, number, {0, number}, view_.now.mono};
  leader_.begin(requested, payload, protocol::kRequestSingle, true);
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
  if (!ended.mapped()) return;
  fetching_.erase(*ended.mapped());
  has_free_route_ = true;
  if (!has_moved) rests_until_ = view_.now.mono + kRestAfterFailedFetch;
  store_.locks().note_change();  // so that requests want their keys again
}

}  // namespace chainring::node
