// What one user may do, and the judgement of requests by it. The rules are those of Redis 7.2.
//
// **[one-judge]** Only this class compiles rules and judges requests. Keys are found by key_positions() and
// use_of_key(), as for routing, so the two cannot disagree. A request whose keys these functions cannot find is refused
// to a user who does not have all keys.
//
// **[channel-rights]** Channels are judged as in Redis, at the publisher's process and at the listener's. That includes
// the channels of keyspace events.
//
// Thread-safety: none; one owner, because a judgement may use scratch memory.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/command/command.h"
#include "protocol/users/selector.h"

namespace chainring::protocol {

// Why a request is forbidden.
struct Denial {
  enum class Reason : uint8_t { command, key, channel };
  Reason reason = Reason::command;
  std::string object;  // the command's name, such as "config|get", or the key, or the channel

  // The sentence of Redis, without an error code. Keys and channels are only named if `is_verbose`.
  [[nodiscard]] std::string text(std::string_view user, bool is_verbose = false) const;
  // The error for the client: "NOPERM", and the text.
  [[nodiscard]] std::string error(std::string_view user) const;
};

class Rights {
 public:
  // A request is allowed if one selector allows its command together with all its keys and channels.
  explicit Rights(std::vector<Selector> selectors);
  [[nodiscard]] const std::vector<Selector>& selectors() const { return selectors_; }

  // Whether every request is allowed.
  [[nodiscard]] bool is_unlimited() const { return is_unlimited_; }

  // Returns nullopt if the request is allowed. Commands with kNoAuth always are. This includes the rules
  // [unnamed-keys] and [channel-rights]. REQUIRES: the arity fits.
  [[nodiscard]] std::optional<Denial> judge(const CommandSpec& command, std::span<const std::string_view> args) const;
  // The same for a request that a process has derived from a client's command, such as EVAL from EVALSHA. One selector
  // has to allow the command `sent`, and the keys and channels of `part`. The command of `part` need not be allowed.
  // A rule such as `+evalsha|abc` counts only if both are the same command.
  [[nodiscard]] std::optional<Denial> judge_part(const CommandSpec& sent, const CommandSpec& part,
                                                 std::span<const std::string_view> args) const;
  // Whether some selector allows the command, with some arguments.
  [[nodiscard]] bool allows(const CommandSpec& command) const;

  // Whether these rights certainly allow every request that `older` allows. A wrong "no" only costs time.
  [[nodiscard]] bool covers(const Rights& older) const;

 private:
  std::vector<Selector> selectors_;
  bool is_unlimited_ = false;
};

}  // namespace chainring::protocol
