// Locks in a whole group: they outlive leaders, keep their time, and are granted once [run-once, lock-time,
// token-counter, free-poll].

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "base/text.h"
#include "raft/raft.h"
#include "tests/coordinator/cluster/direct_client.h"
#include "tests/coordinator/cluster/group.h"
#include "tests/coordinator/locks/lock_fixture.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

// A link as a router has it, which sends what the test says and keeps what is answered.
class FrameClient final : public Process {
 public:
  static constexpr uint64_t kClient = 4711;  // whose requests it forwards
  static constexpr std::string_view kAddress = "10.0.0.7:50000";

  FrameClient(uint16_t to, Transport& transport, Random& random)
      : identity_{0, peer::PeerRole::router, concat("frames", random.next() % 1'000'000), random.next() | 1,
                  peer::PeerSecrets("secret")},
        link_(transport, random, {peer::PeerRole::coordinator}, {"127.0.0.1", to}) {}

  static FrameClient& connect(sim::World& world, uint16_t to) {
    static uint16_t port = 21'000;  // nobody dials it; hosts of a world have one each
    const sim::HostId host = world.add_host(
        "frames", ++port,
        [to](Transport& transport, Random& random, Log&) {
          return std::make_unique<FrameClient>(to, transport, random);
        },
        0);
    world.start(host);
    return *dynamic_cast<FrameClient*>(world.process(host));
  }
  // Makes this another link of the same process. REQUIRES: its handshake has not begun.
  void share_identity(const FrameClient& other) { identity_ = other.identity_; }
  [[nodiscard]] bool up() const { return link_.up(); }
  // Returns the id that its reply has.
  uint64_t send(std::string_view line, uint64_t number, uint32_t attempt, uint16_t flags = 0) {
    protocol::Request request;
    request.id = ++last_request_;
    request.flags = protocol::kRequestWrite | protocol::kRequestAddressed | flags;
    request.client = kClient;
    request.number = number;
    request.attempt = attempt;
    request.epoch = term;
    link_.send(protocol::FrameType::request, request, encode(kAddress) + command_of(line));
    return request.id;
  }
  // The same for LOCK ACQUIRE with WAIT.
  uint64_t wait(std::string_view line) {
    protocol::LockWait wait;
    wait.id = ++last_request_;
    wait.term = term;
    link_.send(protocol::FrameType::lock_wait, wait, command_of(line));
    return wait.id;
  }
  void leave(uint64_t id) { link_.send(protocol::FrameType::lock_leave, protocol::LockLeave{id}, {}); }
  void give_back() { link_.send(protocol::FrameType::lock_give_back, last_grant_, {}); }
  void confirm_users(uint64_t revision) {
    link_.send(protocol::FrameType::users_query, protocol::UsersQuery{.revision = revision}, {});
  }
  // As a router that has the table of this version.
  void subscribe(TableVersion has) {
    protocol::Subscribe said;
    said.incarnation = identity_.incarnation;
    said.version = has;
    link_.send(protocol::FrameType::subscribe, said, {});
  }
  [[nodiscard]] size_t tables() const { return tables_; }  // that came
  Epoch term = 0;                                          // of the leader, as its last reply said; writes name it
  // "status body", or empty.
  std::string reply(uint64_t id) { return replies_[id]; }

  [[nodiscard]] Status start(Now now) override {
    now_ = now.mono;
    link_.tick(now_, identity_);
    return {};
  }
  void turn(Now now, std::span<const NetEvent> events) override {
    now_ = now.mono;
    for (const NetEvent& event : events) {
      if (event.conn != link_.conn()) continue;
      (void)link_.on_event(event, now_, identity_);
      (void)link_.frames(now_, [&](const protocol::Frame& frame) { on_frame(frame); });
    }
    link_.tick(now_, identity_);
  }
  [[nodiscard]] Micros next_wake() const override { return now_ + kMicrosPerMilli; }
  void request_stop(Now) override {}
  [[nodiscard]] bool finished() const override { return false; }
  [[nodiscard]] Status outcome() const override { return {}; }

 private:
  static std::string command_of(std::string_view line) {
    const std::vector<std::string> owned = words(line);
    std::string command;
    protocol::append_request(command, std::vector<std::string_view>(owned.begin(), owned.end()));
    return command;
  }
  void on_frame(const protocol::Frame& frame) {
    protocol::Reply reply;
    protocol::LockWaitReply waited;
    std::string_view body;
    if (frame.type == protocol::FrameType::lock_wait_reply && protocol::split_payload(frame.payload, waited, body)) {
      term = waited.term;
      replies_[waited.id] = concat(static_cast<int>(waited.status), " ", body);
      if (const auto grant = decode<protocol::LockGiveBack>(waited.give_back)) last_grant_ = *grant;
    }
    if (frame.type == protocol::FrameType::table) ++tables_;
    if (frame.type != protocol::FrameType::reply || !protocol::split_payload(frame.payload, reply, body)) return;
    const bool has_body = reply.status == protocol::ReplyStatus::done;
    term = reply.epoch;
    replies_[reply.id] = concat(static_cast<int>(reply.status), " ", has_body ? body : std::string_view());
  }

