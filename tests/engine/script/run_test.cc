// Bounds of scripts, what is undone with them, and what one script can do to the next.
#include <algorithm>
#include <functional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "base/text.h"
#include "engine/keyspace/entry.h"
#include "engine/script/host.h"
#include "engine/script/library.h"
#include "engine/script/sha1.h"
#include "tests/engine/session.h"

#include <catch2/catch.hpp>

namespace chainring::engine {
namespace {

struct Killed : std::runtime_error {
  Killed() : std::runtime_error("killed") {}
};

// Ends the command at the given call of pace(). In each call before it does something else.
class TestPacer final : public Pacer {
 public:
  void pace(size_t) override {
    if (++calls >= kill_at) throw Killed();
    if (meanwhile) meanwhile();
  }
  size_t calls = 0;
  size_t kill_at = SIZE_MAX;
  std::function<void()> meanwhile;
};

class ScriptSession final : public ScriptHost {
 public:
  std::string ask(std::vector<std::string_view> args, Pacer* given_pacer = nullptr) {
    ops.clear();
    return ask_more(std::move(args), ops, given_pacer);
  }
  // Adds to ops that are there, as in a transaction.
  std::string ask_more(std::vector<std::string_view> args, Ops& to, Pacer* given_pacer = nullptr) {
    std::string out;
    protocol::ReplyWriter reply(out, protocol::RespVersion::resp2);
    const protocol::CommandSpec* command = protocol::find_command(args);
    REQUIRE(command != nullptr);
    ExecContext context;
    context.now = 1'000'000'000'000;
    context.random = &random;
    context.slots = kAllSlots;
    context.pacer = given_pacer;
    std::string scratch;
    context.scratch = &scratch;
    context.scripts = this;
    context.reply_bytes_max = reply_bytes_max;
    context.script_bytes_max = script_bytes_max;
    database.execute(*command, args, context, reply, to);
    return out;
  }
  std::string eval(std::string_view script) { return ask({"eval", script, "0"}); }

  const Catalogue& catalogue() const override { return loaded; }
  protocol::UserRef user() const override { return nullptr; }
  Status admit(std::string_view key, uint8_t) override {
    touched.emplace_back(key);
    if (key != forbidden) return {};
    return {ErrorCode::invalid_argument, "MOVED elsewhere"};
  }
  bool out_of_memory() const override { return is_out_of_memory; }
  size_t replicas() const override { return 2; }
  void log(int level, std::string_view text) override { logged = concat(level, ' ', text); }

