#include "protocol/wire/problems.h"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "base/text.h"
#include "tests/support/source_path.h"

#include <catch2/catch.hpp>

namespace chainring::protocol {
namespace {

std::string text_of_source(const std::filesystem::path& path) {
  std::stringstream text;
  text << std::ifstream(path).rdbuf();
  return text.str();
}

TEST_CASE("problem_table: the most severe kinds come first") {
  CHECK(std::ranges::is_sorted(problem_table(), {}, &ProblemSpec::severity));
}

TEST_CASE("problem_table: docs/status.md has its rows", "[one-problem-table]") {
  const std::string heading = "| `kind` | `severity` | meaning |\n| --- | --- | --- |";
  std::string expected = heading;
  for (const ProblemSpec& spec : problem_table())
    append_text(expected, "\n| `", spec.kind, "` | ", severity_name(spec.severity), " | ", spec.meaning, " |");
  const std::string path = chainring::testing::source_path("docs/status.md");
  std::string page = text_of_source(path);
  const size_t begin = page.find(heading);
  REQUIRE(begin != std::string::npos);
  const auto length = [&] { return page.find("\n\n", begin) - begin; };
  if (std::getenv("CHAINRING_REWRITE") != nullptr) std::ofstream(path) << page.replace(begin, length(), expected);
  INFO("regenerate it with CHAINRING_REWRITE=1");
  CHECK(page.substr(begin, length()) == expected);
}

TEST_CASE("problem_table: each kind has a test that follows its advice", "[advice-works]") {
  std::string tests;
  for (const auto& file : std::filesystem::recursive_directory_iterator(chainring::testing::source_path("tests"))) {
    const std::string name = file.path().filename();
    if (name.ends_with("_test.cc") || name.ends_with("_test.py")) tests += text_of_source(file.path());
  }
  for (const ProblemSpec& spec : problem_table()) {
    if (tests.find(concat("follow(Problem::", spec.kind, ',')) == std::string::npos &&
        tests.find(concat("following(\"", spec.kind, '"')) == std::string::npos)
      FAIL_CHECK("no test follows the advice of " << spec.kind << "; CONTRIBUTING.md explains how to add one");
  }
}

}  // namespace
}  // namespace chainring::protocol
