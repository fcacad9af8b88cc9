#include "protocol/command/lock_call.h"

#include <string>
#include <vector>

#include "base/text.h"
#include "protocol/lock_keys.h"
#include "protocol/reply.h"

#include <catch2/catch.hpp>

namespace chainring::protocol {
namespace {

using LockWords = std::vector<std::string_view>;

// The words follow LOCK.
Result<LockCall> lock_call_of(LockWords words) {
  words.insert(words.begin(), "LOCK");
  const CommandSpec* const command = find_command(words);
  REQUIRE(command != nullptr);
  REQUIRE(arity_fits(*command, words.size()));
  return parse_lock_call(*command, words);
}

std::string lock_call_error(const LockWords& words) { return std::string(lock_call_of(words).status().message()); }

}  // namespace

TEST_CASE("parse_lock_call: ACQUIRE without options is exclusive and does not wait") {
  const Result<LockCall> call = lock_call_of({"ACQUIRE", "lock:a", "me", "TTL", "500"});
  REQUIRE(call.ok());
  CHECK(call->names == LockWords{"lock:a"});
  CHECK(call->owner == "me");
  CHECK(call->ttl == 500);
  CHECK(call->wait == 0);
  CHECK_FALSE(call->shared);
}

TEST_CASE("parse_lock_call: the options of ACQUIRE come in any order and any case") {
  const Result<LockCall> call = lock_call_of(
      GENERATE(LockWords{"ACQUIRE", "a", "me", "TTL", "5", "WAIT", "7", "WITH", "b", "c", "SHARED", "MOST", "3"},
               LockWords{"acquire", "a", "me", "ttl", "5", "shared", "most", "3", "with", "b", "c", "wait", "7"}));
  REQUIRE(call.ok());
  CHECK(call->names == LockWords{"a", "b", "c"});
  CHECK(call->wait == 7);
  CHECK(call->shared);
  CHECK(call->most == 3);
}

TEST_CASE("parse_lock_call: a name counts once, and the first word after WITH is always a name") {
  CHECK(lock_call_of({"ACQUIRE", "a", "me", "TTL", "5", "WITH", "b", "a", "b"})->names == LockWords{"a", "b"});
  CHECK(lock_call_of({"ACQUIRE", "a", "me", "TTL", "5", "WITH", "wait"})->names == LockWords{"a", "wait"});
  CHECK(lock_call_of({"RELEASE", "a", "me", "WITH", "b", "shared"})->names == LockWords{"a", "b", "shared"});
  CHECK(lock_call_of({"RENEW", "a", "me", "TTL", "5", "WITH", "b"})->names == LockWords{"a", "b"});
}

TEST_CASE("parse_lock_call: GUARD may name a token") {
  CHECK(lock_call_of({"GUARD", "a", "me"})->token == 0);
  CHECK(lock_call_of({"GUARD", "a", "me", "TOKEN", "12"})->token == 12);
}

TEST_CASE("parse_lock_call: a command refuses unknown words and the options of other commands") {
  for (const LockWords& words : std::vector<LockWords>{{"ACQUIRE", "a", "me", "PX", "5"},
                                                       {"ACQUIRE", "a", "me", "TTL", "5", "WITH"},
                                                       {"ACQUIRE", "a", "me", "TTL", "5", "MOST", "2"},
                                                       {"ACQUIRE", "a", "me", "TTL", "5", "TOKEN", "2"},
                                                       {"RENEW", "a", "me", "TTL", "5", "WAIT", "2"},
                                                       {"RELEASE", "a", "me", "SHARED"},
                                                       {"GUARD", "a", "me", "WITH", "b"}}) {
    CAPTURE(words);
    CHECK(lock_call_error(words) == errors::kSyntax);
  }
}

TEST_CASE("parse_lock_call: an error names the option whose number is missing or out of range") {
  const std::string too_long = concat(kLockWaitMsMax + 1);
  for (const std::string_view ttl : {"0", "-1", "soon", "9223372036854775807"}) {
    CHECK(lock_call_error({"ACQUIRE", "a", "me", "TTL", ttl}).starts_with("ERR TTL must be"));
  }
  CHECK(lock_call_error({"ACQUIRE", "a", "me", "TTL", "5", "WAIT"}).starts_with("ERR WAIT must be"));
  CHECK(lock_call_error({"ACQUIRE", "a", "me", "TTL", "5", "WAIT", "-1"}).starts_with("ERR WAIT must be"));
  CHECK(lock_call_error({"ACQUIRE", "a", "me", "TTL", "5", "WAIT", too_long}).starts_with("ERR WAIT must be"));
  CHECK(lock_call_error({"ACQUIRE", "a", "me", "TTL", "5", "SHARED", "MOST", "0"}).starts_with("ERR MOST must be"));
  CHECK(lock_call_error({"GUARD", "a", "me", "TOKEN", "0"}).starts_with("ERR TOKEN must be"));
}

TEST_CASE("parse_lock_call: a command names no more locks than the limit") {
  std::vector<std::string> names;
  for (size_t i = 1; i < kLockKeysMax; ++i) names.push_back(concat("lock:", i));
  LockWords words{"RELEASE", "lock:0", "me", "WITH"};
  words.insert(words.end(), names.begin(), names.end());
  CHECK(lock_call_of(words).ok());
  words.emplace_back("lock:one-more");
  CHECK(lock_call_error(words) == too_many_lock_keys());
}

TEST_CASE("parse_guard_name: the owner ends at the first slash, and the rest is the lock", "[guarded-connection]") {
  const std::optional<ConnectionGuard> guard = parse_guard_name("guard/me/lock:a/b");
  REQUIRE(guard.has_value());
  CHECK(guard->owner == "me");
  CHECK(guard->name == "lock:a/b");
  for (const std::string_view name : {"", "worker", "guard/", "guard/me", "my-guard/me/lock:a"}) {
    CHECK_FALSE(parse_guard_name(name).has_value());
  }
}

}  // namespace chainring::protocol
