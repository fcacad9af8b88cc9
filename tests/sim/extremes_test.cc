// Sends every command of the command table, with extreme arguments, to every role of a simulated cluster. No process
// may crash, and every reply must be well-formed. The long tier runs this under the sanitizers. It is a program of its
// own, so that the other tests of the simulator need not be built with them.
//
// --rng-seed N tries other requests, and -c GROUP runs one group of commands. With abort_on_error=1 in ASAN_OPTIONS and
// UBSAN_OPTIONS, a sanitizer's report is followed by the request that caused it.
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "protocol/command/command.h"
#include "protocol/command/syntax.h"
#include "protocol/resp.h"
#include "tests/sim/hosts.h"
#include "tests/sim/world.h"
#include "tests/support/extreme_requests.h"

#include <catch2/catch.hpp>

namespace chainring::sim {
namespace {

using testing::Request;

constexpr uint16_t kRouter = 7379;
constexpr uint16_t kNode = 7401;
constexpr uint16_t kCoordinator = 7301;

// Sends each pipeline on a new connection, since a request may block, subscribe or close it.
class PipelineSender final : public Process {
 public:
  explicit PipelineSender(Transport& transport) : transport_(transport) {}

  void send(uint16_t port, const std::vector<Request>& requests) {
    if (conn_ != kNoConn) transport_.close(conn_);
    bytes_.clear();
    for (const Request& request : requests) {
      protocol::append_request(bytes_, std::vector<std::string_view>(request.begin(), request.end()));
    }
    missing_ = requests.size();
    last_reply_.clear();
    conn_ = transport_.connect({"127.0.0.1", port});
  }
  [[nodiscard]] bool is_done() const { return missing_ == 0 || conn_ == kNoConn; }
  [[nodiscard]] bool saw_malformed_reply() const { return malformed_; }
  // Empty unless all requests were answered.
  [[nodiscard]] const std::string& last_reply() const { return last_reply_; }

  Status start(Now) override { return {}; }
  void turn(Now, std::span<const NetEvent> events) override {
    for (const NetEvent& event : events) {
      if (event.conn != conn_) continue;
      if (event.kind == NetEvent::Kind::connected) transport_.output(conn_)->append(bytes_);
      if (event.kind == NetEvent::Kind::closed) conn_ = kNoConn;
    }
    while (!is_done()) {
      const std::string_view input = transport_.input(conn_);
      const protocol::ReplyExtent extent = protocol::measure_reply(input);
      malformed_ = malformed_ || extent.state == protocol::ReplyExtent::State::error;
      if (extent.state != protocol::ReplyExtent::State::ready) return;
      if (--missing_ == 0) last_reply_ = input.substr(0, extent.size);
      transport_.consume(conn_, extent.size);
    }
  }
  Micros next_wake() const override { return kNever; }
  void request_stop(Now) override {}
  bool finished() const override { return false; }
  Status outcome() const override { return {}; }

 private:
  Transport& transport_;
  ConnId conn_ = kNoConn;
  std::string bytes_;
  size_t missing_ = 0;
  std::string last_reply_;
  bool malformed_ = false;
};

// Two nodes, so that changes are replicated and transactions have several participants.
class SmallCluster {
 public:
  SmallCluster() {
    sender_ = world_.add_host(
        "sender", 8000, [](Transport& transport, Random&, Log&) { return std::make_unique<PipelineSender>(transport); },
        0);
    for (const auto* row : {&hosts_.coordinators(), &hosts_.nodes(), &hosts_.routers()}) {
      for (const HostId host : *row) world_.start(host);
    }
    world_.start(sender_);
    while (!serves()) {
      REQUIRE(world_.now() < 60 * kMicrosPerSecond);
      run_for(100);
    }
  }

  // Returns the last reply. It is empty if the requests block, which many of them rightly do.
  std::string ask(uint16_t port, const std::vector<Request>& requests, Millis patience = 30) {
    auto& sender = static_cast<PipelineSender&>(*world_.process(sender_));
    sender.send(port, requests);
    world_.wake(sender_);
    for (Millis waited = 0; waited < patience && !sender.is_done(); ++waited) run_for(1);
    if (sender.saw_malformed_reply()) FAIL("a reply is malformed");
    return sender.last_reply();
  }

  // False after commands such as CLIENT PAUSE or RING SHUTDOWN have done their job.
  bool serves() {
    return ask(kRouter, {{"set", "probe", "1"}}) == "+OK\r\n" && ask(kRouter, {{"del", "lock:probe"}}) == ":0\r\n" &&
           ask(kNode, {{"dbsize"}}).starts_with(':') && ask(kCoordinator, {{"ping"}}) == "+PONG\r\n";
  }
  void run_for(Millis time) { world_.run_until(world_.now() + time * kMicrosPerMilli); }

