// A simulated client that checks that commands on several keys are atomic [all-or-nothing]. All these clients write a
// few keys only together, by MSET, DEL, FLUSHDB and SWAPDB, in two databases of their own. Other clients may send
// FLUSHALL. So MGET, EXISTS and DEL must find all of these keys or none, unless some of them were lost with their slot.
//
// Thread-safety: none.
#pragma once

#include <string>

#include "tests/sim/clients/router_client.h"

namespace chainring::sim {

class SiblingClient final : public RouterClient {
 public:
  using RouterClient::RouterClient;

 private:
  void call() override;
  void take_reply(const protocol::ReplyValue& reply) override;
  void lost() override { has_selected_ = false; }
  void last_call(size_t /*left*/) override {}
  [[nodiscard]] size_t last_call_count() const override { return 0; }

  [[nodiscard]] Command draw();

  bool has_selected_ = false;
  std::string verb_;  // of the open call
};

}  // namespace chainring::sim
