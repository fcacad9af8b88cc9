// A channel, pattern or prefix together with those who listen to it, and sorted sets of such names.
//
// A name and its first holder take one allocation, because most names have a single holder.
//
// Thread-safety: none. Ownership: a NameTable owns each Listened, and a NameSet only points to them.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "base/block_list.h"
#include "base/ids.h"
#include "protocol/wire/channel_messages.h"

namespace chainring::protocol {

// A client at its own process, and a process at a node.
struct Holder {
  uint64_t id;
  uint64_t value;  // its meaning is up to the owner of the NameTable
};

class Listened {
 public:
  [[nodiscard]] ChannelKind kind() const { return kind_; }
  [[nodiscard]] std::string_view name() const { return {reinterpret_cast<const char*>(this + 1), size_}; }
  // Sorted by their ids. Lifetime: until the holders change.
  [[nodiscard]] std::span<const Holder> holders() const { return {count_ > 1 ? many_ : &one_, count_}; }
  [[nodiscard]] const Holder* holder(uint64_t id) const {
    const auto at = std::ranges::lower_bound(holders(), id, {}, &Holder::id);
    return at != holders().end() && at->id == id ? &*at : nullptr;
  }

  // Notes that a message has come from that slot. `is_foreign`: the slot does not follow from the message's channel.
  void note_source(Slot slot, bool is_foreign) {
    has_several_slots_ |= last_slot_ != kSlotCount && last_slot_ != slot;
    has_foreign_slot_ |= is_foreign;
    last_slot_ = slot;
  }
  // Whether one channel may have had messages from several slots.
  [[nodiscard]] bool is_mixed() const { return has_several_slots_ && has_foreign_slot_; }
  [[nodiscard]] bool has_only_stars() const { return has_only_stars_; }  // a pattern without '?', '[' and '\'

 private:
  friend class NameTable;
  friend class PatternIndex;

  Listened(ChannelKind kind, uint32_t size) : size_(size), kind_(kind) {}

  union {
    Holder one_{};
    Holder* many_;  // its capacity is the next power of two
  };
  uint32_t count_ = 0;
  uint32_t size_;  // the name follows this object
  uint32_t index_key_ = 0;
  Slot last_slot_ = kSlotCount;
  ChannelKind kind_;
  bool has_several_slots_ : 1 = false;
  bool has_foreign_slot_ : 1 = false;
  bool has_only_stars_ : 1 = false;
};

// Sorted by name. REQUIRES: its names have one kind.
class NameSet : public BlockList<Listened*> {
 public:
  [[nodiscard]] Iterator lower_bound(std::string_view name) const {
    return partition_point([name](const Listened* one) { return one->name() < name; });
  }
  [[nodiscard]] Iterator upper_bound(std::string_view name) const {
    return partition_point([name](const Listened* one) { return one->name() <= name; });
  }
  [[nodiscard]] bool is_at(Iterator at, std::string_view name) const { return at != end() && (*at)->name() == name; }
  [[nodiscard]] Listened* find(std::string_view name) const {
    const Iterator at = lower_bound(name);
    return is_at(at, name) ? *at : nullptr;
  }
  [[nodiscard]] bool contains(std::string_view name) const { return find(name) != nullptr; }

  // Visits the names with which the text begins, the longest first. Each search shortens the text.
  void for_each_prefix_of(std::string_view text, const auto& visit) const {
    for (Iterator at = upper_bound(text); at != begin(); at = upper_bound(text)) {
      const Listened& before = **--at;
      auto common = static_cast<size_t>(std::ranges::mismatch(text, before.name()).in1 - text.begin());
      if (common == before.name().size()) {
        visit(before);
        if (common-- == 0) return;
      }
      text = text.substr(0, common);
    }
  }
};

}  // namespace chainring::protocol
