// Function libraries: loading them, and FCALL. The texts of errors are those of redis-server.
#include <string>
#include <string_view>

#include "base/text.h"
#include "engine/script/host.h"
#include "engine/script/library.h"
#include "tests/engine/session.h"

#include <catch2/catch.hpp>

namespace chainring::engine {
namespace {

class LibraryHost final : public ScriptHost {
 public:
  const Catalogue& catalogue() const override { return loaded; }
  protocol::UserRef user() const override { return nullptr; }
  Status admit(std::string_view, uint8_t) override { return {}; }
  bool out_of_memory() const override { return false; }

  // Its reply: the library's name, or the error.
  std::string load(std::string_view code, bool replace = false) {
    Result<FunctionLibrary> library = load_library(code);
    if (!library.ok()) return std::string(library.status().message());
    std::string name = library->name;
    const Status added = loaded.add_library(*std::move(library), replace);
    return added.ok() ? name : std::string(added.message());
  }
  std::string call(std::vector<std::string_view> args) {
    std::string out;
    protocol::ReplyWriter reply(out, protocol::RespVersion::resp2);
    Ops ops;
    ExecContext context;
    context.now = 1'000'000'000'000;
    context.scripts = this;
    database.execute(*protocol::find_command(args), args, context, reply, ops);
    return out;
  }

