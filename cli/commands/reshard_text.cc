#include "cli/commands/reshard_text.h"

#include <cmath>

#include "base/text.h"
#include "base/text_table.h"
#include "base/utf8.h"
#include "coordinator/report/sharding.h"
#include "protocol/placement_rules.h"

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

std::string kinds_text(const std::vector<coordinator::KindReport>& kinds) {
  TextTable table({"KIND OF KEY", "KEYS", "MEMORY"});
  for (const auto& kind : kinds) table.add({printable(kind.pattern), concat(kind.keys), bytes_text(kind.bytes)});
  return table.text();
}

std::string_view reason_text(const std::optional<std::string>& all_keys) {
  if (all_keys == "cluster_clients") return ", because cluster clients have used the nodes";
  if (all_keys == "pure_cache") return ", because this is a pure cache with one copy";
  return all_keys ? ", because the upgrade is not finished" : "";
}

std::string spreading_text(const client::PlanReport::Spreading& spreading) {
  const std::string move = coordinator::switch_text(true, spreading.keys, spreading.takes_ms * kMicrosPerMilli);
  if (spreading.all_keys || !spreading.home_bytes)
    return concat("This change switches sharding on for all keys", reason_text(spreading.all_keys), ".\n", move);
  if (spreading.is_counting)
    return concat("The kinds of keys are still being counted. This plan assumes that all are sharded.\n", move);
  std::string out;
  if (spreading.kinds.empty()) {
    out = concat("This change shards no keys: all ", bytes_text(*spreading.home_bytes),
                 " of the home stay there, and no request costs more.\n");
    if (!spreading.stays_too_large) {
      append_text(out, "When the home outgrows its share, the cluster spreads its largest kinds of keys. Then:\n",
                  coordinator::costs_of_spreading());
    }
  } else {
    out = concat("This change shards these kinds of keys. The other ", bytes_text(*spreading.home_bytes),
                 " stay at home, and cost what they do now.\n", kinds_text(spreading.kinds), move);
  }
  if (spreading.stays_too_large) out += "So much stays at home that the new memory is not fully used.\n";
  if (spreading.stays_too_large && spreading.suggested.empty())
    out += "chainring top shows what fills it. A single key cannot be spread, and neither can the keys of one {tag}.\n";
  if (spreading.suggested.empty()) return out;
  return concat(out, "These collections stay at home, because they may belong to a queue. To spread one, run\n",
                "chainring rules add '", protocol::kSpreadRuleMark, printable(spreading.suggested.front().pattern),
                "'\n", kinds_text(spreading.suggested));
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
  if (plan.capacity_percent && *plan.capacity_percent != 100)
    append_text(out, "the cluster then holds about ", *plan.capacity_percent, " % of what it can hold now\n");
  if (plan.is_unstarted) append_text(out, "the new node has not started, so it is taken to be like the others\n");
  if (plan.spreading) append_text(out, '\n', spreading_text(*plan.spreading));
  if (plan.refusal) append_text(out, "this would be refused, because ", printable(*plan.refusal), '\n');
  return out;
}

}  // namespace chainring::cli
