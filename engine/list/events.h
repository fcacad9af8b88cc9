// The keyspace events of lists. Thread-safety: pure functions.
#pragma once

#include "engine/type_events.h"

namespace chainring::engine {

[[nodiscard]] bool moves_list_element(protocol::CommandId id);
// The event of the list that gets the element. REQUIRES: moves_list_element(id).
[[nodiscard]] std::string_view push_event(protocol::CommandId id, EventArgs args);

}  // namespace chainring::engine
