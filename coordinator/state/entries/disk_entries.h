// The log entries that record a graceful shutdown, the data on the nodes' disks, and a start from that data.
// coordinator/state/entries.h describes their encoding.
//
// Thread-safety: plain values.
#pragma once

#include <cstdint>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "coordinator/locks/deduplication_table.h"
#include "coordinator/state/entries.h"
#include "coordinator/state/entries/ring_entries.h"
#include "protocol/wire/messages.h"

namespace chainring::coordinator {

// An operator stops the whole cluster in order [orderly-stop].
struct ShutdownEntry {
  static constexpr EntryType kType = EntryType::shutdown;
  void fields(auto&) {}
};

// A stop that keeps the data.
struct StopEntry {
  static constexpr EntryType kType = EntryType::stop;
  bool by_command = false;
  void fields(auto& a) { a(by_command); }
};

// Activates an epoch, and intends the same chains again at once, so that nothing is served [sealed-epoch].
struct SealEntry {
  static constexpr EntryType kType = EntryType::seal;
  Epoch epoch = 0;
  uint32_t random = 0;
  Millis time = 0;  // of keys
  void fields(auto& a) { a(epoch, random, time); }
};

struct SavedEntry {
  static constexpr EntryType kType = EntryType::saved;
  std::vector<protocol::Saved> saved;
  void fields(auto& a) { a(saved); }
};

// A member has left a log of its slots, which a later process with its name has found [log-noted-first].
struct LogNote {
  MemberId member = kNoMember;
  Millis ends_at = 0;  // the time of keys up to which the log has the slots
  void fields(auto& a) { a(member, ends_at); }
};
struct LogsFoundEntry {
  static constexpr EntryType kType = EntryType::logs_found;
  std::vector<LogNote> logs;
  void fields(auto& a) { a(logs); }
};

// Seals all slots whose members are gone and have left a log. It needs no barrier [crash-seal].
struct CrashSealEntry {
  static constexpr EntryType kType = EntryType::crash_seal;
  uint32_t random = 0;
  Millis time = 0;  // of keys
  void fields(auto& a) { a(random, time); }
};

// A member's append-only log has changed its state [log-behind]. It changes nothing unless it is newer than the note.
struct LogStateEntry {
  static constexpr EntryType kType = EntryType::log_state;
  protocol::LogStatus status;
  uint64_t synced = 0;  // see protocol::LogReport
  void fields(auto& a) { a(status, synced); }
};

// How much of the append-only logs is synced [log-lengths].
struct LogLength {
  MemberId member = kNoMember;
  uint64_t synced = 0;
  void fields(auto& a) { a(member, synced); }
};
struct LogLengthsEntry {
  static constexpr EntryType kType = EntryType::log_lengths;
  std::vector<LogLength> lengths;
  void fields(auto& a) { a(lengths); }
};

// The leader's choice of the append-only logs from which sealed slots are loaded [logs-together].
struct LogStartEntry {
  static constexpr EntryType kType = EntryType::log_start;
  protocol::LogStart start;     // its id is assigned when the entry is applied
  TableVersion planned_on = 0;  // as an intention's
  Millis time = 0;              // of keys [loss-recorded]
  void fields(auto& a) {
    a(start, planned_on);
    if (a.version() >= kGroupsVersion) a(time);
  }
};

// An operator lets slots that stand still start from any append-only log of this cluster [serve-older].
struct ServeOlderEntry {
  static constexpr EntryType kType = EntryType::serve_older;
  std::vector<MemberId> members;  // of the chains of these slots; each of them is gone, or is in `gone`
  std::vector<MemberId> gone;     // members without a lease whose nodes are not waited for, and never serve again
  RequestTag tag = {};
  void fields(auto& a) { a(members, gone, tag); }
};

// An operator lets lost slots go on from the copies that former members have kept [serve-older]. The conditions are
// those for serving them empty. Each run has the member that has kept its slots.
struct ServeKeptEntry : ServeEmptyEntry {
  static constexpr EntryType kType = EntryType::serve_kept;
  uint32_t random = 0;  // these two as in SealEntry
  Millis time = 0;
  void fields(auto& a) {
    ServeEmptyEntry::fields(a);
    a(random, time);
  }
};

// The recorded orderly stop is over: nodes went on, or were started again [orderly-stop].
struct StopLapsedEntry {
  static constexpr EntryType kType = EntryType::stop_lapsed;
  void fields(auto&) {}
};

}  // namespace chainring::coordinator
