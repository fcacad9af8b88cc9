// Decides how long the slots that this node heads keep the traces of moved keys (engine/change/move_trace.h).
//
// It makes passes over these traces, and asks the head of each key's other slot about them. It drops a trace when that
// head has found it needless. It moves a key again if the new slot lacks its arrival note [moved-keys-durable]. All its
// state may be lost at any time, because the next head asks again. The same passes drop the drafts of attempts that
// have failed [draft-values].
//
// **[traces-bounded]** Traces may take half of a node's memory for transactions, and at most a quarter of maxmemory.
// Sweeps wait while the fallbacks exceed half of that share plus half of the unused maxmemory. Requests never wait for
// this room. If they move more keys, a full cache evicts for the excess. Under noeviction, traces count as intent
// records do [in-flight-is-no-data].
//
// Pure. Thread-safety: none; one owner. The arguments of the constructor outlive it. Memory: about 50 bytes for each
// trace in the slots that it heads.
#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <map>
#include <string>
#include <vector>

#include "node/moving/key_mover.h"
#include "node/moving/trace_judge.h"

namespace chainring::node {

class TraceKeeper {
 public:
  TraceKeeper(const NodeView& view, Store& store, Messenger& messenger, KeyMover& mover)
      : view_(view), store_(store), messenger_(messenger), mover_(mover), judge_(view, store) {}

  [[nodiscard]] static bool handles(protocol::FrameType type) {
    return type == protocol::FrameType::trace_query || type == protocol::FrameType::trace_answer;
  }
  // A frame of another member, or of this node with kNoConn. Malformed ones are ignored. REQUIRES: handles(type).
  void on_frame(ConnId via, protocol::FrameType type, std::string_view payload);
  // Call it for each new cluster map, after the store has applied that.
  void follow_table();
  // Call it in each turn of a move, and at next_tick().
  void work(MovedKeysCheck::Marks marks);
  [[nodiscard]] Micros next_tick() const;
  // Any record may bring a draft, also after the move has ended. Then work() is due [always-woken].
  [[nodiscard]] bool has_new_drafts() const { return !is_active_ && has_drafts(); }

  // Whether sweeps may make more fallbacks [traces-bounded].
  [[nodiscard]] bool has_room() const;
  // Whether the move must go on because of this slot's fallbacks.
  [[nodiscard]] bool has_fallbacks(Slot slot) const;

 private:
  enum class Verdict : uint8_t { unknown, needless, missing, arrived };
  struct Known {
    Micros ask_at = 0;
    Micros seen_at = 0;
    Epoch asked_under = 0;  // the epoch of the other slot
    Slot other_slot = 0;
    Verdict verdict = Verdict::unknown;
    bool is_old = false;  // see FallbackAudit
  };
  struct Pass {
    Slot slot = 0;
    uint8_t keyspace = engine::kFallbackDatabase;
    uint64_t position = 0;  // see engine::HashTable::scan()
  };

  [[nodiscard]] uint64_t trace_bytes() const;
  [[nodiscard]] bool has_drafts() const;
  [[nodiscard]] bool needs_passes() const;
  [[nodiscard]] uint64_t share_of_memory() const;
  void send(ConnId link, protocol::FrameType type, std::string_view payload);
  void note_verdict(const std::vector<std::string>& names, Verdict verdict);
  void continue_pass();
  [[nodiscard]] size_t visit_some(size_t traces_max);
  [[nodiscard]] bool is_still_needed(std::string_view name);
  [[nodiscard]] bool add_to_sweep(std::string_view name, std::string_view key);
  void end_pass();

  const NodeView& view_;
  Store& store_;
  Messenger& messenger_;
  KeyMover& mover_;
  TraceJudge judge_;
  uint64_t era_ = 0;
  bool is_active_ = false;  // keys are moving, or a move has left traces
  Pass pass_;
  Micros rests_until_ = 0;
  boost::unordered_flat_map<uint64_t, Known> known_;  // by the hash of the trace's name
  std::map<ConnId, protocol::TraceQuery> queries_;    // of this turn
  Sweep sweep_;                                       // of keys that have to move again
};

}  // namespace chainring::node
