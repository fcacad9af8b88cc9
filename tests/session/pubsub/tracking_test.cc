// CLIENT TRACKING at the session: what clients are told, and in which order. The test plays the heads.
#include <initializer_list>
#include <string>
#include <vector>

#include "base/text.h"
#include "tests/session/rig.h"

#include <catch2/catch.hpp>
#include "session/pubsub/subscriptions.h"
#include "session/pubsub/tracking.h"

namespace chainring::session {
namespace {

struct CachingScene : Rig {
  explicit CachingScene(const RoleTraits& role = kLoneRouter) : Rig(role) {
    client = connect();
    ask(client, "HELLO 3");
  }
  void change(std::string_view key, ClientId by = 0) { change_all({key}, by); }
  void change_all(std::initializer_list<std::string_view> keys, ClientId by = 0) {
    protocol::Invalidated told;
    for (const std::string_view key : keys) told.keys.push_back({key, by});
    clients.tracking().invalidate(told);
  }
  void read_by_script(Ticket script, std::vector<std::string_view> keys) {
    protocol::ScriptRan ran;
    ran.read = std::move(keys);
    clients.script_ran(script, ran);
  }
  void confirm_listeners() {
    clients.subscriptions().known(clients.subscriptions().take_changes().value().version);
    turn();
  }
  std::string heard() { return transport.take_output(client); }

