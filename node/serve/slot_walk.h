// A direct client's command that covers its slots in several parts. KEYS takes a slice in each turn: all slots at once
// could cost the node its lease [short-turns]. FLUSHALL comes back for slots with locked keys [key-isolation].
//
// Thread-safety: none; one owner.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/wire/messages.h"

namespace chainring::node {

class SlotWalk {
 public:
  explicit SlotWalk(std::vector<protocol::SlotRange> slots) : left_(std::move(slots)) {}

  // The slots that are still to be covered, ascending.
  [[nodiscard]] const std::vector<protocol::SlotRange>& left() const { return left_; }
  // What to ask for next. A slot of which some pages were walked is finished first [paged-keys].
  [[nodiscard]] std::span<const protocol::SlotRange> next() const {
    return page_ == 0 ? std::span<const protocol::SlotRange>(left_) : std::span<const protocol::SlotRange>(&begun_, 1);
  }
  [[nodiscard]] uint64_t page() const { return page_; }
  // Adds the reply for these slots. None: the slots that were left are not here any more. REQUIRES: they ascend.
  void add(std::string_view reply, std::span<const protocol::SlotRange> covered);
  // Whether the walk is over: all slots were covered, or there was an error, or the reply would be too long.
  [[nodiscard]] bool ended() const { return left_.empty() || line_.starts_with('-'); }
  // The elements of all arrays as one array; or the last reply, when that was no array. Call it once.
  [[nodiscard]] std::string reply();

 private:
  std::vector<protocol::SlotRange> left_;
  protocol::SlotRange begun_{};
  uint64_t page_ = 0;
  uint64_t count_ = 0;
  std::string elements_;
  std::string line_;
};

}  // namespace chainring::node
