#include "protocol/command/blocking.h"

#include <charconv>
#include <cmath>
#include <vector>

#include "base/text.h"
#include "protocol/reply.h"
#include "protocol/resp.h"

namespace chainring::protocol {
namespace {

using Args = std::span<const std::string_view>;
using Takes = BlockingCall::Takes;

constexpr Micros kTimeoutMax = Micros{1} << 60;  // about 36,000 years

// 0 stands for ever. Redis rounds up to whole milliseconds.
std::optional<Micros> from_millis(double millis) {
  constexpr int64_t kMillisMax = kTimeoutMax / kMicrosPerMilli;
  if (!(millis >= 0) || millis > static_cast<double>(kMillisMax)) return std::nullopt;
  const auto whole = static_cast<Micros>(std::ceil(millis));
  return whole == 0 ? kNever : whole * kMicrosPerMilli;
}

// Behind "numkeys" at that argument.
bool find_counted_keys(Args args, size_t numkeys, BlockingCall& call) {
  const std::optional<int64_t> keys = parse_int(args[numkeys]);
  if (!keys || *keys < 1 || static_cast<uint64_t>(*keys) >= args.size() - numkeys - 1) return false;
  call.first_key = numkeys + 1;
  call.keys = static_cast<size_t>(*keys);
  return true;
}

// XREAD and XREADGROUP, which wait only with BLOCK.
std::optional<BlockingCall> parse_stream_read(Args args) {
  std::optional<Micros> timeout;
  size_t group = 0;
  std::optional<Millis> idle_min;
  for (size_t i = 1; i + 1 < args.size(); ++i) {
    if (equals_ignoring_case(args[i], "streams")) {
      const size_t behind = args.size() - i - 1;
      if (!timeout || behind % 2 != 0) return std::nullopt;
      return BlockingCall{Takes::all, *timeout, i + 1, behind / 2, group, idle_min};
    }
    if (equals_ignoring_case(args[i], "block")) {
      const std::optional<int64_t> millis = parse_int(args[++i]);
      timeout = millis ? from_millis(static_cast<double>(*millis)) : std::nullopt;
      if (!timeout) return std::nullopt;
    } else if (equals_ignoring_case(args[i], "count")) {
      ++i;
    } else if (equals_ignoring_case(args[i], "claim")) {
      idle_min = parse_int(args[++i]);
      if (!idle_min || *idle_min < 0) return std::nullopt;
    } else if (equals_ignoring_case(args[i], "group")) {
      group = i + 1;
      i += 2;
    }
  }
  return std::nullopt;
}

}  // namespace

std::optional<Micros> parse_timeout(std::string_view seconds_text) {
  double seconds = 0;
  if (seconds_text.starts_with('+')) seconds_text.remove_prefix(1);
  const auto [end, error] = std::from_chars(seconds_text.data(), seconds_text.data() + seconds_text.size(), seconds);
  if (error != std::errc() || end != seconds_text.data() + seconds_text.size()) return std::nullopt;
  return from_millis(seconds * 1000);
}

std::string_view wait_error(Args args, Millis now) {
  if (!parse_int(args[1])) return errors::kNotInteger;
  const std::optional<int64_t> timeout = parse_int(args[2]);
  if (!timeout) return "ERR timeout is not an integer or out of range";
  if (*timeout < 0) return "ERR timeout is negative";
  if (now > 0 && *timeout > INT64_MAX - now) return "ERR timeout is out of range";
  return {};
}

std::optional<BlockingCall> parse_blocking(const CommandSpec& command, Args args) {
  BlockingCall call;
  size_t timeout_arg = args.size() - 1;
  switch (command.id) {
    case CommandId::xread:
    case CommandId::xreadgroup:
      return parse_stream_read(args);
    case CommandId::blmove:
    case CommandId::brpoplpush:
      call.takes = Takes::moves;
      call.first_key = 1;
      call.keys = 1;
      break;
    case CommandId::blmpop:
    case CommandId::bzmpop:
      timeout_arg = 1;
      if (!find_counted_keys(args, 2, call)) return std::nullopt;
      break;
    case CommandId::blpop:
    case CommandId::brpop:
    case CommandId::bzpopmax:
    case CommandId::bzpopmin:
      call.first_key = 1;
      call.keys = args.size() - 2;
      break;
    default:
      return std::nullopt;
  }
  const std::optional<Micros> timeout = parse_timeout(args[timeout_arg]);
  if (!timeout) return std::nullopt;
  call.timeout = *timeout;
  return call;
}

std::vector<std::string_view> args_for_some_keys(const BlockingCall& call, Args args, size_t from, size_t count,
                                                 std::string_view number) {
  std::vector<std::string_view> some(args.begin(), args.begin() + static_cast<ptrdiff_t>(call.first_key));
  const bool counted = call.takes == Takes::first && call.first_key > 1;
  if (counted) some.back() = number;
  const auto add = [&](size_t first, size_t how_many) {
    const Args more = args.subspan(first, how_many);
    some.insert(some.end(), more.begin(), more.end());
  };
  add(call.first_key + from, count);
  const size_t behind = call.first_key + call.keys;
  if (call.takes == Takes::all) {
    add(behind + from, count);
  } else {
    add(behind, args.size() - behind);
  }
  return some;
}

std::string for_some_keys(const BlockingCall& call, Args args, size_t from, size_t count) {
  return request_bytes(args_for_some_keys(call, args, from, count, concat(count)));
}

}  // namespace chainring::protocol
