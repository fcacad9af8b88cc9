#include "cli/lock/lease.h"

#include "tests/support/fixtures.h"

namespace chainring::cli {
namespace {

constexpr Micros kSentAt = 1000 * kMicrosPerSecond;

constexpr Micros after_sending(Millis time) { return kSentAt + time * kMicrosPerMilli; }

}  // namespace

TEST_CASE("Lease: the renewal is due a third of the validity after sending") {
  const Lease lease(kSentAt, 9000);
  CHECK(lease.step(after_sending(2999)) == RunStep::go_on);
  CHECK(lease.step(after_sending(3000)) == RunStep::renew);
}

TEST_CASE("Lease: the command is killed a tenth of the validity early, and at least 100 ms", "[run-kills-first]") {
  const Lease lease(kSentAt, 10'000);
  CHECK(lease.kill_at() == after_sending(9000));
  CHECK(lease.step(after_sending(7999)) == RunStep::renew);
  CHECK(lease.step(after_sending(8000)) == RunStep::terminate);
  CHECK(lease.step(after_sending(8999)) == RunStep::terminate);
  CHECK(lease.step(after_sending(9000)) == RunStep::kill);
  CHECK(Lease(kSentAt, Lease::kTtlMin).kill_at() == after_sending(400));
  CHECK(Lease(kSentAt, 100).step(kSentAt) == RunStep::kill);
}

TEST_CASE("Lease: a grant counts for its validity, and at most for the TTL", "[run-kills-first]") {
  CHECK(Lease::granted(kSentAt, 10'000, 6000).kill_at() == after_sending(5000));
  CHECK(Lease::granted(kSentAt, 10'000, 20'000).kill_at() == after_sending(9000));
}

TEST_CASE("Lease: a renewal that hangs leaves time for another one, and ends with the lease") {
  const Lease lease(kSentAt, 9000);
  CHECK(lease.reply_timeout(after_sending(3000), false) == 3000);
  CHECK(lease.reply_timeout(after_sending(3000), true) == 1500);
  CHECK(lease.reply_timeout(after_sending(8000), false) == 100);
  CHECK(lease.reply_timeout(lease.kill_at() - 1, false) == 1);  // 0 would mean no limit
  CHECK(Lease(kSentAt, 3'600'000).reply_timeout(kSentAt, false) == 5000);
}

TEST_CASE("ttl_to_keep: the lock stays for the rest of --at-least, rounded up") {
  CHECK(ttl_to_keep(kSentAt, 50'000, after_sending(2000) + 999) == 48'000);
  CHECK(ttl_to_keep(kSentAt, 50'000, after_sending(50'000)) == 0);
  CHECK(ttl_to_keep(kSentAt, 0, after_sending(1)) == 0);
}

}  // namespace chainring::cli
