// What clients make the session remember: its memory, and the work for it in one turn.
#include <string>
#include <string_view>
#include <vector>

#include "base/settings/client_state.h"
#include "base/text.h"
#include "session/client/blocked_clients.h"
#include "session/client/connections.h"
#include "session/client/limits.h"
#include "session/client/room.h"
#include "session/client/watch_counts.h"
#include "session/pubsub/tracking.h"
#include "tests/session/rig.h"

#include <catch2/catch.hpp>

namespace chainring::session {
namespace {

constexpr size_t kStateBudget = size_t{1} << 20;

struct StateRig : Rig {
  explicit StateRig(bool is_small) {
    if (is_small) {
      settings.set_system_memory({kOtherProcessBaseBytes + 4 * int64_t{kStateBudget}, true});
      set(Setting::maxmemory, "auto");
    }
    backend.polls = false;
    backend.answer = [](const ClientRequest& asked) { return asked.blocks ? std::string("*-1\r\n") : bulk("v"); };
    turn();
  }
};

std::string with_keys(std::string_view command, size_t keys, std::string_view last = {},
                      std::string_view name = "{t}") {
  std::string words(command);
  for (size_t key = 0; key < keys; ++key) append_text(words, ' ', name, ':', key);
  if (!last.empty()) append_text(words, ' ', last);
  return words;
}

size_t occurrences(std::string_view text, std::string_view part) {
  size_t count = 0;
  for (size_t at = text.find(part); at != std::string_view::npos; at = text.find(part, at + 1)) ++count;
  return count;
}

}  // namespace

TEST_CASE("Client state: large users are refused first, and leave their room when they go", "[state-has-room]") {
  const std::string large = GENERATE(with_keys("WATCH", 1000), with_keys("BLPOP", 1000, "0"));
  StateRig rig(true);
  const auto fill = [&] {
    std::vector<ConnId> admitted;
    for (ConnId conn = rig.connect(); !rig.ask(conn, large).starts_with("-OOM"); conn = rig.connect()) {
      admitted.push_back(conn);
      REQUIRE(admitted.size() * 1000 * 64 < kStateBudget);
    }
    return admitted;
  };
  const std::vector<ConnId> first = fill();
  CHECK(first.size() > 1);
  CHECK_FALSE(rig.clients.room().is_tight());
  CHECK(rig.ask(rig.connect(), "WATCH 1:a") == "+OK\r\n");
  CHECK(rig.ask(rig.connect(), "BLPOP 1a 0").empty());
  CHECK(rig.ask(rig.connect(), "CLIENT SETNAME small") == "+OK\r\n");
  for (Client* const client : rig.clients.connections().oldest_first()) rig.clients.connections().kill(*client);
  rig.turn();
  CHECK(fill().size() == first.size());
}

TEST_CASE("Client state: a WATCH without room fails its transaction", "[state-has-room]") {
  StateRig rig(true);
  const ConnId conn = rig.connect();
  CHECK(rig.ask(conn, with_keys("WATCH", 3000)).starts_with("-OOM"));
  rig.ask(conn, "MULTI");
  rig.ask(conn, "SET 1a b");
  CHECK(rig.ask(conn, "EXEC") == "*-1\r\n");
}

TEST_CASE("Client state: names count until they are replaced or reset", "[state-has-room]") {
  const std::string command = GENERATE("CLIENT SETNAME ", "CLIENT SETINFO lib-name ", "HELLO 2 SETNAME ");
  const std::string name(1000, 'n');
  StateRig rig(true);
  const ConnId first = rig.connect();
  for (size_t times = 0; times < 2 * kStateBudget / name.size(); ++times) {
    REQUIRE_FALSE(rig.ask(first, concat("CLIENT SETNAME ", name)).starts_with('-'));
    rig.ask(first, times % 2 == 0 ? "RESET" : "CLIENT SETNAME short");
  }
  size_t named = 0;
  while (!rig.ask(rig.connect(), command + name).starts_with("-OOM")) REQUIRE(++named * name.size() < kStateBudget);
  CHECK(named * name.size() > kStateBudget / 2);
}

TEST_CASE("Client state: connections with TLS are refused when their memory is used up", "[state-has-room]") {
  StateRig rig(true);
  rig.transport.origin_of_all.is_tls = true;
  std::vector<ConnId> served;
  for (ConnId conn = rig.connect(); rig.ask(conn, "PING") == "+PONG\r\n"; conn = rig.connect()) {
    served.push_back(conn);
    REQUIRE(served.size() * 16 * 1024 < connections_bytes(rig.settings.memory_budget()));
  }
  CHECK_THAT(std::string(rig.clients.limits().health(rig.now).message()), Catch::Contains("the memory has room for"));
  for (const ConnId conn : {served[0], served[1]}) rig.ask(conn, "QUIT");
  CHECK(rig.ask(rig.connect(), "PING") == "+PONG\r\n");
}

TEST_CASE("Client state: each tracked key either fits or is reported", "[state-has-room]") {
  const std::string name(GENERATE(size_t{1}, size_t{2000}), '1');
  constexpr size_t kReads = 3000;
  StateRig rig(true);
  const ConnId conn = rig.connect();
  rig.ask(conn, "HELLO 3");
  rig.ask(conn, "CLIENT TRACKING ON");
  size_t reported = 0;
  for (size_t key = 0; key < kReads; ++key) {
    reported += occurrences(rig.ask(conn, concat("GET key:", name, key)), "key:");
    REQUIRE(rig.clients.tracking().bytes() <= kStateBudget / kStateParts);
  }
  CHECK(reported > 0);
  CHECK(reported + rig.clients.tracking().keys() == kReads);
}

TEST_CASE("Client state: the tracked keys of clients that never await a reply fit too", "[state-has-room]") {
  StateRig rig(true);
  rig.backend.at_once = false;
  for (size_t round = 0; round < 10; ++round) {
    const ConnId conn = rig.connect();
    rig.ask(conn, "CLIENT TRACKING ON");
    rig.ask(conn, with_keys("MGET", 1000, {}, concat(round)));
    rig.clients.connections().kill(*rig.clients.connections().on(conn));
    rig.turn();
    REQUIRE(rig.clients.tracking().bytes() <= kStateBudget / kStateParts);
  }
}

TEST_CASE("Client state: the keys of a lost head are reported in steps", "[state-in-steps]") {
  constexpr size_t kKeys = 3 * Tracking::kStepItems;
  const size_t losses = GENERATE(1, 100);
  StateRig rig(false);
  const ConnId conn = rig.connect();
  rig.ask(conn, "HELLO 3");
  rig.ask(conn, "CLIENT TRACKING ON");
  rig.ask(conn, with_keys("MGET", kKeys, {}, "lost"));
  rig.ask(conn, "GET kept");
  Tracking& tracking = rig.clients.tracking();
  tracking.forget_keys([](std::string_view key) { return key != "kept"; });
  for (size_t more = 1; more < losses; ++more) tracking.forget_keys([](std::string_view) { return false; });
  CHECK(tracking.keys() >= kKeys - Tracking::kStepItems);
  rig.turn();
  CHECK(occurrences(rig.transport.take_output(conn), "lost:") == kKeys);
  CHECK(tracking.keys() == (losses == 1 ? 1 : 0));
}

TEST_CASE("Client state: blocked commands are sent again and ended in steps", "[state-in-steps]") {
  constexpr size_t kClients = 40;
  StateRig rig(false);
  BlockedClients& blocked = rig.clients.blocked();
  for (size_t client = 0; client < kClients; ++client) rig.ask(rig.connect(), with_keys("BLPOP", 2000, "10"));
  rig.backend.seen.clear();
  blocked.try_all_again();
  rig.one_turn();
  CHECK(rig.backend.seen.size() < kClients / 2);
  rig.turn();
  CHECK(rig.backend.seen.size() == kClients);

  if (GENERATE(true, false)) {
    rig.now.mono += 10 * kMicrosPerSecond;
  } else {
    blocked.fail_waits_for_keys();
  }
  rig.one_turn();
  CHECK(blocked.count() > kClients / 2);
  rig.turn();
  CHECK(blocked.count() == 0);
}

TEST_CASE("Client state: blocking commands with many keys take turns, and others pass", "[state-in-steps]") {
  StateRig rig(false);
  rig.backend.at_once = false;
  rig.ask(rig.connect(), with_keys("BLPOP", BlockedClients::kKeysInFlightMax, "0"));
  const ConnId second = rig.connect();
  rig.ask(second, with_keys("BLPOP", 100, "0.1"));
  rig.ask(rig.connect(), "BLPOP small 0");
  rig.pass(kMicrosPerSecond);
  REQUIRE(rig.backend.seen.size() == 2);
  CHECK(rig.backend.seen[1].args[1] == "small");
  CHECK(rig.transport.take_output(second).empty());  // it has not looked at its keys yet
  rig.clients.complete(rig.backend.seen[0].ticket, "*-1\r\n");
  rig.turn();
  REQUIRE(rig.backend.seen.size() == 3);
  rig.clients.complete(rig.backend.seen[2].ticket, "*-1\r\n");
  rig.turn();
  CHECK(rig.transport.take_output(second) == "*-1\r\n");
}

TEST_CASE("Client state: a blocking command has a limited number of keys", "[state-in-steps]") {
  StateRig rig(false);
  CHECK(rig.ask(rig.connect(), with_keys("BLPOP", BlockedClients::kKeysMax, "0")).empty());
  CHECK(rig.ask(rig.connect(), with_keys("BLPOP", BlockedClients::kKeysMax + 1, "0")).starts_with("-ERR a blocking"));
}

TEST_CASE("WatchCounts: keys beyond those that are compared count for each client", "[state-in-steps]") {
  WatchCounts counts;
  std::vector<uint64_t> hashes(WatchCounts::kComparedMax - 1);
  for (size_t i = 0; i < hashes.size(); ++i) hashes[i] = i;
  {
    WatchCounts::OfClient one, other;
    for (WatchCounts::OfClient* const client : {&one, &other}) {
      client->reserve(counts, hashes.size());
      client->add(hashes);
    }
    CHECK(counts.keys() == 2 * hashes.size() - 1);
  }
  CHECK(counts.keys() == 0);
  CHECK(counts.bytes() == 0);
}

}  // namespace chainring::session
