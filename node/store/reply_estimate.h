// Finds the short requests whose replies may outgrow a memory budget, because they can return a value many times. They
// have to run as long commands, which can be aborted [reply-fits]. A value is at most as large as its slot. Where that
// bound is too high, the keys of the request are looked up [long-by-keys].
//
// **[long-by-keys]** Whether a request runs as a long command depends on its own keys. The size of their slot only
// saves the lookup when the slot is small.
//
// Thread-safety: that of the database. Units: bytes.
#pragma once

#include <span>
#include <string_view>
#include "base/settings/memory_budget.h"
#include "engine/database.h"

#include "node/execution/execution.h"
#include "protocol/wire/transaction.h"

namespace chainring::node {

// The uncompressed size of the keys that the command names. A key counts as often as it is named.
[[nodiscard]] uint64_t named_bytes(const engine::Database& database, const Execution& execution);
[[nodiscard]] uint64_t named_bytes(const engine::Database& database, Slot slot,
                                   std::span<const protocol::QueuedCommand> commands);

// Whether a write can return stored data. The replies of all others take a few bytes.
[[nodiscard]] bool may_return_data(const protocol::CommandSpec& command, std::span<const std::string_view> args);
// Whether the request may change something before its reply proves too long for its room [reply-room].
[[nodiscard]] bool may_outgrow_room(const engine::Database& database, const Execution& execution);
[[nodiscard]] bool may_outgrow_room(const engine::Database& database, const protocol::Transaction& transaction,
                                    const RequestContext& requested);

// Whether the reply is certain to be short enough for a copy. REQUIRES: the command is a read, and is not long.
[[nodiscard]] bool has_short_reply(const engine::Database& database, const Execution& execution);

[[nodiscard]] bool may_reply_much(const engine::Database& database, const MemoryBudget& budget,
                                  const Execution& execution);
// It is also true for a transaction whose keys may have long elements.
[[nodiscard]] bool may_reply_much(const engine::Database& database, const MemoryBudget& budget,
                                  const protocol::Transaction& transaction, const RequestContext& requested);

}  // namespace chainring::node
