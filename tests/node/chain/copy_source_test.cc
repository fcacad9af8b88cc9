#include "node/chain/copy_source.h"

#include <string>
#include <utility>
#include <vector>

#include "tests/node/chain/chain_world.h"

#include <catch2/catch.hpp>

namespace chainring::node::chain_tests {
namespace {

constexpr Slot kCopiedSlot = 5;
constexpr MemberId kLearner = 3;
constexpr size_t kPieceBytes = size_t{1} << 20;

bool is_frozen(Slot) { return false; }
CopySource::SlotSummary standing(Slot) { return {}; }

// A slot whose walk takes many calls; what a learner is told of a record is the record.
class LongSlot final : public CopyContent {
 public:
  uint32_t copy_out(Slot, engine::CopyCursor& cursor, size_t, std::string& ops) override {
    Log::append_op(ops, "key");
    if (dictionary != nullptr) CHECK(cursor.dictionaries->add(*dictionary));
    if (++cursor.position == 1000) cursor.db = engine::CopyCursor::kEnd;
    return 1;
  }
  void copy_ops(Slot, engine::CopyCursor&, std::string_view record_ops, std::string& out) override {
    out.append(record_ops);
  }

  engine::Dictionary::Owner dictionary;  // of its values
};

struct Source {
  Source() {
    const MemberId learners[] = {kLearner};
    source.set_learners(kCopiedSlot, 1, learners);
    source.on_learn(kCopiedSlot, 1, kLearner, 1);
    Log::append_op(piece, std::string(kPieceBytes, 'x'));
  }
  // One turn; returns the parts that were sent.
  std::vector<protocol::CopyPart> turn(size_t room) {
    source.work(kPieceBytes, [room](MemberId) { return room; }, is_frozen, standing);
    std::vector<protocol::CopyPart> parts;
    for (const ChainMessage& message : source.take_messages()) {
      protocol::CopyPart part;
      std::string_view ops;
      REQUIRE(protocol::split_payload(message.payload, part, ops));
      parts.push_back(part);
      bytes += ops.size();
    }
    return parts;
  }
  void write() {
    protocol::RecordHead head;
    head.slot = kCopiedSlot;
    RecordBody body;
    body.ops = piece;
    source.applied(head, body, [](MemberId) { FAIL("the learner does not follow yet"); });
  }

  LongSlot content;
  std::vector<SlotState> slots{kSlotCount};
  Backlog backlog{slots};
  Mailboxes mailboxes;
  CopySource source{content, backlog, mailboxes};
  std::string piece;
  size_t bytes = 0;
};

// One whose walk takes one call.
class ShortSlot final : public CopyContent {
 public:
  uint32_t copy_out(Slot, engine::CopyCursor& cursor, size_t, std::string& ops) override {
    Log::append_op(ops, "a key and its value");
    cursor.db = engine::CopyCursor::kEnd;
    return 1;
  }
  void copy_ops(Slot, engine::CopyCursor&, std::string_view, std::string&) override {}
};

}  // namespace

TEST_CASE("CopySource.has_work: also when what is left comes behind a slot that ended with the turn") {
  ShortSlot content;
  const std::vector<SlotState> slots(kSlotCount);
  Backlog backlog(slots);
  const Mailboxes mailboxes;
  CopySource source(content, backlog, mailboxes);
  const MemberId learners[] = {kLearner};
  for (const Slot slot : {Slot{5}, Slot{6}}) {
    source.set_learners(slot, 1, learners);
    source.on_learn(slot, 1, kLearner, 1);
  }
  const auto turn = [&] {
    source.work(1, [](MemberId) { return kPieceBytes; }, is_frozen, standing);
    return source.take_messages().size();
  };
  const size_t of_a_slot = turn();
  CHECK(source.has_work());
  CHECK(turn() == of_a_slot);
  CHECK_FALSE(source.has_work());
}

TEST_CASE("CopySource.work: finishes a slot before it begins the next one, however little the link takes") {
  LongSlot content;
  const std::vector<SlotState> slots(kSlotCount);
  Backlog backlog(slots);
  const Mailboxes mailboxes;
  CopySource source(content, backlog, mailboxes);
  const MemberId learners[] = {kLearner};
  for (const Slot slot : {Slot{5}, Slot{6}}) {
    source.set_learners(slot, 1, learners);
    source.on_learn(slot, 1, kLearner, 1);
  }
  for (int turn = 0; turn < 3; ++turn) {
    source.work(kPieceBytes, [](MemberId) { return size_t{1}; }, is_frozen, standing);
    protocol::CopyPart part;
    ByteReader{source.take_messages().at(0).payload}(part);
    CHECK(part.slot == 5);
  }
}

TEST_CASE("CopySource: sends a dictionary again only when the learner may have lost it", "[copied-as-stored]") {
  Source copy;
  copy.content.dictionary = engine::Dictionary::make_empty();
  const auto sends_it = [&] { return copy.turn(1).at(0).stream == protocol::CopyPart::kDictionaryStream; };
  CHECK(sends_it());
  copy.source.on_learn(kCopiedSlot, 1, kLearner, 1);
  CHECK_FALSE(sends_it());
  copy.source.link_up(kLearner, is_frozen);
  CHECK(sends_it());
  copy.source.on_learn(kCopiedSlot, 1, kLearner, 2);
  CHECK(sends_it());
}

TEST_CASE("CopySource: writes to a slot that is being copied do not pile up for a slow link", "[memory-backpressure]") {
  Source copy;
  REQUIRE(copy.turn(1).size() == 1);
  copy.bytes = 0;
  for (int i = 0; i < 100; ++i) {
    copy.write();
    copy.turn(0);
  }
  CHECK(copy.bytes > CopySource::kLagBytesMin);
  CHECK(copy.bytes < CopySource::kLagBytesMin + 2 * kPieceBytes);
  CHECK(copy.source.has_work());
  const auto anew = copy.turn(kPieceBytes);
  REQUIRE_FALSE(anew.empty());
  CHECK(anew.front().part == 0);
  CHECK(anew.front().stream == 2);
}

TEST_CASE("CopySource: writes to a slot that is being copied go on while the link takes them") {
  Source copy;
  REQUIRE(copy.turn(1).size() == 1);
  for (int i = 0; i < 100; ++i) {
    copy.write();
    for (const protocol::CopyPart& part : copy.turn(1)) CHECK(part.stream == 1);
  }
  CHECK(copy.bytes > 100 * kPieceBytes);
}

TEST_CASE("CopySource: the writes of a turn share a part, and make as many bytes of keys due",
          "[copies-outrun-writes]") {
  Source copy;
  REQUIRE(copy.turn(1).size() == 1);
  copy.bytes = 0;
  copy.piece.clear();
  Log::append_op(copy.piece, std::string(CopySource::kPartBytes / 100, 'x'));
  for (int i = 0; i < 100; ++i) copy.write();
  CHECK(copy.turn(0).size() == 2);
  CHECK(copy.bytes == 100 * copy.piece.size());
  CHECK(copy.source.owed_bytes() == CopySource::kPartBytes);
  copy.turn(CopySource::kPartBytes);
  CHECK(copy.source.owed_bytes() == 0);
}

}  // namespace chainring::node::chain_tests
