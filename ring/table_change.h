// The payload of a `table` frame. It is either a whole cluster map, or the change from the map that the receiver has.
//
// A map of a thousand members has some hundred kilobytes, and one step of a failover changes a few of its ranges. A
// change is a protocol::TableMessage that lists only the members and ranges that differ, followed by a TableChange.
//
// Thread-safety: pure functions over the caller's values.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/wire/table_messages.h"

namespace chainring::ring {

struct TableChange {
  std::vector<MemberId> removed;  // the members that the new map does not list, ascending
  uint64_t checksum = 0;          // XXH3 of the whole new map as it is encoded
  void fields(auto& a) { a(removed, checksum); }
};

// The shortest payload from which a receiver that has `base` gets `next`. `whole` is encode(next, version).
// REQUIRES: in both maps the members ascend by id, and the ranges ascend and cover all slots or are none.
[[nodiscard]] std::string encode_table_change(const protocol::TableMessage& base, const protocol::TableMessage& next,
                                              std::string_view whole, WireVersion version);

// The map that the payload gives to a receiver that has `present`. The payload may be any bytes, and the result still
// has to be checked by Table::from_message().
//
// If the payload is a change from another map, the result is `present`, so the receiver ignores it like any map that is
// not new. The leader sends the whole map when the receiver does not confirm it. Returns nullopt if the payload is
// malformed.
[[nodiscard]] std::optional<protocol::TableMessage> decode_table(std::string_view payload, WireVersion version,
                                                                 const protocol::TableMessage& present);

}  // namespace chainring::ring
