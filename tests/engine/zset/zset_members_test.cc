// Sorted sets on several members: random commands at the head, of which followers, copies and undone scripts get the
// ops; and the ranges of a large set beside those of a std::set.
#include <algorithm>
#include <ranges>
#include <set>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "base/text.h"
#include "engine/change/apply.h"
#include "engine/keyspace/key_store.h"
#include "engine/zset/zset.h"
#include "protocol/slot.h"
#include "tests/engine/session.h"

#include <catch2/catch.hpp>

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size);  // ops_fuzz.cc

namespace chainring::engine {
namespace {

// K and L are keys of one slot, M a member, S a score, C a count.
constexpr std::string_view kZsetCommands[] = {
    "zadd K S M S M S M",
    "zadd K S M S M S M S M S M S M S M S M",
    "zadd K S M S M S M S M S M S M S M S M",
    "zadd K nx S M S M",
    "zadd K xx ch S M S M",
    "zadd K gt S M",
    "zadd K incr S M",
    "zincrby K S M",
    "zrem K M M",
    "zpopmin K",
    "zpopmax K C",
    "zmpop 2 K L min count C",
    "zremrangebyrank K 2 7",
    "zremrangebyscore K S (S",
    "zremrangebylex K [M (M",
    "zrangestore K L 0 -2",
    "zrangestore K L S inf byscore",
    "zunionstore K 2 K L weights 1 0.5",
    "zinterstore K 2 K L",
    "zdiffstore K 2 K L",
    "geoadd K 13.3 38.1 M",
    "bzpopmin K L 1",
};
constexpr std::string_view kZsetKeyCommands[] = {
    "rename K L", "copy K L replace", "copy K L db 1 replace", "pexpire K 100000", "persist K", "del K", "set K M",
};

std::string zset_command(Random& random, uint32_t key_commands_percent) {
  const std::string_view pattern = random.percent(key_commands_percent)
                                       ? kZsetKeyCommands[random.below(std::size(kZsetKeyCommands))]
                                       : kZsetCommands[random.below(std::size(kZsetCommands))];
  std::string line;
  for (const char c : pattern) {
    if (c == 'K' || c == 'L') {
      append_text(line, "{t}", random.below(4));
    } else if (c == 'M') {
      random.percent(1) ? void(line.append(100, 'x')) : append_text(line, "member", random.below(400));
    } else if (c == 'S') {
      append_text(line, static_cast<int64_t>(random.below(60)) - 20, random.percent(50) ? ".5" : "");
    } else if (c == 'C') {
      append_text(line, 1 + random.below(12));
    } else {
      line += c;
    }
  }
  return line;
}

const Slot kZsetSlot = protocol::slot_of("{t}");

void fill_zset(Session& session, std::string_view key, uint64_t members) {
  for (uint64_t i = 0; i < members; ++i) session.Run({"zadd", key, concat(i % 50), concat("member", i)});
}

// The bulk strings of a reply.
std::vector<std::string> words_of_reply(std::string_view reply) {
  std::vector<std::string> found;
  for (size_t at = reply.find('$'); at != std::string_view::npos; at = reply.find('$', at)) {
    const size_t text = reply.find('\n', at) + 1;
    const size_t size = std::stoul(std::string(reply.substr(at + 1, text - at - 3)));
    found.emplace_back(reply.substr(text, size));
    at = text + size;
  }
  return found;
}

}  // namespace

TEST_CASE("a member that applies the ops of random commands on sorted sets stays equal to the head") {
  for (uint64_t seed = 1; seed <= 30; ++seed) {
    Session head(seed);
    Database follower({.hash_seed = 7});
    for (int i = 0; i < 1500; ++i) {
      const std::string line = zset_command(head.random, 3);
      CAPTURE(seed, line);
      head.Line(line);
      if (!head.ops.empty()) REQUIRE(follower.apply(kZsetSlot, head.ops.slots()[0].bytes).ok());
      REQUIRE(head.database.digest(kZsetSlot) == follower.digest(kZsetSlot));
    }
  }
}

TEST_CASE("a copy of sorted sets that are changed meanwhile is exact at its end") {
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    Session source(seed);
    Random& random = source.random;
    Database copy({.hash_seed = 7});
    for (int key = 0; key < 4; ++key) fill_zset(source, concat("{t}", key), random.below(500));
    CopyCursor cursor;
    cursor.piece_bytes = 1 + random.below(1000);
    const uint64_t writes_max = 1 + random.below(6);
    const auto write = [&] {
      const std::string line = random.below(1000) == 0 ? "flushall" : zset_command(random, 5);
      CAPTURE(line);
      source.Line(line);
      if (source.ops.empty()) return;
      std::string told;
      source.database.copy_ops(kZsetSlot, cursor, source.ops.slots()[0].bytes, told);
      REQUIRE(copy.apply(kZsetSlot, told).ok());
    };
    while (!cursor.at_end()) {
      std::string ops;
      (void)source.database.copy_out(kZsetSlot, cursor, 1 + random.below(1000), ops);
      REQUIRE(copy.apply(kZsetSlot, ops).ok());
      for (uint64_t i = random.below(writes_max); i > 0; --i) write();
    }
    REQUIRE(copy.digest(kZsetSlot) == source.database.digest(kZsetSlot));
    for (int i = 0; i < 50; ++i) write();
    REQUIRE(copy.digest(kZsetSlot) == source.database.digest(kZsetSlot));
  }
}

