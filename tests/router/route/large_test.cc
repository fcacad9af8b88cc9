// Large requests and replies, and the others that share their link.
#include "base/text.h"
#include "tests/router/rig.h"

#include <catch2/catch.hpp>

namespace chainring::router {

TEST_CASE("Router: requests of other slots pass a large one, and those of its slot do not", "[client-order]") {
  test::Rig rig;
  rig.publish(rig.table({1}));
  const std::string large(8 * kCopiedBytesMax, 'x');
  rig.stop_reading(1);
  rig.request(rig.connect(), {"SET", "a", large});
  const ConnId behind = rig.connect();
  rig.request(behind, {"DEL", "a"});
  const ConnId other = rig.connect();
  rig.request(other, {"GET", "b"});
  CHECK(rig.transport.unsent(rig.link(1)) < 2 * peer::kPieceBytes);
  CHECK(rig.transport.reading(other));
  rig.go_on_reading(1);
  const auto arrived = rig.requests(1);
  REQUIRE(arrived.size() == 3);
  CHECK(arrived[0].args[0] == "GET");
  CHECK((arrived[1].args.back() == large));
  CHECK(arrived[2].args[0] == "DEL");
  CHECK(rig.transport.reading(behind));
}

TEST_CASE("Router: a broken link forgets the pieces of both directions") {
  test::Rig rig;
  rig.publish(rig.table({1}));
  const ConnId client = rig.connect();
  const std::string large(2 * kCopiedBytesMax, 'x');
  const auto receive_piece = [&](size_t size, std::string_view bytes) {
    std::string frame;
    protocol::append_frame(frame, {protocol::FrameType::piece, kWireVersion},
                           protocol::Piece{0, protocol::FrameType::reply, static_cast<uint32_t>(size)}, bytes);
    rig.send(rig.link(1), frame);
  };
  rig.stop_reading(1);
  rig.request(client, {"SET", "a", large});
  receive_piece(100, "unfinished");
  rig.break_link(1);
  rig.advance(100);
  const auto arrived = rig.requests(1);
  REQUIRE(arrived.size() == 1);
  CHECK((arrived[0].args.back() == large));
  const std::string reply = encode(protocol::Reply{arrived[0].header.id, 1}) + "+OK\r\n";
  receive_piece(reply.size(), reply.substr(0, 3));
  receive_piece(reply.size(), reply.substr(3));
  CHECK(rig.read(client) == "+OK\r\n");
}

}  // namespace chainring::router
