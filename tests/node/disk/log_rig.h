// A node's store with its append-only log, on a simulated disk. The test plays the coordinators and the event loop.
#pragma once

#include "node/disk/append_log.h"
#include "node/disk/disk_copies.h"
#include "tests/node/scene.h"
#include "tests/support/listed_log.h"
#include "tests/support/sim_disk.h"

namespace chainring::node::test {

// The process `id` of the node n1, which is also its member id. Only the first slots are ever n1's.
class LogRig final : private AnswerSink {
 public:
  static constexpr Slot kLastSlot = 3;
  static constexpr MemberId kPeer = 99;  // serves all other slots

  explicit LogRig(testing::SimDisk& on, MemberId id = 1, const ClusterVersion& version = kOwnVersion)
      : disk(on),
        background(std::make_shared<testing::SimBackgroundDisk>(on)),
        view(node_settings(), random, id, version) {
    view.identity.cluster_id = kCluster;
    view.self = id;
    predecessor = id - 1;
    store.chains().answer_by(*this);
    view.now = {kSecond, 1'700'000'000'000 + Millis{id} * 1'000'000};
    view.lease.grant({id, 0, kNever / 2, view.now.wall, 1}, view.now);
    set(Setting::appendonly, "yes");
    map.cluster_id = kCluster;
    map.hash_seed = kHashSeed;
    map.generation = map.copies = 1;
    for (MemberId member = 1; member <= id; ++member) {
      const auto state = member == id ? protocol::MemberState::up : protocol::MemberState::gone;
      map.members.push_back({member, "n1", member, "127.0.0.1", 7401, "", "", 100, state});
    }
    map.members.push_back({kPeer, "n2", kPeer, "127.0.0.1", 7402, "", "", 100, protocol::MemberState::up});
    map.ranges = {{0, kLastSlot, 1, {kPeer}, 0, {}, {}}, {kLastSlot + 1, kSlotCount - 1, 1, {kPeer}, 0, {}, {}}};
    map.logs = {{kPeer, 1, protocol::LogState::counts}};
  }

  void set(Setting setting, std::string_view value) { REQUIRE(view.settings.set(setting, value).ok()); }
  protocol::TableRange& range() { return map.ranges.front(); }
  void apply_map() {
    ++map.version;
    Result<ring::Table> table = ring::Table::from_message(map);
    REQUIRE(table.ok());
    view.table = *std::move(table);
    copies.follow_table();
    REQUIRE(store.apply_table(view.table, view.self, 1).ok());
    log.follow_table();
    log.release_records();
  }
  void intend_empty() {
    range() = {0, kLastSlot, range().epoch, {}, range().epoch + 1, {view.self}, {}};
    apply_map();
  }
  void activate() {
    range() = {0, kLastSlot, range().next_epoch, range().next_chain, 0, {}, {}};
    map.seals.clear();
    map.log_start = {};
    apply_map();
  }
  void serve() {
    intend_empty();
    run_until([&] { return is_stopped(); });
    activate();
  }
  [[nodiscard]] bool is_stopped() const {
    const std::vector<protocol::Stopped> said = store.chains().membership().stopped();
    return !said.empty() && said[0].runs[0].applied.size() == kLastSlot + 1u;
  }

  // The peer sends an empty copy of slot 0.
  void learn_first_slot() {
    range().goal = {view.self};
    apply_map();
    run_until(protocol::LogState::counts);
    REQUIRE(store.chains().on_frame(kPeer, protocol::FrameType::copy_part, encode(protocol::CopyPart{0, 1, 1})).ok());
    REQUIRE(
        store.chains().on_frame(kPeer, protocol::FrameType::copy_end, encode(protocol::CopyEnd{0, 1, 1, 1, {}})).ok());
  }
  [[nodiscard]] bool has_learned() const { return !store.chains().learner().learned().runs.empty(); }

  // One turn, 10 ms after the last one.
  void turn() {
    view.now.mono += 10 * kMicrosPerMilli;
    if (short_lease != 0) view.lease.grant({view.self, view.now.mono, short_lease, view.key_time(), 1}, view.now);
    if (log.needs_marks() && view.cut.tick(view.key_time(), view.now.mono)) log.write_mark();
    if (log.holds_records()) log.release_records();
    budget.measure();
    log.copy();
    copies.work();
    log.work();
    if (disk_works) background->run();
    if (!notes_states || log_status_of(map.logs, view.self).change == log.report().change) return;
    std::erase_if(map.logs, [&](const protocol::LogStatus& one) { return one.member == view.self; });
    map.logs.push_back({view.self, log.report().change, log.report().state});
    apply_map();
  }
  void pass(Micros time) {
    for (const Micros until = view.now.mono + time; view.now.mono < until;) turn();
  }
  void run_until(const std::function<bool()>& holds) {
    for (int turns = 0; !holds(); ++turns) {
      if (turns == 6000) FAIL("the condition does not hold after a minute");
      turn();
    }
  }
  void run_until(protocol::LogState state) {
    run_until([&] { return log_status_of(map.logs, view.self).state == state; });
  }

