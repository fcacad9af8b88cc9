// Decides about a process that asks for a name which another process holds [new-incarnation].
//
// A name belongs to its holder while the holder renews it: a node by its lease, a router by its subscription, a
// coordinator by its links. A newcomer waits. When the holder falls silent, its owner gives the name to the newcomer,
// so a process that was killed and started again gets in by itself. When the holder has renewed a whole lease after the
// newcomer first asked, it is certainly alive, and the newcomer is refused.
//
// Volatile: a restarted coordinator counts from the next time that the newcomer asks. Pure: time is an argument.
// Thread-safety: none; one owner.
#pragma once

#include <cstddef>
#include <map>

#include "base/ids.h"
#include "base/time.h"

namespace chainring::coordinator {

class NameClaims {
 public:
  static constexpr size_t kClaimsMax = 4096;  // further newcomers wait until there is room

  explicit NameClaims(Micros lease_us) : lease_us_(lease_us) {}

  // The newcomer asks for the name of a holder that renewed it last at `renewed_at`. Returns whether it is refused;
  // otherwise it has to wait and ask again. REQUIRES: the holder still counts as alive.
  [[nodiscard]] bool refuses(Incarnation newcomer, Micros renewed_at, Micros now);
  // Whether a newcomer has asked lately, so that it is about to have its name or to be refused.
  [[nodiscard]] bool any_waits(Micros now) const;

 private:
  struct Claim {
    Micros since = 0;
    Micros asked_at = 0;
  };
  static constexpr Micros kForgottenAfterLeases = 10;  // without a question

  Micros lease_us_;
  std::map<Incarnation, Claim> claims_;
};

}  // namespace chainring::coordinator
