// Scripts of limited users. The texts of errors are those of redis-server.
#include <string>
#include <string_view>
#include <vector>

#include "base/text.h"
#include "engine/script/host.h"
#include "engine/script/library.h"
#include "tests/engine/session.h"

#include <catch2/catch.hpp>

namespace chainring::engine {
namespace {

protocol::UserRef user_of_line(std::string_view line) {
  Result<protocol::User> user = protocol::User::parse(line);
  REQUIRE(user.ok());
  return std::make_shared<const protocol::User>(*std::move(user));
}

class UserHost final : public ScriptHost, private Pacer {
 public:
  std::string ask(const std::vector<std::string_view>& args) {
    std::string out;
    std::string scratch;
    protocol::ReplyWriter reply(out, protocol::RespVersion::resp2);
    Ops ops;
    ExecContext context;
    context.now = 1'000'000'000'000;
    context.random = &random_;
    context.slots = kAllSlots;
    context.scripts = this;
    context.pacer = this;
    context.scratch = &scratch;
    database_.execute(*protocol::find_command(args), args, context, reply, ops);
    return out;
  }
  std::string eval(std::string_view script) { return ask({"eval", script, "0"}); }
  // The reply to redis.pcall() with the words of `line`.
  std::string call(std::string_view line) {
    std::vector<std::string_view> args = {"eval", "return redis.pcall(unpack(ARGV))", "0"};
    for (const std::string_view word : words(line)) args.push_back(word);
    return ask(args);
  }
  void load(std::string_view code) {
    Result<FunctionLibrary> library = load_library(concat("#!lua name=lib\n", code));
    REQUIRE(library.ok());
    const Status added = loaded_.add_library(*std::move(library), false);
    REQUIRE(added.ok());
  }

  protocol::UserRef asker = user_of_line("user ann on nopass ~ann:* %R~shared:* &news +@all -incr -time");
  bool loses_limits = false;       // when the script yields
  std::vector<std::string> heard;  // all that the host was told

 private:
  const Catalogue& catalogue() const override { return loaded_; }
  protocol::UserRef user() const override { return asker; }
  void refused(const protocol::Denial& denial) override { heard.push_back(concat("refused ", denial.object)); }
  Status admit(std::string_view key, uint8_t) override {
    heard.push_back(concat("admit ", key));
    return {};
  }
  bool leaves_for_all_slots() override {
    heard.emplace_back("all slots");
    return false;
  }
  void calls(const protocol::CommandSpec& command, std::span<const std::string_view>, uint8_t) override {
    heard.push_back(concat("call ", command.name));
  }
  bool out_of_memory() const override { return false; }
  void pace(size_t) override {
    if (loses_limits) asker = nullptr;
  }

