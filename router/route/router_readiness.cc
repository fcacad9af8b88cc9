#include "router/route/router_readiness.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/text.h"

namespace chainring::router {

void RouterReadiness::on_grant(const protocol::Grant& grant, Micros now) {
  using Verdict = protocol::Readiness::State;
  if (grant.readiness.state == Verdict::undecided) return;
  patience_ = kPatienceLeases * grant.lease_us;
  judged_at_ = now;
  missed_ = grant.readiness.member;
  if (grant.readiness.state == Verdict::ready) ready_at_ = now;
  misses_since_ = grant.readiness.state == Verdict::ready ? kNever : std::min(misses_since_, now);
}

Status RouterReadiness::status(const ring::Table& table, Reach reach, Micros now) const {
  const auto unready = [](std::string why) { return Status(ErrorCode::unavailable, std::move(why)); };
  if (!table.has_ranges()) return unready(kNoClusterMapYet);
  if (judged_at_ == kNever) return unready("this router has not yet told the leading coordinator about its links");
  if (lacks_leader(now)) {
    if (reach == Reach::enough) return {};
    return unready(
        reach == Reach::no_node
            ? "this router reaches neither a leading coordinator nor a node"
            : "this router is cut off: it hears no leading coordinator, and at least half of the cluster is silent");
  }
  if (ready_at_ != kNever && judged_at_ - ready_at_ <= patience_) return {};
  const protocol::TableMember* const node = table.member(missed_);
  return unready(concat("this router cannot reach ",
                        node == nullptr ? "a node" : concat("node ", node->name, " at ", node->host, ':', node->port),
                        ", which another router reaches"));
}

}  // namespace chainring::router