TEST_CASE("changes of sorted sets are undone exactly, with the encoding") {
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    Session head(seed);
    KeyStore store(7);
    const auto contents = [&] {
      std::vector<uint64_t> all;
      for (int key = 0; key < 4; ++key) {
        const Entry* entry = store.find(store.key(concat("{t}", key), 0));
        all.push_back(entry == nullptr ? 0 : static_cast<uint64_t>(entry->encoding()) + 1);
        if (entry == nullptr || entry->type() != ValueType::zset) continue;
        all.push_back(type_ops(ValueType::zset).digest(entry->value()));
        all.push_back(static_cast<uint64_t>(entry->deadline()));
      }
      return all;
    };
    for (int script = 0; script < 60; ++script) {
      CAPTURE(seed, script);
      std::string ops;
      for (uint64_t i = 1 + head.random.below(12); i > 0; --i) {
        head.Line(zset_command(head.random, 5));
        if (!head.ops.empty()) ops += head.ops.slots()[0].bytes;
      }
      const std::vector<uint64_t> before = contents();
      Undo undo;
      store.record(&undo);
      REQUIRE(apply_ops(store, kZsetSlot, ops).ok());
      store.record(nullptr);
      store.roll_back(undo);
      REQUIRE(contents() == before);
      REQUIRE(apply_ops(store, kZsetSlot, ops).ok());
    }
  }
}

TEST_CASE("a large sorted set answers ranges as a std::set does") {
  Session session(5);
  Random& random = session.random;
  std::set<std::pair<double, std::string>> model;
  for (int i = 0; i < 3000; ++i) {
    const double score = static_cast<double>(random.below(200));
    const std::string member = concat("m", i);
    session.Run({"zadd", "z", concat(static_cast<int64_t>(score)), member});
    model.insert({score, member});
  }
  CHECK(session.Line("object encoding z") == "$8\r\nskiplist\r\n");
  const auto reply_of = [](const std::vector<std::string>& members) {
    std::string reply = concat('*', members.size(), "\r\n");
    for (const std::string& member : members) append_text(reply, '$', member.size(), "\r\n", member, "\r\n");
    return reply;
  };
  for (int i = 0; i < 300; ++i) {
    const auto min = static_cast<int64_t>(random.below(220)) - 10;
    const int64_t max = min + static_cast<int64_t>(random.below(8));
    const uint64_t offset = random.below(20);
    const uint64_t limit = random.below(30);
    std::vector<std::string> inside;
    for (const auto& [score, member] : model) {
      if (score > static_cast<double>(min) && score <= static_cast<double>(max)) inside.push_back(member);
    }
    CAPTURE(min, max, offset, limit);
    REQUIRE(session.Run({"zcount", "z", concat('(', min), concat(max)}) == concat(':', inside.size(), "\r\n"));
    const auto part = [&] {
      const auto first = inside.begin() + static_cast<ptrdiff_t>(std::min<uint64_t>(offset, inside.size()));
      const auto left = static_cast<uint64_t>(inside.end() - first);
      return std::vector<std::string>(first, first + static_cast<ptrdiff_t>(std::min(left, limit)));
    };
    const std::vector<std::string> forwards = part();
    REQUIRE(session.Run({"zrangebyscore", "z", concat('(', min), concat(max), "limit", concat(offset),
                         concat(limit)}) == reply_of(forwards));
    std::reverse(inside.begin(), inside.end());
    REQUIRE(session.Run({"zrevrangebyscore", "z", concat(max), concat('(', min), "limit", concat(offset),
                         concat(limit)}) == reply_of(part()));
  }
}

TEST_CASE("SORT with LIMIT and GEOSEARCH with COUNT answer with a part of the whole order") {
  Session session(5);
  for (int i = 0; i < 300; ++i)
    session.Line(concat("geoadd z ", session.random.below(9), " 0 ", session.random.below(1000)));
  const auto texts_of = [&](const std::string& line) {
    std::vector<std::string> texts;
    std::istringstream reply(session.Line(line));
    for (std::string word; reply >> word;) {
      if (!word.starts_with('*') && !word.starts_with('$')) texts.push_back(word);
    }
    return texts;
  };
  const auto part = [](const std::vector<std::string>& all, size_t first, size_t count) {
    return all | std::views::drop(first) | std::views::take(count) | std::ranges::to<std::vector>();
  };
  for (const std::string_view options : {"asc", "desc", "alpha", "by nosort", "by nosort desc"}) {
    const std::vector<std::string> all = texts_of(concat("sort z ", options));
    REQUIRE(all.size() > 200);
    for (const auto& [first, count] : {std::pair<size_t, size_t>{0, 0}, {0, 5}, {7, 9}, {100, 999}, {999, 1}}) {
      CAPTURE(options, first, count);
      CHECK(texts_of(concat("sort z ", options, " limit ", first, ' ', count)) == part(all, first, count));
    }
  }
  for (const std::string_view order : {"asc", "desc"}) {
    const std::string search = concat("geosearch z fromlonlat 3 0 byradius 999 km ", order);
    CHECK(texts_of(search + " count 7") == part(texts_of(search), 0, 7));
  }
}

