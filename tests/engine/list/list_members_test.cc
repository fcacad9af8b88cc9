// Lists on several members: random commands at the head, of which followers, copies and undone scripts get the ops.
#include <string>
#include <vector>

#include "base/text.h"
#include "engine/change/apply.h"
#include "engine/keyspace/key_store.h"
#include "engine/list/list.h"
#include "protocol/slot.h"
#include "tests/engine/session.h"

#include <catch2/catch.hpp>

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size);  // ops_fuzz.cc

namespace chainring::engine {
namespace {

// K and L are keys of one slot, V an element, I an index, C a count.
constexpr std::string_view kListCommands[] = {
    "rpush K V V V",
    "rpush K V V V V V V V V V V V V",
    "lpush K V V V V V V",
    "lpushx K V",
    "rpushx K V V",
    "linsert K before V V",
    "linsert K after V V",
    "linsert K before V V",
    "lset K I V",
    "lset K I V",
    "lpop K",
    "rpop K",
    "lpop K C",
    "rpop K C",
    "lrem K 1 V",
    "lrem K -2 V",
    "lrem K 0 V",
    "ltrim K 1 -2",
    "ltrim K 3 -1",
    "lmove K L left right",
    "lmove K L right left",
    "lmove K K left right",
    "rpoplpush K L",
    "lmpop 2 K L left count C",
    "blpop K L 1",
};
constexpr std::string_view kKeyCommands[] = {
    "rename K L", "copy K L replace", "copy K L db 1 replace", "pexpire K 100000", "persist K", "del K", "set K V",
};

std::string random_element(Random& random) {
  if (random.percent(2)) return std::string(200 + random.below(600), 'y');
  return random.percent(50) ? concat("element", random.below(30)) : concat(random.below(30));
}

std::string list_command(Random& random, uint32_t key_commands_percent) {
  const std::string_view pattern = random.percent(key_commands_percent)
                                       ? kKeyCommands[random.below(std::size(kKeyCommands))]
                                       : kListCommands[random.below(std::size(kListCommands))];
  std::string line;
  for (const char c : pattern) {
    if (c == 'K' || c == 'L') {
      append_text(line, "{t}", random.below(4));
    } else if (c == 'V') {
      line += random_element(random);
    } else if (c == 'I') {
      append_text(line, static_cast<int64_t>(random.below(60)) - 30);
    } else if (c == 'C') {
      append_text(line, 1 + random.below(12));
    } else {
      line += c;
    }
  }
  return line;
}

const Slot kListSlot = protocol::slot_of("{t}");

// A list of several blocks, so that all of a quicklist is tried with few elements.
void fill_list(Session& session, std::string_view key, int elements) {
  const std::string text(200, 'x');
  for (int i = 0; i < elements; ++i) session.Run({"rpush", key, concat(i, text)});
}

}  // namespace

TEST_CASE("a member that applies the ops of random list commands stays equal to the head") {
  for (uint64_t seed = 1; seed <= 30; ++seed) {
    Session head(seed);
    Database follower({.hash_seed = 7});
    if (seed % 2 == 0) {
      fill_list(head, "{t}0", 200);
      std::string ops;
      CopyCursor cursor;
      while (!cursor.at_end()) (void)head.database.copy_out(kListSlot, cursor, 1000, ops);
      REQUIRE(follower.apply(kListSlot, ops).ok());
    }
    for (int i = 0; i < 1500; ++i) {
      const std::string line = list_command(head.random, 3);
      CAPTURE(seed, line);
      head.Line(line);
      if (!head.ops.empty()) REQUIRE(follower.apply(kListSlot, head.ops.slots()[0].bytes).ok());
      REQUIRE(head.database.digest(kListSlot) == follower.digest(kListSlot));
      if (seed % 2 == 1) REQUIRE(head.database.memory_bytes() == follower.memory_bytes());
    }
  }
}

TEST_CASE("a copy of lists that are changed anywhere meanwhile is exact at its end", "[idempotent-ops][half-copied]") {
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    Session source(seed);
    Random& random = source.random;
    Database copy({.hash_seed = 7});
    for (int key = 0; key < 4; ++key) fill_list(source, concat("{t}", key), static_cast<int>(random.below(150)));
    CopyCursor cursor;
    cursor.piece_bytes = 1 + random.below(3000);
    const uint64_t writes_max = 1 + random.below(6);
    const auto write = [&] {
      const std::string line = random.below(1000) == 0 ? "flushall" : list_command(random, 3);
      CAPTURE(line);
      source.Line(line);
      if (source.ops.empty()) return;
      std::string told;
      source.database.copy_ops(kListSlot, cursor, source.ops.slots()[0].bytes, told);
      REQUIRE(copy.apply(kListSlot, told).ok());
    };
    while (!cursor.at_end()) {
      std::string ops;
      (void)source.database.copy_out(kListSlot, cursor, 1 + random.below(2000), ops);
      REQUIRE(copy.apply(kListSlot, ops).ok());
      for (uint64_t i = random.below(writes_max); i > 0; --i) write();
    }
    REQUIRE(copy.digest(kListSlot) == source.database.digest(kListSlot));
    for (int i = 0; i < 50; ++i) write();
    REQUIRE(copy.digest(kListSlot) == source.database.digest(kListSlot));
  }
}

