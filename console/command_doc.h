// The commands and options of the program as data, for the pages that are made from them (console/manual.h).
// Thread-safety: value types.
#pragma once

#include <string>
#include <vector>

namespace chainring::console {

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

}  // namespace chainring::console
