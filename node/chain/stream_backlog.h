// The recent records of this member's slots, sorted by their cuts, for the stream to followers (docs/design/stream.md).
//
// Every member keeps them, because any of them may be the head when a router asks [resume-by-cut]. Only what clients
// can see of a record is kept. At the limit, the oldest cut goes first. The records of a slot stay when it leaves.
//
// Pure. Thread-safety: none; one owner. Units: bytes.
#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "protocol/wire/chain_messages.h"
#include "protocol/wire/stream_messages.h"
#include "ring/table.h"

namespace chainring::node {

class StreamBacklog {
 public:
  using Cut = protocol::Cut;

  // While it lives, the records that this node makes carry out a transaction of that date.
  class Dated {
   public:
    Dated(StreamBacklog& stream, const protocol::TransactionDate& date) : stream_(stream) { stream.date_ = date; }
    ~Dated() { stream_.date_ = {}; }
    Dated(const Dated&) = delete;
    Dated& operator=(const Dated&) = delete;

   private:
    StreamBacklog& stream_;
  };

  // ---- what the node knows. Call these before any further record.
  void note_cut(Cut number) { number_ = number; }
  void note_table(const ring::Table& table);  // it is not owned, and outlives this
  void allow_dates() { has_dates_ = true; }   // the cluster has kGrowthVersion

  [[nodiscard]] bool is_on() const { return is_on_; }
  // No slot counts as whole yet. REQUIRES: dates are allowed, and there are a table and a cut number.
  void turn_on();
  void turn_off();
  void set_bytes_max(size_t bytes);
  [[nodiscard]] size_t bytes() const { return bytes_; }

  // ---- records
  // The date of a transaction that is decided now.
  [[nodiscard]] protocol::TransactionDate date_now(bool only_moves) const;
  // The encoded stamp of the head's next record, or nothing if it needs none. Lifetime: until the next call.
  // REQUIRES for both: is_on().
  [[nodiscard]] std::string_view make_stamp(Slot slot, std::string_view ops, bool names_no_key);
  // REQUIRES: the ops have been applied.
  void add(const protocol::RecordHead& head, std::string_view stamp, std::string_view ops);

  // ---- slots
  // From now on this member gets each record of the slot. It may lack earlier ones.
  void begin(Slot slot);
  void end(Slot slot);  // it may miss records from now on
  [[nodiscard]] bool has_begun(Slot slot) const { return slots_[slot].is_current; }
  // Whether a learner of the slot has enough cuts to become its head.
  [[nodiscard]] bool may_join(Slot slot) const;
  // All records of the slot with lower numbers are here and committed [stream-by-cuts]. REQUIRES: is_on().
  void close(Slot slot, Cut below) { slots_[slot].closed_below = below; }
  // Whether this member has, or will get, all records of the slot in that cut.
  [[nodiscard]] bool keeps(Slot slot, Cut cut) const { return is_on_ && std::max(first_, slots_[slot].since) <= cut; }
  [[nodiscard]] Cut closed_below(Slot slot) const { return slots_[slot].closed_below; }  // REQUIRES: is_on()

  // ---- reading
  // These fill the reply. The first one leaves out `stream` and `lacking`. The second one keeps its entries in `out`.
  void describe(Cut cut, protocol::StreamReply& reply) const;
  void read(const protocol::StreamRequest& request, std::string& out, protocol::StreamReply& reply) const;

 private:
  struct SlotCuts {
    Cut since = protocol::kNoCut;
    Cut closed_below = 0;
    bool is_current = false;
  };
  struct Segment {
    std::map<protocol::Stage, std::vector<std::string>> blocks;  // each has whole entries
    boost::unordered_flat_map<Slot, uint32_t> flushes;
    Millis latest_time = 0;
    size_t bytes = 0;
  };

  void add_entry(Cut cut, const protocol::RecordHead& head, uint64_t step, const protocol::StreamEntry& entry);
  void drop_oldest_cuts();

  bool is_on_ = false;
  bool has_dates_ = false;
  Cut number_ = 0;
  const ring::Table* table_ = nullptr;
  Cut table_came_in_ = 0;  // the cut in which the latest cluster map was applied
  protocol::TransactionDate date_;
  std::string stamp_;
  std::vector<SlotCuts> slots_;  // empty while it is off
  std::map<Cut, Segment> segments_;
  Cut first_ = 0;  // earlier cuts have been dropped
  size_t bytes_ = 0;
  size_t bytes_max_ = 0;
};

}  // namespace chainring::node
