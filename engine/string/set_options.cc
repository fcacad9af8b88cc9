#include "engine/string/set_options.h"

#include <utility>

#include "base/text.h"

namespace chainring::engine {
namespace {

using protocol::CommandId;
using Condition = SetOptions::Condition;
using Lifetime = SetOptions::Lifetime;

struct ExpireOption {
  std::string_view name;
  int64_t unit_ms;
  bool absolute;
};
constexpr ExpireOption kExpireOptions[] = {
    {"ex", kMillisPerSecond, false}, {"px", 1, false}, {"exat", kMillisPerSecond, true}, {"pxat", 1, true}};

class Parser {
 public:
  explicit Parser(Call& call) : call_(call), command_(call.command.id) {}

  std::optional<SetOptions> parse(size_t from) {
    for (size_t at = from; at < call_.args.size();) {
      const size_t taken = take(at);
      if (taken == 0) {
        call_.reply.error(protocol::errors::kSyntax);
        return std::nullopt;
      }
      at += taken;
    }
    return options_;
  }

 private:
  // Parses the option at `at`. Returns the number of its arguments, 0 for a syntax error.
  size_t take(size_t at) {
    if (command_ != CommandId::getex) {
      if (call_.option(at, "nx")) return take_condition(Condition::absent) ? 1 : 0;
      if (call_.option(at, "xx")) return take_condition(Condition::present) ? 1 : 0;
    }
    if (const auto expire = parse_expire_time(call_, at)) return take_expire(*expire) ? 2 : 0;
    if (command_ == CommandId::getex) return call_.option(at, "persist") && take_lifetime(Lifetime::persist) ? 1 : 0;
    if (call_.option(at, "keepttl")) return take_lifetime(Lifetime::keep) ? 1 : 0;
    if (command_ != CommandId::set) return 0;
    if (const auto comparison = parse_comparison(call_, at)) return take_comparison(*comparison) ? 2 : 0;
    if (!call_.option(at, "get")) return 0;
    options_.get = true;
    return 1;
  }

  // The same option may be given twice, as in Redis.
  bool take_condition(Condition condition) {
    if (options_.condition != Condition::none && options_.condition != condition) return false;
    options_.condition = condition;
    return true;
  }
  // Redis accepts NX and XX after a comparison but not before it, and sends such commands to its replicas.
  bool take_comparison(const Comparison& comparison) {
    const std::optional<Comparison> before = std::exchange(options_.comparison, comparison);
    return options_.condition == Condition::none &&
           (!before || (before->wants_equal == comparison.wants_equal && before->of_digest == comparison.of_digest));
  }
  bool take_lifetime(Lifetime lifetime) {
    const Lifetime before = std::exchange(options_.lifetime, lifetime);
    return before == Lifetime::drop || before == lifetime;
  }
  bool take_expire(const ExpireTime& expire) {
    const ExpireTime before = std::exchange(options_.expire, expire);
    if (options_.lifetime != Lifetime::until) return take_lifetime(Lifetime::until);
    return before.unit_ms == expire.unit_ms && before.absolute == expire.absolute;
  }

  Call& call_;
  CommandId command_;
  SetOptions options_;
};

}  // namespace

std::optional<ExpireTime> parse_expire_time(const Call& call, size_t at) {
  if (at + 1 >= call.args.size()) return std::nullopt;
  for (const ExpireOption& option : kExpireOptions) {
    if (call.option(at, option.name)) return ExpireTime{call.args[at + 1], option.unit_ms, option.absolute};
  }
  return std::nullopt;
}

std::optional<SetOptions> parse_set_options(Call& call, size_t from) { return Parser(call).parse(from); }

std::optional<Millis> to_deadline(Call& call, const ExpireTime& time) {
  const auto number = parse_int(time.number);
  if (!number) {
    call.reply.error(protocol::errors::kNotInteger);
    return std::nullopt;
  }
  int64_t at = *number;
  const bool bad = at <= 0 || __builtin_mul_overflow(at, time.unit_ms, &at) ||
                   __builtin_add_overflow(at, time.absolute ? -call.context.wall_ahead : call.context.now, &at);
  if (bad) {
    call.invalid_expire();
    return std::nullopt;
  }
  return as_deadline(at);
}

}  // namespace chainring::engine
