// The replies to COMMAND, and the page docs/commands.md. Both are generated from the command table.
//
// Thread-safety: pure functions over the caller's ReplyWriter.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "protocol/command/command.h"
#include "protocol/reply.h"

namespace chainring::protocol {

// Answers COMMAND and all of its subcommands, as Redis 7.2 does. One request may name at most 1024 commands.
// REQUIRES: `command` is the result of find_command(args), is COMMAND or one of its subcommands, and its arity fits.
void answer_command(const CommandSpec& command, std::span<const std::string_view> args, ReplyWriter& reply);

// Answers "CLIENT HELP", "CONFIG HELP" ... with the subcommands of the container. REQUIRES: `container` is a container.
void answer_help(const CommandSpec& container, ReplyWriter& reply);

// Answers ACL CAT: all categories, or the commands of one.
void answer_categories(std::span<const std::string_view> args, ReplyWriter& reply);

// The text of docs/commands.md.
[[nodiscard]] std::string commands_markdown();

}  // namespace chainring::protocol
