// A snapshot must tell each deadline of a field once, as it was at the cut.
#include <algorithm>
#include <string>
#include <vector>

#include "base/text.h"
#include "engine/hash/hash_ops.h"
#include "engine/keyspace/key_store.h"
#include "engine/snapshot/snapshot.h"
#include "tests/engine/session.h"

#include <catch2/catch.hpp>

namespace chainring::engine {
namespace {

// Returns a line for each deadline that has not passed when it returns.
std::vector<std::string> fill_timed_hashes(Session& session) {
  std::vector<std::string> deadlines;
  int key = 0;
  for (const int fields : {3, 3, 30, 30, 100, 100, 600, 600, 3000, 3000}) {
    session.db = static_cast<uint8_t>(++key % 2);
    for (int field = 0; field < fields; ++field) {
      const Millis deadline = session.now + (field % 7 == 1 ? 1 : 1000 + field);
      session.Line(concat("hset h", key, " f", field, " value"));
      if (field % 3 == 2) continue;
      session.Line(concat("hpexpireat h", key, ' ', deadline, " fields 1 f", field));
      if (field % 7 != 1) deadlines.push_back(concat(int{session.db}, " h", key, " f", field, ' ', deadline));
    }
  }
  ++session.now;
  std::ranges::sort(deadlines);
  return deadlines;
}

void change_timed_hash(Session& session) {
  const uint64_t key = 1 + session.random.below(10);
  const uint64_t field = session.random.below(session.random.percent(50) ? 30 : 3000);
  const std::string lines[] = {concat("hset h", key, " f", field, " other"), concat("hdel h", key, " f", field),
                               concat("hpexpire h", key, " 77777 fields 1 f", field),
                               concat("hsetex h", key, " px 88888 fields 1 f", field, " other")};
  session.db = static_cast<uint8_t>(key % 2);
  session.Line(session.random.percent(1) ? concat("rename h", key, " renamed") : lines[session.random.below(4)]);
}

TEST_CASE("Snapshot: it tells the deadlines of hash fields as they were at the cut", "[long-values-stream]") {
  for (uint64_t seed = 0; seed < 6; ++seed) {
    INFO("seed " << seed);
    Session session(seed + 1);
    std::vector<std::string> expected = fill_timed_hashes(session);
    KeyStore& store = session.database.store();
    store.set_cut(1);
    const bool tells = seed != 0;
    Snapshot snapshot(store, {1, kAllSlots, {}, session.now, 1000, 60'000, tells});
    std::vector<std::string> told;
    while (!snapshot.is_done()) {
      for (uint64_t i = 1; i < seed * seed; ++i) change_timed_hash(session);
      Snapshot::Piece piece;
      snapshot.read(4000, piece);
      if (snapshot.has_long()) snapshot.read_long(4000, piece);
      for_each_op(piece.deadline_ops, [&](const Op& op, std::string_view) {
        ByteReader reader(op.payload);
        Millis deadline = 0;
        std::string_view field;
        reader(deadline, field);
        if (op.code != kHashExpireAt || !reader.complete()) FAIL("this op gives no field a deadline");
        told.push_back(concat(int{op.db}, ' ', op.key, ' ', field, ' ', deadline));
      });
    }
    std::ranges::sort(told);
    if (!tells) expected.clear();
    CHECK(told.size() == expected.size());
    CHECK((told == expected));
    CHECK(snapshot.held_bytes() == 0);
  }
}

}  // namespace
}  // namespace chainring::engine
