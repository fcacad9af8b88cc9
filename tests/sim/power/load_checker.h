// Watches what nodes load from append-only logs, for the slots that clients use. It checks that
//
// - no member of the slot's chain still runs [memory-before-disk];
// - the slot has the content that it had in the memory of the log's writer, at the same sequence number [log-loading];
// - a copy that a new process keeps from its disk has the content that other processes had at its position
//   [logged-positions], both when it is loaded and when it has caught up [own-disk-first].
//
// It sees a node only between two turns. So it cannot compare a slot whose log ends within a turn.
//
// Thread-safety: none. The hosts are not owned and outlive it. Memory: it grows with each record of a watched slot.
#pragma once

#include <map>
#include <string>
#include <tuple>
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
  // How often a watched slot with records was loaded as a kept copy, and then caught up without being copied.
  [[nodiscard]] uint64_t caught_up() const { return caught_up_; }

 private:
  struct Content {
    uint64_t digest = 0;
    uint64_t rules = 0;  // a hash of the placement rules; under other rules, loading may drop keys
  };
  // One watched slot at one process.
  struct Past {
    std::map<Sequence, Content> contents;  // since the slot last came to the process
    bool is_there = false;
    bool is_from_disk = false;     // it is a kept copy that has not caught up yet
    TableVersion checked_for = 0;  // the id of a protocol::LogStart
  };

  [[nodiscard]] static Content content_of(const node::Node& node, Slot slot);
  [[nodiscard]] std::string check_load(const node::Node& node, size_t index, const protocol::LogSource& source);
  [[nodiscard]] std::string follow_own_disk(const node::Node& node, Slot slot, Past& past, bool has_copied);

  const Hosts& hosts_;
  std::vector<Slot> watched_;
  std::map<Incarnation, std::vector<Past>> pasts_;  // in the order of watched_
  std::map<Slot, Millis> loads_;
  std::map<std::tuple<Slot, Epoch, Sequence>, Content> by_position_;  // as the first process had it there
  std::map<Incarnation, uint64_t> slots_copied_;                      // after the last turn
  uint64_t compared_ = 0;
  uint64_t caught_up_ = 0;
};

}  // namespace chainring::sim
