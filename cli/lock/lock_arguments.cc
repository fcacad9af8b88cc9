#include "cli/lock/lock_arguments.h"

#include <algorithm>

#include "base/text.h"
#include "base/utf8.h"
#include "cli/lock/lease.h"
#include "cli/lock/lock_text.h"

namespace chainring::cli {
namespace {

Status wrong_run(std::string_view what) {
  return {ErrorCode::invalid_argument, concat(what, "\ntry: chainring lock run --help")};
}

// Leaves `value` as it is when the option was not given.
Status read_duration(std::string_view option, const std::optional<std::string>& text, Millis& value) {
  if (!text) return {};
  const std::optional<Millis> parsed = parse_duration(*text);
  if (!parsed) {
    return wrong_run(concat(option, ": '", printable(*text), "' is not a duration such as 500ms, 10s, 5m or 2h, of at ",
                            "most a year"));
  }
  value = *parsed;
  return {};
}

Result<Invocation> run_invocation(const LockArguments& given) {
  LockRunCommand command = given.run;
  if (command.command.empty() || !given.stray.empty()) {
    return wrong_run("the command must follow --, as in: chainring lock run lock:backup -- tar cf backup.tar data");
  }
  static_cast<ClusterOptions&>(command) = given.common;
  command.name = given.common.name;
  command.db = given.common.db;
  if (Status read = read_duration("--ttl", given.ttl, command.ttl); !read.ok()) return read;
  if (Status read = read_duration("--at-least", given.at_least, command.at_least); !read.ok()) return read;
  if (given.timeout) {
    command.wait = true;
    if (Status read = read_duration("--timeout", given.timeout, command.timeout.emplace()); !read.ok()) return read;
  }
  if (command.ttl < Lease::kTtlMin) return wrong_run(concat("--ttl must be at least ", Lease::kTtlMin, "ms"));
  return Invocation(std::move(command));
}

}  // namespace

std::vector<std::string> LockArguments::take_command(const std::vector<std::string>& arguments) {
  const auto mark = std::ranges::find(arguments, "--");
  if (mark == arguments.end() || arguments.front() != "lock" || std::find(arguments.begin(), mark, "run") == mark) {
    return arguments;
  }
  run.command.assign(mark + 1, arguments.end());
  return {arguments.begin(), mark};
}

Result<Invocation> LockArguments::invocation() const {
  if (runs) return run_invocation(*this);
  if (!run.command.empty()) return wrong_run("only `chainring lock run` takes a command");
  if (!pattern.of_locks) return Invocation(common);
  RulesCommand command = pattern;
  static_cast<ClusterOptions&>(command) = common;
  return Invocation(std::move(command));
}

}  // namespace chainring::cli
