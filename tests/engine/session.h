// Runs commands on one Database as a client would: Run({"set", "k", "v"}) returns the RESP text.
#pragma once

#include <initializer_list>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "engine/database.h"
#include "engine/ops.h"
#include "protocol/command/command.h"
#include "protocol/reply.h"

namespace chainring::engine {

inline constexpr protocol::SlotRange kAllSlots[] = {{0, kSlotCount - 1}};

class Session {
 public:
  explicit Session(uint64_t seed = 1) : random(seed) {}

  // REQUIRES: a command that the engine runs, or one that fails before it runs.
  std::string run(std::span<const std::string_view> args);
  std::string Run(std::initializer_list<std::string_view> args) {
    return run(std::span<const std::string_view>(args.begin(), args.size()));
  }
  // The words of `line`, separated by single spaces.
  std::string Line(std::string_view line);

  // What the last command did, one op in a line: "db name arg arg", by slots in order of first touch.
  [[nodiscard]] std::string op_lines() const;

  Database database{DatabaseOptions{.hash_seed = 7}};
  SeededRandom random;
  Millis now = 1'000'000'000'000;
  uint8_t db = 0;
  Audience* audience = nullptr;
  uint32_t events = 0;  // of KeyspaceEvent
  std::vector<protocol::SlotRange> slots{kAllSlots[0]};
  protocol::RespVersion version = protocol::RespVersion::resp2;
  size_t reply_bytes_max = protocol::kReplyBytesMax;
  size_t script_bytes_max = ExecContext().script_bytes_max;
  bool may_keep_results = true;
  bool members_may_compute = false;
  Pacer* pacer = nullptr;
  const char* lent = nullptr;
  std::optional<Slot> slot;
  const std::set<std::string, std::less<>>* guests = nullptr;
  Ops ops;  // of the last command
};

// The same for the ops of one slot.
[[nodiscard]] std::string op_lines(std::string_view bytes);
[[nodiscard]] std::vector<std::string_view> words(std::string_view line);

}  // namespace chainring::engine
