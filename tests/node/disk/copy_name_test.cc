#include "node/disk/copy_name.h"

#include <catch2/catch.hpp>

namespace chainring::node {
namespace {

TEST_CASE("CopyName: keeps its formats, and is read back whatever the node's name", "[final-save]") {
  const std::string node = GENERATE("n1", "cache-0", "a-final-1-2-3", "a.b-log");
  const auto check = [&](const CopyName& name, const char* rest) {
    REQUIRE(name.file(256) == node + rest);
    CHECK(CopyName::parse(node + rest) == std::pair(name, uint64_t{256}));
  };
  check({CopyName::Kind::sealed, node, 17, 0x8c31f0a2de01b457}, "-17-8c31f0a2de01b457-256.rdb");
  check({CopyName::Kind::final_save, node, 0x8c31, 0x51f, 1767225600000}, "-final-8c31-51f-1767225600000-256.rdb");
  check({CopyName::Kind::log, node, 0x8c31, 0x51f}, "-log-8c31-51f-256.aof");
}

TEST_CASE("CopyName.parse: refuses the names of other files") {
  const char* const name =
      GENERATE("", ".rdb", "dump.rdb", "n1.unfinished", "n1-17-8c31f0a2de01b457-256.aof", "n1-final-a-2-3.rdb",
               "n1-final-1-2-3-4.tmp", "n1-final-1-2-3-65536.rdb", "n1-final-1-x-3-4.rdb", "n1-final-1--3-4.rdb");
  CHECK_FALSE(CopyName::parse(name));
}

}  // namespace
}  // namespace chainring::node
