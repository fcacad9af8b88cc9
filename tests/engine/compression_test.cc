// Values that a full cache compresses: they stay what they were for every command.
#include <string>
#include <vector>

#include "base/text.h"
#include "engine/compression/compressor.h"
#include "engine/keyspace/key_store.h"
#include "engine/keyspace/undo.h"
#include "protocol/slot.h"
#include "tests/engine/rdb/slot_files.h"
#include "tests/engine/session.h"

#include <catch2/catch.hpp>

namespace chainring::engine {
namespace {

std::string random_text(Random& random, size_t size) {
  std::string text;
  while (text.size() < size) text += static_cast<char>(random.below(256));
  return text;
}

std::string document(uint64_t number) {
  return concat(R"({"id":)", number, R"(,"user":"user-)", number * 7919 % 100'003,
                R"(","email":"someone@example.com","plan":"business","language":"en","items":)", number % 17, "}");
}

std::string documents(size_t size, uint64_t first = 0) {
  std::string text;
  while (text.size() < size) text += document(first++);
  return text.substr(0, size);
}

// With as much around it as a short key needs.
std::string_view compress(Compressor& compressor, std::string_view text) {
  return compressor.compress(text, 32, text.size() + 32);
}

// A cache whose strings are compressed as soon as they have something in common.
struct FullCache {
  FullCache() {
    session.database.set_eviction({EvictionPolicy::allkeys_lru, 5});
    session.database.set_compression(true, true);
    for (int i = 0; i < 1000; ++i) session.Run({"set", concat("learned", i), document(i)});
  }
  Session session;
};

// Two databases with the same hashes and lists. Those of `packed` are compressed.
struct Collections {
  Collections() {
    for (Session* const session : {&plain, &packed}) {
      for (int i = 0; i < 500; ++i) {
        const std::string user = concat("user-", i * 7919);
        session->Run({"hset", concat("{t}h", i), "name", user, "email", "someone@example.com", "plan", "business",
                      "language", "en-GB", "visits", concat(i), "created", "2026-01-01T00:00:00Z"});
        session->Run({"rpush", concat("{t}l", i), "/products/overview", user, "/checkout/address", "/checkout/payment",
                      "/account/settings/notifications", "7"});
      }
    }
    compress();
  }
  void compress() {
    for (int i = 0; i < 4; ++i) static_cast<void>(packed.database.compress(kAllSlots, 1000, packed.random));
  }
  [[nodiscard]] bool is_compressed(std::string_view key) {
    return packed.Run({"memory", "usage", key}) != plain.Run({"memory", "usage", key});
  }

  const Slot slot = protocol::slot_of("{t}");
  Session plain, packed;
};

TEST_CASE_METHOD(Collections, "Database: compressed hashes and lists answer every command as before",
                 "[compress-first]") {
  CHECK(packed.database.slot_bytes(slot, 0) < plain.database.slot_bytes(slot, 0) * 3 / 4);
  const std::string_view line =
      GENERATE("hgetall {t}h1", "hset {t}h1 name x", "hincrby {t}h1 visits 1", "hdel {t}h1 plan", "hscan {t}h1 0",
               "hexpire {t}h1 9 fields 1 name", "hlen {t}h1", "lrange {t}l1 0 -1", "lpop {t}l1 9",
               "lmove {t}l1 {t}l2 left right", "lmpop 2 {t}none {t}l1 left", "lset {t}l1 0 x",
               "sort {t}l1 alpha get {t}h*->name", "copy {t}h1 {t}new", "rename {t}l1 {t}h1", "move {t}h1 1",
               "expire {t}h1 9", "set {t}h1 x", "del {t}l1", "dump {t}h1", "dump {t}l1", "type {t}h1",
               "object encoding {t}l1", "get {t}h1", "flushall");
  INFO(line);
  REQUIRE((is_compressed("{t}h1") && is_compressed("{t}l1")));
  const uint64_t before = plain.database.digest(slot);
  Undo undo;
  packed.database.record(&undo);
  packed.Line(line);
  packed.database.record(nullptr);
  packed.database.roll_back(undo);
  CHECK(packed.database.digest(slot) == before);

  compress();
  const std::string reply = plain.Line(line);
  SECTION("at a head") { CHECK(packed.Line(line) == reply); }
  SECTION("at another member") {
    for (const Ops::OfSlot& of : plain.ops.slots()) CHECK(packed.database.apply(of.slot, of.bytes).ok());
  }
  CHECK(packed.database.digest(slot) == plain.database.digest(slot));
  packed.Line("flushall");
  while (packed.database.free_some(1000)) continue;
  CHECK(packed.database.slot_bytes(slot, 0) == 0);
}

