// What tables and heartbeats say of data that is kept over a stop (docs/design/stop-and-start.md).
//
// Thread-safety: plain values.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "protocol/wire/log_messages.h"

namespace chainring::protocol {

// Slots of which a node outside their chain has a complete copy.
struct LearnedRun {
  Slot first = 0;
  Slot last = 0;
  Epoch epoch = 0;  // of the chain that the copy is from
  void fields(auto& a) { a(first, last, epoch); }
  friend bool operator==(const LearnedRun&, const LearnedRun&) = default;
};

// A member has synced the files of all its slots of a sealed epoch, or has given that up.
struct Saved {
  MemberId member = kNoMember;
  Epoch epoch = 0;
  uint64_t keys = 0;  // of the slots that it heads
  uint64_t bytes = 0;
  std::string trouble = {};  // empty: all is saved
  void fields(auto& a) { a(member, epoch, keys, bytes, trouble); }
  friend bool operator==(const Saved&, const Saved&) = default;
};

// An epoch under which nothing is served, so that each of its slots has one content for good [sealed-epoch].
struct Seal {
  Epoch epoch = 0;
  Epoch held = 0;  // the next epoch, which its members have promised, and which is never activated
  // Its upper half is that of the cluster's id. The rest is random: coordinators that were put back from a backup
  // would use the epoch again.
  uint64_t id = 0;
  Millis time = 0;  // of keys
  std::vector<Saved> saved = {};
  void fields(auto& a) { a(epoch, held, id, time, saved); }
  [[nodiscard]] const Saved* outcome_of(MemberId member) const {
    const auto at = std::ranges::find(saved, member, &Saved::member);
    return at == saved.end() ? nullptr : &*at;
  }
  [[nodiscard]] bool is_saved_by(MemberId member) const {
    return outcome_of(member) != nullptr && outcome_of(member)->trouble.empty();
  }
};

// A log that a node has found in its directory. A log is what one process has written about its own slots without a
// seal: the files of its final save [final-save].
struct FoundLog {
  Incarnation writer = 0;
  Millis ends_at = 0;  // the time of keys up to which it has the slots
  void fields(auto& a) { a(writer, ends_at); }
  friend bool operator==(const FoundLog&, const FoundLog&) = default;
};
inline constexpr size_t kFoundLogsMax = 64;  // in one report, the latest first

// All slots are saved. The receiver exits as on SIGTERM, so that its service manager starts it again
// [restart-in-order].
struct RestartOrder {
  template <class A>
  void fields(A&) {}
};

// How far a node is on its way to the end of its process.
enum class Ending : uint8_t {
  no,
  asked,   // it was asked to end
  saving,  // nobody takes the slots that it still has, so it wants them sealed
};

// A part of each heartbeat.
struct DiskReport {
  bool saves = false;       // the node has a directory, and save-on-stop
  bool lacks_room = false;  // its disk has less than its data takes in memory
  Ending ending = Ending::no;
  bool loading = false;     // it reads files, or has not looked for them yet
  uint32_t slots_done = 0;  // of the saving or loading under way
  uint32_t slots_total = 0;
  Millis left_ms = 0;  // at the same pace
  std::vector<Saved> saved = {};
  std::vector<LearnedRun> loaded = {};  // ascending
  std::string trouble = {};             // why it could not load something
  std::vector<FoundLog> logs = {};      // of earlier processes with its name; only until it is registered
  std::vector<Epoch> searched = {};     // the seals for which it has loaded all that it could
  OldLogsReport old_logs = {};
  void fields(auto& a) {
    a(saves, lacks_room, ending, loading, slots_done, slots_total, left_ms, saved, loaded, trouble, logs, searched);
    a(old_logs);
  }
  friend bool operator==(const DiskReport&, const DiskReport&) = default;
};

}  // namespace chainring::protocol
