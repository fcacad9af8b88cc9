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

  OptionBuilder add_option(const char* name, std::string& value, const std::string& doc);
  OptionBuilder add_option(const char* name, std::optional<std::string>& value, const std::string& doc);
  OptionBuilder add_option(const char* name, std::vector<std::string>& value, const std::string& doc);
  OptionBuilder add_option(const char* name, int& value, const std::string& doc);
  OptionBuilder add_option(const char* name, int64_t& value, const std::string& doc);
  OptionBuilder add_option(const char* name, std::optional<uint16_t>& value, const std::string& doc);
  OptionBuilder add_option_function(const char* name, const std::function<void(const std::string&)>& set,
                                    const char* doc);
  OptionBuilder add_option(const char* name, std::optional<int>& value, const std::string& doc);
  OptionBuilder list_option(const std::string& name, const std::string& doc);  // only for help texts and suggestions
  OptionBuilder add_flag(const char* name, bool& value, const char* doc);
  CommandBuilder add_subcommand(const char* name, const char* doc);
  CommandBuilder fallthrough();
  CommandBuilder callback(std::function<void()> run);
  void require_subcommand(size_t least, size_t greatest);
  void description(const char* text);
  void footer(const char* text);

  [[nodiscard]] const std::string& name() const;
  [[nodiscard]] bool parsed() const;
  // False for a flag, and for an option that the command does not have.
  [[nodiscard]] bool takes_value(const std::string& option) const;
  // False if only the environment has set the option. REQUIRES: the command has this option.
  [[nodiscard]] bool was_typed(const char* option) const;

 private:
  CLI::App* app_;
};

}  // namespace chainring::console
