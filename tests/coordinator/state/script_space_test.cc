// Scripts and functions in the replicated state [shared-scripts].
#include "coordinator/state/script_space.h"

#include "base/text.h"
#include "coordinator/state/state.h"
#include "engine/script/sha1.h"
#include "protocol/slot.h"

#include <catch2/catch.hpp>
#include "tests/coordinator/own_entries.h"

namespace chainring::coordinator {
namespace {

constexpr std::string_view kLibrary = "#!lua name=l\nredis.register_function('f', function() return 1 end)";

// The log with its one reader.
class Loaded {
 public:
  std::string ask(std::vector<std::string_view> args) {
    const LockCommand command{protocol::find_command(args), args};
    const Result<ScriptsEntry> entry = plan_scripts(command, state.scripts().catalogue());
    if (!entry.ok()) return protocol::error_reply(entry.status().message());
    const Result<Applied> applied = state.apply(++index_, encode_entry(*entry));
    REQUIRE(applied.ok());
    REQUIRE(applied->shared);
    const std::string& reply = applied->shared->reply.resp;
    return reply.empty() ? state.scripts().read(command) : reply;
  }
  State state;

 private:
  uint64_t index_ = 0;
};

}  // namespace

TEST_CASE("ScriptSpace: scripts are loaded, found and forgotten", "[shared-scripts]") {
  Loaded loaded;
  const std::string sha1 = engine::sha1_hex("return 1");
  CHECK(loaded.ask({"SCRIPT", "LOAD", "return 1"}) == concat("$40\r\n", sha1, "\r\n"));
  CHECK(loaded.ask({"SCRIPT", "EXISTS", sha1, "other"}) == "*2\r\n:1\r\n:0\r\n");
  CHECK(loaded.state.scripts().find("s" + sha1).contents == "return 1");
  CHECK(loaded.ask({"SCRIPT", "LOAD", "return +"}).starts_with("-ERR Error compiling script"));
  const uint64_t revision = loaded.state.scripts().revision();
  CHECK(loaded.ask({"SCRIPT", "FLUSH", "SOON"}) == "-ERR SCRIPT FLUSH only support SYNC|ASYNC option\r\n");
  CHECK(loaded.ask({"SCRIPT", "FLUSH"}) == "+OK\r\n");
  CHECK(loaded.state.scripts().revision() > revision);
  CHECK(loaded.ask({"SCRIPT", "EXISTS", sha1}) == "*1\r\n:0\r\n");
  CHECK_FALSE(loaded.state.scripts().find("s" + sha1).loaded);
}

TEST_CASE("ScriptSpace: a library is replaced only when that is asked for, and nodes then hear of it") {
  Loaded loaded;
  CHECK(loaded.ask({"FUNCTION", "LOAD", kLibrary}) == "$1\r\nl\r\n");
  CHECK(loaded.ask({"FUNCTION", "LOAD", kLibrary}).starts_with("-ERR Library 'l' already exists"));
  const uint64_t revision = loaded.state.scripts().revision();
  CHECK(loaded.ask({"FUNCTION", "LOAD", "REPLACE", kLibrary}) == "$1\r\nl\r\n");
  CHECK(loaded.state.scripts().revision() > revision);
  CHECK(loaded.state.scripts().find("ff").loaded);
  CHECK(loaded.ask({"FUNCTION", "LIST"}) ==
        "*1\r\n*6\r\n$12\r\nlibrary_name\r\n$1\r\nl\r\n$6\r\nengine\r\n$3\r\nLUA\r\n$9\r\nfunctions\r\n*1\r\n*6\r\n"
        "$4\r\nname\r\n$1\r\nf\r\n$11\r\ndescription\r\n$-1\r\n$5\r\nflags\r\n*0\r\n");
  CHECK(loaded.ask({"FUNCTION", "DELETE", "x"}) == "-ERR Library not found\r\n");
  CHECK(loaded.ask({"FUNCTION", "DELETE", "l"}) == "+OK\r\n");
  CHECK(loaded.ask({"FUNCTION", "LIST"}) == "*0\r\n");
}

TEST_CASE("ScriptSpace: odd arguments of FUNCTION get the errors of redis-server") {
  Loaded loaded;
  REQUIRE(loaded.ask({"FUNCTION", "LOAD", "REPLACE", "replace", kLibrary}) == "$1\r\nl\r\n");
  const std::pair<std::vector<std::string_view>, std::string_view> cases[] = {
      {{"LIST", "WITHCODE", "WITHCODE"}, "ERR Unknown argument WITHCODE"},
      {{"LIST", "LIBRARYNAME", "a", "LIBRARYNAME", "b"}, "ERR Unknown argument LIBRARYNAME"},
      {{"LOAD", "REPLACE", "x", kLibrary}, "ERR Unknown option given: x"},
      {{"LOAD", "#!lua name=l\nerror('not run')"}, "ERR Library 'l' already exists"},
      {{"LOAD", "#! name=x\nreturn 1"}, "ERR Engine '' not found"},
      {{"LOAD", "#!lua name='x\nreturn 1"}, "ERR Invalid library metadata"},
      {{"FLUSH", "SYNC", "x"}, "ERR unknown subcommand or wrong number of arguments for 'FLUSH'. Try FUNCTION HELP."},
  };
  for (const auto& [words, error] : cases) {
    std::vector<std::string_view> args = {"FUNCTION"};
    args.insert(args.end(), words.begin(), words.end());
    CHECK(loaded.ask(args) == protocol::error_reply(error));
  }
}

TEST_CASE("ScriptSpace: FUNCTION DUMP gives what redis-server gives, and RESTORE takes all libraries or none") {
  Loaded loaded;
  // As redis-server 7.0.15 dumps it.
  constexpr std::string_view kOne = "#!lua name=one\nredis.register_function('f1', function() return 1 end)";
  const std::string payload =
      concat("\xf5\x40\x45", kOne, std::string_view("\n\0\x33\xc5\xdb\x0f\x37\x98\xb2\xc6", 10));
  CHECK(loaded.ask({"FUNCTION", "RESTORE", payload}) == "+OK\r\n");
  CHECK(loaded.ask({"FUNCTION", "DUMP"}) == concat("$", payload.size(), "\r\n", payload, "\r\n"));
  CHECK(loaded.ask({"FUNCTION", "RESTORE", payload}) == "-ERR Library one already exists\r\n");
  CHECK(loaded.ask({"FUNCTION", "RESTORE", payload, "REPLACE"}) == "+OK\r\n");
  CHECK(loaded.ask({"FUNCTION", "LOAD", kLibrary}) == "$1\r\nl\r\n");
  const uint64_t revision = loaded.state.scripts().revision();
  CHECK(loaded.ask({"FUNCTION", "RESTORE", payload, "FLUSH"}) == "+OK\r\n");
  CHECK(loaded.state.scripts().revision() > revision);
  CHECK_FALSE(loaded.state.scripts().find("ff").loaded);
  CHECK(loaded.ask({"FUNCTION", "RESTORE", payload, "x"}) ==
        "-ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.\r\n");
  CHECK(loaded.ask({"FUNCTION", "RESTORE", payload.substr(1)}) ==
        "-ERR DUMP payload version or checksum are wrong\r\n");
}

TEST_CASE("State.restore: scripts and libraries are in snapshots") {
  Loaded loaded;
  loaded.ask({"SCRIPT", "LOAD", "return 1"});
  loaded.ask({"FUNCTION", "LOAD", kLibrary});
  State restored;
  REQUIRE(restored.restore(loaded.state.snapshot()).ok());
  CHECK(restored.snapshot() == loaded.state.snapshot());
  CHECK(restored.scripts().find("ff").loaded);
}

}  // namespace chainring::coordinator
