// The logs and snapshots of released programs give the locks that they gave then [deterministic-apply].

#include <sstream>

#include "protocol/slot.h"
#include "tests/coordinator/locks/lock_fixture.h"

#include <catch2/catch.hpp>
#include "tests/coordinator/own_entries.h"

namespace chainring::coordinator {
namespace {

// Writes are applied as a released leader has logged them. The service answers all else.
struct ReleasedLog : LockFixture {
  std::string write(std::string_view line) {
    LockCommandEntry entry;
    entry.time = time();
    entry.args = words(line);
    return apply(encode_entry(entry)).lock->reply.render(resp, time());
  }
  std::string write_transaction(const std::vector<std::string_view>& lines, std::vector<std::string> marks = {}) {
    LockTransactionEntry entry;
    entry.time = time();
    entry.payload = transaction_payload(lines, std::move(marks));
    return apply(encode_entry(entry)).lock->reply.resp;
  }
  // The changes that set the lock, if it is still as it is at this moment.
  [[nodiscard]] LockChanges changes_that_set(const std::string& name, std::string_view owner) const {
    std::string op;
    const std::string payload = encode(Millis{INT64_MAX}).append(encode(engine::ValueType::string)).append(owner);
    engine::append_op(op, {engine::OpCode::put, 0, name, payload});
    return {{locks().mark_of({{0, name}})}, 1, 100, {{protocol::slot_of(name), op}}, {}, std::string(kOk)};
  }
};

struct TranscriptStep {
  Millis passes = 0;  // before it
  std::string command;
  std::string logged = {};
  std::string reply = {};
  std::string released_reply = {};
};

// The top of the file has its format.
std::vector<TranscriptStep> read_transcript() {
  std::vector<TranscriptStep> steps;
  std::istringstream file(read_testdata("locks.txt"));
  Millis passes = 0;
  for (std::string line; std::getline(file, line);) {
    for (size_t at = 0; (at = line.find("\\r\\n", at)) != std::string::npos;) line.replace(at, 4, "\r\n");
    const std::string rest = line.substr(line.find(' ') + 1);
    if (line.starts_with("> ")) {
      steps.push_back({std::exchange(passes, 0), rest, rest});
    } else if (line.starts_with("@ ")) {
      passes += std::stoll(rest);
    } else if (line.starts_with("logged: ")) {
      steps.back().logged = rest;
    } else if (line.starts_with("released: ")) {
      steps.back().released_reply = rest;
    } else if (!line.empty() && !line.starts_with("#")) {
      steps.back().reply = steps.back().released_reply = line;
    }
  }
  return steps;
}

bool was_logged(std::string_view line) {
  const std::vector<std::string> owned = words(line);
  const std::vector<std::string_view> args(owned.begin(), owned.end());
  const LockCommand command{protocol::find_command(args), args};
  const auto is_lock = [](std::string_view key) { return protocol::is_lock_key(key, found_entry().lock_prefixes); };
  return command.writes() && refuse_lock_command(command).empty() && std::ranges::all_of(command.keys(), is_lock);
}

TEST_CASE("Locks: the transcript", "[one-owner][deterministic-apply]") {
  const bool as_released = GENERATE(false, true);
  ReleasedLog f;
  const std::vector<TranscriptStep> steps = read_transcript();
  REQUIRE(steps.size() > 80);
  for (const TranscriptStep& step : steps) {
    CAPTURE(as_released, step.command);
    f.advance(step.passes);
    const std::string reply = as_released && was_logged(step.logged) ? f.write(step.logged) : f.run(step.command);
    CHECK(reply == (as_released ? step.released_reply : step.reply));
  }
}

TEST_CASE("ReleasedLockEntries: a transaction runs unless a watched lock has changed, and may read a random element") {
  ReleasedLog f;
  f.run("HSET lock:a field 1");
  const std::string mark = f.watch("lock:b");
  CHECK(f.write_transaction({"HRANDFIELD lock:a", "SET lock:b me PX 100", "PTTL lock:b"}, {mark}) ==
        "*3\r\n$5\r\nfield\r\n+OK\r\n:100\r\n");
  CHECK(f.write_transaction({"DEL lock:a"}, {mark}) == "*-1\r\n");
  CHECK(f.write("LOCK FLUSH") == ":2\r\n");
}

TEST_CASE("ReleasedLockEntries: options that came later stay syntax errors", "[deterministic-apply]") {
  ReleasedLog f;
  f.write("SET lock:a ifne");
  for (const std::string_view line :
       {"SET lock:a you IFNE other", "SET lock:a you IFDNE 0000000000000000", "SET lock:a you IFEQ ifne XX",
        "DELEX lock:a IFNE other", "DELEX lock:a IFEQ", "DELEX lock:none IF x"}) {
    CAPTURE(line);
    CHECK(f.write(line) == "-ERR syntax error\r\n");
  }
  CHECK(f.write_transaction({"BITCOUNT lock:a 0", "SET lock:a me IFEQ ifne"}) == "*2\r\n-ERR syntax error\r\n+OK\r\n");
  CHECK(f.run("DELEX lock:a IFNE other") == ":1\r\n");
}

TEST_CASE("ReleasedLockEntries: the limits refuse what they refused") {
  ReleasedLog f;
  f.limit_locks(1);
  CHECK(f.write("SET lock:a " + std::string(kLockValueBytesMax, 'x')) == kOk);
  CHECK(f.write("APPEND lock:a x").starts_with("-ERR a lock may hold"));
  CHECK(f.write("LOCK ACQUIRE lock:b me TTL 100").starts_with("-OOM"));
  CHECK(f.write_transaction({"SET lock:b me", "SET lock:a me"}).ends_with("locks exist\r\n+OK\r\n"));
}

TEST_CASE("ReleasedLockEntries: the changes of a script are void when what it has read has changed", "[leader-runs]") {
  ReleasedLog f;
  LockChangesEntry entry;
  entry.time = f.time();
  entry.changes = f.changes_that_set("lock:a", "script");
  const bool has_changed = GENERATE(false, true);
  if (has_changed) f.write("SET lock:a other");
  CHECK(f.apply(encode_entry(entry)).lock->reply.resp == (has_changed ? "" : kOk));
  CHECK(f.locks().is_held_by(0, "lock:a", has_changed ? "other" : "script"));
}

TEST_CASE("ReleasedLockEntries: a part pins its locks until its outcome", "[durable-vote]") {
  ReleasedLog f;
  f.write("SET lock:a me PX 100");
  const protocol::TransactionId id{5, 1, 1};
  CHECK(f.apply(encode_entry(LockPartEntry{f.time(), id, f.changes_that_set("lock:a", "part")})).part_kept == true);
  f.apply(encode_entry(LockTimeEntry{f.time() + 200}));
  CHECK(f.write("DEL lock:a").starts_with("-TRYAGAIN"));
  const bool committed = GENERATE(false, true);
  f.apply(encode_entry(LockOutcomeEntry{f.time() + 200, id, committed}));
  CHECK(f.token("lock:a") == (committed ? kTokenBase + 2 : 0));
}

// The released coordinator has written this file after the commands in the comments.
TEST_CASE("State.restore: opens the locks in a snapshot of format 9", "[deterministic-apply]") {
  const std::string snapshot = read_testdata("snapshot-9.bin");
  REQUIRE(snapshot.front() == 9);
  LockFixture f;
  f.restore(snapshot);
  f.index = 100;
  const auto lasts_about = [](std::string_view reply, Millis ttl) {
    const protocol::ReplyValue value = parsed(reply);
    const Millis left = value.items.empty() ? value.integer : value.items[0].integer;
    return left <= ttl && left > ttl - 3000;
  };
  CHECK(f.locks().count() == 7);
  // SET lock:plain me
  CHECK(f.run("LOCK TOKEN lock:plain me") == concat(":", kTokenBase + 1, "\r\n"));
  CHECK(f.run("PTTL lock:plain") == ":-1\r\n");
  // SET lock:timed you PX 3600000
  CHECK(lasts_about(f.run("PTTL lock:timed"), 3'600'000));
  // LOCK ACQUIRE lock:native they TTL 7200000
  CHECK(f.run("LOCK RENEW lock:native they TTL 100") == granted(3, 100));
  // HSET lock:hash reader:1 2 reader:2 1, PEXPIRE lock:hash 1800000, HPEXPIRE lock:hash 900000 FIELDS 1 reader:2
  CHECK(f.run("HINCRBY lock:hash reader:1 1") == ":3\r\n");
  CHECK(f.token("lock:hash") == kTokenBase + 4);
  CHECK(lasts_about(f.run("PTTL lock:hash"), 1'800'000));
  CHECK(lasts_about(f.run("HPTTL lock:hash FIELDS 1 reader:2"), 900'000));
  // RPUSH lock:queue a b
  CHECK(f.run("LRANGE lock:queue 0 -1") == "*2\r\n$1\r\na\r\n$1\r\nb\r\n");
  // SELECT 3, SET redlock:other 42, SELECT 0, SET lock:last x
  CHECK(f.locks().is_held_by(3, "redlock:other", "42"));
  CHECK(f.run("LOCK ACQUIRE lock:new me TTL 100") == granted(8, 100));
  f.restore(f.state.snapshot());
  f.pass(3'600'000);
  CHECK(f.locks().count() == 4);
}

}  // namespace
}  // namespace chainring::coordinator
