#include "protocol/slot_figures.h"

#include <algorithm>
#include <optional>

#include "base/text.h"

namespace chainring::protocol {
namespace {

struct Metric {
  std::string_view name;
  uint64_t SlotFigures::* value;
};
constexpr Metric kMetrics[] = {{"key-count", &SlotFigures::keys},
                               {"cpu-usec", &SlotFigures::cpu_us},
                               {"network-bytes-in", &SlotFigures::bytes_in},
                               {"network-bytes-out", &SlotFigures::bytes_out}};

std::optional<Slot> slot_in(std::string_view text) {
  const std::optional<int64_t> number = parse_int(text);
  if (!number || *number < 0 || *number >= int64_t{kSlotCount}) return std::nullopt;
  return static_cast<Slot>(*number);
}

void write(std::span<const SlotFigures> slots, ReplyWriter& reply) {
  reply.array(slots.size());
  for (const SlotFigures& slot : slots) {
    reply.array(2);
    reply.integer(slot.slot);
    reply.map(std::size(kMetrics));
    for (const Metric& metric : kMetrics) {
      reply.bulk(metric.name);
      reply.integer(static_cast<int64_t>(slot.*metric.value));
    }
  }
}

void in_range(std::string_view first, std::string_view last, std::span<const SlotFigures> slots, ReplyWriter& reply) {
  const std::optional<Slot> from = slot_in(first);
  const std::optional<Slot> to = slot_in(last);
  if (!from || !to) return reply.error("ERR Invalid or out of range slot");
  if (*from > *to) {
    return reply.error(concat("ERR Start slot number ", *from, " is greater than end slot number ", *to));
  }
  const auto begin =
      std::partition_point(slots.begin(), slots.end(), [&](const auto& one) { return one.slot < *from; });
  const auto end = std::partition_point(begin, slots.end(), [&](const auto& one) { return one.slot <= *to; });
  write({begin, end}, reply);
}

void by_metric(std::span<const std::string_view> args, std::vector<SlotFigures> slots, ReplyWriter& reply) {
  const auto* const metric = std::find_if(std::begin(kMetrics), std::end(kMetrics),
                                          [&](const Metric& one) { return equals_ignoring_case(one.name, args[0]); });
  if (metric == std::end(kMetrics)) return reply.error("ERR Unrecognized sort metric for ORDERBY.");
  std::optional<size_t> limit;
  std::optional<bool> ascends;
  for (size_t i = 1; i < args.size(); ++i) {
    const bool has_limit = equals_ignoring_case(args[i], "limit") && i + 1 < args.size();
    const bool asc = equals_ignoring_case(args[i], "asc");
    if (!has_limit && !asc && !equals_ignoring_case(args[i], "desc")) return reply.error(errors::kSyntax);
    if (has_limit ? limit.has_value() : ascends.has_value()) {
      return reply.error("ERR Multiple filters of the same type are disallowed.");
    }
    if (!has_limit) {
      ascends = asc;
      continue;
    }
    const std::optional<int64_t> count = parse_int(args[++i]);
    if (!count || *count < 1 || *count > int64_t{kSlotCount}) {
      return reply.error("ERR Limit has to lie in between 1 and 16384 (maximum number of slots).");
    }
    limit = static_cast<size_t>(*count);
  }
  const auto before = [metric, up = ascends.value_or(false)](const SlotFigures& a, const SlotFigures& b) {
    const uint64_t one = a.*metric->value;
    const uint64_t other = b.*metric->value;
    return one == other ? a.slot < b.slot : up == (one < other);
  };
  const size_t count = std::min(limit.value_or(kSlotCount), slots.size());
  std::partial_sort(slots.begin(), slots.begin() + static_cast<ptrdiff_t>(count), slots.end(), before);
  write({slots.data(), count}, reply);
}

}  // namespace

void answer_slot_stats(std::span<const std::string_view> args, std::vector<SlotFigures> slots, ReplyWriter& reply) {
  if (args.size() == 5 && equals_ignoring_case(args[2], "slotsrange")) return in_range(args[3], args[4], slots, reply);
  if (args.size() >= 4 && equals_ignoring_case(args[2], "orderby")) {
    return by_metric(args.subspan(3), std::move(slots), reply);
  }
  reply.error(errors::kSyntax);
}

}  // namespace chainring::protocol
