// A node hands long strings to its connections from where they are stored [sent-from-storage].
#include "tests/node/scene.h"

#include <catch2/catch.hpp>

namespace chainring::node::test {
namespace {

struct LongValueScene : Scene {
  LongValueScene() {
    serve({kSelf});
    REQUIRE(say(conn, "SETRANGE k 99999 x") == ":100000\r\n");
  }
  // Returns whether the node answers.
  bool read_locally(const std::vector<std::string_view>& args) {
    REQUIRE(node.begin_reads({kRouter, 1, 2, 0, UINT64_MAX}));
    const session::ReadCommand command{protocol::find_command(args), args, 1};
    session::ReadKey key{args[1], {protocol::slot_of(args[1]), 1}};
    node.look_ahead({&key, 1});
    const auto outcome = node.read({{&command, 1}, {&key, 1}, protocol::kRequestSingle, 0, &lent}, out);
    node.end_reads();
    return outcome != session::LocalNode::Outcome::declined;
  }

  const ConnId conn = client();
  const std::string value = concat("$100000\r\n", std::string(99'999, '\0'), "x\r\n");
  std::string out;
  protocol::LentStrings lent;
};

TEST_CASE("Stored replies: clients and routers get the stored bytes, in a slot of any size", "[sent-from-storage]") {
  LongValueScene scene;
  if (GENERATE(false, true)) scene.say(scene.conn, "SETRANGE {k}large 20000000 x");
  const ConnId router = scene.router();
  const std::string& value = scene.value;
  CHECK((scene.say(scene.conn, "GET k") == value));
  CHECK((scene.say(scene.conn, "MGET k {k}none k") == concat("*3\r\n", value, "$-1\r\n", value)));
  scene.ask(router, 7, {"GET", "k"});
  CHECK((scene.replies(router) == Said{concat("7 0 1 ", value)}));
  std::string legs = encode(protocol::JointRead{{{protocol::slot_of("k"), 1}}});
  protocol::append_request(legs, std::vector<std::string_view>{"GET", "k"});
  scene.send(router, protocol::FrameType::slots_request, protocol::SlotsRequest{9, 0, protocol::kRequestSpans, {}},
             legs);
  std::string body;
  ByteWriter{body}(value);
  CHECK((scene.slots_answers(router).at(0).body == body));
  CHECK(scene.net.offered_bytes == 5 * 100'000);
}

TEST_CASE("Stored replies: they count in full, and CLIENT REPLY drops them") {
  LongValueScene scene;
  scene.net.receive(scene.conn, "CLIENT REPLY SKIP\r\nGET k\r\nGET k\r\nPING\r\n");
  for (const std::string& of_turn : {std::string(), scene.value, std::string("+PONG\r\n")}) {
    scene.turn();  // each long reply uses up the client's share of the turn
    REQUIRE((scene.net.take_output(scene.conn) == of_turn));
  }
  const size_t bytes = scene.value.size() + std::string_view(":100000\r\n+PONG\r\n").size();
  CHECK_THAT(scene.say(scene.conn, "INFO stats"), Catch::Contains(concat("total_net_output_bytes:", bytes, "\r\n")));
}

TEST_CASE("Stored replies: a value that is not committed waits", "[reply-waits]") {
  Middle middle;
  const ConnId router = middle.scene.router();
  const std::string text(100'000, 'a');
  middle.replicate(1, "k", text);
  middle.scene.ask_any(router, 7, {"GET", "k"});
  CHECK(middle.scene.replies(router).size() == 0);
  middle.replicate(2, "k", std::string(100'000, 'b'));
  middle.scene.acknowledge(middle.successor, protocol::slot_of("k"), 1);
  CHECK((middle.scene.replies(router) == Said{concat("7 0 1 $100000\r\n", text, "\r\n")}));
}

TEST_CASE("Stored replies: a turn has room for hundreds of local reads, but not for thousands", "[short-turns]") {
  LongValueScene scene;
  size_t reads = 0;
  for (; reads < 1000 && scene.read_locally({"GET", "k"}); ++reads)
    REQUIRE(scene.lent.take(scene.out, 0).size() == scene.value.size());
  CHECK(reads > 500);
  CHECK(reads < 1000);
  CHECK(scene.lent.empty());
  CHECK(scene.out.empty());
}

TEST_CASE("Stored replies: local reads of huge values are declined before they use up the turn", "[short-turns]") {
  LongValueScene scene;
  scene.say(scene.conn, "SETRANGE huge 100000000 x");
  std::string push = "RPUSH list";
  for (int i = 0; i < 1000; ++i) push += " element";
  for (int i = 0; i < 20; ++i) scene.say(scene.conn, push);
  for (int i = 0; i < 20; ++i) {
    CHECK_FALSE(scene.read_locally({"GET", "huge"}));
    CHECK_FALSE(scene.read_locally({"LRANGE", "list", "0", "-1"}));
    CHECK(scene.out.capacity() <= kOutputLowWater);
  }
  CHECK(scene.read_locally({"GET", "k"}));
}

}  // namespace
}  // namespace chainring::node::test
