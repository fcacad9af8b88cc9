#include "tests/sim/caches/caches.h"

#include <algorithm>
#include <memory>

#include "base/text.h"

namespace chainring::sim {
namespace {

// An invalidation waits behind the replies to its client, and these may wait for moving keys and for FLUSHALL.
constexpr Micros kInvalidatedWithin = 600 * kMicrosPerMilli;
constexpr size_t kWanderingCaches = 3;
constexpr size_t kCacheWriters = 2;
constexpr Micros kCacheThinksMost = 120 * kMicrosPerMilli;
constexpr Micros kCacheWriterThinksMost = 80 * kMicrosPerMilli;
constexpr Micros kCachesFlushedFor = 3 * kMicrosPerSecond;  // shorter than the faults of any course
constexpr size_t kFirstCacheWriter = 900;                   // above the numbers of the usual clients

// Where the connections of a cache are.
enum class CacheLayout : uint8_t { resp3, redirect, listener_elsewhere, reader_elsewhere };
constexpr size_t kCacheLayouts = 4;

size_t count_caches(bool has_focus) { return has_focus ? CacheMode::kKinds * kCacheLayouts : kWanderingCaches; }

}  // namespace

Caches::Caches(World& world, const Hosts& hosts, Notebook& notebook, const Micros& world_time,
               std::optional<size_t> focus)
    : world_(world), hosts_(hosts), focus_(focus), book_(count_caches(focus.has_value()), hosts.shape().flushes) {
  // SWAPDB must not touch the keys of other clients. Where their waits are judged, it would also hold them up.
  const CachedKeys keys = {.has_locks = world.random().percent(60), .database = hosts.shape().flushes ? 1 : 0};
  const bool flushes = hosts.shape().flushes && notebook.no_errors_from == kNever;
  const Micros flushes_until = flushes ? world.now() + kCachesFlushedFor : 0;
  for (size_t cache = 0; cache < count_caches(focus.has_value()); ++cache) {
    const CachingClient::Plan plan = {.cache = cache,
                                      .keys = keys,
                                      .draw_mode = [this, cache](Random& random) { return draw_mode(cache, random); },
                                      .think_most = kCacheThinksMost * (focus ? 3 : 1),
                                      .changes_mode = !focus};
    const auto make = [this, plan, &notebook, &world_time](Transport& transport, Random& random, Log&) {
      return std::make_unique<CachingClient>(plan, book_, notebook, world_time, transport, random);
    };
    world.start(clients_.emplace_back(world.add_host(concat("cache ", cache), 0, make, 0)));
  }
  for (size_t i = 0; i < kCacheWriters; ++i) {
    RouterClient::Plan plan = {.id = kFirstCacheWriter + i, .routers = {}, .think_most = kCacheWriterThinksMost};
    for (size_t router = 0; router < hosts.routers().size(); ++router) {
      if (router != focus) plan.routers.push_back({"127.0.0.1", hosts.router_port(router)});
    }
    const auto make = [=, this, &notebook, &world_time](Transport& transport, Random& random, Log&) {
      return std::make_unique<CacheWriter>(book_, keys, flushes_until, plan, notebook, world_time, transport, random);
    };
    world.start(writers_.emplace_back(world.add_host(concat("cache writer ", i), 0, make, 0)));
  }
}

CacheMode Caches::draw_mode(size_t cache, Random& random) const {
  const size_t routers = hosts_.routers().size();
  const size_t way = focus_ ? cache : random.below(count_caches(true));
  const auto layout = static_cast<CacheLayout>(way / CacheMode::kKinds);
  const size_t home = focus_ ? *focus_ : random.below(routers);
  const size_t other = (home + 1 + random.below(std::max<size_t>(routers, 2) - 1)) % routers;
  CacheMode mode = {.kind = static_cast<CacheMode::Kind>(way % CacheMode::kKinds), .has_no_loop = random.percent(30)};
  mode.port = hosts_.router_port(layout == CacheLayout::reader_elsewhere ? other : home);
  if (layout != CacheLayout::resp3)
    mode.listener_port = hosts_.router_port(layout == CacheLayout::listener_elsewhere ? other : home);
  return mode;
}

CachingClient& Caches::client(size_t cache) const {
  return static_cast<CachingClient&>(*world_.process(clients_[cache]));
}

CacheWriter& Caches::writer(HostId host) const { return static_cast<CacheWriter&>(*world_.process(host)); }

void Caches::stop_calling() {
  for (size_t cache = 0; cache < clients_.size(); ++cache) client(cache).stop_calling();
  for (const HostId host : writers_) writer(host).stop_calling();
}

void Caches::read_all_keys() {
  writer(writers_.front()).make_last_calls();
  world_.wake(writers_.front());
}

bool Caches::are_quiet() const {
  for (size_t cache = 0; cache < clients_.size(); ++cache) {
    if (!client(cache).is_quiet()) return false;
  }
  return std::ranges::all_of(writers_, [this](HostId host) { return writer(host).quiet(); });
}

bool Caches::are_fresh() const {
  for (size_t cache = 0; cache < clients_.size(); ++cache) {
    if (book_.stalest(cache, world_.now()) != nullptr) return false;
  }
  return true;
}

std::string Caches::violation() const {
  for (size_t cache = 0; cache < clients_.size(); ++cache) {
    if (std::string wrong = judge(cache); !wrong.empty()) return wrong;
  }
  return {};
}

std::string Caches::judge(size_t cache) const {
  const Micros now = world_.now();
  const auto* const entry = book_.stalest(cache, now - kInvalidatedWithin);
  if (entry == nullptr) return {};
  const auto& [key, held] = *entry;
  const CacheMode& mode = client(cache).mode();
  const auto index_of = [this](uint16_t port) { return static_cast<size_t>(port - hosts_.router_port(0)); };
  std::vector<HostId> routers = {hosts_.routers()[index_of(mode.port)]};
  if (mode.listener_port != 0) routers.push_back(hosts_.routers()[index_of(mode.listener_port)]);
  const bool has_faults = excuses_.is_cluster_hit(routers, now - kInvalidatedWithin, now);
  const Micros from = now - (has_faults ? kOutageToldWithin : kInvalidatedWithin);
  if (held.stale_from > from || excuses_.is_client_out_of_reach(clients_[cache], routers, from, now)) return {};
  return concat("cache ", cache, " at r", index_of(mode.port) + 1, " (TRACKING ON ", join_with(" ", mode.options()),
                mode.listener_port == 0 ? "" : concat(" REDIRECT to r", index_of(mode.listener_port) + 1),
                ") still has ", key, " = ", held.value.value_or("null"), " at ", now, ". It has read that at ",
                held.since, ", and it is stale since ", held.stale_from,
                has_faults ? ". Its routers run and reach it" : ". No fault is in the way");
}

}  // namespace chainring::sim
