// Lets the parsers add options and subcommands without including CLI11, which is slow to compile. The methods that add
// or set something pass their arguments on to CLI11. They are defined in console/program.cc, the only file that
// includes it.
//
// Ownership: a builder is a handle that is cheap to copy. The CLI::App at the root owns what it refers to.
// REQUIRES: the variables that receive the values live until the command line has been parsed.
// Thread-safety: none; one owner.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace CLI {
class App;
class Option;
}  // namespace CLI

namespace chainring::console {

class OptionBuilder {
 public:
  explicit OptionBuilder(CLI::Option& option) : option_(&option) {}

  OptionBuilder type_name(const char* name);
  OptionBuilder envname(const char* variable);
  OptionBuilder group(const char* heading);
  OptionBuilder required();
  OptionBuilder range(int least, int greatest);
  OptionBuilder range(unsigned least, unsigned greatest);
  OptionBuilder needs(OptionBuilder other);
  OptionBuilder excludes(OptionBuilder other);

 private:
  CLI::Option* option_;
};

class CommandBuilder {
 public:
  explicit CommandBuilder(CLI::App& app) : app_(&app) {}

  OptionBuilder add_option(const char* name, auto& value, const std::string& doc) { return bind(name, &value, doc); }
  OptionBuilder add_option_function(const char* name, const std::function<void(const std::string&)>& set,
                                    const char* doc);
  OptionBuilder list_option(const std::string& name, const std::string& doc);  // only for help texts and suggestions
  OptionBuilder add_flag(const char* name, bool& value, const char* doc);
  CommandBuilder add_subcommand(const char* name, const char* doc);
  CommandBuilder fallthrough();
  CommandBuilder callback(std::function<void()> run);
  void require_subcommand(size_t least, size_t greatest);
  void description(const char* text);
  void footer(const char* text);

  // False for a flag, and for an option that the command does not have.
  [[nodiscard]] bool takes_value(const std::string& option) const;
  // False if only the environment has set the option. REQUIRES: the command has this option.
  [[nodiscard]] bool was_typed(const char* option) const;

 private:
  using Variable = std::variant<std::string*, std::optional<std::string>*, std::vector<std::string>*, int*, int64_t*,
                                std::optional<int>*, std::optional<uint16_t>*>;
  OptionBuilder bind(const char* name, Variable variable, const std::string& doc);

  CLI::App* app_;
};

}  // namespace chainring::console