  // A key of this slot.
  static std::string key(Slot slot, int number = 0) {
    static constexpr std::array<std::string_view, 4> kTags = {"{06S}", "{Qi}", "{5L5}", "{4Iu}"};
    REQUIRE(protocol::slot_of(kTags.at(slot)) == slot);
    return concat(kTags.at(slot), number);
  }
  // Executes a write of the router, as the head.
  void write(const std::vector<std::string_view>& args) {
    const Slot slot = protocol::slot_of(args.at(args[0] == "BITOP" ? 2 : 1));
    std::string reply;
    const std::string ops = execute(slot, args, reply);
    if (!ops.empty()) append(slot, ops, reply);
  }
  // Changes the database without a record, and returns the ops.
  std::string execute(Slot slot, const std::vector<std::string_view>& args, std::string& reply) {
    engine::ExecContext context;
    context.now = view.key_time();
    context.random = &random;
    context.slot = slot;
    context.members_may_compute = true;
    protocol::ReplyWriter writer(reply, protocol::RespVersion::resp2);
    engine::Ops ops;
    store.database()->execute(*protocol::find_command(args), args, context, writer, ops);
    return ops.empty() ? std::string() : std::string(ops.slots()[0].bytes);
  }
  void append(Slot slot, std::string_view ops, std::string_view reply) {
    const uint64_t number = store.chains().applied(slot) + 1;
    store.chains().append({slot, kRouter, number, number, 0, 0, view.key_time(), {}, reply, ops});
  }
  [[nodiscard]] std::vector<uint64_t> digests() const {
    std::vector<uint64_t> all;
    for (Slot slot = 0; slot <= kLastSlot; ++slot) all.push_back(store.database()->digest(slot));
    return all;
  }

  // ---- as a later process

  [[nodiscard]] protocol::DiskReport report() const {
    protocol::DiskReport report;
    copies.add_to(report);
    return report;
  }
  // Seals the slots of the process before this one, and returns what this one finds.
  std::vector<protocol::DiskCopy> survey() {
    range() = {0, kLastSlot, 10, {predecessor}, 11, {predecessor}, {}};
    map.seals = {{10, 11, 1, 0}};
    apply_map();
    copies.set_wanted(true);
    run_until([&] { return report().has_surveyed && !report().loading; });
    return report().copies;
  }
  void load(protocol::Cut cut = protocol::kNoCut) {
    map.log_start = {.id = map.version + 1, .sources = {{0, kLastSlot, 10, view.self, predecessor, cut}}};
    apply_map();
    run_until([&] { return report().loaded_for == map.log_start.id; });
  }

  void serve_loaded() {
    range().next_epoch = 12;
    range().next_chain = {view.self};
    apply_map();
    run_until([&] { return is_stopped(); });
    activate();
  }

  testing::SimDisk& disk;
  std::shared_ptr<testing::SimBackgroundDisk> background;
  SeededRandom random{7};
  ListedLog lines;
  NodeView view;
  Store store{random};
  DiskBudget budget{view, store, background.get()};
  AppendLog log{view, store, budget, lines, background};
  RecentRecords recent{view, store.chains().backlog(), log, background.get()};
  DiskCopies copies{view, store, budget, log, recent, lines, background.get()};
  protocol::TableMessage map;
  MemberId predecessor = kNoMember;
  Micros short_lease = 0;  // it is renewed in each turn; 0: the first lease never ends
  bool disk_works = true;
  bool notes_states = true;  // the coordinators commit what the log reports

 private:
  bool answer_for(MemberId, const WriteAnswer&) override { return true; }
  void answer_as_head(const WriteAnswer&, bool) override {}
};

inline std::vector<std::string> log_files(const testing::SimDisk& disk) {
  std::vector<std::string> names = *disk.list();
  std::erase_if(names, [](const std::string& name) { return !LogFileName::parse(name); });
  std::ranges::sort(names, {}, [](const std::string& name) { return LogFileName::parse(name)->number; });
  return names;
}

}  // namespace chainring::node::test
