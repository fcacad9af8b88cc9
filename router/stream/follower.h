// What a router knows of one server that follows it. Its Feed, the sink of its snapshot and the router's list share it.
// The list keeps it for a while after its link has broken, so that a Redis can continue [resume-by-cut].
//
// Thread-safety: none.
#pragma once

#include <algorithm>
#include <deque>
#include <memory>
#include <optional>
#include <string>

#include "protocol/wire/stream_messages.h"
#include "router/export/spool.h"
#include "session/clients.h"

namespace chainring::router {

// Which cut a follower has reached at which offset. Offsets count the bytes after the snapshot, as Redis does.
class StreamOffsets {
 public:
  void begin(protocol::Cut cut) { places_ = {{0, cut}}; }
  // Bytes that stand before all others, but become known later.
  void add_in_front(uint64_t bytes) { front_ += bytes; }
  void add(uint64_t bytes) { end_ += bytes; }
  // The bytes so far end outside a transaction, and have all records below this cut.
  void mark(protocol::Cut cut) { places_.push_back({end_, cut}); }

  void acknowledge_offset(uint64_t offset) {
    while (places_.size() > 1 && front_ + places_[1].offset <= offset) places_.pop_front();
  }
  void acknowledge_cut(protocol::Cut cut) {
    while (places_.size() > 1 && places_[1].cut <= cut) places_.pop_front();
  }
  // Forgets all after this offset. Returns false, and changes nothing, if no mark is there.
  [[nodiscard]] bool rewind(uint64_t offset) {
    const auto at = std::ranges::find(places_, offset - front_, &Place::offset);
    if (at == places_.end()) return false;
    end_ = at->offset;
    places_ = {Place(*at)};
    return true;
  }

  [[nodiscard]] bool has_begun() const { return !places_.empty(); }
  // REQUIRES for these: has_begun().
  [[nodiscard]] protocol::Cut acknowledged_cut() const { return places_.front().cut; }
  [[nodiscard]] uint64_t acknowledged_offset() const { return front_ + places_.front().offset; }

 private:
  struct Place {
    uint64_t offset = 0;  // without front_
    protocol::Cut cut = 0;
  };

  std::deque<Place> places_;  // from the acknowledged one on
  uint64_t front_ = 0;
  uint64_t end_ = 0;
};

struct Follower {
  session::ClientId client = 0;
  std::string address = {};
  bool speaks_cuts = false;  // its offsets in PSYNC and REPLCONF ACK are cut numbers
  std::string stream = {};   // see protocol::stream_id()
  std::string name = {};     // the id that it names in PSYNC
  StreamOffsets offsets = {};
  Status end = {};                // why its feed has ended, or has to
  protocol::Cut missing_cut = 0;  // its feed has found that no stream can have this one

  // Only while it gets a snapshot.
  bool has_got_bytes = false;
  bool has_got_snapshot = false;
  std::unique_ptr<Spool> deadlines = nullptr;  // the commands that give the snapshot's hash fields their deadlines

  bool has_loaded = false;  // the snapshot, so the commands may follow
  Micros heard_at = 0;
  Millis lag_ms = 0;
};

}  // namespace chainring::router
