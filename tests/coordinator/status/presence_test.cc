#include "coordinator/status/presence.h"

#include "tests/coordinator/ring/ring_fixture.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

// A ring of nodes that all have a place and a lease.
struct PresenceFixture : RingFixture {
  explicit PresenceFixture(std::initializer_list<const char*> names) : RingFixture(0) {
    for (const char* const name : names) {
      add(name);
      ring.apply(ReshardEntry{ReshardVerb::add, name});
    }
    facts.lease_ms.assign(names.size(), 100);
  }

  // The samples, each followed by a space and without the common beginning of their names.
  [[nodiscard]] std::string samples(std::optional<uint32_t> wanted = std::nullopt) const {
    constexpr std::string_view kPrefix = "\nchainring_coordinator_";
    MetricsWriter out;
    write_presence(ring, facts, wanted, out);
    const std::string& text = out.text();
    std::string found;
    for (size_t at = text.find(kPrefix); at != std::string::npos; at = text.find(kPrefix, at)) {
      at += kPrefix.size();
      append_text(found, text.substr(at, text.find('\n', at) - at), " ");
    }
    return found;
  }

  StatusFacts facts;
};

TEST_CASE("write_presence: each voter has one sample, and a learner has none") {
  PresenceFixture f({});
  for (const auto& [name, state] :
       {std::pair{"c1", CoordinatorState::leader}, std::pair{"c2", CoordinatorState::unreachable},
        std::pair{"c3", CoordinatorState::follower}, std::pair{"c3", CoordinatorState::unreachable},
        std::pair{"c4", CoordinatorState::learner}}) {
    CoordinatorStatus& coordinator = f.facts.coordinators.emplace_back();
    coordinator.name = name;
    coordinator.state = state;
    coordinator.voter = coordinator.state != CoordinatorState::learner;
  }
  CHECK(f.samples() ==
        R"(voter_up{coordinator="c1"} 1 voter_up{coordinator="c2"} 0 voter_up{coordinator="c3"} 1 nodes 0 )");
}

TEST_CASE("write_presence: a node is missing from the end of its lease until it is back", "[missing-reported]") {
  PresenceFixture f({"n0", "n1", "n2"});
  CHECK(f.samples(3) == "nodes 3 nodes_wanted 3 ");
  f.facts.lease_ms[1] = 0;
  CHECK(f.samples() == R"(nodes 3 node_missing{node="n1"} 1 )");
  f.set_state(2, protocol::MemberState::absent);
  f.facts.lease_ms[1] = 100;  // as a new leader assumes
  CHECK(f.samples() == R"(nodes 3 node_missing{node="n1"} 1 )");
  f.set_state(2, protocol::MemberState::gone);
  CHECK(f.samples() == R"(nodes 2 node_missing{node="n1"} 1 )");
  f.add("n1");
  f.facts.lease_ms.push_back(100);
  CHECK(f.samples() == "nodes 3 ");
}

TEST_CASE("write_presence: a node that is gone is missing only while the ring needs it") {
  PresenceFixture f({"n0", "n1", "n2", "n3"});
  f.set_state(4, protocol::MemberState::gone);
  CHECK(f.samples(4) == R"(nodes 3 nodes_wanted 4 node_missing{node="n3"} 1 )");
  CHECK(f.samples(3) == "nodes 3 nodes_wanted 3 ");
  CHECK(f.samples() == "nodes 3 ");
}

TEST_CASE("write_presence: a node that an operator has removed is neither wanted nor missing") {
  PresenceFixture f({"n0", "n1", "n2", "n3"});
  f.ring.apply(ReshardEntry{ReshardVerb::remove, "n3"});
  CHECK(f.samples(4) == "nodes 3 nodes_wanted 3 ");
  f.set_state(4, protocol::MemberState::gone);
  CHECK(f.samples(4) == "nodes 3 nodes_wanted 3 ");
  CHECK(f.samples(3) == "nodes 3 nodes_wanted 3 ");
  CHECK(f.samples(5) == "nodes 3 nodes_wanted 4 ");
}

TEST_CASE("write_presence: the workers of a node count as one") {
  PresenceFixture f({"n-0-1", "n-0-2", "n-1-1", "n-1-2", "n-2-1", "n-2-2"});
  f.facts.workers = {{"n-0", 2}, {"n-1", 2}, {"n-2", 2}};
  f.facts.lease_ms[3] = 0;
  CHECK(f.samples(3) == R"(nodes 3 nodes_wanted 3 node_missing{node="n-1-2"} 1 )");
  f.ring.apply(ReshardEntry{ReshardVerb::remove_workers, "n-1"});
  f.facts.workers.erase("n-1");  // it has been stopped
  CHECK(f.samples(3) == "nodes 2 nodes_wanted 2 ");
}

}  // namespace
}  // namespace chainring::coordinator
