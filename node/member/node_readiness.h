// Turns the leader's verdicts into the node's answer to /readyz (docs/design/probes.md). The node, and not the leader,
// remembers that it has had its copies, so that this survives a change of leader [ready-stays].
//
// Thread-safety: none; one owner.
#pragma once

#include "base/result.h"
#include "protocol/wire/readiness_messages.h"

namespace chainring::node {

class NodeReadiness {
 public:
  void on_verdict(const protocol::Readiness& verdict);
  // It says nothing about the lease, or about a stop.
  [[nodiscard]] Status status() const;

 private:
  protocol::Readiness verdict_{protocol::Readiness::State::undecided};
  bool has_had_copies_ = false;
};

}  // namespace chainring::node
