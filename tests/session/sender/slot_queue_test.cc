#include "session/sender/slot_queue.h"

#include <deque>
#include <set>

#include "base/random.h"
#include "session/sender/lane.h"
#include "tests/session/own_flags.h"
#include "tests/support/fake_transport.h"

#include <rapidcheck.h>
#include <rapidcheck/catch.h>
#include <catch2/catch.hpp>

namespace chainring::session {
namespace {

constexpr Place kPlace = 7;

struct IndexedQueue : SlotQueue {
  void remove(Outstanding& request) { SlotQueue::remove(request, index); }
  LastRequests index;
};

Outstanding& add(IndexedQueue& queue, std::deque<Outstanding>& requests, bool write, ClientId client = 0) {
  Outstanding& request = requests.emplace_back();
  request.place = kPlace;
  request.flags = write ? protocol::kRequestWrite : 0;
  request.to.ticket.client = client;
  queue.append(request, queue.index);
  return request;
}

TEST_CASE("SlotQueue.append: writes are numbered from one, reads are not") {
  IndexedQueue queue;
  std::deque<Outstanding> requests;
  CHECK(add(queue, requests, true).number == 1);
  CHECK(add(queue, requests, false).number == 0);
  CHECK(add(queue, requests, true).number == 2);
  CHECK(queue.answered_below() == 1);
}

TEST_CASE("SlotQueue.remove: answered_below is the lowest unanswered number, whatever the order of answers") {
  IndexedQueue queue;
  std::deque<Outstanding> requests;
  Outstanding& first = add(queue, requests, true);
  Outstanding& read = add(queue, requests, false);
  Outstanding& second = add(queue, requests, true);
  Outstanding& third = add(queue, requests, true);
  queue.remove(second);
  CHECK(queue.answered_below() == 1);
  queue.remove(first);
  CHECK(queue.answered_below() == 3);
  queue.remove(read);
  CHECK(queue.answered_below() == 3);
  queue.remove(third);
  CHECK(queue.answered_below() == 4);
  CHECK(queue.empty());
}

TEST_CASE("SlotQueue.remove: answered_below agrees with a set of numbers") {
  rc::prop("any order of arrivals and answers", [](uint64_t seed) {
    SeededRandom random(seed);
    IndexedQueue queue;
    std::deque<Outstanding> requests;
    std::vector<Outstanding*> open;
    std::set<uint64_t> unanswered;
    uint64_t writes = 0;
    for (int step = 0; step < 200; ++step) {
      if (open.empty() || random.percent(50)) {
        Outstanding& request = add(queue, requests, random.percent(50), random.below(3));
        open.push_back(&request);
        if (request.is_write()) {
          ++writes;
          unanswered.insert(request.number);
        }
      } else {
        const size_t index = random.below(open.size());
        unanswered.erase(open[index]->number);
        queue.remove(*open[index]);
        open.erase(open.begin() + static_cast<ptrdiff_t>(index));
      }
      std::array<const Outstanding*, 3> last{};
      for (const Outstanding* const one : open) {
        const Outstanding* const previous = std::exchange(last[one->to.ticket.client], one);
        RC_ASSERT((previous == one->own_previous));
      }
      for (ClientId client = 0; client < last.size(); ++client)
        RC_ASSERT((queue.last_of(client, queue.index) == last[client]));
      RC_ASSERT(queue.answered_below() == (unanswered.empty() ? writes + 1 : *unanswered.begin()));
    }
  });
}

TEST_CASE("SlotQueue.waits_for_read: for reads of the same client, however long the queue is") {
  IndexedQueue queue;
  std::deque<Outstanding> requests;
  const auto of_client = [&](ClientId client, bool write) -> Outstanding& {
    return add(queue, requests, write, client);
  };
  CHECK_FALSE(queue.waits_for_read(of_client(1, true)));
  Outstanding& read = of_client(1, false);
  CHECK_FALSE(queue.waits_for_read(of_client(2, true)));
  CHECK(queue.waits_for_read(of_client(1, true)));
  CHECK_FALSE(queue.waits_for_read(of_client(1, false)));
  queue.remove(read);
  Outstanding& others = of_client(3, false);
  CHECK_FALSE(queue.waits_for_read(of_client(2, true)));
  for (size_t i = 0; i < 1000; ++i) of_client(4, true);
  CHECK_FALSE(queue.waits_for_read(of_client(2, true)));
  CHECK(queue.waits_for_read(of_client(3, true)));
  queue.remove(others);
  queue.remove(requests[4]);
  CHECK_FALSE(queue.waits_for_read(of_client(2, true)));
}

TEST_CASE("SlotQueue.would_overtake: an earlier request of the same client waits to be sent again") {
  IndexedQueue queue;
  std::deque<Outstanding> requests;
  Outstanding& first = add(queue, requests, false);
  Outstanding& second = add(queue, requests, false);
  CHECK_FALSE(queue.would_overtake(second));  // it flows
  queue.park();
  CHECK(queue.would_overtake(second));
  CHECK_FALSE(queue.would_overtake(first));
  CHECK_FALSE(queue.would_overtake(add(queue, requests, false, 9)));
}

TEST_CASE("SlotQueue.bounced: the first bounce of an attempt begins the next one, later ones do not") {
  IndexedQueue queue;
  std::deque<Outstanding> requests;
  Outstanding& a = add(queue, requests, true);
  Outstanding& b = add(queue, requests, false);
  queue.sent(a);
  queue.sent(b);
  CHECK(queue.header(kPlace, a).attempt == 0);
  CHECK(queue.bounced(a));
  CHECK_FALSE(queue.bounced(b));
  CHECK(queue.header(kPlace, a).attempt == 1);
}

TEST_CASE("SlotQueue.serving: an answer counts only when it was sent after the last bounce") {
  IndexedQueue queue;
  std::deque<Outstanding> requests;
  Outstanding& a = add(queue, requests, true);
  Outstanding& b = add(queue, requests, true);
  queue.sent(a);
  queue.sent(b);
  queue.park();
  CHECK(queue.bounced(b));
  queue.answered(a, 3);  // had run before the head stopped
  CHECK_FALSE(queue.serving());
  CHECK(queue.epoch() == 3);
  queue.came_back(a);
  queue.came_back(b);
  queue.sent(b);
  queue.answered(b, 4);
  CHECK(queue.serving());
  CHECK(queue.epoch() == 4);
}

TEST_CASE("SlotQueue.header: names the slot, or none for the lock keyspace") {
  IndexedQueue queue;
  std::deque<Outstanding> requests;
  Outstanding& request = add(queue, requests, true);
  request.db = 3;
  queue.learn(9);
  queue.learn(5);
  const protocol::Request header = queue.header(kPlace, request);
  CHECK(header.slot == kPlace);
  CHECK(header.db == 3);
  CHECK(header.epoch == 9);
  CHECK(header.number == 1);
  CHECK(queue.header(kLockPlace, request).slot == protocol::kNoSlot);
}

// ---- reads that roam

struct TwoLanes {
  test::FakeTransport transport;
  Lane head{transport, 1}, other{transport, 2};
  IndexedQueue queue;
  std::deque<Outstanding> requests;

