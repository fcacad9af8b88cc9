// The listpack against a vector of texts, and its bytes against those that redis-server 7.0 stores.
#include <string>
#include <vector>

#include "base/random.h"
#include "base/text.h"
#include "engine/packed/listpack.h"

#include <catch2/catch.hpp>

namespace chainring::engine {
namespace {

std::string random_packed_element(Random& random) {
  if (random.percent(50)) return std::to_string(static_cast<int64_t>(random.next()) >> random.below(64));
  constexpr size_t kSizes[] = {0, 1, 63, 64, 127, 4095, 4096, 17'000};
  return std::string(random.percent(80) ? random.below(70) : kSizes[random.below(std::size(kSizes))], 'x');
}

std::vector<std::string> elements_of(const Listpack& pack) {
  std::vector<std::string> elements;
  IntegerText scratch;
  for (auto at = pack.first(); at != Listpack::kEnd; at = pack.next(at)) {
    elements.emplace_back(pack.get(at).as_text(scratch));
  }
  return elements;
}

std::vector<std::string> from_behind(const Listpack& pack) {
  std::vector<std::string> elements;
  IntegerText scratch;
  for (auto at = pack.last(); at != Listpack::kEnd; at = pack.previous(at)) {
    elements.emplace(elements.begin(), pack.get(at).as_text(scratch));
  }
  return elements;
}

TEST_CASE("Listpack: equals a vector through insertions, replacements and removals") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    INFO("seed " << seed);
    SeededRandom random(seed);
    std::vector<std::string> model;
    Listpack pack(Listpack::make());
    for (int i = 0; i < 400; ++i) {
      const std::string element = random_packed_element(random);
      const size_t index = random.below(model.size() + 1);
      const auto at = pack.at(static_cast<int64_t>(index));
      REQUIRE((at == Listpack::kEnd) == (index == model.size()));
      if (at == Listpack::kEnd || random.percent(55)) {
        pack.insert(at, element);
        model.insert(model.begin() + static_cast<ptrdiff_t>(index), element);
      } else if (random.percent(50)) {
        pack.replace(at, element);
        model[index] = element;
      } else {
        const size_t count = 1 + random.below(std::min<size_t>(3, model.size() - index));
        pack.erase(at, static_cast<uint32_t>(count));
        const auto first = model.begin() + static_cast<ptrdiff_t>(index);
        model.erase(first, first + static_cast<ptrdiff_t>(count));
      }
      REQUIRE(pack.size() == model.size());
      if (i % 20 == 0) {
        REQUIRE(elements_of(pack) == model);
        REQUIRE(from_behind(pack) == model);
      }
    }
    void* copy = Listpack::make(pack.bytes());
    REQUIRE(copy != nullptr);
    CHECK(elements_of(Listpack(copy)) == model);
    Listpack::free(copy);
    Listpack::free(pack.data());
  }
}

TEST_CASE("Listpack.find: compares every so manieth element, and texts of numbers as numbers") {
  Listpack pack(Listpack::make());
  for (const std::string_view text : {"a", "1", "b", "a", "1", "c"}) pack.append(text);
  CHECK(pack.find("1", pack.first()) == pack.at(1));
  CHECK(pack.find("1", pack.first(), 2) == pack.at(4));
  CHECK(pack.find("a", pack.at(1), 2) == pack.at(3));
  CHECK(pack.find("01", pack.first()) == Listpack::kEnd);
  CHECK(pack.find("c", pack.first(), 2) == Listpack::kEnd);
  Listpack::free(pack.data());
}

TEST_CASE("Listpack: the bytes are those of Redis") {
  // As DUMP of redis-server 7.0.15 gives them for HSET h f 1 g word n -300 m 70000.
  Listpack pack(Listpack::make());
  for (const std::string_view text : {"f", "1", "g", "word", "n", "-300", "m", "70000"}) pack.append(text);
  CHECK(pack.bytes() ==
        std::string_view("#\0\0\0\x08\0\x81"
                         "f\x02\x01\x01\x81g\x02\x84word\x05\x81n\x02\xde\xd4\x02\x81m\x02\xf2\x70\x11\x01"
                         "\x04\xff",
                         35));
  Listpack::free(pack.data());
}

TEST_CASE("Listpack.make: refuses bytes that are none") {
  Listpack pack(Listpack::make());
  for (int i = 0; i < 3; ++i) pack.append(concat("element", i));
  const std::string good(pack.bytes());
  Listpack::free(pack.data());
  for (size_t i = 0; i < good.size(); ++i) {
    CHECK(Listpack::make(std::string_view(good).substr(0, i)) == nullptr);
    std::string wrong = good;
    wrong[i] = static_cast<char>(wrong[i] ^ 0x40);
    void* made = Listpack::make(wrong);  // letters of an element may change
    if (made != nullptr) CHECK(Listpack(made).size() == 3);
    Listpack::free(made);
  }
}

}  // namespace
}  // namespace chainring::engine
