// A member's side of eviction: it states its level to the heads of its slots, and divides the excess among them by how
// cold their keys are [heads-evict].
//
// While the member is above its target, it states its level in rounds, and each head answers each round with an offer.
// A round without fresh offers asks for no evictions. Otherwise the level is stated when it changes, and once a second.
// A statement may be lost with its link. So after a change it is repeated quickly until heads have forgotten the old
// one.
//
// Heads whose victims are equally cold get shares in proportion to the bytes that they offer. A head whose victims are
// half as cold gets a sixteenth of such a share, and no head evicts a key that is hotter still. A round evicts at most
// 1/32 of the memory. A head that does not answer for kAnswerTimeout is left out until it answers again.
//
// Pure. Thread-safety: none; one owner.
#pragma once

#include <map>
#include <set>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "protocol/wire/eviction_messages.h"

namespace chainring::node {

class EvictionRounds {
 public:
  static constexpr Micros kRoundInterval = kMicrosPerMilli;
  static constexpr Micros kRestateInterval = kMicrosPerSecond;
  static constexpr Micros kLevelHeededFor = 3 * kRestateInterval;
  // A head that has not answered for so long is left out until it does. So a late answer on a slow link still counts.
  static constexpr Micros kAnswerTimeout = 100 * kMicrosPerMilli;

  // `heads` may include this member itself. All of them get a statement in the next round.
  void set_heads(const std::set<MemberId>& heads, MemberId self);
  void on_offer(MemberId head, const protocol::EvictionOffer& offer, Micros now);

  // When the next round is due. The share and the least coldness of `level` are ignored here and below.
  [[nodiscard]] Micros due(const protocol::MemoryLevel& level) const;
  // Begins a round, and returns the statement for each head.
  [[nodiscard]] std::vector<std::pair<MemberId, protocol::MemoryLevel>> begin(const protocol::MemoryLevel& level,
                                                                              Micros now);

 private:
  struct Head {
    protocol::EvictionOffer offer;
    Micros offered_at = -kNever;
    Micros asked_at = kNever;  // of the oldest statement that it has not answered
  };

  [[nodiscard]] static bool is_silent(const Head& head, Micros now) {
    return head.asked_at != kNever && now - head.asked_at >= kAnswerTimeout;
  }
  [[nodiscard]] std::map<MemberId, protocol::EvictionOffer> usable_offers(Micros now) const;

  std::map<MemberId, Head> heads_;
  bool is_alone_ = true;  // no other node heads any of its slots
  bool heads_changed_ = false;
  protocol::MemoryLevel stated_;
  Micros stated_at_ = 0;
  Micros repeats_until_ = 0;
  Micros pause_ = 0;  // after the last round
};

}  // namespace chainring::node
