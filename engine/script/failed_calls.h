// The calls of scripts that have ended with an error, on their way to INFO at the client's process. That process counts
// the errors in replies by itself, so it has to know which of these errors the script has kept to itself.
//
// Thread-safety: none. Limits: it keeps the first kKindsMax combinations of a command and an error.
#pragma once

#include <vector>

#include "protocol/command/command.h"
#include "protocol/reply_errors.h"
#include "protocol/wire/channel_messages.h"

namespace chainring::engine {

class FailedCalls {
 public:
  using Failure = protocol::ScriptRan::Failure;

  // `command` is nullptr if it is unknown.
  void note(const protocol::CommandSpec* command, bool has_run, std::string_view error) {
    const std::string_view name = command == nullptr ? std::string_view() : command->name;
    add({std::string(name), has_run, std::string(error.substr(0, kErrorBytesMax)), 1, 1});
  }
  // The script has ended with this reply.
  void note_reply(std::string_view reply) {
    while (const std::optional<std::string_view> error = protocol::take_error(reply)) {
      const auto passed_on = std::ranges::find_if(
          all_, [&](const Failure& known) { return known.caught > 0 && error->starts_with(known.error); });
      if (passed_on != all_.end()) --passed_on->caught;
    }
  }
  void append(const FailedCalls& more) {
    for (const Failure& failure : more.all_) add(failure);
  }
  void clear() { all_.clear(); }
  [[nodiscard]] const std::vector<Failure>& all() const { return all_; }

 private:
  static constexpr size_t kKindsMax = 64;
  static constexpr size_t kErrorBytesMax = 40;

  void add(const Failure& failure) {
    for (Failure& known : all_) {
      if (known.command != failure.command || known.has_run != failure.has_run || known.error != failure.error)
        continue;
      known.calls += failure.calls;
      known.caught += failure.caught;
      return;
    }
    if (all_.size() < kKindsMax) all_.push_back(failure);
  }

  std::vector<Failure> all_;
};

}  // namespace chainring::engine
