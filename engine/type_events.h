// What a type says about the keyspace events of its commands. engine/change/events.h collects and publishes them.
//
// Thread-safety: pure functions. Lifetime: the names of events are static.
#pragma once

#include <algorithm>
#include <span>
#include <string_view>

#include "base/settings/keyspace_events.h"
#include "base/text.h"
#include "engine/value.h"
#include "protocol/command/command.h"

namespace chainring::engine {

using EventArgs = std::span<const std::string_view>;

// A key that a command has changed.
struct EventCause {
  const protocol::CommandSpec& command;
  EventArgs args;
  std::string_view key;
  std::string_view op_event;  // what TypeEvents::note_op has found
};

// The events of one key, in their order. An empty name stands for no event.
struct EventNames {
  std::string_view first = {};
  std::string_view second = {};
};

struct TypeEvents {
  Stated<KeyspaceEvent> event_class;
  EventNames (&names_of)(const EventCause& cause);
  // Sees the ops of a command on one key, and may set an event that only they show. It may be nullptr.
  Stated<void (*)(protocol::CommandId id, const Op& op, std::string_view& op_event)> note_op;
  // Whether the command deletes a key only by removing its last element. Its own events then come before "del".
  // It is nullptr if no command of the type does that.
  Stated<bool (*)(const protocol::CommandSpec& command)> removes_elements;
};

[[nodiscard]] inline bool stores_no_result(const protocol::CommandSpec& command) {
  return !command.has(protocol::kStoresResult);
}

[[nodiscard]] inline bool has_word(EventArgs args, size_t from, std::string_view word) {
  return std::any_of(args.begin() + static_cast<ptrdiff_t>(std::min(from, args.size())), args.end(),
                     [word](std::string_view arg) { return equals_ignoring_case(arg, word); });
}

// Whether LMPOP or one of its kind pops at this end. The end is the last word, unless COUNT and a number follow.
[[nodiscard]] inline bool pops_at(EventArgs args, std::string_view end) {
  return equals_ignoring_case(args[args.size() - (parse_int(args.back()) ? 3 : 1)], end);
}

}  // namespace chainring::engine
