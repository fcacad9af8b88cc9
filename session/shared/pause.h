// CLIENT PAUSE: its arguments, and which commands it holds back.
//
// Thread-safety: pure functions.
#pragma once

#include <limits>
#include <span>
#include <string_view>

#include "base/result.h"
#include "base/text.h"
#include "base/time.h"
#include "protocol/command/command.h"

namespace chainring::session {

struct PauseRequest {
  Millis length = 0;
  bool all = true;  // false: only writes wait
};

// `args`: of CLIENT PAUSE. An error is the text for the client.
[[nodiscard]] inline Result<PauseRequest> parse_pause(std::span<const std::string_view> args) {
  const auto refused = [](std::string_view why) { return Status(ErrorCode::invalid_argument, std::string(why)); };
  PauseRequest asked;
  if (args.size() > 3) asked.all = equals_ignoring_case(args[3], "all");
  if (args.size() > 4 || (args.size() == 4 && !asked.all && !equals_ignoring_case(args[3], "write"))) {
    return refused("ERR CLIENT PAUSE mode must be WRITE or ALL");
  }
  constexpr int64_t kLengthMaxMs = std::numeric_limits<Micros>::max() / kMicrosPerMilli / 4;
  const auto length = parse_int(args[2]);
  if (!length || *length > kLengthMaxMs) return refused("ERR timeout is not an integer or out of range");
  if (*length < 0) return refused("ERR timeout is negative");
  asked.length = *length;
  return asked;
}

// Whether the command waits during CLIENT PAUSE WRITE, unless it is a script that has declared that it only reads.
// PFCOUNT may store its result in the key. SCRIPT LOAD and SCRIPT FLUSH change no key.
[[nodiscard]] inline bool waits_for_pause(const protocol::CommandSpec& command) {
  const bool on_keys = command.routing != protocol::Routing::coordinator;
  return command.has(protocol::kWrite) || (protocol::may_write(command) && on_keys) ||
         command.id == protocol::CommandId::pfcount;
}

}  // namespace chainring::session
