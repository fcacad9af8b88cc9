#include "node/transaction/rule_candidates.h"

#include <string>
#include <vector>

#include "base/text.h"
#include "protocol/placement_rules.h"
#include "protocol/wire/transaction_messages.h"

#include <catch2/catch.hpp>

namespace chainring::node {
namespace {

SharedPrefix prefix_of(const std::vector<std::string>& keys) {
  SharedPrefix prefix;
  for (const std::string& key : keys) prefix.add(key, protocol::key_hash(key), protocol::slot_of(key));
  return prefix;
}

void count_carts(RuleCandidates& candidates, std::string_view name, int transactions, Micros now) {
  for (int id = 0; id < transactions; ++id) {
    candidates.count(prefix_of({concat(name, ':', id, ":cart"), concat(name, ':', id, ":total")}), now);
  }
}

}  // namespace

TEST_CASE("SharedPrefix.rule: it puts the keys into one slot, and shows only their first segment", "[no-key-shown]") {
  const auto [keys, rule, has_bare_key] = GENERATE(table<std::vector<std::string>, std::string, bool>({
      {{"shop:7:cart", "shop:7:total"}, "shop:(*):**", false},
      {{"app:user:alice:a:1", "app:user:alice:b"}, "app:(*:*):**", false},
      {{"queues:mail", "queues:mail:reserved"}, "queues:(*):**", true},
      {{"queues:mail:reserved", "queues:mail"}, "queues:(*):**", true},
      {{"job:12:a", "job:123:a"}, "(job):**", false},
      {{"job:12", "job:123"}, "(job):**", false},
      {{"job:123", "job:12"}, "(job):**", false},
  }));
  const SharedPrefix prefix = prefix_of(keys);
  REQUIRE(prefix.rule() == rule);
  CHECK(prefix.has_bare_key() == has_bare_key);
  std::vector<std::string> patterns = {rule};
  if (has_bare_key) patterns.push_back(rule.substr(0, rule.size() - 3));
  const auto rules = protocol::PlacementRules::compile(patterns);
  REQUIRE(rules.ok());
  CHECK(rules->slot_of(keys[0]) == rules->slot_of(keys[1]));
}

TEST_CASE("SharedPrefix.rule: there is none for a prefix that may be an id or a key", "[no-key-shown]") {
  for (const std::string name : {"4711", "user7", "a@example.com", "Xk", "a*", "a'b", ""}) {
    CHECK(prefix_of({name + ":cart:a", name + ":cart:b"}).rule().empty());
  }
  const std::string long_name(SharedPrefix::kNameBytesMax + 1, 'a');
  CHECK(prefix_of({long_name + ":a", long_name + ":b"}).rule().empty());
  CHECK(prefix_of({"alice", "alice:cart"}).rule().empty());
}

TEST_CASE("SharedPrefix.rule: there is none where it would not help") {
  CHECK(prefix_of({"cart:7", "total:7"}).rule().empty());
  CHECK(prefix_of({"cart:7", "total:7", "total:8"}).rule().empty());
  CHECK(prefix_of({"cart", "carts"}).rule().empty());
  CHECK(prefix_of({"shop:7:{a}", "shop:7:b"}).rule().empty());
  CHECK(prefix_of({"shop:7:a", "shop:7:" + std::string(protocol::kPlacementKeyBytesMax, 'b')}).rule().empty());
  SharedPrefix with_lock = prefix_of({"shop:7:a"});
  with_lock.add("shop:7:lock", 1, protocol::kLockPart);
  CHECK(with_lock.rule().empty());
}

TEST_CASE("RuleCandidates: a word that few keys begin with is not reported", "[no-key-shown]") {
  RuleCandidates candidates;
  for (int i = 0; i < 5000; ++i) candidates.count(prefix_of({"alice:cart", "alice:total"}), 0);
  CHECK(candidates.frequent(0).empty());
}

TEST_CASE("RuleCandidates: a frequent rule stands out among many rare ones, for two periods") {
  RuleCandidates candidates;
  for (char letter = 'a'; letter <= 'z'; ++letter) count_carts(candidates, std::string(1, letter), 1, 0);
  count_carts(candidates, "shop", 100, 0);
  count_carts(candidates, "shop", 100, RuleCandidates::kPeriod);
  const auto frequent = candidates.frequent(RuleCandidates::kPeriod);
  REQUIRE(frequent.size() == 1);
  CHECK(frequent[0].rule == "shop:(*):**");
  CHECK(frequent[0].transactions >= 199);
  CHECK(candidates.frequent(2 * RuleCandidates::kPeriod).at(0).transactions == 100);
  CHECK(candidates.frequent(3 * RuleCandidates::kPeriod).empty());
}

}  // namespace chainring::node
