// What a command of the program provides. A function define_NAME() stands beside the command's code. It adds the
// options and the help to a CommandBuilder, and returns a CommandParser.
//
// Thread-safety: none. Ownership: a CommandParser keeps alive the variables that receive the options.
#pragma once

#include <any>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/text.h"
#include "console/builders.h"

namespace chainring::console {

inline constexpr int kDone = 0, kFailed = 1, kUsedWrongly = 2;  // exit statuses

// A command with its parsed options, ready to run.
class Invocation {
 public:
  template <class Options>
  Invocation(Options options, std::nullptr_t) : options_(std::move(options)) {}
  template <class Options, class Run>
  Invocation(Options options, Run function)
      : options_(std::move(options)),
        run_([function](const std::any& given) { return function(std::any_cast<const Options&>(given)); }) {}

  // Returns nullptr if the options are those of another command.
  template <class Options>
  [[nodiscard]] const Options* options() const {
    return std::any_cast<Options>(&options_);
  }
  // Returns the exit status. REQUIRES: the invocation was made with a function.
  [[nodiscard]] int run() const { return run_(options_); }

 private:
  std::any options_;
  std::function<int(const std::any&)> run_;
};

struct CommandParser {
  // Called after the options have their values. An error says what is wrong, and what would be right.
  std::function<Result<Invocation>()> finish;
  // Optional. Takes the arguments that CLI11 must not see, and returns the others. The first is the command's name.
  std::function<std::vector<std::string>(const std::vector<std::string>&)> take_arguments = {};
  // Optional. Adds the settings that take_arguments() takes to the help.
  std::function<void(bool only_everyday)> list_settings = {};
};

// For a command whose options need no further check.
template <class Options>
[[nodiscard]] CommandParser parser_for(const std::shared_ptr<Options>& options, int (*run)(const Options&)) {
  return {[options, run] { return Invocation(*options, run); }};
}

// For a command whose options `finish` checks and completes.
template <class Options>
[[nodiscard]] CommandParser parser_for(const std::shared_ptr<Options>& options,
                                       Result<Invocation> (*finish)(Options&)) {
  return {[options, finish] { return finish(*options); }};
}

// The error for options that `command` does not take in this form.
[[nodiscard]] inline Status wrong_usage(std::string_view command, std::string_view what) {
  return {ErrorCode::invalid_argument, concat(what, "\ntry: chainring ", command, " --help")};
}

}  // namespace chainring::console
