// The steps by which a Replica gives a snapshot to its WriteAheadLog, done at once on the caller's thread.
//
// Thread-safety: none.
#pragma once

#include "raft/storage/snapshot_writer.h"
#include "raft/storage/write_ahead_log.h"

namespace chainring::raft::testing {

inline Status delete_needless_files(WriteAheadLog& log, Disk& disk) {
  const WriteAheadLog::Work work = log.take_deletions();
  return work ? work(disk) : Status();
}

// A snapshot of the server's own state.
inline Status save_snapshot(WriteAheadLog& log, Disk& disk, const Snapshot& snapshot) {
  ImmediateDisk at_once(disk);
  SnapshotWriter writer(at_once, snapshot, kSnapshotTemporaryName);
  writer.append(snapshot.data);
  writer.finish();
  if (writer.idle() && !writer.status().ok()) return writer.status();
  log.adopt_snapshot(snapshot.index);
  return delete_needless_files(log, disk);
}

// A snapshot from the leader.
inline Status install_snapshot(WriteAheadLog& log, Disk& disk, const Snapshot& snapshot) {
  log.put(snapshot);
  if (Status status = log.sync(); !status) return status;
  return delete_needless_files(log, disk);
}

}  // namespace chainring::raft::testing
