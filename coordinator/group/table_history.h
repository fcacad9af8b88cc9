// The last few cluster maps, from which the leader makes the payloads of `table` frames (ring/table_change.h). Each
// payload is encoded once, however many peers get it.
//
// Pure. Thread-safety: none; one owner. Limits: kTablesMax maps, and a payload for each.
#pragma once

#include <deque>
#include <string>

#include "protocol/wire/messages.h"

namespace chainring::coordinator {

class TableHistory {
 public:
  static constexpr size_t kTablesMax = 4;

  void add(protocol::TableMessage table, WireVersion wire_version);
  [[nodiscard]] WireVersion wire_version() const {
    return wire_version_;
  }  // of the payloads  // it becomes the newest one
  [[nodiscard]] TableVersion newest() const { return tables_.empty() ? 0 : tables_.back().table.version; }
  // The payload that gives the newest map to a peer with the version `base`. It is the whole map if that version is not
  // kept. REQUIRES: a map was added. Lifetime: until the next add().
  [[nodiscard]] const std::string& payload_for(TableVersion base);

 private:
  struct Kept {
    protocol::TableMessage table;
    std::string change;  // to the newest map; empty until a peer needs it
  };

  std::deque<Kept> tables_;  // the oldest first
  WireVersion wire_version_ = 0;
  std::string whole_;  // the newest map
};

}  // namespace chainring::coordinator
