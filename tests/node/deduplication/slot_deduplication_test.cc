#include "node/deduplication/slot_deduplication.h"

#include <catch2/catch.hpp>

using namespace chainring;
using namespace chainring::node;
using Verdict = SlotDeduplication::Verdict;

namespace {

constexpr auto kOnce = SlotDeduplication::Sent::once;
constexpr auto kAgain = SlotDeduplication::Sent::again;

constexpr Micros kThen = 1000 * kMicrosPerSecond;
constexpr Micros kSilence = SlotDeduplication::kSenderSilence;

// As many senders as are remembered, each with one answer, one after the other from `begin` on.
void fill(SlotDeduplication& log, Micros begin) {
  for (uint64_t i = 0; i < SlotDeduplication::kSendersMax; ++i) {
    log.record(1 + i, 1, 1, 1 + i, "x", begin + static_cast<Micros>(i));
  }
}

SlotDeduplication copy_of(const SlotDeduplication& log, Micros now, Micros learners_now) {
  SlotDeduplication copy;
  copy.restore(log.records(now), log.forgotten_for(now), learners_now);
  return copy;
}

}  // namespace

TEST_CASE("SlotDeduplication: a number that has run is known with its reply until it is called answered") {
  SlotDeduplication log;
  log.record(9, 1, 1, 10, "a", kThen);
  log.record(9, 2, 1, 11, "b", kThen);
  REQUIRE(log.find(9, 1, kAgain, kThen).verdict == Verdict::known);
  CHECK(log.find(9, 1, kAgain, kThen).answer->reply == "a");
  CHECK(log.find(9, 3, kAgain, kThen).verdict == Verdict::fresh);
  log.record(9, 3, 3, 12, "c", kThen);
  CHECK(log.find(9, 1, kAgain, kThen).verdict == Verdict::expired);
  CHECK(log.find(9, 2, kAgain, kThen).verdict == Verdict::expired);
  CHECK(log.find(9, 3, kAgain, kThen).verdict == Verdict::known);
}

TEST_CASE("SlotDeduplication: numbers may come out of order") {
  SlotDeduplication log;
  log.record(9, 5, 1, 10, "five", kThen);
  log.record(9, 2, 1, 11, "two", kThen);
  CHECK(log.find(9, 2, kAgain, kThen).answer->reply == "two");
  CHECK(log.find(9, 5, kAgain, kThen).answer->reply == "five");
  CHECK(log.find(9, 3, kAgain, kThen).verdict == Verdict::fresh);
}

