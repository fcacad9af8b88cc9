// Reads what the leader reports about keys that a change of the placement rules moves, formats it for an operator, and
// decides whether they may move. Thread-safety: pure functions.
#pragma once

#include <cstdint>
#include <string>

#include "client/redis_client.h"
#include "coordinator/report/reports.h"

namespace chainring::cli {

// The reply to RING RULES ADD or REMOVE with PLAN. Bytes are those of one copy.
struct RulesPlan {
  int64_t keys = 0;
  int64_t bytes = 0;
  int64_t largest_slot = 0;  // after the change
  int64_t largest_slot_bytes = 0;
  int64_t largest_key_bytes = 0;  // of those that move
  int64_t direct_clients = 0;     // connections to nodes
  int64_t evicted_bytes = 0;      // at the node that has to evict most
  std::string misfit;             // why the move would be refused, or empty
};

// The reply to RING RULES STATUS.
struct RulesProgress {
  bool is_moving = false;
  int64_t keys = 0;  // as counted before the move
  int64_t keys_moved = 0;
  int64_t slots_left = 0;
  std::string obstacle;  // why the move does not advance, or empty
};

// Unknown fields are ignored, and missing ones keep their defaults. Texts are made printable.
[[nodiscard]] RulesPlan read_rules_plan(const client::RedisReply& reply);
[[nodiscard]] RulesProgress read_rules_progress(const client::RedisReply& reply);

// Whole lines, or an empty text if no key would move.
[[nodiscard]] std::string rules_plan_text(const RulesPlan& plan);
// Whole lines about a switch of sharding in a cluster with this status [one-slot].
[[nodiscard]] std::string sharding_plan_text(const RulesPlan& plan, const coordinator::StatusSummary& status,
                                             bool to_sharding);
// One line, without its end.
[[nodiscard]] std::string rules_progress_line(const RulesProgress& progress);

enum class MoveConsent : uint8_t { absent, can_be_asked, given };
enum class RulesStep : uint8_t {
  change_only,  // the leader refuses this if a key would move
  refuse,       // the keys do not fit
  ask,
  move,
};

// **[move-needs-consent]** `chainring rules` sends MOVE only with --move, or after a confirmation at a terminal.
// Elsewhere it shows the plan and sends the plain request, so a script that relies on the refusal still gets it.
[[nodiscard]] RulesStep next_rules_step(const RulesPlan& plan, MoveConsent consent);

}  // namespace chainring::cli
