#include "ring/table_change.h"

#include <xxhash.h>

#include <algorithm>

#include "base/bytes.h"

namespace chainring::ring {
namespace {

using protocol::TableMember;
using protocol::TableRange;

uint64_t checksum_of(std::string_view whole) { return XXH3_64bits(whole.data(), whole.size()); }

// The items of `next` that `base` does not have in the same form. Both ascend by `key`.
template <class Item, class Key>
std::vector<Item> changed_items(const std::vector<Item>& base, const std::vector<Item>& next, Key Item::* key) {
  std::vector<Item> changed;
  auto old = base.begin();
  for (const Item& item : next) {
    while (old != base.end() && (*old).*key < item.*key) ++old;
    if (old == base.end() || *old != item) changed.push_back(item);
  }
  return changed;
}

std::vector<MemberId> removed_members(const std::vector<TableMember>& base, const std::vector<TableMember>& next) {
  std::vector<MemberId> removed;
  for (const TableMember& member : base) {
    if (!std::ranges::binary_search(next, member.id, {}, &TableMember::id)) removed.push_back(member.id);
  }
  return removed;
}

std::vector<TableMember> merge_members(const std::vector<TableMember>& base, const std::vector<TableMember>& changed,
                                       const std::vector<MemberId>& removed) {
  std::vector<TableMember> merged;
  merged.reserve(base.size() + changed.size());
  auto next = changed.begin();
  for (const TableMember& member : base) {
    while (next != changed.end() && next->id <= member.id) merged.push_back(*next++);
    const bool is_replaced = !merged.empty() && merged.back().id == member.id;
    if (!is_replaced && !std::binary_search(removed.begin(), removed.end(), member.id)) merged.push_back(member);
  }
  merged.insert(merged.end(), next, changed.end());
  return merged;
}

// The ranges of both maps cover all slots. So a range of `base` is either kept, or covered by changed ranges.
std::vector<TableRange> merge_ranges(const std::vector<TableRange>& base, const std::vector<TableRange>& changed) {
  std::vector<TableRange> merged;
  merged.reserve(base.size() + changed.size());
  auto next = changed.begin();
  for (const TableRange& range : base) {
    while (next != changed.end() && next->first <= range.first) merged.push_back(*next++);
    if (merged.empty() || merged.back().last < range.first) merged.push_back(range);
  }
  merged.insert(merged.end(), next, changed.end());
  return merged;
}

}  // namespace

std::string encode_table_change(const protocol::TableMessage& base, const protocol::TableMessage& next,
                                std::string_view whole, WireVersion version) {
  protocol::TableMessage changed = next;
  changed.members = changed_items(base.members, next.members, &TableMember::id);
  changed.ranges = changed_items(base.ranges, next.ranges, &TableRange::first);
  std::string payload =
      encode(changed, version) + encode(TableChange{removed_members(base.members, next.members), checksum_of(whole)});
  if (payload.size() >= whole.size()) payload = whole;
  return payload;
}

std::optional<protocol::TableMessage> decode_table(std::string_view payload, WireVersion version,
                                                   const protocol::TableMessage& present) {
  protocol::TableMessage table;
  VersionedReader reader(payload, version);
  reader(table);
  if (reader.complete()) return table;
  TableChange change;
  reader(change);
  if (!reader.complete()) return std::nullopt;
  std::ranges::sort(change.removed);
  table.members = merge_members(present.members, table.members, change.removed);
  table.ranges = merge_ranges(present.ranges, table.ranges);
  if (checksum_of(encode(table, version)) != change.checksum) return present;
  return table;
}

}  // namespace chainring::ring
