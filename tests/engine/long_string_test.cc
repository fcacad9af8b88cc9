// A string that is lent to a reply stays as it is, whatever happens to its key [sent-from-storage].
#include "engine/keyspace/long_string.h"

#include "base/long_memory.h"
#include "base/text.h"
#include "engine/keyspace/undo.h"
#include "protocol/split_reply.h"
#include "tests/engine/session.h"

#include <catch2/catch.hpp>

namespace chainring::engine {
namespace {

protocol::SplitReply read_lent(Session& session, std::string_view line) {
  const std::vector<std::string_view> args = words(line);
  std::string out = "earlier";
  protocol::LentStrings lent;
  protocol::ReplyWriter writer(out, session.version, &lent);
  ExecContext context;
  context.now = session.now;
  context.random = &session.random;
  session.database.execute(*protocol::find_command(args), args, context, writer, session.ops);
  return lent.take(out, 7);
}

struct RepackCounter final : Allocator {
  uint64_t turnover() override { return 0; }
  Unused unused() override { return {}; }
  void* repack(void* block) override {
    ++blocks;
    return block;
  }
  void purge(bool /*wait*/) override {}

  size_t blocks = 0;
};

TEST_CASE("LongString.lend: a reply keeps its bytes, and the key changes as usual", "[sent-from-storage]") {
  const std::string text(40'000, 'a');
  const std::string change =
      GENERATE(as<std::string>(), "SET k " + std::string(40'000, 'b'), "SET k 1", "APPEND k b", "SETRANGE k 5 b",
               "SETRANGE k 50000 b", "SETRANGE k 9000000 b", "SETBIT k 0 1", "BITFIELD k SET u8 0 1 INCRBY u8 0 1",
               "BITOP NOT k k", "DEL k", "UNLINK k", "RENAME k {k}2", "PEXPIRE k 0", "PEXPIRE k 100", "FLUSHALL");
  INFO(change.substr(0, 40));
  Session lending, copying;
  for (Session* session : {&lending, &copying}) session->Run({"SET", "k", text});
  const std::string expected = copying.Line("GET k");
  const protocol::SplitReply reply = read_lent(lending, "GET k");
  REQUIRE(reply.outline() == "$0\r\n\r\n");
  CHECK(read_lent(lending, "GET k").size() == expected.size());  // another borrower comes and goes
  CHECK(lending.Line(change) == copying.Line(change));
  lending.Run({"SET", "other", std::string(text.size(), 'c')});  // it would get the memory that was freed
  CHECK((reply.joined() == expected));
  CHECK((lending.Line("GET k") == copying.Line("GET k")));
  CHECK(lending.Line("MEMORY USAGE k") == copying.Line("MEMORY USAGE k"));
}

TEST_CASE("LongString.lend: a reply outlives a rollback, compression and the database", "[sent-from-storage]") {
  auto session = std::make_unique<Session>();
  session->Run({"SET", "k", std::string(40'000, 'a')});
  Undo undo;
  session->database.record(&undo);
  session->Line("APPEND k b");
  session->database.record(nullptr);
  const std::string expected = session->Line("GET k");
  const protocol::SplitReply reply = read_lent(*session, "GET k");
  session->database.roll_back(undo);
  SECTION("the end is written again") { session->Line("APPEND k c"); }
  SECTION("it is compressed") {
    const std::array here = {protocol::SlotRange{protocol::slot_of("k"), protocol::slot_of("k")}};
    for (int i = 0; i < 100; ++i) session->Run({"SET", concat("{k}", i), concat(i, std::string(40'000, 'a'))});
    for (int i = 0; i < 1000; ++i) session->database.compress(here, 100, session->random);
    CHECK((read_lent(*session, "GET k").outline() == session->Line("GET k")));
  }
  session.reset();
  CHECK((reply.joined() == expected));
}

TEST_CASE("LongString.lend: the string is moved and replaced in place only after the loan", "[sent-from-storage]") {
  const std::string text(40'000, 'a');
  LongString* const string = LongString::make(text, text.size());
  RepackCounter allocator;
  {
    auto loan = string->lend();
    const SharedBytes share(string->text());
    loan.reset();
    CHECK((share.view().data() == string->text().data()));
    CHECK(LongString::repacked(string, allocator) == string);
    CHECK(allocator.blocks == 0);
    CHECK_FALSE(string->replace(text));
  }
  CHECK(LongString::repacked(string, allocator) == string);
  CHECK(allocator.blocks == 1);
  CHECK(string->replace(text));
  LongString::destroy(string);
}

TEST_CASE("LongString.lend: short strings, huge strings and the results of scripts are copied") {
  Session session;
  session.version = protocol::RespVersion::resp3;
  session.Run({"MSET", "short", std::string(kUnsharedBytesMax, 's'), "long", std::string(kUnsharedBytesMax + 1, 'l')});
  session.Line(concat("SETRANGE huge ", kMappedBytes, " x"));
  for (const std::string_view line : {"GET short", "GET huge", "EVAL return(redis.call('GET',KEYS[1])) 1 long"})
    CHECK((read_lent(session, line).outline() == session.Line(line)));
  const protocol::SplitReply reply = read_lent(session, "MGET long none long");
  CHECK(reply.outline() == "*3\r\n$0\r\n\r\n_\r\n$0\r\n\r\n");
  CHECK((reply.joined() == session.Line("MGET long none long")));
}

}  // namespace
}  // namespace chainring::engine
