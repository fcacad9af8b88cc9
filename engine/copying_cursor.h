// The position of a slot's copy (engine/change/copying.h). It stays valid whatever is written to the slot meanwhile.
//
// Thread-safety: a plain value.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "engine/value.h"

namespace chainring::engine {

// A longer value is sent in pieces of this size, one in each turn. So no op is much longer, and no turn takes long.
inline constexpr size_t kCopyPieceBytes = size_t{1} << 20;
// The same of elements: in a sorted set of millions the receiver takes some microseconds for each.
inline constexpr size_t kElementsPieceBytes = size_t{16} << 10;

class SentDictionaries;  // engine/compression/dictionary_exchange.h

struct CopyCursor {
  static constexpr uint8_t kEnd = 20;  // after the last keyspace

  using Key = std::pair<uint8_t, std::string>;  // database and name
  // How much of a value the copy has.
  struct Part {
    bool begun = false;  // the copy has the key
    Place place;
  };

  // Ops that the copy needs, but that have not been sent yet: either encoded ones or a long one.
  struct Queued {
    std::string ops;
    std::optional<LongOp> long_op;
    size_t staged_bytes = 0;  // of the long op's payload, so far
  };

  uint8_t db = 0;
  uint64_t position = 0;           // a position of HashTable::scan in this database
  std::map<Key, Part> parts = {};  // keys that are sent in pieces, or whose value came from a key that the copy lacked
  std::set<Key> sent_early = {};   // keys that the copy has although the walk has not passed them
  size_t piece_bytes = kCopyPieceBytes;
  // A long op is sent in pieces, and later ops wait behind it. The fields above count these ops as sent.
  std::list<Queued> queue = {};
  // Not owned, and used only during copy_out(). With nullptr, compressed values are sent plain [copied-as-stored].
  SentDictionaries* dictionaries = nullptr;
  std::bitset<kEnd> finished = {};  // the keyspaces that the walk has left; after SWAPDB, not always those below `db`

  [[nodiscard]] bool walk_has_ended() const { return db == kEnd && parts.empty(); }
  [[nodiscard]] bool at_end() const { return walk_has_ended() && queue.empty(); }
};

}  // namespace chainring::engine
