// Decides when the table is sent on the link to a node or router: each version once, and again while the peer does not
// report it.
//
// A table may be long and the link slow, and a link that gets copies faster than it carries them never catches up. So
// no table, not even a newer one, is sent while an earlier one still waits to leave. The same version is sent again
// only after a patience, which doubles each time up to kPatienceMost until the peer reports what it was sent. A new
// link begins with a feed of its own, since unsent copies are lost with the old link.
//
// Pure: time and the transport's counts are arguments. Thread-safety: none; one owner.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/ids.h"
#include "base/time.h"

namespace chainring::coordinator {

class TableFeed {
 public:
  static constexpr Micros kPatienceMost = 2 * kMicrosPerSecond;

  // The peer reports its version, and wants newer ones from then on. `patience`: the first one.
  void on_version_reported(TableVersion has, Micros now, Micros patience);
  // Call it at the beginning of each turn while is_leaving(), before anything is written to the link, with
  // Transport::unsent() and backlog_sent().
  void on_turn_begin(size_t unsent, uint64_t backlog_sent, Micros now);

  [[nodiscard]] bool is_due(TableVersion version) const {
    return wanted_ && !leaving_ && sent_ < version && has_ < version;
  }
  // The version that the peer will have when the next table arrives, so that the change from it is enough. It is 0
  // after a table was not confirmed in time, since the peer may have been unable to apply a change.
  [[nodiscard]] TableVersion base() const { return unconfirmed_ ? 0 : std::max(sent_, has_); }
  // This version was written to the link. REQUIRES: is_due(version).
  void sent(TableVersion version, Micros now);
  // The peer has to find another leader, so tables sent before do not count any more.
  void leadership_ended() { sent_ = 0; }

  // Whether the last table may still wait to leave.
  [[nodiscard]] bool is_leaving() const { return leaving_; }
  [[nodiscard]] bool wanted() const { return wanted_; }
  [[nodiscard]] TableVersion has() const { return has_; }

 private:
  bool wanted_ = false;
  bool leaving_ = false;
  bool unconfirmed_ = false;                // the patience for the last table has run out
  TableVersion has_ = 0;                    // reported by the peer
  TableVersion sent_ = 0;                   // on this link; 0: to be sent again
  Micros sent_at_ = 0;                      // when it was written, later when it had left
  Micros patience_ = 0;                     // 0: the first one
  std::optional<uint64_t> left_when_late_;  // the value of backlog_sent() at which it has left
};

}  // namespace chainring::coordinator
