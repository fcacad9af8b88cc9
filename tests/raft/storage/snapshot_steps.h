// The steps by which a Replica gives a snapshot to its LogStore, done at once on the caller's thread.
//
// Thread-safety: none.
#pragma once

#include "raft/storage/log_store.h"

namespace chainring::raft::testing {

inline Status delete_needless_files(LogStore& log, Disk& disk) {
  const LogStore::Work work = log.take_deletions();
  return work ? work(disk) : Status();
}

// A snapshot of the server's own state.
inline Status save_snapshot(LogStore& log, Disk& disk, const Snapshot& snapshot) {
  ImmediateDisk at_once(disk);
  const auto writer = log.begin_snapshot(at_once, snapshot);
  writer->append(snapshot.data);
  writer->finish();
  if (writer->idle() && !writer->status().ok()) return writer->status();
  log.adopt_snapshot(writer->written());
  return delete_needless_files(log, disk);
}

// A snapshot from the leader.
inline Status install_snapshot(LogStore& log, Disk& disk, const Snapshot& snapshot) {
  log.put(snapshot);
  if (Status status = log.sync(); !status) return status;
  return delete_needless_files(log, disk);
}

}  // namespace chainring::raft::testing