  Database database{DatabaseOptions{.hash_seed = 7}};
  SeededRandom random{1};
  Ops ops;
  Catalogue loaded;
  std::vector<std::string> touched;
  std::string forbidden;
  bool is_out_of_memory = false;
  std::string logged;
  size_t reply_bytes_max = protocol::kReplyBytesMax;
  size_t script_bytes_max = size_t{128} << 20;
};

constexpr std::string_view kWriteThenLoop =
    "redis.call('set', 'k', 'new') redis.call('del', 'gone') redis.call('append', 'long', 'x') "
    "redis.call('set', 'made', '1') while true do end";

void fill(ScriptSession& session) {
  session.ask({"set", "k", "old"});
  session.ask({"set", "gone", "still here", "px", "5000"});
  session.ask({"set", "long", std::string(5000, 'a')});
}

void check_filled(ScriptSession& session) {
  CHECK(session.ask({"get", "k"}) == "$3\r\nold\r\n");
  CHECK(session.ask({"pttl", "gone"}) == ":5000\r\n");
  CHECK(session.ask({"strlen", "long"}) == ":5000\r\n");
  CHECK(session.ask({"exists", "made"}) == ":0\r\n");
}

TEST_CASE("a script that is killed is undone wholly, and its killer's exception comes through", "[abort-undoes]") {
  for (const std::string_view caught :
       {"while true do end", "while true do pcall(function() while true do end end) end",
        "while true do xpcall(function() while true do end end, function() end) end",
        "coroutine.wrap(function() while true do end end)()",
        "local c = coroutine.create(function() while true do end end) "
        "while true do coroutine.resume(c) end",
        "string.gsub(('x'):rep(1000), '.', function() while true do end end)",
        "table.sort({3, 2, 1}, function() while true do end end)",
        "xpcall(function() while true do end end, function() while true do end end)"}) {
    ScriptSession session;
    fill(session);
    const std::string script = concat(kWriteThenLoop.substr(0, kWriteThenLoop.find("while")), caught);
    uint64_t memory = 0;
    for (int i = 0; i < 2; ++i) {
      TestPacer pacer;
      pacer.kill_at = 20;
      CHECK_THROWS_AS(session.ask({"eval", script, "0"}, &pacer), Killed);
      CHECK(session.ops.empty());
      while (session.database.free_some(1000)) {
      }
      // The long string has kept the room that it was given.
      if (i > 0) CHECK(session.database.memory_bytes() == memory);
      memory = session.database.memory_bytes();
    }
    check_filled(session);
    CHECK(session.eval("return 1") == ":1\r\n");
  }
}

TEST_CASE("nobody paces a script: it ends after its limit of steps, and is undone") {
  ScriptSession session;
  fill(session);
  CHECK(session.eval(kWriteThenLoop) == "-ERR the script ran too long; rolled back\r\n");
  CHECK(session.ops.empty());
  check_filled(session);
}

TEST_CASE("what others do while a script is suspended stays when it is undone") {
  ScriptSession session;
  fill(session);
  TestPacer pacer;
  pacer.kill_at = 3;
  Ops others;
  pacer.meanwhile = [&] {
    session.ask_more({"set", "other", "1"}, others);
    CHECK(session.ask_more({"eval", "return redis.call('incr', 'counted')", "0"}, others).starts_with(':'));
  };
  CHECK_THROWS_AS(session.ask({"eval", kWriteThenLoop, "0"}, &pacer), Killed);
  check_filled(session);
  CHECK(session.ask({"get", "other"}) == "$1\r\n1\r\n");
  CHECK(session.ask({"get", "counted"}) == "$1\r\n2\r\n");
}

TEST_CASE("scripts that have run at the same time leave little memory behind", "[auto-fits]") {
  ScriptSession session;
  Ops others;
  // Each script is suspended while the next one runs, so each needs an interpreter of its own.
  const std::function<void(int)> run_nested = [&](int scripts) {
    TestPacer pacer;
    pacer.meanwhile = [&] {
      if (pacer.calls == 1 && scripts > 1) run_nested(scripts - 1);
    };
    CHECK(session.ask_more({"eval", "return #('x'):rep(3e6)", "0"}, others, &pacer) == ":3000000\r\n");
  };
  run_nested(10);
  while (session.database.free_some(1)) {
  }
  CHECK(session.database.script_figures().bytes < 5'000'000);
}

TEST_CASE("in a transaction, only the script's own changes are taken from the ops") {
  ScriptSession session;
  session.ask_more({"set", "k", "1"}, session.ops);
  const std::string before = session.ops.slots()[0].bytes;
  session.ask_more({"eval", "redis.call('set', 'k', '2') redis.call('set', 'a', '2') while true do end", "0"},
                   session.ops);
  REQUIRE(session.ops.slots().size() == 1);
  CHECK(session.ops.slots()[0].bytes == before);
  session.ask_more({"eval", "redis.call('set', 'k', '2')", "0"}, session.ops);
  CHECK(op_lines(session.ops.slots()[0].bytes) == "0 set k 1\n0 set k 2\n");
}

TEST_CASE("what a script did before its own error stays, as in Redis") {
  ScriptSession session;
  CHECK(session.eval("redis.call('set', 'k', 'a') error('x')").starts_with("-ERR user_script:1: x script: "));
  CHECK(session.ask({"get", "k"}) == "$1\r\na\r\n");
}

TEST_CASE("a script's memory, result and changes are bounded", "[short-records]") {
  ScriptSession session;
  CHECK(session.eval("local t = {} for i = 1, 1e9 do t[i] = ('x'):rep(1000000) .. i end")
            .starts_with("-ERR not enough memory"));
  CHECK(session.eval("return ('x'):rep(2000000000)").starts_with("-ERR user_script:1: not enough memory"));
  CHECK(session.eval("return #('x'):rep(1000000)") == ":1000000\r\n");
  session.reply_bytes_max = 1000;
  CHECK(session.eval("redis.call('set', 'k', 1) local s = ('x'):rep(100) return {s, s, s, s, s, s, s, s, s, s, s}") ==
        "-ERR the script's result is too long; rolled back\r\n");
  CHECK(session.ask({"exists", "k"}) == ":0\r\n");
  session.reply_bytes_max = protocol::kReplyBytesMax;
  CHECK(session.eval("local s = ('x'):rep(1000000) for i = 1, 100 do redis.call('set', 'k' .. i, s) end")
            .starts_with("-ERR the script ran too long"));
  CHECK(session.ask({"dbsize"}) == ":0\r\n");
  CHECK(session.eval("local t = {} t[1] = t return t").find("-ERR reached lua stack limit") != std::string::npos);
  CHECK(session.eval("local s = ('x'):rep(1000000) local t = {} for i = 1, 200 do t[i] = s end return cjson.encode(t)")
            .find("the text would be too long") != std::string::npos);
}

TEST_CASE("a script may have values that are as long as a value can be, and change them") {
  ScriptSession session;
  session.script_bytes_max = ExecContext().script_bytes_max;
  CHECK(session.script_bytes_max >= 4 * kStringBytesMax);
  session.ask({"setrange", "k", "150000000", "x"});
  TestPacer pacer;
  CHECK(session.ask({"eval", "local v = redis.call('get', 'k') return #(v .. 'y')", "0"}, &pacer) == ":150000002\r\n");
  CHECK(pacer.calls > 1000);  // so others have their turn in between
}

TEST_CASE("C functions of Lua give way, and end when their script is killed", "[long-command]") {
  const std::string_view call =
      GENERATE(as<std::string_view>(), "cjson.encode(t)", "cjson.decode(json)", "table.concat(t)", "table.sort(t)",
               "cmsgpack.pack(t)", "cmsgpack.unpack(packed)", "('x'):rep(2e7)", "redis.sha1hex(json:rep(20))", "t");
  CAPTURE(call);
  constexpr std::string_view kBefore =
      "redis.call('set', 'k', 1) local json = '[' .. ('1,'):rep(1e5) .. '1]' local t = cjson.decode(json) "
      "local packed = cmsgpack.pack(t) return ";
  TestPacer without;
  ScriptSession().ask({"eval", kBefore, "0"}, &without);
  ScriptSession session;
  TestPacer pacer;
  pacer.kill_at = without.calls + 20;
  uint64_t in_use = 0;
  pacer.meanwhile = [&] { in_use = session.database.script_bytes_in_use(); };
  CHECK_THROWS_AS(session.ask({"eval", concat(kBefore, call), "0"}, &pacer), Killed);
  CHECK(in_use > 1'000'000);
  CHECK(session.database.script_bytes_in_use() == 0);
  CHECK(session.eval("return redis.call('exists', 'k')") == ":0\r\n");
}

TEST_CASE("as many arguments as unpack() gives leave room for the reply") {
  ScriptSession session;
  constexpr std::string_view kUnpack =
      "local t = {'rpush', 'k'} for i = 3, 7999 do t[i] = i end return redis.call(unpack(t))";
  CHECK(session.eval(kUnpack) == ":7997\r\n");
  CHECK(session.eval("local t = {} for i = 1, 7999 do t[i] = 'x' end return redis.pcall(unpack(t)).err") ==
        "$44\r\nERR Unknown Redis command called from script\r\n");
}

TEST_CASE("os.clock() goes on, so a loop on it ends") {
  ScriptSession session;
  constexpr std::string_view kWait = "local from = os.clock() while os.clock() - from < 0.005 do end return 1";
  CHECK(session.eval(kWait) == ":1\r\n");
  TestPacer pacer;
  CHECK(session.ask({"eval", kWait, "0"}, &pacer) == ":1\r\n");
}

TEST_CASE("a script does not wait for entries of a stream") {
  ScriptSession session;
  CHECK(session.eval("return redis.call('xread', 'block', 0, 'streams', 's', '$')") == "$-1\r\n");
  CHECK(session.eval("return redis.call('XREADGROUP', 'GROUP', 'g', 'c', 'BLOCK', 'x', 'STREAMS', 's', '>')")
            .starts_with("-ERR timeout is not an integer or out of range script: "));
  CHECK(session.eval("return redis.call('xread', 'streams', 's', '$')") == "$-1\r\n");
}

TEST_CASE("numbers become arguments as in Redis 7.2") {
  ScriptSession session;
  const auto text_of = [&](std::string_view number) {
    const std::string reply = session.eval(concat("return redis.call('echo', ", number, ")"));
    return reply.substr(reply.find('\n') + 1, reply.size() - reply.find('\n') - 3);
  };
  CHECK(text_of("-tonumber('0')") == "0");
  CHECK(text_of("-0.5") == "-0.5");
  CHECK(text_of("0.1") == "0.1");
  CHECK(text_of("1e15") == "1000000000000000");
  CHECK(text_of("-2^62") == "-4611686018427387904");
  CHECK(text_of("2^63") == "9223372036854776000");
  CHECK(text_of("-1/0") == "-inf");
}

TEST_CASE("what a script leaves behind is freed bit by bit") {
  ScriptSession session;
  std::string argument;
  argument.resize(20'000'000, 'a');
  CHECK(session.ask({"eval", "local t = {} for i = 1, 1e5 do t[i] = {} end return #ARGV[1]", "0", argument}) ==
        ":20000000\r\n");
  CHECK(session.database.free_some(1));
  int steps = 0;
  while (session.database.free_some(1)) REQUIRE(++steps < 10000);
  CHECK(session.eval("return collectgarbage('count') < 4096") == ":1\r\n");
}

TEST_CASE("searches that would take for ever, or all of the stack, end") {
  ScriptSession session;
  CHECK(session.eval("return string.find(('a'):rep(3000), ('.-'):rep(30) .. 'b')") ==
        "-ERR the script ran too long; rolled back\r\n");
  CHECK(session.eval("return string.match(('a'):rep(10), ('a-'):rep(100000))").find("pattern too complex") !=
        std::string::npos);
  CHECK(session.eval("return cmsgpack.unpack(('\\145'):rep(1000000))").find("Bad data format") != std::string::npos);
  CHECK(session.eval("local function f() return f() .. 'x' end return f()").find("stack overflow") !=
        std::string::npos);
  CHECK(session.eval("return loadstring(('('):rep(100000))") == "$-1\r\n");
}

TEST_CASE("a script finds nothing that another one left") {
  ScriptSession session;
  const std::vector<std::string> attempts = {"x = 1",
                                             "KEYS = 1",
                                             "_G.x = 1",
                                             "rawset(_G, 'x', 1)",
                                             "string.x = 1",
                                             "rawset(string, 'x', 1)",
                                             "table.insert(string, 1)",
                                             "table.insert(_G, 1)",
                                             "table.remove(redis)",
                                             "table.sort(redis)",
                                             "redis.call = nil",
                                             "server.call = nil",
                                             "server = {}",
                                             "rawset(server, 'call', 1)",
                                             "setmetatable(server, {})",
                                             "setmetatable(_G, {})",
                                             "setmetatable(redis, {})",
                                             "getmetatable('').__index = {}",
                                             "getmetatable('').__index.len = 1",
                                             "for k, t in pairs(_G) do if type(t) == 'table' then t.x = 1 end end",
                                             "local n, t = pairs(redis) t.x = 1",
                                             "next(_G).x = 1",
                                             "coroutine.wrap(function() y = 1 end)()",
                                             "loadstring('z = 1')()"};
  for (const std::string& attempt : attempts) {
    INFO(attempt);
    CHECK(session.eval(attempt).starts_with("-ERR "));
  }
  CHECK(session.eval("return {#string, #_G, type(redis.call), ('abc'):len(), type(rawget(_G, 'x')), type(string.x)}") ==
        "*6\r\n:0\r\n:0\r\n$8\r\nfunction\r\n:3\r\n$3\r\nnil\r\n$3\r\nnil\r\n");
  // Settings of libraries, and random numbers.
  CHECK(session.eval("cjson.encode_sparse_array(true) cjson.decode_max_depth(1) return cjson.encode({[100] = 1})")
            .starts_with("$"));
  CHECK(session.eval("return cjson.encode({[100] = 1})").starts_with("-ERR "));
  CHECK(session.eval("return #cjson.decode('[[1]]')") == ":1\r\n");
  const std::string first = session.eval("math.randomseed(1) return math.random(1000000)");
  CHECK(session.eval("return math.random(1000000)") != first);
  CHECK(session.eval("math.randomseed(1) return math.random(1000000)") == first);
  CHECK(session.eval("redis.setresp(3) return true") == ":1\r\n");
  CHECK(session.eval("return false") == "$-1\r\n");
}

TEST_CASE("there is no way out of the sandbox") {
  ScriptSession session;
  for (const std::string_view name : {"dofile", "loadfile", "require", "module", "package", "io", "debug", "newproxy",
                                      "getfenv", "setfenv", "print"}) {
    CHECK(session.eval(concat("return ", name)).find("nonexistent global variable") != std::string::npos);
  }
  CHECK(session.eval("return {type(os.execute), type(os.exit), type(os.getenv), type(string.dump)}") ==
        "*4\r\n$3\r\nnil\r\n$3\r\nnil\r\n$3\r\nnil\r\n$3\r\nnil\r\n");
  const std::string bytecode = "\x1bLuaQ";
  CHECK(session.ask({"eval", bytecode, "0"}).find("bytecode is not loaded") != std::string::npos);
  CHECK(session.ask({"eval", concat("#!lua\n", bytecode), "0"}).starts_with("-ERR Error compiling script"));
  CHECK(session.eval("return select(2, loadstring('\\27LuaQ'))") == "$22\r\nbytecode is not loaded\r\n");
  CHECK(session.eval("local n = 0 return select(2, load(function() n = n + 1 return ({'\\27', 'LuaQ'})[n] end))") ==
        "$22\r\nbytecode is not loaded\r\n");
}

TEST_CASE("EVALSHA finds what EVAL told and what is loaded, until scripts are flushed") {
  ScriptSession session;
  const std::string sha1 = sha1_hex("return 7");
  CHECK(session.ask({"evalsha", sha1, "0"}) == "-NOSCRIPT No matching script. Please use EVAL.\r\n");
  CHECK_FALSE(session.database.knows_script(sha1, session.loaded));
  CHECK(session.eval("return 7") == ":7\r\n");
  CHECK(session.ask({"evalsha", to_upper(sha1), "0"}) == ":7\r\n");
  CHECK(session.database.knows_script(sha1, session.loaded));
  session.loaded.clear_scripts();
  CHECK_FALSE(session.database.knows_script(sha1, session.loaded));
  CHECK(session.ask({"evalsha", sha1, "0"}).starts_with("-NOSCRIPT"));
  REQUIRE(session.loaded.add_script("return 7").ok());
  CHECK(session.ask({"evalsha_ro", sha1, "0"}) == ":7\r\n");
  // A text that cannot be compiled is not remembered.
  CHECK(session.eval("retu rn").starts_with("-ERR Error compiling script"));
  CHECK(session.ask({"evalsha", sha1_hex("retu rn"), "0"}).starts_with("-NOSCRIPT"));
}

TEST_CASE("thousands of different scripts do not pile up") {
  ScriptSession session;
  for (int i = 0; i < 3000; ++i) CHECK(session.eval(concat("return ", i)) == concat(":", i, "\r\n"));
  CHECK_FALSE(session.database.knows_script(sha1_hex("return 1"), session.loaded));
  CHECK(session.database.knows_script(sha1_hex("return 2999"), session.loaded));
}

TEST_CASE("the host hears of every key, and can end the script") {
  ScriptSession session;
  session.eval("redis.call('mset', 'a', 1, 'b', 2) redis.call('get', 'c')");
  CHECK(session.touched == std::vector<std::string>{"a", "b", "c"});
  session.forbidden = "z";
  CHECK(session.eval("redis.call('set', 'k', 1) pcall(redis.call, 'get', 'z') return 1") == "-MOVED elsewhere\r\n");
  CHECK(session.ask({"exists", "k"}) == ":0\r\n");
  session.eval("redis.log(redis.LOG_WARNING, 'a', 5)");
  CHECK(session.logged == "3 a 5");
}

TEST_CASE("scripts are refused writes when there is no memory, as far as they declare it") {
  constexpr std::string_view kOom = "-OOM command not allowed when used memory > 'maxmemory'.";
  ScriptSession session;
  session.is_out_of_memory = true;
  CHECK(session.eval("return redis.call('set', 'k', 1)").starts_with(kOom));
  CHECK(session.eval("return redis.call('get', 'k')") == "$-1\r\n");
  CHECK(session.eval("#!lua\nreturn 1").starts_with(kOom));
  CHECK(session.eval("#!lua flags=no-writes\nreturn 1") == ":1\r\n");
  CHECK(session.eval("#!lua flags=allow-oom\nreturn redis.call('set', 'k', 1)") == "+OK\r\n");
}

TEST_CASE("time stands still in a script, and the next one is told a later time") {
  ScriptSession session;
  constexpr std::string_view kTime = "local a, b = redis.call('time'), redis.call('time') return {a[1], a[2], b[2]}";
  CHECK(session.eval(kTime) == "*3\r\n$10\r\n1000000000\r\n$1\r\n0\r\n$1\r\n0\r\n");
  CHECK(session.eval(kTime) == "*3\r\n$10\r\n1000000000\r\n$1\r\n1\r\n$1\r\n1\r\n");
}

TEST_CASE("scripts know the library redis also as server, and its version") {
  ScriptSession session;
  CHECK(session.eval("return server == redis") == ":1\r\n");
  CHECK(session.eval("return server.call('set', 'k', 'v')") == "+OK\r\n");
  CHECK(session.eval("local n = server.REDIS_VERSION_NUM "
                     "return server.REDIS_VERSION == string.format('%d.%d.%d', n / 65536, n / 256 % 256, n % 256)") ==
        ":1\r\n");
}

TEST_CASE("WAIT and blocking commands answer at once in a script") {
  ScriptSession session;
  CHECK(session.eval("return redis.call('wait', 5, 0)") == ":2\r\n");
  CHECK(session.eval("return redis.pcall('wait', 'x', 0)") == "-ERR value is not an integer or out of range\r\n");
  CHECK(session.eval("return redis.pcall('wait', 1, -1)") == "-ERR timeout is negative\r\n");
  CHECK(session.eval("return redis.pcall('wait', 1, '9223372036854775807')") == "-ERR timeout is out of range\r\n");
  CHECK(session.eval("return redis.call('blpop', 'list', 0)") == "$-1\r\n");
}

TEST_CASE("a script is told why a command is absent") {
  ScriptSession session;
  CHECK(session.eval("return redis.pcall('TS.ADD', 'k', 1, 1)") ==
        "-ERR Unknown Redis command called from script (Chainring does not implement time series.)\r\n");
}

}  // namespace
}  // namespace chainring::engine
