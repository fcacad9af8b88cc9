#include <filesystem>
#include <fstream>
#include <future>
#include <sstream>

#include "io/log_queue.h"
#include "tests/io/support.h"

namespace chainring::io {
namespace {

std::string contents(const std::string& path) {
  await_queued_log_lines(60 * kMicrosPerSecond);
  std::ifstream file(path);
  std::stringstream text;
  text << file.rdbuf();
  return text.str();
}

}  // namespace

TEST_CASE("Logger: a line has its time, level and process") {
  const TempDirectory directory;
  const std::string path = directory.path() + "/log";
  auto logger = open_logger({"n1", path, LogLevel::info});
  REQUIRE(logger.ok());
  (*logger)->warning("the lease of n2 {lapsed}");
  const std::string text = contents(path);
  CHECK(text.find(" warning n1: the lease of n2 {lapsed}\n") != std::string::npos);
  CHECK(text.substr(0, 2) == "20");
}

TEST_CASE("Logger: lines below the least level are left out, and the level can change") {
  const TempDirectory directory;
  const std::string path = directory.path() + "/log";
  auto logger = open_logger({"n1", path, LogLevel::warning});
  REQUIRE(logger.ok());
  (*logger)->info("quiet");
  (*logger)->set_min_level(log_level("debug"));
  (*logger)->debug("loud");
  const std::string text = contents(path);
  CHECK(text.find("quiet") == std::string::npos);
  CHECK(text.find("debug n1: loud") != std::string::npos);
}

TEST_CASE("Logger: a peer's name cannot forge a line") {
  const TempDirectory directory;
  const std::string path = directory.path() + "/log";
  auto logger = open_logger({"n1", path, LogLevel::info});
  REQUIRE(logger.ok());
  (*logger)->info("client a\nb\x1b[2J");
  CHECK(contents(path).find("client a\\nb\\x1b[2J\n") != std::string::npos);
}

TEST_CASE("Logger.reopen: after rotation by another program the log goes on in a new file") {
  const TempDirectory directory;
  const std::string path = directory.path() + "/log";
  auto logger = open_logger({"n1", path, LogLevel::info});
  REQUIRE(logger.ok());
  (*logger)->info("before");
  std::filesystem::rename(path, path + ".old");
  (*logger)->info("meanwhile");
  (*logger)->reopen("");
  (*logger)->info("after");
  CHECK(contents(path + ".old").find("meanwhile") != std::string::npos);
  CHECK(contents(path).find(" info n1: after\n") != std::string::npos);
  CHECK(contents(path).find("meanwhile") == std::string::npos);
}

TEST_CASE("Logger.reopen: when that fails the log goes on in the old file") {
  const TempDirectory directory;
  const std::string folder = directory.path() + "/logs";
  std::filesystem::create_directory(folder);
  auto logger = open_logger({"n1", folder + "/log", LogLevel::info});
  REQUIRE(logger.ok());
  std::filesystem::rename(folder, folder + ".old");
  std::ofstream(folder) << "a file where the folder was";
  (*logger)->reopen("reopened");
  CHECK(contents(folder + ".old/log").ends_with("logging continues in the old file\n"));
  (*logger)->info("after");
  CHECK(contents(folder + ".old/log").find("after") != std::string::npos);
}

TEST_CASE("Logger: a full file is rotated") {
  const TempDirectory directory;
  const std::string path = directory.path() + "/n1.log";
  std::ofstream(directory.path() + "/n1.1.log") << "older";
  auto logger = open_logger({"n1", path, LogLevel::info});
  REQUIRE(logger.ok());
  std::filesystem::resize_file(path, 16 << 20);
  (*logger)->info("new");
  CHECK(contents(path).size() < 100);
  CHECK(std::filesystem::file_size(directory.path() + "/n1.1.log") == 16 << 20);
  CHECK(contents(directory.path() + "/n1.2.log") == "older");
}

TEST_CASE("LogQueue: a blocked writer delays nobody, and dropped lines are counted", "[log-never-blocks]") {
  std::promise<void> blocked, released;
  std::vector<std::string> lines;
  const auto keep = [&](std::string_view text) { lines.emplace_back(text.substr(0, 60)); };
  {
    LogQueue queue(keep, 0);
    queue.push("", [&](std::string_view) {
      blocked.set_value();
      released.get_future().wait();
    });
    blocked.get_future().wait();
    for (int i = 0; i < 7; ++i) queue.push(std::string(kLogQueueBytesMax / 4, 'x'), keep);
  }
  released.set_value();
  await_queued_log_lines(60 * kMicrosPerSecond);
  REQUIRE(lines.size() == 5);
  CHECK(lines.back().ends_with("lines dropped: 3"));
}

TEST_CASE("Logger: a file that cannot be written is named") {
  const auto logger = open_logger({"n1", "/proc/chainring/log", LogLevel::info});
  REQUIRE_FALSE(logger.ok());
  CHECK(logger.status().message().find("/proc/chainring/log") != std::string_view::npos);
  CHECK(logger.status().message().find("--logfile") != std::string_view::npos);
}

}  // namespace chainring::io
