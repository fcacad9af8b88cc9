// Backups whose cut falls at a chosen moment, or that meet one fault (docs/design/backups.md).
#include <set>

#include "tests/sim/backups/backup_client.h"
#include "tests/sim/backups/restored_backup.h"
#include "tests/sim/scene.h"

namespace chainring::sim {
namespace {

// Router 0 takes the backups, and router 1 gets the other requests.
class BackupScene : public Scene {
 public:
  static constexpr size_t kBulkKeys = 600;
  static constexpr size_t kBulkValueBytes = 40'000;

  explicit BackupScene(const Shape& shape = {.nodes = 3})
      : Scene(shape), client(BackupClient::add_to(world(), hosts())) {
    wait([this] { return is_whole("a") && is_whole("b") && is_whole("c"); });
    write({{"MSET", "a", "old", "b", "old", "c", "old"}});
    pass_ms(200);
  }

  void write(const std::vector<Command>& commands) {
    const PipelineCaller& caller = begin(1, commands);
    wait([&] { return caller.reply().has_value(); });
    for (const protocol::ReplyValue& reply : caller.replies()) {
      if (reply.kind == protocol::ReplyValue::Kind::error) FAIL(reply.text);
    }
  }
  // Sets all bulk keys to values that begin with this word and do not compress.
  void write_bulk(std::string value) {
    value += ' ';
    while (value.size() < kBulkValueBytes) value += static_cast<char>(world().random().next());
    for (size_t i = 0; i < kBulkKeys; ++i) REQUIRE(ask(1, {{"SET", concat("bulk", i), value}}).value().text == "OK");
  }
  void pass_ms(int length) { world().run_until(world().now() + length * kMicrosPerMilli); }
  void cut_paths(const std::vector<HostId>& some, const std::vector<HostId>& others) {
    for_each_path(some, others, [this](HostId from, HostId to) { world().cut(from, to, true); });
  }
  [[nodiscard]] HostId router(size_t index) const { return hosts().routers()[index]; }
  [[nodiscard]] bool is_resharding() const {
    const coordinator::RingState& ring = hosts().leader()->state().ring();
    return ring.target_revision() != ring.placement_revision() || ring.slots_left() != 0;
  }

  // Returns when the nodes have sent the first few bulk keys. The client reads nothing until finish().
  void begin_stalled(BackupWay way) {
    size_t sent = 0;
    world().on_send = [&](HostId, HostId to, std::string_view bytes) { sent += to == router(0) ? bytes.size() : 0; };
    client.begin(way, 0);
    client.set_reading(false);
    wait([&] { return sent > 25 * kBulkValueBytes; });
    world().on_send = nullptr;
  }
  // Returns the error of the backup, or its strings like "a=old 1/b=new 600*old". The last word counts bulk keys.
  std::string finish() {
    client.set_reading(true);
    wait([this] { return !client.is_busy(); });
    if (!client.backup().error.empty()) return client.backup().error;
    RestoredBackup data(client.backup().file);
    if (!data.fault().empty()) return data.fault();
    std::vector<std::string> words;
    std::map<std::string, size_t> bulk;
    for (const auto& [name, expiry] : data.keys()) {
      const auto& [db, key] = name;
      const std::string value = data.run({"GET", key}, db).text;
      if (key.starts_with("bulk")) {
        ++bulk[value.substr(0, value.find(' '))];
      } else {
        words.push_back(concat(db == 0 ? "" : concat(int{db}, '/'), key, '=', value));
      }
    }
    for (const auto& [word, count] : bulk) words.push_back(concat(count, '*', word));
    return join_with(" ", words);
  }

  // Runs the commands once for each of `count` backups, whose cuts fall from before their start to after their end.
  // `reset` restores the keys. Returns what the backups have shown, and why any of them began again.
  std::set<std::string> cut_through(const std::vector<Command>& commands, const std::vector<Command>& reset,
                                    int count) {
    constexpr Micros kLead = 15 * kMicrosPerMilli;
    const Micros began = world().now();
    write(commands);
    const Micros span = kLead + (world().now() - began) * 5 / 4;
    std::set<std::string> shown;
    world().on_log = [&](std::string_view, std::string_view line) {
      if (line.find("begins again") != std::string_view::npos) shown.emplace(line);
    };
    for (int step = 0; step < count; ++step) {
      write(reset);
      pass_ms(1010);  // a cut number rises only once a second
      const Micros cut_at = world().now() + span * step / (count - 1);
      world().at(cut_at, [this] { client.begin(BackupWay::sync, 0); });
      world().run_until(world().now() + kLead);
      write(commands);
      wait([&] { return world().now() > cut_at; });
      shown.insert(finish());
    }
    world().on_log = nullptr;
    return shown;
  }

