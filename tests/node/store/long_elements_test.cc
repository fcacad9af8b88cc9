// Single long elements and messages at a node: the sizes of its records and frames, and a fail-over between them.
#include <string>
#include <vector>

#include "protocol/wire/channel_messages.h"
#include "tests/node/scene.h"

#include <catch2/catch.hpp>

namespace chainring::node::test {
namespace {

constexpr size_t kLongElementBytes = size_t{9} << 20;

std::string long_element() {
  std::string text;
  while (text.size() < kLongElementBytes) append_text(text, text.size());
  return text;
}

// The head of a chain of two. The test plays the successor and a router.
struct HeadOfLongElements {
  HeadOfLongElements() {
    scene.serve({kSelf, kOther});
    successor = scene.successor();
    router = scene.router();
  }
  // Acknowledges all records of the key "a", once. Returns false if there were none.
  bool acknowledge() {
    scene.settle();
    const Chains& chains = scene.node.store().chains();
    if (chains.applied(slot) == chains.committed(slot)) return false;
    // The reply to a pop travels too, in the memory that the slot keeps it in [replies-kept].
    CHECK(chains.uncommitted_bytes() < kLongElementBytes / 2 + chains.senders().answer_bytes());
    scene.frames(successor);
    scene.acknowledge(successor, slot, chains.applied(slot));
    return true;
  }
  void write(const std::vector<std::string_view>& words) {
    ++number;
    scene.ask(router, number, words, number);
    while (acknowledge()) continue;
  }
  [[nodiscard]] const engine::Database& database() const { return *scene.node.store().database(); }
  [[nodiscard]] bool has_staged_note() const {
    const auto notes = database().keys_in(slot, engine::kNotesDatabase, SIZE_MAX);
    return std::any_of(notes.begin(), notes.end(), [](std::string_view name) { return name.starts_with('s'); });
  }

