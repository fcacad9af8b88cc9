// The fuzz target of ops, over what random commands leave behind and mutations of it.
#include <algorithm>
#include <string>
#include <vector>

#include "tests/engine/session.h"

#include <catch2/catch.hpp>

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size);  // ops_fuzz.cc

namespace chainring::engine {
namespace {

constexpr uint64_t kOpsSeed = 20240608;
constexpr int kMutations = 30'000;
constexpr size_t kInputBytesMax = 512;

bool survives(const std::string& input) {
  return LLVMFuzzerTestOneInput(reinterpret_cast<const uint8_t*>(input.data()), input.size()) == 0;
}

// One of each op there is, in an order that fits.
std::vector<std::string> real_effects() {
  Session session;
  std::vector<std::string> all{""};
  for (const std::string_view line :
       {"set {a}1 5", "set {a}1 word px 7", "append {a}1 more", "setrange {a}1 2 xyz", "rename {a}1 {a}2",
        "copy {a}2 {a}3 db 2", "pexpire {a}2 30", "persist {a}2", "del {a}2", "set {a}4 v ex 1", "swapdb 0 3",
        "swapdb 3 0", "flushdb", "set {a}5 1", "flushall",
        // sets and hashes
        "sadd {a}i 1 70000", "sadd {a}s x 5", "srem {a}s x", "hset {a}h f 1 g 2", "hpexpire {a}h 9 fields 1 g",
        "hsetex {a}h px 5 fields 1 f x", "hincrby {a}h g 1", "hdel {a}h f", "copy {a}i {a}s replace",
        // streams
        "xadd {a}6 1 f v g w", "xadd {a}6 2 f v g 17", "xadd {a}6 3 h 5", "xgroup create {a}6 g 0",
        "xreadgroup group g c streams {a}6 >", "xack {a}6 g 2", "xgroup createconsumer {a}6 g d", "xclaim {a}6 g d 0 1",
        "xnack {a}6 g fail ids 1 3", "xdel {a}6 2", "copy {a}6 {a}7", "xtrim {a}6 minid 2", "xsetid {a}6 9",
        "xgroup delconsumer {a}6 g d", "xgroup destroy {a}6 g"}) {
    session.Line(line);
    all.front() += session.ops.slots()[0].bytes;
    all.push_back(session.ops.slots()[0].bytes);
  }
  return all;
}

void mutate(std::string& input, const std::vector<std::string>& seeds, Random& random) {
  const size_t at = random.below(input.size() + 1);
  const size_t length = random.below(std::min<size_t>(input.size() - at, 12) + 1);
  switch (random.below(5)) {
    case 0:
      input.erase(at, length);
      break;
    case 1:
      input.insert(at, 1, static_cast<char>(random.next()));
      break;
    case 2:
      if (at < input.size()) input[at] = static_cast<char>(input[at] ^ (1 << random.below(8)));
      break;
    default:  // whole ops one behind another reach deepest
      input += seeds[random.below(seeds.size())];
  }
  if (input.size() > kInputBytesMax) input.resize(kInputBytesMax);
}

TEST_CASE("ops of any bytes are applied or refused, alike on all members") {
  INFO("seed " << kOpsSeed);
  const std::vector<std::string> seeds = real_effects();
  for (const std::string& seed : seeds) CHECK(survives(seed));
  SeededRandom random(kOpsSeed);
  for (int i = 0; i < kMutations; ++i) {
    std::string input = seeds[random.below(seeds.size())];
    for (uint64_t changes = 1 + random.below(6); changes > 0; --changes) mutate(input, seeds, random);
    REQUIRE(survives(input));
  }
}

}  // namespace
}  // namespace chainring::engine