  Catalogue loaded;
  Database database{DatabaseOptions{.hash_seed = 7}};
};

std::string load_error(std::string_view registration) {
  const Result<FunctionLibrary> library = load_library(concat("#!lua name=lib\n", registration));
  constexpr std::string_view kBefore = "ERR Error registering functions: ERR ";
  REQUIRE_FALSE(library.ok());
  REQUIRE(library.status().message().starts_with(kBefore));
  return std::string(library.status().message().substr(kBefore.size()));
}

TEST_CASE("a library's functions are called with their keys and arguments") {
  LibraryHost host;
  CHECK(host.load(
            "#!lua name=lib\n"
            "local function echo(keys, args) return {keys, args} end\n"
            "redis.register_function('echo', echo)\n"
            "redis.register_function{function_name = 'read', callback = function(keys) return "
            "redis.call('get', keys[1]) end, flags = {'no-writes'}, description = 'reads'}\n"
            "redis.register_function('write', function(keys, args) return redis.call('set', keys[1], args[1]) end)\n"
            "redis.register_function('fail', function() return KEYS end)\n") == "lib");
  CHECK(host.call({"fcall", "echo", "1", "a", "b", "c"}) == "*2\r\n*1\r\n$1\r\na\r\n*2\r\n$1\r\nb\r\n$1\r\nc\r\n");
  CHECK(host.call({"fcall", "WRITE", "1", "k", "v"}) == "+OK\r\n");
  CHECK(host.call({"fcall_ro", "read", "1", "k"}) == "$1\r\nv\r\n");
  CHECK(host.call({"fcall_ro", "write", "1", "k", "v"}) ==
        "-ERR Can not execute a script with write flag using *_ro command.\r\n");
  CHECK(host.call({"fcall", "fail", "0"}) ==
        "-ERR user_function:6: Script attempted to access nonexistent global variable 'KEYS' script: fail, on "
        "@user_function:6.\r\n");
  CHECK(host.call({"fcall", "none", "0"}) == "-ERR Function not found\r\n");
  CHECK(host.call({"fcall", "echo", "x"}) == "-ERR Bad number of keys provided\r\n");
  CHECK(host.call({"fcall", "echo", "1"}) == "-ERR Number of keys can't be greater than number of args\r\n");
  CHECK(host.call({"fcall", "echo", "-1"}) == "-ERR Number of keys can't be negative\r\n");
}

TEST_CASE("a replaced library's functions are the new ones") {
  LibraryHost host;
  constexpr std::string_view kCounter =
      "#!lua name=lib\nlocal n = 0 redis.register_function('f', function() n = n + 1 return n end)";
  CHECK(host.load(kCounter) == "lib");
  CHECK(host.call({"fcall", "f", "0"}) == ":1\r\n");
  CHECK(host.call({"fcall", "f", "0"}) == ":2\r\n");
  CHECK(host.load(kCounter) == "ERR Library 'lib' already exists");
  CHECK(host.load("#!lua name=lib\nredis.register_function('f', function() return 'new' end)", true) == "lib");
  CHECK(host.call({"fcall", "f", "0"}) == "$3\r\nnew\r\n");
  CHECK(host.loaded.remove_library("lib"));
  CHECK(host.call({"fcall", "f", "0"}) == "-ERR Function not found\r\n");
}

TEST_CASE("a library says what it is, and registers functions") {
  const auto error_of = [](std::string_view code) { return std::string(load_library(code).status().message()); };
  CHECK(error_of("return 1") == "ERR Missing library metadata");
  CHECK(error_of("#!lua name=lib") == "ERR Invalid library metadata");
  CHECK(error_of("#!lua\nreturn 1") == "ERR Library name was not given");
  CHECK(
      error_of("#!lua name=a-b\nreturn 1") ==
      "ERR Library names can only contain letters, numbers, or underscores(_) and must be at least one character long");
  CHECK(error_of("#!lua name=a name=b\nreturn 1") ==
        "ERR Invalid metadata value, name argument was given multiple times");
  CHECK(error_of("#!lua foo=a\nreturn 1") == "ERR Invalid metadata value given: foo=a");
  CHECK(error_of("#!js name=a\nreturn 1") == "ERR Engine 'js' not found");
  CHECK(error_of("#!lua name=lib\nreturn 1") == "ERR No functions registered");
  CHECK(error_of("#!lua name=lib\nif") ==
        "ERR Error compiling function: user_function:2: unexpected symbol near '<eof>'");
  CHECK(load_error("while true do end") == "FUNCTION LOAD timeout");
  CHECK(load_error("foo = 1") == "user_function:2: Attempt to modify a readonly table");
  CHECK(load_error("redis.call('get', 'k')") ==
        "user_function:2: Script attempted to access nonexistent global variable 'call'");
}

TEST_CASE("redis.register_function says what is wrong with its arguments") {
  CHECK(load_error("redis.register_function()") == "wrong number of arguments to redis.register_function");
  CHECK(load_error("redis.register_function('a', function() end, 1)") ==
        "wrong number of arguments to redis.register_function");
  CHECK(load_error("redis.register_function(1)") ==
        "calling redis.register_function with a single argument is only applicable to Lua table (representing named "
        "arguments).");
  CHECK(load_error("redis.register_function({}, function() end)") ==
        "first argument to redis.register_function must be a string");
  CHECK(load_error("redis.register_function('a', 1)") ==
        "second argument to redis.register_function must be a function");
  CHECK(load_error("redis.register_function{}") == "redis.register_function must get a function name argument");
  CHECK(load_error("redis.register_function{function_name = 'x'}") ==
        "redis.register_function must get a callback argument");
  CHECK(load_error("redis.register_function{function_name = 'x', callback = 1}") ==
        "callback argument given to redis.register_function must be a function");
  CHECK(load_error("redis.register_function{function_name = 'x', callback = function() end, flags = 1}") ==
        "flags argument to redis.register_function must be a table representing function flags");
  CHECK(load_error("redis.register_function{function_name = 'x', callback = function() end, flags = {'bad'}}") ==
        "unknown flag given");
  CHECK(load_error("redis.register_function{function_name = 'x', callback = function() end, other = 1}") ==
        "unknown argument given to redis.register_function");
}

TEST_CASE("scripts are checked before they are loaded") {
  CHECK(check_script("return 1").ok());
  CHECK(check_script("#!lua flags=no-writes\nreturn 1").ok());
  CHECK(check_script("#!lua flags=bad\nreturn 1").message() == "ERR Unexpected flag in script shebang: bad");
  CHECK(check_script("retu rn").message() ==
        "ERR Error compiling script (new function): user_script:1: '=' expected near 'rn'");
}

TEST_CASE("a library knows redis also as server, and cannot change it") {
  LibraryHost host;
  CHECK(host.load("#!lua name=lib\n"
                  "server.register_function('write', function() return server.call('set', 'k', 'v') end)\n"
                  "server.register_function('spoil', function() server.call = nil end)\n") == "lib");
  CHECK(host.call({"fcall", "spoil", "0"}).find("readonly table") != std::string::npos);
  CHECK(host.call({"fcall", "write", "0"}) == "+OK\r\n");
  CHECK(host.load("#!lua name=other\nserver.call = nil").find("readonly table") != std::string::npos);
  CHECK(host.load("#!lua name=other\nserver.call('ping')").find("nonexistent global variable 'call'") !=
        std::string::npos);
}

}  // namespace
}  // namespace chainring::engine
