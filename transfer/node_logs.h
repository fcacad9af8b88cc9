// The append-only logs in the directories of stopped nodes, as a source of an import [import-newest-copy]. Their slots
// are loaded as a node would load them [log-loading], and written to temporary slot files.
//
// Thread-safety: none; the calls block. Memory: the keys of about kImportLogBytesAtOnce of one log.
#pragma once

#include "node/disk/log_survey.h"
#include "transfer/import_plan.h"
#include "transfer/input/saved_slots.h"

namespace chainring::transfer {

inline constexpr uint64_t kImportLogBytesAtOnce = uint64_t{512} << 20;

struct NodeLog {
  std::string directory;
  node::LogFileName last_file;
  node::LogSurvey survey;
  uint64_t bytes = 0;
  bool is_complete = false;  // the cluster map beside it says so [logs-are-complete]

  [[nodiscard]] std::string path() const { return std::filesystem::path(directory) / last_file.text(); }
  // The time of keys up to which it has the slot. Returns nullopt if it lacks the slot, or if damage ends the slot.
  [[nodiscard]] std::optional<Millis> end_of(Slot slot) const;
};

class NodeLogs {
 public:
  using TakeFile = std::function<Status(const InputFile& file, const NodeLog& from, std::span<const Slot> slots)>;

  // `on_read` gets the size of each piece that is read.
  explicit NodeLogs(std::function<void(size_t)> on_read) : on_read_(std::move(on_read)) {}

  // Surveys the logs among these files of one directory.
  void add(const std::string& directory, const std::vector<std::string>& files);
  // Gives `take` the wanted slots that some log has beyond the time `after`, each from the log that has it latest. If
  // that fails, the report of the log gets the reason, and the slots come from the next log.
  void convert(ImportSlots wanted, Millis after, const TakeFile& take);

  std::vector<NodeLog> found;

 private:
  using Choice = std::map<size_t, std::vector<Slot>>;  // by the index in `found`

  [[nodiscard]] node::LogInput input_in(const std::string& directory);
  [[nodiscard]] Choice choose(const ImportSlots& wanted, Millis after) const;
  [[nodiscard]] protocol::Cut common_cut(const Choice& choice) const;
  [[nodiscard]] Result<InputFile> write_slot_file(const NodeLog& log, std::span<const Slot> slots, protocol::Cut cut);

  std::function<void(size_t)> on_read_;
  NoPauses pacer_;
  uint64_t bytes_read_ = 0;
};

}  // namespace chainring::transfer
