// Parses the command line of `chainring lock`.
// Thread-safety: none. Lifetime: it outlives the parsing, because CLI11 keeps references to its members.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cli/command_line.h"
#include "cli/shared_options.h"

namespace chainring::cli {

class LockParser {
 public:
  explicit LockParser(CLI::App& program);
  LockParser(const LockParser&) = delete;
  LockParser& operator=(const LockParser&) = delete;

  // Keeps what follows the `--` of `lock run`, and returns the arguments before it. CLI11 must not see that command,
  // because it takes an argument in square brackets for a list.
  [[nodiscard]] std::vector<std::string> take_command(const std::vector<std::string>& arguments);

  [[nodiscard]] bool parsed() const { return app_->parsed(); }
  [[nodiscard]] Result<Invocation> invocation() const;  // REQUIRES: parsed()

 private:
  CLI::App* add_verb(const char* name, const char* doc);
  void add_inspection();
  void add_run();
  void add_pattern();
  [[nodiscard]] Result<Invocation> run_invocation() const;

  CLI::App* app_;
  CLI::App* run_ = nullptr;
  CLI::App* pattern_ = nullptr;
  LockCommand common_;  // its cluster options, name and database serve all verbs
  LockRunCommand run_command_;
  RulesCommand pattern_command_;
  std::optional<std::string> ttl_, at_least_;
  std::vector<std::string> stray_;  // words after the name that do not follow a `--`
};

}  // namespace chainring::cli
