// What a node does next with the copies in its directory, for random directories and cluster maps.
#include "node/disk/disk_steps.h"

#include "base/random.h"
#include "base/text.h"

#include <catch2/catch.hpp>

namespace chainring::node {
namespace {

// The members 1 to 4 are earlier processes of n1, 5 is the present one, and 6 and 7 are other nodes. The id of a member
// is also its incarnation.
class RandomDirectory {
 public:
  static constexpr MemberId kSelf = 5, kMembers = 7;
  static constexpr uint64_t kClusterId = uint64_t{9} << 32;
  static constexpr Slot kSlots = 4;  // the other slots are always served by n6

  explicit RandomDirectory(uint64_t seed) : random_(seed) {
    inventory.listing = Inventory::Listing::final;
    draw_map();
    for (uint64_t copies = 1 + random_.below(5); copies > 0; --copies) draw_copy();
    if (random_.percent(30)) ancestors.insert(1 + random_.below(kSelf - 1));
    if (random_.percent(20)) on_disk_.set();
    is_tight_ = random_.percent(50);
  }

  [[nodiscard]] DiskSituation situation() const {
    return {table_,    "n1",    kClusterId, kSelf, 0, false, true, is_tight_, is_tight_, DiskSituation::OwnLog::writing,
            ancestors, on_disk_};
  }

  // Returns false if there was nothing to do. Loads succeed.
  bool take(const DiskStep& step) {
    if (const auto* const survey = std::get_if<disk_step::Survey>(&step)) {
      for (const CopyName& name : survey->logs) inventory.copies.at(name).log = logs.at(name);
    } else if (const auto* const load = std::get_if<disk_step::Load>(&step)) {
      for (const auto& [slot, epoch] : load->slots) {
        on_disk_[slot] = false;
        if (epoch != 0) inventory.loaded[slot] = {epoch, load->source.id, load->cut};
      }
    } else if (std::holds_alternative<disk_step::EndSearch>(step)) {
      for (const protocol::Seal& seal : map.seals) inventory.searched.insert(seal.epoch);
    } else if (const auto* const skip = std::get_if<disk_step::Skip>(&step)) {
      on_disk_ &= ~skip->slots;
    } else if (const auto* const removal = std::get_if<disk_step::Remove>(&step)) {
      inventory.copies.erase(removal->copy);
    } else {
      return false;
    }
    return true;
  }

  // Whether a start could use the copy. This does not ask the code under test.
  [[nodiscard]] bool may_count(const CopyName& name) const {
    const protocol::TableRange& range = map.ranges.front();
    if (name.kind == CopyName::Kind::sealed) return !map.seals.empty() && map.seals[0].id == name.id;
    return std::ranges::count(range.chain, name.id) + std::ranges::count(range.next_chain, name.id) != 0;
  }

  protocol::TableMessage map;
  Inventory inventory;
  std::map<CopyName, LogFindings> logs;
  std::set<Incarnation> ancestors;

 private:
  std::vector<MemberId> draw_chain() {
    std::set<MemberId> members;
    for (uint64_t size = 1 + random_.below(3); members.size() < size;)
      members.insert(static_cast<MemberId>(random_.percent(60) ? kSelf + random_.below(3) : 1 + random_.below(4)));
    return {members.begin(), members.end()};
  }
  void draw_map() {
    map.cluster_id = kClusterId;
    map.version = map.generation = 1;
    map.copies = 1 + static_cast<uint32_t>(random_.below(2));
    for (MemberId id = 1; id <= kMembers; ++id) {
      const auto state = id < kSelf ? protocol::MemberState::gone : protocol::MemberState::up;
      map.members.push_back({id, concat('n', id <= kSelf ? 1 : id), id, "127.0.0.1", 7400, "", "", 100, state});
      map.logs.push_back({id, 1, random_.percent(80) ? protocol::LogState::counts : protocol::LogState::behind});
    }
    map.ranges = {{0, kSlots - 1, 3, draw_chain(), 0, {}, {}}, {kSlots, kSlotCount - 1, 1, {6}, 0, {}, {}}};
    const bool is_sealed = random_.percent(40);
    if (is_sealed) map.seals = {{3, 4, kClusterId + 1, 0}};
    if (is_sealed || random_.percent(30)) {
      map.ranges[0].next_epoch = 4;
      map.ranges[0].next_chain = random_.percent(50) ? map.ranges[0].chain : draw_chain();
    }
    Result<ring::Table> table = ring::Table::from_message(map);
    REQUIRE(table.ok());
    table_ = *std::move(table);
  }
  void draw_copy() {
    CopyName name{static_cast<CopyName::Kind>(std::min<uint64_t>(random_.below(4), 2)),
                  random_.percent(90) ? "n1" : "n2", kClusterId + (random_.percent(90) ? 0 : kClusterId),
                  1 + random_.below(kSelf - 1)};
    if (name.kind == CopyName::Kind::sealed) {
      name.id = name.scope + 1 + random_.below(2);
      name.scope = 3;
    }
    Inventory::Copy& copy = inventory.copies[name];
    copy.files = {0};
    if (random_.percent(10)) copy.kept = Inventory::Kept::by_predecessor;
    if (name.kind != CopyName::Kind::log) return;
    LogFindings& log = logs[name];
    log.report = {.writer = name.id, .is_closed = random_.percent(30), .slots = {{0, kSlots - 1}}};
    log.rules = table_.stored_rules();
    for (Slot slot = 0; slot < kSlots; ++slot) log.unbroken[slot] = log.continuable[slot] = true;
    if (name.id > 1 && random_.percent(40)) log.ancestors.insert(name.id - 1);
  }

  SeededRandom random_;
  ring::Table table_;
  std::bitset<kSlotCount> on_disk_;
  bool is_tight_ = false;
};

}  // namespace

TEST_CASE("next_step: ends, and never removes a copy that may count or that such a log refers to",
          "[old-logs-stay][log-inherits]") {
  size_t removals = 0, loads = 0;
  for (uint64_t seed = 1; seed <= 1000; ++seed) {
    INFO(seed);
    RandomDirectory f(seed);
    const auto is_own = [](const CopyName& name) {
      return name.node == "n1" && name.is_of_cluster(RandomDirectory::kClusterId);
    };
    std::set<Incarnation> needed = f.ancestors;
    for (const auto& [name, log] : f.logs) {
      if (is_own(name) && f.may_count(name)) needed.insert(log.ancestors.begin(), log.ancestors.end());
    }
    for (int steps = 0;; ++steps) {
      REQUIRE(steps < 20);
      const DiskStep step = next_step(f.inventory, f.situation());
      if (const auto* const removal = std::get_if<disk_step::Remove>(&step)) {
        const CopyName& name = removal->copy;
        REQUIRE((is_own(name) && !f.may_count(name)));
        REQUIRE((name.kind != CopyName::Kind::log || !needed.contains(name.id)));
        ++removals;
      } else if (const auto* const load = std::get_if<disk_step::Load>(&step)) {
        REQUIRE(is_own(load->source));
        REQUIRE((load->purpose == disk_step::Load::Purpose::catch_up || f.may_count(load->source)));
        REQUIRE(goes_on(*load, f.inventory, f.situation()));
        ++loads;
      }
      if (!f.take(step)) break;
    }
  }
  CHECK(removals > 100);
  CHECK(loads > 20);
}

}  // namespace chainring::node
