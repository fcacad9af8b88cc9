// What a node tells for a recovery, and to whom [users-recovered].
#include "peer/statement_proof.h"
#include "tests/node/scene.h"
#include "tests/support/sim_disk.h"

#include <catch2/catch.hpp>

namespace chainring::node::test {
namespace {

TEST_CASE("Node: RING TABLE is signed while there are no users, and then refused to clients", "[users-recovered]") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId client = scene.client();
  REQUIRE(scene.say(client, "CONFIG SET peer-secret secret") == "+OK\r\n");
  const std::string reply = scene.say(client, "RING TABLE");
  const size_t begin = reply.find("\r\n") + 2;
  const auto statement =
      protocol::decode_statement(reply.substr(begin, reply.size() - begin - 2)).value_or(protocol::TableStatement{});
  CHECK(peer::is_signed(statement, peer::PeerSecrets("secret"), statement.signed_at));

  scene.send(scene.coordinator, protocol::FrameType::users, protocol::UserList{5, 0, {"user app off"}});
  scene.settle();
  CHECK(scene.say(client, "RING TABLE") == protocol::error_reply(peer::kOnlyBuiltInRecovers));
}

TEST_CASE("Node: RING TABLE does not deny a map before the directory is read", "[map-on-disk]") {
  testing::SimDisk disk;
  const auto background = std::make_shared<testing::SimBackgroundDisk>(disk);
  session::RoleFacts facts;
  facts.disk = background;
  Scene scene(node_settings(), std::move(facts));
  const ConnId client = scene.client();
  CHECK(scene.say(client, "RING TABLE").starts_with("-LOADING"));
  SECTION("the disk answers") {
    background->run();
    scene.turn();
    CHECK(scene.say(client, "RING TABLE").starts_with("$"));
  }
  SECTION("the wait for the disk times out") {
    scene.advance(61 * kMicrosPerSecond);
    CHECK(scene.say(client, "RING TABLE").starts_with("-LOADING"));
  }
}

}  // namespace
}  // namespace chainring::node::test
