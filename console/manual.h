// The man page and the completion for bash, made from the program's own options so that they cannot go stale.
// Thread-safety: pure functions.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace chainring::console {

// The commands and options of the program as data.
struct OptionDoc {
  std::string name;   // "--lease-ms"; of an argument without a name, what --help calls it: "NAME"
  std::string value;  // what follows it: "MS", "yes|no", "FILE"; empty for a flag
  std::string text;
};

struct CommandDoc {
  std::string name;  // "reshard"
  std::string text;
  std::string footer;  // what --help says below the options; may have several lines
  std::vector<OptionDoc> options;
  std::vector<OptionDoc> arguments;  // without a name, in their order
  std::vector<CommandDoc> commands;  // its subcommands
  bool takes_options_of_its_parent = false;
};

// chainring(1), in the man macros of roff.
[[nodiscard]] std::string man_page(const CommandDoc& program, std::string_view version);

// A script that bash-completion loads when the program's name is typed.
[[nodiscard]] std::string bash_completion(const CommandDoc& program);

}  // namespace chainring::console
