#include "session/sender/reader.h"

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

Lane* choose_reader(std::span<Lane* const> chain, size_t locality, const Lane* but, Random& random) {
  Lane* near = nullptr;
  for (Lane* const lane : chain) {
    if ((near == nullptr || lane->distance() < near->distance()) && can_be_asked(lane, but)) near = lane;
    if (near != nullptr && near->distance() == Lane::Distance::host) break;
  }
  if (near == nullptr) return nullptr;
  if (near->unanswered() >= locality) near = choose_by_load(chain, near->distance(), locality, but, random);
  return near->times().last_read() > kOverloadedFrom ? avoid_overload(chain, near, but) : near;
}

}  // namespace chainring::session
