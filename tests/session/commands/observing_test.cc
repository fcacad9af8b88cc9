// What operators and test suites ask: MONITOR, SLOWLOG, LATENCY, ACL and DEBUG.
#include <string>
#include <vector>

#include "base/text.h"
#include "tests/session/rig.h"

#include <catch2/catch.hpp>
#include "session/diagnostics/slow_log.h"

namespace chainring::session {

TEST_CASE("MONITOR: shows what other clients send, but neither passwords nor operators' commands") {
  Rig rig;
  const ConnId monitor = rig.connect();
  const ConnId client = rig.connect();
  CHECK(rig.ask(monitor, "MONITOR") == "+OK\r\n");
  rig.ask(client, "SELECT 3");
  rig.ask(client, "AUTH secret");
  rig.ask(client, "CONFIG GET requirepass");
  rig.send(client, request({"SET", "k", "a\"b\n\x01"}));
  const std::string seen = rig.transport.take_output(monitor);
  CHECK(seen.find("\"SELECT\" \"3\"\r\n") != std::string::npos);
  CHECK(seen.find(" [3 ") != std::string::npos);
  CHECK(seen.find(R"("SET" "k" "a\"b\n\x01")") != std::string::npos);
  CHECK(seen.find("secret") == std::string::npos);
  CHECK(seen.find("CONFIG") == std::string::npos);
  rig.ask(monitor, "RESET");
  rig.ask(client, "SET k v");
  CHECK(rig.transport.take_output(monitor).empty());
}

TEST_CASE("SLOWLOG: the newest first, cut as Redis cuts them, and no more than slowlog-max-len") {
  Rig rig;
  const ConnId client = rig.connect();
  rig.set(Setting::slowlog_max_len, "2");
  const std::vector<std::string> many(40, "x");
  const std::string text(200, 'y');
  rig.clients.slow_log().note({}, std::vector<std::string_view>{"FIRST"}, 1, {});
  rig.clients.slow_log().note({}, std::vector<std::string_view>(many.begin(), many.end()), 20'000, "n1");
  rig.clients.slow_log().note({}, std::vector<std::string_view>{"SET", text}, 30'000, "n2");
  CHECK(rig.ask(client, "SLOWLOG LEN") == ":2\r\n");
  const std::string shown = rig.ask(client, "SLOWLOG GET");
  CHECK(shown.starts_with("*2\r\n*6\r\n:2\r\n:1700000000\r\n:30000\r\n*2\r\n$3\r\nSET\r\n"));
  CHECK(shown.find("... (72 more bytes)") != std::string::npos);
  CHECK(shown.find("... (9 more arguments)") != std::string::npos);
  CHECK(shown.find("at n2") != std::string::npos);
  CHECK(rig.ask(client, "SLOWLOG GET 1").starts_with("*1\r\n"));
  CHECK(rig.ask(client, "SLOWLOG GET -2") == "-ERR count should be greater than or equal to -1\r\n");
  CHECK(rig.ask(client, "SLOWLOG RESET") == "+OK\r\n");
  CHECK(rig.ask(client, "SLOWLOG GET") == "*0\r\n");
}

TEST_CASE("LATENCY HISTOGRAM: how many calls took less than each power of two") {
  Rig rig;
  const ConnId client = rig.connect();
  CHECK(rig.ask(client, "LATENCY HISTOGRAM get") == "*0\r\n");
  rig.backend.at_once = false;
  for (const Micros duration : {3, 100, 120}) {
    rig.ask(client, "GET k");
    rig.pass(duration);
    rig.clients.complete(rig.backend.seen.back().ticket, "$-1\r\n");
  }
  CHECK(rig.ask(client, "LATENCY HISTOGRAM get nosuch")
            .ends_with("$5\r\ncalls\r\n:3\r\n$14\r\nhistogram_usec\r\n*4\r\n:4\r\n:1\r\n:128\r\n:3\r\n"));
  for (const std::string_view names : {"LATENCY", "latency|histogram", "latency Latency|Histogram"})
    CHECK(rig.ask(client, concat("LATENCY HISTOGRAM ", names)).starts_with("*2\r\n$17\r\nlatency|histogram\r\n"));
  CHECK(rig.ask(client, "LATENCY HISTOGRAM ge latency|nosuch") == "*0\r\n");
}

TEST_CASE("ACL: without a list of users, default has the password requirepass") {
  Rig rig;
  const ConnId client = rig.connect();
  CHECK(rig.ask(client, "ACL WHOAMI") == bulk("default"));
  CHECK(rig.ask(client, "ACL LIST") == "*1\r\n" + bulk("user default on nopass sanitize-payload ~* &* +@all"));
  CHECK(rig.ask(client, "ACL GETUSER nobody") == "$-1\r\n");
  CHECK(rig.ask(client, "ACL CAT nothing") == "-ERR Unknown category 'nothing'\r\n");
  CHECK(rig.ask(client, "ACL CAT hash").find(bulk("hget")) != std::string::npos);
  rig.set(Setting::requirepass, "secret");
  rig.ask(client, "AUTH secret");
  const std::string hash = "2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b";
  CHECK(rig.ask(client, "ACL LIST") ==
        "*1\r\n" + bulk(concat("user default on sanitize-payload #", hash, " ~* &* +@all")));
}

TEST_CASE("DEBUG: replies of all types, and a sleep that stops its own client alone") {
  Rig rig;
  const ConnId client = rig.connect();
  const ConnId other = rig.connect();
  CHECK(rig.ask(client, "DEBUG PROTOCOL map") == "*6\r\n:0\r\n:0\r\n:1\r\n:1\r\n:2\r\n:0\r\n");
  rig.ask(client, "HELLO 3");
  CHECK(rig.ask(client, "DEBUG PROTOCOL map") == "%3\r\n:0\r\n#f\r\n:1\r\n#t\r\n:2\r\n#f\r\n");
  CHECK(rig.ask(client, "DEBUG SLEEP 0.5").empty());
  CHECK(rig.ask(other, "PING") == "+PONG\r\n");
  rig.pass(500'000);
  CHECK(rig.transport.take_output(client) == "+OK\r\n");
  CHECK(rig.ask(client, "DEBUG RELOAD") == "+OK\r\n");
  CHECK(rig.ask(client, "DEBUG SEGFAULT").starts_with("-ERR DEBUG supports RELOAD"));
}

TEST_CASE("DEBUG OBJECT: a script describes the value, wherever its key is") {
  Rig rig;
  rig.ask(rig.connect(), "DEBUG OBJECT k");
  REQUIRE(rig.backend.seen.size() == 1);
  const std::vector<std::string>& args = rig.backend.seen[0].args;
  REQUIRE(args.size() == 4);
  CHECK(args[0] == "EVAL_RO");
  CHECK(args[1].find("'object', 'encoding'") != std::string::npos);
  CHECK(args[3] == "k");
}

TEST_CASE("SLOWLOG: who wants all commands gets all of them, and no password") {
  Rig rig;
  const ConnId client = rig.connect();
  rig.ask(client, "SLOWLOG RESET");
  rig.ask(client, "GET before");
  CHECK(rig.ask(client, "SLOWLOG GET") == "*0\r\n");
  rig.ask(client, "CONFIG SET slowlog-log-slower-than 0");
  rig.ask(client, "GET k");
  rig.ask(client, "CONFIG SET maxclients 100 requirepass-previous hidden");
  rig.ask(client, "AUTH hidden");
  rig.ask(client, "SLOWLOG RESET");
  CHECK(rig.ask(client, "SLOWLOG LEN") == ":1\r\n");
  rig.ask(client, "GET k");
  rig.ask(client, "CONFIG SET maxclients 100 requirepass-previous hidden");
  rig.ask(client, "AUTH hidden");
  const std::string shown = rig.ask(client, "SLOWLOG GET");
  CHECK(shown.find(bulk("GET") + bulk("k")) != std::string::npos);
  CHECK(shown.find(bulk("maxclients") + bulk("100") + bulk("requirepass-previous") + bulk("(redacted)")) !=
        std::string::npos);
  CHECK(shown.find(bulk("AUTH") + bulk("(redacted)")) != std::string::npos);
  CHECK(shown.find("hidden") == std::string::npos);
}

TEST_CASE("SLOWLOG and LATENCY: DEBUG SLEEP takes long, and waiting in a blocking command does not") {
  Rig rig;
  rig.set(Setting::latency_monitor_threshold, "50");
  const ConnId client = rig.connect();
  rig.backend.answer = [](const ClientRequest&) { return "*-1\r\n"; };
  rig.ask(client, "BLPOP l 1");
  rig.pass(kMicrosPerSecond);
  CHECK(rig.transport.take_output(client) == "*-1\r\n");
  CHECK(rig.ask(client, "LATENCY LATEST") == "*0\r\n");
  rig.ask(client, "DEBUG SLEEP 0.5");
  rig.pass(kMicrosPerSecond / 2);
  CHECK(rig.transport.take_output(client) == "+OK\r\n");
  CHECK(rig.ask(client, "SLOWLOG GET").find(bulk("DEBUG") + bulk("SLEEP") + bulk("0.5")) != std::string::npos);
  CHECK(rig.ask(client, "LATENCY LATEST").find(bulk("command")) != std::string::npos);
}

TEST_CASE("LATENCY: from latency-monitor-threshold on, the longest of each second") {
  Rig rig;
  const ConnId client = rig.connect();
  rig.backend.at_once = false;
  const auto ask = [&](std::string_view words, Millis duration) {
    rig.ask(client, words);
    rig.pass(duration * kMicrosPerMilli);
    rig.clients.complete(rig.backend.seen.back().ticket, "$-1\r\n");
    rig.transport.take_output(client);
  };
  ask("GET k", 100);
  CHECK(rig.ask(client, "LATENCY LATEST") == "*0\r\n");
  CHECK(rig.ask(client, "LATENCY DOCTOR").find("latency-monitor-threshold") != std::string::npos);
  rig.set(Setting::latency_monitor_threshold, "50");
  const int64_t began = rig.now.wall / 1000;
  ask("GET k", 49);
  CHECK(rig.ask(client, "LATENCY LATEST") == "*0\r\n");
  ask("GET k", 70);
  ask("GET k", 60);
  ask("LRANGE l 0 -1", 1000);
  ask("GET k", 80);
  const std::string latest = rig.ask(client, "LATENCY LATEST");
  CHECK(latest.starts_with("*2\r\n*4\r\n" + bulk("command")));
  CHECK(latest.ends_with(concat(bulk("fast-command"), ':', began + 1, "\r\n:80\r\n:80\r\n")));
  CHECK(rig.ask(client, "LATENCY HISTORY fast-command") ==
        concat("*2\r\n*2\r\n:", began, "\r\n:70\r\n*2\r\n:", began + 1, "\r\n:80\r\n"));
  CHECK(rig.ask(client, "LATENCY HISTORY other") == "*0\r\n");
  const std::string graph = rig.ask(client, "LATENCY GRAPH fast-command");
  CHECK(graph.find("fast-command - high 80 ms, low 70 ms (all time high 80 ms)\n") != std::string::npos);
  CHECK(graph.find("\n #\n |\n |\n_|\n\n10\nss\n") != std::string::npos);
  CHECK(rig.ask(client, "LATENCY DOCTOR").find("2. fast-command: 2 latency spikes (average 75 ms") !=
        std::string::npos);
  CHECK(rig.ask(client, "LATENCY RESET fast-command other") == ":1\r\n");
  CHECK(rig.ask(client, "LATENCY RESET") == ":1\r\n");
  CHECK(rig.ask(client, "LATENCY GRAPH command") == "-ERR No samples available for event 'command'\r\n");
}

TEST_CASE("LATENCY: a turn that took long is an event of its own, and stands for execution") {
  Rig rig;
  rig.set(Setting::latency_monitor_threshold, "50");
  const ConnId client = rig.connect();
  rig.now.worked = 70 * kMicrosPerMilli;
  rig.pass(0);
  rig.now.worked = 49 * kMicrosPerMilli;
  rig.pass(0);
  rig.now.worked = 0;
  const std::string latest = rig.ask(client, "LATENCY LATEST");
  CHECK(latest.starts_with("*1\r\n*4\r\n" + bulk("execution")));
  CHECK(latest.ends_with(":70\r\n:70\r\n"));
}

TEST_CASE("MEMORY DOCTOR: it says what is out of the ordinary") {
  Rig rig;
  const ConnId client = rig.connect();
  CHECK(rig.ask(client, "MEMORY DOCTOR").find("very little data") != std::string::npos);
}

}  // namespace chainring::session
