// Classifies the commands that a Redis server writes to its append-only file and sends to its replicas.
//
// Thread-safety: pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "protocol/command/command.h"

namespace chainring::transfer {

struct LoggedCommand {
  enum class Kind : uint8_t {
    left_out,     // it changes no data, like PING, PUBLISH and a duplicate XADD, or it is MULTI or EXEC
    unsupported,  // Chainring does not have it or an option of it, or it is no write; such a command is never sent
    select,
    write,
  };
  Kind kind = Kind::left_out;
  const protocol::CommandSpec* spec = nullptr;  // of `select` and `write`
  // The databases that it names: one for SELECT, MOVE and COPY with DB, and two for SWAPDB.
  std::vector<uint64_t> databases{};
};

// The stream of a Chainring has short scripts for the changes that no command makes exactly. The scripts in the files
// of an old Redis are those of its clients, and may not do the same again.
enum class Scripts : uint8_t { refused, allowed };

// Fails if the command names a database that Chainring does not have. REQUIRES: !words.empty().
[[nodiscard]] Result<LoggedCommand> classify_logged(std::span<const std::string_view> words,
                                                    Scripts scripts = Scripts::refused);

// The error for a command of the kind `unsupported`.
[[nodiscard]] Status unsupported_command(std::span<const std::string_view> words);

// The position of the key that RENAME, COPY or RESTORE overwrites, if the command is one that does.
[[nodiscard]] std::optional<size_t> replaced_key(const protocol::CommandSpec& spec,
                                                 std::span<const std::string_view> words);

// Removes the options of XADD and XTRIM that a client may not send, and that have no effect on the entries.
void remove_replica_options(const protocol::CommandSpec& spec, std::vector<std::string_view>& words);

}  // namespace chainring::transfer
