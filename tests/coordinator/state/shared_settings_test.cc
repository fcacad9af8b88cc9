// What routers set for all processes, in the replicated state [shared-settings]; and snapshots of released programs.
#include "coordinator/state/shared_settings.h"

#include <string>
#include <vector>

#include "engine/script/sha1.h"
#include "tests/coordinator/locks/lock_fixture.h"

#include <catch2/catch.hpp>
#include "tests/coordinator/own_entries.h"

namespace chainring::coordinator {
namespace {

// The log with the leader's lock time.
struct Settled : LockFixture {
  std::string set(std::string_view line) {
    const std::vector<std::string> owned = words(line);
    const std::vector<std::string_view> args(owned.begin(), owned.end());
    Result<SharedEntry> entry = plan_settings({protocol::find_command(args), args}, time());
    if (!entry.ok()) return protocol::error_reply(entry.status().message());
    return apply(encode_entry(*entry)).shared->reply.resp;
  }
  [[nodiscard]] const SharedSettings& shared() const { return state.shared_settings(); }
};

using Pairs = std::vector<protocol::SharedSetting>;

}  // namespace

TEST_CASE("SharedSettings: values are set, replaced and taken back, and each change is a revision") {
  Settled f;
  const uint64_t before = f.state.shared_revision();
  CHECK(f.set("CONFIG SET maxmemory 1kb hz 20") == "+OK\r\n");
  CHECK(f.shared().settings() == Pairs{{"hz", "20"}, {"maxmemory", "1024"}});
  CHECK(f.set("CONFIG SET maxmemory 2 hz default") == "+OK\r\n");
  CHECK(f.shared().settings() == Pairs{{"maxmemory", "2"}});
  CHECK(f.state.shared_revision() == before + 2);
  CHECK(f.set("CONFIG SET maxmemory x").starts_with("-ERR maxmemory"));
  CHECK(f.set("CONFIG SET timeout 5").starts_with("-ERR the coordinators do not know"));
  CHECK(f.set("CONFIG RESETSTAT") == "+OK\r\n");
  CHECK(f.shared().resets() == 1);
  CHECK(f.state.shared_revision() == before + 3);
}

TEST_CASE("SharedSettings: standby-of does not go back to the value of the files", "[standby-shared]") {
  Settled f;
  REQUIRE(f.set("CONFIG SET standby-of nobody") == "+OK\r\n");
  CHECK(f.set("CONFIG SET standby-of default").starts_with("-ERR standby-of has no default"));
  CHECK(f.shared().settings() == Pairs{{"standby-of", "nobody"}});
}

TEST_CASE("SharedSettings: a second CLIENT PAUSE makes the first no shorter and no weaker") {
  Settled f;
  f.set("CLIENT PAUSE 1000");
  f.set("CLIENT PAUSE 500 WRITE");
  CHECK(f.shared().pause_left(f.time()) == 1000);
  CHECK(f.shared().pauses_all());
  f.advance(1000);
  CHECK(f.shared().pause_left(f.time()) == 0);
  f.set("CLIENT PAUSE 500 WRITE");
  CHECK(f.shared().pause_left(f.time()) == 500);
  CHECK_FALSE(f.shared().pauses_all());
  f.set("CLIENT UNPAUSE");
  CHECK(f.shared().pause_left(f.time()) == 0);
}

TEST_CASE("SharedSettings: a script that is loaded during a pause is news, since it may only read") {
  Settled f;
  ScriptsEntry load;
  load.verb = ScriptsVerb::load_script;
  load.contents = "#!lua flags=no-writes\nreturn 1";
  const uint64_t before = f.state.shared_revision();
  f.apply(encode_entry(load));
  CHECK(f.state.shared_revision() == before);
  f.set("CLIENT PAUSE 1000 WRITE");
  f.apply(encode_entry(load));
  CHECK(f.state.shared_revision() == before + 2);
  CHECK(f.state.scripts().readers() == std::vector<std::string>{"s" + engine::sha1_hex(load.contents)});
}

TEST_CASE("State.restore: opens what the released programs have written, and goes on with their log") {
  const auto format = GENERATE(4, 7);
  CAPTURE(format);
  Settled f;
  const std::string snapshot = read_testdata(concat("snapshot-", format, ".bin"));
  REQUIRE(ByteReader(snapshot).rest().front() == static_cast<char>(format));
  f.restore(snapshot);
  f.index = 100;
  CHECK(f.run("GET lock:a") == "$3\r\none\r\n");
  CHECK(f.run("GET lock:c") == "$1\r\n8\r\n");
  CHECK(f.state.answered_before({5, 3, 0, protocol::Sent::again})->reply.resp == ":8\r\n");
  CHECK(f.state.ring().members().size() == 2);
  CHECK(f.state.ring().ranges().front().chain == std::vector<MemberId>{1, 2});
  CHECK(f.state.scripts().find("s" + engine::sha1_hex("return 1")).loaded == (format > 4));
  std::string entry = encode_entry(register_entry("n3", 103));
  entry.front() = 5;  // the command set of both
  f.apply(entry);
  CHECK(f.state.ring().members().size() == 3);
  CHECK(f.shared().settings().empty());
  f.set("CONFIG SET maxmemory 1");
  State again;
  REQUIRE(again.restore(f.state.snapshot()).ok());
  CHECK(again.shared_settings().settings() == Pairs{{"maxmemory", "1"}});
  CHECK(again.snapshot() == f.state.snapshot());
}

}  // namespace chainring::coordinator
