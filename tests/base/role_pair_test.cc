#include "base/world/role_pair.h"

#include <functional>

#include "tests/support/fake_transport.h"

#include <catch2/catch.hpp>

namespace chainring {
namespace {

using EventKind = NetEvent::Kind;
using EventKinds = std::vector<EventKind>;
constexpr uint16_t kPairNodePort = 7001, kPairRouterPort = 6379;

EventKinds receive_at(MemoryLink::End& end) {
  const bool has_events = end.has_events();
  std::vector<NetEvent> events;
  end.receive(events);
  CHECK(has_events == !events.empty());
  EventKinds kinds(events.size());
  std::ranges::transform(events, kinds.begin(), &NetEvent::kind);
  return kinds;
}

TEST_CASE("MemoryLink: an end that does not read holds the output of the other", "[inside-is-a-link]") {
  MemoryLink link(1);
  CHECK(receive_at(link.dialled) == EventKinds{EventKind::connected});
  link.accepted.set_reading(false);
  std::string sent;
  for (const char letter : {'a', 'b', 'c'}) {
    const std::string value(MemoryLink::kReceivedBytesMax, letter);
    link.dialled.write(value);
    link.dialled.output().push_back('.');
    sent += value + '.';
  }
  CHECK(receive_at(link.accepted) == EventKinds{EventKind::accepted});
  CHECK(link.dialled.unsent() == sent.size());

  link.accepted.set_reading(true);
  std::string received;
  for (int part = 0; part < 3; ++part) {
    CHECK(receive_at(link.dialled).empty());
    CHECK(receive_at(link.accepted) == EventKinds{EventKind::input});
    received += link.accepted.input().substr(0, link.accepted.input().size() - 1);
    link.accepted.consume(link.accepted.input().size() - 1);
  }
  CHECK((received + '.' == sent));
  CHECK(link.dialled.backlog_sent() == sent.size());
  CHECK(receive_at(link.dialled) == EventKinds{EventKind::drained});

  link.accepted.set_reading(false);
  link.accepted.set_reading(true);
  CHECK(receive_at(link.accepted) == EventKinds{EventKind::input});
  CHECK(link.accepted.input() == ".");
}

TEST_CASE("MemoryLink: only a close after a flush delivers the last output") {
  MemoryLink link(1);
  static_cast<void>(receive_at(link.dialled));
  link.accepted.write("last");
  if (GENERATE(false, true)) {
    link.accepted.close_after_flush();
    CHECK(receive_at(link.dialled) == EventKinds{EventKind::input});
    CHECK(link.dialled.input() == "last");
  } else {
    link.accepted.close();
  }
  CHECK(receive_at(link.dialled) == EventKinds{EventKind::closed});
  CHECK(receive_at(link.dialled).empty());
  CHECK(receive_at(link.accepted).empty());
}

// It answers each input with its own letter, and notes its turns.
struct LetterRole final : Process {
  LetterRole(Transport& its_side, uint16_t its_port, char its_letter, std::string& all_turns)
      : side(its_side), port(its_port), letter(its_letter), turns(all_turns) {}
  Status start(Now /*now*/) override {
    return side.listen({"127.0.0.1", port}).ok() ? Status() : Status(ErrorCode::unavailable, "no port");
  }
  void turn(Now /*now*/, std::span<const NetEvent> events) override {
    turns += letter;
    for (const NetEvent& event : events) {
      if (event.kind == EventKind::input) side.write(event.conn, {&letter, 1});
    }
  }
  [[nodiscard]] Micros next_wake() const override { return is_done ? 0 : kNever; }
  void request_stop(Now /*now*/) override { is_stopping = true; }
  [[nodiscard]] bool finished() const override { return is_done; }
  [[nodiscard]] Status outcome() const override { return {}; }

  Transport& side;
  uint16_t port;
  char letter;
  std::string& turns;
  bool is_stopping = false, is_done = false;
};

struct LetterPair {
  LetterPair() {
    pair.set_roles(std::unique_ptr<Process>(node), std::unique_ptr<Process>(router));
    REQUIRE(pair.start({}).ok());
    CHECK(turn() == "nr");
  }
  std::string turn() {
    pair.turn({}, transport.take_events());
    return std::exchange(turns, {});
  }

  test::FakeTransport transport;
  RolePair pair{transport, {"here", 0}};
  std::string turns;
  LetterRole* node = new LetterRole(pair.sides().node(), kPairNodePort, 'n', turns);
  LetterRole* router = new LetterRole(pair.sides().router(), kPairRouterPort, 'r', turns);
  ConnId at_node = transport.accept({}, kPairNodePort), at_router = transport.accept({}, kPairRouterPort);
};

TEST_CASE_METHOD(LetterPair, "RolePair: each role has its own clients, and the node runs first", "[node-turns-first]") {
  transport.receive(at_router, "?");
  CHECK(turn() == "nr");
  CHECK(transport.take_output(at_router) == "r");
  transport.receive(at_node, "?");
  CHECK(turn() == "n");
  CHECK(transport.take_output(at_node) == "n");
  CHECK(pair.next_wake() == kNever);
}

TEST_CASE_METHOD(LetterPair, "RolePair: only the own node is dialled in memory", "[inside-is-a-link]") {
  const ConnId link = router->side.connect({"here", kPairNodePort});
  CHECK(transport.dials().empty());
  router->side.write(link, "?");
  CHECK(turn() == "nrnr");
  CHECK(router->side.input(link) == "nn");
  CHECK(pair.next_wake() == 0);
  router->side.connect({"there", kPairNodePort});
  CHECK(transport.dials().size() == 1);
}

TEST_CASE_METHOD(LetterPair, "RolePair: the node serves until the router has drained", "[router-drains-first]") {
  pair.request_stop({});
  turn();
  CHECK(router->is_stopping);
  CHECK_FALSE(node->is_stopping);
  router->is_done = true;
  turn();
  CHECK(node->is_stopping);
  CHECK(transport.listeners() == std::vector<Address>{{"127.0.0.1", kPairNodePort}});
  CHECK(transport.state(at_node) == test::FakeTransport::State::open);
  CHECK_FALSE(pair.finished());
  node->is_done = true;
  turn();
  CHECK(pair.finished());
}

TEST_CASE_METHOD(LetterPair, "RolePair: the router drains when the node has ended", "[router-drains-first]") {
  node->is_done = true;
  turn();
  CHECK(router->is_stopping);
  CHECK(transport.state(at_node) != test::FakeTransport::State::open);
  transport.receive(at_router, "?");
  CHECK(turn() == "r");
  CHECK(transport.take_output(at_router) == "r");
}

}  // namespace
}  // namespace chainring
