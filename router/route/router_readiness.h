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
  // Whether the leader's last verdict is too old to go by.
  [[nodiscard]] bool lacks_leader(Micros now) const { return judged_at_ != kNever && now - judged_at_ > patience_; }
  // Whether the leader has kept saying that another router reaches more nodes.
  [[nodiscard]] bool is_outdone() const { return misses_since_ != kNever && judged_at_ - misses_since_ > patience_; }

  // What the router sees by itself. It counts only while there is no leader.
  enum class Reach { no_node, cut_off, enough };
  // It says nothing about a stop.
  [[nodiscard]] Status status(const ring::Table& table, Reach reach, Micros now) const;

 private:
  // A link to a new node may take a lease, and a relayed one another. A new leader takes less.
  static constexpr Micros kPatienceLeases = 2;

  Micros patience_ = 0;
  Micros judged_at_ = kNever;     // kNever: no verdict has come
  Micros ready_at_ = kNever;      // of the last verdict that said so
  Micros misses_since_ = kNever;  // all verdicts since then have named a missed node
  MemberId missed_ = kNoMember;   // as the last verdict says
};

}  // namespace chainring::router
