#include "transfer/source/relative_ttl.h"

#include "protocol/command/words.h"
#include "tests/support/fixtures.h"

namespace chainring::transfer {
namespace {

TEST_CASE("relative_ttl: finds the TTLs that Redis 6 sends, and no deadline", "[import-follows]") {
  const auto ttl_of = [](std::string_view line) {
    const std::vector<std::string_view> words = protocol::split_words(line, ' ');
    return relative_ttl(protocol::find_command(words)->id, words).value_or(0);
  };
  for (const char* line : {"SET k v NX ex 2", "SET ex ex PX 2000", "SETEX k 2 v", "PSETEX k 2000 v", "EXPIRE k 2",
                           "PEXPIRE k 2000", "RESTORE k 2000 v REPLACE"}) {
    CHECK(ttl_of(line) == 2000);
  }
  for (const char* line : {"SET ex 2", "SET k v PXAT 2", "RESTORE k 2 v ABSTTL", "RESTORE k 0 v", "EXPIRE k -1",
                           "EXPIRE k 9223372036854775807", "PEXPIREAT k 2"}) {
    CHECK(ttl_of(line) == 0);
  }
}

}  // namespace
}  // namespace chainring::transfer
