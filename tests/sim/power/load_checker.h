// Watches what nodes load from append-only logs, for the slots that clients use. It checks that
//
// - no member of the slot's chain still runs [memory-before-disk];
// - the slot has the content that it had in the memory of the log's writer, at the same sequence number [log-loading].
//
// It sees a node only between two turns. So it cannot compare a slot whose log ends within a turn.
//
// Thread-safety: none. The hosts are not owned and outlive it. Memory: it grows with each record of a watched slot.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/hosts.h"

namespace chainring::sim {

class LoadChecker {
 public:
  explicit LoadChecker(const Hosts& hosts);

  // Returns the violation, or an empty text. REQUIRES: the host is a node, and has just had a turn.
  [[nodiscard]] std::string after_turn(HostId host);

  // The watched slots that were loaded since forget_loads(), each with the earliest moment that a start has named.
  [[nodiscard]] const std::map<Slot, Millis>& loads() const { return loads_; }
  void forget_loads() { loads_.clear(); }
  [[nodiscard]] uint64_t compared() const { return compared_; }

 private:
  struct Content {
    uint64_t digest = 0;
    uint64_t rules = 0;  // a hash of the placement rules; under other rules, loading may drop keys
  };
  // One watched slot at one process.
  struct Past {
    std::map<Sequence, Content> contents;  // since the slot last came to the process
    bool is_there = false;
    TableVersion checked_for = 0;  // the id of a protocol::LogStart
  };

  [[nodiscard]] static Content content_of(const node::Node& node, Slot slot);
  [[nodiscard]] std::string check_load(const node::Node& node, size_t index, const protocol::LogSource& source);

  const Hosts& hosts_;
  std::vector<Slot> watched_;
  std::map<Incarnation, std::vector<Past>> pasts_;  // in the order of watched_
  std::map<Slot, Millis> loads_;
  uint64_t compared_ = 0;
};

}  // namespace chainring::sim
