// A command whose keys are in several places: MGET, MSET, DEL, UNLINK, EXISTS, TOUCH. It is not atomic.
//
// Each place has a leg of its own, since slots move and fail over one by one. The writes for one node travel in one
// batch, and its reads are one request [joint-read].
//
// Thread-safety: none.
#pragma once

#include <boost/container/small_vector.hpp>

#include "router/operation/merge.h"
#include "router/operation/operation.h"

namespace chainring::router {

// Merges the replies to the legs that a derived class sends. A long reply takes several iterations.
class SplitOperation : public Operation {
 protected:
  SplitOperation(Services& services, const session::ClientRequest& request, Micros deadline, Reach reach, size_t keys,
                 bool allow_replica_reads);

  void leg_ended(uint32_t leg, Ending ending, std::string_view reply, Micros now) override;
  void time_passed(Micros /*now*/) override { continue_merge(services_.share); }
  [[nodiscard]] Micros next_attempt() const override { return merge_.complete() ? 0 : kNever; }

  const uint16_t leg_flags_;
  SplitMerge merge_;

 private:
  [[nodiscard]] uint16_t flags_of_legs(const protocol::CommandSpec& command, bool allow_replica_reads) const;
  void continue_merge(WorkShare share);
};

class Split final : public SplitOperation {
 public:
  // `request` and `plan` may be destroyed after the constructor. `allow_replica_reads`: its reads may go to any member.
  // REQUIRES: plan.kind is split, and request.command is one that splits.
  Split(Services& services, const session::ClientRequest& request, const Plan& plan, Micros deadline,
        bool allow_replica_reads);

  void start(Micros now) override;

 private:
  static constexpr size_t kUsualLegs = 32;

  // The requests of all legs, one after the other, and the place and the end of each. They are empty after start().
  std::string requests_;
  boost::container::small_vector<Place, kUsualLegs> places_;
  boost::container::small_vector<size_t, kUsualLegs> ends_;
};

}  // namespace chainring::router
