// The bytes of ops and of files. The previous release has to read what this one writes before an upgrade is finished.
#include "coordinator/group/identity.h"
#include "coordinator/state/state.h"
#include "engine/rdb/rdb_file.h"
#include "engine/rdb/slot_file.h"
#include "node/disk/log_format.h"
#include "node/disk/map_format.h"
#include "node/keys/slot_notes.h"
#include "protocol/slot.h"
#include "tests/engine/session.h"
#include "tests/protocol/wire/message_samples.h"
#include "tests/releases/frozen.h"
#include "tests/support/sim_disk.h"

namespace chainring {
namespace {

// All keys are in one slot. The simulator allows only these kinds of ops at a node of the older release.
constexpr std::string_view kWrites[] = {"set {k}s text",
                                        "flushdb",
                                        "set {k}s text",
                                        "flushall",
                                        "set {k}s text px 5000",
                                        "append {k}s more",
                                        "setrange {k}s 1 x",
                                        "persist {k}s",
                                        "copy {k}s {k}c",
                                        "rename {k}c {k}d",
                                        "del {k}d",
                                        "incr {k}n",
                                        "setbit {k}b 9 1",
                                        "pfadd {k}p a b",
                                        "set {k}o owner nx px 5000",
                                        "rpush {k}l a b c d",
                                        "lset {k}l 1 x",
                                        "lpop {k}l",
                                        "linsert {k}l before c y",
                                        "sadd {k}e a b c",
                                        "srem {k}e b",
                                        "sadd {k}i 1 2",
                                        "hset {k}h a 1 b 2 c 3",
                                        "hdel {k}h b",
                                        "hpexpire {k}h 5000 fields 1 a",
                                        "hincrby {k}h a 1",
                                        "hsetex {k}h px 5000 fields 1 d 4",
                                        "zadd {k}z 1 a 2 b 3 c 4 d",
                                        "zrem {k}z b",
                                        "zremrangebyrank {k}z 0 0",
                                        "zunionstore {k}u 1 {k}z",
                                        "xadd {k}x 1-1 a 1",
                                        "xadd {k}x 2-1 a 2",
                                        "xadd {k}x 3-1 a 3",
                                        "xadd {k}x 4-1 a 4",
                                        "xgroup create {k}x g 0",
                                        "xgroup create {k}x h 0",
                                        "xreadgroup group g c streams {k}x >",
                                        "xack {k}x g 1-1",
                                        "xnack {k}x g fail ids 1 3-1",
                                        "xgroup createconsumer {k}x g d",
                                        "xgroup delconsumer {k}x g d",
                                        "xgroup destroy {k}x h",
                                        "xdel {k}x 2-1",
                                        "xtrim {k}x maxlen 2",
                                        "xsetid {k}x 9-9",
                                        "swapdb 0 1"};

struct WrittenSlot : engine::Pacer {
  explicit WrittenSlot(WireVersion wire_version) : version(Release(), wire_version) {
    session.database.follow(version);
    for (const std::string_view line : kWrites) write(line);
    if (wire_version < kGrowthVersion) return;
    session.members_may_compute = true;
    for (const std::string_view line : {"setbit {k}w 40000 1", "bitop not {k}w {k}w", "del {k}w"}) write(line);
  }
  void write(std::string_view line) {
    INFO(line);
    REQUIRE_FALSE(session.Line(line).starts_with('-'));
    for (const auto& of_slot : session.ops.slots()) add_ops(of_slot.bytes, line);
  }
  void add_ops(std::string_view ops, std::string_view origin) {
    engine::for_each_op(ops, [&](const engine::Op& op, std::string_view bytes) {
      append_text(op_lines, static_cast<int>(op.code), ' ', protocol::testing::hex(bytes), ' ', origin, '\n');
    });
  }
  void pace(size_t) override {}

