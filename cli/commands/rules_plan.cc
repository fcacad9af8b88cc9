#include "cli/commands/rules_plan.h"

#include <algorithm>

#include "base/quantity.h"
#include "base/text.h"
#include "base/utf8.h"
#include "coordinator/report/sharding.h"
#include "coordinator/report/states.h"

namespace chainring::cli {
namespace {

// The reply is a list of names and values. Returns nil for a missing name.
client::RedisReply rules_field(const client::RedisReply& reply, std::string_view name) {
  for (size_t at = 0; at + 1 < reply.elements.size(); at += 2) {
    if (reply.elements[at].text == name) return reply.elements[at + 1];
  }
  return {};
}

std::string eviction_warning(const RulesPlan& plan) {
  if (plan.evicted_bytes <= 0) return {};
  return concat("Warning: a node would evict about ", bytes_text(plan.evicted_bytes), " to make room.\n");
}

std::string direct_clients_warning(const RulesPlan& plan, std::string_view what_they_do) {
  if (plan.direct_clients <= 0) return {};
  return concat("Warning: ", quantity_text(plan.direct_clients, "client is", "clients are"),
                " connected directly to nodes.\nCluster clients ", what_they_do, ".\n");
}

}  // namespace

RulesPlan read_rules_plan(const client::RedisReply& reply) {
  return {.keys = rules_field(reply, "keys").integer,
          .bytes = rules_field(reply, "bytes").integer,
          .largest_slot = rules_field(reply, "largest_slot").integer,
          .largest_slot_bytes = rules_field(reply, "largest_slot_bytes").integer,
          .largest_key_bytes = rules_field(reply, "largest_key_bytes").integer,
          .direct_clients = rules_field(reply, "direct_clients").integer,
          .evicted_bytes = rules_field(reply, "evicted_bytes").integer,
          .misfit = printable(rules_field(reply, "misfit").text)};
}

RulesProgress read_rules_progress(const client::RedisReply& reply) {
  const auto state = coordinator::parse_state<coordinator::RulesState>(rules_field(reply, "state").text);
  return {.is_moving = state == coordinator::RulesState::moving,
          .keys = rules_field(reply, "keys").integer,
          .keys_moved = rules_field(reply, "keys_moved").integer,
          .slots_left = rules_field(reply, "slots_left").integer,
          .obstacle = printable(rules_field(reply, "obstacle").text)};
}

std::string rules_plan_text(const RulesPlan& plan) {
  if (plan.keys == 0) return {};
  std::string text = concat(quantity_text(plan.keys, "key"), " with ", bytes_text(plan.bytes), " would move.\n");
  append_text(text, "The largest slot would then hold ", bytes_text(plan.largest_slot_bytes), " (slot ",
              plan.largest_slot, ").\n");
  append_text(text, "Requests for a key wait while it moves. The largest key has ", bytes_text(plan.largest_key_bytes),
              ".\n");
  return text + eviction_warning(plan) +
         direct_clients_warning(plan, "do not know the rules, and may fail on keys that match one");
}

std::string sharding_plan_text(const RulesPlan& plan, const coordinator::StatusSummary& status, bool to_sharding) {
  coordinator::SwitchedData data{plan.keys, plan.bytes, coordinator::has_logs(status)};
  for (const auto& member : status.members) {
    if (member.load && member.slots > 0) data.memory_max = std::max(data.memory_max, member.load->memory_max);
  }
  std::string text = coordinator::switch_text(to_sharding, plan.keys, coordinator::switch_duration(data));
  text += eviction_warning(plan);
  if (to_sharding) return text;
  if (!coordinator::all_hold_every_key(status))
    text += "Kinds of keys that are too large for the home stay spread, unless auto-spread is no.\n";
  return text + direct_clients_warning(plan, "expect keys in the slots of their hashes; see docs/clients.md");
}

std::string rules_progress_line(const RulesProgress& progress) {
  const int64_t moved = std::max<int64_t>(0, std::min(progress.keys_moved, progress.keys));
  if (moved == progress.keys) {  // [rules-after-logs]
    return concat(quantity_text(progress.slots_left, "slot"), " to confirm; with appendonly, this waits for the logs");
  }
  return concat(progress_bar(moved, progress.keys), "  ", moved, " of ", quantity_text(progress.keys, "key"), ", ",
                quantity_text(progress.slots_left, "slot"), " to confirm");
}

RulesStep next_rules_step(const RulesPlan& plan, MoveConsent consent) {
  if (consent == MoveConsent::absent) return RulesStep::change_only;
  if (!plan.misfit.empty()) return RulesStep::refuse;
  if (consent == MoveConsent::given) return RulesStep::move;  // even without keys, because one may be created now
  return plan.keys == 0 ? RulesStep::change_only : RulesStep::ask;
}

}  // namespace chainring::cli
