// Takes memory from one node, so that it and the heads of its slots give up keys, and gives it back after a while.
//
// Thread-safety: none.
#pragma once

#include <cstdint>

#include "tests/sim/clients/router_client.h"

namespace chainring::sim {

// Plan::routers has the address of the node alone.
class MemoryClient final : public RouterClient {
 public:
  using RouterClient::RouterClient;

 private:
  void call() override;
  void take_reply(const protocol::ReplyValue& reply) override;
  void last_call(size_t /*left*/) override {}
  [[nodiscard]] size_t last_call_count() const override { return 0; }
  void lost() override { next_ = Step::ask; }

  enum class Step : uint8_t { ask, take, give_back };  // how much the node uses; most of it; all that was taken
  Step next_ = Step::ask;
  uint64_t used_ = 0;  // by the node, in bytes
};

}  // namespace chainring::sim
