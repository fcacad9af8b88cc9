// Translates the ops of streams. No command can say the following, so the receiver differs in it:
//
// - Its consumers were seen and active when it ran the commands.
// - A stream that is made whole, as by RESTORE or by a RENAME to another slot, lacks the pending entries whose messages
//   were deleted. It keeps the order of its released entries only among those of one op.
// - Trimming with ACKED raises the greatest deleted id if it removes entries from the middle.
// - A group has read at most as many entries as were added, and the greatest deleted id is at most the last id.
// - Without XNACK, released entries belong to the consumer kRdbStandInPrefix, as they do in a file. Those whose
//   messages were deleted are then no longer pending.
//
// Thread-safety: none. Memory: the counters and groups of each stream that was made whole and has not been replaced,
// and the names of up to kKnownStreamsMax streams with their groups.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "engine/stream/stream.h"
#include "engine/translation/key_commands.h"

namespace chainring::engine {

// Values by database and key, which are found without a copy of the key.
using KeyName = std::pair<uint8_t, std::string_view>;
struct KeyNameOrder : std::less<> {
  bool operator()(KeyName one, KeyName other) const { return one < other; }
};
template <class T>
using ByKeyName = std::map<std::pair<uint8_t, std::string>, T, KeyNameOrder>;

class StreamCommands {
 public:
  static constexpr size_t kKnownStreamsMax = 4096;

  // Gives an absent key the stream of the op `put`, which has no entries yet.
  void begin(const Op& put, std::unique_ptr<Stream> described, Millis deadline, KeyCommands& to);
  [[nodiscard]] Status translate(const Op& op, KeyCommands& to);
  // The key, or every key, may hold something else from now on.
  void forget(KeyName key);
  void forget_all();

 private:
  // A stream whose entries come in blocks. No op tells which block is the last, so it is complete after each one.
  struct Filled {
    std::unique_ptr<Stream> described;
    Millis deadline = kNoDeadline;
    StreamId top;  // of the entries that were sent
  };

  [[nodiscard]] Status add_block(const Op& op, KeyCommands& to);
  [[nodiscard]] Status translate_group_op(const Op& op, KeyCommands& to);
  // Returns whether the group was known before.
  bool note_group(const Op& op, std::string_view group);

  ByKeyName<Filled> filled_;
  ByKeyName<std::set<std::string, std::less<>>> groups_;  // that the receiver is known to have
};

}  // namespace chainring::engine
