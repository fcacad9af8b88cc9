// A transaction over two slots, and the death of each process that it passes after each of its turns: so after each
// single message of the protocol.
#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/text.h"
#include "tests/sim/scene.h"

#include <catch2/catch.hpp>

namespace chainring::sim {
namespace {

constexpr int kTurnsMost = 100;  // of the victim, from the call on: in some of them it does other things
const std::vector<std::string> kLists = {"one", "other"};

class DeathScene {
 public:
  DeathScene() {
    wait([this] { return is_whole(); });
    world_.after_turn = [this](HostId host) {
      if (host == victim_ && --turns_left_ == 0) world_.at(world_.now(), [this] { world_.kill(*victim_); });
    };
  }

  std::optional<protocol::ReplyValue> ask(size_t router, const std::vector<Command>& commands) {
    return scene_.ask(router, commands);
  }
  // Whether the victim lives until nothing is left of the transaction.
  [[nodiscard]] bool victim_outlives_it() {
    const auto is_over = [this](HostId host) {
      const node::Node* const node = hosts_.node(host);
      return node == nullptr || node->store().prepared.decisions().empty();
    };
    wait([&] {
      return !world_.running(*victim_) || std::all_of(hosts_.nodes().begin(), hosts_.nodes().end(), is_over);
    });
    return world_.running(*victim_);
  }
  // The host dies after so many of its turns.
  void let_die(HostId host, int turns) {
    victim_ = host;
    turns_left_ = turns;
  }
  void bring_back() {
    const HostId victim = *std::exchange(victim_, std::nullopt);
    if (!world_.running(victim)) world_.start(victim);
    wait([this] { return is_whole(); });
  }

  // What the one sends to the other stalls, until they are joined again.
  void cut(HostId from, HostId to, bool cut) { world_.cut(from, to, cut); }
  void pass(Micros time) { world_.run_until(world_.now() + time); }
  [[nodiscard]] bool any_locks() const {
    return std::any_of(hosts_.nodes().begin(), hosts_.nodes().end(), [this](HostId host) {
      return world_.running(host) && !hosts_.node(host)->store().locks().empty();
    });
  }

  [[nodiscard]] HostId router() const { return hosts_.routers().front(); }
  [[nodiscard]] HostId leader() const {
    return *std::find_if(hosts_.coordinators().begin(), hosts_.coordinators().end(),
                         [this](HostId host) { return hosts_.coordinator(host) == hosts_.leader(); });
  }
  [[nodiscard]] HostId member(const std::string& key, size_t place) const { return scene_.member(key, place); }

 private:
  void wait(const std::function<bool()>& done) { scene_.wait(done); }
  [[nodiscard]] bool is_whole() const {
    return std::all_of(kLists.begin(), kLists.end(), [this](const std::string& list) { return scene_.is_whole(list); });
  }

