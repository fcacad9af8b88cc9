// The messages that slots keep: in the mailboxes, and on their way from a node to the listening processes.
#include "node/channels/deliveries.h"

#include "protocol/wire/pacing.h"
#include "tests/node/scene.h"

namespace chainring::node::test {
namespace {

constexpr Incarnation kListener = 0xa9;

std::string kept_message(Sequence record, std::string_view text,
                         std::vector<protocol::Addressee> to = {{kListener, 1}}) {
  return encode(protocol::SlotMessage{{{1, record}}, "a", text, 0, std::move(to)});
}

std::string describe_delivery(const protocol::Delivery& delivery, std::string_view text) {
  return concat(delivery.head.content == protocol::MessageContent::lost ? "lost" : text,
                delivery.to.is_overdue ? "!" : "");
}

struct Listening {
  void link() {
    listener = scene.router(kListener);
    scene.send(listener, protocol::FrameType::listeners,
               protocol::Listeners{++version, true, 0, {{protocol::ChannelKind::channel, "a", 1}}});
  }
  void unlink() {
    scene.net.disconnect(listener);
    scene.settle();
  }
  void confirm(Sequence record) {
    scene.send(listener, protocol::FrameType::delivered, protocol::Delivered{{{slot, {1, record}}}});
  }
  Said heard() {
    Said said;
    for (const Frame& frame : scene.frames(listener)) {
      if (frame.type == protocol::FrameType::listeners_missed)
        said.push_back(concat("missed above ", decode<protocol::ListenersMissed>(frame.payload).value().version));
      protocol::Delivery delivery;
      std::string_view text;
      if (frame.type == protocol::FrameType::delivery && protocol::split_payload(frame.payload, delivery, text))
        said.push_back(describe_delivery(delivery, text));
    }
    return said;
  }

