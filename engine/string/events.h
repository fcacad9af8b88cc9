// The keyspace events of strings. Thread-safety: pure functions.
#pragma once

#include "engine/type_events.h"

namespace chainring::engine {

extern const TypeEvents kStringEvents;

[[nodiscard]] bool sets_many_strings(protocol::CommandId id);
// Whether the command gives its key a deadline, or takes it away. Others only keep it.
[[nodiscard]] bool changes_deadline(const protocol::CommandSpec& command, EventArgs args);

}  // namespace chainring::engine
