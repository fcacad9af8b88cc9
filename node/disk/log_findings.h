// What decisions need to know about a log that was surveyed (node/disk/log_survey.h).
//
// **[logged-positions]** A log states the epoch in which each record was made, and the position of each copy. So a slot
// that is loaded from it has its true position, wherever the loading stops. A slot has no position if it comes from RDB
// files or a log of format 1, or if the loader has dropped keys. Such a slot can only start a chain. It then takes the
// sealed epoch for its position, which the node logs only after the activation.
//
// Thread-safety: a plain value.
#pragma once

#include <bitset>
#include <optional>

#include "protocol/wire/stop_messages.h"

namespace chainring::node {

struct LogFindings {
  // Whether the log has every record that its writer has applied to the slot, which has this seal [complete-copy].
  [[nodiscard]] bool is_complete(Slot slot, uint64_t seal) const {
    return (report.is_closed || std::ranges::count(seals, seal) != 0) && unbroken[slot];
  }

  protocol::DiskCopy report;
  std::set<Incarnation> ancestors;      // the writers of the logs that it refers to [log-inherits]
  std::vector<uint64_t> seals;          // for which it stands in for a save
  std::bitset<kSlotCount> unbroken;     // the slots that can be loaded up to its end
  std::bitset<kSlotCount> continuable;  // those that a new process should load, to catch up [own-disk-first]
  std::optional<std::string> rules;     // the encoded placement rules at its end
};

}  // namespace chainring::node
