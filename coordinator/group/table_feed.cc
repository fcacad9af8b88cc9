#include "coordinator/group/table_feed.h"

#include <algorithm>

#include "base/check.h"

namespace chainring::coordinator {

void TableFeed::on_version_reported(TableVersion has, Micros now, Micros patience) {
  wanted_ = true;
  has_ = has;
  if (has_ >= sent_) {
    patience_ = 0;
    return;
  }
  patience_ = std::max(patience_, patience);
  if (leaving_ || now - sent_at_ < patience_) return;
  sent_ = 0;  // it has not arrived
  unconfirmed_ = true;
  patience_ = std::min(2 * patience_, std::max(patience, kPatienceMost));
}

void TableFeed::on_turn_begin(size_t unsent, uint64_t backlog_sent, Micros now) {
  // Everything unsent at the first turn is the table or older data. Later data waits behind it.
  if (!left_when_late_) left_when_late_ = backlog_sent + unsent;
  if (unsent > 0 && backlog_sent < *left_when_late_) return;
  leaving_ = false;
  sent_at_ = now;
}

void TableFeed::sent(TableVersion version, Micros now) {
  ASSERT(is_due(version), "a table is sent when it is due");
  sent_ = version;
  sent_at_ = now;
  leaving_ = true;
  unconfirmed_ = false;
  left_when_late_.reset();
}

}  // namespace chainring::coordinator
