// A command whose keys are in several places: MGET, MSET, DEL, UNLINK, EXISTS, TOUCH. One request goes to each place.
// Not atomic.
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
  struct Part {
    Place place;
    std::string bytes;
  };
  void leg_ended(uint32_t leg, Ending ending, std::string_view reply, Micros now) override;

  [[nodiscard]] static Leg kind_of(const protocol::CommandSpec& command, bool allow_replica_reads);

  const Leg kind_;
  std::vector<Part> parts_;  // one for each leg; empty after start()
  SplitMerge merge_;
};

}  // namespace chainring::router
