// A list's value against a std::deque: random ops, taken back by their inverses, in blocks of all sizes.
#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/random.h"
#include "engine/list/list.h"

#include <catch2/catch.hpp>

namespace chainring::engine {
namespace {

using Model = std::deque<std::string>;

Model elements_of(const Value& list) {
  Model elements;
  IntegerText scratch;
  for (ListReader reader(list, 0); !reader.at_end(); reader.next()) {
    elements.emplace_back(reader.get().as_text(scratch));
  }
  return elements;
}

Model elements_from_behind(const Value& list) {
  Model elements;
  IntegerText scratch;
  if (list_size(list) == 0) return elements;
  ListReader reader(list, list_size(list) - 1, ListReader::Direction::to_front);
  for (; !reader.at_end(); reader.next()) elements.emplace_front(reader.get().as_text(scratch));
  return elements;
}

void append_to_list(const ValueContext& context, Value& list, std::string_view text) {
  std::string payload;
  ByteWriter writer(payload);
  writer.varint(list_size(list));
  writer(text);
  const Status status = type_ops(ValueType::list).run(context, list, kListInsert, payload, nullptr);
  ASSERT(status.ok(), "an element can always be appended");
}

struct ListValue {
  explicit ListValue(int64_t max_listpack_size) { context.limits.list_max_listpack_size = max_listpack_size; }
  ~ListValue() {
    while (value.data != nullptr) type.free_some(value, 100);
  }
  ListValue(const ListValue&) = delete;
  ListValue& operator=(const ListValue&) = delete;

  Status run(OpCode code, const std::string& payload, KeyOps* inverse = nullptr) {
    return type.run(context, value, code, payload, inverse);
  }
  void apply(std::string_view ops) {
    for_each_op(ops, [&](const Op& op, std::string_view) {
      REQUIRE(type.run(context, value, op.code, op.payload, nullptr).ok());
    });
  }

