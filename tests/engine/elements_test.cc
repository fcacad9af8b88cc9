// Random commands on values with elements: a member that applies their ops stays equal [ops-never-fail], a copy that is
// made meanwhile is exact at its end [copy-stream, whole-key-ops, idempotent-ops, half-copied], and changes that are
// undone leave no trace [abort-undoes].
#include <set>
#include <string>
#include <vector>

#include "base/text.h"
#include "engine/dispatch.h"
#include "protocol/slot.h"
#include "tests/engine/session.h"

#include <catch2/catch.hpp>

namespace chainring::engine {
namespace {

// Words of commands. K and L are keys of one slot, F a field or member, V a value, N an integer, T milliseconds; F* and
// FV* are some or very many of them.
struct Family {
  std::string_view name;
  std::vector<std::string_view> commands;
};

const std::vector<Family>& families() {
  static const std::vector<Family> kFamilies = {
      {"sets",
       {"sadd K F", "sadd K F*", "sadd K F*", "srem K F", "srem K F*", "spop K", "spop K 3", "spop K 200",
        "smove K L F", "sinterstore K K L", "sunionstore K L K", "sdiffstore K L K", "sdiffstore L K K", "smembers K",
        "scard K", "srandmember K 5", "sscan K 0", "sinter K L"}},
      {"hashes",
       {"hset K F V",
        "hset K FV*",
        "hset K FV*",
        "hmset K F V F V",
        "hsetnx K F V",
        "hdel K F",
        "hdel K F*",
        "hincrby K F N",
        "hincrbyfloat K F 0.5",
        "hgetall K",
        "hlen K",
        "hrandfield K 5",
        "hscan K 0",
        "hpexpire K T fields 1 F",
        "hpexpire K T nx fields 2 F F",
        "hpexpire K 0 fields 1 F",
        "hpersist K fields 1 F",
        "hgetex K px T fields 2 F F",
        "hgetex K persist fields 1 F",
        "hgetdel K fields 2 F F",
        "hsetex K px T fields 2 F V F V",
        "hsetex K fnx keepttl fields 1 F V",
        "hsetex K px 0 fields 1 F V"}},
  };
  return kFamilies;
}
constexpr std::string_view kCommandsOnKeys[] = {"del K",       "rename K L",       "copy K L replace", "copy K L db 1",
                                                "pexpire K T", "persist K",        "set K V",          "exists K L",
                                                "unlink K L",  "copy K L replace", "rename K L",       "type K"};

class RandomLines {
 public:
  RandomLines(const Family& family, uint64_t seed) : random(seed), family_(family) {}

  std::string next() {
    const bool on_keys = random.percent(8);
    const std::string_view pattern = on_keys ? kCommandsOnKeys[random.below(std::size(kCommandsOnKeys))]
                                             : family_.commands[random.below(family_.commands.size())];
    std::string line;
    for (const std::string_view word : words(pattern)) add_word(line, word);
    return line;
  }

  SeededRandom random;

 private:
  void add_word(std::string& line, std::string_view word) {
    if (!line.empty()) line += ' ';
    if (word == "K" || word == "L") {
      append_text(line, "{t}", random.below(word == "K" ? 3 : 5));
    } else if (word == "F") {
      add_element(line);
    } else if (word == "V") {
      add_value(line);
    } else if (word == "N") {
      append_text(line, random.below(100));
    } else if (word == "T") {
      append_text(line, 1 + random.below(3000));
    } else if (word == "F*" || word == "FV*") {
      const uint64_t count = random.percent(10) ? 700 : 1 + random.below(40);
      for (uint64_t i = 0; i < count; ++i) {
        if (i > 0) line += ' ';
        add_element(line);
        if (word == "FV*") line += ' ';
        if (word == "FV*") add_value(line);
      }
    } else {
      line += word;
    }
  }
  void add_element(std::string& line) {
    if (random.percent(80)) return append_text(line, random.below(900));
    if (random.percent(1)) return append_text(line, std::string(300, 'm'), random.below(3));
    append_text(line, "element", random.below(300));
  }
  void add_value(std::string& line) {
    if (random.percent(1)) line += std::string(100 + random.below(300), 'v');
    append_text(line, random.below(1000));
  }

