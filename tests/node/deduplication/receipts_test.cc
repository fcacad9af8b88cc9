// Members forget the replies that their routers have received (docs/design/chains.md).
#include "node/deduplication/receipts.h"

#include <catch2/catch.hpp>

namespace chainring::node {
namespace {

struct ReceiptRig {
  using Verdict = SlotDeduplication::Verdict;
  static constexpr Incarnation kAsked = 77;

  void write(Slot slot, uint64_t number, size_t reply_bytes = 8000) {
    tables.note(slot, kAsked, number, 1, 0, std::string(reply_bytes, 'x'));
  }
  void record_replies(Slot slot) { REQUIRE_FALSE(tables.take_unrecorded(slot, kAsked, 1).empty()); }
  std::vector<Receipts::Question> ask_after(Micros seconds) {
    now += seconds * kMicrosPerSecond;
    tables.note_time(now);
    return receipts.ask(now, 3000, [this](Incarnation) { return link; }, [](Slot slot) { return slot % 2 == 0; });
  }
  [[nodiscard]] Verdict retry(Slot slot, uint64_t number) const {
    return tables.find(slot, kAsked, number, protocol::Sent::again).verdict;
  }

  DeduplicationTables tables;
  Receipts receipts{tables};
  ConnId link = 5;
  Micros now = 0;
};

TEST_CASE_METHOD(ReceiptRig, "Receipts: only received replies go, and their writes never run again",
                 "[replies-forgotten][run-once]") {
  write(1, 1);
  write(1, 2);
  write(2, 1, 5);
  CHECK(ask_after(0).empty());
  CHECK(ask_after(1).at(0).wanted.slots == std::vector<Slot>{1});
  receipts.on_receipt(kAsked, {3000, {{1, 2}, {3, 9}, {protocol::kNoSlot, 9}}});
  CHECK(retry(1, 1) == Verdict::expired);
  CHECK(retry(1, 2) == Verdict::known);
  CHECK(retry(1, 3) == Verdict::fresh);
  CHECK(ask_after(1).size() == 1);
  receipts.on_receipt(kAsked, {3000, {{1, 3}, {1, 1}}});
  CHECK(retry(1, 2) == Verdict::expired);
  CHECK(tables.answer_bytes() == 5);
  CHECK(ask_after(1).empty());
  CHECK(receipts.next_tick() == kNever);
}

TEST_CASE_METHOD(ReceiptRig, "Receipts: many bytes are asked for at once, and once on each link",
                 "[replies-forgotten]") {
  for (Slot slot = 0; slot < 40; ++slot) write(slot, 1);
  CHECK(ask_after(0).size() == 1);
  CHECK(ask_after(1).empty());
  ++link;
  CHECK(ask_after(1).at(0).link == link);
}

TEST_CASE_METHOD(ReceiptRig, "Receipts: the replies of a silent router stay while it may retry",
                 "[replies-forgotten][run-once]") {
  const Micros timeout = GENERATE(3, 20);
  if (GENERATE(true, false)) link = kNoConn;
  receipts.on_receipt(kAsked, {timeout * kMillisPerSecond});
  write(1, 1);
  write(1, 2, 5);
  ask_after(1);
  ask_after(2 * timeout - 1);
  CHECK(retry(1, 1) == Verdict::known);
  write(2, 1);
  ask_after(1);
  CHECK(retry(1, 1) == Verdict::expired);
  CHECK(retry(1, 2) == Verdict::known);
  CHECK(retry(2, 1) == Verdict::known);
  ask_after(2 * timeout);
  CHECK(tables.answer_bytes() < 1000);
  CHECK(receipts.next_tick() == kNever);
}

TEST_CASE_METHOD(ReceiptRig, "Receipts: a write waits while its router's replies fill the room of its slot",
                 "[replies-kept]") {
  write(1, 2, SlotDeduplication::kRoomBytes);
  ask_after(0);
  CHECK(tables.needs_receipt(1, kAsked, 3, 1, false));
  CHECK(receipts.next_tick() < 10 * kMicrosPerMilli);
  CHECK_FALSE(tables.needs_receipt(1, kAsked, 1, 1, true));
  CHECK_FALSE(tables.needs_receipt(2, kAsked, 1, 1, true));
  CHECK_FALSE(tables.needs_receipt(1, kAsked + 1, 1, 1, true));
  CHECK_FALSE(tables.needs_receipt(1, kAsked, 3, 3, true));
}

TEST_CASE_METHOD(ReceiptRig, "Receipts: writes that a later one has passed get long replies one by one",
                 "[replies-kept]") {
  write(1, 9, SlotDeduplication::kRoomBytes);
  CHECK_FALSE(tables.needs_receipt(1, kAsked, 1, 1, true));
  tables.note(1, kAsked, 1, 1, 0, std::string(100'000, 'x'));
  CHECK(tables.needs_receipt(1, kAsked, 2, 1, true));
  CHECK_FALSE(tables.needs_receipt(1, kAsked, 2, 1, false));
  tables.forget_answered(1, kAsked, 2);
  CHECK_FALSE(tables.needs_receipt(1, kAsked, 2, 1, true));
}

TEST_CASE_METHOD(ReceiptRig, "Receipts: at the limit of a node, only long replies of the same router wait",
                 "[replies-kept]") {
  tables.set_maxmemory(64 << 20);
  for (Slot slot = 0; slot < 100; ++slot) {
    write(slot, 1, 100'000);
    record_replies(slot);
  }
  CHECK(tables.needs_receipt(200, kAsked, 1, 1, true));
  CHECK_FALSE(tables.needs_receipt(200, kAsked, 1, 1, false));
  CHECK_FALSE(tables.needs_receipt(200, kAsked + 1, 1, 1, true));
  SECTION("until receipts come") {
    ask_after(0);
    for (Slot slot = 50; slot < 100; ++slot) receipts.on_receipt(kAsked, {3000, {{slot, 2}}});
    CHECK(retry(1, 1) == Verdict::known);
  }
  SECTION("and a member that is cut off keeps the replies of the slots that it heads") {
    link = kNoConn;
    ask_after(0);
    CHECK(retry(1, 1) == Verdict::expired);
  }
  CHECK(retry(0, 1) == Verdict::known);
  CHECK(tables.answer_bytes() <= 8 << 20);
  CHECK_FALSE(tables.needs_receipt(200, kAsked, 1, 1, true));
}

TEST_CASE_METHOD(ReceiptRig, "Receipts: replies without a record reserve the room for their copies",
                 "[work-needs-room]") {
  tables.set_maxmemory(64 << 20);
  for (uint64_t number = 1; number <= 30; ++number) write(1, number, 100'000);
  CHECK(tables.needs_receipt(2, kAsked, 1, 1, true));
  CHECK(tables.has_room_for_read(2, 100'000));
  SECTION("until a record has taken them along") { record_replies(1); }
  SECTION("until their router has them") { tables.forget_answered(1, kAsked, 11); }
  CHECK_FALSE(tables.needs_receipt(2, kAsked, 1, 1, true));
}

}  // namespace
}  // namespace chainring::node
