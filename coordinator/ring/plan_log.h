// Tells the operator what the leader has planned for the ring, and which slots nobody can serve. A state that lasts is
// logged when it begins or changes, and once more by each new leader.
//
// Thread-safety: none; one owner. What the constructor takes is not owned and outlives it.
#pragma once

#include "coordinator/group/environment.h"
#include "coordinator/ring/kept_book.h"
#include "coordinator/ring/loss_planner.h"
#include "coordinator/ring/mover.h"
#include "coordinator/ring/planner.h"

namespace chainring::coordinator {

class PlanLog {
 public:
  PlanLog(const Environment& env, const RingState& ring) : env_(env), ring_(ring) {}

  // REQUIRES for these three: the plan has been proposed, and is not applied yet.
  void log_plan(const Plan& plan) const;
  void log_loss(const LossPlanner::Plan& plan) const;
  void log_moves(const Mover::Plan& moves) const;

  // These two log only what is new since their last call.
  void announce_spreading(const Mover& mover);  // [spread-again]
  void log_lost_slots(const LeaseBook& leases, const KeptBook& kept);

 private:
  const Environment& env_;
  const RingState& ring_;
  bool has_announced_spreading_ = false;
  uint32_t lost_slots_ = 0;  // as last logged, like the next one
  uint32_t standing_slots_ = 0;
};

}  // namespace chainring::coordinator
