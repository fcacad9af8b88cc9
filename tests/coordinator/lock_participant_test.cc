// The lock keyspace as a part of transactions over several slots.

#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "coordinator/lock_participant.h"
#include "tests/coordinator/lock_service_fixture.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

using protocol::FrameType;
using Verdict = protocol::Vote::Verdict;

constexpr ConnId kHome = 40;

struct Spanning : LockServiceFixture, LockParticipant::Links {
  struct Heard {
    Verdict verdict = Verdict::yes;
    std::string body;
  };

  void send(ConnId via, FrameType type, std::string_view payload) override {
    REQUIRE(via == kHome);
    if (const auto vote = decode<protocol::Vote>(payload); vote && type == FrameType::vote) {
      votes[vote->id.number] = {vote->verdict, std::string(vote->body)};
    }
    if (type == FrameType::finished) ++finished;
    if (type == FrameType::ask_outcome) ++asked;
  }
  [[nodiscard]] ConnId link_of_head(Slot) const override { return kHome; }

  static protocol::TransactionId id(uint64_t number) { return {5, 1, number}; }
  template <class Message>
  void tell(FrameType type, const Message& message, bool leads = true) {
    const std::string payload = encode(message);
    part.on_frame(kHome, {type, payload, 0}, leads);
  }
  void prepare(uint64_t number, const std::vector<std::string_view>& lines, std::vector<std::string> marks = {},
               bool claimed = false) {
    const std::string work = transaction_payload(lines, std::move(marks));
    protocol::Prepare prepare;
    prepare.id = id(number);
    prepare.slot = protocol::kLockPart;
    prepare.claimed = claimed;
    prepare.work = work;
    tell(FrameType::prepare, prepare);
  }
  void end(uint64_t number, bool happens) {
    tell(FrameType::outcome, protocol::Outcome{id(number), protocol::kLockPart, happens});
  }
  void commit_all() {
    for (; committed < log.size(); ++committed) {
      const uint64_t index = first_index + committed;
      const Result<Applied> applied = state.apply(index, log[committed]);
      REQUIRE(applied.ok());
      lock_service.applied(index, *applied);
      part.applied(index, *applied);
    }
  }
  std::string answer_to(uint64_t request) {
    confirm();
    commit_all();
    return answers.contains(request) ? answers[request].second : "none";
  }
  std::string mark_of(std::string_view lock) {
    protocol::ReplyValue value;
    const std::string reply = run(concat("WATCH ", lock));
    REQUIRE(protocol::parse_reply(reply, value).state == protocol::ReplyExtent::State::ready);
    return value.text;
  }

  LockParticipant part{state, lock_service, *this, *this};
  std::map<uint64_t, Heard> votes;
  int finished = 0;
  int asked = 0;
};

}  // namespace

TEST_CASE("Locks in a transaction: they change with its outcome, and others wait until then (T3, T8)", "[T3][T9]") {
  Spanning f;
  f.run("SET lock:a me NX PX 5000");
  const uint64_t token = f.state.locks().find(0, "lock:a")->token;
  f.prepare(1, {"GET lock:a", "DEL lock:a", "SET lock:b me NX PX 3000"});
  const uint64_t behind_proposal = f.submit("GET lock:a");
  CHECK(f.answer_to(behind_proposal) == "none");
  REQUIRE(f.votes.contains(1));
  CHECK(f.votes[1].body == "*3\r\n$2\r\nme\r\n:1\r\n+OK\r\n");
  CHECK(f.state.locks().is_held_by(0, "lock:a", "me"));
  CHECK(f.state.locks().find(0, "lock:b") == nullptr);

  const uint64_t taker = f.submit("SET lock:b you NX PX 3000");
  const uint64_t elsewhere = f.submit("SET lock:c you NX PX 3000");
  const uint64_t flush = f.submit("LOCK FLUSH");
  CHECK(f.answer_to(elsewhere) == "+OK\r\n");
  CHECK(f.answer_to(taker) == "none");
  CHECK(f.answer_to(flush) == "none");
  f.end(1, true);
  CHECK(f.answer_to(taker) == "$-1\r\n");
  CHECK(f.answer_to(behind_proposal) == "$-1\r\n");
  CHECK(f.finished == 1);
  CHECK(f.answer_to(flush) == ":2\r\n");
  CHECK(f.state.locks().last_token() > token);
}

TEST_CASE("Locks in a transaction: nothing has happened when it is given up") {
  Spanning f;
  f.run("SET lock:a me NX PX 5000");
  f.prepare(1, {"DEL lock:a"});
  f.commit_all();
  const uint64_t waits = f.submit("GET lock:a");
  f.end(1, false);
  CHECK(f.answer_to(waits) == "$2\r\nme\r\n");
  CHECK(f.run("PTTL lock:a") == ":5000\r\n");
  CHECK(f.finished == 0);
}

