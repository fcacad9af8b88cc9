#include "tests/sim/backups/following.h"

#include <algorithm>

#include "node/node.h"
#include "tests/engine/translation/described_keys.h"

namespace chainring::sim {
namespace {

constexpr Micros kCutsWatchedEvery = 5 * kMicrosPerMilli;
// The checker of linearizability is slow with many long reads. Later states only have to be whole.
constexpr size_t kStatesAsReadsMax = 24;

}  // namespace

protocol::Cut cut_number_of(const node::Node& node) {
  const protocol::Cut number = node.store().chains().stream().date_now(false).cut;
  return number == protocol::kNoCut ? 0 : number;
}

std::string difference_from_cluster(RestoredBackup* data, const Hosts& hosts) {
  if (data == nullptr) return "it has no snapshot";
  size_t slots = 0;
  std::map<RestoredBackup::Name, Millis> others = data->keys();
  for (const HostId host : hosts.nodes()) {
    const node::Node* const node = hosts.node(host);
    for (Slot slot = 0; node != nullptr && slot < kSlotCount; ++slot) {
      if (!node->store().chains().heads(slot, 0)) continue;
      ++slots;
      auto& database = const_cast<engine::Database&>(*node->store().database());  // finding a key changes nothing
      for (uint8_t db = 0; db < engine::kDatabaseCount; ++db) {
        for (const std::string_view key : database.keys_in(slot, db, SIZE_MAX)) {
          const std::string ours = engine::describe_key(database, db, key, {}, slot);
          const std::string theirs = engine::describe_key(data->database(), db, key, {});
          if (ours != theirs) return concat(key, " is ", theirs.substr(0, 1000), " instead of ", ours.substr(0, 1000));
          others.erase({db, std::string(key)});
        }
      }
    }
  }
  if (slots != kSlotCount) return "some slots have no head";
  return others.empty() ? "" : concat("only it has ", others.begin()->first.second);
}

Following::Following(World& world, const Hosts& hosts, BackupHistory& history)
    : world_(world),
      hosts_(hosts),
      history_(history),
      follower_(FollowerClient::add_to(world, hosts, world.random().percent(75))) {
  follower_.on_state = [this](protocol::Cut cut) { judge(cut); };
  step();
}

void Following::step() {
  protocol::Cut highest = before_.empty() ? 0 : before_.rbegin()->first;
  Millis key_time = INT64_MAX;
  for (const HostId host : hosts_.nodes()) {
    const node::Node* const node = hosts_.node(host);
    if (node == nullptr || node->store().database() == nullptr) continue;
    highest = std::max(highest, cut_number_of(*node));
    if (node->lease().length() == 0) continue;  // only a lease tells a node the time of keys
    key_time = std::min(key_time, node->lease().wall(world_.local_now(host).mono));
  }
  before_[highest] = {world_.now(), key_time == INT64_MAX ? 0 : key_time};
  if (world_.now() >= hangs_up_at_) {
    follower_.hang_up(world_.now() + world_.between(0, 1500));
    hangs_up_at_ = world_.now() + world_.between(3000, 12'000);
  }
  world_.at(world_.now() + kCutsWatchedEvery, [this] { step(); });
}

// The state has every write that was acknowledged while all nodes had lower numbers. A Redis does not know its cut.
void Following::judge(protocol::Cut cut) {
  const auto reached = before_.lower_bound(cut);
  const Before before = cut == 0 || reached == before_.begin() ? Before() : std::prev(reached)->second;
  history_.add_followed(*follower_.data(), before.at, world_.now(), before.key_time,
                        cut != 0 && ++states_ <= kStatesAsReadsMax);
}

}  // namespace chainring::sim
