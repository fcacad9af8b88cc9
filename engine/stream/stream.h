// A stream: entries in blocks, counters, and consumer groups. Its changes are those that ops describe; what a command
// wants is decided before.
//
// Thread-safety: none. Ownership: of all its parts. Pointers to groups and consumers are good until these are removed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "engine/stream/block.h"
#include "engine/stream/groups.h"
#include "engine/stream/id_map.h"
#include "engine/stream/stream_id.h"
#include "engine/value.h"

namespace chainring::engine {

class Stream {
 public:
  // What a stream remembers of entries that were there, also when it is empty.
  struct Counters {
    StreamId last_id;  // of the entry added last; XSETID may raise it
    uint64_t entries_added = 0;
    StreamId max_deleted_id;  // the greatest id that XDEL took out

    bool operator==(const Counters&) const = default;
    void fields(auto& a) { a(last_id, entries_added, max_deleted_id); }
  };
  // A StreamBlock: its data, with the id of its first entry.
  struct Block {
    StreamId id;
    void* data = nullptr;
    [[nodiscard]] StreamBlock view() const { return {id, data}; }
  };

  Stream() = default;
  ~Stream();
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;
  [[nodiscard]] std::unique_ptr<Stream> clone() const;

  [[nodiscard]] uint64_t size() const { return size_; }          // entries
  [[nodiscard]] uint64_t pending() const;                        // of all groups
  [[nodiscard]] StreamId first_id() const { return first_id_; }  // of the first entry that is there; 0-0 for none
  [[nodiscard]] StreamId top_id() const;                         // of the last one
  [[nodiscard]] bool contains(const StreamId& id) const;
  [[nodiscard]] const IdMap<Block>& blocks() const { return blocks_; }
  // The block that has this id, if any has; end() when all ids are greater.
  [[nodiscard]] IdMap<Block>::Position block_of(const StreamId& id) const;
  [[nodiscard]] uint64_t memory_bytes() const { return sizeof(Stream) + bytes_; }

  Counters counters;

  // Adds an entry behind the others. REQUIRES: its id is greater than top_id(), and it has fields.
  void append(const EncodingLimits& limits, const StreamId& id, const EntryFields& fields);
  // The entries from `block` on are these. False when the bytes are no block.
  [[nodiscard]] bool put_block(const StreamId& block, std::string_view bytes);
  // Does nothing if the entry is not there.
  void erase(const StreamId& id);
  // Takes back erase(), unless that removed the whole block. Returns whether it did.
  bool restore(const StreamId& id);
  // Removes the entries up to this id.
  void trim(const StreamId& through);
  // Takes back append(). REQUIRES: size() > 0.
  void remove_last();

  [[nodiscard]] const std::vector<std::unique_ptr<StreamGroup>>& groups() const { return groups_; }  // by name
  [[nodiscard]] StreamGroup* group(std::string_view name) const { return find_named(groups_, name); }
  // Finds the group, or makes it.
  StreamGroup& add_group(std::string_view name);
  void remove_group(StreamGroup& group);
  // CLAIM need not look at this pending entry again, unless the stream gets it back. This is no change that needs an
  // op. REQUIRES: the stream does not contain it, it is the first() of its queue, and it was not delivered in the
  // future.
  void pass_over(StreamGroup& group, const StreamGroup::Pending& pending);
  // What group functions count the stream's memory in.
  [[nodiscard]] uint64_t& bytes() { return bytes_; }

  // Frees as much as about `elements_max` elements cost. Returns that cost, or 0 when nothing is left.
  size_t free_some(size_t elements_max);

 private:
  void add_block(const Block& block);
  void remove_block(IdMap<Block>::Position at);
  // Runs a change of a block, and counts its memory.
  template <class Change>
  void change_block(Block& block, Change&& change);
  void update_first_id();
  void note_added(const StreamId& from);

  IdMap<Block> blocks_;  // each has a live entry
  uint64_t size_ = 0;
  uint64_t bytes_ = 0;  // of all that is allocated apart from this object
  StreamId first_id_;
  StreamId passed_max_;  // the greatest id that a group has passed over
  std::vector<std::unique_ptr<StreamGroup>> groups_;
};

// Walks over the entries of a stream whose ids are in a range.
class StreamReader {
 public:
  enum class Direction { forwards, backwards };
  // Lifetime: until the stream's entries change.
  StreamReader(const Stream& stream, const StreamId& from, const StreamId& to,
               Direction direction = Direction::forwards);

  [[nodiscard]] bool next();  // false at the end
  [[nodiscard]] const StreamId& id() const { return entry_.id; }
  [[nodiscard]] uint32_t fields() const { return entry_.fields; }
  // Calls visit(name, value) for each field.
  template <class Visit>
  void each_field(Visit&& visit) {
    const Listpack::Position next = block_->each_field(entry_, visit);
    if (direction_ == Direction::backwards) return;
    next_ = next;
    knows_next_ = true;
  }

 private:
  [[nodiscard]] bool open_next_block();

  const IdMap<Stream::Block>& blocks_;
  StreamId from_;
  StreamId to_;
  Direction direction_;
  IdMap<Stream::Block>::Position at_;
  bool ended_ = false;  // no block follows
  std::optional<StreamBlock> block_;
  StreamEntry entry_;
  Listpack::Position next_ = Listpack::kEnd;
  bool knows_next_ = true;  // otherwise next_ follows from entry_
};

}  // namespace chainring::engine
