// Writes the folder of `chainring export --follow` (transfer/input/followed_folder.h).
//
// **[files-resume]** An incremental file begins with the time of its base. The annotation
// "#CUT:<id> <cut> <token bound>" follows that, and each segment. After a restart, the export cuts the file behind the
// last such line, and continues there. It acknowledges a cut only when its changes are synced.
//
// **[loss-kept]** The last period of each history is never deleted.
//
// Thread-safety: none; the calls block. The object locks the folder. After an error, no further call is allowed.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "io/real_disk.h"
#include "transfer/stream/stream_link.h"

namespace chainring::transfer {

class ChangeFiles {
 public:
  // Creates the folder if it is missing. It removes unfinished files, and what follows the last complete segment.
  [[nodiscard]] static Result<ChangeFiles> open(const std::string& folder);

  // Where the newest period ends. The cut is 0 if that period cannot go on, and the id is empty without a period.
  [[nodiscard]] const CutPlace& place() const { return place_; }
  // When the newest period began. REQUIRES: there is one.
  [[nodiscard]] Millis began() const { return periods_.back(); }
  // Whether the fencing tokens have risen above the bound in its base, which is all that an import reads
  // [tokens-go-on].
  [[nodiscard]] bool has_low_tokens() const { return token_bound_ > first_token_bound_; }

  // The time that `import --until` compares, in whole seconds.
  [[nodiscard]] static Millis time_of(const Segment& segment);
  // REQUIRES: the segment begins at place().
  [[nodiscard]] Status append(const Segment& segment);
  [[nodiscard]] Status sync();

  // The newest period may go on while the base of the next one is written.
  [[nodiscard]] Status begin_base();
  [[nodiscard]] Status append_to_base(std::string_view bytes);
  [[nodiscard]] Status drop_base();
  // Begins the next period. `made_at` is a time of day that no change in the base is later than.
  [[nodiscard]] Status finish_base(const CutPlace& place, Millis made_at);

  // Deletes the periods that had ended before this time of day, except for the last one of each history [loss-kept].
  [[nodiscard]] Status remove_before(Millis time);

 private:
  explicit ChangeFiles(std::unique_ptr<io::RealDisk> disk) : disk_(std::move(disk)) {}

  [[nodiscard]] Status load();
  [[nodiscard]] Status resume();
  [[nodiscard]] Status write_manifest();
  [[nodiscard]] Result<std::string> history_of_period(Millis began) const;

  std::unique_ptr<io::RealDisk> disk_;
  std::vector<Millis> periods_;  // the oldest first
  std::unique_ptr<DiskFile> changes_, base_;
  CutPlace place_;
  uint64_t written_cut_ = 0;                          // that the file names last
  uint64_t first_token_bound_ = 0, token_bound_ = 0;  // of the first and the last segment of the newest period
  bool is_synced_ = true;
  size_t unsynced_base_bytes_ = 0;
};

}  // namespace chainring::transfer
