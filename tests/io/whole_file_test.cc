#include "io/whole_file.h"

#include <sys/syscall.h>
#include <unistd.h>

#include <filesystem>

#include "io/directory.h"
#include "tests/support/fixtures.h"

namespace {

std::vector<std::string>& synced_paths() {
  thread_local std::vector<std::string> paths;
  return paths;
}

}  // namespace

// It replaces the function of the C library in this test program, and notes what is synced.
extern "C" int fsync(int fd) {
  std::error_code ignored;
  synced_paths().push_back(std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(fd), ignored));
  return static_cast<int>(::syscall(SYS_fsync, fd));
}

namespace chainring::io {

TEST_CASE("write_file: the names of a new file and of its new directories are synced", "[saved-is-synced]") {
  const TempDirectory directory;
  const std::string top = std::filesystem::canonical(directory.path());
  synced_paths().clear();
  REQUIRE(make_directory(top + "/a/b/").ok());
  REQUIRE(write_file(top + "/a/b/file", "text").ok());
  CHECK(synced_paths() == std::vector{top, top + "/a", top + "/a/b"});
}

TEST_CASE("read_file: a broken symbolic link is not a missing file") {
  const TempDirectory directory;
  const std::string path = directory.path() + "/file";
  CHECK(read_file(path).status().code() == ErrorCode::not_found);
  std::filesystem::create_symlink("unmounted", path);
  CHECK(read_file(path).status().code() == ErrorCode::io_error);
}

}  // namespace chainring::io
