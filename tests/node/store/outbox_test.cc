#include "node/store/outbox.h"

#include <catch2/catch.hpp>

using namespace chainring;
using namespace chainring::node;

namespace {

struct Sink final : ReplyReceiver {
  void release(Slot, const Destination& to, std::string_view reply) override {
    said.push_back(std::to_string(to.request) + ":" + std::string(reply));
  }
  void unsettled(Slot, const Destination& to) override { said.push_back(std::to_string(to.request) + ":unsettled"); }
  void release_all(const Destination& to, std::span<const protocol::SlotRange> slots, std::string_view reply) override {
    said.push_back(std::to_string(to.request) + ":" + std::string(reply) + ":" + std::to_string(slots.size()));
  }
  Destination to(uint64_t request) { return {this, 1, request}; }
  // `name` is what `said` calls the client.
  Destination to_client(uint64_t name, Micros came_at = 0) { return {this, kNoConn, name, {name, 0}, came_at}; }

  std::vector<std::string> said;
};

using Said = std::vector<std::string>;

}  // namespace

TEST_CASE("Outbox: replies leave when what they rest on is committed, and not before") {
  Outbox held;
  Sink sink;
  held.hold(3, 2, sink.to(1), "a");
  held.hold(3, 1, sink.to(2), "b");
  held.hold(4, 1, sink.to(3), "c");
  held.committed(3, 1);
  CHECK(sink.said == Said{"2:b"});
  held.committed(3, 2);
  CHECK(sink.said == Said{"2:b", "1:a"});
  CHECK(held.count() == 1);
}

TEST_CASE("Outbox: a slot that goes leaves its requests unsettled") {
  Outbox held;
  Sink sink;
  held.hold(3, 2, sink.to(1), "a");
  held.dropped(3, false);
  CHECK(sink.said == Said{"1:unsettled"});
  CHECK(held.count() == 0);
}

TEST_CASE("Outbox.bytes: those of what is held", "[memory-backpressure]") {
  Outbox held;
  Sink sink;
  const std::string long_reply(10'000, 'x');
  held.hold(3, 1, sink.to(1), long_reply);
  held.hold(4, 1, sink.to(2), long_reply);
  const std::pair<Slot, Sequence> needs[] = {{3, 2}, {4, 2}};
  held.hold_all(needs, {}, sink.to(3), long_reply);
  CHECK(held.bytes() > 30'000);
  CHECK(held.bytes() < 31'000);
  held.committed(3, 1);
  CHECK(held.bytes() < 21'000);
  held.committed(3, 2);
  held.dropped(4, false);
  CHECK(held.bytes() == 0);
}

TEST_CASE("Outbox: a reply over several slots waits for the last, and a link hears nothing of it when one was lost") {
  Outbox held;
  Sink sink;
  const std::pair<Slot, Sequence> needs[] = {{3, 1}, {4, 1}, {5, 1}};
  held.hold_all(needs, {{3, 5}, {9, 9}}, sink.to(1), "ok");
  held.committed(3, 1);
  held.committed(5, 1);
  CHECK(sink.said.empty());
  SECTION("all are committed") {
    held.committed(4, 1);
    CHECK(sink.said == Said{"1:ok:2"});
  }
  SECTION("one was lost") {
    held.dropped(4, false);
    CHECK(sink.said == Said{"1::0"});
  }
  CHECK(held.count() == 0);
  CHECK(held.bytes() == 0);
}

TEST_CASE("Outbox: a client is told nothing of several slots when one of them was lost", "[reply-waits]") {
  Outbox held;
  Sink sink;
  const std::pair<Slot, Sequence> needs[] = {{3, 1}, {4, 1}, {5, 1}};
  held.hold_all(needs, {{3, 5}}, sink.to_client(1), "ok");
  held.committed(3, 1);
  SECTION("whatever becomes of the others") {
    held.dropped(4, false);
    held.committed(5, 1);
    CHECK(sink.said == Said{"1:unsettled"});
  }
  SECTION("and is told of it when what left has gone over to the new chain") {
    held.dropped(4, true);
    held.dropped(5, true);
    CHECK(sink.said == Said{"1:ok:1"});
  }
  CHECK(held.count() == 0);
  CHECK(held.oldest_of_clients() == kNever);
}

TEST_CASE("Outbox: clients are given up by when they asked, and hear nothing of it later") {
  Outbox held;
  Sink sink;
  held.hold(3, 1, sink.to_client(1, 20), "a");
  held.hold(3, 1, sink.to_client(2, 10), "b");  // it has waited to be executed
  held.hold(3, 1, sink.to(3), "c");
  const std::pair<Slot, Sequence> needs[] = {{3, 1}, {4, 1}};
  held.hold_all(needs, {}, sink.to_client(4, 15), "d");
  CHECK(held.oldest_of_clients() == 10);
  held.give_up_clients(9);
  CHECK(sink.said.empty());
  held.give_up_clients(15);
  CHECK(sink.said == Said{"2:unsettled", "4:unsettled"});
  CHECK(held.oldest_of_clients() == 20);
  CHECK(held.count() == 2);
  sink.said.clear();
  held.committed(4, 1);
  held.committed(3, 1);
  CHECK(sink.said == Said{"1:a", "3:c"});
  CHECK(held.oldest_of_clients() == kNever);
}

TEST_CASE("Outbox: what rests on an old record is put before any number that rest on newer ones") {
  constexpr uint64_t kMany = 100'000;  // a walk past all of them for each would take minutes
  Outbox held;
  Sink sink;
  for (uint64_t i = 0; i < kMany; ++i) held.hold(3, 2, sink.to(2), "new");
  for (uint64_t i = 0; i < kMany; ++i) held.hold(3, 1, sink.to(1), "old");
  held.committed(3, 1);
  CHECK(sink.said == Said(kMany, "1:old"));
  held.committed(3, 2);
  CHECK(sink.said.size() == 2 * kMany);
  CHECK(sink.said.back() == "2:new");
}

TEST_CASE("Outbox: what is pushed leaves in order with replies, and nobody misses it when its slot is lost") {
  Outbox held;
  Sink sink;
  Destination pushed = sink.to_client(7);
  pushed.is_message = true;
  held.hold(3, 1, sink.to_client(1), "reply");
  held.hold(3, 1, pushed, "news");
  held.hold(3, 2, pushed, "more");
  CHECK(held.oldest_of_clients() == 0);
  held.committed(3, 1);
  CHECK(sink.said == Said{"1:reply", "7:news"});
  CHECK(held.oldest_of_clients() == kNever);  // a push has no time limit
  held.dropped(3, false);
  CHECK(sink.said.size() == 2);
  CHECK(held.bytes() == 0);
}
