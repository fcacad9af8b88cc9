// Parses the options that SET, MSETEX and GETEX share. As in Redis: which options exclude each other, and which error
// comes first. Thread-safety: none.
#pragma once

#include <optional>
#include <string_view>

#include "engine/call.h"
#include "engine/string/comparison.h"

namespace chainring::engine {

// An option such as "EX 10", not converted yet.
struct ExpireTime {
  std::string_view number;
  int64_t unit_ms = 1;
  bool absolute = false;  // otherwise relative to the time of execution
};

// EX, PX, EXAT or PXAT at `at`, with its number. Returns nothing for other words, and if the number is missing.
[[nodiscard]] std::optional<ExpireTime> parse_expire_time(const Call& call, size_t at);

struct SetOptions {
  enum class Condition { none, absent, present };
  enum class Lifetime { drop, keep, persist, until };

  Condition condition = Condition::none;
  std::optional<Comparison> comparison;  // has to hold as well
  bool get = false;
  Lifetime lifetime = Lifetime::drop;
  ExpireTime expire;  // with Lifetime::until
};

// Parses the arguments from index `from` on, as far as the call's command has these options. Writes the error and
// returns nothing when they are wrong. Numbers are parsed later, by to_deadline(): GETEX first answers null for a
// missing key.
[[nodiscard]] std::optional<SetOptions> parse_set_options(Call& call, size_t from);

// The deadline that the option means. It may have passed. Errors as above.
[[nodiscard]] std::optional<Millis> to_deadline(Call& call, const ExpireTime& time);

// Redis allows a deadline of INT64_MAX, which means "none" here. So it becomes a millisecond less.
[[nodiscard]] constexpr Millis as_deadline(int64_t at) { return at == kNoDeadline ? kNoDeadline - 1 : at; }

}  // namespace chainring::engine
