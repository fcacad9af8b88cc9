#include "transfer/time_limit.h"

#include "base/quantity.h"
#include "base/text.h"

namespace chainring::transfer {

void TimeLimit::note_command() {
  if (!has_timestamp_) latest_.reset();
}

void TimeLimit::note_timestamp(Millis time) {
  has_timestamp_ = true;
  (time < until_ ? latest_ : reached_at_) = time;
}

Result<Millis> TimeLimit::last_change() const {
  if (latest_ && *latest_ < until_) return *latest_;
  if (!latest_ && !reached_at_) {
    return Status(ErrorCode::invalid_argument,
                  "--until needs timestamps, which Redis writes with `aof-timestamp-enabled yes`");
  }
  return Status(ErrorCode::invalid_argument,
                concat("--until is too early, because the first known time of the data is ",
                       utc_text(latest_ ? *latest_ : *reached_at_)));
}

Result<std::string> TimeLimit::describe_last_change(bool has_later_files) const {
  const Result<Millis> changed_at = last_change();
  if (!changed_at) return changed_at.status();
  return concat("the last change that is imported is from ", utc_text(*changed_at),
                is_reached() || has_later_files ? "" : ", and there is no later one");
}

}  // namespace chainring::transfer
