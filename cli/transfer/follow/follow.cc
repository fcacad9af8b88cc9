#include "cli/transfer/follow/follow.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/quantity.h"
#include "base/text.h"
#include "cli/console/confirm.h"
#include "cli/console/interrupt.h"
#include "cli/console/print.h"
#include "cli/console/progress_display.h"
#include "cli/transfer/follow/replica_link.h"
#include "cli/transfer/follow/server_url.h"
#include "cli/transfer/replay/replay.h"
#include "io/real_clock.h"

namespace chainring::cli {
namespace {

constexpr Millis kFollowPollEvery = 50;
// A round replays all that the old server had written when the round began. The cut-over is one more round, so the
// import has caught up when a round is short. Over a slow network or on a busy cluster, rounds may never get that
// short. A longer round is then accepted once rounds have stopped getting shorter.
constexpr Micros kShortRoundMax = 250 * kMicrosPerMilli;
constexpr Micros kSteadyRoundMax = 2 * kMicrosPerSecond;
// So long the old server stays closed while the rest of its stream does not arrive.
constexpr Micros kCutOverSilenceMax = 10 * kMicrosPerSecond;

Status no_answer_possible() {
  return {ErrorCode::invalid_argument,
          "standard input has ended, so nobody can confirm the cut-over; run the command in a terminal, or add "
          "--cut-over"};
}

class Follower {
 public:
  Follower(ImportTarget& target, const RedisEndpoint& server, const ImportCommand& command)
      : target_(target), server_(server), command_(command), old_(server), replay_(target, command.skip_unsupported) {}

  Status run() {
    if (Status empty = replay_.check_empty(command_.flush); !empty.ok()) return empty;
    if (Status usable = old_.check(); !usable.ok()) return at_server(usable);
    if (!command_.cut_over && answer_.is_impossible()) return no_answer_possible();
    const Result<std::shared_ptr<TemporaryFile>> commands = TemporaryFile::create();
    if (!commands) return commands.status();
    ReplicaLink link(server_, *commands);
    Status status;
    {
      const Result<ImportPlan> plan = receive_snapshot(link);
      if (!plan) return plan.status();
      status = replay_.begin(*plan, command_.flush);
    }
    if (status.ok()) status = follow(link);
    if (status.ok()) status = cut_over(link);
    return status.ok() ? status : with_restart_advice(status);
  }

 private:
  [[nodiscard]] Status at_server(const Status& fault) const {
    return {fault.code(), concat("the server at ", address_text(server_), ": ", without_error_code(fault.message()))};
  }

  Result<ImportPlan> receive_snapshot(ReplicaLink& link) {
    print_now(concat("receiving a snapshot from ", address_text(server_), '\n'));
    ProgressDisplay display(ProgressDisplay::Start::delayed);
    ReplicaLink::State state = link.state();
    for (; !state.snapshot; state = link.state()) {
      if (!state.failure.ok())
        return at_server({state.failure.code(), concat(state.failure.message(), "\nnothing was written")});
      target_.keep_alive();
      const Micros now = io::read_mono();
      if (display.due(now))
        display.show(concat("receiving  ", bytes_text(static_cast<int64_t>(state.snapshot_bytes))), now);
      link.wait_beyond(UINT64_MAX, kFollowPollEvery);
    }
    display.end();
    link.release_snapshot();
    reader_ = CommandReader(state.begin);
    const InputFile snapshot{concat("the snapshot of ", address_text(server_)), state.snapshot};
    return target_.plan(command_.skip_unsupported,
                        [&](const ImportChecks& checks) { return plan_snapshot(snapshot, checks); });
  }

  // Returns when the import has caught up, and the operator wants the cut-over.
  Status follow(ReplicaLink& link) {
    print_now("the snapshot is imported; replaying the writes since then\n");
    Micros last_round = kSteadyRoundMax;
    for (bool wanted = command_.cut_over;;) {
      const Micros begun = io::read_mono();
      const Result<StreamPosition> end = old_.position();
      // The link decides for how long a server may be unreachable.
      if (!end && end.status().code() != ErrorCode::unavailable) return at_server(end.status());
      const Result<bool> reached = replay_to(link, end ? *end : link.state().end);
      if (!reached) return reached.status();
      const Micros round = io::read_mono() - begun;
      const bool is_steady = round >= std::exchange(last_round, round) && round <= kSteadyRoundMax;
      const bool caught_up = end && *reached && (round <= kShortRoundMax || is_steady);
      if (caught_up && wanted) return {};
      if (caught_up && !std::exchange(asking_, true)) {
        display_.end();
        print_now("caught up; the import keeps following the old server\nClose it for writes and cut over now? [y/N] ");
      }
      if (!end || !*reached) link.wait_beyond(reader_.fed(), kFollowPollEvery);
      if (wanted || !asking_) continue;
      const PolledConsent::Answer answer = answer_.poll(kFollowPollEvery);
      if (answer == PolledConsent::Answer::input_ended) return no_answer_possible();
      wanted = answer == PolledConsent::Answer::yes;
      asking_ = answer == PolledConsent::Answer::none_yet;
    }
  }

