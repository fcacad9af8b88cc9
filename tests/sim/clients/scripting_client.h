// A simulated client that pipelines scripts and commands on two keys of its own. Now and then a script uses another
// slot, or has a long reply. A pipeline without an error must get the replies of one Redis [one-line, replies-kept].
//
// Thread-safety: none.
#pragma once

#include <array>
#include <deque>

#include "tests/sim/clients/router_client.h"

namespace chainring::sim {

class ScriptingClient final : public RouterClient {
 public:
  using RouterClient::RouterClient;

 private:
  void call() override;
  void take_skipped(const protocol::ReplyValue& reply) override;
  void take_reply(const protocol::ReplyValue& reply) override;
  void last_call(size_t /*left*/) override {}
  [[nodiscard]] size_t last_call_count() const override { return 0; }
  void lost() override { has_failed_ = true; }

  void add_step(size_t which);
  void expect(const Command& command, std::string reply);

  std::array<std::string, 2> keys_, values_;
  std::deque<std::string> expected_;
  std::string mismatch_;
  bool has_failed_ = true;  // a write may still be in flight, so the next pipeline takes new keys
};

}  // namespace chainring::sim
