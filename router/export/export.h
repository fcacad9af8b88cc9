// One export (docs/design/backups.md). In each ExportAttempt, a CutReader gets the keys, and an ExportWalk reads the
// rest and makes the file. A sink takes that.
//
// A round begins when the sink has taken the last one, which bounds memory. Rounds are small, with a rest behind each,
// so that other requests wait behind little. Where replies are short, rounds have many reads.
//
// Thread-safety: none. The ExportsState is not owned and outlives it.
#pragma once

#include "router/export/attempt.h"
#include "router/export/sinks.h"

namespace chainring::router {

// What the exports of a router share.
struct ExportsState {
  size_t running = 0;
  SaveHistory history;
  bool stopping = false;  // the router
  // Each export of keys calls both once [backup-failure-shown].
  std::function<void()> on_begun;
  std::function<void(const Status&)> on_ended;
};

class Export final : public Operation {
 public:
  static constexpr size_t kRunningMax = 4;
  // It fails when it has not got on for so many times request-timeout-ms. While writes wait, a sink gets it once.
  static constexpr Micros kPatience = protocol::kBackupPatience;
  static constexpr unsigned kCutsMax = 8;  // it fails when it has lost so many [backup-begins-again]

  // REQUIRES: the request is SYNC, SAVE or BGSAVE, in RESP2.
  Export(Services& services, const session::ClientRequest& request, Micros deadline, const ExportOptions& options,
         ExportsState& state);

  void start(Micros now) override;

 private:
  enum class Stage : uint8_t {
    waiting,  // for a cluster map, the end of a move, or the next attempt
    cutting,  // in a still export, it follows the walk
    reading,  // by the walk
    copying,  // the keys of the cut
    read,
    ended,     // the file
    finished,  // the sink
  };

  void leg_ended(uint32_t leg, Ending ending, std::string_view reply, Micros now) override;
  void backup_answered(const Lane& lane, const protocol::BackupReply& reply, Micros now) override;
  void try_again(Micros now) override;
  void time_passed(Micros now) override;
  [[nodiscard]] Micros next_attempt() const override;

  [[nodiscard]] const session::Client* receiver() const;  // of a SYNC; nullptr if it is gone, and for a file
  [[nodiscard]] std::optional<protocol::Denial> missing_right(const session::Client& client) const;  // for the SYNC
  [[nodiscard]] std::string refusal() const;
  [[nodiscard]] bool waits_for_move() const;
  [[nodiscard]] CutReader* cut() const { return attempt_ ? attempt_->cut() : nullptr; }
  [[nodiscard]] WritePause* pause() const { return attempt_ ? attempt_->pause() : nullptr; }
  void begin_attempt(Micros now);
  void lose_attempt(const Status& why, Micros now);
  void await_cut(Micros now);
  void copy_keys();
  void delay_visit(Micros now);
  void step(Micros now);
  void begin_round(Micros now);
  void note_progress(Micros now);
  void fail(std::string why) { end({ErrorCode::unavailable, std::move(why)}); }
  void ask_for_retry(std::string why);
  void end(const Status& outcome);

  const protocol::CommandId command_;
  const ExportOptions options_;
  ExportsState& state_;
  std::unique_ptr<ExportAttempt> attempt_;  // the latest one; nullptr before the first
  unsigned lost_cuts_ = 0;
  std::string obstacle_ = "timed out waiting for the cluster";  // why the last attempt has failed
  std::unique_ptr<ExportSink> sink_;
  uint32_t pause_leg_ = UINT32_MAX - 1;  // each pause has a lower one
  Stage stage_ = Stage::waiting;
  Micros started_at_ = 0;
  Micros step_at_ = 0;
  Micros sink_deadline_ = 0;
  Micros visit_at_ = kNever;  // unless a slot is read before
};

}  // namespace chainring::router
