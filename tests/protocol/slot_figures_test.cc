// Answers to CLUSTER SLOT-STATS, as Valkey 8 and Redis 8 give them.
#include "protocol/slot_figures.h"

#include <string>
#include <string_view>
#include <vector>

#include "base/text.h"

#include <catch2/catch.hpp>

namespace chainring::protocol {
namespace {

// slot, keys, cpu, in, out
const std::vector<SlotFigures> kSlots = {{3, 5, 10, 100, 7}, {4, 1, 30, 100, 9}, {9, 2, 20, 50, 8}};

std::string figures_reply(std::string_view words, RespVersion resp = RespVersion::resp2) {
  std::vector<std::string_view> args = {"CLUSTER", "SLOT-STATS"};
  for (size_t at = 0; at < words.size();) {
    const size_t end = std::min(words.find(' ', at), words.size());
    args.push_back(words.substr(at, end - at));
    at = end + 1;
  }
  std::string out;
  ReplyWriter reply(out, resp);
  answer_slot_stats(args, kSlots, reply);
  return out;
}

// The slots that are named, in their order: "4 9 ".
std::string slots(std::string_view words) {
  const std::string text = figures_reply(words);
  std::string found;
  for (size_t at = 0; (at = text.find("*2\r\n:", at)) != std::string::npos;) {
    at += 5;
    append_text(found, std::string_view(text).substr(at, text.find('\r', at) - at), ' ');
  }
  return found;
}

}  // namespace

TEST_CASE("answer_slot_stats: each slot has a map of its figures") {
  constexpr std::string_view kFigures =
      "$9\r\nkey-count\r\n:1\r\n$8\r\ncpu-usec\r\n:30\r\n$16\r\nnetwork-bytes-in\r\n:100\r\n"
      "$17\r\nnetwork-bytes-out\r\n:9\r\n";
  CHECK(figures_reply("slotsrange 4 8") == concat("*1\r\n*2\r\n:4\r\n*8\r\n", kFigures));
  CHECK(figures_reply("SLOTSRANGE 4 8", RespVersion::resp3) == concat("*1\r\n*2\r\n:4\r\n%4\r\n", kFigures));
  CHECK(figures_reply("SLOTSRANGE 5 8") == "*0\r\n");
  CHECK(slots("SLOTSRANGE 0 16383") == "3 4 9 ");
}

TEST_CASE("answer_slot_stats: ORDERBY, the greatest first, equal ones by slot") {
  CHECK(slots("ORDERBY key-count") == "3 9 4 ");
  CHECK(slots("ORDERBY cpu-usec LIMIT 1") == "4 ");
  CHECK(slots("ORDERBY cpu-usec ASC LIMIT 2") == "3 9 ");
  CHECK(slots("ORDERBY network-bytes-in DESC") == "3 4 9 ");
  CHECK(slots("ORDERBY network-bytes-in limit 16384 asc") == "9 3 4 ");
  CHECK(slots("ORDERBY network-bytes-out") == "4 9 3 ");
}

TEST_CASE("answer_slot_stats: bad arguments are answered by errors") {
  for (const std::string_view words :
       {"SLOTSRANGE 1 16384", "SLOTSRANGE -1 2", "SLOTSRANGE x 2", "SLOTSRANGE 2 1", "SLOTSRANGE 1", "ORDERBY size",
        "ORDERBY cpu-usec LIMIT 0", "ORDERBY cpu-usec LIMIT 16385", "ORDERBY cpu-usec LIMIT", "ORDERBY cpu-usec up",
        "ORDERBY cpu-usec ASC DESC", "ORDERBY cpu-usec LIMIT 1 LIMIT 1", "OTHER 1 2"}) {
    INFO(words);
    CHECK(figures_reply(words).starts_with("-ERR "));
  }
}

}  // namespace chainring::protocol
