// How a command becomes steps. One whose keys are in one slot is one step. For the others, the command's row names a
// plan (protocol::kApartEach and its like). Each plan first finds all errors, and then changes: no command is half
// done.
//
// **[scan-pages-grow]** Each SCAN of a script takes a round trip, and COUNT is only a hint. So after the first 32 calls
// of a loop, the leader raises a small COUNT by 32 with each call, up to 1,000. The cursor 0, an error or a reply of
// more than 256 KiB resets it. Each page is read when the script asks for it, so it shows all earlier writes of the
// script.
//
// Pure. Thread-safety: none. All runs on the attempt's fiber.
#pragma once

#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "node/transaction/attempt.h"
#include "protocol/command/command.h"

namespace chainring::node {

// Why a transaction runs. All but the first are the node's own, and do not run their command as a client's does.
enum class Purpose : uint8_t {
  request,
  sweep,         // it moves the keys of its command, which a walk has found
  fetch,         // the same for one large key that requests wait for
  shared_fetch,  // the same for any such keys, but it leaves those that are large or in use
  peek,          // its command reads a key in the previous slot [reads-pass-copies]
  short_peek,    // the same, but a reply of more than kShortPeekBytesMax is replaced by kPeekTooLong
};

inline constexpr uint16_t kShortPeekBytesMax = 8 << 10;
inline constexpr std::string_view kPeekTooLong = "-TOOLONG\r\n";

// What a few plans read besides the replies of their steps. Nothing is owned.
struct PlanInputs {
  const ring::Table& table;    // KEYS and SCAN: which keys are locks
  Random& random;              // RANDOMKEY
  engine::Audience& audience;  // RENAME and COPY: who listens to keyspace events
  session::Clients& sessions;  // INFO
};

// A command of an attempt. Nothing is owned.
struct PlannedCommand {
  using Step = protocol::Step;
  struct Key {
    std::string_view name;
    size_t position;  // among the arguments
    Slot slot;
  };

  const PlanInputs& inputs;
  Attempt& attempt;
  const protocol::CommandSpec& spec;
  std::span<const std::string_view> args;
  uint8_t db;
  protocol::RespVersion resp;
  bool needs_memory;               // it fails where memory is full
  bool in_script = false;          // so its reply is needed at once, unless it is ignored
  bool locks_found = false;        // KEYS and its like lock what they name
  bool is_ignored = false;         // by its script [run-ahead]
  uint64_t* scan_calls = nullptr;  // of its script since the last cursor 0; SCAN updates it [scan-pages-grow]
  std::vector<Key> keys = {};      // start_command() finds them

  [[nodiscard]] Step step(Step::Kind kind, Slot slot, std::vector<std::string_view> with) const {
    Step made{kind, slot, db, std::move(with), resp, needs_memory ? Step::OnFull::refuses : Step::OnFull::goes_on};
    made.in_script = in_script;
    return made;
  }
  // With the command's own arguments.
  [[nodiscard]] Step step(Step::Kind kind, Slot slot) const { return step(kind, slot, {args.begin(), args.end()}); }
  // The engine's error. REQUIRES: the arguments are wrong, whatever the keys hold.
  [[nodiscard]] std::string syntax_error() const;
};

// Waits for a command's reply. Call it once, on the same fiber. It may outlive the command's arguments.
using DeferredReply = std::function<std::string()>;
[[nodiscard]] DeferredReply known_reply(Attempt& attempt, std::string reply);

// Sends the command's steps. Most are not waited for, so that those of many commands travel together.
[[nodiscard]] DeferredReply start_command(PlannedCommand command);

// Values that travel (travelling_values.cc): RENAME and COPY; commands that need the values of several slots.
[[nodiscard]] std::string move_value(const PlannedCommand& command);
[[nodiscard]] std::string run_with_guests(const PlannedCommand& command);
// Moves the keys that the attempt has located out of their previous slots [key-moves-once].
void fetch_keys(const PlannedCommand& command, Purpose purpose = Purpose::request);
// REQUIRES: the command reads the one key args[1].
[[nodiscard]] std::string read_in_previous_slot(const PlannedCommand& command, Purpose purpose);
// The databases that a FLUSHDB or SWAPDB leaves alone. There are none for any other command.
[[nodiscard]] DatabaseSet spared_databases(const protocol::QueuedCommand& command);
// KEYS, SCAN, DBSIZE, RANDOMKEY, INFO, FLUSHDB, FLUSHALL and SWAPDB (whole_keyspace.cc).
[[nodiscard]] std::string run_on_keyspace(const PlannedCommand& command);

// What a step has replied in binary form. Lifetime of views: the reply's.
template <class Reply>
[[nodiscard]] Reply decode_reply(Attempt& attempt, std::string_view reply) {
  std::optional<Reply> decoded = decode<Reply>(reply);
  if (!decoded) attempt.give_up({protocol::Vote::Verdict::refused, "ERR a peer sent a malformed reply"});
  return *std::move(decoded);
}

}  // namespace chainring::node
