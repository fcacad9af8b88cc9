// Executions that may take long: suspended when their budget of a turn is used up, resumed in later turns, undone when
// their slot leaves [long-command, abort-undoes]. The slot of one that is suspended is busy.
//
// The replies of long commands grow after they have begun. If they outgrow the budget together, the one with the
// shortest reply is rolled back and runs again later [reply-fits].
//
// Pure. Thread-safety: none; one owner. What the constructor takes is not owned and outlives it.
#pragma once

#include <deque>
#include <functional>
#include <memory>

#include "node/execution/slot_set.h"
#include "node/execution/slot_statistics.h"
#include "node/store/memory_limit.h"
#include "node/store/prepared_writes.h"
#include "node/store/resumable_execution.h"

namespace chainring::node {

// A script or transaction that counts against maxmemory-transactions.
struct MemoryHolder {
  Micros since = 0;
  // Undoes it. Without an error for its client it begins again later.
  std::function<void(std::string_view error)> give_up;
};

// Whether the slot has this epoch by the table, and no other one is intended.
[[nodiscard]] inline bool is_settled(const ring::Table& table, Slot slot, Epoch epoch) {
  return table.has_ranges() && table.range(slot).epoch == epoch && table.range(slot).next_epoch == 0 &&
         !table.range(slot).chain.empty();
}

// A longer request may take long, and change much, whatever its command is.
inline constexpr size_t kShortRequestBytesMax = size_t{64} << 10;

class LongExecutions {
 public:
  LongExecutions(const ScriptKeys::Surroundings& around, Chains& chains, BusySlots& busy, SlotStatistics& statistics,
                 Committer& committer, PreparedWrites& prepared, MemoryLimit& memory)
      : around_(around),
        chains_(chains),
        busy_(busy),
        statistics_(statistics),
        committer_(committer),
        prepared_(prepared),
        memory_(memory) {}
  ~LongExecutions();

  // These execute a request that has passed all checks, and answer it now or later. They take the hashes away.
  void start(const Execution& execution, const engine::ExecContext& context, std::vector<uint64_t>& key_hashes,
             bool member_read);
  void start(const protocol::Transaction& transaction, const RequestContext& requested,
             const engine::ExecContext& context, std::vector<uint64_t>& key_hashes);
  // Goes on with what is suspended, each time a bounded part. Call it once in a turn, with a valid lease.
  void resume(Micros now);
  // Whether resume() would get on.
  [[nodiscard]] bool any_ready() const;
  // A numbered write came again, maybe by another link, while its execution is suspended: it will be answered there.
  // Returns false when it is not the one that is suspended.
  [[nodiscard]] bool attach_retry(Slot slot, Incarnation sender, uint64_t number, const Destination& to);

  // These undo what is suspended, at once: all of it, that of one slot, or what a table concerns that is to be applied.
  void abort_all();
  void abort_in(Slot slot);
  void abort_if(const std::function<bool(const ResumableExecution&)>& concerned);
  void abort_changed(const ring::Table& table, MemberId self);
  // SCRIPT KILL and FUNCTION KILL: undoes the scripts that run in these slots, and answers them by Redis' error. Those
  // that have written, too, since nothing of them stays. Returns their number.
  size_t kill_scripts(std::span<const protocol::SlotRange> slots, bool functions);

  // The slots whose executions are suspended, and who waits for them.
  [[nodiscard]] std::vector<std::pair<Slot, Destination>> suspended() const;
  // The function (FCALL) that has run for longest, of those that are suspended; nullptr for none.
  [[nodiscard]] const ResumableExecution* longest_function() const;
  // Redis' error when the slot (kNoSlot: any) is busy with a script that has run since `began_by`; else empty.
  [[nodiscard]] std::string_view busy_error(Slot slot, Micros began_by) const;
  // Whether an execution of one slot notes its change under this id at present.
  [[nodiscard]] bool is_noting(const protocol::TransactionId& id) const;
  // Whether a suspended execution in the slot has changes from before this cut.
  [[nodiscard]] bool has_changes_before(Slot slot, protocol::Cut cut) const;

  // The memory of their ops and undo logs, and whether some is being freed.
  [[nodiscard]] uint64_t bytes() const;
  [[nodiscard]] bool frees_memory() const;
  void list_holders(std::vector<MemoryHolder>& holders);
  // Whether a command that is no script is suspended. Such a command ends by itself.
  [[nodiscard]] bool has_commands() const;
  // Whether the requests and unfinished replies of these commands leave no room for more [work-needs-room].
  [[nodiscard]] bool is_full() const { return is_full_; }
  // While it is, no script or long transaction begins.
  [[nodiscard]] bool is_crowded() const { return crowded_; }
  void set_crowded(bool crowded);
  // Whether scripts and transactions that take `used` of `most` bytes leave too little for another one to begin.
  [[nodiscard]] static constexpr bool is_crowd(uint64_t used, uint64_t most) { return used > most / 4 * 3; }

 private:
  [[nodiscard]] std::unique_ptr<ResumableExecution> idle_run(std::vector<uint64_t>& key_hashes, bool member_read);
  void begin_script(ResumableExecution& run, const RequestContext& requested, uint64_t stored_bytes);
  [[nodiscard]] size_t budget_for_one() const;
  void after_slice(std::unique_ptr<ResumableExecution> run, bool ended);
  [[nodiscard]] bool wind_up(ResumableExecution& run);
  void count_buffers();
  void limit_replies();
  void end(ResumableExecution& run);
  [[nodiscard]] ResumableExecution* run_of(Slot slot) const;
  [[nodiscard]] std::unique_ptr<ResumableExecution> take_suspended(const ResumableExecution& run);
  // Undoes it: at once, or bit by bit.
  void abort(ResumableExecution& aborted);
  void stop(ResumableExecution& stopped, std::string_view error);

  const ScriptKeys::Surroundings around_;
  Chains& chains_;
  BusySlots& busy_;
  SlotStatistics& statistics_;
  Committer& committer_;
  PreparedWrites& prepared_;
  MemoryLimit& memory_;
  std::deque<std::unique_ptr<ResumableExecution>> suspended_;  // one at most for each slot; the next to go on is first
  std::vector<std::unique_ptr<ResumableExecution>> idle_runs_;
  size_t budget_ = 0;  // of this turn
  bool crowded_ = false;
  bool is_full_ = false;
};

}  // namespace chainring::node
