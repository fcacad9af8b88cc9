#include "cli/commands/reshard_text.h"

#include <cmath>

#include "base/text.h"
#include "base/text_table.h"
#include "coordinator/report/sharding.h"

namespace chainring::cli {
namespace {

std::string signed_text(int64_t number) { return number > 0 ? concat('+', number) : concat(number); }

// "6144 (+6144)"
std::string change_text(int64_t before, int64_t after) {
  return before == after ? concat(after) : concat(after, " (", signed_text(after - before), ')');
}

// REQUIRES: whole > 0.
std::string part_text(int64_t part, int64_t whole) {
  return concat(" (", std::llround(100 * static_cast<double>(part) / static_cast<double>(whole)), " %)");
}

// "24.0 MB of 33.6 MB (71 %)"
std::string planned_memory_text(const client::PlanReport::Member& member) {
  if (!member.memory_after) return "-";
  const int64_t after = *member.memory_after, max = member.memory_max.value_or(0);
  return max <= 0 ? bytes_text(after) : concat(bytes_text(after), " of ", bytes_text(max), part_text(after, max));
}

}  // namespace

std::string totals_text(const client::ReshardReport::Last& totals) {
  const bool counted = totals.bytes_copied.has_value();
  return concat(quantity_text(totals.slots, "slot"), " changed",
                counted ? concat(", ", bytes_text(*totals.bytes_copied), " copied") : "", " in ",
                duration_text(totals.took_ms * kMicrosPerMilli));
}

std::string few_copies_text(int64_t held, int64_t wanted) {
  return concat("each slot has only ", quantity_text(held, "copy", "copies"), ", not ", wanted,
                ": the ring has too few nodes. Add one with `chainring reshard add`");
}

std::string to_text(const client::PlanReport& plan) {
  TextTable table({"NODE", "WEIGHT", "SLOTS", "HEAD OF", "RECEIVES", "GIVES", "MEMORY NOW", "MEMORY AFTER", "EVICTED"});
  const auto bytes_or_dash = [](std::optional<int64_t> bytes) { return bytes ? bytes_text(*bytes) : "-"; };
  for (const auto& member : plan.members) {
    table.add({member.name, concat(member.weight), change_text(member.slots_before, member.slots_after),
               change_text(member.heads_before, member.heads_after), concat(member.receives), concat(member.gives),
               bytes_or_dash(member.memory_before), planned_memory_text(member), bytes_or_dash(member.evicted_bytes)});
  }
  std::string out = table.text();
  if (plan.slots == 0 && plan.moves == 0) {
    append_text(out, "\nnothing would change\n");
  } else {
    append_text(out, "\n", quantity_text(plan.moves, "slot copy", "slot copies"), " to make (the minimum is ",
                plan.least, "); ", quantity_text(plan.slots, "slot"), " with a new chain, ", plan.heads,
                " with a new head\n");
    if (plan.copies_before != plan.copies_after) {
      append_text(out, "copies: from ", plan.copies_before, " to ", plan.copies_after, '\n');
    }
  }
  if (plan.copies_held_after >= 0 && plan.copies_held_after < plan.copies_after) {
    append_text(out, "after that, ", few_copies_text(plan.copies_held_after, plan.copies_after), '\n');
  }
  if (plan.evicted_bytes > 0 && plan.data_bytes > 0) {
    append_text(out, "about ", bytes_text(plan.evicted_bytes), " of ", bytes_text(plan.data_bytes), " of keys",
                part_text(plan.evicted_bytes, plan.data_bytes), " would be evicted\n");
  }
  if (plan.spreading) {
    append_text(out, "\nThis change switches sharding on before slots move.\n",
                coordinator::switch_text(true, plan.spreading->keys, plan.spreading->takes_ms * kMicrosPerMilli));
  }
  if (plan.refusal) append_text(out, "this would be refused, because ", printable(*plan.refusal), '\n');
  return out;
}

}  // namespace chainring::cli
