#include "node/disk/final_file_name.h"

#include <catch2/catch.hpp>

namespace chainring::node {
namespace {

TEST_CASE("FinalFileName: keeps its format, and is read back whatever the node's name", "[final-save]") {
  const std::string node = GENERATE("n1", "cache-0", "a-final-1-2-3");
  const FinalFileName name{node, 0x8c31f0a2de01b457, {0x51f, 1767225600000}, 256};
  REQUIRE(name.text() == node + "-final-8c31f0a2de01b457-51f-1767225600000-256.rdb");
  const std::optional<FinalFileName> parsed = FinalFileName::parse(name.text());
  REQUIRE(parsed);
  CHECK(parsed->text() == name.text());
  CHECK(parsed->node == node);
}

TEST_CASE("FinalFileName.parse: refuses the names of other files") {
  const char* const name =
      GENERATE("", ".rdb", "dump.rdb", "n1.unfinished", "n1-17-8c31f0a2de01b457-256.rdb", "n1-final-1-2-3.rdb",
               "n1-final-1-2-3-4.tmp", "n1-final-1-2-3-65536.rdb", "n1-final-1-x-3-4.rdb", "n1-final-1--3-4.rdb");
  CHECK_FALSE(FinalFileName::parse(name));
}

}  // namespace
}  // namespace chainring::node