TEST_CASE_METHOD(Collections, "copy_out: hashes and lists are copied without staying expanded") {
  Session other;
  for (CopyCursor cursor; !cursor.at_end();) {
    std::string ops;
    static_cast<void>(packed.database.copy_out(slot, cursor, 1000, ops));
    REQUIRE(other.database.apply(slot, ops).ok());
  }
  CHECK(other.database.digest(slot) == plain.database.digest(slot));
  packed.Line("dump {t}h1");
  CHECK(is_compressed("{t}h1"));
}

TEST_CASE("Compressor: makes strings smaller that have much in common, and leaves others as they are") {
  Compressor compressor;
  uint64_t number = 0;
  while (compress(compressor, document(number)).empty()) REQUIRE(++number < 1000);
  const std::string text = document(123'456);
  const std::string compressed(compress(compressor, text));
  CHECK(compressed.size() < text.size() / 3);
  std::string back(text.size(), '\0');
  compressor.dictionary().decompress(compressed, back.data(), back.size());
  CHECK(back == text);

  SeededRandom random(1);
  for (int i = 0; i < 100; ++i) CHECK(compress(compressor, random_text(random, 200)).empty());
}

TEST_CASE("Compressor: texts that do not shrink are seldom tried, and do not stop others", "[back-off-by-size]") {
  using Source = Compressor::Source;
  const auto [bytes, each, source] = GENERATE(table<size_t, int, Source>({{64, 50, Source::arriving},
                                                                          {20'000, 50, Source::arriving},
                                                                          {1000, 50, Source::stored},
                                                                          {1000, 10, Source::arriving}}));
  Compressor compressor;
  for (int i = 0; i < 100; ++i) static_cast<void>(compress(compressor, documents(1000, i)));
  SeededRandom random(1);
  const std::string noise = random_text(random, bytes);
  for (int i = 0; i < 100; ++i) {
    for (int k = 0; k < each; ++k) static_cast<void>(compressor.compress(noise, 32, bytes + 32, source));
    REQUIRE_FALSE(compress(compressor, documents(1000, i)).empty());
  }
  if (each == 50) CHECK(compressor.tries() - compressor.count() < 100);
}

TEST_CASE("Compressor: a large dictionary is used only where it pays", "[dictionary-pays]") {
  constexpr size_t kBytes = 256 << 10;
  const bool has_templates = GENERATE(false, true);
  Compressor compressor;
  compressor.set_dictionary_bytes(kBytes);
  size_t last = 0;
  std::vector<std::pair<Dictionary*, size_t>> held;
  for (int i = 0; i < 400; ++i) {
    SeededRandom random(has_templates ? i % 30 : i);
    last = compress(compressor, random_text(random, 2000) + std::string(2000, ' ')).size();
    if (last > 0) held.emplace_back(&compressor.dictionary(), 4000 - last).first->retain(4000 - last);
  }
  for (const auto& [dictionary, saved] : held) dictionary->release(saved);
  CHECK((last < 100) == has_templates);
  CHECK((compressor.memory_bytes() > kBytes) == has_templates);
}

TEST_CASE("Database: a retired dictionary counts until its last value is freed", "[dictionary-pays]") {
  Session session;
  session.database.set_compression(true, true);
  session.Run({"set", "first", documents(9000)});
  for (int i = 0; i < 400; ++i) session.Run({"set", concat(i), document(i)});
  const size_t both = session.database.store().reshaper().memory_bytes();
  session.Line("del first");
  CHECK(session.database.store().reshaper().memory_bytes() < both);
}

TEST_CASE("Database: long strings are compressed in pieces, and their saving is counted", "[compress-first]") {
  const size_t size =
      GENERATE(kCompressedPieceBytes + 0, kCompressedPieceBytes + 1, 2 * kCompressedPieceBytes, kCompressedTextMax + 0);
  const std::string text = GENERATE(false, true) ? documents(size) : std::string(size, 'x');
  Session packed, plain;
  packed.database.set_compression(true, true);
  KeyStore& store = packed.database.store();
  for (Session* const session : {&packed, &plain}) session->Run({"set", "{t}k", text});
  CHECK(store.reshaper().saved_bytes() > size / 2);
  const Key key = store.key("{t}k", 0);
  CHECK(store.find(key)->plain_bytes() ==
        plain.database.store().find(plain.database.store().key("{t}k", 0))->memory_bytes());
  for (const std::string_view line :
       {"get {t}k", "strlen {t}k", "getrange {t}k 65530 65540", "getrange {t}k 65535 -1", "getrange {t}k -1 -1",
        "getbit {t}k 524281", "getbit {t}k 99999999", "bitfield_ro {t}k get i64 524275", "bitcount {t}k 9 70000",
        "expire {t}k 9", "copy {t}k {t}copy", "rename {t}copy {t}other", "dump {t}other", "append {t}k more",
        "get {t}k"}) {
    INFO(line);
    CHECK((packed.Line(line) == plain.Line(line)));
  }
  for (int i = 0; i < 100; ++i) packed.Line("getbit {t}other 1");  // a bitmap in use is expanded
  CHECK(store.reshaper().saved_bytes() == 0);
}

TEST_CASE("Database: tokens do not slow down the compression of pages", "[back-off-by-size]") {
  FullCache cache;
  Database& database = cache.session.database;
  SeededRandom random(1);
  const uint64_t before = database.strings_compressed();
  for (int i = 0; i < 100; ++i) {
    for (int k = 0; k < 4; ++k) cache.session.Run({"set", concat("token:", i, ":", k), random_text(random, 64)});
    cache.session.Run({"set", concat("page:", i), documents(1000, i)});
  }
  CHECK(database.strings_compressed() - before == 100);
}

TEST_CASE_METHOD(Collections, "Database: a node that loads or copies a slot compresses it at once",
                 "[loads-compressed]") {
  plain.Run({"set", "{t}page", documents(kCompressedTextMax)});
  Database other{DatabaseOptions{.hash_seed = 7}};
  other.set_compression(true, true, true);
  SECTION("from a file") {
    const std::string file = saved_slots(plain.database, {&slot, 1});
    REQUIRE(load_slots(other, source_of(file)).ok());
  }
  SECTION("from another node, or from a log") {
    for (CopyCursor cursor; !cursor.at_end();) {
      std::string ops;
      static_cast<void>(plain.database.copy_out(slot, cursor, 1000, ops));
      REQUIRE(other.apply(slot, ops).ok());
    }
  }
  CHECK(other.strings_compressed() > 600);
  CHECK(other.slot_bytes(slot, 0) < plain.database.slot_bytes(slot, 0) / 3);
  CHECK(other.digest(slot) == plain.database.digest(slot));
}

// The copy of a slot with compressed values of all kinds.
struct CompressedCopy : Collections {
  CompressedCopy() {
    packed.database.set_compression(true, true);
    packed.Run({"set", "{t}page", documents(kCompressedTextMax), "nx"});
    packed.Run({"set", "{t}short", documents(500), "ex", "100"});
    reshaper.set_received_bytes_max(UINT64_MAX);
  }
  std::string copy() {
    std::string ops;
    for (CopyCursor cursor{.dictionaries = &sent}; !cursor.at_end();)
      static_cast<void>(packed.database.copy_out(slot, cursor, 1000, ops));
    return ops;
  }
  void send_dictionaries() {
    for (const std::string& content : sent.take_unsent()) REQUIRE(reshaper.received().add(1, content).ok());
  }
  void clear() {
    other.clear_slot(slot);
    while (other.free_some(1000)) continue;
  }

  SentDictionaries sent;
  Database other{DatabaseOptions{.hash_seed = 7}};
  Reshaper& reshaper = other.store().reshaper();
};

TEST_CASE_METHOD(CompressedCopy, "copy_out: compressed values arrive as they are stored", "[copied-as-stored]") {
  const std::string ops = copy();
  CHECK(ops.size() < kCompressedTextMax / 2);
  CHECK_FALSE(other.apply(slot, ops).ok());
  send_dictionaries();
  REQUIRE(other.apply(slot, ops).ok());
  clear();  // a copy that starts again still finds its dictionaries
  REQUIRE(other.apply(slot, copy()).ok());
  CHECK(sent.take_unsent().empty());
  reshaper.received().forget_members();
  CHECK(other.digest(slot) == packed.database.digest(slot));
  CHECK(reshaper.saved_bytes() == packed.database.store().reshaper().saved_bytes());

  const uint64_t of_dictionaries = reshaper.memory_bytes();
  sent = {};
  CHECK(copy() == ops);
  send_dictionaries();
  REQUIRE(other.apply(slot, ops).ok());
  CHECK(reshaper.memory_bytes() == of_dictionaries);
  reshaper.received().forget_members();
  clear();
  CHECK(reshaper.memory_bytes() == 0);
}

TEST_CASE_METHOD(CompressedCopy, "apply: a store without room for a dictionary stores its values in its own way",
                 "[copied-as-stored]") {
  const bool compresses = GENERATE(false, true);
  reshaper.set_received_bytes_max(compresses ? std::optional<uint64_t>(1000) : std::nullopt);
  const std::string ops = copy();
  send_dictionaries();
  REQUIRE(other.apply(slot, ops).ok());
  CHECK(reshaper.received_bytes() == 0);
  CHECK((reshaper.saved_bytes() > 0) == compresses);
  CHECK(other.digest(slot) == packed.database.digest(slot));
}

TEST_CASE_METHOD(CompressedCopy, "apply: a damaged compressed value is refused, or can be read", "[copied-as-stored]") {
  const std::string ops = copy();
  send_dictionaries();
  for_each_op(ops, [&](Op op, std::string_view) {
    if (op.code != OpCode::put_compressed) return;
    const std::string_view whole = op.payload;
    const auto applies = [&](std::string_view payload) {
      std::string damaged;
      append_op(damaged, {op.code, op.db, op.key, payload});
      return other.apply(slot, damaged).ok();
    };
    REQUIRE_FALSE(applies(whole.substr(0, packed.random.below(whole.size()))));
    for (size_t at = 0; at < std::min<size_t>(whole.size(), 64); ++at) {
      std::string payload(whole);
      payload[at] = static_cast<char>(packed.random.below(256));
      if (applies(payload)) static_cast<void>(other.digest(slot));
    }
    clear();
  });
}

TEST_CASE("Dictionary.id_of: stays what logs contain", "[log-format]") {
  CHECK(Dictionary::id_of("") == 0x2d06800538d394c2);
}

TEST_CASE("ReceivedDictionaries: both sides hold a limited number, and malformed ones are refused") {
  ReceivedDictionaries received(std::make_shared<CompressionTotals>());
  SentDictionaries sent;
  for (size_t i = 0; i <= ReceivedDictionaries::kCountPerSenderMax; ++i) {
    REQUIRE(received.add(1, document(i)).ok());
    CHECK(sent.add(*received.find(Dictionary::id_of(document(i)))) == (i < SentDictionaries::kCountMax));
  }
  CHECK(received.find(Dictionary::id_of(document(0))) == nullptr);
  CHECK(received.find(Dictionary::id_of(document(1))) != nullptr);
  CHECK_FALSE(received.add(1, std::string(2 * kDictionaryBytesMax, 'x')).ok());
  CHECK_FALSE(received.add(1, "\x37\xa4\x30\xec is zstd's magic number").ok());
}

TEST_CASE("Compressor: learns anew what strings have in common") {
  Compressor compressor;
  for (int i = 0; i < 1000; ++i) static_cast<void>(compress(compressor, document(i)));
  const auto page = [](int number) {
    return concat("<div class=\"article\"><h1>Title ", number * 7919,
                  "</h1><p class=\"summary\">Nothing new</p></div>");
  };
  const size_t before = compress(compressor, page(1)).size();
  for (int i = 0; i < 200'000; ++i) static_cast<void>(compress(compressor, page(i)));
  const size_t after = compress(compressor, page(1)).size();
  REQUIRE(after != 0);
  CHECK((before == 0 || after < before / 2));
}

TEST_CASE("Database: a string that is compressed answers every command as before") {
  FullCache cache;
  Session plain;
  const std::string text = document(4711);
  const std::vector<std::vector<std::string_view>> commands = {
      {"get", "{t}k"},
      {"strlen", "{t}k"},
      {"getrange", "{t}k", "5", "20"},
      {"object", "encoding", "{t}k"},
      {"bitcount", "{t}k"},
      {"getbit", "{t}k", "77"},
      {"bitfield", "{t}k", "get", "u8", "#3", "set", "u8", "#4", "65"},
      {"bitop", "xor", "{t}to", "{t}k", "{t}k2"},
      {"bitop", "one", "{t}to", "{t}k", "{t}k2"},
      {"digest", "{t}k"},
      {"increx", "{t}k"},
      {"delex", "{t}k", "ifne", text},
      {"set", "{t}k", "other", "ifdne", "0000000000000000", "get"},
      {"msetex", "1", "{t}k", "other", "xx", "keepttl"},
      {"lcs", "{t}k", "{t}k2"},
      {"lcs", "{t}k", "{t}k"},
      {"mget", "{t}k", "{t}k", "{t}k2"},
      {"incr", "{t}k"},
      {"incrbyfloat", "{t}k", "1"},
      {"pfcount", "{t}k"},
      {"append", "{t}k", "more"},
      {"setrange", "{t}k", "3", "other"},
      {"setrange", "{t}k", "500", "other"},
      {"setbit", "{t}k", "9", "1"},
      {"getset", "{t}k", "short"},
      {"getdel", "{t}k"},
      {"getex", "{t}k", "ex", "100"},
      {"expire", "{t}k", "100"},
      {"persist", "{t}k"},
      {"rename", "{t}k", "{t}a-much-longer-name"},
      {"copy", "{t}k", "{t}copy"},
      {"dump", "{t}k"},
      {"set", "{t}k", "other", "xx", "keepttl", "get"},
      {"lpush", "{t}k", "element"},
      {"sort", "{t}k"},
      {"del", "{t}k"},
  };
  const Slot slot = protocol::slot_of("{t}");
  for (const bool timed : {false, true}) {
    for (const auto& command : commands) {
      INFO(command.front());
      // After a string in vain some are left out.
      for (uint64_t i = 0, before = cache.session.database.strings_compressed();
           cache.session.database.strings_compressed() == before; ++i) {
        cache.session.Run({"set", concat("again", i), text});
      }
      const uint64_t before = cache.session.database.strings_compressed();
      for (Session* session : {&cache.session, &plain}) {
        session->Run({"flushdb"});
        session->Run({"set", "{t}k", text});
        if (timed) session->Run({"expire", "{t}k", "1000"});
        session->Run({"set", "{t}k2", document(17)});
      }
      REQUIRE(cache.session.database.strings_compressed() == before + 2);
      CHECK(cache.session.run(command) == plain.run(command));
      CHECK(cache.session.database.digest(slot) == plain.database.digest(slot));
      CHECK(cache.session.run(command) == plain.run(command));
      CHECK(cache.session.database.digest(slot) == plain.database.digest(slot));
    }
  }
}

TEST_CASE("Database.compress: makes room, and tells when little is left to gain", "[compress-first]") {
  Session session;
  session.database.set_eviction({EvictionPolicy::allkeys_lru, 5});
  for (int i = 0; i < 20'000; ++i) session.Run({"set", std::to_string(i), document(i)});
  const uint64_t before = session.database.memory_bytes();
  static_cast<void>(session.database.compress(kAllSlots, 500, session.random));  // it learns
  REQUIRE(session.database.strings_compressed() > 0);
  const Database::Compressed first = session.database.compress(kAllSlots, 500, session.random);
  CHECK(first.saved_bytes > first.bytes / 4);
  Database::Compressed last;
  for (int i = 0; i < 200; ++i) last = session.database.compress(kAllSlots, 500, session.random);
  CHECK(last.saved_bytes < last.bytes / 32);
  CHECK(session.database.memory_bytes() < before * 3 / 4);
  for (int i = 0; i < 20'000; ++i) {
    const std::string text = document(i);
    CHECK(session.Run({"get", std::to_string(i)}) == concat("$", text.size(), "\r\n", text, "\r\n"));
  }
}

TEST_CASE("Database.compress: keys without a deadline too, where only others may be evicted") {
  Session session;
  session.database.set_eviction({EvictionPolicy::volatile_lru, 5});
  for (int i = 0; i < 1000; ++i) session.Run({"set", std::to_string(i), document(i)});
  for (int i = 0; i < 20; ++i) static_cast<void>(session.database.compress(kAllSlots, 100, session.random));
  CHECK(session.database.strings_compressed() > 500);
}

TEST_CASE("Database: a compressed string that is read again and again gets back the form that is read fastest") {
  FullCache cache;
  const auto bytes = [&] { return cache.session.Run({"memory", "usage", "learned999"}); };
  const std::string compressed = bytes();
  cache.session.database.set_compression(false, false);  // nobody would compress it again
  for (int i = 0; i < 100; ++i) cache.session.Run({"get", "learned999"});
  CHECK(bytes() == compressed);
  cache.session.database.set_compression(true, true);
  for (int i = 0; i < 100; ++i) cache.session.Run({"get", "learned999"});
  CHECK(bytes() != compressed);
}

TEST_CASE("copy_out: compressed strings reach another member as they were") {
  FullCache cache;
  for (int i = 0; i < 100; ++i) cache.session.Run({"set", concat("{t}", i), document(i)});
  const Slot slot = protocol::slot_of("{t}");
  Session other;
  CopyCursor cursor;
  while (!cursor.at_end()) {
    std::string ops;
    static_cast<void>(cache.session.database.copy_out(slot, cursor, 1000, ops));
    CHECK(other.database.apply(slot, ops).ok());
  }
  CHECK(other.database.digest(slot) == cache.session.database.digest(slot));
}

TEST_CASE("Database: a transaction that is taken back leaves compressed strings as they were") {
  FullCache cache;
  const Slot slot = protocol::slot_of("learned999");
  const uint64_t before = cache.session.database.digest(slot);
  for (const std::vector<std::string_view>& command :
       std::vector<std::vector<std::string_view>>{{"set", "learned999", "short"},
                                                  {"append", "learned999", "more"},
                                                  {"del", "learned999"},
                                                  {"expire", "learned999", "10"},
                                                  {"setrange", "learned999", "300", "x"},
                                                  {"get", "learned999"}}) {
    Undo undo;
    cache.session.database.record(&undo);
    for (int i = 0; i < 20; ++i) cache.session.run(command);
    cache.session.database.record(nullptr);
    cache.session.database.roll_back(undo);
    CHECK(cache.session.database.digest(slot) == before);
  }
}

}  // namespace
}  // namespace chainring::engine
