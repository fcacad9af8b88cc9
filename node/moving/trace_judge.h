// Answers whether another slot still needs the trace of a moved key [moved-keys-durable].
//
// A fallback is needless when the new slot has the key's arrival note. An arrival note is needless when the previous
// slot has nothing of the key. In both cases, the answer waits until no start from the logs can undo that fact.
//
// Pure. Thread-safety: none; one owner. The arguments of the constructor outlive it.
#pragma once

#include <list>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/change/move_trace.h"
#include "node/keys/moved_keys_check.h"
#include "node/member/node_view.h"
#include "node/store/store.h"

namespace chainring::node {

// The slot of the trace's key that does not have the trace. REQUIRES: placement.moves(trace.key).
[[nodiscard]] Slot other_slot_of(const engine::MoveTrace& trace, const protocol::Placement& placement);
// Whether this node heads the slot, and its provisional changes can be hidden at once.
[[nodiscard]] bool can_inspect(const Store& store, Slot slot);

class TraceJudge {
 public:
  TraceJudge(const NodeView& view, Store& store) : view_(view), store_(store) {}

  // Returns what can be answered at once. While more than `bytes_max` wait for the logs, the rest of the query is
  // dropped, and its sender asks again later.
  [[nodiscard]] protocol::TraceAnswer judge(ConnId via, protocol::TraceQuery query, uint64_t bytes_max);
  // Returns one answer whose facts have been committed or have settled, with the link of its query.
  [[nodiscard]] std::optional<std::pair<ConnId, protocol::TraceAnswer>> take_answer(MovedKeysCheck::Marks marks);
  [[nodiscard]] Micros next_tick() const { return held_.empty() ? kNever : check_at_; }
  // Call it for each new era. It drops the answers that wait, unless a setback has begun that era.
  void follow_era();

 private:
  // The trace is needless in the state that `slot` has after the record `through`.
  struct Fact {
    std::string name;
    Slot slot = 0;
    Epoch epoch = 0;
    Sequence through = 0;
  };
  struct Held {
    ConnId via = kNoConn;
    std::vector<Fact> facts = {};  // never empty
    uint64_t bytes = 0;
    uint64_t marks = 0;  // that were written when all facts were seen to be committed; 0: they are not yet
    bool has_told_arrivals = false;
  };

  [[nodiscard]] bool is_needless(const engine::MoveTrace& trace, Slot slot);
  [[nodiscard]] bool is_committed(const Fact& fact) const;
  [[nodiscard]] protocol::TraceAnswer arrivals_of(const Held& held) const;

  const NodeView& view_;
  Store& store_;
  std::list<Held> held_;
  uint64_t held_bytes_ = 0;
  Micros check_at_ = 0;
};

}  // namespace chainring::node
