#include "cli/commands/top_view.h"

#include <sstream>

#include "base/text.h"
#include "cli/commands/top_kinds.h"
#include "cli/commands/top_table.h"

#include <catch2/catch.hpp>

namespace chainring::cli {

TEST_CASE("top_text: all lists fit into 80 by 24, and only names are cut") {
  protocol::TopReport report;
  report.measured_us = kMicrosPerSecond;
  report.keys = report.keys_sampled = 123'456'789;
  for (char letter = 'a'; letter <= 'z'; ++letter) {
    const auto one = protocol::NamedCounts::of(concat(letter, ":üüüüüüüüüüüü", std::string(80, 'x'), ":*:end"), 0,
                                               {1'234'567, 123'456'789, 12'345});
    for (protocol::CountList* list : {&report.kind_contents, &report.kind_reads, &report.hot_keys, &report.largest_keys,
                                      &report.locks, &report.awaited_keys})
      list->push_back(one);
    report.commands.push_back(protocol::NamedCounts::of("zrangebyscore", 0, one.counts));
    report.memory_bytes += one.counts[protocol::kMemoryBytes];
  }
  report.kind_contents.push_back(protocol::NamedCounts::of("", 0, {1, 1}));
  report.rules = {{"ann's:(*):**", true, 500, 2'000'000}};
  const std::string text = top_text(report, {10, " --port 7", 80, 24});
  INFO(text);
  CHECK(std::ranges::count(text, '\n') < 24);
  CHECK(text.find("\\x") == std::string::npos);
  std::istringstream lines(text);
  const auto begins_character = [](char byte) { return (static_cast<uint8_t>(byte) & 0xc0) != 0x80; };
  for (std::string line; std::getline(lines, line);) CHECK(std::ranges::count_if(line, begins_character) <= 80);
  for (const char* part : {"(rest)\n", "...x", ":*:end\n", "WAIT FOR", "BY REQUESTS", "BY BYTES", "LARGEST", "LOCKS",
                           "chainring rules add '(ann'\\''s:*):**' --port 7\n"})
    CHECK_THAT(text, Catch::Contains(part));
  CHECK(std::ranges::count(top_text(report, {10, "", 30, 8}), '\n') < 8);

  report.rules[0].is_too_large = true;
  CHECK_THAT(top_text(report, {}) + top_json(report, {}), !Catch::Contains("rules add"));
  CHECK_THAT(
      top_text(report, {.cluster_options = " --port 7", .moves_unasked = true, .remedy = TopRemedy::no_sharding}),
      Catch::Contains("chainring reshard --sharding no --port 7\n") && !Catch::Contains("rule"));
  CHECK_THAT(top_text(report, {.remedy = TopRemedy::none}), !Catch::Contains("{tag}"));
}

TEST_CASE("fitted_table: a name is cut by its width on the screen") {
  const auto shown = [](const char* name, size_t width) { return fitted_table({{"N"}, {name}}, width).substr(2); };
  CHECK(shown("一二三四五六七八", 16) == "一二三四五六七八\n");
  CHECK(shown("一二三四五六七八", 15) == "一二...五六七八\n");
  CHECK(shown("一二三四五六七八", 14) == "一...五六七八\n");
  CHECK(shown("üüüüüüüüüüüü", 12) == "üüüüüüüüüüüü\n");
  CHECK(shown("abcdefghijklm", 12) == "abc...hijklm\n");
}

TEST_CASE("top_text: names the kept kinds that fit, and the saving of compression", "[kept-shown]") {
  protocol::TopReport report;
  report.memory_bytes = 1000;
  CHECK_THAT(top_text(report, {}), !Catch::Contains("Kept") && !Catch::Contains("Compression"));
  report.kept_contents = {protocol::NamedCounts::of("job:*", 0, {1, 100}),
                          protocol::NamedCounts::of("session:*", 0, {2, 300})};
  report.saved_bytes = 700;
  CHECK_THAT(top_text(report, {}),
             Catch::Contains("Kept: 400 B (40 %) in session:* 300 B, job:* 100 B\nCompression saves 700 B"));
  CHECK_THAT(top_text(report, {10, "", 40}), Catch::Contains("session:* 300 B\n"));
  CHECK_THAT(top_json(report, {}), Catch::Contains(R"("kept_bytes":400,"compression_saved_bytes":700,)"));
}

TEST_CASE("kind_rows: folds what does not fit, and the last row has the rest", "[kinds-of-keys]") {
  protocol::TopReport report;
  report.kind_contents = {protocol::NamedCounts::of("page:*", 0, {1, 500}), protocol::NamedCounts::of("x", 0, {1, 7})};
  for (char letter = 'a'; letter <= 'z'; ++letter)
    report.kind_contents.push_back(protocol::NamedCounts::of(concat("user:", letter, ":feed"), 0, {1, 100}));
  report.kind_reads = {protocol::NamedCounts::of("user:ann:feed", 0, {9})};
  const std::vector<KindRow> rows = kind_rows(report, 2);
  REQUIRE(rows.size() == 3);
  CHECK(rows[0].kind == "user:*:feed");
  CHECK(rows[0].reads[protocol::kHits] == 9);
  CHECK(rows[2].kind.empty());
  CHECK(rows[2].contents[protocol::kMemoryBytes] == 7);
}

}  // namespace chainring::cli
