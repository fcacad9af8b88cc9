// Transactions that commit together in a whole cluster: how many network delays they take, and that no member of a
// group notices the others.
#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/text.h"
#include "tests/sim/scene.h"

#include <catch2/catch.hpp>

namespace chainring::sim {
namespace {

using Commands = std::vector<Command>;

// A client that keeps its connection. It sends the next commands as soon as it has all replies to the last ones.
class GroupCaller final : public Process {
 public:
  GroupCaller(Transport& transport, uint16_t port) : transport_(transport), port_(port) {}

  std::function<Commands()> next;
  size_t times = 0;                  // that it will still call next()
  std::vector<std::string> replies;  // in RESP
  [[nodiscard]] bool is_done() const { return times == 0 && awaited_ == 0; }

  Status start(Now) override {
    conn_ = transport_.connect({"127.0.0.1", port_});
    return {};
  }
  void turn(Now, std::span<const NetEvent> events) override {
    is_up_ = is_up_ || !events.empty();
    for (std::string_view input = transport_.input(conn_); const auto reply = protocol::take_reply(input);) {
      replies.emplace_back(*reply);
      --awaited_;
      transport_.consume(conn_, reply->size());
      input = transport_.input(conn_);
    }
    if (!is_up_ || awaited_ > 0 || times == 0) return;
    --times;
    for (const Command& command : next()) {
      protocol::append_request(*transport_.output(conn_),
                               std::vector<std::string_view>(command.begin(), command.end()));
      ++awaited_;
    }
  }
  [[nodiscard]] Micros next_wake() const override { return kNever; }
  void request_stop(Now) override {}
  [[nodiscard]] bool finished() const override { return false; }
  [[nodiscard]] Status outcome() const override { return {}; }

 private:
  Transport& transport_;
  const uint16_t port_;
  ConnId conn_ = kNoConn;
  bool is_up_ = false;
  size_t awaited_ = 0;
};

Commands in_multi(Commands commands) {
  commands.insert(commands.begin(), {"MULTI"});
  commands.push_back({"EXEC"});
  return commands;
}

Commands in_a_row(const std::vector<Commands>& parts) {
  Commands all;
  for (const Commands& part : parts) all.insert(all.end(), part.begin(), part.end());
  return all;
}

// All servers are one delay apart. Each client is beside its router.
class GroupScene : public Scene {
 public:
  static constexpr Micros kDelay = 5 * kMicrosPerMilli;

  explicit GroupScene(size_t clients, size_t nodes = 3, size_t routers = 2)
      : Scene({.nodes = nodes, .founders = nodes, .routers = routers, .has_peer_secret = true}) {
    wait([this] { return is_whole("tag"); });
    Command links_all = {"MSET"};
    for (int key = 0; key < 40; ++key) links_all.insert(links_all.end(), {concat("link:", key), "x"});
    for (size_t client = 0; client < clients; ++client) {
      const uint16_t port = world().port(hosts().routers()[client % routers]);
      const auto make = [port](Transport& transport, Random&, Log&) {
        return std::make_unique<GroupCaller>(transport, port);
      };
      callers_.push_back(world().add_host(concat("member", client), static_cast<uint16_t>(9000 + client), make, 0));
      world().start(callers_.back());
      REQUIRE(say(client, {links_all}) == "+OK\r\n");
    }
    world().faults() = {.delay_least = 1, .delay_most = 1};
    world().extra_delay = [first = callers_.front()](HostId from, HostId to, size_t) {
      return std::max(from, to) < first ? kDelay : 0;
    };
  }

  GroupCaller& caller(size_t client) { return static_cast<GroupCaller&>(*world().process(callers_.at(client))); }
  void repeat(size_t client, size_t times, std::function<Commands()> next) {
    caller(client).replies.clear();
    caller(client).next = std::move(next);
    caller(client).times = times;
    world().wake(callers_[client]);
  }
  // What is sent later arrives later.
  void send(size_t client, const Commands& commands) {
    repeat(client, 1, [commands] { return commands; });
    world().run_until(world().now() + kDelay / 10);
  }
  std::string last_reply(size_t client) {
    wait([&] { return caller(client).is_done(); });
    return caller(client).replies.back();
  }
  std::string say(size_t client, const Commands& commands) {
    send(client, commands);
    return last_reply(client);
  }
  std::string fresh() { return concat("entry:", ++keys_); }
  // A key whose head is not that of "tag".
  std::string far_key() {
    std::string key = fresh();
    while (chain(key).front() == chain("tag").front()) key = fresh();
    return key;
  }
  Commands tagged() { return in_multi({{"INCR", "tag"}, {"INCR", far_key()}}); }

