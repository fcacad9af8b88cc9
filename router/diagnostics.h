// What operators see of a router: metrics, INFO with the nodes' figures, slow requests for SLOWLOG, and EXPLAIN.
//
// Thread-safety: none. What the constructor gets is not owned and outlives it.
#pragma once

#include "router/operation/node_info.h"

namespace chainring::router {

class Diagnostics {
 public:
  Diagnostics(session::Clients& clients, Links& links, Dispatcher& dispatcher, const ring::Table& table,
              Operations& operations, const Settings& settings)
      : clients_(clients),
        links_(links),
        dispatcher_(dispatcher),
        table_(table),
        operations_(operations),
        settings_(settings) {}

  void metrics(MetricsWriter& out) const;
  [[nodiscard]] Status health(Now now) const;
  // The request has taken long, including its waits. It gets an entry in SLOWLOG only if all commands do, because the
  // nodes report what has run long [slow-is-execution].
  void note_slow(const Outstanding& request);
  // Answers EXPLAIN of a key at that place. `any_member`: reads may go to any member of its chain.
  void explain(const session::ClientRequest& request, Place place, bool any_member);
  // The operation that answers HOTKEYS or RING TOP KEYS.
  [[nodiscard]] std::unique_ptr<Operation> usage(const session::ClientRequest& request, Micros deadline);
  // The operation that answers a command with kAllNodes. The session writes the reply, and asks the next two for it.
  [[nodiscard]] std::unique_ptr<Operation> node_info(const session::ClientRequest& request, Micros deadline);
  void info(std::string_view section, session::InfoWriter& out) const;
  [[nodiscard]] int64_t memory_limit() const;

 private:
  session::Clients& clients_;
  Links& links_;
  Dispatcher& dispatcher_;
  const ring::Table& table_;
  Operations& operations_;
  const Settings& settings_;
  NodeFigures figures_;                               // in use only while INFO is written
  std::pair<session::ClientId, uint64_t> last_slow_;  // client and position of the operation that was logged last
};

}  // namespace chainring::router
