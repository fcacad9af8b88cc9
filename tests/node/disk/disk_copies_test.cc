// How the logs of earlier processes are read, loaded and removed (docs/design/persistence.md).
#include "node/disk/disk_copies.h"

#include "tests/node/disk/log_rig.h"

namespace chainring::node::test {
namespace {

using protocol::CopyRun;

const std::vector<CopyRun> kAllToTheEnd = {{0, LogRig::kLastSlot}};

// The first process has counted to 5 in each slot, one step in a second, and has lost its power.
struct CountedLog {
  CountedLog() {
    first.serve();
    for (int step = 0; step < 5; ++step) {
      first.run_until([&, before = first.view.cut.number()] { return first.view.cut.number() > before; });
      states[first.view.cut.number()] = first.digests();
      for (Slot slot = 0; slot <= LogRig::kLastSlot; ++slot) first.write({"INCR", LogRig::key(slot)});
    }
    first.pass(kSecond);
  }
  std::string file() const { return log_files(disk).back(); }

  testing::SimDisk disk;
  LogRig first{disk};
  std::map<protocol::Cut, std::vector<uint64_t>> states;  // at each mark
  LogRig second{disk, 2};
};

TEST_CASE("DiskCopies: loads the records in their order, with the answers to retries", "[log-in-order]") {
  CountedLog f;
  f.disk.crash_keeping(0);
  const std::vector<protocol::DiskCopy> found = f.second.survey();
  REQUIRE(found.size() == 1);
  CHECK(found[0].slots == kAllToTheEnd);
  CHECK(found[0].length >= f.first.log.report().synced);
  CHECK_FALSE(found[0].is_closed);
  CHECK(f.second.copies.last_mark() == f.first.view.cut.number());
  f.second.load();
  CHECK(f.second.digests() == f.first.digests());
  CHECK(f.second.store.chains().applied(2) == 5);
  const auto retry = f.second.store.chains().senders().find(2, kRouter, 5, SlotDeduplication::Sent::again);
  REQUIRE(retry.verdict == SlotDeduplication::Verdict::known);
  CHECK(retry.answer->reply == ":5\r\n");
}

TEST_CASE("DiskCopies: reads up to the cut, and loads again for another cut", "[one-cut]") {
  CountedLog f;
  f.second.survey();
  for (const auto& [cut, digests] : f.states) {
    f.second.load(cut);
    CHECK(f.second.digests() == digests);
  }
}

TEST_CASE("DiskCopies: a record that reaches a learner late still belongs before the cut", "[one-cut]") {
  testing::SimDisk disk;
  LogRig learner(disk);
  learner.learn_first_slot();
  learner.run_until([&] { return learner.has_learned(); });
  const protocol::Cut made_under = learner.view.cut.number();
  const int marks_late = GENERATE(1, 2);
  learner.run_until([&] { return learner.view.cut.number() == made_under + marks_late; });
  learner.pass(100 * kMicrosPerMilli);
  const std::string ops = set_op(LogRig::key(0), "vote");
  protocol::Record late = record(0, 1, LogRig::key(0), ops);
  late.cut = static_cast<uint32_t>(made_under);
  REQUIRE(learner.store.chains()
              .on_frame(LogRig::kPeer, protocol::FrameType::records, encode(protocol::Records{{late}}))
              .ok());
  CHECK(learner.has_learned() == (marks_late == 1));
  learner.run_until([&] { return learner.has_learned(); });
  disk.crash_keeping(0);

  LogRig next(disk, 2);
  const protocol::Cut cut = next.survey().at(0).last_mark;
  CHECK(cut == made_under + marks_late - 1);
  next.load(cut);
  CHECK(next.store.chains().applied(0) == (cut > made_under ? 1 : 0));
}

TEST_CASE("DiskCopies: a write that was cut off ends the log, wherever that happens", "[log-loading]") {
  CountedLog f;
  const std::string whole = f.disk.contents(f.file());
  const size_t kept = GENERATE(10, 30, 100, 200);
  f.disk.replace_contents(f.file(), whole.substr(0, whole.size() - kept) + std::string(GENERATE(0, 500), '\0'));
  const protocol::DiskCopy found = f.second.survey().at(0);
  CHECK(found.slots == kAllToTheEnd);
  CHECK(found.trouble.empty());
  CHECK(found.length < f.first.log.figures().written_bytes);
}

TEST_CASE("DiskCopies: a broken entry that had been synced is damage", "[log-loading]") {
  CountedLog f;
  const std::string file = f.file();
  std::string bytes = f.disk.contents(file);
  bytes[bytes.size() * 2 / 3] ^= 1;
  f.disk.replace_contents(file, bytes);
  const protocol::DiskCopy found = f.second.survey().at(0);
  CHECK_THAT(found.trouble, Catch::Contains(file) && Catch::Contains("damaged at byte"));
  CHECK(found.slots.at(0).until == found.ends_at);
  f.second.load();
  CHECK(std::ranges::any_of(f.states, [&](const auto& state) { return state.second == f.second.digests(); }));
}

TEST_CASE("DiskCopies: a file of another process, cluster or node is not taken for this log", "[log-of-a-process]") {
  CountedLog f;
  LogFileName name = *LogFileName::parse(f.file());
  const int change = GENERATE(0, 1, 2, 3);
  if (change == 0) name.writer = 77;
  if (change == 1) ++name.cluster_id;
  if (change == 2) name.node = "n1-log";
  if (change == 3) name = {name.node, name.cluster_id, name.writer - 1, name.number + 1};  // the same checksums
  REQUIRE(f.disk.rename(f.file(), name.text()).ok());
  for (const protocol::DiskCopy& found : f.second.survey()) CHECK(found.slots.empty());
}

TEST_CASE("DiskCopies: a slot that has left the node ends there, and a closed log says so", "[log-in-order]") {
  CountedLog f;
  const std::vector<uint64_t> before = f.first.digests();
  f.first.range() = {0, LogRig::kLastSlot, 5, {LogRig::kPeer}, 0, {}, {}};
  f.first.apply_map();
  f.first.pass(3 * kSecond);
  f.first.log.close();
  f.first.run_until([&] { return !f.first.log.is_closing(); });
  f.disk.crash_keeping(0);
  const protocol::DiskCopy found = f.second.survey().at(0);
  CHECK(found.is_closed);
  CHECK(found.slots.at(0).until < found.ends_at - 2000);
  f.second.load();
  CHECK(f.second.digests() == before);
}

TEST_CASE("DiskCopies: keys that the present placement rules put elsewhere are dropped", "[log-loading]") {
  CountedLog f;
  std::string misplaced;
  for (int i = 0; misplaced.empty() || protocol::slot_of(misplaced) != 1; ++i) misplaced = concat("job:a:", i);
  const std::vector<uint64_t> before = f.first.digests();
  f.first.write({"SET", misplaced, "1"});
  f.first.pass(kSecond);
  const bool has_changed = GENERATE(false, true);
  if (has_changed) f.second.map.rules = {"job:(*):**"};
  f.second.survey();
  f.second.load();
  CHECK(f.second.digests() == (has_changed ? before : f.first.digests()));
}

TEST_CASE("DiskCopies: names a record that cannot be applied, and loads up to it on request", "[log-stop-at]") {
  CountedLog f;
  const uint64_t before = f.first.digests()[1];
  f.first.append(1, "\xff no op", "+OK\r\n");
  for (const Slot slot : {0, 1}) f.first.write({"INCR", LogRig::key(slot)});
  f.first.pass(kSecond);
  f.second.survey();
  f.second.load();
  const protocol::DiskCopy after = f.second.report().copies.at(0);
  CHECK(after.slots == std::vector<CopyRun>{{0, 0}, {2, LogRig::kLastSlot}});
  REQUIRE_THAT(after.trouble, Catch::StartsWith("slot 1 ") && Catch::Contains("--appendonly-stop-at "));

  LogRig again(f.disk, 2);
  again.set(Setting::appendonly, "no");
  again.set(Setting::appendonly_stop_at, after.trouble.substr(after.trouble.rfind(' ') + 1));
  again.survey();
  again.load();
  CHECK(again.report().copies.at(0).slots == kAllToTheEnd);
  CHECK(again.digests()[0] == f.first.digests()[0]);
  CHECK(again.digests()[1] == before);
}

TEST_CASE("DiskCopies: crashes in a row leave no growing pile of logs", "[superseded-logs-go]") {
  CountedLog f;
  for (MemberId id = 2; id < 6; ++id) {
    LogRig next(f.disk, id);
    next.map.copies = 2;
    next.survey();
    next.load();
    CHECK(next.digests() == f.first.digests());
    next.serve_loaded();
    next.pass(kSecond);
    // Every second process finds a log that has its keys in the one before [log-inherits].
    CHECK(log_files(f.disk).size() == 2 + id % 2);
  }
}

TEST_CASE("DiskCopies: starts that are cut short leave no growing pile of logs", "[superseded-logs-go]") {
  CountedLog f;
  for (MemberId id = 2; id < 7; ++id) {
    LogRig next(f.disk, id);
    next.predecessor = 1;
    next.survey();
    next.load();
    next.pass(2 * kSecond);
    CHECK(next.digests() == f.first.digests());
    CHECK(log_files(f.disk).size() <= 3);
  }
}

TEST_CASE("DiskCopies: the last spare copy goes when room is short, but not one that may count",
          "[disk-budget][old-logs-stay]") {
  CountedLog f;
  f.first.write({"SET", LogRig::key(0, 1), std::string(200'000, 'v')});
  f.first.pass(kSecond);
  f.disk.set_capacity(f.first.budget.reserve() + f.first.budget.data() * 4);
  f.second.map.copies = 2;
  f.second.survey();
  f.second.load();
  const bool serves = GENERATE(false, true);
  if (serves) {
    f.second.serve_loaded();
    f.second.run_until([&] { return f.second.log.ancestors().empty(); });  // Only then is the old log spare.
  }
  f.second.pass(2 * kSecond);
  REQUIRE(log_files(f.disk).size() == 2);
  f.second.set(Setting::workers, "4");
  f.second.copies.set_wanted(false);
  f.second.pass(kSecond);
  CHECK(log_files(f.disk).size() == (serves ? 1 : 2));
}

TEST_CASE("DiskCopies: a log that may count stays although no newer log refers to it", "[old-logs-stay]") {
  CountedLog f;
  f.first.write({"SET", LogRig::key(0, 1), std::string(200'000, 'v')});
  f.first.pass(kSecond);
  f.disk.set_capacity(f.first.budget.reserve() + f.first.budget.data() * 2);
  f.second.set(Setting::appendonly, "no");
  f.second.set(Setting::workers, "4");
  f.second.survey();
  f.second.load();
  f.second.copies.set_wanted(false);
  f.second.pass(2 * kSecond);
  REQUIRE(f.second.budget.is_tight());
  REQUIRE(f.second.log.ancestors().empty());
  CHECK(log_files(f.disk).size() == 1);
}

TEST_CASE("DiskCopies: a start needs no room for a second copy", "[log-inherits]") {
  CountedLog f;
  f.first.write({"SET", LogRig::key(0, 1), std::string(2'000'000, 'v')});
  f.first.pass(kSecond);
  f.disk.set_capacity(f.first.budget.reserve() + 3'500'000);
  f.second.survey();
  f.second.load();
  f.second.serve_loaded();
  f.second.pass(8 * kSecond);
  REQUIRE(f.second.budget.is_tight());
  CHECK(f.second.log.figures().times_behind == 0);
  CHECK(f.second.log.ancestors().size() == 1);
}

TEST_CASE("DiskCopies: a log is complete only if it was closed, or has the seal", "[complete-copy]") {
  CountedLog f;
  const int end = GENERATE(0, 1, 2, 3);
  if (end == 0) f.first.log.close();
  if (end == 1 || end == 2) f.first.log.write_seal(static_cast<uint64_t>(end));
  f.first.run_until([&] { return !f.first.log.is_saving(); });
  f.disk.crash_keeping(0);
  CHECK(f.second.survey().at(0).complete.empty() == (end > 1));
  CHECK((f.second.digests() == f.first.digests()) == (end <= 1));
}

TEST_CASE("DiskBudget: a log is rewritten while there is room, and too little room is told first", "[disk-budget]") {
  testing::SimDisk disk;
  LogRig node(disk);
  node.serve();
  const std::string value(20'000, 'v');
  for (int i = 0; i < 100; ++i) node.write({"SET", LogRig::key(0, i), value});
  const bool has_enough = GENERATE(false, true);
  disk.set_capacity(node.budget.reserve() + node.budget.data() * (has_enough ? 5 : 3));
  node.pass(10 * kSecond);
  CHECK((node.budget.shortfall() == 0) == has_enough);
  for (int i = 0; i < 1000 && has_enough; ++i) {
    node.write({"SET", LogRig::key(0, i % 100), value});
    node.pass(kSecond / 10);
  }
  CHECK(node.log.figures().times_behind == 0);
}

TEST_CASE("AppendLog: a node without slots does not keep its former values", "[log-passes]") {
  CountedLog f;
  f.first.write({"SET", LogRig::key(0, 1), std::string(200'000, 'v')});
  f.first.range() = {0, LogRig::kLastSlot, 5, {LogRig::kPeer}, 0, {}, {}};
  f.first.apply_map();
  f.first.pass(10 * kSecond);
  for (const auto& [name, bytes] : f.disk.files()) CHECK(bytes.find("vvvv") == std::string::npos);
}

TEST_CASE("DiskCopies: stay until all chains are whole again and have logs", "[old-logs-stay]") {
  CountedLog f;
  const std::string old_file = f.file();
  const std::string foreign = LogFileName{"n1", kCluster + 1, 1, 1}.text();
  REQUIRE(f.disk.open(foreign).ok());
  const auto has = [&](const std::string& name) { return std::ranges::count(log_files(f.disk), name) == 1; };
  f.second.map.copies = 2;
  f.second.survey();
  f.second.load();
  f.second.serve_loaded();
  f.second.run_until([&] { return f.second.log.ancestors().empty(); });  // An inherited log would stay anyway.
  f.second.apply_map();
  f.second.pass(10 * kSecond);
  CHECK(has(old_file));

  f.second.map.copies = 1;
  f.second.map.logs.front().state = protocol::LogState::behind;
  f.second.apply_map();
  f.second.pass(10 * kSecond);
  CHECK(has(old_file));

  f.second.map.logs.front().state = protocol::LogState::counts;
  f.second.apply_map();
  f.second.run_until([&] { return !has(old_file); });
  f.second.pass(kSecond);
  CHECK(has(foreign));

  LogRig third(f.disk, 3);
  third.survey();
  third.load();
  CHECK(third.digests() == f.first.digests());
}

TEST_CASE("DiskCopies: a log from before a loss outlasts restarts", "[lost-keys-stay]") {
  CountedLog f;
  const std::string old_file = f.file();
  std::optional<LogRig> node;
  const auto restart = [&](MemberId id, TableVersion last_loss) {
    node.emplace(f.disk, id);
    node->map.last_loss = last_loss;
    node->serve();
    node->pass(kSecond);
  };
  for (const MemberId id : {2, 3, 4}) {
    restart(id, 1);
    CHECK(node->copies.kept_files() == 1);
    CHECK(log_files(f.disk).size() == 2);
    REQUIRE(std::ranges::count(log_files(f.disk), old_file) == 1);
  }
  CHECK(f.disk.contents(concat("n1-", hex(kCluster), "-1.kept")) == old_file + "\n");

  size_t kept = 0;
  SECTION("until it is moved away") { REQUIRE(f.disk.remove(old_file).ok()); }
  SECTION("until its room is needed") {
    node->write({"SET", LogRig::key(0), std::string(200'000, 'v')});
    node->pass(kSecond);
    f.disk.set_capacity(node->budget.reserve() + node->budget.data() * 3);
    node->set(Setting::workers, "4");
  }
  SECTION("until the next loss") {
    restart(5, 2);
    kept = 1;
  }
  for (int grants = 0; grants < 4; ++grants) {
    node->copies.set_wanted(false);
    node->pass(kSecond);
  }
  CHECK(node->copies.kept_files() == kept);
  CHECK(std::ranges::count(log_files(f.disk), old_file) == 0);
  CHECK(f.disk.list()->size() == log_files(f.disk).size() + kept);
}

TEST_CASE("log_format: the bytes of the items are those of released programs", "[log-format]") {
  std::string items;
  const RecordBody body{{}, {}, {{6, "e"}}, "r", "o", {}};
  append_record_item(items, {.slot = 0x102, .sequence = 3, .sender = 4, .number = 7, .answered_below = 5, .time = 300},
                     body, 2);
  append_record_item(items, {.slot = 1, .sequence = 4, .time = 1}, body, 0);
  append_item(items, LogItemType::mark, 0, LogMark{8, 9, true});
  using namespace std::string_view_literals;
  CHECK(items ==
        "\1\2\1\3\xac\2\2\7\4\0\0\0\0\0\0\0\2\1\6\0\0\0\0\0\0\0\1e\1r\1o"
        "\1\1\0\4\1\0\0\1o"
        "\2\0\0\10\0\0\0\0\0\0\0\11\0\0\0\0\0\0\0\1"sv);
  const LogFileName name{"a-log", 0xc, 0xd, 12};
  CHECK(name.text() == "a-log-log-c-d-12.aof");
  CHECK(LogFileName::parse(name.text()) == name);
}

}  // namespace
}  // namespace chainring::node::test
