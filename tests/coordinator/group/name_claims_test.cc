#include "coordinator/group/name_claims.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

constexpr Micros kClaimLease = 450'000;

TEST_CASE("NameClaims.refuses: only when the holder has renewed a whole lease after the newcomer asked") {
  NameClaims claims(kClaimLease);
  const Micros asked = 1'000'000;
  CHECK_FALSE(claims.any_waits(asked));
  CHECK_FALSE(claims.refuses(7, asked - 1, asked));
  CHECK(claims.any_waits(asked + 1));
  CHECK_FALSE(claims.any_waits(asked + kClaimLease));
  CHECK_FALSE(claims.refuses(7, asked + kClaimLease - 1, asked + kClaimLease));
  CHECK(claims.refuses(7, asked + kClaimLease, asked + kClaimLease + 1));
}

TEST_CASE("NameClaims.refuses: each newcomer waits for itself, and one that was silent for long begins anew") {
  NameClaims claims(kClaimLease);
  CHECK_FALSE(claims.refuses(7, 0, 0));
  CHECK_FALSE(claims.refuses(8, 2 * kClaimLease, 2 * kClaimLease));
  CHECK(claims.refuses(7, 2 * kClaimLease, 2 * kClaimLease));
  CHECK_FALSE(claims.refuses(7, 20 * kClaimLease, 20 * kClaimLease));
}

TEST_CASE("NameClaims.refuses: beyond the limit newcomers wait") {
  NameClaims claims(kClaimLease);
  for (Incarnation i = 1; i <= NameClaims::kClaimsMax; ++i) CHECK_FALSE(claims.refuses(i, 0, 0));
  const Incarnation more = NameClaims::kClaimsMax + 1;
  CHECK_FALSE(claims.refuses(more, 0, 0));
  CHECK_FALSE(claims.refuses(more, 2 * kClaimLease, 2 * kClaimLease));
  CHECK(claims.refuses(1, 2 * kClaimLease, 2 * kClaimLease));
}

}  // namespace
}  // namespace chainring::coordinator
