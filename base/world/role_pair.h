// A node and a router that share one process and one event loop (docs/design/router-inside.md).
//
// **[node-turns-first]** An iteration reads the sockets and the clock. It then runs the node, even without events, so
// that the node judges its lease by that clock [lease-check]. The router follows, and takes the frames of its node
// first. Each role runs once more if their link has input for it.
//
// **[router-drains-first]** A graceful stop drains the router, and then stops the node. When one role finishes by
// itself, its ports and connections close at once, and the other role stops gracefully.
//
// Metrics and the status are asked of each role.
//
// Thread-safety: none; all calls come from the event loop. Ownership: it owns both roles. The Transport is not owned
// and outlives it.
#pragma once

#include <memory>

#include "base/world/divided_transport.h"
#include "base/world/process.h"

namespace chainring {

class RolePair final : public Process {
 public:
  // The arguments are those of DividedTransport.
  RolePair(Transport& transport, Address node_address) : sides_(transport, std::move(node_address)) {}

  [[nodiscard]] DividedTransport& sides() { return sides_; }
  // REQUIRES: each role uses its side as its Transport. It is called once, before any function below.
  void set_roles(std::unique_ptr<Process> node, std::unique_ptr<Process> router);
  [[nodiscard]] Process& node() const { return *node_.process; }
  [[nodiscard]] Process& router() const { return *router_.process; }
  // As request_stop(), for a role that is in the midst of its turn.
  void stop_after_turn() { is_stopping_ = true; }
  // Drains the router, and lets the node run on until it is stopped too.
  void stop_only_router() { keeps_node_ = true; }

  [[nodiscard]] Status start(Now now) override;
  void turn(Now now, std::span<const NetEvent> events) override;
  [[nodiscard]] Micros next_wake() const override;
  [[nodiscard]] std::string_view overslept() const override;
  void request_stop(Now now) override;
  [[nodiscard]] uint64_t stop_progress() const override { return node().stop_progress() + (router_.runs ? 0 : 1); }
  [[nodiscard]] bool finished() const override { return !node_.runs && !router_.runs; }
  // These three report the node's error, or else the router's.
  [[nodiscard]] Status outcome() const override;
  [[nodiscard]] Status health(Now now) const override;
  [[nodiscard]] Status readiness(Now now) const override;

 private:
  struct Member {
    DividedTransport::Side& side;
    std::unique_ptr<Process> process = {};
    bool runs = true;
    bool was_asked_to_stop = false;

    void turn(Now now);
    void stop(Now now);
    [[nodiscard]] Micros next_wake() const { return runs ? process->next_wake() : kNever; }
  };

  void continue_stop(Now now);

  DividedTransport sides_;
  Member node_{sides_.node()};
  Member router_{sides_.router()};  // it is destroyed first, because it points to the node
  bool is_stopping_ = false;
  bool keeps_node_ = false;  // see stop_only_router()
};

}  // namespace chainring
