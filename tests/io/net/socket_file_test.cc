#include "io/net/socket_file.h"

#include <filesystem>
#include <fstream>
#include <optional>

#include "tests/io/support.h"

namespace chainring::io {

TEST_CASE("SocketFile: it replaces only a dead socket, and removes only its own") {
  const TempDirectory directory;
  const std::string path = directory.path() + "/s";
  std::optional<SocketFile> first(*SocketFile::open(path, 0660));
  CHECK(std::filesystem::status(path).permissions() == static_cast<std::filesystem::perms>(0660));
  CHECK(SocketFile::open(path, 0).status().code() == ErrorCode::already_exists);
  first->listener().reset();
  {
    const Result<SocketFile> second = SocketFile::open(path, 0);
    REQUIRE(second.ok());
    first.reset();
    CHECK(std::filesystem::is_socket(path));
  }
  CHECK_FALSE(std::filesystem::exists(path));
}

TEST_CASE("SocketFile.open: another file stays, and a path is never shortened") {
  const TempDirectory directory;
  const std::string path = directory.path() + "/s";
  CHECK(SocketFile::open(path + "/s", 0).status().message() == "its directory does not exist");
  CHECK(SocketFile::open(path + std::string(108, 's'), 0).status().message() == "the path is longer than 107 bytes");
  std::ofstream(path) << "data";
  CHECK(SocketFile::open(path, 0).status().code() == ErrorCode::already_exists);
  CHECK(std::filesystem::is_regular_file(path));
}

}  // namespace chainring::io