TEST_CASE("a queue that loses elements from its middle all the while is copied in as many pieces as it has",
          "[idempotent-ops]") {
  Session source;
  Database copy({.hash_seed = 7});
  fill_list(source, "{t}queue", 3000);
  CopyCursor cursor;
  cursor.piece_bytes = 2000;  // ten elements
  int pieces = 0;
  for (; !cursor.at_end(); ++pieces) {
    REQUIRE(pieces < 400);
    std::string ops;
    (void)source.database.copy_out(kListSlot, cursor, 1, ops);
    REQUIRE(ops.size() < 3000);
    REQUIRE(copy.apply(kListSlot, ops).ok());
    for (int i = 0; i < 5; ++i) {
      source.Run({"lset", "{t}queue", concat(source.random.below(2000)), "gone"});
      std::string told;
      source.database.copy_ops(kListSlot, cursor, source.ops.slots()[0].bytes, told);
      source.Line("lrem {t}queue 1 gone");
      source.database.copy_ops(kListSlot, cursor, source.ops.slots()[0].bytes, told);
      source.Line("rpush {t}queue new");
      source.database.copy_ops(kListSlot, cursor, source.ops.slots()[0].bytes, told);
      REQUIRE(copy.apply(kListSlot, told).ok());
    }
  }
  CHECK(copy.digest(kListSlot) == source.database.digest(kListSlot));
}

TEST_CASE("changes of lists are undone exactly") {
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    Session head(seed);
    KeyStore store(7);
    const auto take = [&] {
      if (!head.ops.empty()) REQUIRE(apply_ops(store, kListSlot, head.ops.slots()[0].bytes).ok());
    };
    const auto contents = [&] {
      std::vector<uint64_t> all;
      for (int key = 0; key < 4; ++key) {
        const Entry* entry = store.find(store.key(concat("{t}", key), 0));
        if (entry == nullptr) {
          all.push_back(0);
        } else if (entry->type() == ValueType::list) {
          all.push_back(type_ops(ValueType::list).digest(entry->value()));
          all.push_back(static_cast<uint64_t>(entry->deadline()));
        }
      }
      return all;
    };
    for (int i = 0; i < 100; ++i) {
      head.Run({"rpush", "{t}0", concat(i, std::string(200, 'x'))});
      take();
    }
    for (int script = 0; script < 40; ++script) {
      CAPTURE(seed, script);
      const std::vector<uint64_t> before = contents();
      const uint64_t bytes = store.memory_bytes();
      Undo undo;
      store.record(&undo);
      Session trial(seed);  // the head's commands, on what the store has
      std::string ops;
      CopyCursor cursor;
      while (!cursor.at_end()) (void)head.database.copy_out(kListSlot, cursor, 1'000'000, ops);
      REQUIRE(trial.database.apply(kListSlot, ops).ok());
      for (uint64_t i = 1 + head.random.below(12); i > 0; --i) {
        trial.Line(list_command(head.random, 10));
        if (!trial.ops.empty()) REQUIRE(apply_ops(store, kListSlot, trial.ops.slots()[0].bytes).ok());
      }
      store.record(nullptr);
      store.roll_back(undo);
      REQUIRE(contents() == before);
      while (store.free_some(SIZE_MAX)) {
      }
      CHECK(store.memory_bytes() < bytes + 20'000);  // blocks may be cut otherwise than before
      for (int i = 0; i < 10; ++i) {
        head.Line(list_command(head.random, 3));
        take();
      }
    }
  }
}

TEST_CASE("a blocking command finds nothing: null, at once") {
  Session session;
  session.Line("set s text");
  CHECK(session.Line("blpop l inf") == "-ERR timeout is out of range\r\n");
  CHECK(session.Line("blpop l 0") == "*-1\r\n");
  CHECK(session.Line("brpop l 0") == "*-1\r\n");
  CHECK(session.Line("blmpop 0 1 l left") == "*-1\r\n");
  CHECK(session.Line("blmove l l left left 0") == "$-1\r\n");
  CHECK(session.Line("brpoplpush l l 0") == "$-1\r\n");
  CHECK(session.Line("blpop l s 0").starts_with("-WRONGTYPE"));
}

TEST_CASE("ops of lists with any payload are applied or refused, alike on all members") {
  Session session;
  std::vector<std::string> seeds;
  for (const std::string_view line :
       {"rpush {a}1 5 word 7 1234567890", "lpush {a}1 x y", "linsert {a}1 after word z", "lset {a}1 2 other",
        "lrem {a}1 0 x", "ltrim {a}1 1 -2", "lpop {a}1", "lmove {a}1 {a}2 left right", "copy {a}1 {a}3"}) {
    session.Line(line);
    seeds.push_back(session.ops.slots()[0].bytes);
  }
  std::string all;
  for (const std::string& seed : seeds) all += seed;
  const auto survives = [](const std::string& input) {
    return LLVMFuzzerTestOneInput(reinterpret_cast<const uint8_t*>(input.data()), input.size()) == 0;
  };
  REQUIRE(survives(all));
  constexpr uint64_t kSeed = 20261220;
  INFO("seed " << kSeed);
  SeededRandom random(kSeed);
  for (int i = 0; i < 20'000; ++i) {
    // What came before fits, so that the op with the fault meets a list.
    std::string input = all;
    for (uint64_t changes = 1 + random.below(3); changes > 0; --changes) {
      std::string op = seeds[random.below(seeds.size())];
      const size_t at = random.below(op.size());
      if (random.percent(70)) {
        op[at] = static_cast<char>(random.percent(50) ? random.below(8) : random.next());
      } else {
        op.erase(at, 1 + random.below(3));
      }
      input += op;
    }
    REQUIRE(survives(input));
  }
}

}  // namespace chainring::engine
