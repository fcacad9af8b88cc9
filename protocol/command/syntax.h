// The arguments of a command as a tree, parsed from the `syntax` of its row. COMMAND DOCS sends the tree to clients.
//
// Syntax:
//   key              an argument, named in lower case
//   NX               a token: the word itself
//   EX seconds       a token and its value; "AUTH username password": a token and several values
//   [ ... ]          may be left out
//   < a | b >        one of them; "[ a | b ]": one of them or none
//   key [key ...]    again as often as wanted; "key value [key value ...]": both together; "GET a [GET a ...]": with
//                    its token each time
//
// Thread-safety: pure functions. Ownership: names and tokens are views into the syntax.
#pragma once

#include <string_view>
#include <vector>

#include "protocol/command/command.h"

namespace chainring::protocol {

struct Argument {
  enum class Type { key, string, integer, floating, pattern, unix_time, pure_token, one_of, block };
  Type type = Type::string;
  std::string_view name;   // empty for one_of and block
  std::string_view token;  // the word before the argument; of a pure_token, the token itself
  bool optional = false;
  bool multiple = false;
  bool multiple_token = false;      // the token is repeated with the argument
  int key_spec = -1;                // of a key: index of its key specification in the command
  std::vector<Argument> arguments;  // of one_of and block
};

// Parses the syntax. Malformed syntax is a fault of the command table and ends the process.
[[nodiscard]] std::vector<Argument> parse_syntax(const CommandSpec& command);

}  // namespace chainring::protocol
