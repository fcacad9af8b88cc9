// The episode in which some chains crash while a placement rule moves keys that are on disk [moved-keys-durable].
#include <algorithm>
#include <set>

#include "base/text.h"
#include "node/node.h"
#include "tests/sim/clients/pipeline_caller.h"
#include "tests/sim/power/power_cuts.h"

namespace chainring::sim {

class PowerCuts::KeyMove {
 public:
  explicit KeyMove(PowerCuts& cuts) : cuts_(cuts), world_(cuts.world_), hosts_(cuts.hosts_), random_(cuts.random_) {}

  void write_old_keys() {
    const size_t long_bytes = hosts_.shape().piece_bytes == 0 ? kLongBytes : 10 * hosts_.shape().piece_bytes;
    for (size_t i = 0; i < kKeys; ++i) {
      Key& key = keys_.emplace_back(Key{concat("old:", i % kTags, ":", i), concat(random_.next())});
      if (i % (kKeys / 2) == 0) key.before.append(long_bytes, '.');
      key.after = key.before;
      static_cast<void>(insist({"SET", key.name, key.before}));
    }
    cuts_.run_for(kSettledWithin + cuts_.up_to(kMicrosPerSecond));
  }

  void begin() {
    const std::string rule(hosts_.is_always_sharded() ? kRule : protocol::kHomeRule);
    const auto has_rule = [&] { return std::ranges::count(cuts_.ring()->rules(), rule) != 0; };
    const bool had_rule = has_rule();
    cuts_.order_ = {"RING", "RULES", had_rule ? "REMOVE" : "ADD", rule, "MOVE"};
    cuts_.run_until(kPatience, [&] { return cuts_.ring() != nullptr && has_rule() != had_rule; });
    cuts_.order_.clear();
    cuts_.run_until(kPatience, [this] { return table().placement().is_moving(); });
    if (!table().placement().is_moving()) cuts_.fail("the move of keys does not begin");
  }

  // These requests race with the sweeps, so fetches and transactions move some of the keys.
  void use_keys_for(Micros length) {
    const Micros until = world_.now() + length;
    for (size_t i = 0; i < kKeys / 2 && world_.now() < until; i += 2) {
      Key &key = keys_[i], &other = keys_[i + 1];
      const size_t way = random_.below(4);
      if (way == 0) {
        static_cast<void>(call({{"GET", key.name}}));
      } else if (way == 1) {
        key.after += "+";
        other.after += "+";
        static_cast<void>(call({{"MULTI"}, {"APPEND", key.name, "+"}, {"APPEND", other.name, "+"}, {"EXEC"}}));
      } else {
        key.after = way == 2 ? "" : "new";
        key.keeps_change =
            call({way == 2 ? Command{"DEL", key.name} : Command{"SET", key.name, key.after}}).has_value();
      }
    }
    if (world_.now() < until) cuts_.run_for(until - world_.now());
  }

  // Each chain is the previous chain of some keys, the new chain of others, and leads some of the transactions.
  void crash_chains() {
    std::vector<HostId> victims, survivors;
    const Slot lost = table().placement().slot_of(keys_[random_.below(kKeys)].name);
    for (const HostId node : hosts_.nodes())
      (serves(node, lost) || random_.percent(20) ? victims : survivors).push_back(node);
    for (Key& key : keys_) {
      const Slot slot = table().placement().slot_of(key.name);
      key.keeps_change &= std::ranges::any_of(survivors, [&](HostId node) { return serves(node, slot); });
    }
    cuts_.crash(victims, 1);
    if (random_.percent(30)) {  // the traces have to come back from the logs too
      cuts_.run_for(kSettledWithin);
      cuts_.crash(cuts_.servers(), 1);
    }
  }

  void wait_for_end() {
    const auto has_traces = [this](HostId node) {
      const engine::Database* const database = hosts_.node(node)->store().database();
      for (Slot slot = 0; database != nullptr && slot < kSlotCount; ++slot) {
        for (const uint8_t db : {engine::kFallbackDatabase, engine::kArrivalDatabase}) {
          if (database->slot_bytes(slot, db) != 0) return true;
        }
      }
      return false;
    };
    cuts_.wait(kPatience, "the move of keys does not end",
               [this] { return cuts_.ring() != nullptr && cuts_.ring()->rules_change().since == 0; });
    cuts_.wait(kPatience, "the move has ended, and a node keeps traces of its keys",
               [&] { return std::ranges::none_of(hosts_.nodes(), has_traces); });
  }

