// The answers to `RING STATUS JSON` and to commands for parts of it (docs/status.md).
// Thread-safety: value types and pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace chainring::cli {

// Also the answer to `RING RESHARD`.
struct ReshardReport {
  std::string state;   // idle, moving, paused, waiting
  std::string change;  // "add n4"; empty when idle, or when chains are only filled up again
  int64_t slots_total = 0, slots_left = 0, copying = 0;
  int64_t keys_copied = 0, bytes_copied = 0, running_ms = 0;
  std::string trouble;  // why nothing moves
  // The totals of the last change that ended.
  struct Last {
    std::string change;         // empty: nothing is known about it
    int64_t slots = 0;          // slots whose chain was changed
    int64_t bytes_copied = -1;  // -1: not known
    int64_t took_ms = 0;
  };
  Last last;

  [[nodiscard]] bool idle() const { return state.empty() || state == "idle"; }
};

// The answer to `RING PLAN`: what a change would move.
struct PlanReport {
  struct Member {
    std::string name;
    int64_t weight = 0, slots_before = 0, slots_after = 0, heads_before = 0, heads_after = 0, receives = 0, gives = 0;
  };
  int64_t moves = 0;  // copies of slots to be made
  int64_t slots = 0, heads = 0, least = 0;
  int64_t copies_before = 0, copies_after = 0;              // that are wanted
  int64_t copies_held_before = -1, copies_held_after = -1;  // that every slot has; -1: not known
  std::vector<Member> members;
};

struct StatusReport {
  struct Coordinator {
    std::string name, host;
    int64_t port = 0;
    std::string state;  // leader, follower, unreachable
    int64_t applied = 0;
    int64_t last_heard_ms = 0;  // -1: never
  };
  struct Member {
    int64_t id = 0;
    std::string name, incarnation, host;
    int64_t port = 0;
    std::string state;  // joining, up, absent, leaving, gone
    int64_t lease_ms = 0;
    int64_t head_slots = 0, slots = 0, weight = 0;
    bool placed = true;  // it has slots, or is to get some
    std::string failure_host, zone;
    int64_t keys = -1;  // in the slots that it heads; -1: not known, as the next ones
    int64_t memory_bytes = -1, memory_max = -1;
  };
  struct Router {
    std::string name, host;
    int64_t port = 0, version = 0, last_heard_ms = 0;
  };
  struct Range {
    int64_t first = 0, last = 0, epoch = 0;
    std::vector<std::string> chain;
    int64_t next_epoch = 0;  // 0: no change under way
    std::vector<std::string> next_chain;
  };

  std::string cluster_id;
  int64_t generation = 0, version = 0;
  std::string leader;  // empty: none
  int64_t term = 0, copies = 0;
  int64_t wire_version = -1;  // -1: not known
  std::vector<Coordinator> coordinators;
  std::vector<Member> members;
  std::vector<Router> routers;
  std::vector<Range> ranges;
  int64_t slots_assigned = 0, slots_served = 0, slots_changing = 0, slots_lost = 0, slots_standing = 0, slots_short = 0;
  int64_t locks = 0, lock_token = 0, locks_without_ttl = 0, protected_keys = 0;
  ReshardReport reshard;
  // Set at a router for all processes.
  struct Setting {
    std::string name, value;
  };
  std::vector<Setting> settings;
  std::string stop_state, stop_text;  // of data that is kept over a stop
  int64_t slots_missing = 0;          // their files are
  int64_t slots_saved = 0;            // on at least one disk
  // The last time that slots started again without their keys.
  struct Loss {
    int64_t version = 0;  // of the table; 0: never
    int64_t slots = 0;
    int64_t last_member = 0;  // the members up to this id had registered by then
  };
  Loss last_loss;
  int64_t pause_ms = 0;  // what is left of CLIENT PAUSE
  // What is wrong, and what to do next.
  struct Problem {
    std::string kind, what, next;
  };
  std::vector<Problem> problems;
};

// Missing fields become zero or empty, and unknown fields are ignored. So different versions understand each other.
[[nodiscard]] Result<StatusReport> parse_status(std::string_view json);
[[nodiscard]] Result<ReshardReport> parse_reshard(std::string_view json);
[[nodiscard]] Result<PlanReport> parse_plan(std::string_view json);

// Formats the report as tables, for people.
[[nodiscard]] std::string to_text(const StatusReport& report);

// The reason why a starting cluster does not serve yet.
struct WaitReason {
  std::string what;             // one line; empty: every node is up and every slot is served
  bool needs_operator = false;  // waiting longer does not help
  bool has_no_limit = false;    // saved data is loaded, or waits for the operator
};
[[nodiscard]] WaitReason startup_wait_reason(const StatusReport& report, int nodes);

}  // namespace chainring::cli
