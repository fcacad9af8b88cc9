// A command about the clients of the whole cluster: CLIENT LIST, KILL and UNBLOCK, SLOWLOG and ACL LOG. Every
// router executes it for its own clients. The answer of one that says nothing for kInfoWaitMax is left out: it may be
// gone, and its clients with it. On slow links, the measured round trips are added to that time. A router that has
// just started waits as long for its first link to a node.
//
// Thread-safety: none.
#pragma once

#include "router/operation/operation.h"
#include "router/peer/other_routers.h"

namespace chainring::router {

class EveryRouter final : public OtherRouters::Caller {
 public:
  // REQUIRES: request.command->has(protocol::kAllRouters).
  EveryRouter(Services& services, const session::ClientRequest& request, Micros deadline, OtherRouters& others);
  ~EveryRouter() override { others_.forget(call_); }

  void start(Micros now) override;
  void asked(size_t routers) override;
  void replied(std::string_view reply) override;

 private:
  void try_again(Micros now) override;
  void time_passed(Micros now) override;
  [[nodiscard]] Micros next_attempt() const override { return give_up_at_; }
  [[nodiscard]] bool is_settled_here(std::span<const std::string_view> args) const;
  void ask(Micros now);
  void finish();

  OtherRouters& others_;
  const protocol::CommandId command_;
  const std::vector<std::string> args_;
  std::vector<std::string> replies_;  // this router's first
  size_t expected_ = SIZE_MAX;        // replies, once it is known how many
  bool asked_again_ = false;
  uint64_t call_ = 0;  // 0: no node is linked
  Micros asked_at_ = 0;
  Micros give_up_at_ = kNever;
};

// The replies of all routers to one command as the reply that its client gets. `args`: the command. REQUIRES: there is
// one at least.
[[nodiscard]] std::string merge_routers(protocol::CommandId command, std::span<const std::string> args,
                                        std::span<const std::string> replies, protocol::RespVersion resp);

}  // namespace chainring::router
