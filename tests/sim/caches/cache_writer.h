// A simulated client that changes the keys which others cache, and reads them to learn what has become of them.
//
// Thread-safety: none. The book is not owned and outlives it.
#pragma once

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/caches/cache_book.h"
#include "tests/sim/caches/cached_keys.h"
#include "tests/sim/clients/router_client.h"

namespace chainring::sim {

class CacheWriter final : public RouterClient {
 public:
  // Until `flushes_until`, it also flushes and swaps the database of the keys.
  CacheWriter(CacheBook& book, CachedKeys keys, Micros flushes_until, Plan plan, Notebook& notebook,
              const Micros& world_time, Transport& transport, Random& random)
      : RouterClient(std::move(plan), notebook, world_time, transport, random),
        book_(book),
        keys_(keys),
        flushes_until_(flushes_until) {}

 private:
  void opened() override;
  void call() override;
  void take_reply(const protocol::ReplyValue& reply) override;
  void last_call(size_t left) override;  // reads all keys of one family
  [[nodiscard]] size_t last_call_count() const override { return keys_.families(); }
  void write(const std::string& key);
  void read(std::vector<std::string> keys);

  CacheBook& book_;
  const CachedKeys keys_;
  const Micros flushes_until_;
  // Of the call that is in flight.
  std::vector<std::string> named_;
  bool is_read_ = false;
  CacheBook::Value written_;
  Millis ttl_ = 0;
};

}  // namespace chainring::sim