  peer::PeerIdentity identity_;
  peer::PeerLink link_;
  Micros now_ = 0;
  uint64_t last_request_ = 0;
  size_t tables_ = 0;
  protocol::LockGiveBack last_grant_;
  std::map<uint64_t, std::string> replies_;
};

struct Locking : Group {
  explicit Locking(const Options& options = {}) : Group(options) {
    start_coordinators();
    REQUIRE(has_leader());
  }
  void kill_leader() {
    const size_t index = leader_index();
    kill(index);
    REQUIRE(has_leader());
    start(index);
  }
  FrameClient& link_to_leader() {
    FrameClient& link = FrameClient::connect(world, leader()->port());
    REQUIRE(within(kMicrosPerSecond, [&] { return link.up(); }));
    link.term = leader()->replica()->term();
    return link;
  }
  DirectClient& client_of_leader() { return DirectClient::connect(world, leader()->port()); }
  bool has_waiters(std::string_view name, size_t count) {
    const std::string part = concat("waiters\r\n:", count, "\r\n");
    return within(kMicrosPerSecond, [&] { return ask(concat("LOCK INFO ", name)).find(part) != std::string::npos; });
  }
};

uint64_t token_of(std::string_view reply) {
  protocol::ReplyValue value;
  REQUIRE(protocol::parse_reply(reply, value).state == protocol::ReplyExtent::State::ready);
  REQUIRE(value.items.size() == 2);
  return static_cast<uint64_t>(value.items[0].integer);
}

TEST_CASE("Locks in a group: the death of the leader leaves a lock held, and its time runs on") {
  Locking group;
  const uint64_t token = token_of(group.ask("LOCK ACQUIRE lock:a me TTL 4000"));
  const Micros taken = group.world.now();
  group.pass(2 * kMicrosPerSecond);  // without an entry: only heartbeats tell the others how late it is
  group.kill_leader();
  REQUIRE(group.ask("LOCK ACQUIRE lock:a you TTL 1000") == "$-1\r\n");
  REQUIRE(group.ask("LOCK TOKEN lock:a me") == concat(":", token, "\r\n"));
  REQUIRE(group.within(10 * kMicrosPerSecond, [&] { return group.ask("SET lock:a you NX PX 1000") == "+OK\r\n"; }));
  const Micros held = group.world.now() - taken;
  REQUIRE(held >= 4 * kMicrosPerSecond - 10 * kMicrosPerMilli);
  REQUIRE(held <= 4 * kMicrosPerSecond + 1500 * kMicrosPerMilli);  // only the time without a leader was not counted
}

TEST_CASE("Locks in a group: no change of leader makes a lock shorter", "[lock-time]") {
  const uint64_t seed = GENERATE(range<uint64_t>(1, 6));
  CAPTURE(seed);
  Locking group({.seed = seed});
  group.ask("SET lock:a me NX PX 3000");
  const Micros taken = group.world.now() - 50 * kMicrosPerMilli;  // when it was asked for, at the latest
  for (int i = 0; i < 4; ++i) {
    group.pass(300 * kMicrosPerMilli);
    group.kill_leader();
    const std::string reply = group.ask("PTTL lock:a");
    const Micros elapsed = group.world.now() - taken;
    CAPTURE(reply, elapsed);
    REQUIRE(std::stoll(reply.substr(1)) * kMicrosPerMilli >= 3 * kMicrosPerSecond - elapsed - 10 * kMicrosPerMilli);
  }
}

TEST_CASE("Locks in a group: a restart of everybody keeps locks, their time stood still meanwhile") {
  Locking group;
  group.ask("SET lock:a me NX PX 3000");
  group.pass(kMicrosPerSecond);
  for (size_t i = 0; i < 3; ++i) group.kill(i);
  group.pass(60 * kMicrosPerSecond);
  group.start_coordinators();
  REQUIRE(group.has_leader());
  REQUIRE(group.ask("GET lock:a") == "$2\r\nme\r\n");
  REQUIRE(group.within(5 * kMicrosPerSecond, [&] { return group.ask("EXISTS lock:a") == ":0\r\n"; }));
}

TEST_CASE("Locks in a group: after a restart of everybody a lock has the time that it had left", "[lock-time]") {
  Locking group;
  group.ask("SET lock:a me NX PX 60000");
  group.pass(55 * kMicrosPerSecond);
  const std::string before = group.ask("PTTL lock:a");
  for (size_t i = 0; i < 3; ++i) group.kill(i);
  group.pass(30 * kMicrosPerSecond);
  group.start_coordinators();
  REQUIRE(group.has_leader());
  const std::string after = group.ask("PTTL lock:a");
  CAPTURE(before, after);
  CHECK(std::stoll(after.substr(1)) <= std::stoll(before.substr(1)) + 1000);
  CHECK(std::stoll(after.substr(1)) > 4000);
}