  // Replays the stream up to `end`, and waits for the replies. Returns false if `end` belongs to another stream
  // than the link does. The link then either learns the new id when it reconnects, or fails.
  Result<bool> replay_to(ReplicaLink& link, const StreamPosition& end) {
    const Micros begun = io::read_mono();
    for (Micros moved_at = begun;;) {
      const ReplicaLink::State state = link.state();
      if (!state.failure.ok()) return at_server(state.failure);
      report_resumptions(state.resumptions);
      if (state.end.id != end.id || reader_.fed() >= end.offset) {
        if (Status settled = replay_.settle(); !settled.ok()) return settled;
        return state.end.id == end.id;
      }
      const Micros now = io::read_mono();
      if (interrupts_ && !interrupts_->wait(0)) return Status(ErrorCode::unavailable, "interrupted");
      if (interrupts_ && now - moved_at > kCutOverSilenceMax) {
        return at_server({ErrorCode::unavailable, "the end of its stream has not arrived"});
      }
      if (now - begun > (asking_ ? kSteadyRoundMax : kShortRoundMax) && display_.due(now)) {
        const auto behind = static_cast<int64_t>(std::max(end.offset, state.end.offset) - reader_.fed());
        withdraw_question();
        display_.show(concat("replaying  ", bytes_text(behind), " behind"), now);
      }
      const uint64_t before = reader_.fed();
      if (Status replayed = replay_piece(link, state.end.offset); !replayed.ok()) return replayed;
      if (reader_.fed() > before) moved_at = io::read_mono();
    }
  }

  Status replay_piece(ReplicaLink& link, uint64_t stored_end) {
    if (reader_.fed() == stored_end) {
      link.wait_beyond(stored_end, kFollowPollEvery);
      return replay_.settle();
    }
    const Result<std::string> piece = link.read(reader_.fed(), stored_end);
    if (!piece) return piece.status();
    Status added;
    const Status read =
        reader_.feed(*piece, [&](std::span<const std::string_view> words) { return added = replay_.add(words); });
    return read.ok() || !added.ok() ? added : at_server(read);
  }

  // Ends the line of the question. It is asked again when the import has caught up.
  void withdraw_question() {
    if (std::exchange(asking_, false)) print_now("\n");
  }

  void report_resumptions(uint64_t count) {
    if (std::exchange(resumptions_, count) == count) return;
    display_.end();
    withdraw_question();
    print_now("the link to the old server broke, and was resumed without loss\n");
  }

  Status cut_over(ReplicaLink& link) {
    display_.end();
    if (Status read = old_.read_settings(); !read.ok()) return at_server(read);
    interrupts_.emplace();
    // This line comes first, so that the operator has it even if the process is killed.
    print_now(
        concat("closing the old server for writes; this command opens it again:\n  ", old_.reopen_command(), '\n'));
    const Micros closed_at = io::read_mono();
    const Status status = close_and_finish(link);
    display_.end();
    if (!status.ok())
      return {status.code(), concat("the cut-over failed: ", without_error_code(status.message()), '\n', reopen())};
    const Millis paused = (io::read_mono() - closed_at) / kMicrosPerMilli;
    print_now(concat("cut over in ", paused, " ms; point the clients at Chainring now\n"));
    print_now(replay_.totals().text(duration_text(io::read_mono() - begun_)));
    return {};
  }

  Status close_and_finish(ReplicaLink& link) {
    if (Status closed = old_.close(); !closed.ok()) return at_server(closed);
    const Result<StreamPosition> end = old_.position();
    if (!end) return at_server(end.status());
    const Result<bool> reached = replay_to(link, *end);
    if (!reached) return reached.status();
    if (!*reached) return at_server({ErrorCode::unavailable, "it has restarted, or another server has replaced it"});
    if (Status finished = replay_.finish(); !finished.ok()) return finished;
    const Status still_closed = old_.check_closed();
    return still_closed.ok() ? still_closed : at_server(still_closed);
  }

  // Returns what the operator has to know.
  std::string reopen() {
    const Status opened = old_.reopen();
    if (opened.ok()) return "the old server accepts writes again";
    return concat("the old server may still REFUSE WRITES (", opened.message(), "); open it with:\n  ",
                  old_.reopen_command());
  }

  ImportTarget& target_;
  const RedisEndpoint& server_;
  const ImportCommand& command_;
  const Micros begun_ = io::read_mono();
  OldServer old_;
  Replay replay_;
  CommandReader reader_;  // its offsets are those of the old server
  PolledConsent answer_;
  bool asking_ = false;  // the question is the last output, and has no answer yet
  ProgressDisplay display_;
  std::optional<Interrupts> interrupts_;  // from the cut-over on
  uint64_t resumptions_ = 0;              // that are reported
};

}  // namespace

Status follow_server(ImportTarget& target, const RedisEndpoint& server, const ImportCommand& command) {
  return Follower(target, server, command).run();
}

}  // namespace chainring::cli
