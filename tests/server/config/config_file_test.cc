#include "server/config/config_file.h"

#include <fstream>

#include "base/text.h"
#include "tests/support/fixtures.h"

namespace chainring::server {
namespace {

struct Applied {
  Settings settings;
  std::set<Setting> given;
  std::string mistakes;
};

Applied apply(std::string_view text, Role role = kNodeRole) {
  Applied applied{Settings(role), {}, ""};
  applied.mistakes = apply_config(text, "n.toml", applied.settings, applied.given).message();
  return applied;
}

}  // namespace

TEST_CASE("apply_config: every type of setting is read") {
  const Applied applied = apply(R"(
# a node
name = "n1"
port = 7_405
maxmemory = "64mb"      # or a number
proto-max-bulk-len = 1048576
lease-ms = 500
loglevel = "debug"
coordinators = ["c1=10.0.0.1:7301", "c2=10.0.0.2:7301"]
)");
  CHECK(applied.mistakes.empty());
  CHECK(applied.settings.text(Setting::name) == "n1");
  CHECK(applied.settings.number(Setting::port) == 7405);
  CHECK(applied.settings.number(Setting::maxmemory) == 64 << 20);
  CHECK(applied.settings.number(Setting::proto_max_bulk_len) == 1 << 20);
  CHECK(applied.settings.text(Setting::loglevel) == "debug");
  CHECK(applied.settings.text(Setting::coordinators) == "c1=10.0.0.1:7301,c2=10.0.0.2:7301");
  CHECK(applied.given.size() == 7);
  CHECK(applied.given.contains(Setting::lease_ms));
  CHECK(apply("").mistakes.empty());
}

TEST_CASE("apply_config: a list may be an array, or several words of a redis.conf", "[typed-lists]") {
  for (const char* line : {"evict-only = ['db=1', 'cache:*']", "evict-only db=1, prefix=cache:"})
    CHECK(apply(line).settings.text(Setting::evict_only) == "db=1,prefix=cache:");
  CHECK(apply("lock-prefixes = []").settings.text(Setting::lock_prefixes).empty());
  CHECK_THAT(apply("lock-prefixes = ['a,b']").mistakes, Catch::Contains("an element has a comma"));
}

TEST_CASE("apply_config: an ambiguous evict-only that earlier releases took stays literal", "[stored-lists-stay]") {
  const Applied applied = apply("evict-only = 'prefix=a;b'");
  CHECK(applied.mistakes.empty());
  CHECK(applied.settings.text(Setting::evict_only) == R"(prefix=a\x3bb)");
  CHECK_FALSE(apply("evict-only = 'prefix=a b'").mistakes.empty());
}

TEST_CASE("apply_config: a typo names its line and what was meant") {
  CHECK(apply("name = \"n1\"\n\nlese-ms = 450\n").mistakes ==
        "n.toml:3: unknown setting 'lese-ms'; did you mean 'lease-ms'?");
  CHECK(apply("frobnicate = 1").mistakes == "n.toml:1: unknown setting 'frobnicate'");
  CHECK(apply("snapshot-entries = 1000").mistakes ==
        "n.toml:1: 'snapshot-entries' is not a setting of this command; remove the line");
}

TEST_CASE("apply_config: a wrong type or value names its line and what is expected") {
  CHECK(apply("\nport = \"7401\"").mistakes == "n.toml:2: port: expected a whole number");
  CHECK(apply("port = 7401.5").mistakes == "n.toml:1: port: expected a whole number");
  CHECK(apply("name = 1").mistakes == "n.toml:1: name: expected a string in quotes");
  CHECK(apply("maxmemory = true").mistakes ==
        "n.toml:1: maxmemory: expected a whole number, or a string such as \"64mb\" or \"5%\"");
  CHECK(apply("coordinators = [1, 2]").mistakes ==
        "n.toml:1: coordinators: expected a string in quotes, or a list of strings");
  CHECK(apply("[name]\nx = 1").mistakes == "n.toml:1: name: expected a string in quotes");
  CHECK(apply("port = 70000").mistakes ==
        "n.toml:1: port: '70000' is not allowed: expected a whole number from 0 to 65535");
}

TEST_CASE("apply_config: all mistakes are told, in the order of the lines") {
  CHECK(apply("weight = 0\nname = 1\nx = 2\nport = 7402\n").mistakes ==
        "n.toml:1: weight: '0' is not allowed: expected a whole number from 1 to 10000\n"
        "n.toml:2: name: expected a string in quotes\n"
        "n.toml:3: unknown setting 'x'");
}

TEST_CASE("apply_config: what is not TOML names its line") {
  CHECK(contains(apply("port = 7401\nname = n1\n").mistakes, "n.toml:2: "));
  CHECK(contains(apply("port = 1\nport = 2\n").mistakes, "n.toml:2: "));
  CHECK(contains(apply("port").mistakes, "n.toml:1: "));
  CHECK(apply(std::string_view("a = 1\nb = \"\xff\xfe\"\n")).mistakes ==
        "n.toml:2: the text is not UTF-8; save the file in that encoding");
}

TEST_CASE("apply_config_file: a file that a program of Windows has saved is read") {
  const TempDirectory directory;
  const std::string file = directory.path() + "/n.toml";
  const auto failure_zone = [&](const std::string& bytes) {
    std::ofstream(file, std::ios::binary) << bytes;
    Settings settings(kNodeRole);
    std::set<Setting> given;
    const Status read = apply_config_file(file, settings, given);
    INFO(read.message());
    CHECK(read.ok());
    return std::string(settings.text(Setting::failure_zone));
  };
  CHECK(failure_zone("\xef\xbb\xbf# zone\r\nfailure-zone = \"zür\"\r\n") == "zür");
  std::string wide = "\xff\xfe";
  for (const char c : std::string_view("failure-zone = \"z\xfcr\"\r\n")) wide.append({c, '\0'});
  CHECK(failure_zone(wide) == "zür");
  for (const std::string_view typed : {"“zür”", "„zür“", "«zür»", "‘zür’", "“zür\""}) {
    INFO(typed);
    CHECK(failure_zone(concat("# “typed” in a word processor\r\nfailure-zone = ", typed, "\r\nname = 'n1'\r\n")) ==
          "zür");
  }
  CHECK(failure_zone("# one line\rfailure-zone\u00a0=\u00a0\"z\u00a0r\"\rname = \"n1\"\r") == "z\u00a0r");
  CHECK(failure_zone("failure-zone = \"“z\\\"ür”\"\n") == "“z\"ür”");  // in TOML's own quotation marks they stay
  CHECK(failure_zone("failure-zone = '''“zür”'''\n") == "“zür”");
}

TEST_CASE("apply_config: texts without quotation marks, with the lines that are right") {
  CHECK(apply("name = n1\nport = 7401\nmaxmemory = 8GiB  # of 16\nio-uring = no\nrequirepass = hidden\n").mistakes ==
        "n.toml:1: not valid TOML; write: name = \"n1\"\n"
        "n.toml:3: not valid TOML; write: maxmemory = \"8GiB\"\n"
        "n.toml:4: not valid TOML; write: io-uring = false\n"
        "n.toml:5: not valid TOML; write: requirepass = \"...\"  # the value from line 5");
  CHECK(apply("maxmemory = \"8GiB\"").settings.number(Setting::maxmemory) == int64_t{8} << 30);
  CHECK(contains(apply("name = n1\nport = many\n").mistakes, "n.toml:2: port: 'many' is not allowed"));
}

TEST_CASE("apply_config: a redis.conf is read with its quoting, its repeated lines and the lines of other roles") {
  const Applied applied = apply(
      "# Redis configuration\nbind 127.0.0.1 -::1\nPort 6379\r\nsave 900 1\nmaxmemory 2gb\ndbfilename a.rdb\n"
      "requirepass \"a \\x62\"\nclient-output-buffer-limit normal 1 0 0\nclient-output-buffer-limit pubsub 2 0 0\n"
      "notify-keyspace-events \"\"\n");
  CHECK(applied.mistakes.empty());
  CHECK(applied.settings.text(Setting::bind) == "127.0.0.1");
  CHECK(applied.settings.number(Setting::port) == 6379);
  CHECK(applied.settings.number(Setting::maxmemory) == int64_t{2} << 30);
  CHECK(applied.settings.flag(Setting::appendonly));
  CHECK(applied.settings.text(Setting::requirepass) == "a b");
  CHECK(applied.settings.output_limit(ClientClass::normal).hard_bytes == 1);
  CHECK(applied.settings.output_limit(ClientClass::pubsub).hard_bytes == 2);
}

TEST_CASE("apply_config: the mistakes of a redis.conf name their lines, and no secret") {
  CHECK(apply("port 1\nrequirepass \"hidden\nrequirepass hid den\nrequirepas hidden\nrequirepass\n").mistakes ==
        "n.toml:2: requirepass: the quotation marks do not match\n"
        "n.toml:3: requirepass: expected one value; put it in quotes if it is empty or has spaces\n"
        "n.toml:4: unknown setting 'requirepas'; did you mean 'requirepass'?\n"
        "n.toml:5: requirepass: expected one value; put it in quotes if it is empty or has spaces");
}

TEST_CASE("apply_config_file: a file that is not there is named") {
  Settings settings(kNodeRole);
  std::set<Setting> given;
  const Status status = apply_config_file("/nowhere/n.toml", settings, given);
  REQUIRE_FALSE(status.ok());
  CHECK(status.message() ==
        "cannot open /nowhere/n.toml: No such file or directory; check the name given with --config");
  CHECK_FALSE(apply_config_file("/", settings, given).ok());
}

TEST_CASE("config_line: what it writes is read back, whatever is in it") {
  for (const std::string_view value : {"plain", "with \"quotes\"", "back\\slash", "tab\tand\nline", "", "zür"}) {
    INFO(value);
    const SettingSpec& spec = *find_setting("requirepass");
    CHECK(apply(config_line(spec, value)).settings.text(Setting::requirepass) == value);
  }
  CHECK(config_line(*find_setting("port"), "7401") == "port = 7401\n");
  CHECK(config_line(*find_setting("maxmemory"), "100") == "maxmemory = 100\n");
}

TEST_CASE("apply_config: a secret in the wrong place is not repeated", "[no-secret-logged]") {
  const std::string text = GENERATE("port 1\nhunter", "port 1\nrequirepass:hunter x",
                                    "coordinators redis://a:hunter@h:1", "primaryauth = 777777777777777777777777");
  CHECK_THAT(apply(text.c_str()).mistakes,
             Catch::StartsWith("n.toml:") && !Catch::Contains("hunter") && !Catch::Contains("777"));
}

}  // namespace chainring::server
