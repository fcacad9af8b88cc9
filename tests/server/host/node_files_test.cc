#include "server/host/node_files.h"

#include <fstream>

#include "base/text.h"
#include "tests/support/fixtures.h"
#include "tests/support/listed_log.h"

namespace chainring::server {

TEST_CASE("list_node_files: finds each kind of file of a node and its workers, in the order of their removal") {
  const TempDirectory directory;
  for (const char* name :
       {"n1-2-ab00000001.map", "n1-log-ab00000001-f-10.aof", "n1-log-ab00000001-f-9.aof", "n1-17-ab12345678-256.rdb",
        "n1-3-final-ab00000001-f-1000-0.rdb", "n1-4.unfinished", "n1-5.unfinished-map", "n1.workers", "n1-2.log",
        "dump.rdb", "n10-log-ab00000001-f-1.aof", "n1-a-ab00000001.map"}) {
    std::ofstream(concat(directory.path(), '/', name)) << "x";
  }
  const Result<std::vector<NodeFile>> files = list_node_files(directory.path(), "n1");
  std::string found;
  for (const NodeFile& file : *files) append_text(found, file.member, ':', file.cluster, ':', file.number, ' ');
  CHECK(found == "n1-4::0 n1-5::0 n1:ab:0 n1-3:ab00000001:0 n1:ab00000001:9 n1:ab00000001:10 n1-2:ab00000001:0 ");
}

TEST_CASE("keep_own_log_on: only an explicit no switches off the log of a node", "[old-logs-stay]") {
  const TempDirectory directory;
  Settings settings(kNodeRole);
  REQUIRE(settings.set(Setting::dir, directory.path()).ok());
  REQUIRE(settings.set(Setting::name, "n1").ok());
  std::ofstream(directory.path() + "/n2-log-a-b-1.aof") << "x";
  ListedLog log;
  keep_own_log_on(settings, {}, log);
  std::ofstream(directory.path() + "/n1-2-log-a-b-1.aof") << "x";
  keep_own_log_on(settings, {Setting::appendonly}, log);
  CHECK_FALSE(settings.flag(Setting::appendonly));
  keep_own_log_on(settings, {}, log);
  REQUIRE(log.warnings.size() == 1);
  CHECK(contains(log.warnings[0], "are deleted"));
  CHECK(settings.flag(Setting::appendonly));
}

}  // namespace chainring::server
