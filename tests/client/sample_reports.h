// Makes the reports of a ring that changes.
#pragma once

#include <string>
#include <vector>

#include "client/ring_change.h"

namespace chainring::client::sample {

inline StatusReport::Member member(const std::string& name, NodeState state, int64_t slots, int64_t weight = 100) {
  StatusReport::Member made;
  made.name = name;
  made.state = state;
  made.slots = slots;
  made.weight = weight;
  made.lease_ms = state == NodeState::absent ? 0 : 400;
  return made;
}

inline StatusReport ring_of(const std::vector<StatusReport::Member>& members) {
  StatusReport report;
  report.copies = 3;
  report.members = members;
  return report;
}

inline ReshardReport moving(const std::string& change) {
  ReshardReport report;
  report.state = ReshardState::moving;
  report.change = change;
  return report;
}

}  // namespace chainring::client::sample
