#include "io/file_watch.h"

#include <sys/stat.h>

#include <filesystem>
#include <fstream>
#include <thread>

#include "tests/io/support.h"

namespace chainring::io {
namespace {

// The result of a reading that begins after this call: the contents, or the message of the error.
std::string next_watched_text(FileWatch& watch) {
  const Micros since = read_mono();
  for (;; std::this_thread::yield()) {
    const std::optional<FileWatch::Reading> reading = watch.take();
    if (!reading || reading->began_at <= since) continue;
    if (reading->contents) return *reading->contents;
    const Status& error = reading->contents.status();
    return error.code() == ErrorCode::not_found ? "missing" : std::string(error.message());
  }
}

}  // namespace

TEST_CASE("FileWatch: follows a file that is replaced through a symbolic link, and tells why it cannot be read") {
  const TempDirectory directory;
  const std::filesystem::path folder = directory.path();
  const auto link_to = [&](const char* name) {
    std::filesystem::create_symlink(name, folder / "next");
    std::filesystem::rename(folder / "next", folder / "watched");
  };
  std::ofstream(folder / "short") << "3";
  std::ofstream(folder / "longest") << "1234";
  std::ofstream(folder / "too-long") << "12345";
  REQUIRE(::mkfifo((folder / "pipe").c_str(), 0600) == 0);

  FileWatch watch(folder / "watched", 4, kMicrosPerMilli);
  CHECK(next_watched_text(watch) == "missing");
  link_to("short");
  CHECK(next_watched_text(watch) == "3");
  link_to("longest");
  CHECK(next_watched_text(watch) == "1234");
  link_to("too-long");
  CHECK(next_watched_text(watch) == "it has more than 4 bytes");
  link_to("pipe");
  CHECK(next_watched_text(watch) == "it is not a regular file");
}

}  // namespace chainring::io
