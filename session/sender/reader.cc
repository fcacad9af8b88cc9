#include "session/sender/reader.h"

#include <climits>

namespace chainring::session {

namespace {

bool can_be_asked(const Lane* lane, const Lane* but) { return lane != but && lane->open() && !lane->silent(); }

[[gnu::noinline]] Lane* choose_by_load(std::span<Lane* const> chain, Lane::Distance distance, size_t locality,
                                       const Lane* but, Random& random) {
  const auto fits = [=](const Lane* lane) { return lane->distance() == distance && can_be_asked(lane, but); };
  size_t fitting = 0;
  for (const Lane* const lane : chain) fitting += fits(lane) ? 1 : 0;
  ASSERT(fitting != 0, "a member at this distance can be asked");
  const uint64_t draw = random.next();
  const size_t one = static_cast<uint32_t>(draw) % fitting;
  const size_t two = fitting == 1 ? one : (one + 1 + (draw >> 32) % (fitting - 1)) % fitting;
  Lane* first = nullptr;
  Lane* second = nullptr;
  for (size_t at = 0; Lane* const lane : chain) {
    if (!fits(lane)) continue;
    if (at == one) first = lane;
    if (at == two) second = lane;
    ++at;
  }
  Lane* const lesser = second->unanswered() < first->unanswered() ? second : first;
  Lane* const head = chain.front();
  return fits(head) && head->unanswered() < lesser->unanswered() + locality ? head : lesser;
}

[[gnu::noinline]] Lane* avoid_overload(std::span<Lane* const> chain, Lane* near, const Lane* but) {
  Lane* chosen = near;
  for (Lane* const lane : chain) {
    const bool is_faster = lane->times().last_read() + kOverloadedFrom < near->times().last_read();
    const bool is_farther = lane->distance() > near->distance();
    if (is_farther && is_faster && can_be_asked(lane, but) && lane->unanswered() < chosen->unanswered()) chosen = lane;
  }
  return chosen;
}

}  // namespace

Lane* choose_reader(std::span<Lane* const> chain, size_t locality, const Lane* but, Random& random, bool prefers_head) {
  const auto rank = [](const Lane* lane) {
    return 2 * static_cast<int>(lane->distance()) + (lane->is_preferred() ? 0 : 1);
  };
  Lane* near = nullptr;
  for (int best = INT_MAX; Lane* const lane : chain) {
    if (rank(lane) >= best || !can_be_asked(lane, but)) continue;
    near = lane;
    best = rank(lane);
    if (best == 0) break;
  }
  if (near == nullptr) return nullptr;
  const bool is_busy = near->times().last_wait() > kBusyFrom && near->unanswered() != 0;
  if (is_busy || near->unanswered() >= locality)
    near = choose_by_load(chain, near->distance(), prefers_head ? locality : 0, but, random);
  if (!near->is_preferred()) {
    for (Lane* const lane : chain) lane->set_preferred(lane == near);
  }
  return near->times().last_read() > kOverloadedFrom ? avoid_overload(chain, near, but) : near;
}

}  // namespace chainring::session