  BackupClient& client;
};

const std::string kAllOld = "a=old b=old c=old";

Shape with_small_sockets(bool router_disks, size_t nodes = 3) {
  return {.nodes = nodes, .founders = nodes, .router_disks = router_disks, .socket_bytes = size_t{256} << 10};
}

}  // namespace

TEST_CASE("Backup: a transaction is whole or absent, wherever the cut falls", "[backup-decided]") {
  BackupScene scene({.nodes = 3, .piece_bytes = GENERATE(size_t{0}, size_t{2})});
  const std::vector<Command> reset = {{"DEL", "{b}moved"}, {"MSET", "a", "old", "b", "old", "c", "old"}};
  SECTION("MSET") {
    CHECK(scene.cut_through({{"MSET", "a", "new", "b", "new", "c", "new"}}, reset, 40) ==
          std::set<std::string>{kAllOld, "a=new b=new c=new"});
  }
  SECTION("a script with provisional changes") {
    const std::string script =
        "redis.call('append', 'a', 1) redis.call('append', 'b', 1) redis.call('rename', 'c', '{b}moved') "
        "redis.call('append', 'b', 2) redis.call('append', 'a', 2)";
    CHECK(scene.cut_through({{"EVAL", script, "2", "a", "b"}}, reset, 40) ==
          std::set<std::string>{kAllOld, "a=old12 b=old12 {b}moved=old"});
  }
}

TEST_CASE("Backup: it has a transaction whose outcome is sent again after the cut", "[backup-decided]") {
  BackupScene scene;
  const HostId leader = scene.member("a", 0);
  REQUIRE((scene.member("b", 0) != leader || scene.member("c", 0) != leader));
  size_t lost = 0;
  scene.world().on_send = [&](HostId, HostId, std::string_view bytes) {
    bool has_outcome = false;
    for (protocol::Frame frame; protocol::parse_frame(bytes, frame) == protocol::FrameState::ready;
         bytes.remove_prefix(frame.size))
      has_outcome |= frame.type == protocol::FrameType::outcome;
    lost += has_outcome ? 1 : 0;
    scene.world().faults().breaks_per_100k = has_outcome ? 100'000 : 0;
  };
  scene.begin(1, {{"MSET", "a", "new", "b", "new", "c", "new"}});
  scene.wait([&] { return lost > 0; });
  scene.client.begin(BackupWay::sync, 0);
  scene.pass_ms(60);
  scene.world().on_send = nullptr;
  scene.world().faults().breaks_per_100k = 0;
  CHECK(scene.finish() == "a=new b=new c=new");
}

TEST_CASE("Backup: a transaction on whole databases is whole or absent", "[backup-decided]") {
  BackupScene scene;
  const auto [command, after] = GENERATE(table<Command, std::string>(
      {{Command{"FLUSHALL"}, "b=new"}, {Command{"SWAPDB", "0", "1"}, "b=new 1/a=new 1/b=old 1/c=old"}}));
  const std::vector<Command> reset = {
      {"MSET", "a", "old", "b", "old", "c", "old"}, {"SELECT", "1"}, {"DEL", "a", "b", "c"}};
  CHECK(scene.cut_through({{"MULTI"}, {"SET", "a", "new"}, command, {"SET", "b", "new"}, {"EXEC"}}, reset, 6) ==
        std::set<std::string>{kAllOld, after});
}

TEST_CASE("Backup: a suspended script is whole or absent", "[backup-cut][backup-decided]") {
  BackupScene scene;
  scene.world().slow(scene.member("a", 0), 60);
  const std::string script = "redis.call('append', 'a', 1) for i = 1, 2e6 do end redis.call('set', '{a}2', 'new')";
  CHECK(scene.cut_through({{"EVAL", script, "1", "a"}}, {{"SET", "a", "old"}, {"DEL", "{a}2"}}, 10) ==
        std::set<std::string>{kAllOld, "a=old1 b=old c=old {a}2=new"});
  // A script that ends after the cut is left out, because nothing waits for the commit of its record.
  scene.pass_ms(1010);
  scene.begin(1, {{"EVAL", script, "1", "a"}});
  const node::Store& head = scene.hosts().node(scene.member("a", 0))->store();
  scene.wait([&] { return !head.executions.suspended().empty(); });
  scene.client.begin(BackupWay::sync, 0);
  CHECK(scene.finish() == "a=old1 b=old c=old {a}2=new");
}

TEST_CASE("Backup: it lacks the changes of a script that is killed after the cut", "[backup-decided]") {
  BackupScene scene;
  const std::string script =
      "redis.call('append', 'a', 1) redis.call('del', 'b') while 1 do redis.call('get', 'c') end";
  scene.begin(1, {{"EVAL", script, "2", "a", "b"}});
  scene.pass_ms(50);
  scene.client.begin(BackupWay::sync, 0);
  scene.pass_ms(200);
  scene.wait([&] { return scene.ask(1, {{"SCRIPT", "KILL"}}).value().text == "OK"; });
  CHECK(scene.finish() == kAllOld);
}

TEST_CASE("Backup: it lacks a write that is never committed", "[backup-committed]") {
  BackupScene scene;
  const HostId head = scene.member("a", 0);
  scene.cut_paths({head}, scene.hosts().nodes());
  scene.begin(1, {{"SET", "a", "lost"}});
  scene.pass_ms(30);
  scene.world().kill(scene.router(1));  // it would send the write again
  scene.client.begin(BackupWay::retrying_sync, 0);
  scene.pass_ms(200);
  scene.world().kill(head);
  CHECK(scene.finish() == kAllOld);
  CHECK(scene.ask(0, {{"GET", "a"}}).value().text == "old");
}

TEST_CASE("Backup: a head that has lost its lease is no source", "[backup-coverage]") {
  BackupScene scene;
  scene.cut_paths({scene.member("a", 0), scene.router(0)}, scene.hosts().servers());
  scene.write({{"SET", "a", "new"}});
  scene.client.begin(BackupWay::retrying_sync, 0);
  scene.pass_ms(200);
  scene.world().heal_all();
  CHECK(scene.finish() == "a=new b=old c=old");
}

TEST_CASE("Backup: each key is there once, wherever the cut falls in a resharding", "[backup-coverage]") {
  BackupScene scene({.nodes = 4, .founders = 4});
  std::vector<Command> writes;
  for (int i = 0; i < 300; ++i) writes.push_back({"SET", concat("bulk", i), "old"});
  scene.write(writes);
  for (const char* const verb : {"REMOVE", "ADD"}) {
    scene.write({{"RING", verb, "n1"}});
    do {
      scene.client.begin(BackupWay::retrying_sync, 0);
      REQUIRE(scene.finish() == kAllOld + " 300*old");
    } while (scene.is_resharding());
  }
}

TEST_CASE("Backup: it begins again when a source dies", "[backup-begins-again]") {
  const BackupWay way = GENERATE(BackupWay::sync, BackupWay::retrying_sync, BackupWay::bgsave);
  BackupScene scene(with_small_sockets(true));
  scene.write_bulk("old");
  scene.begin_stalled(way);
  scene.world().kill(scene.member("a", 0));
  CHECK(scene.finish() == kAllOld + " 600*old");
  CHECK(scene.client.backup().retries == (way == BackupWay::retrying_sync ? 1 : 0));
}

TEST_CASE("Backup: it keeps its cut when slots move away from a source", "[old-state-first]") {
  BackupScene scene(with_small_sockets(false, 4));
  scene.write_bulk("old");
  scene.begin_stalled(BackupWay::sync);
  scene.write({{"RING", "REMOVE", "n1"}});
  scene.wait([&] { return !scene.is_resharding(); });
  scene.write_bulk("new");
  CHECK(scene.finish() == kAllOld + " 600*old");
}

TEST_CASE("Backup: it keeps its cut while a placement rule moves the keys", "[old-state-first]") {
  BackupScene scene(with_small_sockets(false));
  scene.write_bulk("old");
  scene.begin_stalled(BackupWay::sync);
  scene.write({{"RING", "RULES", "ADD", "(bulk)1**", "MOVE"}});
  scene.wait([&] { return !scene.hosts().leader()->state().ring().is_moving_keys(); });
  CHECK(scene.finish() == kAllOld + " 600*old");
}

TEST_CASE("Backup: a key that becomes a lock after the cut is there once", "[backup-begins-again]") {
  BackupScene scene(with_small_sockets(true));
  scene.write_bulk("old");
  scene.write({{"SET", "job:1", "key"}});
  // The router needs several round trips to the leader before it reads the locks.
  for (const HostId host : scene.hosts().coordinators())
    scene.world().delay_path(host, scene.router(0), 100 * kMicrosPerMilli);
  scene.client.begin(BackupWay::sync, 0);
  scene.pass_ms(40);
  scene.write({{"DEL", "job:1"}});
  scene.write({{"RING", "LOCKS", "ADD", "job:**"}});
  scene.write({{"SET", "job:1", "lock"}});
  CHECK(scene.finish() == kAllOld + " job:1=lock 600*old");
}

TEST_CASE("Backup: a stalled receiver costs full nodes no write", "[backup-spool][backup-yields]") {
  const bool has_disk = GENERATE(true, false);
  Shape shape = with_small_sockets(has_disk);
  shape.node_memory = shape.router_memory = 64 << 20;
  BackupScene scene(shape);
  scene.write({{"CONFIG", "SET", "maxmemory", "28mb"}});
  scene.write_bulk("old");
  scene.begin_stalled(BackupWay::retrying_sync);
  scene.write_bulk("new");
  CHECK(scene.finish() == kAllOld + (has_disk ? " 600*old" : " 600*new"));
  scene.pass_ms(100);
  CHECK(scene.hosts().disk_of(scene.router(0)).files().empty());
}

}  // namespace chainring::sim
