#include "protocol/command/blocking.h"

#include <string>
#include <vector>

#include "base/text.h"
#include "protocol/resp.h"

#include <catch2/catch.hpp>

namespace chainring::protocol {
namespace {

using Args = std::vector<std::string_view>;

std::optional<BlockingCall> parse(const Args& args) { return parse_blocking(*find_command(args), args); }

// "timeout keys", or "-".
std::string said(const Args& args) {
  const auto call = parse(args);
  if (!call) return "-";
  std::string text = call->timeout == kNever ? "ever" : concat(call->timeout / kMicrosPerMilli);
  for (size_t i = 0; i < call->keys; ++i) append_text(text, ' ', args[call->first_key + i]);
  return text;
}

std::string part(const Args& args, size_t from, size_t count) {
  const std::string bytes = for_some_keys(parse(args).value(), args, from, count);
  RequestParser parser;
  REQUIRE(parser.parse(bytes) == RequestParser::State::ready);
  std::string text;
  for (const std::string_view arg : parser.args()) append_text(text, text.empty() ? "" : " ", arg);
  return text;
}

}  // namespace

TEST_CASE("parse_blocking: how long a command waits, and for which keys") {
  CHECK(said({"blpop", "a", "b", "1.5"}) == "1500 a b");
  CHECK(said({"BRPOP", "a", "0"}) == "ever a");
  CHECK(said({"bzpopmin", "a", "0.0001"}) == "1 a");
  CHECK(said({"blmove", "a", "b", "left", "right", "2"}) == "2000 a");
  CHECK(said({"brpoplpush", "a", "b", "2"}) == "2000 a");
  CHECK(said({"blmpop", "1", "2", "a", "b", "left"}) == "1000 a b");
  CHECK(said({"bzmpop", "1", "1", "a", "min", "count", "3"}) == "1000 a");
  CHECK(said({"xread", "count", "2", "block", "20", "streams", "a", "b", "$", "0"}) == "20 a b");
  CHECK(said({"xreadgroup", "group", "streams", "block", "block", "0", "streams", "a", ">"}) == "ever a");
}

TEST_CASE("parse_blocking: what does not wait, or is wrong, is the command's own affair") {
  CHECK(said({"lpop", "a"}) == "-");
  CHECK(said({"blpop", "a", "soon"}) == "-");
  CHECK(said({"blpop", "a", "-1"}) == "-");
  CHECK(said({"blpop", "a", "1e300"}) == "-");
  CHECK(said({"blmpop", "1", "3", "a", "b", "left"}) == "-");
  CHECK(said({"blmpop", "1", "0", "a", "left"}) == "-");
  CHECK(said({"xread", "streams", "a", "$"}) == "-");
  CHECK(said({"xread", "block", "0", "streams", "a", "b", "$"}) == "-");
  CHECK(said({"xread", "block", "-1", "streams", "a", "$"}) == "-");
}

TEST_CASE("for_some_keys: the rest of the command stays") {
  CHECK(part({"BLPOP", "a", "b", "c", "5"}, 1, 1) == "BLPOP b 5");
  CHECK(part({"BLMPOP", "1", "3", "a", "b", "c", "LEFT", "COUNT", "2"}, 1, 2) == "BLMPOP 1 2 b c LEFT COUNT 2");
  CHECK(part({"XREAD", "BLOCK", "9", "STREAMS", "a", "b", "c", "1", "2", "3"}, 1, 2) ==
        "XREAD BLOCK 9 STREAMS b c 2 3");
}

TEST_CASE("parse_blocking: XREADGROUP with CLAIM also waits for idle entries of its group") {
  const std::vector<std::string_view> args = {"xreadgroup", "claim", "70",      "group", "claim", "c",
                                              "block",      "0",     "streams", "a",     ">"};
  const BlockingCall call = parse_blocking(command(CommandId::xreadgroup), args).value_or(BlockingCall{});
  CHECK(call.idle_min == 70);
  CHECK(call.group == 4);
  CHECK(said({"xreadgroup", "group", "g", "c", "block", "0", "claim", "-1", "streams", "a", ">"}) == "-");
}

}  // namespace chainring::protocol