  const ClusterVersion version;
  const Slot slot = protocol::slot_of("k");
  engine::Session session;
  std::string op_lines;
};

template <class T>
T numbered(WireVersion version) {
  T value;
  protocol::testing::Numbering{version}(value);
  return value;
}

std::string snapshot_in(WireVersion version) {
  using namespace coordinator;
  State state;
  uint64_t index = 0;
  const auto apply = [&](const auto& entry) { REQUIRE(state.apply(++index, encode_entry(entry, version)).ok()); };
  apply(FoundWithRulesEntry{{1, 1, 2, 3, {"lock:"}, {100}, {1, {{"c1", 5, "host", 7301}}, {}}}, {"bull:(*):**"}});
  apply(RegisterEntry{"n1", 6, "host", 7401, "rack", "zone", 100});
  apply(IntentionEntry{{{0, kSlotCount - 1, {state.ring().members().last_id()}}}, true, state.ring().ranges_version()});
  apply(LockCommandEntry{10, {7, 1}, {}, 0, 0, 2, {"set", "lock:a", "me", "px", "5000"}});
  apply(ScriptsEntry{ScriptsVerb::load_script, "return 1"});
  apply(SharedEntry{SharedVerb::set, 10, {{"maxmemory", "1000"}}});
  apply(UsersEntry{{"user app on nopass ~* &* +@all"}});
  apply(QuarantineEntry{QuarantineVerb::add, 10, {1, "node n1", "get", 2, 9000}});
  apply(ExpiryHoldEntry{HoldVerb::stop, 10, 3, 4000, 5});
  apply(ReshardEntry{ReshardVerb::add, "nobody"});  // it is refused, and only the error's code is in the digest
  return state.snapshot();
}

}  // namespace

TEST_CASE("ops keep their bytes", "[releases-frozen]") {
  testing::check_frozen("ops.txt", [](WireVersion version) {
    WrittenSlot written(version);
    engine::CopyCursor cursor;
    std::string copy;
    REQUIRE(written.session.database.copy_out(written.slot, cursor, 1 << 20, copy) > 0);
    written.add_ops(copy, "in a copy of the slot");
    return written.op_lines;
  });
}

TEST_CASE("files and digests keep their bytes", "[releases-frozen][digest-without-texts]") {
  testing::check_frozen("files.txt", [](WireVersion version) {
    std::string text;
    const auto add = [&](std::string_view name, std::string_view bytes) {
      append_text(text, name, ' ', protocol::testing::hex(bytes), '\n');
    };
    add("snapshot", snapshot_in(version));

    testing::SimDisk disk;
    auto identity = numbered<coordinator::Identity>(version);
    identity.wire_version = version;
    REQUIRE(save_identity(disk, identity).ok());
    add("identity", disk.contents("identity"));
    add("raft-hard-state", encode(numbered<raft::HardState>(version)));
    add("raft-snapshot", encode(numbered<raft::Snapshot>(version)));

    node::StoredMap map{.wire_version = version};
    protocol::testing::Numbering{version}(map.serial, map.lease_us, map.token_generation, map.table, map.users,
                                          map.settings, map.scripts);
    add("map", map_file_bytes(map));
    add("log-head", encode(node::LogFileHead{
                        .format = node::kLogFormat, .name = numbered<node::LogFileName>(version), .begins_at = 9}));
    auto head = numbered<protocol::RecordHead>(version);
    head.answered_below = head.number - 1;
    std::string items;
    node::append_record_item(items, head, {{}, {}, {}, "+OK\r\n", "ops", {}}, 1);
    node::append_item(items, node::LogItemType::mark, 0, numbered<node::LogMark>(version));
    add("log-items", items);
    add("slot-summary", encode(numbered<protocol::SlotSummary>(version)));
    add("lock-note", encode(numbered<node::LockNote>(version)));

    WrittenSlot written(version);
    std::string saved;
    engine::SlotFileWriter writer(written.session.database, written, numbered<engine::SlotFileHead>(version),
                                  [&](const std::string& bytes) { saved += bytes; });
    REQUIRE(writer.add(written.slot, "state") > 0);
    writer.finish();
    add("saved-slots", saved);
    add("slot-digest", encode(written.session.database.digest(written.slot)));
    add("key-hash", encode(written.session.database.hash_of("key")));
    return text;
  });
}

}  // namespace chainring