TEST_CASE("Locks in a transaction: a leader that stops leading tells home that its part will not be voted on") {
  Spanning f;
  f.prepare(1, {"SET lock:a me"});
  f.prepare(2, {"SET lock:a you"}, {}, true);
  CHECK(f.votes.empty());
  f.part.resign();
  CHECK(f.votes[1].verdict == Verdict::moved);
  CHECK(f.votes[2].verdict == Verdict::moved);
}

TEST_CASE("Locks in a transaction: none expires before the outcome, and each in time behind it") {
  Spanning f;
  f.run("SET lock:a me NX PX 1000");
  f.prepare(1, {"GET lock:a"});
  f.commit_all();
  f.pass(2000);
  f.commit_all();
  CHECK(f.state.locks().find(0, "lock:a") != nullptr);
  const uint64_t taker = f.submit("SET lock:a you NX PX 1000");
  CHECK(f.answer_to(taker) == "none");
  f.end(1, true);
  CHECK(f.answer_to(taker) == "+OK\r\n");
}

TEST_CASE("Locks in a transaction: a watched lock that has changed, and commands that locks do not know") {
  Spanning f;
  f.run("SET lock:a me NX PX 1000");
  const std::string mark = f.mark_of("lock:a");
  f.prepare(1, {"GET lock:a"}, {mark});
  f.commit_all();
  CHECK(f.votes[1].verdict == Verdict::yes);
  f.end(1, true);
  f.commit_all();
  f.run("SET lock:a you");
  f.prepare(2, {"GET lock:a"}, {mark});
  CHECK(f.votes[2].verdict == Verdict::changed);
  f.prepare(3, {"OBJECT ENCODING lock:a"});
  CHECK(f.votes[3].verdict == Verdict::refused);
}

TEST_CASE("Locks in a transaction: who has all other locks waits, others are told to come again (T13)") {
  Spanning f;
  f.prepare(1, {"INCR lock:n"});
  f.prepare(2, {"INCR lock:n"});
  f.prepare(3, {"INCR lock:n"}, {}, true);
  f.commit_all();
  CHECK(f.votes[1].verdict == Verdict::yes);
  CHECK(f.votes[2].verdict == Verdict::busy);
  CHECK_FALSE(f.votes.contains(3));
  f.end(1, true);
  f.commit_all();
  CHECK(f.votes[3].body == "*1\r\n:2\r\n");
}

TEST_CASE("Locks in a transaction: a write that came before is seen") {
  Spanning f;
  const uint64_t write = f.submit("INCR lock:n");
  f.prepare(1, {"INCR lock:n"}, {}, true);
  f.prepare(2, {"INCR lock:n"});
  CHECK(f.answer_to(write) == ":1\r\n");
  CHECK(f.votes[1].body == "*1\r\n:2\r\n");
  CHECK(f.votes[2].verdict == Verdict::busy);
}

TEST_CASE("Locks in a transaction: the parts are in snapshots, and a new leader asks for their outcomes (T3, T4)") {
  Spanning f;
  f.run("SET lock:a me NX PX 1000");
  f.run("HSET lock:h field value");
  f.prepare(1, {"DEL lock:a", "HSET lock:h field other"});
  f.commit_all();
  f.pass(3000);
  f.commit_all();

  Spanning next;
  REQUIRE(next.state.restore(f.state.snapshot()).ok());
  next.lock_service.begin(f.lock_service.time(), next.now);
  const uint64_t waits = next.submit("HGET lock:h field");
  CHECK(next.answer_to(waits) == "none");
  next.part.tick(next.now.mono);
  CHECK(next.asked == 0);
  next.part.tick(next.now.mono + LockParticipant::kAskInterval);
  CHECK(next.asked == 1);
  next.end(1, true);
  CHECK(next.answer_to(waits) == "$5\r\nother\r\n");
  CHECK(next.state.locks().find(0, "lock:a") == nullptr);
  CHECK(next.finished == 1);
}

TEST_CASE("Locks in a transaction: only the leader takes part, and only an entry proves the end", "[T5]") {
  Spanning f;
  const std::string work = transaction_payload({"GET lock:a"});
  protocol::Prepare prepare;
  prepare.id = Spanning::id(1);
  prepare.work = work;
  f.tell(FrameType::prepare, prepare, false);
  CHECK(f.votes[1].verdict == Verdict::moved);
  f.end(9, true);  // this coordinator may not know yet what another one has promised
  CHECK(f.finished == 0);
  f.commit_all();
  CHECK(f.finished == 1);
}

TEST_CASE("Locks in a transaction: walks wait for those that were there, not for later ones (T11)") {
  Spanning f;
  f.run("SET lock:a me NX PX 9000");
  f.prepare(1, {"DEL lock:a"});
  f.commit_all();
  const uint64_t keys = f.submit("KEYS lock:*");
  CHECK(f.answer_to(keys) == "none");
  f.prepare(2, {"SET lock:b me"});
  f.commit_all();
  f.end(1, true);
  CHECK(f.answer_to(keys) == "*0\r\n");
}

}  // namespace chainring::coordinator
