#include "engine/list/quicklist.h"

#include <algorithm>
#include <utility>

#include "engine/allocated_bytes.h"

namespace chainring::engine {
namespace {

constexpr size_t kGroupBlocksMax = 512;
constexpr size_t kAroundTextBytesMax = 10;  // of an element in a listpack

// Of items with `size` elements together, the one with the element at `index`. The index becomes that in the item.
template <class Item>
size_t find_item(const std::vector<Item>& items, uint64_t size, uint64_t& index) {
  if (index < size / 2) {
    size_t item = 0;
    for (; index >= items[item].size; ++item) index -= items[item].size;
    return item;
  }
  uint64_t to_end = size - index;
  size_t item = items.size() - 1;
  for (; to_end > items[item].size; --item) to_end -= items[item].size;
  index = items[item].size - to_end;
  return item;
}

template <class Items>
auto iterator_at(Items& items, size_t index) {
  return items.begin() + static_cast<ptrdiff_t>(index);
}

}  // namespace

Quicklist::Quicklist(void* listpack) {
  const Listpack pack(listpack);
  const uint32_t size = pack.size();
  if (size == 0) {
    Listpack::free(listpack);
    return;
  }
  add_block({}, {listpack, size});
  size_ = size;
  block_bytes_ = pack.memory_bytes();
}

Quicklist::Quicklist(const Quicklist& other)
    : groups_(other.groups_), size_(other.size_), blocks_(other.blocks_), block_bytes_(other.block_bytes_) {
  for (Group& group : groups_) {
    for (Block& block : group.blocks) block.data = block.pack().copy();
  }
}

Quicklist::~Quicklist() { free_some(SIZE_MAX); }

uint64_t Quicklist::memory_bytes() const {
  return allocated_bytes(sizeof *this) + groups_.size() * sizeof(Group) + blocks_ * sizeof(Block) + block_bytes_;
}

Quicklist::Location Quicklist::find(uint64_t index) const {
  Location found;
  found.group = find_item(groups_, size_, index);
  const Group& group = groups_[found.group];
  found.block = find_item(group.blocks, group.size, index);
  found.offset = static_cast<uint32_t>(index);
  found.at = group.blocks[found.block].pack().at(found.offset);
  return found;
}

bool Quicklist::enter_next(Location& where) const {
  if (where.block + 1 < groups_[where.group].blocks.size()) {
    ++where.block;
  } else if (where.group + 1 < groups_.size()) {
    ++where.group;
    where.block = 0;
  } else {
    return false;
  }
  where.offset = 0;
  where.at = block_at(where).pack().first();
  return true;
}

bool Quicklist::enter_previous(Location& where) const {
  if (where.block > 0) {
    --where.block;
  } else if (where.group > 0) {
    --where.group;
    where.block = groups_[where.group].blocks.size() - 1;
  } else {
    return false;
  }
  where.offset = block_at(where).size - 1;
  where.at = block_at(where).pack().last();
  return true;
}

Quicklist::Location Quicklist::place_for(uint64_t index) const {
  if (index < size_) return find(index);
  if (groups_.empty()) return {};
  const std::vector<Block>& last = groups_.back().blocks;
  return {groups_.size() - 1, last.size() - 1, last.back().size, Listpack::kEnd};
}

bool Quicklist::has_room(const Location& where, std::string_view text, const BlockLimit& limit) const {
  const Block& block = block_at(where);
  const size_t bytes = block.pack().total_bytes();
  return limit.allows(bytes + text.size() + kAroundTextBytesMax, block.size + size_t{1}) ||
         limit.allows(bytes + Listpack::element_bytes(text), block.size + size_t{1});
}

Quicklist::Location Quicklist::add_block(Location before, Block block) {
  if (groups_.empty()) groups_.emplace_back();
  const size_t in_group = groups_[before.group].blocks.size();
  if (in_group >= kGroupBlocksMax) {
    // Groups are full when a list grows at its ends.
    const size_t kept = before.block == 0 || before.block == in_group ? before.block : in_group / 2;
    Group& full = groups_[before.group];
    Group rest;
    rest.blocks.assign(iterator_at(full.blocks, kept), full.blocks.end());
    full.blocks.resize(kept);
    for (const Block& moved : rest.blocks) rest.size += moved.size;
    full.size -= rest.size;
    groups_.insert(iterator_at(groups_, before.group + 1), std::move(rest));
    if (kept > 0 && before.block >= kept) {
      ++before.group;
      before.block -= kept;
    }
  }
  Group& group = groups_[before.group];
  group.blocks.insert(iterator_at(group.blocks, before.block), block);
  group.size += block.size;
  ++blocks_;
  return {before.group, before.block, 0, Listpack::kEnd};
}

Quicklist::Location Quicklist::split(const Location& before) {
  Block& block = writable(before);
  const uint32_t moved = block.size - before.offset;
  Listpack pack = block.pack();
  block_bytes_ -= pack.memory_bytes();
  const Block rest{pack.split(before.at, moved), moved};
  block = {pack.data(), before.offset};
  block_bytes_ += pack.memory_bytes() + rest.pack().memory_bytes();
  groups_[before.group].size -= moved;
  Location behind = add_block({before.group, before.block + 1}, rest);
  static_cast<void>(enter_previous(behind));
  return {behind.group, behind.block, before.offset, Listpack::kEnd};
}

Quicklist::Location Quicklist::make_room(Location before, std::string_view text, const BlockLimit& limit) {
  if (!groups_.empty()) {
    if (before.offset > 0 && before.at != Listpack::kEnd) {
      before = split(before);
      if (has_room(before, text, limit)) return before;
    }
    Location neighbour = before;
    if (before.at != Listpack::kEnd) {
      if (enter_previous(neighbour) && has_room(neighbour, text, limit)) {
        return {neighbour.group, neighbour.block, neighbour.offset + 1, Listpack::kEnd};
      }
    } else {
      if (enter_next(neighbour) && has_room(neighbour, text, limit)) return neighbour;
      ++before.block;
    }
  }
  const Block empty{Listpack::make(), 0};
  block_bytes_ += empty.pack().memory_bytes();
  return add_block(before, empty);
}

Quicklist::Location Quicklist::insert(Location before, std::string_view text, const BlockLimit& limit) {
  if (groups_.empty() || !has_room(before, text, limit)) before = make_room(before, text, limit);
  Block& block = writable(before);
  Listpack pack = block.pack();
  block_bytes_ -= pack.memory_bytes();
  const Listpack::Position at = pack.insert_or_share(before.at, text);
  block_bytes_ += pack.memory_bytes();
  block = {pack.data(), block.size + 1};
  ++groups_[before.group].size;
  ++size_;
  return {before.group, before.block, before.offset + 1, pack.next(at)};
}

Quicklist::Location Quicklist::fill(Location before, ListTexts& texts, const BlockLimit& limit) {
  std::string_view text;
  if (!ListTexts(texts).next(text)) return before;  // most pushes have one element
  Block& block = writable(before);
  Listpack pack = block.pack();
  const size_t room = limit.bytes - std::min<size_t>(limit.bytes, pack.total_bytes());
  Listpack::Batch batch;
  for (ListTexts rest = texts;
       size_t{block.size} + batch.size() < limit.elements && rest.next(text) && batch.add(text, room);)
    texts = rest;
  if (batch.size() == 0) return before;
  block_bytes_ -= pack.memory_bytes();
  const Listpack::Position after = pack.insert(before.at, batch);
  block_bytes_ += pack.memory_bytes();
  block = {pack.data(), block.size + batch.size()};
  groups_[before.group].size += batch.size();
  size_ += batch.size();
  return {before.group, before.block, before.offset + batch.size(), after};
}

void Quicklist::insert(uint64_t index, ListTexts texts, const BlockLimit& limit) {
  Location before = place_for(index);
  for (std::string_view text; texts.next(text);) before = fill(insert(before, text, limit), texts, limit);
}

void Quicklist::assign(uint64_t index, std::string_view text, const BlockLimit& limit) {
  const Location where = find(index);
  Block& block = writable(where);
  Listpack pack = block.pack();
  const Listpack::Position next = pack.next(where.at);
  const size_t old_bytes = (next == Listpack::kEnd ? pack.total_bytes() - 1 : next) - where.at;
  const bool stays_alone = block.size == 1 && !is_long_text(text.size());
  if (stays_alone || limit.allows(pack.total_bytes() - old_bytes + Listpack::element_bytes(text), block.size)) {
    block_bytes_ -= pack.memory_bytes();
    pack.replace(where.at, text);
    block_bytes_ += pack.memory_bytes();
    block.data = pack.data();
    return;
  }
  remove(where, 1);
  insert(place_for(index), text, limit);
}

uint64_t Quicklist::remove_blocks(const Location& from, uint64_t count) {
  Group& group = groups_[from.group];
  uint64_t removed = 0;
  size_t end = from.block;
  for (; end < group.blocks.size() && removed + group.blocks[end].size <= count; ++end) {
    const Block& block = group.blocks[end];
    removed += block.size;
    block_bytes_ -= block.pack().memory_bytes();
    Listpack::free(block.data);
  }
  blocks_ -= end - from.block;
  group.blocks.erase(iterator_at(group.blocks, from.block), iterator_at(group.blocks, end));
  group.size -= removed;
  return removed;
}

Quicklist::Location Quicklist::remove(Location from, uint64_t count) {
  size_ -= count;
  for (;;) {
    Block& block = writable(from);
    if (from.offset == 0 && block.size <= count) {
      count -= remove_blocks(from, count);
    } else {
      const auto here = static_cast<uint32_t>(std::min<uint64_t>(count, block.size - from.offset));
      Listpack pack = block.pack();
      block_bytes_ -= pack.memory_bytes();
      from.at = pack.erase(from.at, here);
      block_bytes_ += pack.memory_bytes();
      block = {pack.data(), block.size - here};
      groups_[from.group].size -= here;
      count -= here;
      if (count == 0) return from;
      ++from.block;
    }
    if (groups_[from.group].blocks.empty()) {
      groups_.erase(iterator_at(groups_, from.group));
    } else if (from.block == groups_[from.group].blocks.size()) {
      ++from.group;
      from.block = 0;
    }
    if (count == 0) return {};
    from.offset = 0;
    from.at = block_at(from).pack().first();
  }
}

// Ranges that are near to each other are reached by steps, so that many small ones take no longer than one pass.
void Quicklist::remove(ListRanges ranges, const BlockLimit& limit) {
  Location where;
  uint64_t last = 0;
  for (ListRanges::Range range; ranges.next(range); last = range.index) {
    if (where.at != Listpack::kEnd && where.offset + range.gap < block_at(where).size) {
      const Listpack pack = block_at(where).pack();
      for (uint64_t i = 0; i < range.gap; ++i) where.at = pack.next(where.at);
      where.offset += static_cast<uint32_t>(range.gap);
    } else {
      tidy(last, limit);
      where = find(range.index);
    }
    where = remove(where, range.count);
  }
  tidy(last, limit);
}

void Quicklist::join_with_next(Group& group, size_t block, const BlockLimit& limit) {
  if (block + 1 >= group.blocks.size()) return;
  Block& first = group.blocks[block];
  const Block second = group.blocks[block + 1];
  Listpack pack = first.pack();
  if (!limit.allows(pack.total_bytes() + second.pack().total_bytes(), size_t{first.size} + second.size)) return;
  block_bytes_ -= pack.memory_bytes() + second.pack().memory_bytes();
  pack.join(second.pack());
  Listpack::free(second.data);
  block_bytes_ += pack.memory_bytes();
  first = {pack.data(), first.size + second.size};
  group.blocks.erase(iterator_at(group.blocks, block + 1));
  --blocks_;
}

// The ends are left alone: a queue's first block becomes smaller and goes, and its last one grows.
void Quicklist::tidy(uint64_t index, const BlockLimit& limit) {
  if (index == 0 || index >= size_) return;
  const Location where = find(index);
  Group& group = groups_[where.group];
  join_with_next(group, where.block, limit.half());
  if (where.block > 0) join_with_next(group, where.block - 1, limit.half());
  if (where.group + 1 == groups_.size()) return;
  Group& next = groups_[where.group + 1];
  if (group.blocks.size() + next.blocks.size() > kGroupBlocksMax / 2) return;
  group.blocks.insert(group.blocks.end(), next.blocks.begin(), next.blocks.end());
  group.size += next.size;
  groups_.erase(iterator_at(groups_, where.group + 1));
}

void* Quicklist::take_single_block(const BlockLimit& limit) {
  if (blocks_ != 1) return nullptr;
  const Block block = groups_.front().blocks.front();
  if (!limit.allows(block.pack().total_bytes(), block.size)) return nullptr;
  groups_.clear();
  size_ = blocks_ = block_bytes_ = 0;
  return block.data;
}

size_t Quicklist::free_some(size_t elements_max) {
  size_t freed = 0;
  while (freed < elements_max && !groups_.empty()) {
    Group& group = groups_.back();
    const Block block = group.blocks.back();
    block_bytes_ -= block.pack().memory_bytes();
    Listpack::free(block.data);
    group.blocks.pop_back();
    --blocks_;
    size_ -= block.size;
    group.size -= block.size;
    freed += std::min(block.size, Listpack::kFreedLikeElements);
    if (group.blocks.empty()) groups_.pop_back();
  }
  return freed;
}

}  // namespace chainring::engine
