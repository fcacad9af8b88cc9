// The tree of a large sorted set beside a std::set, through random changes.
#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "base/text.h"
#include "engine/zset/large_zset.h"
#include "engine/zset/score_tree.h"

#include <catch2/catch.hpp>

namespace chainring::engine {
namespace {

using Scored = std::pair<double, std::string>;

struct TreeAndModel {
  explicit TreeAndModel(uint64_t seed) : random(seed) {}
  ~TreeAndModel() {
    for (ZsetItem* item : items) ZsetItem::destroy(item);
  }

  Scored of(const ZsetItem* item) const { return {item->score(), std::string(item->key())}; }
  double any_score() { return static_cast<double>(random.below(scores)) / 2; }

  void insert(double score) {
    ZsetItem* item = ZsetItem::make(concat("m", next_member++), score);
    items.push_back(item);
    tree.insert(item);
    model.insert(of(item));
  }
  void forget(ZsetItem* item) {
    items.erase(std::find(items.begin(), items.end(), item));
    ZsetItem::destroy(item);
  }
  void erase() {
    ZsetItem* item = items[random.below(items.size())];
    tree.erase(item);
    REQUIRE(model.erase(of(item)) == 1);
    forget(item);
  }
  void rescore() {
    ZsetItem* item = items[random.below(items.size())];
    REQUIRE(model.erase(of(item)) == 1);
    tree.rescore(item, random.percent(50) ? any_score() : item->score() + 0.25);
    model.insert(of(item));
  }
  void take() {
    const uint64_t first = random.below(items.size());
    const uint64_t count = random.below(std::min<uint64_t>(items.size() - first, 300) + 1);
    std::vector<ZsetItem*> taken;
    tree.take(first, count, taken);
    REQUIRE(taken.size() == count);
    if (random.percent(30)) return tree.insert_run(taken);  // as a rollback does
    auto expected = std::next(model.begin(), static_cast<ptrdiff_t>(first));
    for (ZsetItem* item : taken) {
      REQUIRE(of(item) == *expected);
      expected = model.erase(expected);
      forget(item);
    }
  }

  void compare() const {
    REQUIRE(tree.size() == model.size());
    if (model.empty()) return;
    ScoreTree::Place place = tree.at(0);
    uint64_t rank = 0;
    for (const Scored& expected : model) {
      REQUIRE(of(place.entry().item) == expected);
      REQUIRE(place.entry().score == expected.first);
      if (rank % 17 == 0) {
        REQUIRE(tree.rank(place.entry().item) == rank);
        REQUIRE(tree.at(rank).entry().item == place.entry().item);
      }
      if (++rank < model.size()) place.next();
    }
    for (auto expected = model.rbegin(); expected != model.rend(); ++expected) {
      REQUIRE(of(place.entry().item) == *expected);
      if (--rank > 0) place.previous();
    }
  }

  SeededRandom random;
  uint64_t scores = 1000;
  uint64_t next_member = 0;
  ScoreTree tree;
  std::vector<ZsetItem*> items;
  std::set<Scored> model;
};

TEST_CASE("ScoreTree: has the order, the ranks and the ranges of a std::set after random changes") {
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    INFO("seed " << seed);
    TreeAndModel f(seed);
    f.scores = seed % 2 == 0 ? 3 : 100'000;
    for (int phase = 0; phase < 6; ++phase) {
      const uint32_t growth = phase % 2 == 0 ? 80 : 15;  // in percent
      for (int i = 0; i < 4000; ++i) {
        if (f.items.empty() || f.random.percent(growth)) {
          f.insert(f.any_score());
        } else if (f.random.percent(2)) {
          f.take();
        } else {
          f.random.percent(40) ? f.rescore() : f.erase();
        }
      }
      f.compare();
    }
    while (!f.items.empty()) f.random.percent(30) ? f.take() : f.erase();
    f.compare();
    CHECK(f.tree.memory_bytes() == 0);
  }
}

TEST_CASE("ScoreTree: members that come in order fill their leaves") {
  for (const double step : {1.0, -1.0}) {
    TreeAndModel f(1);
    for (int i = 0; i < 100'000; ++i) {
      ZsetItem* item = ZsetItem::make("m", i * step);
      f.items.push_back(item);
      f.tree.insert(item);
    }
    CHECK(f.tree.memory_bytes() < uint64_t{100'000} * (step > 0 ? 18 : 36));
    CHECK(f.tree.at(99'999).entry().score == (step > 0 ? 99'999 : 0));
  }
}

TEST_CASE("ScoreTree: counts the entries before a bound") {
  TreeAndModel f(1);
  for (int i = 0; i < 5000; ++i) {
    const int score = i / 2;
    f.insert(score);
  }
  for (const double bound : {-1.0, 0.0, 0.5, 1.0, 1234.0, 2499.0, 9999.0}) {
    const auto expected =
        std::count_if(f.model.begin(), f.model.end(), [&](const Scored& s) { return s.first < bound; });
    CHECK(f.tree.count_while([&](const ScoreTree::Entry& e) { return e.score < bound; }) ==
          static_cast<uint64_t>(expected));
  }
}

TEST_CASE("LargeZset.free_some: gives all memory back in steps") {
  LargeZset set(7);
  for (int i = 0; i < 50'000; ++i) set.set(concat("member", i), i % 1000);
  REQUIRE(set.size() == 50'000);
  size_t freed = 0;
  int steps = 0;
  for (; !set.is_freed(); ++steps) freed += set.free_some(100);
  CHECK(steps > 500);
  CHECK(freed >= 50'000);
}

}  // namespace
}  // namespace chainring::engine
