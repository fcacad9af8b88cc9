// The numbers and the state of a gate, and the order within the flows that pass it.
#include "session/sender/slot_gate.h"

#include <array>
#include <deque>
#include <set>
#include <vector>

#include "base/random.h"
#include "session/sender/flow.h"
#include "session/sender/lane.h"
#include "tests/session/own_flags.h"
#include "tests/support/fake_transport.h"

#include <rapidcheck.h>
#include <rapidcheck/catch.h>
#include <catch2/catch.hpp>

namespace chainring::session {
namespace {

struct OneGate {
  Outstanding& add(ClientId client, bool write) {
    Outstanding& request = requests.emplace_back();
    request.place = kLockPlace;
    request.flags = write ? protocol::kRequestWrite : 0;
    request.to.ticket.client = client;
    gate.append(request, index);
    return request;
  }
  Outstanding& send(Outstanding& request, Lane& lane) {
    if (request.is_write() && request.number == 0) gate.give_number(request);
    gate.sent(request, &lane == &other ? Stage::at_member : Stage::at_head);
    request.lane = &lane;
    return request;
  }
  Outstanding& send(ClientId client, bool write) { return send(add(client, write), head); }
  void come_back(Outstanding& request) {
    request.lane = nullptr;
    gate.came_back(request);
  }
  void remove(Outstanding& request) {
    if (request.out()) come_back(request);
    gate.remove(request, index);
  }
  [[nodiscard]] protocol::Request header(const Outstanding& request) const { return gate.header(7, request); }