 private:
  World world_{1, false};
  Notebook notebook_;
  Micros time_ = 0;
  Hosts hosts_{world_,
               {.nodes = 2,
                .founders = 2,
                .coordinators = 1,
                .routers = 1,
                .clients = 0,
                .node_clients = 0,
                .spanning_clients = 0},
               notebook_,
               time_};
  HostId sender_ = 0;
};

void replace_unless_serving(std::optional<SmallCluster>& cluster) {
  if (!cluster || !cluster->serves()) cluster.emplace();
}

// A request alone, in a transaction, or called by a script.
std::vector<Request> in_some_form(const Request& request, Random& random) {
  switch (random.below(6)) {
    case 0:
      return {{"multi"}, request, {"exec"}};
    case 1: {
      Request script = {"eval", "return redis.call(unpack(ARGV))", "0"};
      script.insert(script.end(), request.begin(), request.end());
      return {script};
    }
    case 2:
      return {{"hello", "3"}, request};
    default:
      return {request};
  }
}

// A negative count asks for that many elements. The reply may grow to 513 MiB before it is refused, which takes minutes
// under the sanitizers. The engine's test covers these requests with a lower limit.
bool asks_for_huge_reply(const protocol::CommandSpec& command, const Request& request) {
  return command.name.find("rand") != std::string_view::npos && request.size() > 2 && request[2].size() > 3 &&
         request[2].starts_with('-');
}

void send_extreme_requests(protocol::Group group, Random& random) {
  struct Target {
    uint16_t port;
    testing::ExtremeRequests requests;
  };
  // The slots of {a} and {b} are in different halves of the ring, so each node is the head of one.
  Target targets[] = {{kRouter, {random, {"{a}", "{b}"}}},
                      {kRouter, {random, {"lock:"}}},
                      {kNode, {random, {"{a}"}}},
                      {kNode, {random, {"{b}"}}},
                      {kCoordinator, {random, {"lock:"}}}};
  std::optional<SmallCluster> cluster;
  for (const protocol::CommandSpec& command : protocol::command_table()) {
    if (command.group != group) continue;
    replace_unless_serving(cluster);
    if (protocol::takes_keys(command)) {
      for (const Target& target : std::span(targets).first(2)) cluster->ask(kRouter, target.requests.fill(), 1000);
    }
    const std::vector<protocol::Argument> syntax = protocol::parse_syntax(command);
    const size_t rounds = 1 + command.syntax.size() / 4;  // a command with more options has more combinations
    for (size_t round = 0; round < rounds; ++round) {
      for (Target& target : targets) {
        const Request request = target.requests.next(command, syntax);
        if (asks_for_huge_reply(command, request)) continue;
        INFO("port " << target.port << ": " << testing::request_text(request));
        cluster->ask(target.port, in_some_form(request, random));
      }
    }
  }
}

TEST_CASE("Every role survives every command with extreme arguments") {
  const uint64_t seed = Catch::rngSeed();
  INFO("--rng-seed " << seed);
  for (int number = 0; number <= static_cast<int>(protocol::Group::ring); ++number) {
    const auto group = static_cast<protocol::Group>(number);
    DYNAMIC_SECTION(protocol::name_of(group)) {
      SeededRandom random(seed * 256 + static_cast<uint64_t>(number));
      send_extreme_requests(group, random);
    }
  }
}

TEST_CASE("A transaction on lock keys may read a random element") {
  SmallCluster cluster;
  const auto read_after = [&](const Request& write, const std::string& read) {
    return cluster.ask(kRouter, {write, {"multi"}, {read, write[1]}, {"exec"}}, 1000);
  };
  CHECK(read_after({"hset", "lock:hash", "a", "1"}, "hrandfield") == "*1\r\n$1\r\na\r\n");
  CHECK(read_after({"sadd", "lock:set", "a"}, "srandmember") == "*1\r\n$1\r\na\r\n");
  CHECK(read_after({"zadd", "lock:zset", "1", "a"}, "zrandmember") == "*1\r\n$1\r\na\r\n");
}

// The syntax of CONFIG SET does not name the settings, so the cluster is asked for them.
TEST_CASE("Every role survives every setting at an extreme value") {
  const uint16_t port = GENERATE(kRouter, kNode, kCoordinator);
  std::optional<SmallCluster> cluster(std::in_place);
  protocol::ReplyValue settings;
  REQUIRE(protocol::parse_reply(cluster->ask(port, {{"config", "get", "*"}}), settings).state ==
          protocol::ReplyExtent::State::ready);
  REQUIRE(settings.items.size() > 2);
  for (size_t i = 0; i < settings.items.size(); i += 2) {
    const std::string& name = settings.items[i].text;
    for (const char* value : {"-9223372036854775808", "0", "2147483647", "4294967296", "9223372036854775807",
                              "18446744073709551615", "18446744073709551615gb"}) {
      INFO("port " << port << ": config set " << name << " " << value);
      if (cluster->ask(port, {{"config", "set", name, value}}) != "+OK\r\n") continue;
      static_cast<void>(cluster->serves());  // uses the setting; some values rightly stop the service
      cluster->ask(port, {{"config", "set", name, settings.items[i + 1].text}});
      replace_unless_serving(cluster);
    }
  }
}

}  // namespace
}  // namespace chainring::sim