  Scene scene;
  const Slot slot = protocol::slot_of("a");
  ConnId successor, router;
  uint64_t number = 0;
};

}  // namespace

TEST_CASE("Store: a long element goes in short records, and the next head finishes staging it", "[long-elements]") {
  HeadOfLongElements head;
  Scene& scene = head.scene;
  const std::string element = long_element();
  scene.ask(head.router, 1, {"HSET", "a", "f", element}, 1);
  const bool decided = GENERATE(false, true);
  REQUIRE(head.acknowledge());
  while (decided && !head.has_staged_note()) REQUIRE(head.acknowledge());
  const ConnId reader = scene.client();
  CHECK(scene.say(reader, "HGET a f").empty());

  scene.table(1, {kSelf, kOther}, 2, {kSelf});
  scene.table(2, {kSelf});
  scene.pass(kSecond);
  scene.settle();
  const std::string whole = concat('$', element.size(), "\r\n", element, "\r\n");
  CHECK((scene.net.take_output(reader) == (decided ? whole : "$-1\r\n")));
  CHECK(head.database().keys_in(head.slot, engine::kNotesDatabase, 1).empty());
}

TEST_CASE("Store: a short command on a long element gives way, and has short records", "[long-elements]") {
  HeadOfLongElements head;
  const std::string element = long_element();
  head.write({"ZADD", "a", "1", element, "2", "b"});
  head.scene.whole_frames(head.router);
  head.scene.ask(head.router, 2, {"ZPOPMIN", "a"}, 2);
  CHECK(head.scene.node.store().busy.contains(head.slot));
  while (head.acknowledge()) continue;
  CHECK(head.database().elements_of(head.slot, "a", 0, engine::ValueType::zset) == 1);
}

TEST_CASE("Store: the reply to HGET of a long element is written over several turns", "[long-elements]") {
  HeadOfLongElements head;
  head.write({"HSET", "a", "f", long_element()});
  head.scene.ask(head.router, 2, {"HGET", "a", "f"});
  CHECK(head.scene.node.store().busy.contains(head.slot));
}

TEST_CASE("Store: a suspended write ends behind a later record of its slot", "[head-expires]") {
  HeadOfLongElements head;
  Scene& scene = head.scene;
  const Chains& chains = scene.node.store().chains();
  scene.ask(head.router, 1, {"RPUSH", "a", long_element(), "b"}, 1);
  while (head.database().elements_of(head.slot, "a", 0, engine::ValueType::list) < 2 ||
         scene.node.store().busy.contains(head.slot) || !scene.node.store().locks().recorded(head.slot).empty()) {
    REQUIRE(head.acknowledge());
    scene.settle();
  }
  // When the last record of RPUSH is committed, the head removes the note of its decision.
  scene.ask(head.router, 2, {"LPOP", "a"}, 2);
  const Sequence before = chains.applied(head.slot);
  scene.advance(kSecond);
  scene.acknowledge(head.successor, head.slot, before);
  while (scene.node.store().busy.contains(head.slot) && chains.applied(head.slot) == before) scene.turn();
  CHECK(scene.node.store().busy.contains(head.slot));
  while (head.acknowledge()) continue;
  CHECK(head.database().elements_of(head.slot, "a", 0, engine::ValueType::list) == 1);
}

TEST_CASE("Store: FLUSHALL removes a long element") {
  HeadOfLongElements head;
  head.write({"HSET", "a", "f", long_element()});
  head.scene.say(head.scene.client(), "FLUSHALL");
  while (head.acknowledge()) continue;
  CHECK(head.database().keys_in(head.slot, 0, 1).empty());
}

TEST_CASE("Node: a long message leaves in pieces, and only frames of other slots pass it",
          "[long-elements][channel-order]") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId router = scene.router();
  scene.send(router, protocol::FrameType::listeners,
             protocol::Listeners{1, true, 0, {{protocol::ChannelKind::pattern, "*", 1}}});
  const std::string message = long_element();
  scene.ask(router, 1, {"PUBLISH", "a", message}, 1);
  scene.ask(router, 2, {"PUBLISH", "a", "behind"}, 2);
  scene.ask(router, 3, {"PUBLISH", "b", "passes"}, 3);
  scene.settle();
  CHECK(scene.net.unsent(router) < 2 * peer::kPieceBytes);
  std::vector<std::string> order;
  for (const Frame& frame : scene.whole_frames(router)) {
    protocol::Reply reply;
    std::string_view body;
    if (frame.type == protocol::FrameType::delivery) {
      const std::string_view text = scene.confirm(router, frame).message;
      order.emplace_back(text == message ? "long" : text.substr(0, 10));
    } else if (frame.type == protocol::FrameType::reply && protocol::split_payload(frame.payload, reply, body)) {
      order.push_back(concat(reply.id));
    }
  }
  CHECK(order == std::vector<std::string>{"passes", "3", "long", "behind", "2", "1"});
}

TEST_CASE("Store: a long message of a script is staged, and reaches its listener whole", "[long-elements]") {
  HeadOfLongElements head;
  const ConnId listener = head.scene.router(0xa7);
  head.scene.send(listener, protocol::FrameType::listeners,
                  protocol::Listeners{1, true, 0, {{protocol::ChannelKind::channel, "news", 1}}});
  const std::string message = long_element();
  protocol::Request request;
  request.id = request.number = request.attempt = request.epoch = 1;
  request.slot = head.slot;
  std::string command;
  const std::vector<std::string_view> words = {"EVAL", "redis.call('PUBLISH', 'news', ARGV[1])", "1", "a", message};
  protocol::append_request(command, words);
  head.scene.send(head.router, protocol::FrameType::request, request, command);
  while (head.acknowledge()) continue;
  size_t heard = 0;
  for (const Frame& frame : head.scene.whole_frames(listener)) {
    if (frame.type != protocol::FrameType::delivery) continue;
    CHECK((head.scene.confirm(listener, frame).message == message));
    ++heard;
  }
  CHECK(heard == 1);
}

}  // namespace chainring::node::test
