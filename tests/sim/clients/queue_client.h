// A simulated worker: it adds elements to queues on different nodes, and takes them by blocking commands. Now and then
// it hangs up while it waits.
//
// Thread-safety: none.
#pragma once

#include <optional>
#include <string>

#include "tests/sim/clients/router_client.h"

namespace chainring::sim {

[[nodiscard]] std::vector<std::string> queue_keys();  // no other client uses them
inline constexpr std::string_view kMovedTo = "queue:moved";

class QueueClient final : public RouterClient {
 public:
  using RouterClient::RouterClient;

 private:
  enum class Call : uint8_t { add, take, stir, read };

  void call() override;
  void take_reply(const protocol::ReplyValue& reply) override;
  void last_call(size_t left) override;
  [[nodiscard]] size_t last_call_count() const override { return queue_keys().size(); }
  void lost() override;
  void add();
  void take();
  void note_unknown();

  std::optional<Call> what_;
  size_t added_ = 0, added_end_ = 0;  // indexes in the notebook, of add
  std::string read_;                  // of read
};

}  // namespace chainring::sim
