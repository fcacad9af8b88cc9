// Decides where the files of one server end for `--until`. The times are those that Redis writes: the AUX field `ctime`
// of a snapshot, and the annotation "#TS:" before the first command of each second.
//
// **[import-until]** The files of each server end before their first timestamp that is not earlier than `--until`. A
// transaction that is open there is left out. The import fails unless the rest is known to be earlier.
//
// Thread-safety: none. Pure.
#pragma once

#include <optional>
#include <string>

#include "base/result.h"
#include "base/time.h"

namespace chainring::transfer {

class TimeLimit {
 public:
  explicit TimeLimit(Millis until) : until_(until) {}

  // These follow the order of the files. REQUIRES: !is_reached().
  void note_snapshot(Millis made_at) { latest_ = made_at; }
  void note_command();
  void note_timestamp(Millis time);

  // Whether all further commands are left out.
  [[nodiscard]] bool is_reached() const { return reached_at_.has_value(); }
  // At the end: the second in which the data was last changed. It fails unless that is known to be before the limit.
  [[nodiscard]] Result<Millis> last_change() const;
  [[nodiscard]] Result<std::string> describe_last_change(bool has_later_files) const;  // the same as a sentence

 private:
  const Millis until_;
  std::optional<Millis> latest_;  // of the data so far
  std::optional<Millis> reached_at_;
  bool has_timestamp_ = false;
};

}  // namespace chainring::transfer
