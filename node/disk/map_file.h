// Keeps the node's newest cluster map in a file beside its append-only log or its saved slots [map-on-disk]. A recovery
// starts from that file when the coordinators' disks are lost. The file also shows when their directories have been put
// back [newer-map-refused]. Each cluster has a file of its own. The files of other clusters are reported, and never
// changed [data-never-hidden].
//
// The file also has what all processes share [shared-recovered]. A node without slots on its disk keeps a file only if
// the cluster has users, and that file has no map [users-missed].
//
// The node writes the file at once for a save, its first key, new placement rules or a revocation, and otherwise at
// most once in kWriteEvery. Only its exit and a move of keys wait for that. The file is removed when appendonly is off
// and the node's copies are gone, unless the cluster has users.
//
// Thread-safety: none; one owner. The arguments of the constructor outlive it.
#pragma once

#include <map>
#include <set>

#include "node/disk/disk_fiber.h"
#include "node/disk/map_format.h"

namespace chainring::node {

class MapFile {
 public:
  // An ordinary change is written at most this often, because the syncs delay those of the log.
  static constexpr Micros kWriteEvery = kMicrosPerSecond;
  static constexpr size_t kClustersMax = protocol::ClusterFiles::kClustersMax;  // earlier maps are ignored

  // `found` is set to what the directory has. `disk` may be null.
  MapFile(const NodeView& view, FoundOnDisk& found, Log& log, BackgroundDisk* disk)
      : view_(view), found_(found), log_(log), disk_(disk), fiber_(view, disk) {
    found.is_unread = disk != nullptr;
  }
  ~MapFile() { fiber_.cancel(); }
  MapFile(const MapFile&) = delete;
  MapFile& operator=(const MapFile&) = delete;

  // Each turn. A write that has to wait begins in a later turn, at the latest with the next heartbeat.
  void work();
  [[nodiscard]] Micros next_tick() const { return fiber_.next_tick(); }
  void note_keys() { has_keys_ = true; }  // the node holds some
  void note_final_save() { is_final_ = true; }
  // The process is about to exit, so a write that is due begins at once. The exit waits for it until `deadline`, and
  // for kWriteEvery at most.
  void close(Micros deadline);
  [[nodiscard]] bool is_closing() const { return fiber_.is_running() && view_.now.mono < closes_by_; }

  // An error if the directory is from a later cluster version. The node then has to exit [misfit-refuses].
  [[nodiscard]] const Status& misfit() const { return misfit_; }
  // Whether a move of keys is being prepared, and the file does not show that yet [move-on-disk].
  [[nodiscard]] bool lacks_move() const;
  // Whether add_to() reports the files of the directory, or the disk has stalled for too long.
  [[nodiscard]] bool has_read() const { return !found_.is_unread || has_timed_out_; }
  void add_to(protocol::DiskReport& report) const;
  [[nodiscard]] std::vector<protocol::ClusterFiles> other_clusters() const;
  [[nodiscard]] const protocol::FormerUsers& former_users() const { return former_users_; }

  // The leader does not register this node, because of the map in its file.
  void on_refusal(const protocol::MapRefusal& refusal);
  [[nodiscard]] bool is_refused() const { return is_refused_ && view_.self == kNoMember; }

 private:
  void plan();
  void warn_of_other_clusters();
  [[nodiscard]] bool saves_slots() const;
  [[nodiscard]] bool is_urgent(const StoredMap& stored) const;
  [[nodiscard]] bool is_outdated(const StoredMap& stored) const;
  [[nodiscard]] bool lacks_shared(const StoredMap& stored) const;  // the settings or the scripts
  [[nodiscard]] StoredMap newest_map(bool with_table) const;

  // These run on the fiber.
  void read_files();
  void read_file(const std::string& name, uint64_t cluster_id);
  void list_again();
  void note_files(const std::set<std::string>& names);
  void write(const StoredMap& map);
  void amend();
  void remove_unless_copies_remain();

  const NodeView& view_;
  FoundOnDisk& found_;
  Log& log_;
  BackgroundDisk* const disk_;
  DiskFiber fiber_;
  protocol::FormerUsers former_users_;
  Status misfit_;
  bool has_timed_out_ = false;
  bool is_refused_ = false;
  bool is_final_ = false;
  bool has_keys_ = false;
  bool has_warned_ = false;  // of other clusters
  bool has_failed_ = false;  // the last write
  Micros next_write_at_ = 0;
  Micros closes_by_ = 0;
  Micros next_listing_at_ = 0;
  // The size of the file that this process has written last, and how much may be appended before it is rewritten.
  uint64_t file_bytes_ = 0;
  uint64_t amendment_room_ = 0;
  uint64_t serial_ = 1;                   // above those of all files that were found
  std::map<uint64_t, StoredMap> stored_;  // by cluster, as the files have them
  std::optional<StoredMap> refused_;      // still to be written
};

}  // namespace chainring::node