  const TypeOps& type = type_ops(ValueType::list);
  ValueContext context;
  Value value = {Encoding::listpack, Listpack::make()};
};

std::string random_text(Random& random) {
  if (random.percent(30)) return std::to_string(static_cast<int64_t>(random.next()) >> random.below(64));
  constexpr size_t kSizes[] = {0, 63, 64, 500, 4095, 4096, 9000, 70'000};
  return std::string(random.percent(97) ? random.below(40) : kSizes[random.below(std::size(kSizes))], 'x');
}

// A random op, as its code and payload, which the model has done already.
std::pair<OpCode, std::string> random_op(Random& random, Model& model, uint32_t insertions_percent) {
  std::string payload;
  ByteWriter writer(payload);
  const auto at = [&](size_t index) { return model.begin() + static_cast<ptrdiff_t>(index); };
  if (model.empty() || random.percent(insertions_percent)) {
    const uint64_t ends[] = {0, model.size(), random.below(model.size() + 1)};
    const uint64_t index = ends[random.below(3)];
    writer.varint(index);
    const uint64_t count = 1 + (random.percent(5) ? random.below(400) : random.below(4));
    for (uint64_t i = 0; i < count; ++i) {
      const std::string text = random_text(random);
      writer(text);
      model.insert(at(index + i), text);
    }
    return {kListInsert, payload};
  }
  if (random.percent(20)) {
    const uint64_t index = random.below(model.size());
    const std::string text = random_text(random);
    writer.varint(index);
    writer.raw(text);
    model[index] = text;
    return {kListAssign, payload};
  }
  uint64_t index = 0;  // in what the ranges before leave
  for (uint64_t ranges = random.percent(10) ? random.below(30) + 1 : 1; ranges > 0 && index < model.size(); --ranges) {
    const uint64_t left = model.size() - index;
    const uint64_t gap = random.percent(20) ? 0 : random.below(ranges == 1 ? left : std::min<uint64_t>(left, 20));
    const uint64_t count = 1 + random.below(random.percent(3) ? left - gap : std::min<uint64_t>(left - gap, 5));
    ListRanges::add(payload, gap, count);
    index += gap;
    model.erase(at(index), at(index + count));
  }
  return {kListRemove, payload};
}

TEST_CASE("a list equals a deque through insertions, removals and assignments anywhere") {
  const int64_t max_listpack_size = GENERATE(-2, -1, -5, 1, 3, 200);
  for (uint64_t seed = 1; seed <= 8; ++seed) {
    CAPTURE(max_listpack_size, seed);
    SeededRandom random(seed);
    ListValue list(max_listpack_size);
    Model model;
    for (int i = 0; i < 1500; ++i) {
      const auto [code, payload] = random_op(random, model, i < 1000 ? 60 : 30);
      REQUIRE(list.run(code, payload).ok());
      REQUIRE(list_size(list.value) == model.size());
      if (model.empty()) continue;
      const uint64_t index = random.below(model.size());
      IntegerText scratch;
      REQUIRE(ListReader(list.value, index).get().as_text(scratch) == model[index]);
      if (i % 100 != 0) continue;
      REQUIRE(elements_of(list.value) == model);
      REQUIRE(elements_from_behind(list.value) == model);
    }
    ListValue rebuilt(-2);
    for (const std::string& text : model) append_to_list(rebuilt.context, rebuilt.value, text);
    CHECK(rebuilt.type.digest(rebuilt.value) == list.type.digest(list.value));
  }
}

TEST_CASE("the inverse ops of a list take any change back") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    SeededRandom random(seed);
    ListValue list(seed % 2 == 0 ? -1 : 5);
    Model model;
    for (int i = 0; i < 300; ++i) {
      const Model before = model;
      const auto [code, payload] = random_op(random, model, 60);
      std::string undo;
      KeyOps inverse(undo, 0, "key");
      REQUIRE(list.run(code, payload, &inverse).ok());
      if (random.percent(50)) continue;
      list.apply(undo);
      REQUIRE(elements_of(list.value) == before);
      model = before;
    }
  }
}

TEST_CASE("a list counts its memory, and gives all of it back") {
  ListValue list(-2);
  const uint64_t empty = list.type.bytes(list.value);
  for (int i = 0; i < 50'000; ++i) append_to_list(list.context, list.value, "0123456789");
  CHECK(list.value.encoding == Encoding::quicklist);
  const uint64_t full = list.type.bytes(list.value);
  CHECK(full > 50'000 * 12);
  CHECK(full < 50'000 * 13);
  Value copied = list.type.clone(list.context, list.value);
  CHECK(list.type.bytes(copied) == full);
  CHECK(list.type.free_some(copied, 100) < 200);  // a block counts as a few elements
  CHECK(list.type.elements(copied) < 49'001);
  while (copied.data != nullptr) list.type.free_some(copied, 1000);

  std::string payload;
  ListRanges::add(payload, 0, 49'000);
  REQUIRE(list.run(kListRemove, payload).ok());
  CHECK(list.type.bytes(list.value) < full / 25);
  payload.clear();
  ListRanges::add(payload, 0, 1000);
  REQUIRE(list.run(kListRemove, payload).ok());
  CHECK(list.value.encoding == Encoding::listpack);
  CHECK(list.type.bytes(list.value) == empty);
}

TEST_CASE("a long list that loses elements from its middle does not keep nearly empty blocks") {
  ListValue list(-2);
  for (int i = 0; i < 200'000; ++i) append_to_list(list.context, list.value, "0123456789");
  const uint64_t full = list.type.bytes(list.value);
  SeededRandom random(1);
  for (uint64_t left = 200'000; left > 20'000; --left) {
    std::string payload;
    ListRanges::add(payload, 1 + random.below(left - 2), 1);
    REQUIRE(list.run(kListRemove, payload).ok());
  }
  CHECK(list.type.bytes(list.value) < full / 3);
}

}  // namespace
}  // namespace chainring::engine