  const Family& family_;
};

const Slot kSlotOfKeys = protocol::slot_of("{t}");

TEST_CASE("elements: a member that applies the ops of random commands stays equal to the head") {
  for (const Family& family : families()) {
    for (uint64_t seed = 1; seed <= 25; ++seed) {
      INFO(family.name << ", seed " << seed);
      RandomLines lines(family, seed);
      Session head(seed);
      Session tail;
      for (int i = 0; i < 400; ++i) {
        head.now += static_cast<Millis>(lines.random.below(40));
        const std::string line = lines.next();
        INFO(line.substr(0, 200));
        if (lines.random.percent(5)) {
          head.ops.clear();
          head.database.expire(kAllSlots, head.now, 1 + lines.random.below(4), head.ops);
        } else {
          head.Line(line);
        }
        for (const auto& [slot, bytes] : head.ops.slots()) REQUIRE(tail.database.apply(slot, bytes).ok());
        REQUIRE(head.database.digest(kSlotOfKeys) == tail.database.digest(kSlotOfKeys));
        REQUIRE(head.database.earliest_deadline() == tail.database.earliest_deadline());
      }
      while (head.database.free_some(SIZE_MAX) || tail.database.free_some(SIZE_MAX)) {
      }
      REQUIRE(head.database.memory_bytes() == tail.database.memory_bytes());
    }
  }
}

TEST_CASE("elements: a copy made in small pieces while values change is exact at its end", "[whole-key-ops]") {
  for (const Family& family : families()) {
    for (uint64_t seed = 1; seed <= 40; ++seed) {
      INFO(family.name << ", seed " << seed);
      RandomLines lines(family, seed);
      Session source(seed);
      Database copy{DatabaseOptions{.hash_seed = 7}};
      CopyCursor cursor;
      cursor.piece_bytes = 1 + lines.random.below(2000);
      for (int i = 0; i < 100; ++i) source.Line(lines.next());
      const auto write = [&] {
        source.now += static_cast<Millis>(lines.random.below(20));
        const std::string line = lines.random.below(500) == 0 ? "flushall" : lines.next();
        INFO(line.substr(0, 200));
        source.Line(line);
        if (source.ops.empty()) return;
        std::string told;
        source.database.copy_ops(kSlotOfKeys, cursor, source.ops.slots()[0].bytes, told);
        REQUIRE(copy.apply(kSlotOfKeys, told).ok());
      };
      while (!cursor.at_end()) {
        std::string ops;
        static_cast<void>(source.database.copy_out(kSlotOfKeys, cursor, 1 + lines.random.below(3000), ops));
        REQUIRE(copy.apply(kSlotOfKeys, ops).ok());
        for (uint64_t i = lines.random.below(4); i > 0; --i) write();
      }
      REQUIRE(copy.digest(kSlotOfKeys) == source.database.digest(kSlotOfKeys));
      for (int i = 0; i < 30; ++i) write();
      REQUIRE(copy.digest(kSlotOfKeys) == source.database.digest(kSlotOfKeys));
    }
  }
}

// A store whose changes can be undone, with the handlers of commands.
struct Undoable {
  explicit Undoable(uint64_t seed) : random(seed), store(7) {}

  void run(std::string_view line) {
    const std::vector<std::string_view> args = words(line);
    const protocol::CommandSpec* command = protocol::find_command(args);
    std::string out;
    protocol::ReplyWriter reply(out, protocol::RespVersion::resp2);
    ExecContext context;
    context.now = now;
    context.random = &random;
    Database::Statistics statistics;
    Ops ops;
    std::string scratch;
    std::shared_ptr<ScriptRuntime> scripts;
    Call call{*command, args, context, reply, store, statistics, ops, scratch, scripts};
    dispatch().find(command->id)(call);
  }
  // Of every key: its name, deadline and contents.
  [[nodiscard]] std::set<std::string> contents() const {
    std::set<std::string> all;
    for (uint8_t db = 0; db < 2; ++db) {
      const Keyspace* keys = store.keyspace(kSlotOfKeys, db);
      if (keys == nullptr) continue;
      std::vector<Entry*> found;
      for (uint64_t position = 0; position != kEndPosition;) position = keys->table.scan(position, found);
      for (const Entry* entry : found) {
        TextScratch text;
        const std::string value = entry->type() == ValueType::string
                                      ? std::string(entry->text(text))
                                      : concat(type_ops(entry->type()).digest(entry->value()));
        all.insert(concat(static_cast<int>(db), ' ', entry->key(), ' ', entry->deadline(), ' ', entry->next_deadline(),
                          ' ', value));
      }
    }
    return all;
  }

  SeededRandom random;
  KeyStore store;
  Millis now = 1'000'000'000'000;
};

TEST_CASE("elements: changes that are undone leave no trace", "[abort-undoes]") {
  for (const Family& family : families()) {
    for (uint64_t seed = 1; seed <= 30; ++seed) {
      INFO(family.name << ", seed " << seed);
      RandomLines lines(family, seed);
      Undoable f(seed);
      for (int round = 0; round < 20; ++round) {
        for (int i = 0; i < 15; ++i) f.run(lines.next());
        f.now += static_cast<Millis>(lines.random.below(100));
        const std::set<std::string> before = f.contents();
        Undo undo;
        f.store.record(&undo);
        std::string done;
        for (uint64_t i = 1 + lines.random.below(12); i > 0; --i) {
          const std::string line = lines.next();
          append_text(done, line.substr(0, 100), '\n');
          f.run(line);
        }
        f.store.record(nullptr);
        INFO(done);
        f.store.roll_back(undo);
        REQUIRE(f.contents() == before);
      }
    }
  }
}

}  // namespace
}  // namespace chainring::engine
