// INCREX: a counter with bounds and an expiry, as rate limiters need it. The other members get the result, not the
// increment.
#include <algorithm>
#include <cmath>
#include <limits>
#include <optional>
#include <string>
#include <utility>

#include "base/text.h"
#include "engine/arguments.h"
#include "engine/dispatch.h"
#include "engine/string/counters.h"
#include "engine/string/float_text.h"
#include "engine/string/set_options.h"

namespace chainring::engine {
namespace {

// The two kinds of counters. add() and subtract() return nothing on overflow.
struct IntegerCounter {
  using Number = int64_t;
  static constexpr std::string_view kNotNumber = " is not an integer or out of range";
  static constexpr std::string_view kOverflow = "ERR applied increment would overflow";

  static std::optional<Number> parse(std::string_view text) { return parse_int(text); }
  static bool is_finite(Number) { return true; }
  static std::optional<Number> add(Number a, Number b) {
    return __builtin_add_overflow(a, b, &a) ? std::nullopt : std::optional(a);
  }
  static std::optional<Number> subtract(Number a, Number b) {
    return __builtin_sub_overflow(a, b, &a) ? std::nullopt : std::optional(a);
  }
  static void store(Call& call, const Key& key, Number number, Millis deadline) {
    call.set_integer(key, number, deadline);
  }
  static void reply(Call& call, Number number) { call.reply.integer(number); }
};

struct FloatCounter {
  using Number = long double;
  static constexpr std::string_view kNotNumber = " is not a valid float";
  static constexpr std::string_view kOverflow = "ERR applied increment would be Infinity";

  static std::optional<Number> parse(std::string_view text) { return parse_long_double(text); }
  static bool is_finite(Number number) { return std::isfinite(number); }
  static std::optional<Number> add(Number a, Number b) {
    return is_finite(a + b) ? std::optional(a + b) : std::nullopt;
  }
  static std::optional<Number> subtract(Number a, Number b) { return add(a, -b); }
  static void store(Call& call, const Key& key, Number number, Millis deadline) {
    call.set(key, text_of(number), deadline);
  }
  // The reply has more digits than ReplyWriter::number() would keep.
  static void reply(Call& call, Number number) {
    if (call.reply.version() == protocol::RespVersion::resp2) return call.reply.bulk(text_of(number));
    call.reply.raw(concat(',', text_of(number), "\r\n"));
  }
  static std::string text_of(Number number) {
    std::optional<std::string> text = long_double_text(number);
    ASSERT(text.has_value(), "only finite numbers are stored and replied");
    return *std::move(text);
  }
};

struct IncrexOptions {
  bool by_float = false;
  std::optional<std::string_view> increment, lower_bound, upper_bound;
  bool saturates = false;
  std::optional<ExpireTime> expire;
  bool persists = false;
  bool only_without_deadline = false;  // ENX
};

// Writes the error if the text is no number. `what` names it there.
template <class Counter>
std::optional<typename Counter::Number> parse_counter_number(Call& call, std::string_view what, std::string_view text) {
  const auto number = Counter::parse(text);
  if (!number) call.reply.error(concat("ERR ", what, Counter::kNotNumber));
  return number;
}

template <class Counter>
std::optional<typename Counter::Number> parse_increment(Call& call, std::string_view text) {
  const auto number = parse_counter_number<Counter>(call, "Increment", text);
  if (!number || Counter::is_finite(*number)) return number;
  call.reply.error("ERR BYFLOAT increment cannot be Infinity");
  return std::nullopt;
}

// Takes the option at `at`, and moves `at` to its last argument. Returns false for a syntax error.
bool take_increx_option(const Call& call, size_t& at, IncrexOptions& options) {
  const auto take_flag = [](bool& flag) { return !std::exchange(flag, true); };
  const auto take_text = [&](std::optional<std::string_view>& text) {
    return ++at < call.args.size() && !std::exchange(text, call.args[at]);
  };
  if (call.option(at, "byint")) return take_text(options.increment);
  if (call.option(at, "byfloat")) return take_flag(options.by_float) && take_text(options.increment);
  if (call.option(at, "lbound")) return take_text(options.lower_bound);
  if (call.option(at, "ubound")) return take_text(options.upper_bound);
  if (call.option(at, "saturate")) return take_flag(options.saturates);
  if (call.option(at, "enx")) return !options.persists && take_flag(options.only_without_deadline);
  if (options.expire || options.persists) return false;
  if (call.option(at, "persist")) return !options.only_without_deadline && take_flag(options.persists);
  options.expire = parse_expire_time(call, at++);
  return options.expire.has_value();
}

// What the command asks for, with all numbers converted.
template <class Counter>
struct BoundedIncrement {
  using Number = typename Counter::Number;
  Number by = 1;
  Number lower_bound = std::numeric_limits<Number>::lowest();
  Number upper_bound = std::numeric_limits<Number>::max();
  std::optional<Millis> deadline;  // kNoDeadline for PERSIST

