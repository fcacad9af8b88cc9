// What a new list of users does to the clients that are connected [clients-follow].
#include "tests/session/users/users_rig.h"

#include <catch2/catch.hpp>

namespace chainring::session {

TEST_CASE("Revocations: clients are closed who could not log in any more, and no others", "[clients-follow]") {
  UsersRig rig;
  const std::string other = "other on >pw ~* +@all";
  rig.tell({"app on >pw >second ~* +@all", other});
  const ConnId first = rig.log_in("app"), second = rig.log_in("app", "second"), bystander = rig.log_in("other");
  const auto [users, keeps_second] =
      GENERATE_COPY(table<std::vector<std::string>, bool>({{{"app on >second ~* +@all", other}, true},
                                                           {{"app off >pw >second ~* +@all", other}, false},
                                                           {{other}, false}}));
  rig.tell(users);
  CHECK_FALSE(rig.open(first));
  CHECK(rig.open(second) == keeps_second);
  CHECK(rig.ask(bystander, "GET a") == bulk("a"));
}

TEST_CASE("Revocations: many clients are closed over several turns, and are not served meanwhile", "[short-turns]") {
  UsersRig rig;
  rig.tell({"app on >pw ~* +@all"});
  std::vector<ConnId> clients(1000);
  for (ConnId& conn : clients) conn = rig.log_in("app");
  rig.clients.follow(user_list(2, {}));
  rig.transport.receive(clients.front(), "GET a\r\n");
  rig.one_turn();
  CHECK(rig.clients.count() > clients.size() / 2);
  rig.turn();
  CHECK(rig.clients.count() == 0);
  CHECK(rig.backend.seen.empty());
}

TEST_CASE("Revocations: when default gets a password, its clients are closed, but for the one that has asked",
          "[clients-follow]") {
  UsersRig rig;
  rig.tell({});
  const ConnId asking = rig.connect(), earlier = rig.connect(), silent = rig.connect();
  const ConnId changes_other = rig.connect();
  rig.ask(earlier, "ACL SETUSER default off");  // it has its answer, so it is like any other client
  rig.backend.at_once = false;
  rig.ask(changes_other, "ACL SETUSER default -keys");
  rig.ask(asking, "ACL SETUSER default >pw");
  rig.tell({"default on >pw ~* &* +@all"});
  CHECK_FALSE(rig.open(earlier));
  CHECK_FALSE(rig.open(changes_other));
  CHECK(rig.open(asking));
  CHECK_THAT(rig.ask(silent, "PING"), Catch::StartsWith("-NOAUTH"));
}

TEST_CASE("Revocations: a client that deletes its own user gets the answer, and nothing more") {
  UsersRig rig;
  rig.tell({"app on >pw ~* &* +@all"});
  const ConnId conn = rig.log_in("app");
  rig.backend.at_once = false;
  rig.ask(conn, "ACL DELUSER app");
  rig.tell({});
  rig.clients.complete(rig.backend.seen.at(0).ticket, ":1\r\n");
  rig.turn();
  CHECK(rig.transport.take_output(conn) == ":1\r\n");
  CHECK_FALSE(rig.open(conn));
}

TEST_CASE("Revocations: a listener is closed when it loses its channel, pattern or prefix", "[clients-follow]") {
  UsersRig rig;
  rig.tell({"app on >pw ~a:* ~b:* &a:* &b:* +@all", "low on >pw +@all"});
  const std::string_view command =
      GENERATE("SUBSCRIBE %:1", "PSUBSCRIBE %:*", "SSUBSCRIBE %:1", "CLIENT TRACKING ON BCAST PREFIX %:");
  const auto listen = [&](char prefix) {
    const ConnId conn = rig.log_in("app");
    std::string words(command);
    std::ranges::replace(words, '%', prefix);
    rig.ask(conn, "HELLO 3");
    std::string reply = rig.ask(conn, words);
    rig.confirm_subscriptions();
    reply += rig.transport.take_output(conn);
    REQUIRE((reply.starts_with('>') || reply.starts_with('+')));
    return conn;
  };
  const ConnId loses = listen('a'), keeps = listen('b');
  rig.tell({"app on >pw ~b:* &b:* +@all", "low on >pw +@all"});
  CHECK_FALSE(rig.open(loses));
  CHECK(rig.open(keeps));
  rig.ask(keeps, "AUTH low pw");
  CHECK_FALSE(rig.open(keeps));
}

TEST_CASE("Revocations: queued commands, blocking commands and MONITOR are judged again", "[clients-follow]") {
  UsersRig rig;
  rig.tell({"app on >pw ~a ~b +@all"});
  rig.backend.polls = false;
  rig.backend.answer = [](const ClientRequest&) { return "*-1\r\n"; };
  const ConnId queues = rig.log_in("app"), blocks = rig.log_in("app"), waits_on = rig.log_in("app");
  const ConnId monitor = rig.log_in("app");
  REQUIRE(rig.send(queues, "MULTI\r\nPING\r\nSET a 1\r\n") == "+OK\r\n+QUEUED\r\n+QUEUED\r\n");
  REQUIRE(rig.ask(blocks, "BLPOP b a 0").empty());
  REQUIRE(rig.ask(waits_on, "BLPOP b 0").empty());
  REQUIRE(rig.ask(monitor, "MONITOR") == "+OK\r\n");
  rig.tell({"app on >pw ~b +@all -monitor"});
  CHECK(rig.transport.take_output(blocks) == "-NOPERM No permissions to access a key\r\n");
  CHECK(rig.transport.take_output(waits_on).empty());
  CHECK_THAT(rig.ask(queues, "EXEC"), Catch::StartsWith("-EXECABORT"));
  CHECK(rig.backend.transactions.empty());
  CHECK(rig.transport.take_output(monitor).empty());
}

TEST_CASE("Revocations: the session's own commands of an EXEC are judged when they run", "[clients-follow]") {
  UsersRig rig;
  rig.tell({"app on >pw ~* +@all"});
  const ConnId conn = rig.log_in("app");
  rig.backend.at_once = false;
  rig.send(conn, "MULTI\r\nSET a 1\r\nACL USERS\r\nEXEC\r\n");
  rig.tell({"app on >pw ~* +@all -@admin"});
  rig.clients.complete(rig.backend.transactions.at(0).ticket, "*1\r\n+OK\r\n");
  rig.turn();
  CHECK_THAT(rig.transport.take_output(conn), Catch::StartsWith("*2\r\n+OK\r\n-NOPERM"));
}

TEST_CASE("Revocations: no client of another machine becomes a default that needs no password", "[safe-defaults]") {
  UsersRig rig;
  rig.transport.origin_of_all.is_local = false;
  rig.set(Setting::requirepass, "old");
  const ConnId anonymous = rig.connect(), by_old = rig.log_in("default", "old");
  REQUIRE_THAT(rig.ask(anonymous, "PING"), Catch::StartsWith("-NOAUTH"));
  rig.tell({"app on >pw ~* +@all", "default on nopass ~* +@all"});
  CHECK_FALSE(rig.open(anonymous));
  CHECK_FALSE(rig.open(by_old));
  CHECK_THAT(rig.ask(rig.connect(), "PING"), Catch::StartsWith("-DENIED"));
  rig.tell({"app on >pw ~* +@all", "default off"});
  const ConnId app = rig.log_in("app");
  rig.tell({"app on >pw ~* +@all", "default on nopass ~* +@all"});
  CHECK_THAT(rig.ask(app, "AUTH default anything"), Catch::StartsWith("-WRONGPASS"));
  rig.ask(app, "RESET");
  CHECK_FALSE(rig.open(app));
}

TEST_CASE("Revocations: a stricter setting closes the plain clients of other machines", "[stricter-reaches-all]") {
  UsersRig rig;
  const bool is_local = GENERATE(false, true);
  const std::string setting = GENERATE("tls-auth-clients", "protected-mode");
  rig.transport.origin_of_all.is_local = is_local;
  const std::vector<std::string_view> lax = {"tls-auth-clients", "no",   "protected-mode", "no",
                                             "tls-cert-file",    "a.crt"};
  rig.clients.set_own_settings(lax);
  rig.tell({});
  const ConnId served = rig.connect(), silent = rig.connect();
  REQUIRE(rig.ask(served, "PING") == "+PONG\r\n");
  const std::vector<std::string_view> strict = {setting, "yes"};
  rig.clients.set_own_settings(strict);
  rig.turn();
  CHECK(rig.open(served) == is_local);
  CHECK_THAT(rig.ask(silent, "PING"), Catch::StartsWith(is_local ? "+PONG" : "-DENIED"));
}

}  // namespace chainring::session
