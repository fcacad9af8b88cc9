// What tables and heartbeats say of data that is kept over a stop (docs/design/persistence.md).
//
// Thread-safety: plain values.
#pragma once

#include <algorithm>
#include <set>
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

// A member has synced a complete copy of all its slots of a sealed epoch, or has given that up.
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

// Slots that can be loaded from a log.
struct CopyRun {
  static constexpr Millis kToTheEnd = INT64_MAX;
  Slot first = 0;
  Slot last = 0;
  Millis until = kToTheEnd;  // the time of keys at which the slots left the node, or at which the log has a gap
  void fields(auto& a) { a(first, last, until); }
  friend bool operator==(const CopyRun&, const CopyRun&) = default;
};

// A copy of slots on a node's disk: an append-only log, or the files of a save. Only a surveyed log has marks, a length
// and `slots`.
struct DiskCopy {
  Incarnation writer = 0;           // or the id of the seal for which it was saved
  uint64_t length = 0;              // as LogReport::synced
  Cut last_mark = 0;                // the highest cut for which it has all records
  Millis marked_at = 0;             // the time of keys of that mark
  Millis ends_at = 0;               // the time of keys of its last entry
  bool is_closed = false;           // its writer applied no record after its end
  std::vector<CopyRun> slots = {};  // ascending
  std::string trouble = {};         // where it is damaged, or why a slot could not be loaded from it
  Cut lowest_cut = 0;               // see kCutWindow
  bool is_log = true;
  std::vector<LearnedRun> complete = {};  // the sealed slots that were loaded from it with all their writes; ascending
  void fields(auto& a) {
    a(writer, length, last_mark, marked_at, ends_at, is_closed, slots, trouble, lowest_cut, is_log, complete);
  }
  friend bool operator==(const DiskCopy&, const DiskCopy&) = default;

  // Returns nullptr when the log does not have the slot.
  [[nodiscard]] const CopyRun* run_of(Slot slot) const {
    const auto run = std::ranges::lower_bound(slots, slot, {}, &CopyRun::last);
    return run == slots.end() || run->first > slot ? nullptr : &*run;
  }
};

// The log whose last mark is the cut, or nullptr when all logs are read to their ends [one-cut].
[[nodiscard]] const DiskCopy* log_that_ends_first(const std::set<const DiskCopy*>& logs);

inline constexpr size_t kReportedCopiesMax = 64;
// A start goes on without a disk that has not answered for so long, if other disks have the slots [stalled-disk].
inline constexpr Micros kDiskStallsAfter = 5 * kMicrosPerSecond;

// The receiver exits as on SIGTERM, so that its service manager starts it again [restart-in-order].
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
  bool lacks_room = false;  // [disk-budget]
  Ending ending = Ending::no;
  bool loading = false;     // it loads complete copies, or has not looked for them yet
  uint32_t slots_done = 0;  // of the saving or loading under way
  uint32_t slots_total = 0;
  Millis left_ms = 0;  // at the same pace
  std::vector<Saved> saved = {};
  std::vector<DiskCopy> copies = {};  // until it is registered, while slots are sealed, and when the leader asks
  std::string trouble = {};           // why it has no complete copy of a sealed slot
  std::vector<Epoch> searched = {};   // the seals for which it has loaded all complete copies
  bool has_surveyed = false;          // all its logs
  TableVersion loaded_for = 0;        // the LogStart for which it has loaded all that it could
  bool is_stalled = false;            // see kDiskStallsAfter
  std::vector<KeptMap> maps = {};     // one for each cluster; only until it is registered
  // The node loads its old log to catch up from it, so it asks for no slot yet [own-disk-first].
  bool reloads = false;
  void fields(auto& a) {
    a(saves, lacks_room, ending, loading, slots_done, slots_total, left_ms, saved, copies, trouble, searched);
    a(has_surveyed, loaded_for, is_stalled, maps, reloads);
  }
  friend bool operator==(const DiskReport&, const DiskReport&) = default;
};

}  // namespace chainring::protocol