  test::FakeTransport transport;
  Lane head{transport, 1}, other{transport, 2};
  std::deque<Outstanding> requests;
  SlotGates gates{kLockPlace};
  SlotGate& gate = gates[kLockPlace];
  LastRequests index;
};

TEST_CASE("SlotGate: answered_below is the lowest number that is in use, and each flow keeps its order") {
  rc::prop("any order of arrivals, numbers and answers", [](uint64_t seed) {
    SeededRandom random(seed);
    OneGate one;
    std::vector<Outstanding*> open;
    std::set<uint64_t> in_use;
    uint64_t numbers = 0;
    for (int step = 0; step < 300; ++step) {
      const size_t index = random.below(open.size() + 1);
      if (index == open.size() || random.percent(30)) {
        open.push_back(&one.add(random.below(3), random.percent(70)));
      } else if (random.percent(40)) {
        in_use.erase(open[index]->number);
        one.remove(*open[index]);
        open.erase(open.begin() + static_cast<ptrdiff_t>(index));
      } else if (open[index]->number == 0) {
        one.gate.give_number(*open[index]);
        RC_ASSERT(open[index]->number == ++numbers);
        in_use.insert(numbers);
      } else {
        in_use.erase(open[index]->number);
        one.gate.take_number_back(*open[index]);
      }
      std::array<const Outstanding*, 3> last{};
      for (const Outstanding* const request : open) {
        const Outstanding* const previous = std::exchange(last[request->to.ticket.client], request);
        RC_ASSERT((previous == request->own_previous));
      }
      for (ClientId client = 0; client < last.size(); ++client)
        RC_ASSERT((one.gate.last_of(client, one.index) == last[client]));
      RC_ASSERT(one.gate.answered_below() == (in_use.empty() ? numbers + 1 : *in_use.begin()));
    }
  });
}

TEST_CASE_METHOD(OneGate, "SlotGate.bounced: the first bounce of an attempt begins the next one, later ones do not") {
  const Outstanding &a = send(1, true), &b = send(2, false);
  CHECK(header(a).attempt == 0);
  CHECK(gate.bounced(a));
  CHECK_FALSE(gate.bounced(b));
  CHECK(header(a).attempt == 1);
}

TEST_CASE_METHOD(OneGate, "SlotGate: only a probe opens it, which waits for the others unless flows have names") {
  const bool names_flows = GENERATE(false, true);
  gate.name_flows(names_flows);
  Outstanding &a = send(1, true), &b = send(2, true);
  come_back(b);
  REQUIRE(gate.bounced(b));
  gates.close(gate, 0);
  gates.add_parked_flow(gate);
  CHECK(gate.wants_probe() == names_flows);
  come_back(a);
  CHECK_FALSE(gate.note_admission(a));  // It had run before the head stopped.
  REQUIRE(gate.wants_probe());
  send(b, head);
  CHECK_FALSE(gate.wants_probe());
  gates.open_ready();
  CHECK(gate.is_closed());
  CHECK(gate.note_admission(b));
  gates.open_ready();
  CHECK_FALSE(gate.is_closed());
}

TEST_CASE_METHOD(OneGate, "SlotGate.header: names the slot, or none for the lock keyspace") {
  Outstanding& request = send(1, true);
  request.db = 3;
  gate.learn(9);
  gate.learn(5);
  CHECK(header(request).slot == 7);
  CHECK(header(request).db == 3);
  CHECK(header(request).epoch == 9);
  CHECK(header(request).number == 1);
  CHECK(gate.header(kLockPlace, request).slot == protocol::kNoSlot);
}

TEST_CASE_METHOD(OneGate, "SlotGate: an outcome is unknown until the head answers what was sent after the timeout") {
  const Outstanding& before = send(1, false);
  CHECK_FALSE(gate.has_unknown_outcome());
  gate.note_unknown_outcome();
  gate.answered(before);
  CHECK(gate.has_unknown_outcome());
  gate.answered(send(1, false));
  CHECK_FALSE(gate.has_unknown_outcome());
}

TEST_CASE_METHOD(OneGate, "SlotGate.header: a write that may have run says so, a read need not", "[run-once]") {
  Outstanding &write = add(1, true), &read = add(2, false);
  CHECK(own_flags(header(write)) == protocol::kRequestWrite);
  write.may_have_run = read.may_have_run = true;
  CHECK(own_flags(header(write)) == (protocol::kRequestWrite | protocol::kRequestResent));
  CHECK(own_flags(header(read)) == 0);
}

TEST_CASE_METHOD(OneGate,
                 "SlotGate.header: says that all writes were answered, until one times out and a later one commits") {
  const auto all_answered = [&] { return (header(add(9, false)).flags & protocol::kRequestAllAnswered) != 0; };
  const Outstanding& before = send(1, true);
  CHECK(all_answered());
  gate.note_unknown_outcome();
  gate.note_commit(before);
  gate.answered(before);
  CHECK_FALSE(all_answered());
  gate.answered(send(2, false));
  CHECK_FALSE(all_answered());  // the read's reply did not rest on the write that was given up
  Outstanding& after = send(3, true);
  after.may_have_run = true;  // a write that was sent again may be older than the one that timed out
  gate.note_commit(after);
  CHECK_FALSE(all_answered());
  gate.note_commit(send(4, true));
  CHECK(all_answered());
}

TEST_CASE_METHOD(OneGate, "SlotGate.header: a read is for any member only while it is sent as that") {
  Outstanding& read = add(1, false);
  read.flags = protocol::kRequestAnyMember | protocol::kRequestResp3;
  CHECK(own_flags(header(read)) == protocol::kRequestResp3);
  send(read, other);
  CHECK(own_flags(header(read)) == read.flags);
}

TEST_CASE_METHOD(OneGate, "Flow: a write waits for the reads of its own client, however many others there are") {
  CHECK_FALSE(must_wait(add(1, true)));
  Outstanding& read = send(1, false);
  for (size_t i = 0; i < 1000; ++i) send(4, false);
  CHECK_FALSE(must_wait(add(2, true)));
  const Outstanding& write = add(1, true);
  CHECK(must_wait(write));
  remove(read);
  CHECK_FALSE(must_wait(write));
}

TEST_CASE_METHOD(OneGate, "Flow: nothing for the head passes its client's read at another member") {
  Outstanding& first = send(add(1, false), other);
  CHECK(gate.replica_reads() == 1);
  CHECK(gate.out() == 0);
  Outstanding& second = add(1, false);
  CHECK(must_wait(second));
  CHECK_FALSE(must_wait(add(3, false)));
  send(second, head);
  CHECK(would_overtake(second));
  CHECK_FALSE(would_overtake(first));
  remove(first);
  CHECK_FALSE(would_overtake(second));
}

TEST_CASE_METHOD(OneGate, "Flow: an answer overtakes a request of its client that waits to be sent again") {
  Outstanding &first = send(1, false), &second = send(1, false);
  CHECK_FALSE(would_overtake(second));
  come_back(first);
  CHECK(would_overtake(second));
  CHECK_FALSE(would_overtake(send(9, false)));
}

TEST_CASE_METHOD(OneGate, "Flow: a held read is freed by the last of its client's requests before it") {
  Outstanding &first = send(1, true), &second = send(1, true);
  send(2, false);
  Outstanding &read = send(1, false), &next = send(1, false);
  for (Outstanding* const early : {&read, &next}) {
    come_back(*early);
    gate.hold(*early);
  }
  CHECK(unanswered_before(next) == &second);
  CHECK(waits_for_read(add(1, true)));
  CHECK(freed_by(second) == nullptr);
  remove(second);
  CHECK(freed_by(first) == &read);
  remove(first);
  CHECK(freed_by(read) == &next);
  gate.release_held(read);
  gate.release_held(next);
  CHECK_FALSE(gate.holds_any());
}

}  // namespace
}  // namespace chainring::session
