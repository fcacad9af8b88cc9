#include "router/sentinel/router_choice.h"

#include <xxhash.h>

#include <algorithm>

#include "base/settings/loopback.h"

namespace chainring::router {
namespace {

// Leaves out the port, which differs for each connection. A router that listens on IPv6 sees an IPv4 client as
// "[::ffff:10.0.0.1]:port", and must hash the same text as the other routers.
std::string_view ip_of(std::string_view client) {
  constexpr std::string_view kMapped = "::ffff:";
  std::string_view ip = client.substr(0, client.rfind(':'));
  if (ip.starts_with('[') && ip.ends_with(']')) ip = ip.substr(1, ip.size() - 2);
  return ip.starts_with(kMapped) ? ip.substr(kMapped.size()) : ip;
}

uint64_t hash_of_address(const protocol::ListedRouter& router, uint64_t seed) {
  const uint64_t of_host = XXH3_64bits_withSeed(router.host.data(), router.host.size(), seed);
  return XXH3_64bits_withSeed(&router.port, sizeof router.port, of_host);
}

}  // namespace

void RouterChoice::apply(const protocol::RouterList& list) {
  std::vector<Listed> routers;
  for (const Listed& router : list.routers) {
    if (is_loopback(router.host) == is_loopback(self_.host)) routers.push_back(router);
  }
  for (const Listed& known : routers_) {
    if (list.complete || routers.size() >= protocol::kListedRoutersMax) break;
    const auto is_known = [&](const Listed& router) { return same_address(router, known); };
    if (std::ranges::none_of(list.routers, is_known)) routers.push_back(known);
  }
  routers_ = std::move(routers);
}

bool RouterChoice::is_candidate(const Listed& router, Listed::State state) const {
  return router.state == state && (serving_ || !same_address(router, self_));
}

const RouterChoice::Listed& RouterChoice::router_for(std::string_view client) const {
  const std::string_view ip = ip_of(client);
  const uint64_t seed = XXH3_64bits(ip.data(), ip.size());
  for (const Listed::State state : {Listed::State::healthy, Listed::State::recovering}) {
    const Listed* best = nullptr;
    uint64_t best_score = 0;
    for (const Listed& router : routers_) {
      if (!is_candidate(router, state)) continue;
      const uint64_t score = hash_of_address(router, seed);
      if (best != nullptr && score <= best_score) continue;
      best = &router;
      best_score = score;
    }
    if (best != nullptr) return *best;
  }
  return self_;
}

std::vector<RouterChoice::Listed> RouterChoice::others() const {
  std::vector<Listed> others;
  for (const Listed& router : routers_) {
    if (is_other(router)) others.push_back(router);
  }
  return others;
}

bool RouterChoice::has_others() const {
  return std::ranges::any_of(routers_, [this](const Listed& router) { return is_other(router); });
}

bool RouterChoice::is_other(const Listed& router) const {
  return router.state != Listed::State::down && !same_address(router, self_);
}

bool RouterChoice::names(const Listed& router) const {
  return std::ranges::any_of(routers_, [&](const Listed& listed) {
    return same_address(listed, router) && is_candidate(listed, Listed::State::healthy);
  });
}

bool RouterChoice::others_name_self() const {
  return std::ranges::any_of(routers_, [&](const Listed& router) {
    return same_address(router, self_) && router.state == Listed::State::healthy;
  });
}

std::string sentinel_id(const protocol::ListedRouter& router) {
  constexpr size_t kIdDigits = 40;
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string id;
  for (uint64_t bits = 0; id.size() < kIdDigits; bits >>= 4) {
    if (id.size() % 16 == 0) bits = hash_of_address(router, id.size());
    id.push_back(kDigits[bits & 15]);
  }
  return id;
}

}  // namespace chainring::router