  Scene scene;
  const Slot slot = protocol::slot_of("a");
  ConnId listener = kNoConn;
  uint64_t version = 0;
};

}  // namespace

TEST_CASE_METHOD(Listening, "Deliveries: a new head sends the messages that are not confirmed",
                 "[messages-kept][messages-arrive]") {
  scene.serve({kOther, kSelf});
  const ConnId head = scene.predecessor();
  link();
  for (Sequence sequence = 1; sequence <= 3; ++sequence) {
    const std::string message = kept_message(sequence, concat(sequence));
    protocol::Record one = record(slot, sequence, "a", {});
    one.earlier = {{protocol::kRecordMessages, message}};
    scene.send(head, protocol::FrameType::records, protocol::Records{{one}});
  }
  scene.pass(Deliveries::kAskInterval);
  CHECK(std::ranges::count(scene.frames(listener), protocol::FrameType::delivered_wanted, &Frame::type) == 1);
  confirm(1);
  scene.table(1, {kOther, kSelf}, 2, {kSelf});
  CHECK(heard().empty());
  scene.table(2, {kSelf});
  CHECK(heard() == Said{"2", "3"});
  confirm(3);
  CHECK(scene.node.store().chains().mailboxes().bytes() == 0);
}

TEST_CASE_METHOD(Listening, "Deliveries: a new link gets what the process has missed, or hears of the gap",
                 "[messages-kept][gap-closes]") {
  scene.serve({kSelf});
  const ConnId router = scene.router();
  link();
  scene.ask(router, 1, {"PUBLISH", "a", "x"}, 1);
  unlink();
  scene.ask(router, 2, {"PUBLISH", "a", "y"}, 2);
  link();
  CHECK(heard() == Said{"missed above 1", "x", "y"});
  unlink();
  scene.pass((Deliveries::kKeptForTimeouts + 1) * node_settings().number(Setting::request_timeout_ms) *
             kMicrosPerMilli);
  CHECK(scene.node.store().chains().mailboxes().bytes() == 0);
  link();
  CHECK(heard() == Said{"missed above 0", "lost!"});
}

TEST_CASE_METHOD(Listening, "Deliveries: a former head is idle from the first map under which it had no lease",
                 "[gap-closes]") {
  const bool keeps_lease = GENERATE(false, true);
  scene.serve({kSelf}, keeps_lease ? 100 * kSecond : kSecond / 10);  // under map 2
  link();
  scene.ask(scene.router(), 1, {"PUBLISH", "unheard", "x"}, 1);
  unlink();
  scene.advance(kSecond / 5);
  scene.table(1, {kSelf});
  scene.table(1, {kSelf}, 2, {kOther});
  scene.table(2, {kOther});
  scene.lease();
  link();
  const std::vector<Frame> frames = scene.frames(listener);
  const auto missed = std::ranges::find(frames, protocol::FrameType::listeners_missed, &Frame::type);
  REQUIRE(missed != frames.end());
  CHECK(decode<protocol::ListenersMissed>(missed->payload).value().idle_since == (keeps_lease ? 5 : 3));
}

TEST_CASE_METHOD(Listening,
                 "Deliveries: a reply waits for the other listening processes, but only once for a frozen one",
                 "[reply-follows-message]") {
  scene.serve({kSelf});
  const ConnId router = scene.router();
  link();
  scene.ask(router, 1, {"PUBLISH", "a", "x"}, 1);
  scene.ask(router, 2, {"PUBLISH", "a", "x"}, 1);  // a retry
  CHECK(scene.replies(router).empty());
  confirm(1);
  CHECK(scene.replies(router).size() == 2);
  scene.ask(router, 3, {"PUBLISH", "a", "y"}, 2);
  scene.pass(Deliveries::kReplyWaitMax);
  CHECK(scene.replies(router) == Said{"3 0 1 :1\r\n"});
  scene.ask(router, 4, {"PUBLISH", "a", "z"}, 3);
  CHECK(scene.replies(router) == Said{"4 0 1 :1\r\n"});
  CHECK(heard() == Said{"x", "y", "!", "z!"});
}

TEST_CASE_METHOD(Listening, "Deliveries: a reply does not wait for a process that has been silent for a lease",
                 "[reply-follows-message]") {
  scene.serve({kSelf});
  const ConnId router = scene.router();
  link();
  const Micros silence = (node_settings().number(Setting::lease_ms) + 200) * kMicrosPerMilli;
  const Micros before = silence / GENERATE(1, 2);
  const bool has_link = GENERATE(true, false);
  if (!has_link) unlink();
  scene.pass(before);
  scene.ask(router, 1, {"PUBLISH", "a", "x"}, 1);
  scene.pass(silence - before);
  CHECK(scene.replies(router) == Said{has_link ? "1 0 1 :1\r\n" : "1 0 1 :0\r\n"});
  if (!has_link) link();
  CHECK(heard() == (has_link ? Said{"x", "!"} : Said{"missed above 1", "x", "!"}));
}

TEST_CASE_METHOD(Listening, "Deliveries: a frozen process holds up only the publishers of its own messages",
                 "[held-apart]") {
  scene.serve({kSelf});
  const ConnId router = scene.router(), other = scene.router(kListener + 1);
  link();
  scene.send(other, protocol::FrameType::listeners,
             protocol::Listeners{1, true, 0, {{protocol::ChannelKind::channel, "{a}b", 1}}});
  scene.ask(router, 1, {"PUBLISH", "a", "x"}, 1);
  scene.ask(router, 2, {"PUBLISH", "{a}b", "y"}, 2);
  scene.ask(router, 3, {"PUBLISH", "a", "x"}, 1);  // a retry
  CHECK(scene.replies(router).empty());
  scene.send(other, protocol::FrameType::delivered, protocol::Delivered{{{slot, {1, 2}}}});
  CHECK(scene.replies(router) == Said{"2 0 1 :1\r\n"});
  confirm(1);
  CHECK(scene.replies(router).size() == 2);
}

TEST_CASE_METHOD(Listening, "Deliveries: nobody waits for a process that says that it is full", "[laggards-closed]") {
  scene.serve({kSelf});
  const ConnId router = scene.router();
  link();
  scene.ask(router, 1, {"PUBLISH", "a", "x"}, 1);
  scene.send(listener, protocol::FrameType::delivered, protocol::Delivered{{{slot, {1, 1}}}, true});
  CHECK(scene.replies(router) == Said{"1 0 1 :1\r\n"});
}

TEST_CASE_METHOD(Listening, "Deliveries: only the publishers of a paced channel wait, and not for long",
                 "[bursts-paced]") {
  scene.serve({kSelf});
  link();
  scene.send(listener, protocol::FrameType::listeners,
             protocol::Listeners{++version, false, 0, {{protocol::ChannelKind::channel, "{a}b", 1}}});
  const ConnId router = GENERATE(false, true) ? listener : scene.router();
  const auto answered = [&] {
    std::vector<uint64_t> ids;
    for (const Frame& frame : scene.frames(router)) {
      protocol::Reply reply;
      std::string_view body;
      if (frame.type == protocol::FrameType::reply && protocol::split_payload(frame.payload, reply, body))
        ids.push_back(reply.id);
    }
    return ids;
  };
  const auto pace = [this](Sequence record) {
    scene.send(listener, protocol::FrameType::delivered,
               protocol::Delivered{{{slot, {1, record}}}, false, {protocol::key_hash("a")}});
  };
  pace(0);
  scene.ask(router, 1, {"PUBLISH", "a", "x"}, 1);
  scene.ask(router, 2, {"PUBLISH", "{a}b", "y"}, 2);
  scene.pass(protocol::kPaceInterval / 2);
  pace(2);
  CHECK(answered() == std::vector<uint64_t>{2});
  SECTION("its reader has caught up") { confirm(2); }
  SECTION("it stays paced") { scene.pass(protocol::kPaceInterval / 2); }
  CHECK(answered() == std::vector<uint64_t>{1});
  pace(2);
  scene.ask(router, 3, {"PUBLISH", "a", std::string(Deliveries::kShortTextBytesMax + 1, 'x')}, 3);
  scene.ask(router, 4, {"PUBLISH", "a", "x"}, 4);
  const auto stay_paced = [&](Micros time) {
    for (constexpr Micros kStep = protocol::kPaceInterval / 2; time > 0; time -= kStep, scene.pass(kStep)) pace(4);
  };
  stay_paced(protocol::kPaceInterval);
  CHECK(answered() == std::vector<uint64_t>{4});
  stay_paced(Deliveries::kReplyWaitMax - protocol::kPaceInterval);
  CHECK(answered() == std::vector<uint64_t>{3});
}

TEST_CASE_METHOD(Listening, "Deliveries: a message that travels in chunks is paced too", "[bursts-paced]") {
  scene.serve({kSelf});
  const ConnId router = scene.router();
  link();
  scene.ask(router, 1, {"PUBLISH", "a", std::string(3'000'000, 'x')}, 1);
  for (int i = 0; i < 20; ++i) scene.pass(kMicrosPerMilli);
  REQUIRE_FALSE(scene.node.store().chains().mailboxes().empty());
  const Sequence last = scene.node.store().chains().applied(slot);
  scene.send(listener, protocol::FrameType::delivered,
             protocol::Delivered{{{slot, {1, last}}}, false, {protocol::key_hash("a")}});
  scene.pass(10 * kMicrosPerMilli);
  CHECK(scene.replies(router).empty());
  confirm(last);
  CHECK(scene.replies(router) == Said{"1 0 1 :1\r\n"});
}

TEST_CASE("Deliveries: a burst is paced for the subscribers of the head itself", "[bursts-paced]") {
  Settings settings = node_settings();
  settings.set_system_memory({kNodeBaseBytes + (20 << 20), true});
  REQUIRE(settings.set(Setting::maxmemory, "auto").ok());
  Scene scene(settings);
  scene.serve({kSelf});
  const ConnId router = scene.router(), subscriber = scene.client();
  scene.say(subscriber, "SUBSCRIBE a");
  scene.pass(kSecond);
  const std::string text(static_cast<size_t>(settings.memory_budget().clients / 10), 'v');
  for (uint64_t id = 1; id <= 8; ++id, scene.pass(10 * kMicrosPerMilli))
    scene.ask(router, id, {"PUBLISH", "a", text}, id);
  const size_t answered = scene.replies(router).size();
  CHECK(answered <= 5);
  CHECK(scene.net.take_output(subscriber).size() > 8 * text.size());
  scene.pass(10 * kMicrosPerMilli);
  CHECK(answered + scene.replies(router).size() == 8);
}

TEST_CASE("Mailboxes: the fullest one loses its committed messages, and a copy has the same",
          "[messages-kept][gap-closes]") {
  Mailboxes tail, learner;
  REQUIRE(tail.keep(7, kept_message(1, std::string(1000, 'x'), {{1}})));
  REQUIRE(tail.keep(7, kept_message(2, "y", {{1}, {2}}) + kept_message(3, "z", {{1}, {2}})));
  CHECK_FALSE(tail.keep(7, kept_message(3, "again", {{1}})));
  CHECK_FALSE(tail.keep(7, "malformed"));
  tail.trim(1000, [](Slot) { return 2; });
  REQUIRE(learner.keep(7, tail.copy(7)));
  CHECK(learner.bytes() == tail.bytes());
  Said sent;
  for (const Incarnation process : {1, 2, 1})
    learner.send(process, 7, 3,
                 [&](const auto& delivery, auto text) { sent.push_back(describe_delivery(delivery, text)); });
  CHECK(sent == Said{"lost", "z", "y", "z"});
  learner.forget_slot(7);
  CHECK(learner.empty());
  CHECK(learner.bytes() == 0);
}

}  // namespace chainring::node::test
