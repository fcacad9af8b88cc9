// A simulated client that checks which commands are atomic without sharding [one-slot]. All these clients write a few
// keys only together, by MSET, DEL, FLUSHDB and SWAPDB, in two databases of their own. Other clients may send FLUSHALL.
// So MGET, EXISTS and DEL must find all of these keys or none. The client stops when the keys are spread.
//
// Thread-safety: none.
#pragma once

#include <string>

#include "tests/sim/clients/router_client.h"

namespace chainring::sim {

class UnshardedClient final : public RouterClient {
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