  // [walks-after-setback]
  void judge_walk() {
    std::set<std::string> found;
    for (const protocol::ReplyValue& name : insist({"KEYS", "old:*"}).items) found.emplace(name.text);
    for (const Key& key : keys_) {
      if (!key.after.empty() && !found.contains(key.name)) cuts_.fail(concat("KEYS misses ", key.name));
    }
  }

  // A read fetches its key. The keys that are not read have to come back by themselves.
  void judge(uint32_t percent) {
    for (Key& key : keys_) {
      if (!random_.percent(percent)) continue;
      const std::string value(insist({"GET", key.name}).text);
      if (value != key.after && value != key.before)
        cuts_.fail(concat(key.name, " was on disk before it moved, and is lost or damaged"));
      if (value != key.after && key.keeps_change)
        cuts_.fail(concat(key.name, " has its old value again, although its new slot has lost nothing"));
      key.before = key.after = value;
    }
  }

 private:
  using Command = PipelineCaller::Command;
  struct Key {
    std::string name;  // none of kMovingRules matches it
    std::string before;
    std::string after = {};     // after the client's write; empty if that was a DEL
    bool keeps_change = false;  // the write was acknowledged, and its only slot has not gone back in time
  };

  static constexpr std::string_view kRule = "old:(*):**";
  static constexpr size_t kKeys = 400, kTags = 37, kLongBytes = 300'000;
  static constexpr uint16_t kCallerPort = 9600;
  static constexpr Micros kSettledWithin = 7 * kMicrosPerSecond, kPatience = 60 * kMicrosPerSecond;

  [[nodiscard]] const ring::Table& table() const { return hosts_.node(hosts_.nodes().front())->table(); }
  [[nodiscard]] bool serves(HostId node, Slot slot) const {
    return hosts_.node(node)->store().chains().view(slot).member;
  }

  // Returns the last reply, unless that is an error. Lifetime: until the next call.
  std::optional<protocol::ReplyValue> call(const std::vector<Command>& commands) {
    const auto factory = [](Transport& transport, Random&, Log&) {
      return std::make_unique<PipelineCaller>(transport);
    };
    if (!cuts_.caller_) cuts_.caller_ = world_.add_host("caller", kCallerPort, factory, 0);
    const HostId host = *cuts_.caller_;
    if (!world_.running(host)) world_.start(host);
    auto& caller = static_cast<PipelineCaller&>(*world_.process(host));
    caller.call(hosts_.router_port(0), commands);
    world_.wake(host);
    cuts_.run_until(kPatience, [&] { return caller.reply() || caller.closed(); });
    if (!caller.reply() || caller.reply()->kind == protocol::ReplyValue::Kind::error) return std::nullopt;
    return caller.reply();
  }

  protocol::ReplyValue insist(const Command& command) {
    for (const Micros until = world_.now() + kPatience; world_.now() < until;) {
      if (auto reply = call({command})) return *std::move(reply);
    }
    cuts_.fail(concat("all hosts run, and ", command[0], " ", command[1], " keeps failing"));
  }

  PowerCuts& cuts_;
  World& world_;
  Hosts& hosts_;
  Random& random_;
  std::vector<Key> keys_;
};

void PowerCuts::moving_keys() {
  hosts_.the_operator()->move_keys(false);
  make_whole();
  KeyMove move(*this);
  move.write_old_keys();
  move.wait_for_end();  // of the operator's last move
  move.begin();
  move.use_keys_for(up_to(random_.percent(80) ? kMicrosPerSecond / 2 : 8 * kMicrosPerSecond));
  move.crash_chains();
  rollback_.is_of_all = rollback_.ends_at_moment = false;
  recover();
  move.judge_walk();
  move.judge(20);
  move.wait_for_end();
  move.judge(100);
  hosts_.the_operator()->move_keys(cluster_.notebook_.keys_move);
}

}  // namespace chainring::sim
