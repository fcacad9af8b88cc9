#include "transfer/sync_stream.h"

#include "base/text.h"
#include "engine/rdb/rdb_file.h"
#include "protocol/error_kind.h"
#include "tests/support/fixtures.h"

namespace chainring::transfer {
namespace {

const std::string kMark(40, 'm');
const std::string kFirstLine = concat("\n\n$EOF:", kMark, "\r\n");

std::string exported_file() {
  engine::RdbFileWriter writer;
  writer.aux("padding", std::string(10'000, 'x') + "\r\n-ERR only a value\r\n");
  writer.aux("chainring-keys", "12345");
  writer.finish();
  return writer.take();
}

}  // namespace

TEST_CASE("SyncStream.feed: gives the file and its numbers, however the bytes are cut") {
  const std::string answer = kFirstLine + exported_file() + kMark;
  for (const size_t step : {1u, 39u, 4096u, 100'000u}) {
    SyncStream stream;
    std::string file;
    for (size_t at = 0; at < answer.size(); at += step) {
      REQUIRE_FALSE(stream.whole());
      file += *stream.feed(answer.substr(at, step));
    }
    REQUIRE(stream.whole());
    CHECK(file == exported_file());
    CHECK(stream.closing_number("chainring-keys") == 12345u);
    CHECK_FALSE(stream.closing_number("chainring-hashes-with-deadlines"));
  }
}

TEST_CASE("SyncStream.feed: a refusal, another protocol and a wrong checksum are errors") {
  const auto error = [](const std::string& answer) {
    return std::string(SyncStream().feed(answer).status().message());
  };
  CHECK(error("-ERR not now\r\n") == "ERR not now");
  CHECK(contains(error("$100\r\n"), "does not begin with $EOF:"));
  CHECK(contains(error(std::string(5000, 'x')), "does not begin with $EOF:"));
  CHECK(contains(error(kFirstLine + exported_file().replace(100, 1, "y") + kMark), "wrong checksum"));
  CHECK(contains(error(kFirstLine + kMark), "wrong checksum"));
}

TEST_CASE("SyncStream.feed: a file that Redis announces by its size may be followed by commands") {
  SyncStream stream(SyncStream::Sender::redis);
  std::string file;
  for (const char* bytes : {"\n\n$", "6\r", "\nab", "cd", "ef*1\r\n"}) {
    REQUIRE_FALSE(stream.whole());
    file += *stream.feed(bytes);
  }
  REQUIRE(stream.whole());
  CHECK(file == "abcdef");
  CHECK(stream.bytes_after() == "*1\r\n");
}

TEST_CASE("SyncStream.failure: is the line with which the stream ends") {
  SyncStream stream;
  REQUIRE(stream.feed(kFirstLine + exported_file()).ok());
  CHECK(stream.failure().ok());
  REQUIRE(stream.feed("\r\n-ERR the pause did not last\r\n").ok());
  CHECK(stream.failure().message() == "the pause did not last");
  CHECK_FALSE(stream.whole());
}

TEST_CASE("SyncStream: only the code of an error asks for another attempt", "[backup-begins-again]") {
  const auto failure = [](std::string_view error) {
    SyncStream stream;
    REQUIRE(stream.feed(concat(kFirstLine, exported_file(), "\r\n-", error, "\r\n")).ok());
    return stream.failure();
  };
  CHECK(failure("TRYAGAIN a node is gone").is(ErrorKind::try_again));
  CHECK(failure("TRYAGAIN a node is gone").message() == "a node is gone");
  CHECK_FALSE(failure("ERR slots lost their keys during the export; export again").is(ErrorKind::try_again));
  CHECK(failure("1 is a part of a value").ok());
  CHECK(SyncStream().feed("\n-TRYAGAIN a node is gone\r\n").status().is(ErrorKind::try_again));
}

}  // namespace chainring::transfer
