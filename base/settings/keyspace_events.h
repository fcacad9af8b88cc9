// The classes of keyspace events, as notify-keyspace-events names them: one letter each.
//
// Thread-safety: pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace chainring {

enum KeyspaceEvent : uint32_t {
  kGenericEvent = 1u << 0,      // g
  kStringEvent = 1u << 1,       // $
  kListEvent = 1u << 2,         // l
  kSetEvent = 1u << 3,          // s
  kHashEvent = 1u << 4,         // h
  kZsetEvent = 1u << 5,         // z
  kExpiredEvent = 1u << 6,      // x
  kEvictedEvent = 1u << 7,      // e
  kStreamEvent = 1u << 8,       // t
  kModuleEvent = 1u << 9,       // d
  kNewKeyEvent = 1u << 10,      // n; there are none
  kKeyspaceChannel = 1u << 11,  // K: "__keyspace@<db>__:<key>" gets the event's name
  kKeyeventChannel = 1u << 12,  // E: "__keyevent@<db>__:<event>" gets the key
  kMissEvent = 1u << 13,        // m; there are none
};

// nullopt when a letter stands for no class.
[[nodiscard]] std::optional<uint32_t> parse_keyspace_events(std::string_view letters);
[[nodiscard]] std::string keyspace_events_text(uint32_t events);  // as Redis writes it

}  // namespace chainring
