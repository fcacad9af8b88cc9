// The table of channels and the index of its patterns, against plain containers and Glob.
#include "protocol/channels/name_table.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "base/text.h"
#include "protocol/channels/listened.h"
#include "protocol/channels/pattern_index.h"
#include "protocol/glob.h"
#include "protocol/wire/channel_messages.h"

#include <catch2/catch.hpp>

namespace chainring::protocol {
namespace {

using TableNames = std::vector<std::string>;

std::string random_name(Random& random, std::string_view alphabet, size_t size_max) {
  std::string name(random.below(size_max + 1), ' ');
  for (char& c : name) c = alphabet[random.below(alphabet.size())];
  return name;
}

TableNames names_in(const auto& all) {
  TableNames names;
  for (const Listened* const one : all) names.emplace_back(one->name());
  return names;
}

}  // namespace

TEST_CASE("NameTable: keeps names and holders in order, and gives all memory back", "[subscriptions-fit]") {
  SeededRandom random(1);
  NameTable table;
  const NameSet& names = table.names(ChannelKind::prefix);
  std::map<std::string, std::map<uint64_t, uint64_t>> model;
  for (uint64_t round = 0; round < 20'000; ++round) {
    const std::string name = random_name(random, "abc", 8);
    const uint64_t id = random.below(20);
    if (random.below(3) != 0) {
      table.set(ChannelKind::prefix, name, {id, model[name][id] = round});
    } else if (Listened* const listened = names.find(name)) {
      table.remove(*listened, id);
      if (model[name].erase(id) == 1 && model[name].empty()) model.erase(name);
    }
  }
  TableNames walked;
  for (NameTable::Cursor cursor; !cursor.is_at_end();)
    table.walk(cursor, 1000, [&](const Listened& one) { walked.emplace_back(one.name()); });
  REQUIRE(walked == names_in(names));
  REQUIRE(walked.size() == model.size());
  for (int round = 0; round < 300; ++round) {
    const std::string key = random_name(random, "abcd", 10);
    TableNames found, expected;
    names.for_each_prefix_of(key, [&](const Listened& prefix) { found.emplace(found.begin(), prefix.name()); });
    for (size_t size = 0; size <= key.size(); ++size) {
      if (model.contains(key.substr(0, size))) expected.push_back(key.substr(0, size));
    }
    REQUIRE(found == expected);
  }
  for (const auto& [name, holders] : model) {
    Listened& listened = **names.begin();
    std::map<uint64_t, uint64_t> kept;
    for (const auto& [id, value] : listened.holders()) kept[id] = value;
    REQUIRE((listened.name() == name && kept == holders));
    for (const auto& [id, value] : holders) table.remove(listened, id);
  }
  CHECK(table.bytes() == 0);
}

TEST_CASE("NameTable.match: finds the same patterns as Glob, in the order of their names", "[patterns-indexed]") {
  SeededRandom random(2);
  const size_t patterns_max = GENERATE(as<size_t>(), PatternIndex::kUnindexedMax, 600);
  const std::string_view alphabet = GENERATE(as<std::string_view>(), "aaabbb**", "aaaaabbbbb***?[]^-\\");
  NameTable table;
  const NameSet& patterns = table.names(ChannelKind::pattern);
  for (int round = 0; round < 500; ++round) {
    while (patterns.size() < patterns_max) table.set(ChannelKind::pattern, random_name(random, alphabet, 14), {1, 1});
    const std::string channel = random_name(random, round % 2 == 0 ? "ab" : "aaabbb]*", 24);
    TableNames expected = names_in(patterns);
    const std::string removed = expected[random.below(expected.size())];
    std::erase_if(expected, [&](const std::string& pattern) { return !glob_match(pattern, channel); });
    const PatternMatches matches = table.match(channel, {});
    INFO(channel);
    REQUIRE(names_in(matches.matching) == expected);
    REQUIRE_FALSE(matches.has_undecided);
    table.remove(*patterns.find(removed), 1);
  }
}

TEST_CASE("NameTable.match: its steps do not grow with the number of patterns", "[patterns-indexed]") {
  const auto [before, after] = GENERATE(table<std::string_view, std::string_view>(
      {{"user:", ":*"}, {"user:*:", ":"}, {"*a*:", ":*"}, {"a-long-common-beginning:", ":and-a-long-common-end?*"}}));
  NameTable table;
  for (int i = 0; i < 20'000; ++i) table.set(ChannelKind::pattern, concat(before, i, after), {1, 1});
  const std::string padding(4000, 'a');
  const std::string channel = before.starts_with("user")
                                  ? "user:12345:12345:"
                                  : concat("a-long-common-beginning:12345:and-a-long-common-end", padding);
  const PatternMatches matches = table.match(channel, {});
  CHECK(names_in(matches.matching) == TableNames{concat(before, 12345, after)});
  CHECK(matches.steps < 20'000 + 8 * channel.size());
}

TEST_CASE("NameTable.match: costly patterns use up a limited time, and cheap ones are still decided",
          "[patterns-indexed]") {
  NameTable table;
  for (int i = 0; i < 2000; ++i) table.set(ChannelKind::pattern, concat("*[", i, "]*"), {1, 1});
  for (const char* const cheap : {"*", "????????????*", "aa*"}) table.set(ChannelKind::pattern, cheap, {2, 1});
  const std::string channel(10'000, 'a');
  const PatternMatches matches = table.match(channel, {.steps_max = 1'000'000, .lists_undecided = true});
  CHECK(names_in(matches.matching) == TableNames{"*", "????????????*", "aa*"});
  CHECK(matches.undecided.size() > 1000);
  CHECK(matches.steps < 1'300'000);
}

}  // namespace chainring::protocol
