// Writes one snapshot file in pieces, beside the event loop [snapshot-pieces]. raft/storage/log_format.h has its bytes.
// A writer that is destroyed before finish() leaves nothing behind.
//
// Thread-safety: none; one owner. The disk is not owned and outlives it.
#pragma once

#include <string>

#include "base/bytes.h"
#include "base/world/background_disk.h"
#include "raft/checksum.h"
#include "raft/storage/log_format.h"

namespace chainring::raft {

class SnapshotWriter {
 public:
  // The data of `snapshot` is not used.
  SnapshotWriter(BackgroundDisk& disk, const Snapshot& snapshot, std::string_view temporary_name)
      : file_(disk, snapshot_name(snapshot.index), std::string(temporary_name)) {
    append(snapshot_file_head(snapshot));
  }

  void append(std::string data) {
    checksum_.add(data);
    file_.append(std::move(data));
  }
  void finish() {
    file_.append(encode(checksum_.value()));
    file_.finish();
  }

  // As those of FileWriter.
  [[nodiscard]] bool has_room() { return file_.has_room(); }
  [[nodiscard]] bool idle() { return file_.idle(); }
  [[nodiscard]] const Status& status() const { return file_.status(); }

 private:
  FileWriter file_;
  RunningChecksum checksum_;
};

}  // namespace chainring::raft