TEST_CASE("Locks in a group: writes that are sent again run once, whoever leads", "[run-once][leader-runs]") {
  const uint64_t seed = GENERATE(range<uint64_t>(1, 9));
  CAPTURE(seed);
  Locking group({.seed = seed});
  FakeRouter& router = group.router();
  router.forget_answers = seed % 2 == 0;
  std::vector<size_t> calls;
  SeededRandom random(seed);
  for (int i = 0; i < 60; ++i) {
    // Some by a script, which the leader runs before there is an entry [leader-runs].
    calls.push_back(
        router.call(random.percent(50) ? "INCR lock:n" : "EVAL return(redis.call('incr',KEYS[1])) 1 lock:n"));
    group.pass(static_cast<Micros>(random.below(20'000)));
    if (random.percent(15)) router.send_again();
    if (i % 20 == 10) group.kill_leader();
  }
  REQUIRE(group.within(10 * kMicrosPerSecond, [&] {
    return std::all_of(calls.begin(), calls.end(), [&](size_t call) { return router.calls(call).reply.has_value(); });
  }));
  std::set<std::string> replies;
  for (const size_t call : calls) replies.insert(*router.calls(call).reply);
  REQUIRE(replies.size() == calls.size());
  REQUIRE(group.ask("GET lock:n") == "$2\r\n60\r\n");
}

TEST_CASE("Locks in a group: a release that changed nothing does not undo the grant behind it, whoever leads",
          "[client-order][run-once]") {
  const uint64_t seed = GENERATE(range<uint64_t>(1, 9));
  CAPTURE(seed);
  Locking group({.seed = seed});
  FakeRouter& router = group.router();
  router.forget_answers = seed % 2 == 0;
  struct Pair {
    size_t release, acquire;
  };
  std::vector<Pair> pairs;
  SeededRandom random(seed);
  for (int i = 0; i < 60; ++i) {
    pairs.push_back({router.call(concat("LOCK RELEASE lock:", i, " me")),
                     router.call(concat("LOCK ACQUIRE lock:", i, " me TTL 600000"))});
    group.pass(static_cast<Micros>(random.below(20'000)));
    if (random.percent(30)) router.send_again();
    if (i % 20 == 10) group.kill_leader();
  }
  REQUIRE(group.within(10 * kMicrosPerSecond, [&] {
    return std::all_of(pairs.begin(), pairs.end(), [&](const Pair& pair) {
      return router.calls(pair.release).reply && router.calls(pair.acquire).reply;
    });
  }));
  for (size_t i = 0; i < pairs.size(); ++i) {
    CAPTURE(i);
    REQUIRE(*router.calls(pairs[i].release).reply == ":0\r\n");
    const uint64_t token = token_of(*router.calls(pairs[i].acquire).reply);
    REQUIRE(group.ask(concat("LOCK TOKEN lock:", i, " me")) == concat(":", token, "\r\n"));
  }
}

TEST_CASE("Locks in a group: a client that sends at once what changes nothing and what does gets it in its order",
          "[client-order]") {
  Locking group;
  group.ask("SET lock:a other");
  DirectClient& client = DirectClient::connect(group.world, group.coordinator(group.leader_index())->port());
  REQUIRE(client.ask(group.world, "PING") == "+PONG\r\n");
  client.send("SET lock:a me NX\r\nGET lock:a\r\nDEL lock:a\r\nSET lock:a me NX\r\nGET lock:a");
  const std::string expected = "$-1\r\n$5\r\nother\r\n:1\r\n+OK\r\n$2\r\nme\r\n";
  REQUIRE(group.within(kMicrosPerSecond, [&] { return client.received().size() >= expected.size(); }));
  REQUIRE(client.received() == expected);
}

TEST_CASE("Locks in a group: what reads all locks keeps its place among the writes of its client", "[client-order]") {
  Locking group;
  group.ask("SET lock:a other");
  DirectClient& client = group.client_of_leader();
  client.send("DBSIZE\r\nDEL lock:a\r\nDBSIZE\r\nINCR lock:b");
  const std::string expected = ":1\r\n:1\r\n:0\r\n:1\r\n";
  REQUIRE(group.within(kMicrosPerSecond, [&] { return client.received().size() >= expected.size(); }));
  REQUIRE(client.received() == expected);
}

TEST_CASE("Coordinator: what comes behind a request that was sent back does not overtake it", "[client-order]") {
  Group group({.coordinators = 3});
  group.start_coordinators();
  std::vector<FrameClient*> links;
  for (uint16_t i = 0; i < 3; ++i) links.push_back(&FrameClient::connect(group.world, static_cast<uint16_t>(7301 + i)));
  REQUIRE(group.within(kMicrosPerSecond, [&] {
    return std::all_of(links.begin(), links.end(), [](const FrameClient* link) { return link->up(); });
  }));
  REQUIRE(group.leader() == nullptr);  // nobody leads yet
  for (FrameClient* link : links) link->send("SET lock:a first", 1, 0);
  REQUIRE(group.within(kMicrosPerSecond, [&] { return links[0]->reply(1) == "2 "; }));
  REQUIRE(group.has_leader());
  FrameClient& link = *links[group.leader_index()];
  REQUIRE(link.reply(1) == "2 ");  // not_leader
  const uint64_t behind = link.send("SET lock:a second", 2, 0);
  REQUIRE(group.within(kMicrosPerSecond, [&] { return link.reply(behind) == "1 "; }));  // bounced
  const uint64_t again = link.send("SET lock:a first", 1, 1), next = link.send("SET lock:a second", 2, 1);
  REQUIRE(group.within(kMicrosPerSecond, [&] { return !link.reply(next).empty(); }));
  REQUIRE(link.reply(again) == "0 +OK\r\n");
  REQUIRE(link.reply(next) == "0 +OK\r\n");
  REQUIRE(group.ask("GET lock:a") == "$6\r\nsecond\r\n");
}

TEST_CASE("Locks in a group: a late copy of a write that an earlier leader has refused does not run", "[run-once]") {
  Locking group;
  const Epoch refused_in = group.leader()->replica()->term();
  group.ask("SET lock:a other");  // so `me` is told no, which leaves no entry
  group.ask("DEL lock:a");
  group.kill_leader();
  FrameClient& link = FrameClient::connect(group.world, group.coordinator(group.leader_index())->port());
  REQUIRE(group.within(kMicrosPerSecond, [&] { return link.up(); }));
  link.term = refused_in;
  const uint64_t late = link.send("SET lock:a me NX", 1, 0);
  REQUIRE(group.within(kMicrosPerSecond, [&] { return !link.reply(late).empty(); }));
  REQUIRE(link.reply(late) == "1 ");  // bounced
  REQUIRE(group.ask("EXISTS lock:a") == ":0\r\n");
  const uint64_t waited_for = link.send("SET lock:a me NX", 1, 1);
  REQUIRE(group.within(kMicrosPerSecond, [&] { return link.reply(waited_for) == "0 +OK\r\n"; }));
}

TEST_CASE("Coordinator: a write that was reported as not run does not run from an earlier link", "[run-once]") {
  Group group({.coordinators = 1});
  group.start_coordinators();
  REQUIRE(group.has_leader());
  FrameClient& earlier = FrameClient::connect(group.world, 7301);
  REQUIRE(group.within(kMicrosPerSecond, [&] { return earlier.up(); }));
  FrameClient& link = FrameClient::connect(group.world, 7301);
  link.share_identity(earlier);
  REQUIRE(group.within(kMicrosPerSecond, [&] { return link.up(); }));
  earlier.term = link.term = group.leader()->replica()->term();
  const uint64_t query = link.send("SET lock:a me", 1, 1, protocol::kOutcomeQuery);
  REQUIRE(group.within(kMicrosPerSecond, [&] { return link.reply(query) == "6 "; }));  // misplaced
  earlier.send("SET lock:a me", 1, 0);
  group.pass(kMicrosPerSecond);
  REQUIRE(group.ask("EXISTS lock:a") == ":0\r\n");
}

TEST_CASE("Coordinator: a table that does not arrive is sent again less and less often, and at once on another link") {
  Group group({.coordinators = 1});
  group.start_coordinators();
  REQUIRE(group.has_leader());
  FrameClient& link = FrameClient::connect(group.world, 7301);
  REQUIRE(group.within(kMicrosPerSecond, [&] { return link.up(); }));
  const Micros heartbeat = 100 * kMicrosPerMilli;
  for (int i = 0; i < 60; ++i) {
    link.subscribe(0);
    group.pass(heartbeat);
  }
  REQUIRE(link.tables() > 4);  // it may have been lost on the way, so it is tried
  REQUIRE(link.tables() < 10);
  FrameClient& another = FrameClient::connect(group.world, 7301);
  REQUIRE(group.within(kMicrosPerSecond, [&] { return another.up(); }));
  another.subscribe(0);
  group.pass(heartbeat / 2);
  REQUIRE(another.tables() == 1);
}

TEST_CASE("Coordinator: a retry gets its first reply, also when the state would now refuse it", "[safe-retry]") {
  Group group({.coordinators = 1});
  group.start_coordinators();
  REQUIRE(group.has_leader());
  FrameClient& link = FrameClient::connect(group.world, 7301);
  REQUIRE(group.within(kMicrosPerSecond, [&] { return link.up(); }));
  link.term = group.leader()->replica()->term();
  const auto ask = [&](std::string_view line, uint64_t number, uint16_t flags = 0) {
    const uint64_t id = link.send(line, number, 0, flags);
    REQUIRE(group.within(10 * kMicrosPerSecond, [&] { return !link.reply(id).empty(); }));
    return link.reply(id);
  };

  constexpr std::string_view kLoad = "FUNCTION LOAD #!lua\tname=l\nredis.register_function('f',function()end)";
  CHECK(ask(kLoad, 1) == "0 $1\r\nl\r\n");
  CHECK(ask(kLoad, 1, protocol::kRequestResent) == "0 $1\r\nl\r\n");
  CHECK(ask(kLoad, 2) == "0 -ERR Library 'l' already exists\r\n");

  CHECK(ask("FUNCTION DELETE l", 3) == "0 +OK\r\n");
  CHECK(ask("FUNCTION DELETE l", 3, protocol::kRequestResent) == "0 +OK\r\n");
  CHECK(ask("FUNCTION DELETE l", 4).starts_with("0 -ERR Library not found"));
}

TEST_CASE("Coordinator: a write that says that it may have run is not run again when its sender was forgotten",
          "[run-once]") {
  Group group({.coordinators = 1});
  group.start_coordinators();
  REQUIRE(group.has_leader());
  FrameClient& link = FrameClient::connect(group.world, 7301);
  REQUIRE(group.within(kMicrosPerSecond, [&] { return link.up(); }));
  link.term = group.leader()->replica()->term();
  const uint64_t first = link.send("SET lock:a me NX", 1, 0);
  REQUIRE(group.within(kMicrosPerSecond, [&] { return link.reply(first) == "0 +OK\r\n"; }));
  std::vector<FrameClient*> others(DeduplicationTable::kSendersMax);
  for (FrameClient*& other : others) other = &FrameClient::connect(group.world, 7301);
  const auto all = [&](auto&& holds) { return std::all_of(others.begin(), others.end(), holds); };
  REQUIRE(group.within(kMicrosPerSecond, [&] { return all([](FrameClient* other) { return other->up(); }); }));
  for (FrameClient* other : others) {
    other->term = link.term;
    other->send("INCR lock:n", 1, 0);
  }
  REQUIRE(
      group.within(kMicrosPerSecond, [&] { return all([](FrameClient* other) { return !other->reply(1).empty(); }); }));
  const uint64_t again = link.send("SET lock:a me NX", 1, 0, protocol::kRequestResent);
  REQUIRE(group.within(kMicrosPerSecond, [&] { return link.reply(again) == "3 "; }));  // expired
  const uint64_t next = link.send("LOCK RELEASE lock:a me", 2, 0, protocol::kRequestResent);
  REQUIRE(group.within(kMicrosPerSecond, [&] { return link.reply(next) == "0 :1\r\n"; }));
}

TEST_CASE("Locks in a group: tokens grow over changes of leader", "[one-owner]") {
  Locking group;
  uint64_t last = 0;
  for (int i = 0; i < 4; ++i) {
    const uint64_t token = token_of(group.ask(concat("LOCK ACQUIRE lock:", i, " me TTL 60000")));
    REQUIRE(token > last);
    last = token;
    group.kill_leader();
  }
  REQUIRE(group.ask("LOCK LIST").starts_with("*4"));
}

TEST_CASE("Locks in a group: polling for a lock that is held leaves no entry in the log", "[free-poll]") {
  Locking group;
  group.ask("SET lock:a me NX PX 60000");
  const raft::Index before = group.leader()->replica()->applied();
  for (int i = 0; i < 20; ++i) REQUIRE(group.ask("SET lock:a you NX PX 60000") == "$-1\r\n");
  REQUIRE(group.leader()->replica()->applied() == before);
}

TEST_CASE("Locks in a group: a leader that was deposed answers nothing") {
  Locking group;
  group.ask("SET lock:a old");
  const size_t deposed = group.leader_index();
  DirectClient& client = DirectClient::connect(group.world, group.coordinator(deposed)->port());
  REQUIRE(client.ask(group.world, "GET lock:a") == "$3\r\nold\r\n");
  for (size_t i = 0; i < 3; ++i) {
    if (i == deposed) continue;
    group.world.cut(group.host(i), group.host(deposed), true);
    group.world.cut(group.host(deposed), group.host(i), true);
  }
  client.send("GET lock:a");
  REQUIRE(
      group.within(2 * kMicrosPerSecond, [&] { return group.leader() != nullptr && group.leader_index() != deposed; }));
  // It learns by silence that it leads no more, and then says so.
  REQUIRE(group.within(2 * kMicrosPerSecond, [&] { return !client.received().empty(); }));
  REQUIRE(client.received().starts_with("-NOTLEADER"));
}

TEST_CASE("Locks in a group: all coordinators hold the same after it is over") {
  const uint64_t seed = GENERATE(range<uint64_t>(1, 4));
  CAPTURE(seed);
  Locking group({.seed = seed, .settings = {{Setting::snapshot_entries, "100"}}});
  FakeRouter& router = group.router();
  SeededRandom random(seed);
  for (int i = 0; i < 600; ++i) {
    router.call(concat("LOCK ACQUIRE lock:", random.below(20), " o", random.below(5), " TTL ", 1 + random.below(500)));
    router.call(concat("EVAL redis.call('hincrby',KEYS[1],ARGV[1],1)redis.call('pexpire',KEYS[1],ARGV[2]) 1 lock:h",
                       random.below(5), " ", random.below(9), " ", 1 + random.below(500)));
    if (i % 2 == 0) group.pass(static_cast<Micros>(random.below(10'000)));
    if (i % 200 == 100) group.kill_leader();
  }
  const bool quiet = group.within(10 * kMicrosPerSecond, [&] {
    return group.leader()->replica()->applied() > 200 && group.leader()->state().locks().count() == 0;
  });
  REQUIRE(quiet);
  REQUIRE(group.ask("SADD lock:s a b c d e f") == ":6\r\n");
  REQUIRE(group.ask("SPOP lock:s 3").starts_with("*3\r\n"));  // chosen once, for all
  group.pass(kMicrosPerSecond);
  for (size_t i = 0; i < 3; ++i) {
    REQUIRE(group.coordinator(i)->replica()->applied() == group.leader()->replica()->applied());
    REQUIRE(group.coordinator(i)->state().snapshot() == group.leader()->state().snapshot());
  }
}

TEST_CASE("Locks in a group: the leader takes long snapshots and goes on leading", "[snapshot-pieces]") {
  Locking group({.settings = {{Setting::snapshot_entries, "100"}}});
  const std::string owner(60'000, 'o');
  for (int i = 0; i < 40; ++i) REQUIRE(group.ask(concat("SET lock:", i, " ", owner)) == "+OK\r\n");
  FakeNode& node = group.node("n1");
  REQUIRE(group.within(2 * kMicrosPerSecond, [&] { return node.has_lease(group.world.now()); }));
  const size_t leader = group.leader_index();
  const raft::Replica& replica = *group.leader()->replica();
  const raft::Term term = replica.term();
  int writes = 0;
  while (replica.core()->log().snapshot().index == 0) {
    REQUIRE(++writes < 1000);
    REQUIRE(group.ask("INCR lock:often") == concat(":", writes, "\r\n"));
    REQUIRE(node.has_lease(group.world.now()));
  }
  REQUIRE(replica.term() == term);
  group.pass(kMicrosPerSecond);
  group.kill(leader);
  group.start(leader);
  REQUIRE(group.has_leader());
  REQUIRE(group.within(kMicrosPerSecond, [&] { return group.coordinator(leader)->state().locks().count() == 41; }));
  REQUIRE(group.ask("INCRBY lock:often 0") == concat(":", writes, "\r\n"));
  group.pass(kMicrosPerSecond);
  REQUIRE(group.coordinator(leader)->state().digest() == group.leader()->state().digest());
}

TEST_CASE("Locks in a group: a full disk refuses new locks, but no renewal or release", "[growth-refused]") {
  Locking group;
  REQUIRE(group.ask("SET lock:held me") == "+OK\r\n");
  const bool are_all_full = GENERATE(false, true);
  const size_t follower = (group.leader_index() + 1) % 3;
  for (size_t i = 0; i < 3; ++i) group.disk(i).set_full(are_all_full || i == follower);
  group.pass(kMicrosPerSecond / 4);
  const std::string owner(60'000, 'o');
  const auto set = [&](int lock) { return group.ask(concat("SET lock:", lock, " ", owner)); };
  int count = 0;
  while (set(count) == "+OK\r\n") REQUIRE(++count < 60);
  CHECK(count > 30);
  CHECK_THAT(set(count), Catch::StartsWith("-OOM") && Catch::Contains("the disk of coordinator"));
  group.kill(follower);
  group.pass(kMicrosPerSecond / 4);
  CHECK_THAT(set(count), Catch::StartsWith("-OOM"));
  group.start(follower);
  group.pass(kMicrosPerSecond / 4);
  CHECK_THAT(group.ask(concat("SCRIPT LOAD --", std::string(400'000, 's'))), Catch::StartsWith("-OOM"));
  CHECK_THAT(group.ask("SCRIPT LOAD return(1)"), Catch::StartsWith("$40"));
  for (int i = 0; i < 150; ++i) REQUIRE(set(0) == "+OK\r\n");  // they would fill the log twice
  for (size_t i = 0; i < 3; ++i) group.kill(i);
  for (size_t i = 0; i < 3; ++i) group.start(i);
  REQUIRE(group.has_leader());
  CHECK(group.ask("PEXPIRE lock:held 100000") == ":1\r\n");
  CHECK(group.ask("DEL lock:0 lock:1") == ":2\r\n");
  CHECK(set(count) == "+OK\r\n");
  for (size_t i = 0; i < 3; ++i) group.disk(i).set_full(false);
  group.pass(kMicrosPerSecond);
  for (int i = 0; i < 100; ++i) REQUIRE(set(i) == "+OK\r\n");
}

TEST_CASE("DiskRoom: a large entry needs ample room, also on a disk that is not full", "[growth-refused]") {
  const Growth large{.state_bytes = 4'000'000, .entry_bytes = 4'000'000};
  const DiskRoom tight{.state_bytes_max = 4'500'000};
  const DiskRoom ample{.state_bytes_max = 20'000'000};
  CHECK_FALSE(tight.admits(0, large));
  CHECK(tight.admits(4'000'000, {.entry_bytes = DiskRoom::kEntryBytesMax}));
  CHECK(ample.admits(0, large));
  CHECK_FALSE(ample.admits(10'000'000, large));
}

TEST_CASE("Clients of a coordinator: what it is, who leads, and what it refuses") {
  Locking group;
  group.pass(kMicrosPerSecond);
  const size_t leader = group.leader_index();
  DirectClient& at_leader = DirectClient::connect(group.world, group.coordinator(leader)->port());
  DirectClient& elsewhere = DirectClient::connect(group.world, group.coordinator((leader + 1) % 3)->port());
  REQUIRE(at_leader.ask(group.world, "PING") == "+PONG\r\n");
  REQUIRE(at_leader.ask(group.world, "INFO chainring").find("chainring_coordinator_state:leader") != std::string::npos);
  REQUIRE(elsewhere.ask(group.world, "INFO chainring").find("chainring_coordinator_state:follower") !=
          std::string::npos);
  REQUIRE(at_leader.ask(group.world, "LOCK ACQUIRE lock:a me TTL 500").starts_with("*2\r\n"));
  REQUIRE(elsewhere.ask(group.world, "GET lock:a") ==
          concat("-NOTLEADER this coordinator does not lead; ask 127.0.0.1:", 7301 + leader, "\r\n"));
  REQUIRE(at_leader.ask(group.world, "GET cache").starts_with("-ERR 'cache' is not a lock key"));
  REQUIRE(at_leader.ask(group.world, "FLUSHALL").starts_with("-ERR"));
  REQUIRE(at_leader.ask(group.world, "RING NONSENSE").starts_with("-ERR unknown subcommand"));
  REQUIRE(at_leader.ask(group.world, "LOCK NONSENSE").starts_with("-ERR unknown subcommand"));
  REQUIRE(at_leader.ask(group.world, "SELECT 3") == "+OK\r\n");
  REQUIRE(at_leader.ask(group.world, "GET lock:a") == "$-1\r\n");
}

TEST_CASE("Clients of a coordinator: they wait in order, and the leader tells them when their time is up",
          "[lock-line][leader-times-out]") {
  Locking group;
  const uint64_t token = token_of(group.ask("LOCK ACQUIRE lock:a me TTL 60000"));
  DirectClient &first = group.client_of_leader(), &second = group.client_of_leader();
  first.send("LOCK ACQUIRE lock:a first TTL 60000 WAIT 9000");
  REQUIRE(group.has_waiters("lock:a", 1));
  second.send("LOCK ACQUIRE lock:a second TTL 60000 WAIT 2000");
  REQUIRE(group.has_waiters("lock:a", 2));
  REQUIRE(group.ask("LOCK RELEASE lock:a me") == ":1\r\n");
  REQUIRE(group.within(kMicrosPerSecond, [&] { return !first.received().empty(); }));
  CHECK(token_of(first.received()) == token + 1);
  CHECK(second.received().empty());
  REQUIRE(group.within(3 * kMicrosPerSecond, [&] { return second.received() == "$-1\r\n"; }));
}

TEST_CASE("Coordinator: a wait that was sent to an earlier leader is not granted", "[leader-times-out]") {
  Locking group;
  const Epoch earlier = group.leader()->replica()->term();
  group.kill_leader();
  FrameClient& link = group.link_to_leader();
  link.term = earlier;
  const uint64_t late = link.wait("LOCK ACQUIRE lock:a me TTL 60000 WAIT 9000");
  REQUIRE(group.within(kMicrosPerSecond, [&] { return !link.reply(late).empty(); }));
  CHECK(link.reply(late) == "1 ");  // bounced
  CHECK(group.ask("EXISTS lock:a") == ":0\r\n");
  const uint64_t again = link.wait("LOCK ACQUIRE lock:a me TTL 60000 WAIT 9000");
  REQUIRE(group.within(kMicrosPerSecond, [&] { return link.reply(again).starts_with("0 *2\r\n"); }));
}

TEST_CASE("Coordinator: a router's waiters leave, are passed over while it is silent, and give grants back",
          "[waiter-leaves]") {
  Locking group;
  group.ask("SET lock:a me");
  FrameClient& link = group.link_to_leader();
  const uint64_t leaves = link.wait("LOCK ACQUIRE lock:a leaves TTL 60000 WAIT 60000");
  const uint64_t stays = link.wait("LOCK ACQUIRE lock:a stays TTL 60000 WAIT 60000");
  REQUIRE(group.has_waiters("lock:a", 2));
  link.leave(leaves);
  REQUIRE(group.within(kMicrosPerSecond, [&] { return link.reply(leaves) == "0 $-1\r\n"; }));
  group.pass(400 * kMicrosPerMilli);
  group.ask("DEL lock:a");
  CHECK(group.ask("EXISTS lock:a") == ":0\r\n");
  link.subscribe(0);
  REQUIRE(group.within(kMicrosPerSecond, [&] { return link.reply(stays).starts_with("0 *2\r\n"); }));
  link.give_back();
  REQUIRE(group.within(kMicrosPerSecond, [&] { return group.ask("EXISTS lock:a") == ":0\r\n"; }));
}

TEST_CASE("Coordinator: after the OK to a revocation, waiters get no lock until their router has confirmed it",
          "[ok-means-everywhere]") {
  Locking group;
  group.ask("SET lock:a me");
  FrameClient& link = group.link_to_leader();
  const uint64_t waiter = link.wait("LOCK ACQUIRE lock:a waiter TTL 60000 WAIT 60000");
  REQUIRE(group.has_waiters("lock:a", 1));
  DirectClient& admin = group.client_of_leader();
  REQUIRE(admin.ask(group.world, "ACL SETUSER default resetchannels") == "+OK\r\n");
  link.subscribe(0);  // a frame that was delayed on its way
  REQUIRE(admin.ask(group.world, "DEL lock:a") == ":1\r\n");
  CHECK(admin.ask(group.world, "EXISTS lock:a") == ":0\r\n");
  link.confirm_users(group.leader()->state().users_revision());
  REQUIRE(group.within(kMicrosPerSecond, [&] { return link.reply(waiter).starts_with("0 *2\r\n"); }));
}

TEST_CASE("Coordinator: LOCK INFO names the client behind a router, and LOCK BREAK is logged") {
  Locking group;
  FrameClient& link = group.link_to_leader();
  const uint64_t set = link.send("SET lock:a me NX", 1, 0);
  REQUIRE(group.within(kMicrosPerSecond, [&] { return link.reply(set) == "0 +OK\r\n"; }));
  group.kill_leader();
  CHECK_THAT(group.ask("LOCK INFO lock:a"), Catch::Contains(concat(":", FrameClient::kClient, "\r\n")) &&
                                                Catch::Contains(std::string(FrameClient::kAddress)));
  CHECK(group.ask("LOCK BREAK lock:a") == ":1\r\n");
  CHECK(group.warned("the lock 'lock:a' of the owner 'me'"));
}

TEST_CASE("Locks in a group: the reply to a change of the patterns waits as long as logs need to settle") {
  Locking group;
  for (const char* name : {"n1", "n2", "n3"}) group.node(name).log_report = {1, protocol::LogState::counts};
  REQUIRE(group.within(5 * kMicrosPerSecond, [&] { return group.all_served(); }));
  FrameClient& link = group.link_to_leader();
  const uint64_t id = link.send("RING LOCKS ADD **:lock", 1, 1, protocol::kRequestRing);
  group.pass(6 * kMicrosPerSecond);
  CHECK(link.reply(id) == concat(static_cast<int>(protocol::ReplyStatus::in_line), " "));
  group.pass(2 * kMicrosPerSecond);
  CHECK_THAT(link.reply(id), Catch::Contains("TRYAGAIN the keys are still being checked"));
}

TEST_CASE("Locks in a group: a pattern makes names locks under every leader, and stays while a lock matches it",
          "[lock-patterns]") {
  Locking group;
  const bool has_nodes = GENERATE(true, false);
  CAPTURE(has_nodes);
  const auto ask = [&](std::string_view line) { return group.client_of_leader().ask(group.world, line); };
  CHECK(ask("SET job:lock me").starts_with("-ERR 'job:lock' is not a lock key"));
  REQUIRE(ask("RING LOCKS ADD **:lock") == ":1\r\n");
  if (has_nodes) {
    for (const char* name : {"n1", "n2", "n3"}) group.node(name);
    REQUIRE(group.within(5 * kMicrosPerSecond, [&] { return group.all_served(); }));
  }
  group.kill_leader();
  CHECK(ask("RING LOCKS LIST") == "*1\r\n$7\r\n**:lock\r\n");
  CHECK(ask("RING RULES LIST") ==
        "*4\r\n$11\r\nbull:(*):**\r\n$9\r\nbq:(*):**\r\n$11\r\n(unacked)**\r\n$13\r\n(dramatiq):**\r\n");
  REQUIRE(ask("SET job:lock me") == "+OK\r\n");
  CHECK_THAT(ask("RING LOCKS REMOVE **:lock"), Catch::StartsWith("-ERR a lock matches the pattern"));
  CHECK(ask("SET job:lock me PX 100") == "+OK\r\n");
  if (has_nodes) return;  // fake nodes do not look through their keys
  CHECK(ask("RING LOCKS REMOVE **:lock") == ":1\r\n");
  CHECK(group.leader()->state().locks().count() == 0);
  CHECK(ask("SET job:lock me").starts_with("-ERR 'job:lock' is not a lock key"));
}

}  // namespace
}  // namespace chainring::coordinator
