#include "io/net/host_cache.h"

#include <algorithm>

namespace chainring::io {

HostCache::Found HostCache::find(const std::string& host, Micros now) {
  if (!hosts_.contains(host)) make_room();
  Host& known = hosts_[host];
  known.asked_at = now;
  const bool look_up = !known.looking_up && (!known.address || now >= known.fresh_until);
  if (look_up) known.looking_up = true;
  return {known.address, look_up};
}

bool HostCache::on_answer(const std::string& host, const Result<SocketAddress>& answer, Micros now) {
  const auto found = hosts_.find(host);
  if (found == hosts_.end()) return false;
  Host& known = found->second;
  known.looking_up = false;
  known.fresh_until = now + kFreshFor;
  if (answer) known.address = *answer;
  const bool changed = known.failed == answer.ok();
  known.failed = !answer.ok();
  return changed;
}

void HostCache::make_room() {
  if (hosts_.size() < kHostsMax) return;
  hosts_.erase(std::min_element(hosts_.begin(), hosts_.end(),
                                [](const auto& a, const auto& b) { return a.second.asked_at < b.second.asked_at; }));
}

}  // namespace chainring::io
