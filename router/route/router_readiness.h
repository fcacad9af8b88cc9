// Turns the leader's verdicts into the router's answer to /readyz [ready-router].
//
// Thread-safety: none; one owner. All times are monotonic.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "protocol/wire/messages.h"
#include "ring/table.h"

namespace chainring::router {

// The answer of /readyz and of /healthz while the cluster map has no slots.
inline constexpr char kNoClusterMapYet[] =
    "this router has no cluster map yet: no leading coordinator has answered, or nodes are missing";

class RouterReadiness {
 public:
  void on_grant(const protocol::Grant& grant, Micros now);
  // It says nothing about a stop.
  [[nodiscard]] Status status(const ring::Table& table, bool reaches_a_node, Micros now) const;

 private:
  // A link to a new node may take a lease, and a relayed one another. A new leader takes less.
  static constexpr Micros kPatienceLeases = 2;

  Micros patience_ = 0;
  Micros judged_at_ = kNever;    // kNever: no verdict has come
  Micros ready_at_ = kNever;     // of the last verdict that said so
  MemberId missed_ = kNoMember;  // as the last verdict says
};

}  // namespace chainring::router
