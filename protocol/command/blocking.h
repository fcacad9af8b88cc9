// Blocking commands (BLPOP, BZMPOP, XREAD with BLOCK ...). Whoever executes one answers at once, by null when there is
// nothing. The process that the client is connected to lets it wait, and asks again when there may be something.
//
// Thread-safety: pure functions over the caller's values.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "protocol/command/command.h"

namespace chainring::protocol {

struct BlockingCall {
  enum class Takes : uint8_t {
    first,  // elements of the first key that has any: BLPOP BLMPOP BZPOPMIN ...
    all,    // entries of all keys: XREAD XREADGROUP
    moves,  // an element, to another key: BLMOVE BRPOPLPUSH
  };
  Takes takes = Takes::first;
  Micros timeout = kNever;  // kNever: until there is something
  size_t first_key = 0;     // the keys that are waited for stand together in the arguments
  size_t keys = 0;
  size_t group = 0;                               // XREADGROUP: the argument that names the group
  std::optional<Millis> idle_min = std::nullopt;  // XREADGROUP: its option CLAIM
};

// A time to wait as these commands take it, in seconds with decimals; "0" is kNever. nullopt when it is none.
[[nodiscard]] std::optional<Micros> parse_timeout(std::string_view seconds);

// The error for the arguments of WAIT, or empty if they are valid. `now` is the wall-clock time. REQUIRES:
// arity_fits().
[[nodiscard]] std::string_view wait_error(std::span<const std::string_view> args, Millis now);

// nullopt when the request does not wait, or is wrong: then the command's own answer is all there is. REQUIRES:
// arity_fits().
[[nodiscard]] std::optional<BlockingCall> parse_blocking(const CommandSpec& command,
                                                         std::span<const std::string_view> args);

// The same request for some of its keys alone, as RESP: `count` of them from the key `from` on. REQUIRES: it moves
// nothing.
[[nodiscard]] std::string for_some_keys(const BlockingCall& call, std::span<const std::string_view> args, size_t from,
                                        size_t count);
// The same as views of `args` and of `number`, which is `count` in digits.
[[nodiscard]] std::vector<std::string_view> args_for_some_keys(const BlockingCall& call,
                                                               std::span<const std::string_view> args, size_t from,
                                                               size_t count, std::string_view number);

// Whether the reply says that there was nothing.
[[nodiscard]] constexpr bool is_null_reply(std::string_view reply) {
  return reply == "*-1\r\n" || reply == "$-1\r\n" || reply == "_\r\n";
}

}  // namespace chainring::protocol
