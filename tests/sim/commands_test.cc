// Every command that COMMAND lists is answered by every role that lists it.
#include <algorithm>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/text.h"
#include "engine/database.h"
#include "protocol/command/command.h"
#include "protocol/command/syntax.h"
#include "protocol/resp.h"
#include "tests/sim/clients/calls.h"
#include "tests/sim/hosts.h"
#include "tests/sim/world.h"

#include <catch2/catch.hpp>

using namespace chainring;
using namespace chainring::sim;

namespace {

constexpr uint16_t kCallerPort = 8000;

// Sends each request on a connection of its own, so that no command changes what the next one finds.
class Caller final : public Process {
 public:
  explicit Caller(Transport& transport) : transport_(transport) {}
  void call(uint16_t port, const std::vector<std::string_view>& words) {
    if (conn_ != kNoConn) transport_.close(conn_);
    request_.clear();
    protocol::append_request(request_, words);
    reply_.reset();
    conn_ = transport_.connect({"127.0.0.1", port});
  }
  [[nodiscard]] const std::optional<std::string>& reply() const { return reply_; }

  Status start(Now) override { return {}; }
  void turn(Now, std::span<const NetEvent> events) override {
    for (const NetEvent& event : events) {
      if (event.conn != conn_) continue;
      if (event.kind == NetEvent::Kind::connected) *transport_.output(conn_) += request_;
      if (event.kind == NetEvent::Kind::closed) conn_ = kNoConn;
    }
    const std::string_view input = transport_.input(conn_);
    const protocol::ReplyExtent extent = protocol::measure_reply(input);
    if (!reply_ && extent.state == protocol::ReplyExtent::State::ready) reply_ = input.substr(0, extent.size);
  }
  Micros next_wake() const override { return kNever; }
  void request_stop(Now) override {}
  bool finished() const override { return false; }
  Status outcome() const override { return {}; }

 private:
  Transport& transport_;
  ConnId conn_ = kNoConn;
  std::string request_;
  std::optional<std::string> reply_;
};

// Appends the words of an argument, without what may be left out.
void append_words(const protocol::Argument& argument, std::string_view key, std::vector<std::string>& words) {
  using Type = protocol::Argument::Type;
  if (argument.optional) return;
  if (!argument.token.empty()) words.emplace_back(argument.token);
  switch (argument.type) {
    case Type::pure_token:
      return;
    case Type::one_of:
      return append_words(argument.arguments.front(), key, words);
    case Type::block:
      for (const protocol::Argument& part : argument.arguments) append_words(part, key, words);
      return;
    case Type::key:
      words.emplace_back(key);
      return;
    default:
      words.emplace_back("1");
  }
}

std::vector<std::string> request_for(const protocol::CommandSpec& command) {
  std::vector<std::string> words;
  const size_t bar = command.name.find('|');
  words.emplace_back(command.name.substr(0, bar));
  if (bar != std::string_view::npos) words.emplace_back(command.name.substr(bar + 1));
  const std::string_view key = command.group == protocol::Group::lock ? "lock:key" : "key";
  for (const protocol::Argument& argument : protocol::parse_syntax(command)) append_words(argument, key, words);
  return words;
}

// The smallest cluster that serves.
class Cluster {
 public:
  Cluster() {
    caller_ = world_.add_host(
        "caller", kCallerPort, [](Transport& transport, Random&, Log&) { return std::make_unique<Caller>(transport); },
        0);
    for (const auto* row : {&hosts_.coordinators(), &hosts_.nodes(), &hosts_.routers()}) {
      for (const HostId host : *row) world_.start(host);
    }
    world_.start(caller_);
    world_.run_until(world_.now() + 3 * kMicrosPerSecond);
  }
  std::string ask(uint16_t port, const std::vector<std::string>& words) {
    auto& caller = static_cast<Caller&>(*world_.process(caller_));
    caller.call(port, {words.begin(), words.end()});
    for (int waits = 0; waits < 5000 && !caller.reply(); ++waits) {
      world_.wake(caller_);
      world_.run_until(world_.now() + kMicrosPerMilli);
    }
    return caller.reply().value_or("no answer");
  }

 private:
  World world_{1, false};
  Notebook notebook_;
  Micros time_ = 0;
  Hosts hosts_{world_,
               {.nodes = 1, .founders = 1, .coordinators = 1, .routers = 1, .clients = 0, .node_clients = 0},
               notebook_,
               time_};
  HostId caller_ = 0;
};

}  // namespace

TEST_CASE("World: each role answers every command that it lists") {
  const auto [role, port] =
      GENERATE(table<std::string, uint16_t>({{"router", 7379}, {"node", 7401}, {"coordinator", 7301}}));
  INFO(role);
  Cluster cluster;
  std::vector<std::vector<std::string>> requests;
  for (const protocol::CommandSpec& command : protocol::command_table()) {
    const bool of_data = command.routing != protocol::Routing::session &&
                         command.routing != protocol::Routing::coordinator && command.id != protocol::CommandId::watch;
    const bool known = of_data ? engine::Database::runs(command.id) : command.group != protocol::Group::scripting;
    if (known && (command.flags & protocol::kContainer) == 0) requests.push_back(request_for(command));
  }
  const std::vector<std::string> shutdown = {"ring", "shutdown"};
  std::erase(requests, shutdown);
  requests.push_back(shutdown);  // nothing answers behind it
  for (const std::vector<std::string>& words : requests) {
    const std::string reply = cluster.ask(port, words);
    std::string said;
    for (const std::string& word : words) append_text(said, word, ' ');
    INFO(said << "-> " << reply.substr(0, 200));
    CHECK_FALSE(reply == "no answer");
    const bool needs_syncs = words.front() == "waitaof";  // it is unknown without appendfsync always
    CHECK(reply.contains("unknown command") == needs_syncs);
    CHECK(reply.find("unknown subcommand") == std::string::npos);
    CHECK(reply.find("wrong number of arguments") == std::string::npos);
  }
}