  ConnId client = kNoConn;
};

std::string forget(std::initializer_list<std::string_view> keys) {
  std::string message = concat(">2\r\n$10\r\ninvalidate\r\n*", keys.size(), "\r\n");
  for (const std::string_view key : keys) message += bulk(key);
  return message;
}
std::string forget(std::string_view key) { return forget({key}); }

}  // namespace

TEST_CASE("Clients: one that caches what it reads is told of the next change, once", "[invalidate-once]") {
  CachingScene scene;
  CHECK(scene.ask(scene.client, "CLIENT TRACKING ON") == "+OK\r\n");
  scene.ask(scene.client, "GET k");
  scene.ask(scene.client, "SET w 1");
  scene.change("w");
  CHECK(scene.heard().empty());
  scene.change("k");
  scene.change("k");
  CHECK(scene.heard() == forget("k"));
  scene.ask(scene.client, "GET k");
  scene.ask(scene.client, "CLIENT TRACKING OFF");
  scene.change("k");
  CHECK(scene.heard().empty());
}

TEST_CASE("Clients: the word that a key has changed comes behind a reply that was under way", "[invalidation-order]") {
  CachingScene scene;
  scene.ask(scene.client, "CLIENT TRACKING ON");
  scene.backend.at_once = false;
  scene.ask(scene.client, "GET k");
  const Ticket read = scene.backend.seen.back().ticket;
  scene.change("k");
  CHECK(scene.heard() == forget("k"));
  scene.clients.complete(read, "$3\r\nold\r\n");
  CHECK(scene.heard() == "$3\r\nold\r\n" + forget("k"));
  // The same for what no head tells of.
  scene.ask(scene.client, "GET k");
  scene.clients.tracking().distrust(scene.backend.seen.back().ticket);
  scene.clients.complete(scene.backend.seen.back().ticket, "$3\r\nnew\r\n");
  CHECK(scene.heard() == "$3\r\nnew\r\n" + forget("k"));
}

TEST_CASE("Clients: what a client has changed itself is told behind the reply, and only once") {
  CachingScene scene;
  scene.ask(scene.client, "CLIENT TRACKING ON");
  const ClientId own = std::stoull(scene.ask(scene.client, "CLIENT ID").substr(1));
  scene.ask(scene.client, "GET k");
  scene.backend.at_once = false;
  const auto send = [&](std::string_view request) {
    CHECK(scene.ask(scene.client, request).empty());
    return scene.backend.seen.back().ticket;
  };
  const Ticket write = send("MSET j 1 k 1");
  scene.change("k", own);
  CHECK(scene.heard().empty());
  scene.clients.complete(write, "+OK\r\n");
  CHECK(scene.heard() == "+OK\r\n" + forget("k"));

  // A script both reads and writes.
  const Ticket script = send("EVAL script 1 k");
  scene.read_by_script(script, {"k"});
  scene.change("k", own);
  scene.clients.complete(script, ":1\r\n");
  CHECK(scene.heard() == ":1\r\n" + forget("k"));

  // What was read between two changes is old.
  const Ticket first = send("SET k 1");
  const Ticket read = send("GET k");
  const Ticket second = send("SET k 2");
  scene.clients.complete(first, "+OK\r\n");
  scene.clients.complete(read, "$1\r\n1\r\n");
  CHECK(scene.heard() == "+OK\r\n$1\r\n1\r\n");
  scene.change("k", own);
  scene.clients.complete(second, "+OK\r\n");
  CHECK(scene.heard() == "+OK\r\n" + forget("k"));

  // Another client's change is told at once, whatever this one is doing.
  scene.backend.at_once = true;
  scene.ask(scene.client, "GET k");
  scene.backend.at_once = false;
  const Ticket late = send("SET k 3");
  scene.change("k", own + 1);
  CHECK(scene.heard() == forget("k"));
  scene.clients.complete(late, "+OK\r\n");
  CHECK(scene.heard() == "+OK\r\n");
}

TEST_CASE("Clients: with NOLOOP a script hears only of the changes of others", "[own-changes-silent]") {
  CachingScene scene;
  scene.ask(scene.client, "CLIENT TRACKING ON NOLOOP");
  scene.backend.at_once = false;
  scene.ask(scene.client, "EVAL script 1 k");
  const Ticket script = scene.backend.seen.back().ticket;
  scene.read_by_script(script, {"k"});
  const bool is_reply_first = GENERATE(false, true);
  if (!is_reply_first) scene.change("k", script.client);
  scene.clients.complete(script, ":1\r\n");
  if (is_reply_first) scene.change("k", script.client);
  CHECK(scene.heard() == ":1\r\n");
  scene.change("k");
  CHECK(scene.heard() == forget("k"));
}

TEST_CASE("Clients: what a script has read is cached, whether the client has named it or not") {
  CachingScene scene;
  scene.ask(scene.client, "CLIENT TRACKING ON");
  scene.backend.at_once = false;
  const auto run = [&](std::string_view request) {
    CHECK(scene.ask(scene.client, request).empty());
    return scene.backend.seen.back().ticket;
  };
  const Ticket script = run("EVAL script 1 named");
  scene.read_by_script(script, {"read", "changing"});
  scene.change("changing");
  CHECK(scene.heard() == forget("changing"));
  scene.clients.complete(script, ":1\r\n");
  CHECK(scene.heard() == ":1\r\n" + forget("changing"));  // it may have shown the old value
  scene.change("named");
  scene.change("read");
  CHECK(scene.heard() == forget("read"));

  // Nobody says what was read: not of locks, nor of a script that an earlier head has run. An error shows nothing.
  const Ticket on_lock = run("EVAL script 1 lock:a");
  scene.clients.tracking().distrust(on_lock);
  scene.clients.complete(on_lock, ":1\r\n");
  CHECK(scene.heard() == ":1\r\n" + forget("lock:a"));
  scene.clients.complete(run("EVAL script 0"), "-ERR no\r\n");
  CHECK(scene.heard() == "-ERR no\r\n");
  scene.clients.complete(run("EVAL script 0"), ":1\r\n");
  CHECK(scene.heard() == ":1\r\n>2\r\n$10\r\ninvalidate\r\n_\r\n");
}

TEST_CASE("Clients: who flushes is told to forget everything behind the reply") {
  CachingScene scene;
  scene.ask(scene.client, "CLIENT TRACKING ON");
  scene.ask(scene.client, "GET k");
  scene.backend.at_once = false;
  scene.ask(scene.client, "FLUSHALL");
  protocol::Invalidated all;
  all.all = true;
  scene.clients.tracking().invalidate(all);
  CHECK(scene.heard().empty());
  scene.clients.complete(scene.backend.seen.back().ticket, "+OK\r\n");
  scene.clients.tracking().invalidate(all);  // of another node
  CHECK(scene.heard() == "+OK\r\n>2\r\n$10\r\ninvalidate\r\n_\r\n");
}

TEST_CASE("Clients: prefixes, one's own changes, and another client that is told instead") {
  CachingScene scene;
  const ConnId other = scene.connect();
  const std::string id = scene.ask(other, "CLIENT ID").substr(1);
  CHECK(scene.ask(scene.client, "CLIENT TRACKING ON BCAST PREFIX a NOLOOP").empty());
  scene.confirm_listeners();
  CHECK(scene.heard() == "+OK\r\n");
  scene.change("abc");
  scene.change("b");
  const ClientId own = std::stoull(scene.ask(scene.client, "CLIENT ID").substr(1));
  scene.change("abc", own);
  CHECK(scene.heard() == forget("abc"));

  scene.ask(scene.client, "CLIENT TRACKING OFF");
  scene.ask(scene.client, concat("CLIENT TRACKING ON REDIRECT ", id.substr(0, id.find('\r'))));
  scene.ask(other, "SUBSCRIBE __redis__:invalidate");
  scene.confirm_listeners();
  scene.transport.take_output(other);
  scene.ask(scene.client, "GET k");
  scene.change("k");
  CHECK(scene.heard().empty());
  CHECK(scene.transport.take_output(other) ==
        "*3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n*1\r\n$1\r\nk\r\n");
}

TEST_CASE("Clients: each key is told in a message of its own, or all with one prefix in one") {
  CachingScene scene;
  scene.ask(scene.client, "CLIENT TRACKING ON");
  scene.ask(scene.client, "MGET b2 a");
  scene.change_all({"b2", "a"});
  CHECK(scene.heard() == forget("b2") + forget("a"));

  // What was read before is told by the prefix alone.
  scene.ask(scene.client, "MGET b2 a");
  scene.ask(scene.client, "CLIENT TRACKING OFF");
  scene.ask(scene.client, "CLIENT TRACKING ON BCAST PREFIX b PREFIX a");
  scene.confirm_listeners();
  scene.heard();
  scene.change_all({"b2", "a", "c", "b1", "a"});
  CHECK(scene.heard() == forget("a") + forget({"b1", "b2"}));

  // Its own changes, behind the reply.
  const ClientId own = std::stoull(scene.ask(scene.client, "CLIENT ID").substr(1));
  scene.backend.at_once = false;
  scene.ask(scene.client, "MSET b2 1 a 1 b1 1");
  scene.change_all({"b2", "a", "b1"}, own);
  scene.clients.complete(scene.backend.seen.back().ticket, "+OK\r\n");
  CHECK(scene.heard() == "+OK\r\n" + forget("a") + forget({"b1", "b2"}));
}

TEST_CASE("Clients: a client of another router is told instead, once it was found there", "[redirect-closes]") {
  CachingScene scene(kRouterTraits);
  const std::string missing = "-ERR The client ID you want redirect to does not exist\r\n";
  scene.backend.answer = [](const ClientRequest&) { return "$0\r\n\r\n"; };
  CHECK(scene.ask(scene.client, "CLIENT TRACKING ON REDIRECT 777") == missing);
  CHECK(scene.backend.seen.back().args == std::vector<std::string>{"CLIENT", "LIST", "ID", "777"});
  CHECK(scene.ask(scene.client, "CLIENT GETREDIR") == ":-1\r\n");
  scene.backend.answer = [](const ClientRequest&) { return "$6\r\nid=777\r\n"; };
  CHECK(scene.ask(scene.client, "CLIENT TRACKING ON REDIRECT 777") == "+OK\r\n");
  CHECK(scene.ask(scene.client, "CLIENT GETREDIR") == ":777\r\n");
  CHECK(scene.clients.tracking().take_redirected().at(0).keys.empty());  // so that its router knows of this one
  scene.backend.answer = nullptr;

  scene.ask(scene.client, "GET k");
  scene.change("k");
  CHECK(scene.heard().empty());
  const std::vector<protocol::Redirected> told = scene.clients.tracking().take_redirected();
  REQUIRE(told.size() == 1);
  CHECK(told[0].told == 777);
  CHECK(told[0].keys == std::vector<std::string>{"k"});
  CHECK(scene.ask(scene.client, "CLIENT TRACKINGINFO").find("broken_redirect") == std::string::npos);
  scene.clients.tracking().redirect_is_broken(told[0]);
  CHECK(scene.heard() == ">2\r\n$21\r\ntracking-redir-broken\r\n:777\r\n");
  CHECK(scene.ask(scene.client, "CLIENT TRACKINGINFO").find("broken_redirect") != std::string::npos);
  scene.clients.tracking().redirect_has_failed(told[0]);  // the other client may live on, and miss this change
  scene.turn();
  CHECK_FALSE(scene.open(scene.client));

  // The other side of it.
  const ConnId other = scene.connect();
  const ClientId id = std::stoull(scene.ask(other, "CLIENT ID").substr(1));
  CHECK_FALSE(scene.clients.tracking().tell_redirected({.reader = 1, .told = 777, .keys = {"k"}}));
  CHECK(scene.clients.tracking().tell_redirected({.reader = 1, .told = id, .keys = {"k"}}));
  CHECK(scene.transport.take_output(other).empty());  // in RESP2 it has to listen
  scene.ask(other, "HELLO 3");
  CHECK(scene.clients.tracking().tell_redirected({.reader = 1, .told = id, .all = true, .keys = {}}));
  CHECK(scene.transport.take_output(other) == ">2\r\n$10\r\ninvalidate\r\n_\r\n");
}

TEST_CASE("Clients: all forget what no head tells of any more, and everything after a flush", "[invalidate-once]") {
  CachingScene scene;
  scene.ask(scene.client, "CLIENT TRACKING ON");
  for (const std::string_view key : {"a", "b"}) scene.ask(scene.client, concat("GET ", key));
  scene.clients.tracking().forget_keys([](std::string_view key) { return key == "b"; });
  CHECK(scene.heard() == forget("b"));
  protocol::Invalidated told;
  told.all = true;
  scene.clients.tracking().invalidate(told);
  CHECK(scene.heard() == ">2\r\n$10\r\ninvalidate\r\n_\r\n");
}

TEST_CASE("Clients: who is told to forget everything is told again only when it has heard something since",
          "[invalidate-once]") {
  CachingScene scene;
  scene.ask(scene.client, "CLIENT TRACKING ON");
  protocol::Invalidated all;
  all.all = true;
  const std::string word = ">2\r\n$10\r\ninvalidate\r\n_\r\n";
  for (int slot = 0; slot < 3; ++slot) scene.clients.tracking().invalidate(all);  // FLUSHALL comes slot by slot
  CHECK(scene.heard() == word);
  scene.ask(scene.client, "GET k");
  scene.clients.tracking().invalidate(all);
  CHECK(scene.heard() == word);
}

TEST_CASE("Clients: with BCAST a change is repeated behind a read that was in flight", "[broadcast-after-commit]") {
  CachingScene scene;
  scene.backend.at_once = false;
  const std::string_view read = GENERATE("GET k", "EVAL script 0");
  scene.send(scene.client, concat("CLIENT TRACKING ON BCAST\r\n", read, "\r\n"));
  CHECK(scene.backend.seen.empty());  // it would run before the heads know the prefix
  scene.confirm_listeners();
  CHECK(scene.heard() == "+OK\r\n");
  scene.change("k");
  REQUIRE(scene.backend.seen.size() == 1);
  scene.clients.complete(scene.backend.seen.back().ticket, bulk("old"));
  CHECK(scene.heard() == forget("k") + bulk("old") + forget("k"));
}

TEST_CASE("Clients: with BCAST each flush is told, because other connections may have read", "[broadcast-gaps]") {
  CachingScene scene;
  scene.ask(scene.client, "CLIENT TRACKING ON BCAST");
  scene.confirm_listeners();
  scene.heard();
  for (int flush = 0; flush < 2; ++flush) {
    scene.clients.tracking().invalidate({true, {}});
    CHECK(scene.heard() == ">2\r\n$10\r\ninvalidate\r\n_\r\n");
  }
}

TEST_CASE("Clients: CLIENT CACHING NO counts only for the next command") {
  CachingScene scene;
  for (const std::string_view line : {"CLIENT TRACKING ON OPTOUT", "CLIENT CACHING NO", "PING", "GET k"})
    scene.ask(scene.client, line);
  scene.change("k");
  CHECK(scene.heard() == forget("k"));
}

TEST_CASE("Clients: the readers of a key that no longer fits are told, not the client that has displaced it") {
  CachingScene scene;
  scene.ask(scene.client, "CLIENT TRACKING ON");
  scene.ask(scene.client, "GET 0");
  const ConnId greedy = scene.connect();
  scene.ask(greedy, "CLIENT TRACKING ON");
  scene.backend.at_once = false;
  scene.ask(greedy, "EVAL script 0");
  std::vector<std::string> keys(Tracking::kKeysMax);
  for (size_t i = 0; i < keys.size(); ++i) keys[i] = concat('k', i);
  scene.read_by_script(scene.backend.seen.back().ticket, {keys.begin(), keys.end()});
  scene.clients.complete(scene.backend.seen.back().ticket, ":1\r\n");
  CHECK(scene.heard() == forget("0"));
}

}  // namespace chainring::session
