// What belongs to one attempt of an export [backup-begins-again]: the cluster map with which it began, its walk and the
// round of reads in flight, its cut, and its write pause. The Export sends the reads, and keeps the sink and the
// deadlines. It keeps a lost attempt until the next one begins, because replies to its reads may still come.
//
// Thread-safety: none. The services are not owned and outlive it.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "router/export/cut_reader.h"
#include "router/export/unsettled_slots.h"
#include "router/export/walk.h"
#include "router/export/write_pause.h"

namespace chainring::router {

class ExportAttempt {
 public:
  static constexpr size_t kRoundReadsMax = 32;
  static constexpr Micros kRepeatAfter = 5 * kMicrosPerMilli;

  // A still attempt begins with its pause. REQUIRES: the table has ranges.
  ExportAttempt(Services& services, const ExportOptions& options);

  // These compare the present cluster map with the one at the beginning.
  [[nodiscard]] bool has_other_rules() const;
  [[nodiscard]] bool has_new_lock_pattern() const;
  [[nodiscard]] Status check_no_loss() const;

  [[nodiscard]] ExportWalk& walk() { return walk_; }

  [[nodiscard]] WritePause* pause() { return pause_ ? &*pause_ : nullptr; }
  void drop_pause() { pause_.reset(); }
  [[nodiscard]] UnsettledSlots& unsettled() { return unsettled_; }  // as to the writes from before the pause

  [[nodiscard]] CutReader* cut() { return cut_.get(); }  // nullptr unless a cut is being taken or read
  void begin_cut(const ExportOptions& options) { cut_ = std::make_unique<CutReader>(services_, options); }
  void abandon_cut();  // if there is one
  // Gives the walk the next keys of the cut. REQUIRES: cut(), and the walk has read all.
  enum class Copied : uint8_t { nothing, some, all };
  [[nodiscard]] Copied copy_keys();

  // Returns the reads to send, by leg, or none if the walk has read all. REQUIRES: !awaits_replies().
  [[nodiscard]] const std::vector<ExportRead>& begin_round(Micros now);
  [[nodiscard]] bool awaits_replies() const { return round_.missing > 0; }
  [[nodiscard]] Status take_reply(uint32_t leg, std::string_view reply);
  void repeat_read(uint32_t leg);  // instead of take_reply(); a later round has the read again
  // Returns when the next round may begin. REQUIRES: !awaits_replies().
  [[nodiscard]] Micros end_round(Micros now);

 private:
  void describe_cluster();

  Services& services_;
  const std::vector<std::string> rules_;
  const uint64_t generation_;
  const uint64_t era_;
  const TableVersion map_version_;
  std::optional<WritePause> pause_;
  UnsettledSlots unsettled_;
  std::unique_ptr<CutReader> cut_;
  ExportWalk walk_;

  struct Round {
    std::vector<ExportRead> reads = {};  // by leg
    size_t missing = 0;
    Micros began_at = 0;
    size_t reply_bytes = 0;
    bool repeats = false;
  } round_;
  size_t round_reads_ = 1;  // of the next round
};

// The text of an error reply, for the cause of a failed export.
[[nodiscard]] std::string_view error_text(std::string_view reply);

}  // namespace chainring::router
