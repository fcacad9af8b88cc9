// Decides how a node that was asked to stop gets to its exit (docs/design/persistence.md). It hands over its slots
// first, and serves them until then. It has the leader seal the slots that nobody takes, and saves them. When no leader
// helps with either, it makes its final save [final-save]. With stop-within, each of these waits ends in time for the
// save [stop-in-time].
//
// The final save begins when the node has had no lease for 2 s, or for the length of a lease if that is longer. It also
// begins when the node has waited 10 s for the leader to seal its slots or to record its save.
//
// Thread-safety: none; one owner. What the constructor takes is not owned and outlives it.
#pragma once

#include "node/disk/slot_saver.h"
#include "node/disk/stop_schedule.h"
#include "peer/coordinator_link.h"

namespace chainring::node {

class Drain {
 public:
  enum class Step {
    go_on,
    final_save,  // the node has to stop serving for good, and call SlotSaver::begin_final_save()
    exit,
  };

  Drain(const NodeView& view, const Store& store, Log& log, const peer::CoordinatorLink& coordinator,
        const SlotSaver& saver)
      : view_(view), store_(store), log_(log), coordinator_(coordinator), saver_(saver) {}

  // Call it in each turn before begin(). It logs a warning, once an hour, while a save would outlast stop-within.
  void warn_of_long_save();

  void begin();
  [[nodiscard]] bool has_begun() const { return drained_by_ != kNever; }
  // Until when clients may finish their requests.
  [[nodiscard]] Micros deadline() const { return std::min(drained_by_, schedule_.exit_by); }
  // When update() may decide something else by time alone.
  [[nodiscard]] Micros next_tick() const;
  // For heartbeats.
  [[nodiscard]] bool leaves() const { return view_.now.mono >= leaves_at_ && !view_.table.message().saves; }
  [[nodiscard]] protocol::Ending ending() const {
    return !has_begun()         ? protocol::Ending::no
           : saving_until_ != 0 ? protocol::Ending::saving
                                : protocol::Ending::asked;
  }

  // Call it in each turn until it returns Step::exit. REQUIRES: has_begun().
  [[nodiscard]] Step update();

 private:
  [[nodiscard]] Micros save_takes() const;
  void update_schedule();
  [[nodiscard]] Micros handover_ends_at() const;
  [[nodiscard]] bool is_handing_over();
  [[nodiscard]] bool awaits_seal();
  [[nodiscard]] bool has_no_leader();
  [[nodiscard]] Step give_up() const;
  [[nodiscard]] bool is_in_a_chain() const;
  [[nodiscard]] bool stays(MemberId id) const;
  [[nodiscard]] bool anyone_takes_over() const;
  [[nodiscard]] bool has_keys_alone() const;

  const NodeView& view_;
  const Store& store_;
  Log& log_;
  const peer::CoordinatorLink& coordinator_;
  const SlotSaver& saver_;
  Micros warn_at_ = 0;
  Micros asked_at_ = kNever;
  StopSchedule schedule_;      // for the data that the node had at the last update()
  Micros leaves_at_ = kNever;  // when it asks others to do without it
  Micros saving_until_ = 0;    // 0: it does not wait for a seal
  TableVersion table_seen_ = 0;
  Micros drained_by_ = kNever;     // the latest time for handing over the slots
  Micros copying_until_ = 0;       // the same while copies leave; 0: none did
  Micros alone_until_ = kNever;    // how long it waits for somebody who could take them over; kNever: there is one
  Micros leader_due_by_ = kNever;  // how long it waits for a lease; kNever: it has one
  uint64_t drain_sent_ = 0;        // CopySource::bytes_sent()
};

}  // namespace chainring::node
