// Offers reads to the node in this router's process, which answers at once or declines [local-read, local-order].
//
// **[local-order]** The router offers no read while its client has an unanswered request in one of the slots, or an
// unanswered joint read. A transaction is offered only when all earlier requests of its client are answered. A slot is
// left out while its gate is closed, or it has a write with an unknown outcome.
//
// Limits: those of protocol/wire/joint_read.h.
// Thread-safety: none. What the constructor gets is not owned and outlives it. It need not be constructed yet.
#pragma once

#include <optional>

#include "router/route/links.h"
#include "session/client/connections.h"
#include "session/clients.h"
#include "session/sender/dispatcher.h"
#include "session/sender/local_node.h"

namespace chainring::router {

class LocalReads {
 public:
  LocalReads(session::Clients& clients, const Links& links, session::Dispatcher& dispatcher, const ring::Table& table,
             Placing placing)
      : clients_(clients), links_(links), dispatcher_(dispatcher), table_(table), placing_(placing) {}

  // `node` is nullptr for a router that has a process of its own.
  void start(session::LocalNode* node, Incarnation router) {
    node_ = node;
    incarnation_ = router;
  }
  [[nodiscard]] bool has_node() const { return node_ != nullptr; }
  // Call it at the end of each turn, and when the router has applied another map.
  void end_reads() {
    if (std::exchange(is_open_, std::nullopt).value_or(false)) node_->end_reads();
  }

  // Call it at the end of each turn. It tells the node about the traffic of the router's clients.
  void report_traffic() {
    if (node_ == nullptr) return;
    const auto& counters = clients_.connections().counters();
    const uint64_t bytes = counters.net_input_bytes + counters.net_output_bytes;
    const uint64_t before = std::exchange(reported_bytes_, bytes);
    if (bytes > before) node_->add_router_traffic(bytes - before);  // CONFIG RESETSTAT lowers the counters
  }

  // The rest REQUIRES has_node(). This loads the keys of the reads among the placed requests.
  void look_ahead(std::span<session::ParsedRequest> requests);
  // See session::Backend::reads_after_commit().
  [[nodiscard]] bool is_worth_waiting(session::ClientId client, Slot slot);
  // These return whether the client has its reply. REQUIRES: no earlier request waits in the client's line.
  [[nodiscard]] bool try_read(const session::ClientRequest& request);
  [[nodiscard]] bool try_read(const session::ClientTransaction& transaction);

 private:
  using Args = std::span<const std::string_view>;

  [[nodiscard]] bool is_open();
  [[nodiscard]] bool admits(const auto& request, size_t bytes);
  [[nodiscard]] bool try_several_keys(const session::ClientRequest& request);
  [[nodiscard]] bool add_command(const protocol::CommandSpec& command, Args args, uint8_t db);
  [[nodiscard]] bool keeps_order(std::span<session::ReadKey> keys, session::ClientId client, bool alone);
  [[nodiscard]] bool answer(const auto& request, session::LocalRead read, Args logged);
  void complete_apart(session::Ticket ticket, std::string& out, size_t begin);

  session::Clients& clients_;
  const Links& links_;
  session::Dispatcher& dispatcher_;
  const ring::Table& table_;
  const Placing placing_;
  session::LocalNode* node_ = nullptr;
  Incarnation incarnation_ = 0;
  std::optional<bool> is_open_;  // as the node has said in this turn
  uint64_t reported_bytes_ = 0;
  // Scratch memory.
  std::vector<session::ReadCommand> commands_;
  std::vector<session::ReadKey> keys_;
  std::vector<size_t> positions_;
  std::string reply_;
  protocol::LentStrings lent_;
};

}  // namespace chainring::router