TEST_CASE("SlotDeduplication: the sender that wrote longest ago is forgotten first") {
  SlotDeduplication log;
  fill(log, kThen - 10'000);
  log.record(1, 2, 1, 1000, "x", kThen - 1);
  log.record(5500, 1, 1, 1001, "x", kThen);
  CHECK(log.senders() == SlotDeduplication::kSendersMax);
  CHECK(log.find(2, 1, kOnce, kThen).verdict == Verdict::fresh);
  CHECK(log.find(1, 1, kAgain, kThen).verdict == Verdict::known);
  CHECK(log.find(5500, 1, kAgain, kThen).verdict == Verdict::known);
}

TEST_CASE("SlotDeduplication: a sender's answers are bounded, and what was dropped is never run again") {
  SlotDeduplication log;
  for (uint64_t number = 1; number <= SlotDeduplication::kAnswersMax + 1; ++number)
    log.record(9, number, 1, number, "x", kThen);
  CHECK(log.find(9, 1, kAgain, kThen).verdict == Verdict::expired);
  CHECK(log.find(9, 2, kAgain, kThen).verdict == Verdict::known);
}

TEST_CASE("SlotDeduplication.records: a copy settles what is part of records, and nothing that was only noted") {
  SlotDeduplication head;
  head.record(9, 1, 1, 10, "a", kThen);
  head.note(9, 2, 1, 10, "b", kThen);
  SlotDeduplication copy = copy_of(head, kThen, kThen);
  CHECK(copy.find(9, 1, kAgain, kThen).verdict == Verdict::known);
  CHECK(copy.find(9, 2, kAgain, kThen).verdict == Verdict::fresh);
  CHECK(copy.covers(head, kThen, kThen));
  CHECK(head.take_unrecorded(9, 1, kThen).size() == 1);
  CHECK_FALSE(copy.covers(head, kThen, kThen));
}

TEST_CASE("SlotDeduplication.covers: what a sender calls answered needs not be known") {
  SlotDeduplication one, other;
  one.record(9, 1, 1, 10, "a", kThen);
  CHECK(one.covers(other, kThen, kThen));
  CHECK_FALSE(other.covers(one, kThen, kThen));
  other.record(9, 2, 2, 11, "b", kThen);
  CHECK(other.covers(one, kThen, kThen));
  CHECK_FALSE(one.covers(other, kThen, kThen));
}

TEST_CASE("SlotDeduplication: replies of any size stay until they are confirmed, also in a copy", "[replies-kept]") {
  SlotDeduplication log;
  const auto reply = offer(std::string(kCopiedReplyBytesMax + 1, 'x'));
  for (const uint64_t number : {2, 3, 4, 5, 1}) log.record(9, number, 1, number, *reply, kThen);
  CHECK((log.find(9, 1, kAgain, kThen).answer->text().data() == reply->data()));
  SlotDeduplication copy = copy_of(log, kThen, kThen);
  for (SlotDeduplication* const one : {&log, &copy}) {
    CHECK(one->find(9, 1, kAgain, kThen).verdict == Verdict::known);
    one->record(9, 6, 5, 6, "short", kThen);
    CHECK(one->find(9, 4, kAgain, kThen).verdict == Verdict::expired);
    CHECK((one->find(9, 5, kAgain, kThen).answer->text() == *reply));
    CHECK(one->bytes() < 2 * reply->size());
  }
}

TEST_CASE("SlotDeduplication: a write of a forgotten sender that may have run is refused, and what is new is run",
          "[run-once]") {
  SlotDeduplication log;
  log.record(9000, 5, 5, 1, "ran", kThen);
  CHECK(log.find(9001, 1, kAgain, kThen).verdict == Verdict::fresh);  // nobody is forgotten: it has never run
  fill(log, kThen);
  CHECK(log.find(9000, 5, kAgain, kThen).verdict == Verdict::expired);
  CHECK(log.find(9001, 1, kAgain, kThen).verdict == Verdict::expired);  // it may be another one that was forgotten
  CHECK(log.find(9000, 6, kOnce, kThen).verdict == Verdict::fresh);
  CHECK(log.find(1, 2, kAgain, kThen).verdict == Verdict::fresh);  // of who is known it is known what has run
  SlotDeduplication copy = copy_of(log, kThen, kThen);
  CHECK(copy.find(9000, 5, kAgain, kThen).verdict == Verdict::expired);
}

TEST_CASE(
    "SlotDeduplication: a sender that writes again after it was forgotten is not taken for one that never wrote") {
  SlotDeduplication log;
  log.record(9000, 5, 5, 1, "ran", kThen - 1);
  fill(log, kThen);
  log.record(9000, 6, 5, 100, "x", kThen + 2000);
  CHECK(log.find(9000, 5, kAgain, kThen).verdict == Verdict::expired);
  CHECK(log.find(9000, 6, kAgain, kThen).verdict == Verdict::known);
  CHECK(log.find(9000, 7, kAgain, kThen).verdict == Verdict::expired);  // it may have passed the write number 6
  CHECK(log.find(9000, 7, kOnce, kThen).verdict == Verdict::fresh);
}

TEST_CASE("SlotDeduplication.note: counts as writing, so that whoever wrote earlier is forgotten first") {
  SlotDeduplication log;
  fill(log, kThen - 10'000);
  log.note(1, 2, 1, 0, "$-1\r\n", kThen - 2);
  log.note(5500, 1, 1, 0, "$-1\r\n", kThen - 1);  // in the place of sender 2
  log.record(5501, 1, 1, 101, "x", kThen);
  CHECK(log.find(1, 2, kAgain, kThen).verdict == Verdict::known);
  CHECK(log.find(5500, 1, kAgain, kThen).verdict == Verdict::known);
  CHECK(log.find(3, 1, kAgain, kThen).verdict == Verdict::expired);
}

TEST_CASE(
    "SlotDeduplication: a sender that has written nothing for long is gone, and nobody counts as forgotten for it") {
  SlotDeduplication log;
  log.record(9, 5, 5, 1, "ran", kThen);
  log.note(9, 6, 5, 1, "ran, too", kThen + 2000);
  const auto verdict = [&log](uint64_t number, Micros now) { return log.find(9, number, kAgain, now).verdict; };
  const Micros gone_at = kThen + 2000 + kSilence;
  CHECK(verdict(5, gone_at - 1) == Verdict::known);
  CHECK(verdict(4, gone_at - 1) == Verdict::expired);
  for (const uint64_t number : {4u, 5u, 6u}) CHECK(verdict(number, gone_at) == Verdict::fresh);
  CHECK(log.forgotten_for(gone_at) == 0);
  CHECK(log.take_unrecorded(9, 1, gone_at).empty());
  CHECK(log.records(gone_at).empty());
  log.drop_silent(gone_at - 1);
  CHECK(verdict(5, gone_at - 1) == Verdict::known);
  CHECK(log.unconfirmed(9).bytes > 0);
  log.drop_silent(gone_at);
  CHECK(log.senders() == 0);
  CHECK(log.unconfirmed(9).bytes == 0);
  CHECK(log.bytes() == 0);
  CHECK(log.forgotten_for(gone_at) == 0);
}

TEST_CASE(
    "SlotDeduplication: a sender that writes again after it was silent for long begins anew, swept by then or not") {
  for (const bool swept : {false, true}) {
    SlotDeduplication log;
    log.record(9, 5, 3, 1, "ran", kThen);
    if (swept) log.drop_silent(kThen + kSilence);
    log.record(9, 6, 1, 2, "x", kThen + kSilence);
    CHECK(log.senders() == 1);
    CHECK(log.find(9, 5, kAgain, kThen + kSilence).verdict == Verdict::fresh);
    CHECK(log.find(9, 2, kAgain, kThen + kSilence).verdict == Verdict::fresh);
    CHECK(log.find(9, 6, kAgain, kThen + 2 * kSilence - 1).verdict == Verdict::known);
  }
}

TEST_CASE("SlotDeduplication: who was silent for long makes room, and only who had written since counts as forgotten") {
  SlotDeduplication log;
  fill(log, kThen);
  const Micros then = kThen + kSilence;  // sender 1 is silent, sender 2 nearly
  log.record(5500, 1, 1, 100, "x", then);
  CHECK(log.senders() == SlotDeduplication::kSendersMax);
  CHECK(log.forgotten_for(then) == 0);
  CHECK(log.find(9000, 1, kAgain, then).verdict == Verdict::fresh);
  log.record(5501, 1, 1, 101, "x", then);
  CHECK(log.forgotten_for(then) == 1);
  CHECK(log.find(2, 1, kAgain, then).verdict == Verdict::expired);
  CHECK(log.find(3, 1, kAgain, then).verdict == Verdict::known);
}

TEST_CASE("SlotDeduplication: that others were forgotten counts until the last of them would be silent for long") {
  SlotDeduplication log;
  log.record(9001, 5, 5, 1, "ran", kThen - 2);
  log.record(9000, 5, 5, 1, "ran", kThen - 1);
  fill(log, kThen);
  const Micros until = kThen - 1 + kSilence;
  CHECK(log.find(9000, 5, kAgain, until - 1).verdict == Verdict::expired);
  CHECK(log.find(9000, 5, kAgain, until).verdict == Verdict::fresh);
  log.record(9000, 6, 5, 2, "x", until);  // sender 1 makes room
  CHECK(log.find(9000, 5, kAgain, until).verdict == Verdict::expired);
}

TEST_CASE(
    "SlotDeduplication.restore: senders of a copy are silent since they were at its source, whatever its clock says") {
  SlotDeduplication log;
  fill(log, kThen);
  log.record(5500, 1, 1, 100, "x", kThen + 2000);  // in the place of sender 1
  const Micros then = kThen + kSilence - 10;
  log.note(2, 2, 1, 100, "this member's alone", then);  // not in the copy
  constexpr Micros kLearner = -5 * kMicrosPerSecond;
  SlotDeduplication copy = copy_of(log, then, kLearner);
  CHECK(copy.forgotten_for(kLearner) == 10);
  CHECK(copy.find(1, 1, kAgain, kLearner + 9).verdict == Verdict::expired);
  CHECK(copy.find(2, 1, kAgain, kLearner + 10).verdict == Verdict::known);
  CHECK(copy.forgotten_for(kLearner + 10) == 0);
  CHECK(copy.find(2, 1, kAgain, kLearner + 11).verdict == Verdict::fresh);
  CHECK(copy.find(5500, 1, kAgain, kLearner + 2009).verdict == Verdict::known);
  CHECK(copy.find(5500, 1, kAgain, kLearner + 2010).verdict == Verdict::fresh);
  CHECK(copy_of(SlotDeduplication(), then, kLearner).forgotten_for(kLearner) == 0);
}

TEST_CASE("SlotDeduplication.restore: times that nobody has are taken for the nearest that one may have") {
  SlotDeduplication log;
  log.restore({{7, 1, INT64_MIN, {}}, {8, 1, INT64_MAX, {}}}, INT64_MAX, kThen);
  CHECK(log.forgotten_for(kThen) == kSilence);
  log.drop_silent(kThen);
  CHECK(log.senders() == 1);
  log.drop_silent(kThen + kSilence);
  CHECK(log.senders() == 0);
}

TEST_CASE("SlotDeduplication.covers: holds among members that drop a sender at different moments") {
  SlotDeduplication first, second;
  for (SlotDeduplication* const log : {&first, &second}) {
    log->record(7, 1, 1, 1, "a", kThen);
    log->record(8, 1, 1, 2, "b", log == &first ? kThen : kThen + 2000);
    log->record(9, 1, 1, 3, "c", kThen + kSilence - 1);
  }
  second.note(7, 2, 1, 3, "changed nothing", kThen + kSilence - 1);  // so it keeps what is older
  const Micros then = kThen + kSilence;
  first.drop_silent(then);
  second.drop_silent(then);
  REQUIRE(first.senders() == 1);
  REQUIRE(second.senders() == 3);
  CHECK(first.covers(second, then, then));
  CHECK(second.covers(first, then, then));
  first.record(8, 2, 2, 4, "d", then);
  CHECK_FALSE(second.covers(first, then, then));
}

TEST_CASE("SlotDeduplication.review: a write whose reply is forgotten is refused, here and in copies") {
  SlotDeduplication log;
  log.record(9, 1, 1, 10, "a reply that is not short", kThen);
  log.record(9, 2, 1, 11, "b", kThen);
  log.review([](Incarnation, Micros) { return false; });
  CHECK(log.find(9, 1, kAgain, kThen).verdict == Verdict::expired);
  CHECK(log.find(9, 2, kAgain, kThen).verdict == Verdict::known);
  SlotDeduplication copy = copy_of(log, kThen, kThen);
  CHECK(copy.find(9, 1, kAgain, kThen).verdict == Verdict::expired);
  CHECK(copy.covers(log, kThen, kThen));
}

TEST_CASE("SlotDeduplication.bytes: a writer whose earlier writes are answered takes little, however many they were",
          "[memory-backpressure]") {
  SlotDeduplication log;
  for (uint64_t number = 1; number <= 10'000; ++number) log.record(9, number, number, number, "+OK\r\n", kThen);
  CHECK(log.bytes() <= 128);
  for (uint64_t number = 1; number <= 10'000; ++number) log.record(8, number, 1, number, "+OK\r\n", kThen);
  CHECK(log.bytes() > 10'000 * sizeof(Answer));
  log.record(8, 10'001, 10'000, 10'001, "+OK\r\n", kThen);
  CHECK(log.bytes() <= 1024);
  log.record(8, 10'002, 10'002, 10'002, "+OK\r\n", kThen);
  CHECK(log.bytes() <= 256);
}

TEST_CASE("SlotDeduplication.bytes: those of what is remembered, whatever was forgotten meanwhile",
          "[memory-backpressure]") {
  const std::string long_reply(10'000, 'x');
  SlotDeduplication log;
  CHECK(log.bytes() == 0);
  log.record(9, 1, 1, 1, long_reply, kThen);
  CHECK(log.bytes() > long_reply.size());
  CHECK(log.bytes() < long_reply.size() + 500);
  log.note(9, 2, 1, 1, long_reply, kThen);
  log.record(9, 2, 1, 2, "came from another head", kThen);
  log.record(9, 3, 2, 3, long_reply, kThen);
  log.review([](Incarnation, Micros) { return false; });
  CHECK(log.bytes() < 500);
  for (Sequence sequence = 4; sequence < 5000; ++sequence) {
    log.record(1 + sequence % 100, 10 + sequence, 5 + sequence, sequence, std::string_view(long_reply).substr(sequence),
               kThen);
    if (sequence % 100 == 3) log.record(9, 10 + sequence, 10, sequence, "x", kThen);
  }
  SlotDeduplication copy = copy_of(log, kThen, kThen);
  CHECK(log.bytes() == copy.bytes());
  log.clear();
  CHECK(log.bytes() == 0);
}
