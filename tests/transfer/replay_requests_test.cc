#include "transfer/replay/replay_requests.h"

#include <sstream>

#include "base/text.h"
#include "tests/support/fixtures.h"

namespace chainring::transfer {
namespace {

struct Replayed {
  explicit Replayed(bool skips = false)
      : requests(locks, skips, stand_ins, totals, [this](std::span<const std::string_view> words) {
          for (const std::string_view word : words) append_text(sent, word, ' ');
          sent.back() = ';';
        }) {}

  // Returns what was sent for the commands, or the error.
  std::string add(std::initializer_list<std::string_view> commands) {
    for (const std::string_view command : commands) {
      std::istringstream text{std::string(command)};
      std::vector<std::string> words;
      for (std::string word; text >> word;) words.push_back(word);
      const std::vector<std::string_view> views(words.begin(), words.end());
      const Result<LoggedCommand> logged = classify_logged(views);
      const Status added = logged ? requests.add(*logged, views) : logged.status();
      if (!added.ok()) return std::string(added.message());
    }
    return std::exchange(sent, {});
  }
  [[nodiscard]] uint64_t databases_of(const std::string& lock) const {
    return stand_ins.locks().contains(lock) ? stand_ins.locks().at(lock).to_ulong() : 0;
  }

  LockNames locks{{"l:"}};
  LockStandIns stand_ins;
  ImportTotals totals;
  std::string sent;
  ReplayRequests requests;
};

}  // namespace

TEST_CASE("ReplayRequests.add: sends the writes in their databases, and nothing else", "[import-follows]") {
  Replayed run;
  CHECK(
      run.add({"SELECT 0", "ping", "MULTI", "incr a", "SELECT 3", "PUBLISH c m", "PFCOUNT p", "EXEC",
               "REPLCONF GETACK *", "SELECT 3", "FLUSHALL ASYNC", "FUNCTION LOAD code", "XCFGSET x IDMP-DURATION 1"}) ==
      "incr a;SELECT 3;PFCOUNT p;FLUSHALL ASYNC;FUNCTION LOAD REPLACE code;");
  CHECK(run.totals.commands == 4);
  for (const char* far : {"SELECT 16", "MOVE a 16", "COPY a b REPLACE DB 16", "SWAPDB 0 -1"}) {
    CHECK(contains(run.add({far}), "the highest database of Chainring is 15"));
  }
}

TEST_CASE("ReplayRequests.add: removes the options of streams that only a replica accepts") {
  Replayed run;
  CHECK(run.add({"XADD x ACKED MINID = 5-0 LIMIT 10 IDMP p i 7-0 limit 1"}) == "XADD x ACKED MINID = 5-0 7-0 limit 1;");
  CHECK(run.add({"XADD x IDMPAUTO p MAXLEN 3 7-1 idmp 1"}) == "XADD x MAXLEN 3 7-1 idmp 1;");
  CHECK(run.add({"XTRIM x MAXLEN = 2 LIMIT 100 DELREF"}) == "XTRIM x MAXLEN = 2 DELREF;");
}

TEST_CASE("ReplayRequests.add: a message that the source has recognized as a duplicate is left out", "[import-once]") {
  Replayed run;
  CHECK(run.add({"XADD x IDMP p i * f 1", "xadd x MAXLEN ~ 1 LIMIT 5 idmpauto p DELREF * f 1"}).empty());
  CHECK(run.add({"XADD x IDMP * * 7-0 * *", "XADD x * idmpauto p * 1"}) == "XADD x 7-0 * *;XADD x * idmpauto p * 1;");
}

TEST_CASE("ReplayRequests.add: an option that Chainring lacks is named") {
  Replayed run;
  CHECK(contains(run.add({"GEOSEARCHSTORE a b ASC BYPOLYGON 3 0 0 0 1 1 1"}), "with BYPOLYGON cannot be imported"));
  CHECK(run.add({"GEOSEARCHSTORE a b FROMMEMBER bypolygon BYRADIUS 1 m"}).starts_with("GEOSEARCHSTORE"));
}

TEST_CASE("ReplayRequests.add: a command that is unknown or no write is never sent") {
  Replayed strict, skipping(true);
  for (const char* command :
       {"JSON.SET j $ 1", "CONFIG SET maxmemory 1", "RING SHUTDOWN", "LOCK FLUSH", "EVAL x 0", "SET a"}) {
    CHECK(contains(strict.add({command}), "cannot be imported"));
    CHECK(skipping.add({command}).empty());
  }
  CHECK(strict.sent.empty());
  CHECK(contains(skipping.totals.text("1 s"), "does not have: 6 ('JSON.SET j' "));
}

TEST_CASE("ReplayRequests.add: locks get stand-ins, whose databases are followed", "[import-locks-last]") {
  Replayed run;
  CHECK(run.add({"MSET a l:a l:a 1 l:b 2", "RENAME a {l:}"}) ==
        "MSET a l:a chainring:import:6c3a61 1 chainring:import:6c3a62 2;RENAME a chainring:import:7b6c3a7d;");
  run.add({"DEL x l:b", "MOVE l:a 2", "SWAPDB 2 3"});
  CHECK(run.databases_of("l:b") == 0);
  CHECK(run.databases_of("l:a") == 0b1001);
  CHECK(run.databases_of("{l:}") == 1);
  CHECK(contains(run.add({"SORT s BY l:* STORE d"}), "reads Raft locks"));
}

TEST_CASE("ReplayRequests.on_reply: a value of an unknown type is skipped only on demand") {
  for (const bool skips : {false, true}) {
    Replayed run(skips);
    run.add({"RESTORE j 0 payload"});
    CHECK(run.requests.on_reply("-ERR the type of the value is not supported: array\r\n").ok() == skips);
    CHECK(run.totals.skipped.contains(kUnsupportedKeys) == skips);
  }
}

TEST_CASE("ReplayRequests.add: a skipped value still replaces the key that it is renamed or copied to") {
  Replayed strict, skipping(true);
  CHECK(skipping.add({"RENAME a b"}) == "DEL b;RENAME a b;");
  CHECK(skipping.requests.on_reply(":1\r\n").ok());
  CHECK(skipping.requests.on_reply("-ERR no such key\r\n").ok());
  CHECK(skipping.totals.skipped.contains(kUnsupportedKeys));
  CHECK(skipping.add({"COPY a a DB 2 REPLACE"}) == "SELECT 2;DEL a;SELECT 0;COPY a a DB 2 REPLACE;");
  CHECK(skipping.add({"RESTORE a 0 payload REPLACE"}) == "DEL a;RESTORE a 0 payload REPLACE;");
  CHECK(skipping.add({"RENAME a a", "COPY a b"}) == "RENAME a a;COPY a b;");
  CHECK(strict.add({"RENAME a b"}) == "RENAME a b;");
  CHECK_FALSE(strict.requests.on_reply("-ERR no such key\r\n").ok());
}

TEST_CASE("ReplayRequests.on_reply: an error names the command and its key", "[import-once]") {
  Replayed run;
  run.add({"SET a 1", "lpush l:a 1"});
  CHECK(run.requests.on_reply("+OK\r\n").ok());
  CHECK(run.requests.on_reply("-TIMEOUT unknown\r\n").message() == "the cluster refused LPUSH 'l:a': TIMEOUT unknown");
}

}  // namespace chainring::transfer
