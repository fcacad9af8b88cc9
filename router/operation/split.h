// A command whose keys are in several places: MGET, MSET, DEL, UNLINK, EXISTS, TOUCH. It is not atomic.
//
// Each place has a leg of its own, since slots move and fail over one by one. The writes for one node travel in one
// batch, and its reads are one request [joint-read].
//
// Thread-safety: none.
#pragma once

#include "router/operation/merge.h"
#include "router/operation/operation.h"

namespace chainring::router {

class Split final : public Operation {
 public:
  // `request` and `plan` may be destroyed after the constructor. `allow_replica_reads`: its reads may go to any member.
  // REQUIRES: plan.kind is split, and request.command is one that splits.
  Split(Services& services, const session::ClientRequest& request, const Plan& plan, Micros deadline,
        bool allow_replica_reads);

  void start(Micros now) override;

 private:
  static constexpr size_t kUsualLegs = 32;

  void leg_ended(uint32_t leg, Ending ending, std::string_view reply, Micros now) override;

  [[nodiscard]] static Leg kind_of(const protocol::CommandSpec& command, bool allow_replica_reads);

  const Leg kind_;
  // The requests of all legs, one after the other, and the place and the end of each. They are empty after start().
  std::string requests_;
  boost::container::small_vector<Place, kUsualLegs> places_;
  boost::container::small_vector<size_t, kUsualLegs> ends_;
  SplitMerge merge_;
};

}  // namespace chainring::router
