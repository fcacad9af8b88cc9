// One export (docs/design/backups.md). A CutReader gets the keys, an ExportWalk reads the rest and makes the file, and
// a sink takes that. Before cluster version 35 there is no cut, and the walk reads the slots too.
//
// A round begins when the sink has taken the last one, which bounds memory. Rounds are small, with a rest behind each,
// so that other requests wait behind little. Where slots are nearly empty, rounds have many reads.
//
// Thread-safety: none. The ExportsState is not owned and outlives it.
#pragma once

#include "router/export/cut_reader.h"
#include "router/export/sinks.h"
#include "router/export/walk.h"
#include "router/export/write_pause.h"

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
  static constexpr size_t kRoundReadsMax = 32;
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
  void begin_attempt(Micros now);
  void lose_attempt(const Status& why, Micros now);
  void begin_cut();
  void await_cut(Micros now);
  void copy_keys();
  [[nodiscard]] WireVersion version_of_cluster() const { return services_.links.transport().version().current(); }
  void delay_visit(Micros now);
  void step(Micros now);
  void begin_round(Micros now);
  void end_round(Micros now);
  void note_progress(Micros now);
  void fail(std::string why) { end({ErrorCode::unavailable, std::move(why)}); }
  void ask_for_retry(std::string why);
  void end(const Status& outcome);

  const protocol::CommandId command_;
  const ExportOptions options_;
  ExportsState& state_;
  std::unique_ptr<ExportWalk> walk_;  // of the present attempt
  std::unique_ptr<CutReader> cut_;    // the same, if it has a cut
  bool needs_cut_ = false;            // the present attempt does
  unsigned lost_cuts_ = 0;
  std::string obstacle_ = "timed out waiting for the cluster";  // why the last attempt has failed
  std::unique_ptr<ExportSink> sink_;
  std::optional<WritePause> pause_;
  uint32_t pause_leg_ = UINT32_MAX - 1;  // each pause has a lower one
  Stage stage_ = Stage::waiting;
  Micros started_at_ = 0;
  Micros step_at_ = 0;
  Micros sink_deadline_ = 0;
  Micros visit_at_ = kNever;  // unless a slot is read before
  // Of the table with which the attempt began.
  std::optional<std::vector<std::string>> rules_;
  uint64_t generation_ = 0;
  uint64_t era_ = 0;
  TableVersion version_ = 0;

  struct Round {
    std::vector<ExportRead> reads = {};  // by leg
    size_t missing = 0;
    Micros began_at = 0;
    size_t reply_bytes = 0;
    bool repeats = false;
  } round_;
  size_t round_reads_ = 1;  // of the next round
};

}  // namespace chainring::router
