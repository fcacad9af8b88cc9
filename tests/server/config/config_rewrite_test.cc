#include "server/config/config_rewrite.h"

#include <sys/stat.h>

#include <filesystem>
#include <fstream>

#include "io/whole_file.h"
#include "tests/support/fixtures.h"

namespace chainring::server {
namespace {

constexpr Micros kPatient = 60 * kMicrosPerSecond;

Settings changed(Settings settings, std::initializer_list<std::pair<Setting, std::string_view>> values) {
  for (const auto& [id, value] : values) REQUIRE(settings.set(id, value).ok());
  return settings;
}

std::string rewritten(std::string_view text, std::initializer_list<std::pair<Setting, std::string_view>> values) {
  const Settings before(kNodeRole);
  const Result<std::string> result = rewritten_config(text, "n.toml", before, changed(before, values));
  INFO(result.status().message());
  REQUIRE(result.ok());
  return *result;
}

}  // namespace

TEST_CASE("rewritten_config: only values change, and comments and layout stay") {
  CHECK(rewritten("# a node\nname = \"n1\"\n\n  maxmemory=\"1gb\"   # of 4\nMaxClients = 10 \ntimeout = 5\n",
                  {{Setting::maxmemory, "2gb"}, {Setting::maxclients, "500"}}) ==
        "# a node\nname = \"n1\"\n\n  maxmemory=2147483648   # of 4\nMaxClients = 500 \ntimeout = 5\n");
  const std::string_view same = "name = \"n1\"   # nothing to do";
  CHECK(rewritten(same, {}) == same);
}

TEST_CASE("rewritten_config: a setting that the file lacks becomes its last line") {
  CHECK(rewritten("", {{Setting::timeout, "7"}}) == "timeout = 7\n");
  CHECK(rewritten("name = \"n1\"", {{Setting::timeout, "7"}}) == "name = \"n1\"\ntimeout = 7\n");
  CHECK(rewritten("\xef\xbb\xbfname = \"zür\"\r\ntimeout = 1 # s\r\n",
                  {{Setting::timeout, "7"}, {Setting::requirepass, "a\"b"}}) ==
        "\xef\xbb\xbfname = \"zür\"\r\ntimeout = 7 # s\r\nrequirepass = \"a\\\"b\"\r\n");
}

TEST_CASE("rewritten_config: a value over several lines, and others behind it") {
  CHECK(rewritten("requirepass = '''ü\nb''' # old\ntimeout = 1\n",
                  {{Setting::requirepass, "new"}, {Setting::timeout, "2"}}) ==
        "requirepass = \"new\" # old\ntimeout = 2\n");
}

TEST_CASE("rewritten_config: what cannot be written says why") {
  const Settings before(kNodeRole);
  const auto binary = rewritten_config("", "n.toml", before, changed(before, {{Setting::requirepass, "\xff"}}));
  REQUIRE_FALSE(binary.ok());
  CHECK(contains(binary.status().message(), "requirepass is not UTF-8"));
  const auto broken = rewritten_config("timeout = \n", "n.toml", before, changed(before, {{Setting::timeout, "7"}}));
  REQUIRE_FALSE(broken.ok());
  CHECK(contains(broken.status().message(), "n.toml:1: "));
}

TEST_CASE("ConfigRewriter: replaces the file behind a link, with its permissions, and knows what it has written") {
  const TempDirectory directory;
  const std::string file = directory.path() + "/real.toml", link = directory.path() + "/n.toml";
  std::ofstream(file) << "timeout = 1\n";
  REQUIRE(::chmod(file.c_str(), 0640) == 0);
  std::filesystem::create_symlink(file, link);
  const Settings start(kNodeRole);
  ConfigRewriter rewriter(link, start, {}, kPatient);
  REQUIRE(rewriter.rewrite(changed(start, {{Setting::timeout, "7"}})).ok());
  CHECK(*io::read_file(file) == "timeout = 7\n");
  CHECK(std::filesystem::is_symlink(link));
  struct stat status{};
  REQUIRE(::stat(file.c_str(), &status) == 0);
  CHECK((status.st_mode & 0777) == 0640);
  REQUIRE(rewriter.rewrite(start).ok());  // changed back
  CHECK(*io::read_file(file) == "timeout = 0\n");
  std::filesystem::remove(file);
  const Status gone = rewriter.rewrite(changed(start, {{Setting::timeout, "8"}}));
  REQUIRE_FALSE(gone.ok());
  CHECK(contains(gone.message(), link));
}

TEST_CASE("ConfigRewriter: others cannot read a file with a secret, and what the environment gave stays out of it") {
  const TempDirectory directory;
  const std::string file = directory.path() + "/n.toml";
  std::ofstream(file) << "timeout = 1\n";
  const auto mode = [&] {
    struct stat status{};
    REQUIRE(::stat(file.c_str(), &status) == 0);
    return status.st_mode & 0777;
  };
  REQUIRE(::chmod(file.c_str(), 0644) == 0);
  const Settings start(kNodeRole);
  ConfigRewriter rewriter(file, start, {Setting::peer_secret}, kPatient);
  const Settings hidden = changed(start, {{Setting::timeout, "7"}, {Setting::peer_secret, "of the environment"}});
  REQUIRE(rewriter.rewrite(hidden).ok());
  CHECK(*io::read_file(file) == "timeout = 7\n");
  CHECK(mode() == 0644);
  REQUIRE(rewriter.rewrite(changed(hidden, {{Setting::requirepass, "new"}})).ok());
  CHECK(*io::read_file(file) == "timeout = 7\nrequirepass = \"new\"\n");
  CHECK(mode() == 0640);
  REQUIRE(::chmod(file.c_str(), 0644) == 0);
  REQUIRE(rewriter.rewrite(changed(hidden, {{Setting::requirepass, "new"}})).ok());  // nothing has changed
  CHECK(mode() == 0640);
}

TEST_CASE("ConfigRewriter: a slow disk is not waited for, and the outcome can be asked for") {
  const TempDirectory directory;
  const std::string file = directory.path() + "/n.toml";
  REQUIRE(::mkfifo(file.c_str(), 0600) == 0);  // reading it blocks until somebody writes
  const Settings start(kNodeRole);
  ConfigRewriter rewriter(file, start, {}, 0);
  const Status unknown = rewriter.rewrite(changed(start, {{Setting::timeout, "7"}}));
  REQUIRE_FALSE(unknown.ok());
  CHECK(unknown.code() == ErrorCode::outcome_unknown);
  std::ofstream(file) << "timeout = 1\n";
  CHECK(eventually([&] { return rewriter.rewrite(changed(start, {{Setting::timeout, "7"}})).ok(); }));
  CHECK(*io::read_file(file) == "timeout = 7\n");
}

}  // namespace chainring::server
