// One case for each row of the table of advisories in docs/scripts.md.
#include <memory>
#include <string>
#include <string_view>

#include "base/text.h"
#include "engine/script/host.h"
#include "engine/script/library.h"
#include "protocol/resp.h"
#include "tests/engine/script/killable_session.h"

#include <catch2/catch.hpp>

namespace chainring::engine {
namespace {

using Catch::Contains;

std::string reply_to(std::string_view script) { return KillableSession(100'000, size_t{32} << 20).eval(script); }

TEST_CASE("CVE-2014-5461: a vararg function with many parameters gets room for all", "[script-contained]") {
  // A new coroutine has a small stack. Each depth of recursion leaves another amount of it free.
  CHECK(reply_to(R"(
    local names = {}
    for i = 1, 190 do names[i] = 'p' .. i end
    local wide = loadstring('return function(' .. table.concat(names, ',') .. ', ...) return select("#", ...) end')()
    local function dive(depth) if depth == 0 then return 0 + wide() end return 0 + dive(depth - 1) end
    local sum = 0
    for depth = 0, 200 do sum = sum + coroutine.wrap(dive)(depth) end
    return sum)") == ":0\r\n");
}

TEST_CASE("CVE-2015-4335: bytecode is refused wherever source is accepted", "[script-contained]") {
  CHECK_THAT(reply_to("\x1bLuaQ"), Contains("user_script:1: bytecode is not loaded"));
  CHECK_THAT(reply_to("return select(2, loadstring('\\27LuaQ'))"), Contains("bytecode is not loaded"));
  CHECK_THAT(reply_to("local t = {'Q', 'Lua', '\\27'} return select(2, load(function() return table.remove(t) end))"),
             Contains("bytecode is not loaded"));
  CHECK_FALSE(check_script("\x1bLuaQ").ok());
  CHECK_FALSE(load_library("#!lua name=lib\n\x1bLuaQ").ok());
}

TEST_CASE("CVE-2015-8080, CVE-2020-14147: sizes in a format of struct do not overflow", "[script-contained]") {
  for (const std::string_view format : {">I2147483648", "i4294967297", "c99999999999999999999", "!4294967296"}) {
    CHECK_THAT(reply_to(concat("return struct.pack('", format, "', '10')")), Contains("integral size overflow"));
  }
  CHECK_THAT(reply_to("return struct.pack('I2147483647', 1)"), Contains("larger than limit of 32"));
}

TEST_CASE("CVE-2018-11218: cmsgpack checks the stack for each value", "[script-contained]") {
  CHECK(reply_to("local t = {} for i = 1, 7900 do t[i] = 1 end return #cmsgpack.pack(unpack(t))") == ":7900\r\n");
  CHECK_THAT(reply_to("return cmsgpack.unpack(('\\1'):rep(100000))"), Contains("too many return values at once"));
}

TEST_CASE("CVE-2018-11219: struct.unpack reads only within its string", "[script-contained]") {
  for (const std::string_view arguments : {"'f', 'abcd', 2^31 - 1", "'f', 'abcd', 2^63 - 1024", "'bc0', '\\255abc'",
                                           "'lc0', ('\\255'):rep(9)", "'c2147483647', 'abcd', 2"}) {
    CHECK_THAT(reply_to(concat("return struct.unpack(", arguments, ")")), Contains("data string too short"));
  }
  CHECK_THAT(reply_to("return struct.unpack('f', 'abcd', -3)"), Contains("offset must be 1 or greater"));
}

TEST_CASE("CVE-2021-32626: deep values do not overflow Lua's stack", "[script-contained]") {
  for (const std::string_view level : {"{t}", "{map = {k = t}}", "{set = {[t] = true}}"}) {
    CHECK_THAT(reply_to(concat("local t = {} for i = 1, 20000 do t = ", level, " end return t")),
               Contains("reached lua stack limit"));
  }
  CHECK_THAT(reply_to("cjson.decode_max_depth(2^31 - 1) return cjson.decode(('['):rep(1e6))"),
             Contains("too many nested data structures"));
  CHECK_THAT(reply_to("cjson.encode_max_depth(2^31 - 1) local t = {} t[1] = t return cjson.encode(t)"),
             Contains("excessive nesting"));
}

TEST_CASE("CVE-2021-32672: there is no Lua debugger", "[script-contained]") {
  CHECK(protocol::find_command("script|debug") == nullptr);
  CHECK(reply_to("return redis.breakpoint() == false") == ":1\r\n");
}

TEST_CASE("CVE-2022-0543: the package library is not reachable", "[script-contained]") {
  for (const std::string_view name : {"package", "require", "module"}) {
    CHECK(reply_to(concat("return type(rawget(_G, '", name, "'))")) == "$3\r\nnil\r\n");
    CHECK_THAT(reply_to(concat("return loadstring('return ", name, "')()")), Contains("nonexistent global variable"));
  }
}

TEST_CASE("CVE-2022-24735, CVE-2022-24736: a script cannot change what other scripts run", "[script-contained]") {
  KillableSession client(1000, size_t{32} << 20);
  for (const std::string_view attempt : {"redis.call = nil", "rawset(_G, 'pcall', 1)", "setmetatable(_G, nil)"}) {
    CHECK_THAT(client.eval(attempt), Contains("Attempt to modify a readonly table"));
  }
  // The text is not pasted into a function, so it cannot close that function and run code while it is loaded.
  CHECK_FALSE(check_script("end pcall = nil; local function f()").ok());
  CHECK(client.eval("return select(2, pcall(redis.call, 'ping'))") == "+PONG\r\n");
}

TEST_CASE("CVE-2022-24834: cjson and cmsgpack stop at the limit of memory", "[script-contained]") {
  for (const std::string_view encode : {"cjson.encode", "cmsgpack.pack"}) {
    const std::string script =
        concat("local s, t = ('x'):rep(2^20), {} for i = 1, 5000 do t[i] = s end return #", encode, "(t)");
    CHECK_THAT(reply_to(script), Contains("not enough memory"));
  }
  CHECK_THAT(reply_to("return cmsgpack.unpack('\\219\\255\\255\\255\\255x')"), Contains("Missing bytes in input"));
}

TEST_CASE("CVE-2024-31228, CVE-2022-36021: glob patterns neither recurse nor take exponential time",
          "[script-contained]") {
  CHECK(reply_to("redis.call('set', ('a'):rep(50000), 1) return #redis.call('keys', ('*?'):rep(50000))") == ":1\r\n");
  CHECK(reply_to("redis.call('set', ('a'):rep(100), 1) return #redis.call('keys', ('a*'):rep(50) .. 'b')") == ":0\r\n");
}

TEST_CASE("CVE-2024-31449: bit.tohex takes any number of digits", "[script-contained]") {
  for (const std::string_view digits : {"-2^31", "2^31", "'-2147483648'", "2^32 + 2^31", "-2^31 - 0.25", "-9"}) {
    CHECK(reply_to(concat("return bit.tohex(255, ", digits, ")")) == "$8\r\n000000FF\r\n");
  }
  CHECK(reply_to("return bit.tohex(255, 2^31 - 1) .. bit.tohex(255, 2^32 + 3) .. bit.tohex(255, -2)") ==
        "$13\r\n000000ff0ffFF\r\n");
}

TEST_CASE("CVE-2024-46981: a script controls neither the collector nor a finalizer", "[script-contained]") {
  CHECK_THAT(reply_to("return newproxy(true)"), Contains("nonexistent global variable"));
  CHECK_THAT(reply_to("setmetatable(cjson.null, {})"), Contains("table expected"));
  // The garbage is far more than the script's memory, so the collector must have run.
  CHECK(reply_to(R"(
    collectgarbage('stop') collectgarbage('setpause', 2^31 - 1) collectgarbage('setstepmul', 1)
    local finalized = 0
    local metatable = {__gc = function() finalized = finalized + 1 end}
    for i = 1, 1000 do setmetatable({('x'):rep(1e5) .. i}, metatable) end
    return finalized)") == ":0\r\n");
}

TEST_CASE("CVE-2025-46817: unpack refuses a range that overflows", "[script-contained]") {
  for (const std::string_view range : {"0, 2^31 - 1", "-2, 2^31 - 1", "-2^31, -1", "-2^31, 2^31 - 1", "1, 8000"}) {
    CHECK_THAT(reply_to(concat("return #{unpack({7}, ", range, ")}")), Contains("too many results to unpack"));
  }
  CHECK(reply_to("return select('#', unpack({7}, -2^31, -2^31 + 2))") == ":3\r\n");
  CHECK(reply_to("return unpack({[2^31 - 1] = 7}, 2^31 - 1, 2^31 - 1)") == ":7\r\n");
  CHECK(reply_to("return select('#', unpack({7}, 1, -1))") == ":0\r\n");
  // Redis also changed the lookup of this index.
  CHECK(reply_to("local t = {1, 2, 3} t[-2^31] = 7 return t[-2^31]") == ":7\r\n");
}

TEST_CASE("CVE-2025-46818: the metatables of basic types cannot be changed", "[script-contained]") {
  for (const std::string_view value : {"nil", "true", "1", "''", "type", "coroutine.create(function() end)"}) {
    CHECK(reply_to(concat("getmetatable(", value, ").__index = type")).starts_with("-ERR "));
    CHECK(reply_to(concat("rawset(getmetatable(", value, "), '__index', type)")).starts_with("-ERR "));
    CHECK(reply_to(concat("setmetatable(", value, ", {})")).starts_with("-ERR "));
  }
  for (const std::string_view name : {"getfenv", "setfenv", "newproxy"}) {
    CHECK_THAT(reply_to(concat("return ", name)), Contains("nonexistent global variable"));
  }
}

TEST_CASE("CVE-2025-46819: a source is too short to overflow the lexer's counters", "[script-contained]") {
  // Only the first bytes are read, so the other pages are never touched.
  constexpr size_t kSize = protocol::kBulkBytesMax + 1;
  const auto text = std::make_unique_for_overwrite<char[]>(kSize);
  const std::string_view begin = "return [========";
  begin.copy(text.get(), begin.size());
  CHECK_THAT(std::string(check_script({text.get(), kSize}).message()), Contains("longer than 512 MiB"));
  CHECK(reply_to("local s = ('='):rep(1e6) return loadstring('return [' .. s .. '[x]' .. s .. ']')()") ==
        "$1\r\nx\r\n");
}

TEST_CASE("CVE-2025-49844: the name of a chunk survives a collection during load()", "[script-contained]") {
  // The reader makes enough garbage for whole cycles of the collector, in strings of the same size as the name.
  CHECK(reply_to(R"(
    local function litter() for i = 1, 20000 do local s = ('%07d'):format(i) end end
    for _, pieces in ipairs({{}, {'e'}, {'error(', '"x")'}}) do
      local n = 0
      local f, message = load(function() litter() n = n + 1 return pieces[n] end)
      litter()
      if f then message = select(2, pcall(f)) end
      if #pieces > 0 and message:sub(1, 9) ~= '(lo' .. 'ad):1:' then return message end
    end
    return 1)") == ":1\r\n");
}

TEST_CASE("CVE-2025-67733: a script cannot put a line break into a reply's line", "[script-contained]") {
  for (const std::string_view script :
       {"error(redis.error_reply('X a\\r\\n+b'))", "error('a\\r\\n+b')", "return {err = 'a\\r\\n+b'}",
        "return {ok = 'a\\r\\n+b'}", "loadstring('error(1)', 'a\\r\\n+b')()"}) {
    const std::string reply = reply_to(script);
    CHECK(reply.find_first_of("\r\n") == reply.size() - 2);
  }
}

// Replaces its catalogue whenever the function yields, as a flush or a full synchronization does.
class ForgetfulHost final : public ScriptHost, public Pacer {
 public:
  const Catalogue& catalogue() const override { return *loaded; }
  protocol::UserRef user() const override { return nullptr; }
  Status admit(std::string_view, uint8_t) override { return {}; }
  bool out_of_memory() const override { return false; }
  void pace(size_t) override { loaded = std::make_unique<Catalogue>(); }

  std::unique_ptr<Catalogue> loaded = std::make_unique<Catalogue>();
};

TEST_CASE("CVE-2026-23631: a running function outlives the removal of its library", "[script-contained]") {
  ForgetfulHost host;
  Result<FunctionLibrary> library = load_library(
      "#!lua name=lib\nredis.register_function('a_function_with_a_long_name', "
      "function() for i = 1, 1e5 do end error('finished') end)");
  REQUIRE(library.ok());
  const Status added = host.loaded->add_library(*std::move(library), false);
  REQUIRE(added.ok());
  const std::string_view request[] = {"fcall", "a_function_with_a_long_name", "0"};
  std::string out;
  std::string scratch;
  protocol::ReplyWriter reply(out, protocol::RespVersion::resp2);
  Ops ops;
  ExecContext context;
  context.scripts = &host;
  context.pacer = &host;
  context.scratch = &scratch;
  Database({.hash_seed = 7}).execute(*protocol::find_command(request), request, context, reply, ops);
  CHECK(host.loaded->library_of(request[1]) == nullptr);
  CHECK_THAT(out, Contains("finished script: a_function_with_a_long_name"));
}

}  // namespace
}  // namespace chainring::engine