  // Writes the error and returns false when an option is wrong.
  [[nodiscard]] bool convert(Call& call, const IncrexOptions& options) {
    const auto take = [&](std::string_view what, const std::optional<std::string_view>& text, Number& number) {
      const auto parsed = text ? parse_counter_number<Counter>(call, what, *text) : number;
      number = parsed.value_or(0);
      return parsed.has_value();
    };
    if (!take("Increment", options.increment, by) || !take("LBOUND", options.lower_bound, lower_bound) ||
        !take("UBOUND", options.upper_bound, upper_bound)) {
      return false;
    }
    if (lower_bound > upper_bound) return refuse(call, "ERR LBOUND can't be greater than UBOUND");
    if (options.only_without_deadline && !options.expire) return refuse(call, "ERR ENX flag requires an expiration");
    if (options.persists) deadline = kNoDeadline;
    if (!options.expire) return true;
    deadline = to_deadline(call, *options.expire);
    return deadline.has_value();
  }
};

template <class Counter>
void increment_within_bounds(Call& call, const IncrexOptions& options) {
  using Number = typename Counter::Number;
  BoundedIncrement<Counter> asked;
  if (!asked.convert(call, options)) return;
  const Key key = call.key(1);
  const Entry* entry = call.find(key);
  if (!call.is_string_or_absent(entry)) return;
  TextScratch scratch;
  const auto old = entry == nullptr ? Number{0} : parse_counter_number<Counter>(call, "value", entry->text(scratch));
  if (!old) return;
  if (!Counter::is_finite(*old)) return call.reply.error("ERR value cannot be Infinity");
  const auto reply = [&](Number value, Number added) {
    call.reply.array(2);
    Counter::reply(call, value);
    Counter::reply(call, added);
  };

  const std::optional<Number> sum = Counter::add(*old, asked.by);
  const Number bound_ahead = asked.by < 0 ? asked.lower_bound : asked.upper_bound;
  const Number value = sum ? std::clamp(*sum, asked.lower_bound, asked.upper_bound) : bound_ahead;
  if (sum != value && !options.saturates) return reply(*old, 0);
  const std::optional<Number> added = Counter::subtract(value, *old);
  if (!added) return call.reply.error(Counter::kOverflow);
  reply(value, *added);

  const Millis old_deadline = entry == nullptr ? kNoDeadline : entry->deadline();
  const bool keeps =
      !asked.deadline || (old_deadline == kNoDeadline ? options.persists : options.only_without_deadline);
  const Millis deadline = keeps ? old_deadline : *asked.deadline;
  if (keeps || deadline <= call.context.expiry_time()) return Counter::store(call, key, value, deadline);
  // A new deadline has an op of its own, from which the keyspace event `expire` or `persist` follows.
  Counter::store(call, key, value, old_deadline);
  call.set_deadline(key, deadline);
}

void increx(Call& call) {
  IncrexOptions options;
  for (size_t at = 2; at < call.args.size(); ++at) {
    const bool had_increment = options.increment.has_value();
    if (!take_increx_option(call, at, options)) return call.reply.error(protocol::errors::kSyntax);
    if (had_increment || !options.increment) continue;
    // Redis reports a wrong increment before the errors of later options.
    const bool is_valid = options.by_float ? parse_increment<FloatCounter>(call, *options.increment).has_value()
                                           : parse_increment<IntegerCounter>(call, *options.increment).has_value();
    if (!is_valid) return;
  }
  if (options.by_float) return increment_within_bounds<FloatCounter>(call, options);
  increment_within_bounds<IntegerCounter>(call, options);
}

}  // namespace

void register_increx_command(Dispatch& dispatch) { dispatch.add(protocol::CommandId::increx, increx); }

}  // namespace chainring::engine
