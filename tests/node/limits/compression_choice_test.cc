#include "node/limits/compression_choice.h"

#include <catch2/catch.hpp>

#include "node/limits/copy_room.h"

namespace chainring::node {
namespace {

TEST_CASE("choose_compression: a load compresses only data that would not fit", "[loads-compressed]") {
  const bool evicts = GENERATE(false, true);
  CompressionFacts facts{.max = 1000, .is_allowed = true, .evicts = evicts, .load = LoadSize::of_save(700)};
  CHECK_FALSE(choose_compression(facts).compresses_new);
  SECTION("the files are too large") { facts.load = LoadSize::of_save(1100); }
  SECTION("the estimate was too low") { facts.used = facts.level = 1001; }
  CHECK(choose_compression(facts).compresses_all);
  facts.is_allowed = false;
  CHECK_FALSE(choose_compression(facts).compresses_new);
}

TEST_CASE("choose_compression: a learner with room leaves plain values as they are", "[loads-compressed]") {
  CompressionFacts facts{.max = 1000, .is_allowed = true, .evicts = true, .has_compressed = true, .learns = true};
  CHECK_FALSE(choose_compression(facts).compresses_new);
  SECTION("it is nearly full") { facts.used = 900; }
  SECTION("its source has expanded them") { facts.gets_expanded_values = true; }
  SECTION("it could not evict them later") { facts.evicts = false; }
  CHECK(choose_compression(facts).compresses_all);
}

TEST_CASE("CopyRoom: the copy of a compressed cache may exceed maxmemory by its allowance", "[compressed-repairs]") {
  CopyRoom room;
  CHECK(room.update(1020, 1000, 0, true, 40) == protocol::CopyRoom::own);
  CHECK(room.update(1040, 1000, 0, true, 40) == protocol::CopyRoom::none);
}

}  // namespace
}  // namespace chainring::node
