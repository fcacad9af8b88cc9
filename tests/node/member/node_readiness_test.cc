// What a node makes of the leader's verdicts.
#include "node/member/node_readiness.h"

#include <string>

#include <catch2/catch.hpp>

namespace chainring::node {

using ReadinessState = protocol::Readiness::State;

TEST_CASE("NodeReadiness: a node says what it waits for") {
  NodeReadiness readiness;
  CHECK_FALSE(readiness.status().ok());
  readiness.on_verdict({ReadinessState::lacks_room, 7, 9});
  CHECK_THAT(std::string(readiness.status().message()), Catch::Contains("7 of its 9") && Catch::Contains("maxmemory"));
  readiness.on_verdict({ReadinessState::outside, 5});
  CHECK_THAT(std::string(readiness.status().message()), Catch::Contains("5 slots are short of copies"));
  readiness.on_verdict({ReadinessState::outside});
  CHECK(readiness.status().ok());
  readiness.on_verdict({ReadinessState::outside, 5});  // another node has failed
  CHECK(readiness.status().ok());
  readiness.on_verdict({ReadinessState::undecided});  // an operator has added it
  CHECK_FALSE(readiness.status().ok());
}

TEST_CASE("NodeReadiness: further slots do not make a ready node fall back", "[ready-stays]") {
  NodeReadiness readiness;
  readiness.on_verdict({ReadinessState::ready});
  for (const auto state : {ReadinessState::undecided, ReadinessState::copies, ReadinessState::lacks_room,
                           ReadinessState::copies_paused, ReadinessState::no_router_link}) {
    readiness.on_verdict({state, 8, 9});
    CHECK(readiness.status().ok());
  }
}

TEST_CASE("NodeReadiness: a node that has lost its own copies has to get all of them again", "[ready-stays]") {
  NodeReadiness readiness;
  readiness.on_verdict({ReadinessState::ready});
  readiness.on_verdict(GENERATE(protocol::Readiness{ReadinessState::was_absent},
                                protocol::Readiness{ReadinessState::excluded},
                                protocol::Readiness{ReadinessState::copies, 9, 9}));
  CHECK_FALSE(readiness.status().ok());
  readiness.on_verdict({ReadinessState::copies, 1, 9});
  CHECK_FALSE(readiness.status().ok());
}

}  // namespace chainring::node