  Scene scene_{{.nodes = 4, .routers = 2, .clients = 0, .node_clients = 0, .spanning_clients = 0, .repair_after = 600}};
  World& world_ = scene_.world();
  const Hosts& hosts_ = scene_.hosts();
  std::optional<HostId> victim_;
  int turns_left_ = 0;
};

std::vector<Command> transaction(const std::string& value, bool script, const std::string& second = kLists[1]) {
  if (!script) return {{"MULTI"}, {"RPUSH", kLists[0], value}, {"RPUSH", second, value}, {"EXEC"}};
  return {{"EVAL", "redis.call('rpush', KEYS[1], ARGV[1]) return redis.call('rpush', KEYS[2], ARGV[1])", "2", kLists[0],
           kLists[1], value}};
}

int64_t count(const protocol::ReplyValue& list, const std::string& value) {
  return std::count_if(list.items.begin(), list.items.end(),
                       [&](const protocol::ReplyValue& item) { return item.text == value; });
}

}  // namespace

TEST_CASE("Cluster: whoever dies after whatever message, a transaction over slots is whole or not there",
          "[vote-under-lease][pinned-keys]") {
  DeathScene scene;
  const bool script = GENERATE(false, true);
  const std::string victim = GENERATE("router", "home", "part", "tail of home", "tail of part");
  bool outlived = false;
  for (int turns = 1; turns <= kTurnsMost && !outlived; ++turns) {
    const std::string value = concat(turns);
    INFO(victim << (script ? ", a script" : "") << ", after turn " << turns);
    const bool router_dies = victim == "router";
    scene.let_die(router_dies
                      ? scene.router()
                      : scene.member(kLists[victim.ends_with("part") ? 1 : 0], victim.starts_with("tail") ? 2 : 0),
                  turns);
    const auto reply = scene.ask(0, transaction(value, script));
    if (reply) CHECK(reply->kind != protocol::ReplyValue::Kind::error);
    if (!router_dies) CHECK(reply.has_value());
    outlived = scene.victim_outlives_it();
    scene.bring_back();
    const auto lists =
        scene.ask(1, {{"MULTI"}, {"LRANGE", kLists[0], "0", "-1"}, {"LRANGE", kLists[1], "0", "-1"}, {"EXEC"}});
    REQUIRE(lists);
    REQUIRE(lists->items.size() == 2);
    const int64_t times = count(lists->items[0], value);
    CHECK(times == count(lists->items[1], value));
    CHECK(times <= 1);
    if (reply) CHECK(times == 1);
  }
  CHECK(outlived);
}

TEST_CASE("Cluster: whoever dies after whatever message, a transaction with a lock is whole or not there",
          "[vote-under-lease][pinned-keys]") {
  DeathScene scene;
  const std::string lock = "lock:list";
  const std::string victim = GENERATE("router", "home", "tail of home", "leader");
  bool outlived = false;
  for (int turns = 1; turns <= kTurnsMost && !outlived; ++turns) {
    const std::string value = concat(turns);
    INFO(victim << ", after turn " << turns);
    const bool router_dies = victim == "router";
    const HostId dies = router_dies          ? scene.router()
                        : victim == "leader" ? scene.leader()
                                             : scene.member(kLists[0], victim == "home" ? 0 : 2);
    scene.let_die(dies, turns);
    const auto reply = scene.ask(0, transaction(value, false, lock));
    if (reply) CHECK(reply->kind != protocol::ReplyValue::Kind::error);
    if (!router_dies) CHECK(reply.has_value());
    outlived = scene.victim_outlives_it();
    scene.bring_back();
    const auto lists =
        scene.ask(1, {{"MULTI"}, {"LRANGE", kLists[0], "0", "-1"}, {"LRANGE", lock, "0", "-1"}, {"EXEC"}});
    REQUIRE(lists);
    REQUIRE(lists->items.size() == 2);
    const int64_t times = count(lists->items[0], value);
    CHECK(times == count(lists->items[1], value));
    CHECK(times <= 1);
    if (reply) CHECK(times == 1);
  }
  CHECK(outlived);
}

// The transaction goes on at the next head of its home. What the dead one had sent to the other slot arrives when that
// has another epoch. It would lock keys for a transaction that nobody leads.
TEST_CASE("Cluster: a part of a transaction that comes late takes no locks", "[late-is-void]") {
  DeathScene scene;
  for (int turns = 1; turns <= 10; ++turns) {
    INFO("home dies after turn " << turns);
    const HostId home = scene.member(kLists[0], 0);
    std::string other = kLists[1];  // each death gives slots to other heads
    while (scene.member(other, 0) == home) other.push_back('+');
    const HostId part = scene.member(other, 0);
    scene.cut(home, part, true);
    scene.let_die(home, turns);
    const auto reply = scene.ask(0, transaction(concat(turns), false, other));
    REQUIRE(reply);
    CHECK(reply->items.size() == 2);
    REQUIRE_FALSE(scene.victim_outlives_it());
    scene.cut(home, part, false);
    scene.pass(20 * kMicrosPerMilli);  // what the next head has locked is free by then, and the other would not be
    CHECK_FALSE(scene.any_locks());
    scene.bring_back();
  }
}

}  // namespace chainring::sim
