// The scripts of limited users at a node, in one slot and over several.
#include <string>

#include "tests/node/transaction/part.h"

#include <catch2/catch.hpp>

namespace chainring::node::test {
namespace {

constexpr std::string_view kSetOthers = "redis.call('set', KEYS[1], 'ann') return redis.pcall('set', '{a}bob', 'ann')";

void tell_users(Scene& scene, uint64_t revision, uint64_t revoked_at) {
  scene.send(scene.coordinator, FrameType::users,
             protocol::UserList{revision, revoked_at, {"user ann on nopass ~{?}ann +@all"}});
  scene.send(scene.coordinator, FrameType::shared, protocol::Shared{});
  scene.lease();
}

// Sends the command as a router does. With kRequestTransaction it is the only command of a transaction.
void ask_as(Scene& scene, ConnId router, uint64_t id, protocol::Judgement judged, uint16_t flags, const Words& words) {
  protocol::Request request;
  request.id = request.number = id;
  request.epoch = 1;
  request.attempt = static_cast<uint32_t>(id);
  request.slot = protocol::slot_of("a");
  request.flags = flags | protocol::kRequestWrite | protocol::kRequestJudged;
  request.judged = judged;
  std::string command;
  protocol::append_request(command, words);
  scene.send(router, FrameType::request, request,
             (flags & protocol::kRequestTransaction) != 0 ? work({words}) : command);
  scene.settle();
}

// The refused keys and the replies that the router has got, in their order.
std::string refusals_and_replies(Scene& scene, ConnId router) {
  std::string said;
  for (const Frame& frame : scene.frames(router)) {
    protocol::Reply reply;
    std::string_view body;
    if (frame.type == FrameType::script_ran) {
      const protocol::ScriptRan ran = decode<protocol::ScriptRan>(frame.payload).value();
      for (const auto& refusal : ran.refused) append_text(said, "refused ", refusal.object, "; ");
    } else if (frame.type == FrameType::reply && protocol::split_payload(frame.payload, reply, body)) {
      said += reply.status == protocol::ReplyStatus::bounced ? "bounced" : body;
    }
  }
  return said;
}

}  // namespace

TEST_CASE("Node: the calls of a limited user's script are judged wherever it runs", "[scripts-judged][steps-trusted]") {
  constexpr uint16_t kQueued = protocol::kRequestTransaction;
  constexpr uint16_t kSpans = kQueued | protocol::kRequestSpans;
  const uint16_t flags = GENERATE_COPY(as<uint16_t>(), 0, kQueued, kSpans, kSpans | protocol::kRequestSingle);
  const std::string script = concat(GENERATE("", "for i = 1, 1e6 do end "), kSetOthers);
  Part part;
  tell_users(part.scene, 1, 0);
  const ConnId router = part.scene.router();
  ask_as(part.scene, router, 1, {1, "ann"}, flags, {"EVAL", script, "1", "{a}ann"});
  const std::string said = refusals_and_replies(part.scene, router);
  CHECK_THAT(said, Catch::StartsWith("refused {a}bob; "));
  CHECK_THAT(said, Catch::EndsWith("-ERR ACL failure in script: No permissions to access a key\r\n"));
  CHECK(part.scene.say(part.client, "MGET {a}ann {a}bob") == "*2\r\n$3\r\nann\r\n$-1\r\n");

  // The next script uses the same interpreter and the same execution.
  ask_as(part.scene, router, 2, {1}, flags | protocol::kRequestHeadAnswers, {"EVAL", script, "1", "{a}ann"});
  CHECK_THAT(refusals_and_replies(part.scene, router), Catch::EndsWith("+OK\r\n") && !Catch::Contains("refused"));
}

TEST_CASE("Node: of a script's many refusals, only the first are told") {
  Part part;
  tell_users(part.scene, 1, 0);
  const ConnId router = part.scene.router();
  const std::string_view script = "for i = 1, 100 do redis.pcall('get', ('k'):rep(5000)) end";
  ask_as(part.scene, router, 1, {1, "ann"}, 0, {"EVAL", script, "1", "{a}ann"});
  std::string expected;
  for (size_t i = 0; i < protocol::ScriptRefusals::kRefusalsMax; ++i) {
    append_text(expected, "refused ", std::string(protocol::ScriptRefusals::kObjectBytesMax, 'k'), "; ");
  }
  CHECK(refusals_and_replies(part.scene, router) == concat(expected, "$-1\r\n"));
}

TEST_CASE("TransactionLeader: a script that has waited for its keys does not begin after a revocation",
          "[requests-state-revision]") {
  const bool revokes = GENERATE(false, true);
  Part part;
  tell_users(part.scene, 1, 0);
  REQUIRE(part.step(1, {"INCR", "{b}ann"}) == ":1\r\n");
  const ConnId router = part.scene.router();
  const uint16_t flags = protocol::kRequestTransaction | protocol::kRequestSpans | protocol::kRequestSingle |
                         protocol::kRequestHeadAnswers;
  ask_as(part.scene, router, 1, {1}, flags, {"EVAL", "return redis.call('incr', KEYS[1])", "2", "{a}ann", "{b}ann"});
  REQUIRE(refusals_and_replies(part.scene, router).empty());

  tell_users(part.scene, 2, revokes ? 2 : 0);
  part.end(1, "{b}ann", false);
  part.scene.pass(10 * kMicrosPerMilli);
  CHECK(refusals_and_replies(part.scene, router) == (revokes ? "bounced" : ":1\r\n"));
  CHECK(part.scene.say(part.client, "EXISTS {a}ann") == (revokes ? ":0\r\n" : ":1\r\n"));
}

}  // namespace chainring::node::test
