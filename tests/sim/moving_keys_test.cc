// New placement rules move their keys in a whole cluster (docs/design/moving-keys.md).
#include <set>

#include "node/disk/map_format.h"
#include "tests/sim/move_scene.h"

#include <catch2/catch.hpp>

namespace chainring::sim {
namespace {

TEST_CASE("Move: keys of every type and database come and go unchanged", "[key-moves-once]") {
  MoveScene scene;
  scene.ask(0, {{"RPUSH", "app:list", "a", "b"},
                {"HSETEX", "app:hash", "EX", "900", "FIELDS", "1", "f", "v"},
                {"XADD", "app:stream", "1-1", "f", "v"},
                {"XGROUP", "CREATE", "app:stream", "g", "0"},
                {"XREADGROUP", "GROUP", "g", "c", "STREAMS", "app:stream", ">"},
                {"SET", "app:held", "me", "NX", "EX", "900"},
                {"SETRANGE", "app:long", "700000", "x"},
                {"SELECT", "7"},
                {"SETRANGE", "app:longer", "2500000", "x"},  // A sweep carries a large key as a fetch does.
                {"ZADD", "app:list", "1", "a"}});
  const uint64_t before = scene.digest();
  CHECK(scene.say({"RING", "RULES", "ADD", "(app):**"}).starts_with("ERR the rules would move existing keys"));
  const protocol::ReplyValue plan = scene.rules("ADD", "PLAN");
  CHECK(plan.items.at(1).integer == MoveScene::kJobs + 7);
  CHECK(plan.items.at(5).integer == protocol::slot_of("app"));
  CHECK(scene.arrived() == 0);
  for (const char* const verb : {"ADD", "REMOVE"}) {
    scene.begin_move(verb);
    scene.end_move();
    CHECK(scene.arrived() == (verb[0] == 'A' ? MoveScene::kJobs + 7 : 0));
    CHECK(scene.digest() == before);
  }
}

TEST_CASE("Move: it ends only when a large value is complete, and leaves no memory behind", "[move-ends-usable]") {
  constexpr int kMembers = 100'000;
  MoveScene scene(Shape{.nodes = 3, .routers = 1});
  for (int i = 0; i < kMembers;) {
    Command add = {"ZADD", "app:large"};
    for (const int end = i + 10'000; i < end; ++i) add.insert(add.end(), {concat(i), concat("job-", i)});
    scene.ask(0, {add});
  }
  const engine::Database& database = *scene.hosts().node(scene.member("app", 0))->store().database();
  const Slot slot = protocol::slot_of("app");
  const auto overhead = [&] {
    uint64_t bytes = database.settled_bytes();
    for (Slot one = 0; one < kSlotCount; ++one) bytes -= database.slot_bytes(one, 0);
    return bytes;
  };
  scene.pass_ms(200);  // the digest would include the intent records of the last ZADD
  const uint64_t overhead_before = overhead();
  const uint64_t digest_before = scene.digest();
  scene.begin_move();
  if (GENERATE(false, true)) {  // a fetch is faster than the sweep, and its key leaves the previous slot last
    scene.begin(0, {{"ZCARD", "app:large"}});
  }
  scene.wait([&] { return !scene.ring().is_moving_keys(); });
  CHECK(database.elements_of(slot, "app:large", 0, engine::ValueType::zset) == kMembers);
  scene.end_move();
  CHECK(scene.digest() == digest_before);
  CHECK(overhead() < overhead_before + 50 * MoveScene::kJobs);
}

TEST_CASE("Move: it ends only when the new slot has carried out the last sweep", "[move-ends-usable]") {
  MoveScene scene(Shape{.nodes = 3, .routers = 1}, 1);
  REQUIRE(scene.say({"FLUSHALL"}) == "OK");
  const HostId to = scene.member("app", 0);
  std::string key = "app:";
  while (scene.member(key, 0) == to) key += 'x';
  const HostId from = scene.member(key, 0);
  REQUIRE(scene.say({"SET", key, "moved"}) == "OK");
  // The outcome is delayed once the vote is on its way, so the previous slot could report first.
  scene.world().delay_path(to, from, 20 * kMicrosPerMilli);
  scene.begin_move();
  scene.wait([&] { return !scene.hosts().node(to)->store().locks().recorded(protocol::slot_of("app")).empty(); });
  scene.world().delay_path(from, to, 200 * kMicrosPerMilli);
  scene.pass_ms(150);
  CHECK(scene.ring().is_moving_keys());
  scene.world().delay_path(from, to, 0);
  scene.wait([&] { return !scene.ring().is_moving_keys(); });
  CHECK(scene.arrived() == 1);
}

TEST_CASE("Move: a request finds a key that no sweep has reached", "[fetch-before-use]") {
  MoveScene scene;
  scene.begin_held_move();
  const auto port_of = [&](size_t place) { return scene.hosts().node(scene.member("app", place))->port(); };
  CHECK(scene.ask_at(port_of(2), {{"GET", "app:1"}}).value().text.starts_with("MOVED"));
  CHECK(scene.say({"GET", "app:1"}) == "1");
  CHECK(scene.ask(0, {{"EXISTS", "app:2", "app:absent"}}).value().integer == 1);
  CHECK(scene.ask(0, {{"MULTI"}, {"GET", "app:3"}, {"EXEC"}}).value().items.at(0).text == "3");
  const std::string script = "return redis.call('get', ARGV[1])";
  CHECK(scene.say({"EVAL_RO", script, "1", "app:1", "app:4"}) == "4");
  CHECK(scene.ask_at(port_of(0), {{"EVAL_RO", script, "1", "app:1", "app:5"}}).value().text == "5");
  CHECK(scene.arrived() == 5);
  CHECK(scene.ask(0, {{"RING", "RULES", "STATUS"}}).value().items.at(1).text == "moving");
}

TEST_CASE("Move: only the head reports a key as absent that is about to move", "[heads-read-moving-keys]") {
  MoveScene scene;
  scene.ask(0, {{"RING", "EXPORT", "5", "0"}});  // so that the move stays prepared
  scene.begin(0, {{"RING", "RULES", "ADD", "(app):**", "MOVE"}});
  scene.pass_ms(100);
  REQUIRE(scene.ring().key_move().phase == protocol::RulesPhase::prepare);
  const auto read_at = [&](const std::string& key, size_t place) {
    return scene.ask_at(scene.hosts().node(scene.member(key, place))->port(), {{"GET", key}}).value().text;
  };
  CHECK(read_at("app:1", 0) == "1");
  CHECK(read_at("app:1", 2) == "1");
  CHECK(read_at("app:absent", 2).starts_with("MOVED"));
  CHECK(read_at("k1", 2) == "v");
}

TEST_CASE("Move: SCAN misses no key that moves behind its cursor", "[walks-repeat]") {
  const bool in_script = GENERATE(false, true), is_within_move = GENERATE(false, true);
  MoveScene scene;
  if (is_within_move) scene.begin_held_move();
  std::set<std::string> found;
  std::string cursor = "0";
  const auto scan = [&] {
    const Command command = in_script
                                ? Command{"EVAL_RO", "return redis.call('scan', ARGV[1], 'COUNT', 200)", "0", cursor}
                                : Command{"SCAN", cursor, "COUNT", "200"};
    const protocol::ReplyValue reply = scene.ask(0, {command}).value();
    cursor = reply.items.at(0).text;
    for (const protocol::ReplyValue& key : reply.items.at(1).items) found.insert(key.text);
  };
  while (found.size() < MoveScene::kJobs * 3 / 4) scan();
  REQUIRE(protocol::slot_of("app") < kSlotCount * 2 / 3);
  if (is_within_move) {
    Command all = {"EXISTS"};
    for (int i = 0; i < MoveScene::kJobs; ++i) all.push_back(concat("app:", i));
    REQUIRE(scene.ask(0, {all}).value().integer == MoveScene::kJobs);
  } else {
    scene.begin_move();
    scene.end_move();
  }
  while (cursor != "0") scan();
  CHECK(found.size() == MoveScene::kJobs + MoveScene::kKeys);
  const Command keys = in_script ? Command{"EVAL_RO", "return redis.call('keys', '*')", "0"} : Command{"KEYS", "*"};
  CHECK(scene.ask(0, {keys}).value().items.size() == found.size());
}

TEST_CASE("Move: a blocked client waits on in the new slot", "[waiters-follow]") {
  MoveScene scene;
  const PipelineCaller& worker = scene.begin(0, {{"BLPOP", "app:high", "app:low", "other", "0"}});
  scene.pass_ms(50);
  scene.begin_move();
  scene.end_move();
  REQUIRE_FALSE(worker.reply().has_value());
  scene.say({"RPUSH", "app:low", "job"});
  scene.wait([&] { return worker.reply().has_value(); });
  CHECK(worker.reply()->items.at(1).text == "job");
}

TEST_CASE("Move: it waits for an export, and no key escapes a FLUSHALL", "[move-waits-for-visits]") {
  MoveScene scene;
  scene.ask(0, {{"RING", "EXPORT", "5", "0"}});
  const Micros read_at = scene.world().now();
  scene.begin_move();
  CHECK(scene.world().now() > read_at + kMicrosPerSecond / 2);
  CHECK(scene.say({"FLUSHALL"}) == "OK");
  scene.end_move();
  CHECK(scene.keys() == 0);
}

TEST_CASE("Move: it begins only when the nodes' disks show it", "[move-on-disk]") {
  MoveScene scene(true);
  scene.pass_ms(8000);
  for (const HostId host : scene.hosts().nodes()) scene.stall_disk(host, 500 * kMicrosPerMilli);
  scene.begin_move();
  const uint64_t cluster_id = scene.table().message().cluster_id;
  scene.cut_power();
  for (size_t i = 0; i < scene.hosts().nodes().size(); ++i) {
    const std::string name = node::map_file_name(scene.world().name(scene.node(i)), cluster_id);
    const protocol::TableMessage map = node::parse_map_file(scene.disk(i).contents(name))->table;
    CHECK(std::ranges::count(map.next_rules, "(app):**") == 1);
    CHECK(map.move.phase >= protocol::RulesPhase::prepare);
  }
}

TEST_CASE("Move: a link that it saturates costs no copy", "[load-is-no-fault]") {
  MoveScene scene;
  scene.add_long_values("app:long", 100, 250'000);
  scene.pass_ms(10'000);
  scene.world().faults().bytes_per_us = 2;
  scene.begin_move();
  bool was_slow = false;
  while (scene.ring().is_moving_keys()) {
    scene.pass_ms(500);
    was_slow |= scene.say({"RING", "STATUS"}).find("takes up to") != std::string::npos;
    REQUIRE(scene.is_whole("app"));
  }
  CHECK(was_slow);
}

TEST_CASE("Move: a refusal names a key only to a user who may read all keys", "[names-need-rights]") {
  MoveScene scene(Shape{.nodes = 3, .routers = 1, .has_peer_secret = true});
  const bool reads_all = GENERATE(false, true), of_locks = GENERATE(false, true);
  REQUIRE(scene.say({"ACL", "SETUSER", "ann", "on", "nopass", "+@all", reads_all ? "%R~*" : "~ann:*"}) == "OK");
  const Command change = {"RING", of_locks ? "LOCKS" : "RULES", "ADD", of_locks ? "app:**" : "(app):**"};
  const std::string refusal(scene.ask(0, {{"AUTH", "ann", "any"}, change}).value().text);
  CAPTURE(refusal);
  CHECK(refusal.starts_with(of_locks ? "ERR a key matches the pattern and still exists"
                                     : "ERR the rules would move existing keys to other slots"));
  CHECK((refusal.find("app:") != std::string::npos) == reads_all);
  CHECK(refusal.ends_with(of_locks ? "narrower pattern" : "try again"));
}

TEST_CASE("Move: a key that no transaction could carry is refused in time", "[move-fits]") {
  MoveScene scene;
  scene.say({"SETRANGE", "app:long", "700000", "x"});
  REQUIRE(scene.say({"CONFIG", "SET", "maxmemory-transactions", "1mb"}) == "OK");
  CHECK(scene.rules("ADD", "PLAN").items.back().text.starts_with("a key of"));
  CHECK(scene.rules("ADD", "MOVE").text.starts_with("ERR a key of"));
  REQUIRE(scene.say({"CONFIG", "SET", "maxmemory-transactions", "16mb"}) == "OK");
  scene.begin_move();
  scene.end_move();
}

TEST_CASE("Move: only evictable keys make room, and the plan says so", "[move-fits]") {
  MoveScene scene;
  REQUIRE(scene.say({"RING", "COPIES", "1"}) == "OK");
  scene.pass_ms(5000);
  scene.say({"SETRANGE", "{app}filler", "8000000", "x"});
  // SETRANGE reserves twice the size. A move may use the free memory, and a quarter of the evictable bytes.
  for (int i = 0; i < 30; ++i) scene.say({"SETRANGE", concat("app:", i), "60000", "x"});
  const uint64_t used = scene.hosts().node(scene.member("app", 0))->store().memory.level();
  for (const std::string policy : {"volatile-lru", "allkeys-lru"}) {
    REQUIRE(scene.say({"CONFIG", "SET", "maxmemory", concat(used + 1'000'000), "maxmemory-policy", policy}) == "OK");
    const protocol::ReplyValue plan = scene.rules("ADD", "PLAN");
    INFO(plan.items.back().text);
    REQUIRE(plan.items.at(12).text == "evicted_bytes");
    CHECK((plan.items.at(13).integer > 0) == (policy == "allkeys-lru"));
    CHECK(plan.items.back().text.starts_with("the keys do not fit") == (policy == "volatile-lru"));
  }
}

TEST_CASE("Move: beside kept keys it is refused before it would make a node refuse writes", "[kept-forecast]") {
  MoveScene scene;
  REQUIRE(scene.say({"RING", "COPIES", "1"}) == "OK");
  REQUIRE(scene.say({"CONFIG", "SET", "evict-only", "db=1", "maxmemory-policy", "allkeys-lru"}) == "OK");
  scene.pass_ms(5000);
  scene.say({"SETRANGE", "{app}filler", "30000000", "x"});
  for (int i = 0; i < 30; ++i) scene.say({"SETRANGE", concat("app:", i), "60000", "x"});
  const node::Store& store = scene.hosts().node(scene.member("app", 0))->store();
  uint64_t gain = 0;
  for (Slot slot = 0; slot < kSlotCount; ++slot) {
    const node::Store& head = scene.hosts().node_of(scene.table().head(slot))->store();
    if (&head != &store) gain += head.database()->slot_bytes(slot, 0);
  }
  const auto plan_filling = [&](uint64_t percent) {
    const uint64_t maxmemory = (store.memory.kept_bytes() + gain) * 100 / percent;
    REQUIRE(scene.say({"CONFIG", "SET", "maxmemory", concat(maxmemory)}) == "OK");
    scene.pass_ms(50);
    REQUIRE(store.memory.stored_bytes().all + gain < store.memory.stored_bytes().usable);
    return std::string(scene.rules("ADD", "PLAN").items.back().text);
  };
  CHECK_THAT(plan_filling(97), Catch::StartsWith("the keys do not fit"));
  CHECK_THAT(scene.rules("ADD", "MOVE").text, Catch::StartsWith("ERR the keys do not fit"));
  CHECK(plan_filling(93).empty());
  const uint64_t before = scene.digest();
  scene.begin_move();
  scene.end_move();
  CHECK(scene.digest() == before);
  CHECK(scene.say({"SET", "app:new", "v"}) == "OK");
}

TEST_CASE("Move: the status shows it") {
  MoveScene scene;
  CHECK_THAT(scene.say({"RING", "STATUS"}), !Catch::Contains("keys are moving"));
  scene.begin_held_move();
  CHECK_THAT(scene.say({"RING", "STATUS"}), Catch::Contains("keys are moving"));
}

TEST_CASE("Move: it ends whichever process dies", "[move-ends]") {
  const size_t victim = GENERATE(0, 2, 3);  // a place in the new slot's chain, or all coordinators
  MoveScene scene;
  const uint64_t before = scene.digest();
  scene.begin_move();
  scene.wait([&] { return scene.arrived() > 0; });
  REQUIRE(scene.arrived() < MoveScene::kJobs);
  for (const HostId host : victim < 3 ? std::vector{scene.member("app", victim)} : scene.hosts().coordinators())
    scene.world().kill(host);
  scene.start_all();
  scene.pass_ms(2000);
  scene.end_move();
  scene.settle();
  CHECK(scene.digest() == before);
}

TEST_CASE("Move: it ends after a power cut", "[move-ends][rules-after-logs]") {
  const int after_ms = GENERATE(10, 500, 2500);
  MoveScene scene(true);
  scene.pass_ms(8000);
  const uint64_t before = scene.digest();
  scene.begin_move();
  scene.pass_ms(after_ms);
  scene.cut_power();
  scene.start_all();
  scene.pass_ms(3000);
  scene.end_move();
  scene.settle();
  CHECK(scene.digest() == before);
}

// Each node is a chain of its own, so its crash takes its slots back in time.
class LoggedMoveScene : public MoveScene {
 public:
  explicit LoggedMoveScene(bool empty_on_loss = false)
      : MoveScene(Shape{.nodes = 3, .routers = 1, .saves = true, .logs = true, .empty_on_loss = empty_on_loss}, 1) {}

  void let_logs_settle() { pass_ms(7000); }
  [[nodiscard]] HostId new_head() const { return member("app", 0); }
  // A key whose head is another node. The rule does not count here.
  [[nodiscard]] std::string key_not_at(std::string_view prefix, const std::set<HostId>& others) const {
    for (int i = 0;; ++i) {
      if (!others.contains(member(concat(prefix, i), 0))) return concat(prefix, i);
    }
  }
  // Its log gets nothing more for a while.
  void stall(HostId host) { stall_disk(host, 3 * kMicrosPerSecond / 2); }
  void crash(HostId host) {
    world().kill(host);
    hosts().disk_of(host).crash_keeping(0);
    stall_disk(host, 0);
  }
  // A crash in the next moments undoes all that follows.
  void wait_for_mark(HostId host) {
    const uint64_t marks = hosts().node(host)->append_log().marks();
    wait([&] { return hosts().node(host)->append_log().marks() > marks; });
  }
  // Repeats the commands while the last one fails.
  protocol::ReplyValue insist(const std::vector<Command>& commands) {
    protocol::ReplyValue reply;
    wait([&] {
      reply = ask(0, commands).value();
      return reply.kind != protocol::ReplyValue::Kind::error;
    });
    return reply;
  }
  void recover() {
    start_all();
    pass_ms(3000);
    end_move();
    settle();
  }
  [[nodiscard]] uint64_t trace_bytes(uint8_t db) const {
    uint64_t most = 0;
    for (const HostId host : hosts().nodes()) {
      const engine::Database& database = *hosts().node(host)->store().database();
      uint64_t bytes = 0;
      for (Slot slot = 0; slot < kSlotCount; ++slot) bytes += database.slot_bytes(slot, db);
      most = std::max(most, bytes);
    }
    return most;
  }
};

TEST_CASE("Move: old keys survive the crash of any one chain", "[moved-keys-durable]") {
  const size_t victim = GENERATE(0, 1, 2);  // the new chain, the previous one, or that of the transaction leader
  LoggedMoveScene scene;
  const std::string fetched = scene.key_not_at("app:long", {scene.new_head()});
  const std::string leading = scene.key_not_at("k", {scene.new_head(), scene.member(fetched, 0)});
  const std::string joined = scene.key_not_at("app:", {scene.new_head(), scene.member(leading, 0)});
  const HostId host = scene.member(std::array<std::string, 3>{"app", fetched, leading}.at(victim), 0);
  scene.ask(0, {{"SETRANGE", fetched, "2500000", "x"},
                {"SELECT", "7"},
                {"HSETEX", fetched, "EX", "900", "FIELDS", "1", "f", "v"}});
  scene.let_logs_settle();
  const uint64_t before = scene.digest();
  scene.begin_held_move();
  scene.wait_for_mark(host);
  CHECK(scene.ask(0, {{"STRLEN", fetched}}).value().integer == 2'500'001);
  CHECK(scene.ask(0, {{"MULTI"}, {"GET", leading}, {"EXISTS", joined}, {"EXEC"}}).value().items.at(1).integer == 1);
  REQUIRE(scene.say({"CLIENT", "UNPAUSE"}) == "OK");
  scene.wait([&] { return scene.arrived() > MoveScene::kJobs / 2; });
  scene.crash(host);
  scene.recover();
  CHECK(scene.digest() == before);
}

TEST_CASE("Move: a deleted key stays away when its previous slot goes back in time", "[moved-keys-durable]") {
  LoggedMoveScene scene;
  const std::string key = scene.key_not_at("app:", {scene.new_head()});
  const HostId previous = scene.member(key, 0);
  // A sweep carries a large key as a fetch does.
  if (GENERATE(false, true)) REQUIRE(scene.ask(0, {{"SETRANGE", key, "2500000", "x"}}).value().integer == 2'500'001);
  scene.let_logs_settle();
  scene.begin_move();
  scene.stall(previous);
  REQUIRE(scene.ask(0, {{"DEL", key}}).value().integer == 1);
  scene.crash(previous);
  scene.pass_ms(20'000);
  scene.recover();
  CHECK(scene.ask(0, {{"EXISTS", key}}).value().integer == 0);
  CHECK(scene.arrived() == MoveScene::kJobs - 1);
}

TEST_CASE("Move: a crash that undoes a DEL from before it does not undo a later one", "[absence-is-noted]") {
  LoggedMoveScene scene;
  const std::string key = scene.key_not_at("app:", {scene.new_head()});
  const HostId previous = scene.member(key, 0);
  scene.let_logs_settle();
  scene.wait_for_mark(previous);
  const testing::SimDisk::Files before = scene.hosts().disk_of(previous).files();
  REQUIRE(scene.ask(0, {{"DEL", key}}).value().integer == 1);
  scene.begin_move();
  scene.pass_ms(50);
  REQUIRE(scene.say({"SET", key, "new"}) == "OK");
  scene.crash(previous);
  scene.hosts().disk_of(previous).restore(before);
  scene.pass_ms(10'000);
  REQUIRE(scene.ask(0, {{"DEL", key}}).value().integer == 1);
  scene.let_logs_settle();
  scene.recover();
  CHECK(scene.ask(0, {{"EXISTS", key}}).value().integer == 0);
}

TEST_CASE("Move: walks find the keys that have to move again", "[walks-after-setback]") {
  const std::string way = GENERATE("DBSIZE", "KEYS", "SCAN", "MULTI");
  CAPTURE(way);
  LoggedMoveScene scene;
  const HostId host = scene.new_head();
  const int64_t keys = scene.keys();
  scene.let_logs_settle();
  scene.begin_move();
  scene.stall(host);
  scene.wait([&] { return scene.arrived() == MoveScene::kJobs; });
  scene.pass_ms(100);
  scene.crash(host);
  scene.start_all();
  if (way == "DBSIZE") CHECK(scene.insist({{"DBSIZE"}}).integer == keys);
  if (way == "MULTI") CHECK(scene.insist({{"MULTI"}, {"DBSIZE"}, {"EXEC"}}).items.at(0).integer == keys);
  if (way == "KEYS") CHECK(std::ssize(scene.insist({{"KEYS", "*"}}).items) == keys);
  if (way == "SCAN") {
    std::set<std::string> found;
    std::string cursor = "0";
    do {
      const protocol::ReplyValue reply = scene.insist({{"SCAN", cursor, "COUNT", "1000"}});
      cursor = reply.items.at(0).text;
      for (const protocol::ReplyValue& key : reply.items.at(1).items) found.emplace(key.text);
    } while (cursor != "0");
    CHECK(std::ssize(found) == keys);
  }
  CHECK(scene.trace_bytes(engine::kFallbackDatabase) != 0);  // the walk has not waited for the logs
}

TEST_CASE("Move: a slot that restarts empty gets no outdated value", "[empty-voids-fallbacks]") {
  LoggedMoveScene scene(true);
  const HostId host = scene.new_head();
  const std::string key = scene.key_not_at("app:", {host});
  scene.let_logs_settle();
  scene.begin_move();
  scene.wait([&] { return scene.arrived() == MoveScene::kJobs; });
  REQUIRE(scene.say({"SET", key, "new"}) == "OK");
  scene.crash(host);
  scene.hosts().disk_of(host).restore({});
  scene.start_all();
  CHECK(scene.insist({{"EXISTS", key}}).integer == 0);
  scene.recover();
  CHECK(scene.arrived() == 0);
}

TEST_CASE("Move: it does not end while the new slot's disk lacks the keys", "[moved-keys-durable]") {
  LoggedMoveScene scene;
  scene.begin_move();
  scene.stall_disk(scene.new_head(), 15 * kMicrosPerSecond);
  scene.wait([&] { return scene.arrived() == MoveScene::kJobs; });
  scene.pass_ms(12'000);
  CHECK(scene.ring().is_moving_keys());
  scene.end_move();
}

TEST_CASE("Move: sweeps wait for room, and the traces go while it lasts", "[traces-bounded]") {
  constexpr uint64_t kRoom = 256 << 10, kSweepAndMore = 330'000;
  LoggedMoveScene scene;
  scene.add_long_values("app:long", 200, 20'000);
  REQUIRE(scene.say({"CONFIG", "SET", "maxmemory-transactions", concat(4 * kRoom)}) == "OK");
  const uint64_t before = scene.digest();
  scene.begin_move();
  uint64_t most = 0, notes = 0;
  bool has_dropped_notes = false;
  scene.wait([&] {
    scene.pass_ms(100);
    most = std::max(most, scene.trace_bytes(engine::kFallbackDatabase));
    const uint64_t earlier = std::exchange(notes, scene.trace_bytes(engine::kArrivalDatabase));
    has_dropped_notes = has_dropped_notes || (notes + 1000 < earlier && scene.ring().is_moving_keys());
    return !scene.ring().is_moving_keys();
  });
  CHECK(most > kRoom / 2);
  CHECK(most < kRoom + kSweepAndMore);
  CHECK(has_dropped_notes);
  scene.end_move();
  CHECK(scene.trace_bytes(engine::kArrivalDatabase) == 0);
  CHECK(scene.digest() == before);
}

}  // namespace
}  // namespace chainring::sim
