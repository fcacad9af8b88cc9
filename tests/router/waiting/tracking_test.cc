// Clients that cache keys, behind a router: which heads tell of changes, and what is forgotten when one is lost
// [invalidate-once].
#include <string>
#include <string_view>
#include <vector>

#include "base/text.h"
#include "tests/router/rig.h"

#include <catch2/catch.hpp>

namespace chainring::router {
namespace {

using test::key_in;
using test::Rig;

std::string told(std::string_view key) {
  return concat(">2\r\n$10\r\ninvalidate\r\n*1\r\n$", key.size(), "\r\n", key, "\r\n");
}

ConnId caching_client(Rig& rig, const std::vector<std::string_view>& options = {}) {
  const ConnId client = rig.connect();
  rig.request(client, {"HELLO", "3"});
  std::vector<std::string_view> tracking = {"CLIENT", "TRACKING", "ON"};
  tracking.insert(tracking.end(), options.begin(), options.end());
  rig.request(client, tracking);
  return client;
}

}  // namespace

TEST_CASE("Router: what a client caches is read at heads, and forgotten with the head that would tell of changes",
          "[invalidation-order][invalidate-once]") {
  const std::string near = key_in(0);
  const std::string far = key_in(16000);
  Rig rig;
  rig.publish(rig.table({1, 2}));
  rig.split_commands("mget");
  const ConnId client = caching_client(rig);
  rig.request(client, {"MGET", near, far});
  for (const MemberId member : {1, 2}) {
    const auto arrived = rig.requests(member);
    REQUIRE(arrived.size() == 1);
    CHECK((arrived[0].header.flags & protocol::kRequestTracks) != 0);
    CHECK((arrived[0].header.flags & protocol::kRequestAnyMember) == 0);
    rig.reply(member, arrived[0].header.id, "*1\r\n$1\r\nv\r\n");
  }
  CHECK(rig.read(client).ends_with("v\r\n"));
  rig.break_link(2);
  CHECK(rig.read(client) == told(far));
  rig.advance(1000);
  rig.publish(rig.table({2, 2}, 2));
  CHECK(rig.read(client) == told(near));
  rig.request(client, {"GET", near});
  const auto again = rig.requests(2);
  REQUIRE(again.size() == 1);
  rig.reply(2, again[0].header.id, "$1\r\nv\r\n", 2);
  CHECK(rig.read(client) == "$1\r\nv\r\n");
  rig.publish(rig.table({2, 2}, 4));  // the router does not know who was the head in epoch 3
  CHECK(rig.read(client) == told(near));
}

TEST_CASE("Router: a client with NOLOOP is not told of what its own commands take, blocking ones included") {
  const std::string key = key_in(0);
  Rig rig;
  rig.publish(rig.table({1}));
  const ConnId client = caching_client(rig, {"NOLOOP"});
  static_cast<void>(rig.read(client));
  for (const std::vector<std::string_view>& pop : {std::vector<std::string_view>{"LPOP", key}, {"BLPOP", key, "0"}}) {
    rig.request(client, {"LRANGE", key, "0", "-1"});
    rig.reply(1, rig.requests(1).at(0).header.id, "*1\r\n$1\r\na\r\n");
    CHECK(rig.read(client) == "*1\r\n$1\r\na\r\n");
    rig.request(client, pop);
    const auto arrived = rig.requests(1);
    REQUIRE(arrived.size() == 1);
    rig.invalidate(1, key, arrived[0].header.client);
    rig.reply(1, arrived[0].header.id, "$1\r\na\r\n");
    CHECK(rig.read(client) == "$1\r\na\r\n");
  }
}

TEST_CASE("Router: a Raft lock is cached until the leader reports a change or is lost", "[locks-tracked]") {
  Rig rig;
  rig.publish(rig.table({1}));
  const ConnId client = caching_client(rig);
  static_cast<void>(rig.read(client));
  rig.request(client, {"EVAL", "return 1", "1", "lock:a"});
  const auto arrived = rig.requests(kNoMember);
  CHECK((arrived.at(0).header.flags & protocol::kRequestTracks) != 0);
  rig.reply(kNoMember, arrived.at(0).header.id, ":1\r\n");
  CHECK(rig.read(client) == ":1\r\n");
  SECTION("a change") { rig.invalidate(kNoMember, "lock:a", 0); }
  SECTION("a broken link") { rig.break_link(kNoMember); }
  SECTION("another leader") { rig.say_not_leader(rig.leader_port() + 1); }
  CHECK(rig.read(client) == told("lock:a"));
}

TEST_CASE("Router: what a script has read is cached, and what it has called is shown to MONITOR") {
  const std::string key = key_in(0);
  Rig rig;
  rig.publish(rig.table({1}));
  const ConnId client = caching_client(rig);
  static_cast<void>(rig.read(client));
  const ConnId monitor = rig.connect();
  rig.request(monitor, {"MONITOR"});
  rig.advance(1);
  rig.request(client, {"EVAL", "a script", "0"});
  const auto arrived = rig.requests(1);
  REQUIRE(arrived.size() == 1);
  CHECK((arrived[0].header.flags & protocol::kRequestTracks) != 0);
  CHECK((arrived[0].header.flags & protocol::kRequestMonitored) != 0);
  static_cast<void>(rig.read(monitor));
  std::string get;
  protocol::append_request(get, std::vector<std::string_view>{"GET", key});
  rig.tell(1, protocol::ScriptRan{arrived[0].header.id, false, {key}, {{3, get}}});
  CHECK(rig.read(monitor).ends_with(concat(" [3 lua] \"GET\" \"", key, "\"\r\n")));
  rig.reply(1, arrived[0].header.id, "$1\r\nv\r\n");
  CHECK(rig.read(client) == "$1\r\nv\r\n");
  rig.invalidate(1, key);
  CHECK(rig.read(client) == told(key));
}

TEST_CASE("Router: a client does not keep what its own transaction has changed behind the read") {
  const std::string key = key_in(0);
  Rig rig;
  rig.publish(rig.table({1}));
  const ConnId client = caching_client(rig);
  rig.request(client, {"MULTI"});
  rig.request(client, {"GET", key});
  rig.request(client, {"SET", key, "new"});
  rig.request(client, {"EXEC"});
  const auto arrived = rig.requests(1);
  REQUIRE(arrived.size() == 1);
  CHECK(rig.read(client).find("invalidate") == std::string::npos);
  rig.reply(1, arrived[0].header.id, "*2\r\n$3\r\nold\r\n+OK\r\n");
  CHECK(rig.read(client) == concat("*2\r\n$3\r\nold\r\n+OK\r\n", told(key)));
}

TEST_CASE("Router: a read over several slots is cached, because its heads hear of it first", "[interest-first]") {
  const bool is_multi = GENERATE(false, true);
  const std::string near = key_in(0);
  const std::string far = key_in(16000);
  Rig rig;
  rig.publish(rig.table({1, 2}));
  const ConnId client = caching_client(rig, {"OPTIN"});
  rig.request(client, {"CLIENT", "CACHING", "YES"});
  if (is_multi) rig.request(client, {"MULTI"});
  rig.request(client, {"SUNION", near, far});
  if (is_multi) rig.request(client, {"EXEC"});
  const auto interest_at = [&](MemberId member) {
    const auto arrived = rig.requests(member);
    REQUIRE(arrived.size() == 1);
    CHECK((arrived[0].header.flags & protocol::kRequestTracks) != 0);
    CHECK((arrived[0].header.flags & (protocol::kRequestAnyMember | protocol::kRequestTransaction)) == 0);
    return arrived[0].header.id;
  };
  rig.reply(1, interest_at(1), ":1\r\n");
  REQUIRE(rig.requests(1).empty());
  const auto behind_reply = [&] {
    static_cast<void>(rig.read(client));
    const std::string_view reply = "*1\r\n$1\r\nv\r\n";
    rig.reply(1, rig.requests(1).at(0).header.id, reply);
    const std::string got = rig.read(client);
    REQUIRE(got.starts_with(reply));
    return got.substr(reply.size());
  };
  SECTION("a head refuses") {
    rig.reply(2, interest_at(2), "-ERR no\r\n");
    CHECK(behind_reply().find(told(far)) != std::string::npos);
  }
  SECTION("a key changes, or its head is lost") {
    const bool is_lost = GENERATE(false, true);
    const bool before_reply = GENERATE(false, true);
    rig.reply(2, interest_at(2), ":1\r\n");
    if (!before_reply) CHECK(behind_reply().empty());
    is_lost ? rig.break_link(2) : rig.invalidate(2, far);
    CHECK((before_reply ? behind_reply() : rig.read(client)) == told(far));
  }
}

TEST_CASE("Router: a transaction over several slots that heads cannot track is not cached", "[interest-first]") {
  using Command = std::vector<std::string_view>;
  const Command other = GENERATE(Command{"INCR", "a"}, Command{"GET", "lock:a"}, Command{"SORT_RO", "a", "BY", "w*"});
  const std::string key = key_in(0);
  Rig rig;
  rig.publish(rig.table({1}));
  const ConnId client = caching_client(rig);
  for (const Command& command : {Command{"MULTI"}, Command{"GET", key}, other, Command{"EXEC"}})
    rig.request(client, command);
  rig.reply(1, rig.requests(1).at(0).header.id, "*2\r\n:1\r\n:1\r\n");
  CHECK(rig.read(client).find(told(key)) != std::string::npos);
}

TEST_CASE("Router: a client with BCAST discards everything whenever a source may have left out a change",
          "[broadcast-gaps][doubt-discards]") {
  const std::string discard = ">2\r\n$10\r\ninvalidate\r\n_\r\n";
  Rig rig;
  rig.publish(rig.table({1}));
  const ConnId client = caching_client(rig, {"BCAST"});
  rig.know_listeners(1);
  rig.advance(1000);
  CHECK(rig.read(client).ends_with("+OK\r\n"));
  const MemberId source = GENERATE(MemberId{1}, kNoMember);
  rig.accept_links(false);
  rig.break_link(source);
  CHECK(rig.read(client) == discard);
  rig.advance(500);
  CHECK(rig.read(client) == discard);
  rig.accept_links(true);
  rig.advance(2000);
  rig.know_listeners(1);
  CHECK(rig.read(client).ends_with(discard));
  rig.advance(2000);
  CHECK(rig.read(client).empty());
}

}  // namespace chainring::router
