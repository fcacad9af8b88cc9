#include "node/member/node_readiness.h"

#include <string>

#include "base/text.h"

namespace chainring::node {
namespace {

using ReadinessState = protocol::Readiness::State;

std::string reason_of(const protocol::Readiness& verdict) {
  const auto lacks = [&] { return concat("this node lacks ", verdict.missing, " of its ", verdict.slots, " slots"); };
  switch (verdict.state) {
    case ReadinessState::outside:
      return concat("this node is not in the ring, but ", verdict.missing,
                    " slots are short of copies, and it may have held these before its restart");
    case ReadinessState::awaits_place:
      return "this node is waiting to join the ring";
    case ReadinessState::copies:
      return concat(lacks(), "; chainring status shows whether they are being copied, or what they wait for");
    case ReadinessState::copies_paused:
      return concat(lacks(), ", and copying is paused; run chainring reshard resume");
    case ReadinessState::lacks_room:
      return concat(lacks(), ", and has no memory for them; raise its maxmemory, or add nodes");
    case ReadinessState::was_absent:
      return "this node has been absent, and may have lost its slots";
    case ReadinessState::excluded:
      return "this node is excluded from its chains, because another process cannot reach it; check the network, and "
             "the address that it announces (announce-host, announce-port)";
    case ReadinessState::no_router_link:
      return "no router reaches this node; check the address that it announces (announce-host, announce-port)";
    default:
      return "the leading coordinator has not placed the slots of this node yet";
  }
}

}  // namespace

void NodeReadiness::on_verdict(const protocol::Readiness& verdict) {
  const bool was_ready = status().ok();
  verdict_ = verdict;
  switch (verdict.state) {
    case ReadinessState::outside:
      has_had_copies_ = false;
      if (was_ready) verdict_.missing = 0;
      break;
    case ReadinessState::ready:
      has_had_copies_ = true;
      break;
    case ReadinessState::undecided:
    case ReadinessState::no_router_link:
      break;
    case ReadinessState::copies:
    case ReadinessState::copies_paused:
    case ReadinessState::lacks_room:
      has_had_copies_ = has_had_copies_ && verdict.missing < verdict.slots;
      break;
    default:
      has_had_copies_ = false;
  }
}

Status NodeReadiness::status() const {
  if (has_had_copies_ || (verdict_.state == ReadinessState::outside && verdict_.missing == 0)) return {};
  return {ErrorCode::unavailable, reason_of(verdict_)};
}

}  // namespace chainring::node
