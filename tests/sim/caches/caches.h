// Runs clients that cache keys in all modes of CLIENT TRACKING, and clients that change these keys. It checks all the
// time that no stale value stays in a cache:
//
// - While the world causes no fault on the way, the value is gone after a short time [invalidation-order].
// - Under any fault it is gone within kOutageToldWithin, unless the client's routers cannot run or cannot reach it.
//
// Thread-safety: none. What the constructor takes is not owned and outlives it. The world must not run without it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/caches/cache_book.h"
#include "tests/sim/caches/cache_writer.h"
#include "tests/sim/caches/caching_client.h"
#include "tests/sim/faults/excuses.h"
#include "tests/sim/hosts.h"

namespace chainring::sim {

class Caches {
 public:
  // A few caches wander among routers and modes. With `focus`, that router has a cache in every mode instead, and the
  // writers use the other routers. REQUIRES: there are others then.
  Caches(World& world, const Hosts& hosts, Notebook& notebook, const Micros& world_time,
         std::optional<size_t> focus = std::nullopt);

  void stop_calling();
  void read_all_keys();  // so that every stale value is known. REQUIRES: are_quiet()
  [[nodiscard]] bool are_quiet() const;
  [[nodiscard]] bool are_fresh() const;
  [[nodiscard]] uint64_t values_held() const { return book_.values_held(); }
  // Describes a value that has been stale for too long by now. The text is empty if there is none.
  [[nodiscard]] std::string violation() const;

 private:
  [[nodiscard]] CacheMode draw_mode(size_t cache, Random& random) const;
  [[nodiscard]] std::string judge(size_t cache) const;
  [[nodiscard]] CachingClient& client(size_t cache) const;
  [[nodiscard]] CacheWriter& writer(HostId host) const;

  World& world_;
  const Hosts& hosts_;
  const Excuses excuses_{world_, hosts_};
  const std::optional<size_t> focus_;
  CacheBook book_;
  std::vector<HostId> clients_, writers_;
};

}  // namespace chainring::sim
