// Prints the man page or the completion for bash; runs while the program is built.
#include <cstdio>
#include <string_view>

#include "base/release.h"
#include "cli/command_line.h"
#include "console/manual.h"

int main(int argc, char** argv) {
  using namespace chainring;
  const std::string_view wanted = argc == 2 ? argv[1] : "";
  if (wanted != "man" && wanted != "bash") {
    std::fputs("usage: chainring_manual man|bash\n", stderr);
    return console::kUsedWrongly;
  }
  const console::CommandDoc program = cli::describe_commands();
  const std::string text =
      wanted == "man" ? console::man_page(program, kChainringVersion) : console::bash_completion(program);
  return std::fputs(text.c_str(), stdout) < 0 ? console::kFailed : console::kDone;
}
