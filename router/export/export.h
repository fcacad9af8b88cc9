// One export (docs/design/backups.md). In each ExportAttempt, a CutReader gets the keys, and an ExportWalk reads the
// rest and makes the file. A sink takes that.
//
// The export is one sequence on a fiber, which goes on in the operation's ticks. The other hooks only take notes.
//
// A round begins when the sink has taken the last one, which bounds memory. Rounds are small, with a rest behind each,
// so that other requests wait behind little. Where replies are short, rounds have many reads.
//
// **[export-rights]** An export is judged as the SYNC, SAVE or BGSAVE that starts it. A still export stops everybody's
// writes, so it also needs the right to CLIENT PAUSE. A SYNC ends when its user loses one of these rights.
//
// Thread-safety: none. The ExportsState is not owned and outlives it.
#pragma once

#include "base/fiber.h"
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
  std::function<void()> on_stored;  // after on_ended, unless the export has failed or its client confirms it
  bool has_had_spools = false;

  void prepare_spools(session::Clients& clients);  // call it before making one
};

class Export final : public Operation, private Fiber::Task {
 public:
  static constexpr size_t kRunningMax = 4;
  // It fails when it has not got on for so many times request-timeout-ms. While writes wait, a sink gets it once.
  static constexpr Micros kPatience = protocol::kBackupPatience;
  static constexpr unsigned kCutsMax = 8;  // it fails when it has lost so many [backup-begins-again]

  // REQUIRES: the request is SYNC, SAVE or BGSAVE, in RESP2. Or it is PSYNC without a client, and comes with its sink.
  Export(Services& services, const session::ClientRequest& request, Micros deadline, const ExportOptions& options,
         ExportsState& state, std::unique_ptr<ExportSink> sink = nullptr);
  ~Export() override;
  Export(const Export&) = delete;
  Export& operator=(const Export&) = delete;

  void start(Micros now) override;

 private:
  // Each function that waits may throw these.
  struct Failed {};  // outcome_ has the cause
  struct LostCut {};

  void leg_ended(uint32_t leg, Ending ending, std::string_view reply, Micros now) override;
  void call_answered(SlotsCall& call, const protocol::SlotsReply& reply, std::string_view body, Micros now) override;
  void backup_answered(const Lane& lane, const protocol::BackupReply& reply, Micros now) override;
  void try_again(Micros now) override { wake_at_ = now; }
  void time_passed(Micros now) override;
  [[nodiscard]] Micros next_attempt() const override;

  [[nodiscard]] const session::Client* receiver() const;  // of a SYNC; nullptr if it is gone, and for a file
  [[nodiscard]] std::optional<protocol::Denial> missing_right(const session::Client& client) const;  // for the SYNC
  [[nodiscard]] std::string refusal() const;
  [[nodiscard]] bool is_backup() const { return !options_.functions_only && !options_.is_followed; }
  [[nodiscard]] bool waits_for_move() const;
  [[nodiscard]] Micros request_timeout() const;
  [[nodiscard]] CutReader* cut() const { return attempt_ ? attempt_->cut() : nullptr; }
  [[nodiscard]] WritePause* pause() const { return attempt_ ? attempt_->pause() : nullptr; }
  [[nodiscard]] Status take_answer(uint32_t leg, std::string_view reply);
  void note_progress();
  void end();

  // ---- on the fiber: the sequence
  void run() override;
  [[nodiscard]] bool attempt();  // false: it has lost its cut
  void begin_attempt();
  void settle_slots();
  [[nodiscard]] bool take_cut();  // false: it got none, and may try again
  void read_functions_and_locks();
  void copy_keys();
  void begin_again();
  void finish_file();

  // ---- on the fiber: waiting
  void yield(Micros until);  // any event ends it earlier
  void rest(Micros until);
  void step(Micros not_before);
  void await_sink();
  void await_replies();
  void pass_on_bytes();
  void keep_up();
  void check(const Status& status);
  [[noreturn]] void fail(std::string why, ErrorKind kind = {});
  [[noreturn]] void ask_for_retry(std::string why);

  const protocol::CommandId command_;
  const ExportOptions options_;
  ExportsState& state_;
  std::unique_ptr<ExportAttempt> attempt_;  // the latest one; nullptr before the first
  bool has_moment_ = false;                 // it has its cut and has read the rest, so only the keys remain
  unsigned lost_cuts_ = 0;
  std::string obstacle_ = "timed out waiting for the cluster";  // why the last attempt has failed
  std::unique_ptr<ExportSink> sink_;
  bool is_sink_finished_ = false;
  uint32_t pause_leg_ = UINT32_MAX - 1;  // each pause has a lower one
  Status outcome_;                       // an error ends the sequence wherever it waits
  Micros now_ = 0;
  Micros started_at_ = 0;
  Micros wake_at_ = 0;
  Micros sink_deadline_ = 0;
  Micros visit_at_ = kNever;
  std::optional<Fiber> fiber_;  // from the first tick on
};

}  // namespace chainring::router