TEST_CASE("a blocking pop finds no member: null, at once") {
  Session session;
  CHECK(session.Line("bzpopmax z 0") == "*-1\r\n");
  CHECK(session.Line("bzmpop 0 1 z min") == "*-1\r\n");
}

TEST_CASE("members are drawn without repetition, and with a negative count again and again") {
  Session session;
  fill_zset(session, "z", 300);
  for (const int count : {1, 20, 200, 299, 300, 500}) {
    const auto drawn = words_of_reply(session.Run({"zrandmember", "z", concat(count)}));
    CHECK(drawn.size() == static_cast<size_t>(std::min(count, 300)));
    CHECK(std::set<std::string>(drawn.begin(), drawn.end()).size() == drawn.size());
  }
  CHECK(session.Line("zrandmember z -500").starts_with("*500\r\n"));
}

TEST_CASE("100,000 members take less memory than redis-server needs for them") {
  struct Measured {
    std::string_view prefix;
    uint64_t redis_bytes;  // for a member, of version 7.0
  };
  for (const auto& [prefix, redis_bytes] :
       {Measured{"", 104}, Measured{"user:", 111}, Measured{"element:000000", 127}}) {
    constexpr uint64_t kMembers = 100'000;
    Session session;
    for (uint64_t i = 0; i < kMembers; ++i) {
      session.Run({"zadd", "z", concat(session.random.below(1'000'000)), concat(prefix, i)});
    }
    const std::string reply = session.Line("memory usage z");
    const uint64_t bytes = std::stoull(reply.substr(1));
    CAPTURE(prefix, bytes / kMembers);
    CHECK(bytes < redis_bytes * kMembers);
  }
}

TEST_CASE("ZSCAN returns each member that stays, while others come and go") {
  Session session;
  fill_zset(session, "z", 1000);
  std::set<std::string> seen;
  std::string cursor = "0";
  do {
    const std::string reply = session.Run({"zscan", "z", cursor, "count", "20"});
    const auto lines = words_of_reply(reply);
    cursor = lines.at(0);
    for (size_t i = 1; i < lines.size(); i += 2) seen.insert(lines[i]);
    for (int i = 0; i < 30; ++i) {
      session.Run({"zadd", "z", "1", concat("other", session.random.below(3000))});
      session.Run({"zrem", "z", concat("other", session.random.below(3000))});
    }
  } while (cursor != "0");
  for (int i = 0; i < 1000; ++i) REQUIRE(seen.contains(concat("member", i)));
}

TEST_CASE("ops of sorted sets with any payload are applied or refused, alike on all members") {
  Session session;
  std::vector<std::string> seeds;
  for (const std::string_view line :
       {"zadd {a}1 5 word 7 1234567890 1.5 x", "zadd {a}1 9 word", "zrem {a}1 x",
        "zadd {a}1 1 a 2 b 3 c 4 d 5 e 6 f 7 g", "zremrangebyscore {a}1 2 6", "zrangestore {a}2 {a}1 0 -1",
        "zadd {a}1 1 aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa",
        "zadd {a}1 1 a 2 b 3 c 4 d 5 e 6 f 7 g", "zremrangebyscore {a}1 2 6", "zrangestore {a}3 {a}1 0 -1"}) {
    session.Line(line);
    seeds.push_back(session.ops.slots()[0].bytes);
  }
  std::string all;
  for (const std::string& seed : seeds) all += seed;
  const auto survives = [](const std::string& input) {
    return LLVMFuzzerTestOneInput(reinterpret_cast<const uint8_t*>(input.data()), input.size()) == 0;
  };
  REQUIRE(survives(all));
  constexpr uint64_t kSeed = 20261221;
  INFO("seed " << kSeed);
  SeededRandom random(kSeed);
  for (int i = 0; i < 20'000; ++i) {
    std::string input = random.percent(50) ? all : seeds.front();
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

TEST_CASE("sorted sets: AGGREGATE COUNT adds up the weights of the sets that have a member") {
  Session s;
  s.Line("zadd {t}a inf x 0 y");
  s.Line("sadd {t}b x");
  CHECK(s.Line("zunionstore {t}c 2 {t}a {t}b aggregate count") == ":2\r\n");
  CHECK(s.Line("zmscore {t}c x y") == "*2\r\n$1\r\n2\r\n$1\r\n1\r\n");
  CHECK(s.Line("zinter 2 {t}a {t}b weights 2 3 aggregate count withscores") == "*2\r\n$1\r\nx\r\n$1\r\n5\r\n");
}

}  // namespace chainring::engine
