// A script undoes itself within something larger that can be undone, too.
#include <string>

#include "engine/keyspace/key_store.h"
#include "engine/ops.h"

#include <catch2/catch.hpp>

namespace chainring::engine {
namespace {

std::string text_of(const KeyStore& store, const Key& key) {
  const Entry* entry = store.find(key);
  if (entry == nullptr) return "(absent)";
  TextScratch scratch;
  return std::string(entry->text(scratch));
}

TEST_CASE("changes recorded apart are undone with those before them") {
  KeyStore store(7);
  const Key a = store.key("a", 0), b = store.key("b", 0);
  store.set(a, "old", kNoDeadline);
  Undo outer, inner;
  store.record(&outer);
  store.set(a, "outer", kNoDeadline);
  CHECK(store.recording() == &outer);

  // What is undone leaves the state of the larger change.
  store.record(&inner);
  store.set(a, "inner", kNoDeadline);
  store.set(b, "inner", kNoDeadline);
  store.record(nullptr);
  store.roll_back(inner);
  CHECK(text_of(store, a) == "outer");
  CHECK(text_of(store, b) == "(absent)");

  // What stays is undone with the larger change.
  store.record(&inner);
  store.set(a, "inner", kNoDeadline);
  store.set(b, "inner", kNoDeadline);
  store.record(nullptr);
  outer.append(inner);
  CHECK(inner.empty());
  store.roll_back(outer);
  CHECK(text_of(store, a) == "old");
  CHECK(text_of(store, b) == "(absent)");
}

TEST_CASE("ops are cut back to what there was, in any number of slots") {
  for (const Slot others : {1, 5, 40}) {
    Ops ops;
    ops.add(3, {OpCode::set, 0, "a", "1"});
    const Ops::Sizes before = ops.sizes();
    const std::string bytes = ops.slots()[0].bytes;
    for (int round = 0; round < 2; ++round) {
      for (Slot slot = 0; slot < others; ++slot) ops.add(slot, {OpCode::drop, 0, "b", {}});
      ops.cut_back(before);
      REQUIRE(ops.slots().size() == 1);
      CHECK(ops.slots()[0].bytes == bytes);
    }
    ops.add(7, {OpCode::drop, 0, "b", {}});
    CHECK(ops.slots().back().slot == 7);
  }
}

}  // namespace
}  // namespace chainring::engine
