// Checks of arguments that the handlers of several types share. A check that fails writes Redis' error into the reply.
//
// Thread-safety: none.
#pragma once

#include <charconv>
#include <cstdint>
#include <string_view>

#include "base/text.h"
#include "engine/call.h"

namespace chainring::engine {

// Writes the error and returns false.
[[nodiscard]] inline bool refuse(Call& call, std::string_view error) {
  call.reply.error(error);
  return false;
}

// What a key argument leads to. `entry` is nullptr when the key is absent. `ok` is false when WRONGTYPE was written.
struct FoundEntry {
  const Entry* entry = nullptr;
  bool ok = true;
};

// Reads argument `arg` as an integer of `least` or more.
[[nodiscard]] inline bool parse_at_least(Call& call, size_t arg, uint32_t least, std::string_view error,
                                         uint64_t& value) {
  const auto parsed = parse_int(call.args[arg]);
  if (!parsed || *parsed < int64_t{least}) return refuse(call, error);
  value = static_cast<uint64_t>(*parsed);
  return true;
}

// Reads the count of LPOP, SPOP, ZPOPMIN and the like.
[[nodiscard]] inline bool parse_pop_count(Call& call, uint64_t& count) {
  return parse_at_least(call, 2, 0, "ERR value is out of range, must be positive", count);
}

// Redis uses strtoul. Here only digits are accepted.
[[nodiscard]] inline bool parse_cursor(Call& call, size_t arg, uint64_t& cursor) {
  const std::string_view text = call.args[arg];
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), cursor);
  if (error == std::errc{} && end == text.data() + text.size()) return true;
  return refuse(call, "ERR invalid cursor");
}

// The conditions of EXPIRE, HEXPIRE and their variants.
struct ExpireConditions {
  bool if_none = false;     // NX
  bool if_any = false;      // XX; GT or LT may come with it, for fields as in Valkey
  bool if_later = false;    // GT
  bool if_earlier = false;  // LT

  // Returns false, and writes no error, when the argument is no condition.
  [[nodiscard]] bool take(const Call& call, size_t arg) {
    if (call.option(arg, "nx")) {
      if_none = true;
    } else if (call.option(arg, "xx")) {
      if_any = true;
    } else if (call.option(arg, "gt")) {
      if_later = true;
    } else if (call.option(arg, "lt")) {
      if_earlier = true;
    } else {
      return false;
    }
    return true;
  }

  // Whether the deadline `old` may be replaced. For GT and LT, kNoDeadline is the latest of all.
  [[nodiscard]] bool allows(Millis old, Millis deadline) const {
    return !(old == kNoDeadline ? if_any : if_none) && (!if_later || deadline > old) && (!if_earlier || deadline < old);
  }
};

// The arguments of LMPOP and ZMPOP: "numkeys key [key ...] <front | back> [COUNT count]".
struct PopQuery {
  size_t first_key = 0;
  uint64_t keys = 0;
  bool from_back = false;
  uint64_t count = 1;

  // `front` and `back` are the command's words for the two ends.
  [[nodiscard]] bool parse(Call& call, size_t numkeys, std::string_view front, std::string_view back) {
    using protocol::errors::kSyntax;
    if (!parse_at_least(call, numkeys, 1, "ERR numkeys should be greater than 0", keys)) return false;
    first_key = numkeys + 1;
    if (keys >= call.args.size() - first_key) return refuse(call, kSyntax);
    size_t at = first_key + keys;
    from_back = call.option(at, back);
    if (!from_back && !call.option(at, front)) return refuse(call, kSyntax);
    if (++at == call.args.size()) return true;
    if (!call.option(at, "count") || at + 1 == call.args.size()) return refuse(call, kSyntax);
    if (!parse_at_least(call, at + 1, 1, "ERR count should be greater than 0", count)) return false;
    return at + 2 == call.args.size() || refuse(call, kSyntax);
  }
};

}  // namespace chainring::engine
