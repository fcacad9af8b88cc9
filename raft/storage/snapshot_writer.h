// Writes one snapshot file in pieces, beside the event loop [snapshot-pieces]. raft/storage/log_format.h has its bytes.
// A writer that is destroyed before finish() leaves no new file behind.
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
      : file_(disk, snapshot_name(snapshot.index), std::string(temporary_name)),
        written_{snapshot.index, snapshot.term} {
    append(snapshot_file_head(snapshot));
  }
  SnapshotWriter(BackgroundDisk& disk, const Snapshot& snapshot, FileWriter::InPlace file)
      : file_(disk, file), written_{snapshot.index, snapshot.term} {
    append(snapshot_file_head(snapshot));
  }

  void append(std::string data) {
    checksum_.add(data);
    written_.bytes += data.size();
    file_.append(std::move(data));
  }
  void finish() {
    append(encode(checksum_.value()));
    file_.finish();
  }
  [[nodiscard]] const SnapshotFile& written() const { return written_; }

  // As those of FileWriter.
  [[nodiscard]] bool has_room() { return file_.has_room(); }
  [[nodiscard]] bool idle() { return file_.idle(); }
  [[nodiscard]] const Status& status() const { return file_.status(); }

 private:
  FileWriter file_;
  SnapshotFile written_;
  RunningChecksum checksum_;
};

// Writes a whole snapshot on the caller's thread. `target` is the last argument of a SnapshotWriter.
[[nodiscard]] Status write_snapshot(Disk& disk, const Snapshot& snapshot, auto target) {
  constexpr size_t kPieceBytes = size_t{1} << 20;
  ImmediateDisk at_once(disk);
  SnapshotWriter writer(at_once, snapshot, target);
  for (size_t at = 0; at < snapshot.data.size() && writer.idle() && writer.status().ok(); at += kPieceBytes) {
    writer.append(snapshot.data.substr(at, kPieceBytes));
  }
  writer.finish();
  static_cast<void>(writer.idle());
  return writer.status();
}

}  // namespace chainring::raft
