// SCRIPT LOAD, FUNCTION DELETE and the like. The coordinators' leader answers them, and all nodes heed them. So none of
// the client's other requests is under way with one: EVALSHA behind SCRIPT LOAD finds the script [client-order,
// shared-scripts].
//
// Thread-safety: none. The EvalTexts are not owned and outlive it.
#pragma once

#include "protocol/command/command.h"
#include "router/operation/operation.h"
#include "router/script/eval_texts.h"

namespace chainring::router {

class ScriptsCommand final : public Operation {
 public:
  // REQUIRES: the command has kManagesScripts and Routing::coordinator.
  ScriptsCommand(Services& services, const session::ClientRequest& request, Micros deadline, EvalTexts& texts)
      : Operation(services, request, deadline),
        texts_(texts),
        bytes_(request.bytes),
        writes_(protocol::may_write(*request.command)),
        flushes_(request.command->id == protocol::CommandId::script_flush) {
    if (request.command->id == protocol::CommandId::script_exists) {
      asked_.assign(request.args.begin() + 2, request.args.end());
    }
  }

  void start(Micros now) override { submit_leg(0, kRingPlace, writes_ ? Leg::write : Leg::read, bytes_, now); }

 private:
  void leg_ended(uint32_t, Ending, std::string_view reply, Micros) override {
    if (flushes_) texts_.clear();
    if (asked_.empty() || !reply.starts_with('*')) return answer(reply);
    // The leader knows the scripts that were loaded. Those that EVAL told are known here.
    std::string all(reply);
    size_t digit = all.find('\n') + 2;  // "*2\r\n:0\r\n:1\r\n"
    for (const std::string& sha1 : asked_) {
      if (digit < all.size() && texts_.text_of(sha1) != nullptr) all[digit] = '1';
      digit += 4;
    }
    answer(all);
  }

  EvalTexts& texts_;
  const std::string bytes_;
  const bool writes_;
  const bool flushes_;
  std::vector<std::string> asked_;  // by SCRIPT EXISTS
};

}  // namespace chainring::router
