// Logins with names, the judgement of requests, and requests that wait for the list of users.
#include "session/users/judge.h"

#include "tests/session/users/users_rig.h"

#include <catch2/catch.hpp>

namespace chainring::session {

using Catch::StartsWith;

TEST_CASE("Judge: a forbidden request never reaches the role, and fails its transaction", "[judged-once]") {
  UsersRig rig;
  rig.tell({"app on >pw ~a:* +get +multi +exec"});
  const ConnId app = rig.log_in("app");
  CHECK(rig.ask(app, "GET a:1") == bulk("a:1"));
  CHECK(rig.ask(app, "GET b:1") == "-NOPERM No permissions to access a key\r\n");
  CHECK(rig.ask(app, "SET a:1 v") == "-NOPERM User app has no permissions to run the 'set' command\r\n");
  CHECK(rig.ask(app, "MULTI") == "+OK\r\n");
  CHECK_THAT(rig.ask(app, "GET b:1"), StartsWith("-NOPERM"));
  CHECK_THAT(rig.ask(app, "EXEC"), StartsWith("-EXECABORT"));
  CHECK(rig.backend.seen.size() == 1);
  CHECK(rig.backend.transactions.empty());
}

TEST_CASE("Judge: a guarded connection needs the right to read its lock", "[lock-rights]") {
  UsersRig rig;
  rig.tell({"app on >pw ~a:* %R~lock:a:* +@all"});
  const ConnId app = rig.log_in("app");
  REQUIRE(rig.ask(app, "CLIENT SETNAME guard/me/lock:b:1") == "+OK\r\n");
  CHECK_THAT(rig.ask(app, "SET a:1 v"), StartsWith("-NOPERM"));
  REQUIRE(rig.ask(app, "CLIENT SETNAME guard/me/lock:a:1") == "+OK\r\n");
  CHECK(rig.ask(app, "SET a:1 v") == bulk("v"));
}

TEST_CASE("Logins: only the password of a user who is on fits, and RESET goes back to default", "[built-in-user]") {
  UsersRig rig;
  rig.tell({"app on >pw >second ~* +@all", "default on nopass +ping +acl", "gone off >pw ~* +@all"});
  for (const std::string_view wrong : {"app other", "gone pw", "unknown pw", "chainring secret"}) {
    CHECK_THAT(rig.ask(rig.connect(), concat("AUTH ", wrong)), StartsWith("-WRONGPASS"));
  }
  const ConnId conn = rig.connect();
  CHECK_THAT(rig.ask(conn, "GET a"), StartsWith("-NOPERM User default"));
  CHECK_THAT(rig.ask(conn, "HELLO 3 AUTH app second"), StartsWith("%7"));
  CHECK(rig.ask(conn, "GET a") == bulk("a"));
  CHECK(rig.ask(conn, "RESET") == "+RESET\r\n");
  CHECK_THAT(rig.ask(conn, "GET a"), StartsWith("-NOPERM User default"));
}

TEST_CASE("Logins: once default has a line, requirepass opens nothing and cannot be changed", "[default-taken-over]") {
  UsersRig rig;
  rig.set(Setting::requirepass, "old");
  rig.tell({"app on >pw"});
  CHECK(rig.ask(rig.log_in("default", "old"), "CONFIG GET requirepass") ==
        concat("*2\r\n", bulk("requirepass"), bulk("old")));
  rig.tell({"default on >new ~* &* +@all"});
  const ConnId conn = rig.connect();
  CHECK_THAT(rig.ask(conn, "AUTH old"), StartsWith("-WRONGPASS"));
  CHECK(rig.ask(conn, "AUTH new") == "+OK\r\n");
  CHECK(rig.ask(conn, "CONFIG GET requirepass") == "*0\r\n");
  CHECK_THAT(rig.ask(conn, "CONFIG SET requirepass other"), Catch::Contains("ACL SETUSER default"));
}

TEST_CASE("Logins: AUTH waits for the client's earlier requests, which keep their user") {
  UsersRig rig;
  rig.tell({"admin on >pw ~* &* +@all", "app on >pw ~a:* +@all"});
  const ConnId conn = rig.log_in("app");
  rig.backend.at_once = false;
  CHECK(rig.send(conn, "EVAL script 0\r\nAUTH admin pw\r\n").empty());
  const Ticket script = rig.backend.seen.at(0).ticket;
  REQUIRE(rig.clients.judge().user_of_scripts(script) != nullptr);
  CHECK(rig.clients.judge().user_of_scripts(script)->name() == "app");
  rig.clients.complete(script, ":1\r\n");
  rig.turn();
  CHECK(rig.transport.take_output(conn) == ":1\r\n+OK\r\n");
}

TEST_CASE("User changes: the role gets hashes, and the passwords of default that this process has",
          "[no-secret-logged]") {
  UsersRig rig;
  rig.set(Setting::requirepass, "first");
  rig.set(Setting::requirepass_previous, "second");
  rig.tell({});
  const ConnId conn = rig.log_in("default", "first");
  rig.ask(conn, "ACL SETUSER default >third <second");
  const std::vector<std::string>& args = rig.backend.seen.at(0).args;
  REQUIRE(args.size() == 6);
  CHECK_THAT(args[3],
             Catch::Contains(protocol::hash_password("first")) && Catch::Contains(protocol::hash_password("second")));
  CHECK(args[4] == concat('#', protocol::hash_password("third")));
  CHECK(args[5] == concat('!', protocol::hash_password("second")));
  rig.send(conn, request({"ACL", "REPLACE", "user app on >third"}));
  for (const FakeBackend::Seen& seen : rig.backend.seen) CHECK_THAT(seen.bytes, !Catch::Contains("third"));
  CHECK_THAT(rig.ask(conn, "ACL SETUSER app <never"), StartsWith("-ERR Error in ACL SETUSER modifier '<never'"));
  CHECK(rig.backend.seen.size() == 2);
}

TEST_CASE("Judge: before the leader has spoken, requests wait and are judged by its list", "[users-before-service]") {
  UsersRig rig(kNodeTraits);
  rig.set(Setting::requirepass, "old");
  const ConnId by_old = rig.log_in("default", "old");
  const ConnId by_name = rig.connect();
  CHECK(rig.ask(by_old, "PING") == "+PONG\r\n");
  CHECK(rig.ask(by_old, "GET a").empty());
  CHECK(rig.send(by_name, "AUTH app pw\r\nGET a\r\nGET b\r\n").empty());
  CHECK(rig.backend.seen.empty());
  SECTION("there are no users") {
    rig.clients.users().note_leader();
    rig.turn();
    CHECK(rig.transport.take_output(by_old) == bulk("a"));
    CHECK_THAT(rig.transport.take_output(by_name), StartsWith("-WRONGPASS"));
  }
  SECTION("default is off") {
    rig.tell({"app on >pw ~a +get", "default off"});
    CHECK_THAT(rig.transport.take_output(by_old), StartsWith("-NOAUTH"));
    CHECK_THAT(rig.transport.take_output(by_name), StartsWith(concat("+OK\r\n", bulk("a"), "-NOPERM")));
  }
  SECTION("no leader speaks") {
    rig.pass(rig.settings.number(Setting::request_timeout_ms) * kMicrosPerMilli);
    CHECK_THAT(rig.transport.take_output(by_old), StartsWith("-CLUSTERDOWN"));
    CHECK_THAT(rig.transport.take_output(by_name), StartsWith("-CLUSTERDOWN"));
    CHECK(rig.backend.seen.empty());
  }
}

TEST_CASE("Judge: without the leader's word, commands wait that nobody else would check", "[admin-needs-contact]") {
  const bool is_node = GENERATE(false, true);
  UsersRig rig(is_node ? kNodeTraits : kLoneRouter);
  rig.tell({"app on >pw ~* &* +@all"});
  const ConnId admin = rig.log_in("app"), reader = rig.log_in("app"), built_in = rig.connect();
  rig.clients.logins().log_in_built_in(*rig.clients.connections().on(built_in));
  rig.clients.users().stop_relying();
  CHECK(rig.ask(admin, "CONFIG GET timeout").empty());
  CHECK(rig.ask(reader, "GET a") == (is_node ? "" : bulk("a")));
  CHECK_THAT(rig.ask(built_in, "CONFIG GET timeout"), StartsWith("*2"));
  rig.tell({"app on >pw ~* &* +@all -config"});
  CHECK_THAT(rig.transport.take_output(admin), StartsWith("-NOPERM"));
  CHECK(rig.transport.take_output(reader) == (is_node ? bulk("a") : ""));
}

}  // namespace chainring::session
