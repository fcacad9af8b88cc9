#include "cli/commands/reshard_text.h"

#include "base/text.h"
#include "base/text_table.h"

namespace chainring::cli {
namespace {

std::string signed_text(int64_t number) { return number > 0 ? concat('+', number) : concat(number); }

// "6144 (+6144)"
std::string change_text(int64_t before, int64_t after) {
  return before == after ? concat(after) : concat(after, " (", signed_text(after - before), ')');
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
  TextTable table({"NODE", "WEIGHT", "SLOTS", "HEAD OF", "RECEIVES", "GIVES"});
  for (const auto& member : plan.members) {
    table.add({member.name, concat(member.weight), change_text(member.slots_before, member.slots_after),
               change_text(member.heads_before, member.heads_after), concat(member.receives), concat(member.gives)});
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
  return out;
}

}  // namespace chainring::cli
