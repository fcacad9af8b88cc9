// Strings that differ in a few bytes. Comparisons count as work, so a script that needs quadratic time is killed here.
#include "base/text.h"
#include "tests/engine/script/killable_session.h"

#include <catch2/catch.hpp>

namespace chainring::engine {

TEST_CASE("Lua strings: similar ones take linear work, wherever they come from", "[whole-strings-hashed]") {
  const std::string_view source = GENERATE(
      as<std::string_view>(), "t = ARGV", "redis.call('RPUSH', 'l', unpack(ARGV)) t = redis.call('LRANGE', 'l', 0, -1)",
      "t = cjson.decode(cjson.encode(ARGV))", "t = cmsgpack.unpack(cmsgpack.pack(ARGV))",
      "for i, s in ipairs(ARGV) do t[i] = s:sub(1, 200) .. s:sub(201) end");
  std::vector<std::string> texts;
  for (int i = 1000; i < 4000; ++i) texts.push_back(concat(std::string(100, 'x'), i, std::string(200, 'x')));
  const std::string script = concat("local t, place = {}, {} ", source, R"(
    for i, s in ipairs(t) do place[s] = i end
    for i, s in ipairs(ARGV) do assert(place[s] == i) end
    return #t)");
  CHECK(KillableSession(1500, size_t{64} << 20).eval(script, texts) == ":3000\r\n");
}

TEST_CASE("Lua strings: one that is made again before the sweep survives it", "[whole-strings-hashed]") {
  CHECK(KillableSession(SIZE_MAX, size_t{64} << 20).eval(R"(
    local pad, kept = ('x'):rep(40), {}
    for i = 1, 30000 do
      kept[i % 50] = pad .. i % 101
      local litter = pad .. -i
      if i > 50 then assert(kept[(i - 49) % 50]:sub(41) + 0 == (i - 49) % 101) end
    end
    return 1)") == ":1\r\n");
}

TEST_CASE("Lua strings: equal ones are one object at every length", "[whole-strings-hashed]") {
  CHECK(KillableSession(SIZE_MAX, size_t{64} << 20).eval(R"(
    for _, n in ipairs{31, 32, 33, 2^18 - 1, 2^18, 2^18 + 1, 2^19} do
      local s, start = ('x'):rep(n), ('x'):rep(n - 1)
      assert(#s == n and s == start .. 'x' and s ~= start .. 'y' and s:byte(n) == 120)
    end
    return 1)") == ":1\r\n");
}

}  // namespace chainring::engine
