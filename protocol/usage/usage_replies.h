// Makes the replies to RING TOP and HOTKEYS from the reports of any number of nodes.
//
// Thread-safety: pure functions.
#pragma once

#include <span>

#include "base/result.h"
#include "protocol/command/command.h"
#include "protocol/reply.h"
#include "protocol/wire/usage_messages.h"

namespace chainring::protocol {

// A report lists so many names for each count. A key whose reads are spread over its copies has to be in all reports.
inline constexpr size_t kReportedNames = 2 * size_t{HotKeysOptions::kCountMax};

// START, STOP, GET and RESET.
[[nodiscard]] inline bool tracks_hot_keys(CommandId id) {
  return id == CommandId::hotkeys_start || id == CommandId::hotkeys_stop || id == CommandId::hotkeys_get ||
         id == CommandId::hotkeys_reset;
}

// `args` are all words of HOTKEYS START. The message of an error is the reply of Redis.
[[nodiscard]] Result<HotKeysOptions> parse_hot_keys_start(std::span<const std::string_view> args);
// REQUIRES: tracks_hot_keys(id).
void answer_hot_keys(CommandId id, std::span<const std::string_view> args, std::span<const HotKeysReport> reports,
                     ReplyWriter& reply);

[[nodiscard]] TopReport sum_of_reports(std::span<const TopReport> reports);

// The bytes of a report name no version, because `chainring top` knows none. Each release can read those of the other.
[[nodiscard]] std::string encode_top(const TopReport& report);
[[nodiscard]] std::optional<TopReport> decode_top(std::string_view bytes);  // nullopt: malformed

}  // namespace chainring::protocol
