// The rights of users on locks: the calls of scripts, requests that have waited, and the names that LOCK touches.
#include "tests/coordinator/locks/lock_fixture.h"
#include "tests/support/judged_keys.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

using testing::Touch;

protocol::UserRef user_with_own_locks() {
  Result<protocol::User> user = protocol::User::parse("user ann on nopass ~lock:ann:* +@all");
  REQUIRE(user.ok());
  return std::make_shared<const protocol::User>(*std::move(user));
}

TEST_CASE("LockService: each script of a batch runs as its own user", "[scripts-judged]") {
  constexpr std::string_view kSetOther = "EVAL return(redis.pcall('set',ARGV[1],'me')) 1 lock:ann:a ";
  constexpr std::string_view kRefused = "-ERR ACL failure in script: No permissions to access a key\r\n";
  LockFixture f;
  f.user = user_with_own_locks();
  const uint64_t alone = f.submit(concat(kSetOther, "lock:bob:1"));
  const uint64_t queued = f.submit_transaction({"SET lock:ann:b me", concat(kSetOther, "lock:bob:2")});
  f.user = nullptr;
  const uint64_t unlimited = f.submit(concat(kSetOther, "lock:bob:3"));
  f.settle();
  CHECK(f.reply(alone) == kRefused);
  CHECK(f.reply(queued) == concat("*2\r\n+OK\r\n", kRefused));
  CHECK(f.reply(unlimited) == kOk);
  CHECK(f.run("EXISTS lock:bob:1 lock:bob:2") == ":0\r\n");
  CHECK(f.refused_calls == std::vector{concat(alone, " lock:bob:1"), concat(queued, " lock:bob:2")});
}

TEST_CASE("LockService: a request that has waited does not begin after a revocation", "[requests-state-revision]") {
  LockFixture f;
  const uint64_t begun = f.submit("SET lock:a me");
  f.turn();
  const uint64_t waiting = f.submit("SET lock:b me");
  const uint64_t walk = f.submit("LOCK LIST");
  f.revoked_at = f.users_revision = 7;
  const uint64_t behind = f.submit("SET lock:c me");
  ++f.link;
  const uint64_t of_other_link = f.submit("SET lock:d me");
  f.settle();
  CHECK(f.reply(begun) == kOk);
  CHECK(f.reply(waiting) == "bounced");
  CHECK(f.reply(walk) == "bounced");
  CHECK(f.reply(behind) == "bounced");  // it must not overtake [client-order]
  CHECK(f.reply(of_other_link) == kOk);
  CHECK(f.run("EXISTS lock:b lock:c") == ":0\r\n");
}

TEST_CASE("LockService: a waiter in a line has begun, and a grant is given back whatever was revoked") {
  LockFixture f;
  REQUIRE(f.run("SET lock:a other") == kOk);
  const uint64_t waiter = f.wait("LOCK ACQUIRE lock:a me TTL 1000 WAIT 1000");
  f.revoked_at = f.users_revision = 7;
  REQUIRE(f.run("DEL lock:a") == ":1\r\n");
  REQUIRE(f.reply(waiter).starts_with("*2\r\n"));
  f.service->give_back(f.give_backs.at(waiter));
  f.settle();
  CHECK(f.token("lock:a") == 0);
}

// What a LOCK command does to these locks. It runs while one of them is held by `me`, by another owner, or by nobody.
// The other locks are all held by `me`, or all free.
std::set<std::pair<std::string, Touch>> watch_locks(LockFixture& f, const testing::Request& request,
                                                    const std::set<std::string>& names) {
  std::set<std::pair<std::string, Touch>> touches;
  const auto last_change = [&](const std::string& name) {
    const Lock* const lock = f.locks().find(0, name);
    return lock == nullptr ? 0 : lock->changed;
  };
  const auto try_with = [&](const std::string& name, std::string_view owner, bool holds_others) {
    f.submit("LOCK FLUSH");
    for (const std::string& each : names) {
      if (each == name ? !owner.empty() : holds_others)
        f.submit(concat("SET ", each, ' ', each == name ? owner : "me"));
    }
    f.settle();
    const uint64_t before = last_change(name);
    const bool guards = request[1] == "guard";  // it runs only in a transaction
    std::string line;
    for (const std::string& word : request) append_text(line, word, ' ');
    const std::string reply = guards ? f.exec({line}) : f.await(f.submit_words(request));
    if (last_change(name) != before) touches.emplace(name, Touch::change);
    const bool shows_name = request[1] == "list" && reply.find(name) != std::string::npos;
    if (shows_name || reply.find("stranger") != std::string::npos) touches.emplace(name, Touch::read);
    // Tokens differ from run to run.
    return reply.substr(0, 2);
  };
  for (const std::string& name : names) {
    for (const bool holds_others : {false, true}) {
      const std::set kinds = {try_with(name, "", holds_others), try_with(name, "me", holds_others),
                              try_with(name, "stranger", holds_others)};
      if (kinds.size() > 1) touches.emplace(name, Touch::look_up);
    }
  }
  return touches;
}

// The generator knows neither owners nor that the names after WITH are keys.
testing::Request lock_request(testing::ExtremeRequests& requests, const protocol::CommandSpec& command,
                              Random& random) {
  const std::vector<protocol::Argument> syntax = protocol::parse_syntax(command);
  testing::Request request = requests.next(command, syntax);
  for (size_t i = 2; i < request.size(); ++i) {
    if (i == 2 && protocol::takes_keys(command)) request[i] = "lock:a";
    if (i == 3) request[i] = command.id == protocol::CommandId::lock_list ? "lock:*" : "me";
    if (i > 3 && !std::isupper(static_cast<unsigned char>(request[i][0]))) {
      const bool is_name = request[i - 1] == "WITH" || request[i - 1].starts_with("lock:");
      request[i] = is_name ? concat("lock:", random.below(2)) : "1000";
    }
  }
  std::vector<std::string> words = {"lock:a", "lock:0", "me"};
  testing::collect_keywords(syntax, words);
  if (random.below(2) == 0) testing::make_odd(request, 2, words, random);
  return request;
}

TEST_CASE("No LOCK command touches a lock that was not judged", "[one-judge][lock-rights]") {
  SeededRandom random(Catch::rngSeed());
  testing::ExtremeRequests requests(random, {"lock:"});
  LockFixture f;
  size_t further_names_changed = 0;
  for (const protocol::CommandSpec& command : protocol::command_table()) {
    if (!command.has(protocol::kLockCommand) || command.has(protocol::kContainer)) continue;
    for (size_t left = 4 + command.syntax.size() / 2; left > 0; --left) {
      const testing::Request request = lock_request(requests, command, random);
      if (!protocol::arity_fits(command, request.size())) continue;
      INFO(testing::request_text(request));
      for (const auto& [name, touch] : watch_locks(f, request, {"lock:a", "lock:0", "lock:1"})) {
        INFO(name << ' ' << static_cast<int>(touch));
        CHECK(testing::is_judged(request, name, touch));
        if (touch == Touch::change && name != "lock:a" && protocol::takes_keys(command)) ++further_names_changed;
      }
    }
  }
  CHECK(further_names_changed > 0);
}

}  // namespace
}  // namespace chainring::coordinator