  // The delays that pass in the whole cluster for each repetition. The routers first learn which keys are shared.
  double delays_for_each(size_t clients, const std::function<Commands()>& next) {
    constexpr size_t kTimes = 10;
    Micros began = 0;
    for (const size_t times : {size_t{2}, kTimes}) {
      began = world().now();
      for (size_t client = 0; client < clients; ++client) repeat(client, times, next);
      for (size_t client = 0; client < clients; ++client) {
        last_reply(client);
        for (const std::string& reply : caller(client).replies) REQUIRE_THAT(reply, !Catch::StartsWith("-"));
      }
    }
    return static_cast<double>(world().now() - began) / static_cast<double>(kDelay * clients * kTimes);
  }

 private:
  std::vector<HostId> callers_;
  size_t keys_ = 0;
};

std::string tagged_reply(int count) { return concat("*2\r\n:", count, "\r\n:1\r\n"); }

}  // namespace

TEST_CASE("Groups: transactions that share a key take less than a delay each", "[group-commit][leader-at-shared-key]") {
  const auto [nodes, routers] = GENERATE(table<size_t, size_t>({{3, 1}, {6, 8}}));
  CAPTURE(nodes, routers);
  GroupScene scene(32, nodes, routers);
  const auto entry = [&] { return in_multi({{"SET", scene.fresh(), "1"}, {"SADD", "posts", scene.fresh()}}); };
  CHECK(scene.delays_for_each(1, entry) < 10.5);
  CHECK(scene.delays_for_each(32, entry) < 1);
  const std::string other = scene.far_key();
  CHECK(scene.delays_for_each(32, [&] { return in_multi({{"INCR", "tag"}, {"INCR", other}}); }) < 1);
  CHECK(scene.say(0, {{"MGET", "tag", other}}) == "*2\r\n$3\r\n384\r\n$3\r\n384\r\n");
  CHECK(scene.delays_for_each(32, [&] { return Commands{{"MSET", scene.fresh(), "1", "latest", "1"}}; }) < 1);
  const std::string script = "redis.call('set', KEYS[1], 1) return redis.call('incr', KEYS[2])";
  CHECK(scene.delays_for_each(32, [&] { return Commands{{"EVAL", script, "2", scene.fresh(), "count"}}; }) < 1);
}

TEST_CASE("Groups: ordinary writes to a shared key run together between two groups", "[key-queue]") {
  GroupScene scene(32, 3, 1);
  const std::string other = scene.far_key();
  const std::string written = GENERATE(true, false) ? "tag" : other;
  CHECK(scene.delays_for_each(
            32, [&] { return in_a_row({in_multi({{"INCR", "tag"}, {"INCR", other}}), {{"INCR", written}}}); }) < 1.5);
}

TEST_CASE("Groups: the transactions of one connection commit together, in their order", "[transaction-order]") {
  GroupScene scene(1, GENERATE(size_t{3}, size_t{6}));
  const auto thirty = [&] {
    std::vector<Commands> parts;
    for (int count = 0; count < 30; ++count) {
      const std::string key = scene.fresh();
      parts.push_back(in_multi({{"INCR", key}, {"SADD", scene.fresh(), "1"}}));
      parts.push_back({{"INCR", key}});
    }
    return in_a_row(parts);
  };
  CHECK(scene.delays_for_each(1, thirty) < 20);
  CHECK(std::ranges::count(scene.caller(0).replies, ":2\r\n") == 300);
}

TEST_CASE("Groups: a pipeline that has met an unavailable slot goes on together", "[group-commit]") {
  GroupScene scene(1, 4);
  // The leader's own chain must not change, because it would then send all requests back.
  const auto own_chain = scene.chain("tag");
  std::string far = scene.fresh();
  while (std::ranges::count(own_chain, scene.chain(far).front()) > 0) far = scene.fresh();
  scene.world().kill(scene.member(far, 0));
  scene.world().run_until(scene.world().now() + 4 * GroupScene::kDelay);
  scene.send(0, Commands(40, {"MSET", "tag", "1", far, "1"}));
  scene.wait([&] { return !scene.caller(0).replies.empty(); });
  const Micros first_reply_at = scene.world().now();
  CHECK(scene.last_reply(0) == "+OK\r\n");
  CHECK(scene.world().now() - first_reply_at < 40 * GroupScene::kDelay);
}

// In each of the next scenes, the transaction of client 0 is in flight while the others arrive. So these form a group.

TEST_CASE("Groups: each member runs once, whenever its leader dies", "[group-decision]") {
  for (Micros after = 5 * GroupScene::kDelay; after < 17 * GroupScene::kDelay; after += GroupScene::kDelay) {
    CAPTURE(after);
    GroupScene scene(5);
    for (size_t client = 0; client < 5; ++client) scene.send(client, scene.tagged());
    scene.world().run_until(scene.world().now() + after);
    scene.world().kill(scene.member("tag", 0));
    std::set<std::string> replies;
    for (size_t client = 0; client < 5; ++client) replies.insert(scene.last_reply(client));
    REQUIRE(replies == std::set{tagged_reply(1), tagged_reply(2), tagged_reply(3), tagged_reply(4), tagged_reply(5)});
    REQUIRE(scene.say(0, {{"INCR", "tag"}}) == ":6\r\n");
  }
}

TEST_CASE("Groups: a member that is refused takes no other with it", "[group-apart]") {
  GroupScene scene(4);
  REQUIRE(scene.say(0, {{"CONFIG", "SET", "maxmemory-transactions", "1mb"}}) == "+OK\r\n");
  scene.world().run_until(scene.world().now() + kMicrosPerSecond);
  const std::string greedy =
      "redis.call('incr', KEYS[1]) for i = 1, 8 do local n = redis.call('append', KEYS[2], string.rep('x', 200000)) "
      "end";
  scene.send(0, scene.tagged());
  scene.send(1, scene.tagged());
  scene.send(2, {{"EVAL", greedy, "2", "tag", scene.far_key()}});
  scene.send(3, scene.tagged());
  CHECK_THAT(scene.last_reply(2), Catch::StartsWith("-OOM"));
  CHECK(std::set{scene.last_reply(1), scene.last_reply(3)} == std::set{tagged_reply(2), tagged_reply(3)});
}

TEST_CASE("Groups: MSETs that only replace values get no OOM, and new values do", "[in-flight-is-no-data]") {
  constexpr size_t kClients = 30;
  GroupScene scene(kClients);
  REQUIRE(scene.say(0, {{"CONFIG", "SET", "maxmemory", "12mb"}}) == "+OK\r\n");
  scene.world().run_until(scene.world().now() + kMicrosPerSecond);
  const auto count_stored = [&](std::string_view prefix) {
    for (size_t client = 0; client < kClients; ++client) {
      Command mset = {"MSET"};
      for (int key = 0; key < 30; ++key)
        mset.insert(mset.end(), {concat(prefix, client, ':', key), std::string(10'000, 'x')});
      scene.repeat(client, 1, [mset] { return Commands{mset}; });
    }
    size_t stored = 0;
    for (size_t client = 0; client < kClients; ++client) stored += scene.last_reply(client) == "+OK\r\n" ? 1 : 0;
    return stored;
  };
  CHECK(count_stored("page:") == kClients);
  CHECK(count_stored("page:") == kClients);
  CHECK(count_stored("more:") < 2 * kClients / 3);
}

TEST_CASE("Groups: a slow member does not hold those before it, and is killed alone", "[group-apart]") {
  GroupScene scene(4);
  const std::string endless = "while redis.call('incr', KEYS[2]) > 0 do for i = 1, 50000 do end end";
  scene.send(0, scene.tagged());
  // When the group has broken up, its members compete for the tag. These two have the same way to it.
  const std::string far = scene.far_key();
  std::string equally_far = scene.far_key();
  while (scene.chain(equally_far).front() != scene.chain(far).front()) equally_far = scene.far_key();
  scene.send(1, in_multi({{"INCR", "tag"}, {"INCR", far}}));
  scene.send(2, {{"EVAL", endless, "2", "tag", equally_far}});
  scene.send(3, scene.tagged());
  const bool waits = GENERATE(true, false);
  scene.world().run_until(scene.world().now() + (waits ? 150 : 25) * GroupScene::kDelay);
  REQUIRE(scene.caller(1).is_done() == waits);
  CHECK(scene.say(0, {{"SCRIPT", "KILL"}}) == "+OK\r\n");
  CHECK_THAT(scene.last_reply(2), Catch::Contains("killed"));
  CHECK(scene.last_reply(1) == tagged_reply(2));
  CHECK(scene.last_reply(3) == tagged_reply(3));
}

TEST_CASE("Groups: WATCH sees the change of an earlier member, and fails no other", "[group-watch]") {
  GroupScene scene(5);
  const std::string watched = scene.far_key();
  REQUIRE(scene.say(3, {{"WATCH", watched}}) == "+OK\r\n");
  const bool has_changed_before = GENERATE(false, true);
  if (has_changed_before) REQUIRE(scene.say(0, {{"SET", watched, "0"}}) == "+OK\r\n");
  REQUIRE(scene.say(2, {{"WATCH", scene.far_key()}}) == "+OK\r\n");
  scene.send(0, scene.tagged());
  scene.send(1, in_multi({{"INCR", "tag"}, {"INCR", watched}}));
  for (const size_t client : {2, 3, 4}) scene.send(client, scene.tagged());
  CHECK(scene.last_reply(3) == "*-1\r\n");
  CHECK(std::set{scene.last_reply(1), scene.last_reply(2), scene.last_reply(4)} ==
        std::set{tagged_reply(2), tagged_reply(3), tagged_reply(4)});
}

TEST_CASE("Groups: each member has its own user, database and protocol", "[group-commit]") {
  GroupScene scene(4);
  REQUIRE(scene.say(0, {{"ACL", "SETUSER", "ann", "on", "nopass", "+@all", "~tag", "~entry:*"}}) == "+OK\r\n");
  REQUIRE(scene.say(2, {{"AUTH", "ann", "any"}}) == "+OK\r\n");
  REQUIRE(scene.say(3, {{"HELLO", "3"}, {"SELECT", "5"}}) == "+OK\r\n");
  scene.send(0, scene.tagged());
  const std::string script = "return {redis.call('incr', 'secret'), redis.call('get', KEYS[2])}";
  for (const size_t client : {1, 2, 3}) scene.send(client, {{"EVAL", script, "2", "tag", scene.far_key()}});
  CHECK(scene.last_reply(1) == "*2\r\n:1\r\n$-1\r\n");
  CHECK_THAT(scene.last_reply(2), Catch::StartsWith("-") && Catch::Contains("key"));
  CHECK(scene.last_reply(3) == "*2\r\n:1\r\n_\r\n");
}

TEST_CASE("Groups: steps name the request of their own member, and a group has a limit", "[crash-once][group-commit]") {
  constexpr size_t kClients = 300;
  GroupScene scene(kClients);
  const HostId leader = scene.member("tag", 0);
  std::map<protocol::TransactionId, std::set<uint64_t>> requests;
  scene.world().on_send = [&](HostId from, HostId, std::string_view bytes) {
    for (protocol::Frame frame; from == leader && protocol::parse_frame(bytes, frame) == protocol::FrameState::ready;
         bytes.remove_prefix(frame.size)) {
      protocol::Steps head;
      std::string_view steps;
      if (frame.type == protocol::FrameType::steps && frame.split(head, steps) && !head.request.command.empty())
        requests[head.id].insert(head.request.hash);
    }
  };
  scene.send(0, scene.tagged());
  for (size_t client = 1; client < kClients; ++client) scene.repeat(client, 1, [&] { return scene.tagged(); });
  for (size_t client = 0; client < kClients; ++client) scene.last_reply(client);
  scene.world().on_send = nullptr;
  size_t named = 0;
  size_t largest = 0;
  for (const auto& [attempt, members] : requests) {
    named += members.size();
    largest = std::max(largest, members.size());
  }
  CHECK(named == kClients);
  CHECK(largest == node::GroupQueues::kMembersMax);
}

TEST_CASE("Groups: racing MSETs leave no mixture, and one beyond the memory of transactions works",
          "[split-commands]") {
  GroupScene scene(2);
  const std::string other = scene.far_key();
  const HostId heads[] = {scene.member("tag", 0), scene.member(other, 0)};
  scene.world().extra_delay = [&](HostId from, HostId to, size_t) {
    const auto& routers = scene.hosts().routers();
    return (from == routers[0] && to == heads[0]) || (from == routers[1] && to == heads[1]) ? GroupScene::kDelay : 0;
  };
  scene.send(0, {{"MSET", "tag", "A", other, "A"}});
  REQUIRE(scene.say(1, {{"MSET", "tag", "B", other, "B"}}) == "+OK\r\n");
  REQUIRE(scene.last_reply(0) == "+OK\r\n");
  CHECK(scene.say(0, {{"GET", "tag"}}) == scene.say(0, {{"GET", other}}));

  REQUIRE(scene.say(0, {{"CONFIG", "SET", "maxmemory-transactions", "1mb"}}) == "+OK\r\n");
  scene.world().run_until(scene.world().now() + kMicrosPerSecond);
  Command large = {"MSET"};
  for (int key = 0; key < 100; ++key) large.insert(large.end(), {concat("page:", key), std::string(100'000, 'x')});
  CHECK(scene.say(0, {large, {"APPEND", "page:99", "y"}}) == ":100001\r\n");
  CHECK(scene.caller(0).replies.front() == "+OK\r\n");
}

}  // namespace chainring::sim
