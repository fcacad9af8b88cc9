#include "server/host/redis_leftovers.h"

#include <filesystem>
#include <fstream>

#include "tests/support/fixtures.h"

namespace chainring::server {

TEST_CASE("redis_leftover_warnings: the files of Redis are named, and those of Chainring are not") {
  const TempDirectory directory;
  const std::string& path = directory.path();
  Settings settings(kRouterRole);
  REQUIRE(settings.set(Setting::dir, path).ok());
  std::filesystem::create_directory(path + "/appendonlydir");
  std::ofstream(path + "/n1-log-8c31f0a2de01b457-51f09c3e7a2b44d8-3.aof") << "x";
  std::ofstream(path + "/dump.rdb") << "REDIS0010\372\020chainring-origin\0051 1 0\377";
  CHECK(redis_leftover_warnings(settings).empty());

  std::ofstream(path + "/dump.rdb") << "REDIS0010\377";
  std::ofstream(path + "/appendonlydir/appendonly.aof.manifest") << "x";
  std::ofstream(path + "/it's.aof") << "x";
  const std::vector<std::string> warnings = redis_leftover_warnings(settings);
  REQUIRE(warnings.size() == 3);
  CHECK(contains(warnings[0], "`chainring import '" + path + "/appendonlydir'`"));
  CHECK(contains(warnings[1], "/it'\\''s.aof'`"));
  CHECK(contains(warnings[2], "dump.rdb is not loaded at startup; if Redis ran with appendonly no, run"));
}

}  // namespace chainring::server
