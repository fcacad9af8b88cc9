#include "supervisor/up/output_pipe.h"

#include <unistd.h>

#include <vector>

#include "tests/support/fixtures.h"

namespace chainring::supervisor {

TEST_CASE("OutputPipe: it passes on whole lines, however they arrive") {
  Result<OutputPipe> pipe = OutputPipe::open();
  REQUIRE(pipe.ok());
  using Lines = std::vector<std::string>;
  Lines lines;
  const auto keep = [&](std::string_view line) { lines.emplace_back(line); };
  const auto arrive = [&](std::string_view bytes) {
    REQUIRE(::write(pipe->writing_end(), bytes.data(), bytes.size()) == static_cast<ssize_t>(bytes.size()));
    pipe->read_lines(keep);
  };

  SECTION("a line waits for its end, or for the exit of the child") {
    arrive("one\n\ntw");
    CHECK(lines == Lines{"one"});
    arrive("o\nlast words");
    CHECK(lines == Lines{"one", "two"});
    pipe->read_rest(keep);
    arrive("next child\n");
    CHECK(lines == Lines{"one", "two", "last words", "next child"});
  }
  SECTION("a line without an end is split at the limit") {
    const std::string piece(1024, 'x');
    for (size_t sent = 0; sent < OutputPipe::kLineBytesMax; sent += piece.size()) arrive(piece);
    arrive("rest\n");
    CHECK(lines == Lines{std::string(OutputPipe::kLineBytesMax, 'x'), "rest"});
  }
}

}  // namespace chainring::supervisor