  Database database_{DatabaseOptions{.hash_seed = 7}};
  SeededRandom random_{1};
  Catalogue loaded_;
};

constexpr std::string_view kKeyRefused = "-ERR ACL failure in script: No permissions to access a key";

TEST_CASE("a forbidden call fails before the host hears of any of its keys", "[scripts-judged]") {
  UserHost host;
  CHECK(host.call("mset ann:1 v bob:1 v") == concat(kKeyRefused, "\r\n"));
  CHECK(host.call("set shared:1 v") == concat(kKeyRefused, "\r\n"));
  CHECK(host.call("incr ann:1") ==
        "-ERR ACL failure in script: User ann has no permissions to run the 'incr' command\r\n");
  CHECK(host.call("publish other text") == "-ERR ACL failure in script: No permissions to access a channel\r\n");
  CHECK(host.heard == std::vector<std::string>{"refused bob:1", "refused shared:1", "refused incr", "refused other"});
  CHECK(host.call("set ann:1 v") == "+OK\r\n");
  CHECK(host.call("get shared:1") == "$-1\r\n");
  CHECK(host.call("publish news text") == ":0\r\n");
}

TEST_CASE("calls without keys are judged as well", "[scripts-judged][unnamed-keys]") {
  UserHost host;
  for (const std::string_view line : {"time", "keys *", "scan 0", "randomkey", "flushall", "flushdb", "swapdb 0 1",
                                      "sort ann:1 by bob:*", "sort ann:1 get bob:*"}) {
    INFO(line);
    host.heard.clear();
    CHECK(host.call(line).starts_with("-ERR ACL failure in script: "));
    CHECK(host.heard.size() == 1);
  }
  CHECK(host.call("keys ann:*") == "*0\r\n");
  CHECK(host.call("ping") == "+PONG\r\n");
}

TEST_CASE("what a script wrote before a forbidden call stays", "[scripts-judged]") {
  UserHost host;
  const std::string reply =
      host.eval("redis.call('set', 'ann:1', 'v') redis.call('set', 'bob:1', 'v') redis.call('set', 'ann:2', 'v')");
  CHECK(reply.starts_with(concat(kKeyRefused, " script: ")));
  CHECK(reply.ends_with(", on @user_script:1.\r\n"));
  CHECK(host.ask({"mget", "ann:1", "bob:1", "ann:2"}) == "*3\r\n$1\r\nv\r\n$-1\r\n$-1\r\n");
}

TEST_CASE("calls are judged in functions, coroutines and loaded code", "[scripts-judged]") {
  UserHost host;
  host.load("redis.register_function('f', function() return redis.call('get', 'bob:1') end)");
  CHECK(host.ask({"fcall", "f", "0"}).starts_with(kKeyRefused));
  CHECK(
      host.eval("return coroutine.wrap(function() return redis.pcall('get', 'bob:1') end)()").starts_with(kKeyRefused));
  CHECK(host.eval("return loadstring([[return server.call('get', 'bob:1')]])()").starts_with(kKeyRefused));
  CHECK(host.ask({"eval_ro", "return redis.call('set', 'bob:1', 'v')", "0"}).starts_with(kKeyRefused));
}

TEST_CASE("a script runs to its end with the rights that it began with", "[clients-follow]") {
  UserHost host;
  host.loses_limits = true;
  CHECK(host.eval("for i = 1, 1e5 do end return redis.call('get', 'bob:1')").starts_with(kKeyRefused));
  CHECK(host.asker == nullptr);
}

TEST_CASE("redis.acl_check_cmd tells whether the user may make a call", "[scripts-judged]") {
  UserHost host;
  const auto check = [&](std::string_view arguments) {
    return host.eval(concat("return tostring(redis.acl_check_cmd(", arguments, "))"));
  };
  for (const std::string_view allowed : {"'set', 'ann:1', 1", "'get', 'shared:1'", "'multi'", "'config', 'get', 'x'"}) {
    CHECK(check(allowed) == "$4\r\ntrue\r\n");
  }
  for (const std::string_view forbidden : {"'set', 'shared:1', 1", "'get', 1.5", "'incr', 'ann:1'", "'flushall'"}) {
    CHECK(check(forbidden) == "$5\r\nfalse\r\n");
  }
  CHECK(host.heard.empty());
  CHECK(check("'get'") == "$4\r\ntrue\r\n");
  CHECK(check("'incr'") == "$5\r\nfalse\r\n");
  CHECK(check("'config', 'x'").starts_with("-ERR Invalid command passed to redis.acl_check_cmd()"));
  host.asker = nullptr;
  CHECK(check("'flushall'") == "$4\r\ntrue\r\n");
}

TEST_CASE("the body of a library can neither call commands nor ask for rights", "[scripts-judged]") {
  for (const std::string_view body : {"redis.call('get', 'k')", "redis.pcall('get', 'k')",
                                      "redis.acl_check_cmd('get', 'k')", "loadstring([[redis.call('get', 'k')]])()"}) {
    const Result<FunctionLibrary> library = load_library(concat("#!lua name=lib\n", body));
    REQUIRE_FALSE(library.ok());
    CHECK_THAT(std::string(library.status().message()), Catch::Contains("nonexistent global variable"));
  }
}

TEST_CASE("each limited user has the variables of a library to itself", "[scripts-apart]") {
  UserHost host;
  host.load(
      "local kept = 'none' "
      "redis.register_function('swap', function(_, args) local old = kept kept = args[1] return old end)");
  const auto swap_as = [&](const protocol::UserRef& user, std::string_view text) {
    host.asker = user;
    return host.ask({"fcall", "swap", "0", text});
  };
  const protocol::UserRef ann = host.asker;
  const protocol::UserRef bob = user_of_line("user bob on nopass ~bob:* +@all");
  CHECK(swap_as(nullptr, "root") == "$4\r\nnone\r\n");
  CHECK(swap_as(ann, "anns") == "$4\r\nnone\r\n");
  CHECK(swap_as(bob, "bobs") == "$4\r\nnone\r\n");
  CHECK(swap_as(ann, "more") == "$4\r\nanns\r\n");
  CHECK(swap_as(nullptr, "more") == "$4\r\nroot\r\n");
  // The variable may hold what only the earlier rights could read.
  CHECK(swap_as(user_of_line("user bob on nopass +@all"), "more") == "$4\r\nnone\r\n");
}

TEST_CASE("a function does not see the arguments of an earlier script", "[scripts-apart]") {
  UserHost host;
  host.load(
      "redis.register_function('peek', function(_, args) "
      "return type(loadstring('return rawget(_G, ...)')(args[1])) end)");
  for (const std::string_view name : {"KEYS", "ARGV"}) {
    CHECK(host.ask({"eval", "return #KEYS + #ARGV", "1", "ann:1", "a secret"}) == ":2\r\n");
    CHECK(host.ask({"fcall", "peek", "0", name}) == "$3\r\nnil\r\n");
  }
}

TEST_CASE("no table that scripts share can be written", "[scripts-apart]") {
  constexpr std::string_view kWalk = R"(
    local seen, count = {}, 0
    local function walk(value)
      if value ~= nil and getmetatable(value) then walk(getmetatable(value)) end
      if type(value) ~= 'table' or seen[value] or value == rawget(_G, 'KEYS') or value == rawget(_G, 'ARGV') then
        return
      end
      seen[value], count = true, count + 1
      assert(not pcall(function() value.left = 1 end) and not pcall(rawset, value, 'left', 1))
      assert(not pcall(setmetatable, value, {}) and not pcall(table.insert, value, 1))
      for key, each in pairs(value) do walk(key) walk(each) end
    end
    for _, root in ipairs({_G, loadstring('return _G')(), '', 1, true}) do walk(root) end
    return count > 10)";
  UserHost host;
  host.load(concat("redis.register_function('walk', function() ", kWalk, " end)"));
  CHECK(host.eval(kWalk) == ":1\r\n");
  CHECK(host.ask({"fcall", "walk", "0"}) == ":1\r\n");
}

}  // namespace
}  // namespace chainring::engine
