// CONFIG SET, CONFIG RESETSTAT and CLIENT PAUSE at a router: the coordinators' leader has all processes do them
// [shared-settings].
#include <string>
#include <vector>

#include "base/text.h"
#include "tests/router/rig.h"

#include <catch2/catch.hpp>

namespace chainring::router {
namespace {

using namespace test;
using Args = std::vector<std::string>;

struct Settled : Rig {
  Settled() { publish(table({1})); }
  std::string ask(std::vector<std::string_view> args) {
    request(client, std::move(args));
    return read(client);
  }
  // The only request to the leader since the last one.
  Arrived asked() {
    const std::vector<Arrived> all = requests(kNoMember);
    REQUIRE(all.size() == 1);
    return all[0];
  }
  void agree(const Arrived& to, std::string_view reply = "+OK\r\n") { Rig::reply(kNoMember, to.header.id, reply); }
  std::string value(std::string_view name) {
    request(other, {"CONFIG", "GET", name});
    const std::string text = read(other);
    return text.substr(text.rfind('\n', text.size() - 2) + 1);
  }
  ConnId client = connect();
  ConnId other = connect();
};

}  // namespace

TEST_CASE("Router: CONFIG SET of what all share is OK when the leader says so, and what comes behind it waits") {
  Settled rig;
  CHECK(rig.ask({"CONFIG", "SET", "hash-max-ziplist-entries", "7", "timeout", "5", "maxmemory", "2gb"}).empty());
  rig.request(rig.client, {"SET", key_in(0), "v"});
  const Arrived told = rig.asked();
  CHECK(told.args == Args{"CONFIG", "SET", "hash-max-listpack-entries", "7", "maxmemory", "2gb"});
  CHECK(told.header.number != 0);  // so it is done once, whoever leads next
  CHECK(rig.requests(1).empty());
  CHECK(rig.value("timeout") == "0\r\n");
  rig.share({.revision = 5, .settings = {{"hash-max-listpack-entries", "7"}, {"maxmemory", "2147483648"}}});
  CHECK(rig.subscriptions().back().shared_revision == 5);
  rig.agree(told);
  CHECK(rig.read(rig.client) == "+OK\r\n");
  CHECK(rig.requests(1).size() == 1);
  CHECK(rig.value("timeout") == "5\r\n");
  CHECK(rig.value("maxmemory") == "2147483648\r\n");
  CHECK(rig.value("hash-max-ziplist-entries") == "7\r\n");
  rig.share({.revision = 6, .settings = {{"hash-max-listpack-entries", "7"}}});
  CHECK(rig.value("maxmemory") == "0\r\n");  // taken back
}

TEST_CASE("Router: the leader gets a list in the form that every release reads", "[typed-lists]") {
  Settled rig;
  CHECK(rig.ask({"CONFIG", "SET", "evict-only", "DB=1, 'cache:*'", "split-commands", "default"}).empty());
  CHECK(rig.asked().args == Args{"CONFIG", "SET", "evict-only", "db=1,prefix=cache:", "split-commands", "default"});
}

TEST_CASE("Router: the quotation marks in a stored evict-only stay literal", "[stored-lists-stay]") {
  Settled rig;
  rig.share({.revision = 5, .settings = {{"evict-only", "prefix='a'"}}});
  CHECK(rig.value("evict-only") == "prefix=\\x27a\\x27\r\n");
}

TEST_CASE("Router: CONFIG SET of what is wrong, or concerns this router alone, asks nobody") {
  Settled rig;
  CHECK(rig.ask({"CONFIG", "SET", "timeout", "5"}) == "+OK\r\n");
  CHECK(rig.ask({"CONFIG", "SET", "maxmemory", "2gb", "timeout", "x"}).starts_with("-ERR CONFIG SET failed"));
  CHECK(rig.ask({"CONFIG", "SET", "maxmemory", "default", "hz", "0"}).starts_with("-ERR CONFIG SET failed"));
  CHECK(rig.ask({"CONFIG", "SET", "maxmemory"}).starts_with("-ERR wrong number of arguments"));
  CHECK(rig.requests(kNoMember).empty());
}

TEST_CASE(
    "Router: without a leader CONFIG SET is an error within the time-out, but the log of this router has its level") {
  Settled rig;
  rig.leader_answers = false;
  CHECK(rig.ask({"CONFIG", "SET", "loglevel", "debug", "maxmemory", "2gb"}).empty());
  CHECK(rig.value("loglevel") == "debug\r\n");
  rig.advance(3001);
  CHECK(rig.read(rig.client).starts_with("-"));
  CHECK(rig.value("maxmemory") == "0\r\n");
  CHECK(rig.value("loglevel") == "debug\r\n");
}

TEST_CASE("Router: CONFIG SET and CLIENT PAUSE in a transaction are for all, too") {
  Settled rig;
  rig.ask({"MULTI"});
  rig.ask({"CONFIG", "SET", "maxmemory", "1gb"});
  CHECK(rig.ask({"CLIENT", "PAUSE", "10", "WRITE"}) == "+QUEUED\r\n");
  CHECK(rig.ask({"EXEC"}).empty());
  const Arrived set = rig.asked();
  CHECK(set.args == Args{"CONFIG", "SET", "maxmemory", "1gb"});
  rig.agree(set);
  const Arrived paused = rig.asked();
  CHECK(paused.args == Args{"CLIENT", "PAUSE", "10", "WRITE"});
  rig.agree(paused);
  CHECK(rig.read(rig.client) == "*2\r\n+OK\r\n+OK\r\n");
}

TEST_CASE("Router: CLIENT PAUSE WRITE holds writes until its end, and lets scripts pass that only read") {
  Settled rig;
  const std::string key = key_in(0);
  const std::string reader = "#!lua flags=no-writes\nreturn 1";
  CHECK(rig.ask({"CLIENT", "PAUSE", "60000", "WRITE"}).empty());
  rig.agree(rig.asked());
  CHECK(rig.read(rig.client) == "+OK\r\n");
  const std::string loaded = "0123456789012345678901234567890123456789";
  protocol::Shared paused{.revision = 2, .pause_ms = 60'000, .readers = {"fread", "s" + loaded}};
  rig.share(paused);
  const auto reaches_node = [&](std::vector<std::string_view> args) {
    const ConnId conn = rig.connect();
    rig.request(conn, std::move(args));
    const std::vector<Arrived> arrived = rig.requests(1);
    for (const Arrived& one : arrived) rig.reply(1, one.header.id, ":1\r\n");
    return !arrived.empty();
  };
  CHECK(reaches_node({"GET", key}));
  CHECK(reaches_node({"EVAL", reader, "1", key}));
  CHECK(reaches_node({"EVAL_RO", "return 1", "1", key}));
  CHECK(reaches_node({"EVALSHA", loaded, "1", key}));
  CHECK(reaches_node({"FCALL", "Read", "1", key}));
  CHECK_FALSE(reaches_node({"EVAL", "return 1", "1", key}));
  CHECK_FALSE(reaches_node({"FCALL", "write", "1", key}));
  CHECK_FALSE(reaches_node({"PFCOUNT", key}));
  CHECK_FALSE(reaches_node({"SET", key, "v"}));
  rig.advance(59'000);
  CHECK(rig.requests(1).empty());
  SECTION("it ends by itself") { rig.advance(2'000); }
  SECTION("it is ended") { rig.share({.revision = 3}); }
  CHECK(rig.requests(1).size() >= 1);
}

}  // namespace chainring::router