  Outstanding& of_client(ClientId client, bool write) { return add(queue, requests, write, client); }
  void send(Outstanding& request, Lane* lane) {
    request.replica_read = lane == &other;
    queue.sent(request);
    request.lane = lane;
  }
};

using Kind = SlotQueue::OrderConstraint::Kind;

TEST_CASE("SlotQueue.bond: to the nearest unanswered request of the same client") {
  TwoLanes two;
  IndexedQueue& queue = two.queue;
  Outstanding& read = two.of_client(1, false);
  CHECK(queue.order_constraint(read).kind == Kind::none);
  two.send(read, &two.other);
  CHECK(queue.order_constraint(two.of_client(2, false)).kind == Kind::none);
  Outstanding& next = two.of_client(1, false);
  CHECK(queue.order_constraint(next).kind == Kind::member);
  CHECK(queue.order_constraint(next).lane == &two.other);
  two.send(next, &two.other);
  Outstanding& write = two.of_client(3, true);
  two.send(write, &two.head);
  Outstanding& behind = two.of_client(3, false);
  CHECK(queue.order_constraint(behind).kind == Kind::head);
  CHECK(queue.order_constraint(two.of_client(3, false)).kind == Kind::waits);  // the one before is not out
  behind.alone = true;
  CHECK(queue.order_constraint(behind).kind == Kind::none);
}

TEST_CASE("SlotQueue.bond: the requests of other clients do not count, however many they are") {
  TwoLanes two;
  for (size_t i = 0; i < 1000; ++i) two.send(two.of_client(9, false), &two.other);
  CHECK(two.queue.order_constraint(two.of_client(1, false)).kind == Kind::none);
  CHECK(two.queue.order_constraint(two.of_client(9, false)).kind == Kind::member);
}

TEST_CASE("SlotQueue.must_wait: at the head nothing passes its client's read that roams") {
  TwoLanes two;
  IndexedQueue& queue = two.queue;
  two.send(two.of_client(1, false), &two.other);
  CHECK(queue.replica_reads() == 1);
  CHECK(queue.out() == 0);
  CHECK(queue.must_wait(two.of_client(1, true)));
  CHECK(queue.must_wait(two.of_client(1, false)));
  CHECK_FALSE(queue.must_wait(two.of_client(2, true)));
  CHECK_FALSE(queue.must_wait(two.of_client(3, false)));
  CHECK(queue.first_waiting() == &two.requests[1]);
  two.requests[0].lane = nullptr;
  queue.came_back(two.requests[0]);
  queue.remove(two.requests[0]);
  CHECK(queue.replica_reads() == 0);
  CHECK_FALSE(queue.must_wait(two.requests[1]));
}

TEST_CASE("SlotQueue.would_overtake: an earlier request of the same client was asked of another member") {
  TwoLanes two;
  Outstanding& first = two.of_client(1, false);
  Outstanding& second = two.of_client(1, false);
  two.send(first, &two.other);
  two.send(second, &two.head);
  CHECK(two.queue.would_overtake(second));
  CHECK_FALSE(two.queue.would_overtake(first));
}

TEST_CASE("SlotQueue.freed_by: a held read is freed by the last of its client's requests before it") {
  TwoLanes two;
  IndexedQueue& queue = two.queue;
  Outstanding& first = two.of_client(1, true);
  Outstanding& second = two.of_client(1, true);
  two.send(two.of_client(2, false), &two.head);
  Outstanding& read = two.of_client(1, false);
  Outstanding& next = two.of_client(1, false);
  for (Outstanding* one : {&first, &second, &read, &next}) two.send(*one, &two.head);
  const auto answer = [&](Outstanding& one) {
    one.lane = nullptr;
    queue.came_back(one);
  };
  answer(read);
  queue.hold(read);
  answer(next);
  queue.hold(next);
  CHECK(SlotQueue::own_before(read) == &second);
  CHECK(SlotQueue::own_before(first) == nullptr);
  CHECK(queue.order_constraint(next).kind == Kind::head);  // a held one is passed over
  CHECK(queue.waits_for_read(two.of_client(1, true)));
  CHECK(queue.freed_by(second) == nullptr);
  answer(second);
  queue.remove(second);
  CHECK(queue.freed_by(first) == &read);
  CHECK_FALSE(read.waits());
  answer(first);
  queue.remove(first);
  CHECK(queue.freed_by(read) == &next);
  queue.release_held(read);
  queue.release_held(next);
  CHECK_FALSE(queue.holds_any());
  CHECK(read.waits());
}

TEST_CASE("SlotQueue.doubtful: after a write was given up, until the head answers what was sent after that") {
  TwoLanes two;
  IndexedQueue& queue = two.queue;
  Outstanding& before = two.of_client(1, false);
  two.send(before, &two.head);
  CHECK_FALSE(queue.has_unknown_outcome());
  queue.note_unknown_outcome();
  CHECK(queue.has_unknown_outcome());
  queue.answered(before, 1);
  CHECK(queue.has_unknown_outcome());
  Outstanding& after = two.of_client(1, false);
  two.send(after, &two.head);
  queue.answered(after, 1);
  CHECK_FALSE(queue.has_unknown_outcome());
}

TEST_CASE("SlotQueue.header: a write that may have run says so, a read need not", "[run-once]") {
  TwoLanes two;
  Outstanding& write = two.of_client(1, true);
  Outstanding& read = two.of_client(2, false);
  CHECK(own_flags(two.queue.header(kPlace, write)) == protocol::kRequestWrite);
  write.may_have_run = read.may_have_run = true;
  CHECK(own_flags(two.queue.header(kPlace, write)) == (protocol::kRequestWrite | protocol::kRequestResent));
  CHECK(own_flags(two.queue.header(kPlace, read)) == 0);
}

TEST_CASE("SlotQueue.header: says that all writes were answered, until one times out and a later one is committed") {
  TwoLanes two;
  IndexedQueue& queue = two.queue;
  const auto all_answered = [&](const Outstanding& request) {
    return (queue.header(kPlace, request).flags & protocol::kRequestAllAnswered) != 0;
  };
  Outstanding& before = two.of_client(1, true);
  CHECK(all_answered(before));
  two.send(before, &two.head);
  queue.note_unknown_outcome();
  queue.note_commit(before);
  queue.answered(before, 1);
  Outstanding& read = two.of_client(2, false);
  CHECK_FALSE(all_answered(read));
  two.send(read, &two.head);
  queue.answered(read, 1);
  Outstanding& after = two.of_client(3, true);
  CHECK_FALSE(all_answered(after));  // the read's reply did not rest on the write that was given up
  two.send(after, &two.head);
  after.may_have_run = true;  // a write that was sent again may be older than the one that timed out
  queue.note_commit(after);
  queue.answered(after, 1);
  Outstanding& fresh = two.of_client(4, true);
  CHECK_FALSE(all_answered(fresh));
  two.send(fresh, &two.head);
  queue.note_commit(fresh);
  CHECK(all_answered(two.of_client(5, false)));
}

TEST_CASE("SlotQueue.header: a read is for any member only while it roams") {
  TwoLanes two;
  Outstanding& read = two.of_client(1, false);
  read.flags = protocol::kRequestAnyMember | protocol::kRequestResp3;
  CHECK(own_flags(two.queue.header(kPlace, read)) == protocol::kRequestResp3);
  two.send(read, &two.other);
  CHECK(own_flags(two.queue.header(kPlace, read)) == read.flags);
}

}  // namespace
}  // namespace chainring::session
