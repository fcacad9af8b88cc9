// The locks of a standby.
#include "protocol/standby.h"
#include "tests/coordinator/locks/lock_fixture.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {

TEST_CASE("Standby: the leader changes no lock, and those that exist run out", "[standby-state]") {
  LockFixture f;
  REQUIRE(f.run("LOCK ACQUIRE lock:a holder TTL 1000") == granted(1, 1000));
  const uint64_t waiter = f.wait("LOCK ACQUIRE lock:a next TTL 1000 WAIT 30000");
  f.refusal_of_writes = protocol::kReadOnlyError;
  const std::string refused = protocol::error_reply(protocol::kReadOnlyError);
  for (const char* const write : {"LOCK ACQUIRE lock:b me TTL 1000", "LOCK RENEW lock:a holder TTL 9000",
                                  "LOCK RELEASE lock:a holder", "SET lock:b me", "LOCK FLUSH"})
    CHECK(f.run(write) == refused);
  CHECK(f.exec({"SET lock:b me"}) == protocol::error_reply(protocol::exec_refusal(protocol::kReadOnlyError)));
  CHECK(f.run("EVAL redis.call('del',KEYS[1]) 1 lock:a").starts_with("-READONLY"));
  CHECK(f.run("GET lock:a") == "$6\r\nholder\r\n");
  f.pass(1001);
  CHECK(f.reply(waiter) == refused);
  CHECK(f.locks().count() == 0);
}

}  // namespace chainring::coordinator
