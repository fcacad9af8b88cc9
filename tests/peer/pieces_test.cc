#include "peer/pieces.h"

#include <map>

#include "base/random.h"
#include "base/text.h"
#include "peer/peer.h"
#include "tests/support/fake_transport.h"

#include <rapidcheck.h>
#include <rapidcheck/catch.h>
#include <catch2/catch.hpp>

namespace chainring::peer {

TEST_CASE("PieceSender: frames arrive whole and in their orders, by a bounded number of bytes in a turn") {
  std::string text;
  while (text.size() < kCopiedBytesMax + 3 * kPieceBytes) append_text(text, text.size());
  const auto large = offer(text);
  rc::prop("any frames at any time", [&](uint64_t seed) {
    SeededRandom random(seed);
    chainring::test::FakeTransport net;
    const ConnId conn = net.accept();
    PieceSender sender;
    PieceReceiver receiver;
    std::map<uint32_t, std::pair<PieceSender::Order, std::string_view>> missing;
    const auto arrived = [&](const protocol::Frame& frame) {
      if (frame.type == protocol::FrameType::piece) return;
      uint32_t id = 0;
      std::string_view tail;
      RC_ASSERT(protocol::split_payload(frame.payload, id, tail));
      const auto [order, sent] = missing.at(id);
      RC_ASSERT(tail.compare(sent) == 0);
      for (auto passed = missing.begin(); passed->first != id; ++passed) {
        RC_ASSERT(order != PieceSender::kBehindAll);
        RC_ASSERT(order == PieceSender::kUnordered || order != passed->second.first);
      }
      missing.erase(id);
    };
    const auto turn = [&] {
      sender.send(net, conn);
      RC_ASSERT(net.unsent(conn) <= kStreamsMax * kPieceBytes * 2);  // a stream may end one frame and begin another
      net.receive(conn, net.take_output(conn));
      RC_ASSERT(consume_frames(net, conn, arrived, &receiver));
    };
    for (uint32_t id = 0; id < 24; ++id) {
      constexpr PieceSender::Order kOrders[] = {1, 2, PieceSender::kUnordered, PieceSender::kUnordered,
                                                PieceSender::kBehindAll};
      const PieceSender::Order order = kOrders[random.below(std::size(kOrders))];
      const size_t size = random.below(2) == 0 ? 9 : kCopiedBytesMax + kPieceBytes + random.below(3) - 1;
      const std::string_view tail = std::string_view(*large).substr(id, size);
      missing[id] = {order, tail};
      if (sender.takes(order, tail)) {
        sender.add(order, protocol::FrameType::reply, encode(id), tail);
      } else {
        protocol::append_frame(*net.output(conn), {protocol::FrameType::reply, kWireVersion}, id, tail);
      }
      if (random.below(3) == 0) turn();
    }
    while (!sender.empty()) turn();
    turn();
    RC_ASSERT(missing.empty());
    RC_ASSERT(sender.bytes() + sender.waiting_bytes() == size_t{0});
  });
}

TEST_CASE("PieceSender: pieces wait for the other end, but not for the end of other frames") {
  chainring::test::FakeTransport net;
  const ConnId conn = net.accept();
  const auto large = offer(std::string(2 * kCopiedBytesMax, 'x'));
  PieceSender sender;
  sender.add(1, protocol::FrameType::request, {}, *large);
  CHECK(large.use_count() == 2);
  sender.send(net, conn);
  CHECK_FALSE(sender.is_due(net, conn));
  net.output(conn)->append(*large);
  for (int i = 0; i < 4; ++i) net.take_output(conn, kPieceBytes);
  CHECK(sender.is_due(net, conn));
}

TEST_CASE("PieceReceiver.add: refuses pieces that do not fit") {
  PieceReceiver receiver;
  const auto add = [&](uint8_t stream, uint32_t size, std::string_view bytes) {
    const std::string payload = encode(protocol::Piece{stream, protocol::FrameType::reply, size}).append(bytes);
    protocol::Frame frame{protocol::FrameType::piece, payload};
    std::shared_ptr<const std::string> owner;
    return receiver.add(frame, owner);
  };
  REQUIRE(add(0, 4, "ab") == protocol::FrameState::need_more);
  CHECK(add(kStreamsMax, 4, "ab") == protocol::FrameState::error);
  CHECK(add(1, UINT32_MAX, "ab") == protocol::FrameState::error);
  CHECK(add(0, 5, "c") == protocol::FrameState::error);
  CHECK(add(0, 4, "cde") == protocol::FrameState::error);
}

}  // namespace chainring::peer
