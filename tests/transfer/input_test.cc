#include "base/text.h"
#include "tests/support/fixtures.h"
#include "transfer/input/command_reader.h"
#include "transfer/input/manifest.h"

namespace chainring::transfer {

TEST_CASE("CommandReader.feed: commits only whole commands and transactions, wherever the bytes end") {
  const std::string annotation = "#TS:17\r\n", first = annotation + "*2\r\n$3\r\nDEL\r\n$1\r\n#\r\n";
  const std::string all = first + "*1\r\n$5\r\nmulti\r\n*2\r\n$4\r\nINCR\r\n$1\r\na\r\n*1\r\n$4\r\nEXEC\r\n";
  CommandReader reader(100);
  std::string names;
  const auto take = [&](std::span<const std::string_view> words) {
    append_text(names, words.back(), ' ');
    return Status();
  };
  for (size_t size = 1; size <= all.size(); ++size) {
    REQUIRE(reader.feed(all.substr(size - 1, 1), take).ok());
    size_t committed = 0;
    for (const size_t end : {annotation.size(), first.size(), all.size()}) committed = size >= end ? end : committed;
    CHECK(reader.committed() == 100 + committed);
    CHECK(reader.fed() == 100 + size);
  }
  CHECK(names == "# multi a EXEC ");
}

TEST_CASE("CommandReader.feed: damage is an error with its offset") {
  for (const std::string& damage :
       std::vector<std::string>{"SET a 1\r\n", "*0\r\n", "*1\r\n+x\r\n", "*1\r\n$9999999999\r\n", std::string(4, '\0'),
                                std::string(2000, '#')}) {
    const Status fed = CommandReader().feed("*1\r\n$1\r\nx\r\n" + damage, [](auto) { return Status(); });
    CHECK(fed.message().ends_with("(at byte 11)"));
  }
}

TEST_CASE("parse_manifest: lists the base and then the increments, without the history") {
  CHECK(*parse_manifest("# note\nfile i.2 seq 2 type i\nfile old seq 1 type h\nfile \"a b\" seq 2 type b\n"
                        "file i.3 seq 3 type i startoffset 7\n") == std::vector<std::string>{"a b", "i.2", "i.3"});
  for (const char* invalid :
       {"", "file ../a seq 1 type b\n", "file a seq 1 type b\nfile b seq 2 type b\n",
        "file a seq 2 type i\nfile b seq 1 type i\n", "file a seq 1 type x\n", "file a seq 1 type\n"}) {
    CHECK_FALSE(parse_manifest(invalid).ok());
  }
}

}  // namespace chainring::transfer
