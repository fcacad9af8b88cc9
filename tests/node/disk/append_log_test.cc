// How the append-only log is written (docs/design/persistence.md).
#include "node/disk/append_log.h"

#include "tests/node/disk/log_rig.h"

namespace chainring::node::test {
namespace {

using protocol::LogState;

// What the next process loads after a power cut. It does not change the disk of the running one.
std::vector<uint64_t> digests_after_power_cut(const testing::SimDisk& disk) {
  testing::SimDisk copy;
  for (const std::string& name : log_files(disk)) REQUIRE((*copy.open(name))->append(disk.contents(name)).ok());
  LogRig next(copy, 2);
  next.survey();
  next.load();
  return next.digests();
}

// Writes to keys of all kinds, among them a list and a hash that take many pieces to copy.
void write_something(LogRig& rig) {
  const auto slot = static_cast<Slot>(rig.random.below(LogRig::kLastSlot + 1));
  const std::string text(rig.random.below(400), 'x'), field = concat(rig.random.below(2000));
  const std::string key = LogRig::key(slot, static_cast<int>(rig.random.below(200)) + 2);
  const std::string list = LogRig::key(slot, 0), hash = LogRig::key(slot, 1);
  const std::vector<std::vector<std::string_view>> writes = {
      {"SET", key, text},          {"APPEND", key, text},       {"DEL", key},
      {"EXPIRE", key, "9999"},     {"RPUSH", list, text, text}, {"LPOP", list},
      {"HSET", hash, field, text}, {"HDEL", hash, field}};
  const auto& write = writes[rig.random.below(writes.size())];
  rig.write(write);
  if (write[0] == "RPUSH") rig.write({"LPOP", list});
}

TEST_CASE("AppendLog: stays bounded while keys are overwritten, and always has all slots", "[log-passes]") {
  testing::SimDisk disk;
  LogRig rig(disk);
  rig.set(Setting::auto_aof_rewrite_min_size, "100000");
  rig.serve();
  uint64_t most_bytes = 0;
  int checks_in_a_pass = 0;
  while (rig.log.figures().passes < 6) {
    for (int i = 0; i < 10; ++i) write_something(rig);
    rig.turn();
    most_bytes = std::max(most_bytes, rig.log.figures().bytes);
    if (!rig.log.figures().is_in_pass || rig.random.below(10) != 0) continue;
    ++checks_in_a_pass;
    rig.pass(30 * kMicrosPerMilli);
    REQUIRE(digests_after_power_cut(disk) == rig.digests());
  }
  CHECK(checks_in_a_pass > 0);
  CHECK(most_bytes < 5 * rig.store.memory.used_bytes());
  CHECK(most_bytes < rig.log.figures().written_bytes / 2);
  rig.pass(7 * kSecond);
  CHECK(log_files(disk).size() == 1);
  CHECK(digests_after_power_cut(disk) == rig.digests());
}

TEST_CASE("AppendLog: combinations count by their work, in a load and for a pass", "[combined-everywhere]") {
  testing::SimDisk disk;
  LogRig rig(disk);
  rig.serve();
  const std::string key = LogRig::key(0);
  rig.write({"SETBIT", key, "8000000", "1"});
  const auto time_to_load = [&] {
    rig.pass(3 * kSecond);
    testing::SimDisk copy;
    copy.restore(disk.files());
    LogRig next(copy, 2);
    next.survey();
    const Micros began = next.view.now.mono;
    next.load();
    CHECK(next.digests() == rig.digests());
    return next.view.now.mono - began;
  };
  const Micros without = time_to_load();
  for (int i = 0; i < 201; ++i) rig.write({"BITOP", "NOT", key, key});
  CHECK(time_to_load() > without + kSecond / 5);
  rig.set(Setting::auto_aof_rewrite_min_size, "4000000");
  REQUIRE(rig.log.figures().bytes < 4'000'000);
  rig.pass(20 * kSecond);
  CHECK(rig.log.figures().passes == 1);
}

TEST_CASE("AppendLog: has compressed values with their dictionaries, and tells whether its data fits",
          "[copied-as-stored][loads-compressed]") {
  testing::SimDisk disk;
  LogRig rig(disk);
  rig.serve();
  const bool was_compressed = GENERATE(false, true);
  rig.store.database()->set_compression(was_compressed, false);
  for (int i = 0; i < 100; ++i) rig.write({"SET", LogRig::key(0, i), std::string(50'000, 'v')});
  rig.set(Setting::auto_aof_rewrite_min_size, "0");
  while (rig.log.figures().passes < 2) {
    rig.write({"SET", LogRig::key(1), std::string(was_compressed ? 100 : 20'000, 'w')});
    rig.turn();
  }
  rig.set(Setting::auto_aof_rewrite_min_size, "1gb");
  rig.pass(20 * kSecond);
  REQUIRE(log_files(disk).size() == 1);
  CHECK((rig.log.figures().bytes < 1'000'000) == was_compressed);

  const bool fits = GENERATE(false, true);
  LogRig next(disk, 2);
  next.store.memory.set(fits ? 6 << 20 : 4 << 20, {engine::EvictionPolicy::noeviction, 5});
  next.survey();
  next.load();
  CHECK(next.digests() == rig.digests());
  CHECK((next.store.memory.saved_bytes() > 0) == (was_compressed || !fits));
}

TEST_CASE("AppendLog: a pass ends although records come faster than its own pace", "[log-passes]") {
  testing::SimDisk disk;
  LogRig rig(disk);
  rig.set(Setting::auto_aof_rewrite_min_size, "1000000");
  rig.serve();
  rig.pass(6 * kSecond);
  const std::string key = LogRig::key(0), element(1000, 'x');
  for (int turns = 0; rig.log.figures().passes == 0 || rig.log.figures().is_in_pass; ++turns) {
    REQUIRE(turns < 500);
    for (int i = 0; i < 50; ++i) rig.write({"RPUSH", key, element});
    rig.turn();
  }
}

void serve_until_a_pass_ends(LogRig& rig) {
  rig.serve();
  rig.write({"SET", LogRig::key(0), "1"});
  rig.pass(kSecond);
  rig.set(Setting::auto_aof_rewrite_min_size, "0");
  while (rig.log.figures().passes == 0) write_something(rig), rig.turn();
  rig.set(Setting::auto_aof_rewrite_min_size, "1gb");
  rig.run_until([&] { return !rig.log.figures().is_in_pass; });
}

TEST_CASE("AppendLog: keeps the files before a pass until every cut lies after it", "[one-cut]") {
  testing::SimDisk disk;
  LogRig rig(disk);
  serve_until_a_pass_ends(rig);
  const protocol::Cut ended_under = rig.view.cut.number();
  rig.run_until([&] { return log_files(disk).size() == 1; });
  CHECK(rig.view.cut.number() > ended_under + protocol::kCutWindow);
}

TEST_CASE("AppendLog: a pass makes up for damage before it only when every cut lies after it", "[log-loading]") {
  testing::SimDisk disk;
  LogRig rig(disk);
  serve_until_a_pass_ends(rig);
  const std::string old_file = log_files(disk).front();
  std::string bytes = disk.contents(old_file);
  bytes[bytes.size() / 4] ^= 1;
  const bool has_settled = GENERATE(false, true);
  rig.pass(has_settled ? 7 * kSecond : kSecond);
  testing::SimDisk::Files files = disk.files();
  files[old_file] = bytes;
  testing::SimDisk damaged;
  damaged.restore(files);

  const protocol::DiskCopy found = LogRig(damaged, 2).survey().at(0);
  CHECK_THAT(found.trouble, Catch::Contains("damaged at byte"));
  CHECK(found.slots.at(0).until == (has_settled ? protocol::CopyRun::kToTheEnd : found.ends_at));
}

TEST_CASE("AppendLog: a node joins a chain only when the slots are synced and its log is noted",
          "[logged-before-joining]") {
  testing::SimDisk disk;
  LogRig rig(disk);
  bool& missing = GENERATE(true, false) ? rig.disk_works : rig.notes_states;
  missing = false;
  rig.intend_empty();
  rig.pass(kSecond);
  CHECK(rig.store.chains().membership().stopped().empty());
  missing = true;
  rig.run_until([&] { return rig.is_stopped(); });
  CHECK(rig.log.report().state == LogState::counts);
}

TEST_CASE("AppendLog: a learner waits until its copy has settled", "[logged-before-joining]") {
  testing::SimDisk disk;
  LogRig rig(disk);
  rig.learn_first_slot();
  const protocol::Cut copied_under = rig.view.cut.number();
  CHECK(rig.store.chains().learner().learned().settling.size() == 1);
  rig.run_until([&] { return rig.has_learned(); });
  CHECK(rig.view.cut.number() > copied_under + protocol::kCutWindow);
}

TEST_CASE("AppendLog: a stalled disk brakes the node until the log is noted as behind", "[log-behind][log-brakes]") {
  testing::SimDisk disk;
  LogRig rig(disk);
  rig.serve();
  rig.disk_works = rig.notes_states = false;
  rig.pass(AppendLog::kSyncPatience - 100 * kMicrosPerMilli);
  CHECK_FALSE(rig.log.brakes());
  rig.pass(kSecond + 200 * kMicrosPerMilli);
  CHECK(rig.log.report().state == LogState::behind);
  CHECK(rig.log.brakes());
  rig.notes_states = true;
  rig.pass(20 * kMicrosPerMilli);
  CHECK_FALSE(rig.log.brakes());
  rig.write({"SET", LogRig::key(0), "1"});
  rig.disk_works = true;
  rig.run_until(LogState::counts);
  CHECK(log_files(disk).size() == 1);  // nothing was dropped
  CHECK(digests_after_power_cut(disk) == rig.digests());
}

TEST_CASE("AppendLog: what waits for the disk is limited, and the log is then written anew", "[log-behind]") {
  constexpr uint64_t kLimit = 400'000;
  testing::SimDisk disk;
  LogRig rig(disk);
  rig.log.set_waiting_bytes_max(kLimit);
  rig.serve();
  rig.disk_works = false;
  const std::string text(10'000, 'x');
  for (int i = 0; i < 100; ++i) {
    rig.write({"SET", LogRig::key(0, i % 7), concat(text, i)});
    rig.turn();
    REQUIRE(rig.log.figures().unsynced_bytes < kLimit + 2 * text.size());
    if (i == 20) CHECK(rig.log.brakes());
  }
  CHECK(rig.log.report().state == LogState::behind);
  rig.disk_works = true;
  rig.run_until(LogState::counts);
  CHECK(digests_after_power_cut(disk) == rig.digests());
}

TEST_CASE("AppendLog: the records of a learned slot do not cost a chain its last log", "[served-slots-first]") {
  constexpr Slot kLearned = LogRig::kLastSlot + 1;
  testing::SimDisk disk;
  LogRig rig(disk);
  rig.log.set_waiting_bytes_max(400'000);
  rig.serve();
  rig.write({"SET", LogRig::key(0), "served"});
  rig.map.ranges.back().goal = {rig.view.self};
  rig.apply_map();
  const auto receive = [&](protocol::FrameType type, const auto& message) {
    REQUIRE(rig.store.chains().on_frame(LogRig::kPeer, type, encode(message)).ok());
  };
  receive(protocol::FrameType::copy_part, protocol::CopyPart{kLearned, 1, 1});
  receive(protocol::FrameType::copy_end, protocol::CopyEnd{kLearned, 1, 1, 1, {}});
  rig.run_until([&] { return rig.has_learned(); });

  rig.disk_works = false;
  std::string reply;
  const std::string ops = rig.execute(kLearned, {"SET", "learned", std::string(10'000, 'x')}, reply);
  protocol::Record record;
  record.slot = kLearned;
  record.epoch = 1;
  record.ops = ops;
  for (record.sequence = 1; record.sequence <= 100; ++record.sequence, rig.turn())
    receive(protocol::FrameType::records, protocol::Records{{record}, 0});
  REQUIRE(rig.store.chains().applied(kLearned) == 100);
  CHECK(rig.log.figures().times_behind == 0);
  CHECK_FALSE(rig.has_learned());

  rig.disk_works = true;
  rig.run_until([&] { return rig.has_learned(); });
  CHECK(rig.log.figures().times_behind == 0);
  CHECK(digests_after_power_cut(disk) == rig.digests());
}

TEST_CASE("AppendLog: it brakes within the turn in which too much is written", "[log-brakes]") {
  testing::SimDisk disk;
  LogRig rig(disk);
  rig.log.set_waiting_bytes_max(2'000'000);
  rig.serve();
  rig.disk_works = false;
  const std::string text(100'000, 'x');
  for (int i = 0; i < 8; ++i) rig.write({"SET", LogRig::key(0, i), text});
  CHECK(rig.log.brakes());
}

TEST_CASE("AppendLog: a pass does not add its copies to a large record that waits for the disk", "[log-brakes]") {
  testing::SimDisk disk;
  LogRig rig(disk);
  rig.log.set_waiting_bytes_max(1'000'000);
  rig.serve();
  for (int i = 0; i < 300; ++i, rig.turn()) rig.write({"SET", LogRig::key(0, i), std::string(10'000, 'x')});
  rig.set(Setting::auto_aof_rewrite_min_size, "0");
  rig.run_until([&] { return rig.log.figures().is_in_pass; });
  rig.disk_works = false;
  rig.write({"SET", LogRig::key(1), std::string(3'000'000, 'x')});
  rig.pass(kSecond / 2);
  CHECK(rig.log.brakes());
  rig.disk_works = true;
  rig.run_until([&] { return !rig.log.figures().is_in_pass; });
  CHECK(rig.log.figures().times_behind == 0);
  CHECK(digests_after_power_cut(disk) == rig.digests());
}

TEST_CASE("AppendLog: after a failed sync it writes nothing more until that is noted", "[log-behind]") {
  testing::SimDisk disk;
  LogRig rig(disk);
  rig.serve();
  rig.notes_states = false;
  disk.fail_sync_after(0);
  rig.pass(10 * kSecond);
  CHECK(rig.log.report().state == LogState::behind);
  CHECK(log_files(disk).size() == 1);
  rig.write({"SET", LogRig::key(0), "1"});
  rig.notes_states = true;
  rig.run_until(LogState::behind);
  rig.run_until(LogState::counts);
  rig.pass(kSecond);
  CHECK(log_files(disk).size() == 1);
  CHECK(digests_after_power_cut(disk) == rig.digests());
}

TEST_CASE("AppendLog: is switched off only when that is noted, and on without holding anybody up", "[log-behind]") {
  testing::SimDisk disk;
  LogRig rig(disk);
  rig.serve();
  rig.notes_states = false;
  rig.set(Setting::appendonly, "no");
  rig.write({"SET", LogRig::key(0), "1"});
  rig.pass(kSecond);
  CHECK(digests_after_power_cut(disk) == rig.digests());
  rig.notes_states = true;
  rig.run_until([&] { return log_files(disk).empty(); });
  rig.write({"SET", LogRig::key(1), "2"});
  rig.set(Setting::appendonly, "yes");
  rig.run_until(LogState::starting);
  rig.run_until(LogState::counts);
  CHECK(digests_after_power_cut(disk) == rig.digests());
}

TEST_CASE("AppendLog: without a lease it writes one more mark, and its time stands still", "[one-cut]") {
  testing::SimDisk disk;
  LogRig rig(disk);
  rig.serve();
  rig.write({"SET", LogRig::key(0), "1"});
  const protocol::Cut before = rig.view.cut.number();
  const Millis ended_at = rig.view.key_time();
  rig.view.lease.give_up();
  rig.pass(10 * kSecond);
  disk.crash_keeping(0);
  LogRig next(disk, 2);
  const protocol::DiskCopy found = next.survey().at(0);
  CHECK(found.last_mark == before + 1);
  CHECK(found.ends_at == ended_at);
}

TEST_CASE("CutClock: rises once a second when the time of keys goes back, and follows higher numbers", "[one-cut]") {
  CutClock clock;
  CHECK(clock.tick(50'000, 0));
  CHECK_FALSE(clock.tick(10'000, kSecond - 1));
  CHECK(clock.tick(10'000, kSecond));
  CHECK(clock.number() == 51);
  CHECK_FALSE(clock.hear(51, kSecond));
  CHECK(clock.hear(60, kSecond));
  CHECK_FALSE(clock.hear(protocol::kNoCut, kSecond));
  CHECK(clock.number() == 60);
}

}  // namespace
}  // namespace chainring::node::test
