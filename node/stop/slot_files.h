// The files in which a node keeps sealed slots over a stop (docs/design/stop-and-start.md): it writes them when a table
// seals its slots, reads them at its start, and removes them when the slots have all their copies again.
//
// One file has the node's slots of one seal among kSlotsPerFile neighbours. The work runs on a fiber, a few
// milliseconds in a turn, and the disk beside the loop. Memory: some times FileWriter::kBacklogBytesMax.
//
// Thread-safety: none; one owner. The state is not owned and outlives it.
#pragma once

#include <map>
#include <set>

#include "base/world/background_disk.h"
#include "node/execution/paced_fiber.h"
#include "node/member/node_state.h"

namespace chainring::node {

class SlotFiles {
 public:
  static constexpr uint32_t kSlotsPerFile = 256;

  // `disk` may be null.
  SlotFiles(NodeState& state, std::shared_ptr<BackgroundDisk> disk) : state_(state), disk_(std::move(disk)) {}
  ~SlotFiles() { cancel(); }

  // A new table is in NodeState. REQUIRES: the store has not applied it yet.
  void follow_table();
  // Each turn.
  void work() {
    if (task_ != Task::none || plan_due_) advance();
  }
  // With each regular heartbeat. Operators are to hear of a full disk before a stop needs it.
  void measure_room();
  [[nodiscard]] Micros next_tick() const { return task_ == Task::none && !plan_due_ ? kNever : next_step(); }

  [[nodiscard]] bool saves() const { return disk_ != nullptr && state_.settings.flag(Setting::save_on_stop); }
  [[nodiscard]] bool is_at_work() const { return !files_.empty(); }  // it saves or loads
  [[nodiscard]] bool is_saving() const { return task_ == Task::save; }
  [[nodiscard]] bool is_loading() const { return !has_looked_ && !state_.table.message().seals.empty(); }
  [[nodiscard]] uint64_t bytes_moved() const { return bytes_moved_; }  // since the start
  [[nodiscard]] protocol::DiskReport report() const;                   // without `ending`
  // An error while slots are sealed that this node has failed to save.
  [[nodiscard]] Status outcome() const;

 private:
  enum class Task { none, load, save };
  struct File {
    protocol::Seal seal;  // without `saved`
    std::vector<Slot> slots;
  };
  using Files = std::map<std::string, File>;  // by name

  void advance();
  [[nodiscard]] Micros next_step() const;
  void plan();
  void begin(Task task, Files files, void (SlotFiles::*run)());
  void cancel();
  // The files for sealed slots whose chain has a member of which `whose` holds.
  [[nodiscard]] Files files_of(const std::function<bool(const protocol::Seal&, MemberId)>& whose) const;
  [[nodiscard]] bool is_sealed(Slot slot, Epoch epoch) const;
  void remove_void_files();

  // These run on the fiber.
  void save();
  void load();
  [[nodiscard]] Status load_file(const std::string& name, const File& file);
  [[nodiscard]] Result<std::set<std::string>> list();
  [[nodiscard]] std::string why_absent(const std::string& name, const std::set<std::string>& present) const;
  void await(const std::function<bool()>& done);

  void end_saving(const Status& outcome);
  void end_loading();

  NodeState& state_;
  const std::shared_ptr<BackgroundDisk> disk_;
  std::optional<PacedFiber> fiber_;  // while there is a task
  bool plan_due_ = false;
  bool has_looked_ = false;  // for files to load

  // The task.
  Task task_ = Task::none;
  Files files_;
  Micros began_at_ = 0;
  Micros waits_since_ = kNever;  // for the disk
  uint32_t slots_done_ = 0;
  uint32_t slots_total_ = 0;
  protocol::Saved saving_;
  std::vector<Slot> unverified_;  // loaded from a file whose checksum is still to come

  std::shared_ptr<const BackgroundDisk::Job> measuring_;  // it fails when there is too little room
  Micros measure_at_ = 0;
  bool lacks_room_ = false;

  uint64_t bytes_moved_ = 0;
  std::vector<protocol::Saved> saved_;
  std::map<Slot, Epoch> loaded_;
  std::string trouble_;                 // of the loading
  std::set<std::string> owned_;         // files that this process has written or loaded
  std::vector<std::string> leftovers_;  // files of this node and cluster that it could not use
};

}  // namespace chainring::node
