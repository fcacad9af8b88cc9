// One try of a blocking command: it takes elements, or finds nothing, and then its client waits at the heads that were
// asked (WaitingKeys). Keys in several slots are asked one after the other, in their order, so that the first key named
// is served first.
//
// When the client has gone meanwhile, what was taken is given back [waiter-retries].
//
// Thread-safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/command/blocking.h"
#include "router/operation.h"
#include "router/waiting_keys.h"

namespace chainring::router {

class Blocking final : public Operation {
 public:
  struct Part {
    Place place = 0;
    uint16_t flags = 0;  // of protocol::RequestFlag
    std::string bytes;
    uint64_t waiter = WaitingKeys::kNone;  // only with kRequestWaits
    bool looks = false;                    // it only looks whether there is something: then the part before it is tried
  };

  // `plan`: as route() has it. REQUIRES: request.blocks.
  Blocking(Services& services, const session::ClientRequest& request, Micros deadline, const Plan& plan,
           WaitingKeys& waiting);

  void start(Micros now) override;

 private:
  void leg_ended(uint32_t leg, Ending ending, std::string_view reply, Micros now) override;
  void add_part(Place place, std::string bytes);
  void plan_parts(const session::ClientRequest& request, const Plan& plan);
  void plan_move(const session::ClientRequest& request, const Plan& plan);
  void ask(uint32_t part, Micros now);
  void finish(std::string_view reply, uint64_t served);
  [[nodiscard]] std::string give_back(std::string_view reply) const;

  WaitingKeys& waiting_;
  const protocol::CommandSpec& command_;
  protocol::BlockingCall call_;
  bool from_left_ = false;  // of lists: what is given back goes there
  std::vector<Part> parts_;
  std::vector<std::string> found_;  // by XREAD, in several parts
};

}  // namespace chainring::router
