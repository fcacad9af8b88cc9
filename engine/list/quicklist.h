// A long list: listpacks one behind the other, here called blocks. An element that is longer than a block has one of
// its own.
//
// Blocks stand in groups, and each group and block knows its number of elements. An element is found by adding up these
// numbers from the nearer end: 100,000,000 short elements are 150,000 blocks in 300 groups, which takes some hundred
// additions. A block that is added or removed moves only the others of its group.
//
// Thread-safety: none. Ownership: of the blocks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "engine/list/list_ops.h"
#include "engine/packed/listpack.h"

namespace chainring::engine {

class Quicklist {
 public:
  // What a block holds at most, unless it is a single element.
  struct BlockLimit {
    size_t bytes;
    size_t elements;
    [[nodiscard]] bool allows(size_t bytes_together, size_t elements_together) const {
      return bytes_together <= bytes && elements_together <= elements;
    }
    [[nodiscard]] BlockLimit half() const { return {bytes / 2, elements / 2}; }
  };
  struct Block {
    void* data;  // of a listpack
    uint32_t size;
    [[nodiscard]] Listpack pack() const { return Listpack(data); }
  };
  // Where an element is. Good until the list changes.
  struct Location {
    size_t group = 0;
    size_t block = 0;
    uint32_t offset = 0;                     // elements before it in its block
    Listpack::Position at = Listpack::kEnd;  // kEnd: behind the last element of the block
  };

  // Takes the listpack, which becomes the first block; an empty one is freed.
  explicit Quicklist(void* listpack);
  ~Quicklist();
  Quicklist(const Quicklist& other);
  Quicklist& operator=(const Quicklist&) = delete;

  [[nodiscard]] uint64_t size() const { return size_; }
  [[nodiscard]] uint64_t memory_bytes() const;

  // REQUIRES: index < size().
  [[nodiscard]] Location find(uint64_t index) const;
  [[nodiscard]] const Block& block_at(const Location& where) const { return groups_[where.group].blocks[where.block]; }
  // Moves to the first element of the next block, or to the last one of the previous block. Returns false when there is
  // none.
  [[nodiscard]] bool enter_next(Location& where) const;
  [[nodiscard]] bool enter_previous(Location& where) const;

  // The texts come to stand before the element at the index. REQUIRES: index <= size(), the texts are well-formed.
  void insert(uint64_t index, ListTexts texts, const BlockLimit& limit);
  // REQUIRES: the ranges are well-formed, and in the list.
  void remove(ListRanges ranges, const BlockLimit& limit);
  // REQUIRES: index < size().
  void assign(uint64_t index, std::string_view text, const BlockLimit& limit);

  // The listpack, when there is a single one and the limit allows it; else nullptr. The list is empty afterwards.
  [[nodiscard]] void* take_single_block(const BlockLimit& limit);
  // Frees blocks from the end on, until that has cost as much as about `elements_max` elements. Returns that cost.
  size_t free_some(size_t elements_max);

 private:
  struct Group {
    std::vector<Block> blocks;
    uint64_t size = 0;
  };

  [[nodiscard]] Block& writable(const Location& where) { return groups_[where.group].blocks[where.block]; }
  // Where an element has to be inserted to get this index.
  [[nodiscard]] Location place_for(uint64_t index) const;
  // Returns the place behind the new element.
  Location insert(Location before, std::string_view text, const BlockLimit& limit);
  // Takes from `texts` those that fit into the block of the place. Returns the place after them.
  Location fill(Location before, ListTexts& texts, const BlockLimit& limit);
  [[nodiscard]] bool has_room(const Location& where, std::string_view text, const BlockLimit& limit) const;
  // Another place between the same elements, where the text has room.
  [[nodiscard]] Location make_room(Location before, std::string_view text, const BlockLimit& limit);
  // Ends the block before the place, and begins another one there.
  [[nodiscard]] Location split(const Location& before);
  // Adds a block before that of the place. Returns its place.
  Location add_block(Location before, Block block);
  // Returns the place of the element behind the removed ones, or with kEnd when that is in another block.
  Location remove(Location from, uint64_t count);
  // Removes whole blocks of the group, of up to `count` elements. Returns the number of elements.
  uint64_t remove_blocks(const Location& from, uint64_t count);
  // Joins the block with its neighbours when these are nearly empty.
  void tidy(uint64_t index, const BlockLimit& limit);
  void join_with_next(Group& group, size_t block, const BlockLimit& limit);

  std::vector<Group> groups_;  // none is empty, and no block is
  uint64_t size_ = 0;
  uint64_t blocks_ = 0;
  uint64_t block_bytes_ = 0;
};

}  // namespace chainring::engine
