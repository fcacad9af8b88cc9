#include "transfer/follow/follow.h"

#include <algorithm>
#include <deque>
#include <optional>
#include <utility>

#include "base/quantity.h"
#include "base/text.h"
#include "console/confirm.h"
#include "console/interrupt.h"
#include "console/print.h"
#include "console/progress_display.h"
#include "io/real_clock.h"
#include "transfer/follow/followed_stream.h"
#include "transfer/replay/replay.h"
#include "transfer/source/server_url.h"

namespace chainring::transfer {
namespace {

constexpr Millis kFollowPollEvery = 50;
// A round replays all that the old server had written when the round began. The cut-over is one more round, so the
// import has caught up when a round is short. Over a slow network or on a busy cluster, rounds may never get that
// short. A longer round is then accepted once rounds have stopped getting shorter.
constexpr Micros kShortRoundMax = 250 * kMicrosPerMilli;
constexpr Micros kSteadyRoundMax = 2 * kMicrosPerSecond;
// So long the old server stays closed while the rest of its stream does not arrive.
constexpr Micros kCutOverSilenceMax = 10 * kMicrosPerSecond;
// The writers of an open server count as stopped after this time without a write. It also lets a replica catch up.
constexpr Micros kQuietTime = kMicrosPerSecond;
constexpr Micros kQuietWaitMax = 5 * kMicrosPerSecond;

class Follower {
 public:
  Follower(ImportTarget& target, Source& source, const ImportCommand& command)
      : target_(target),
        source_(source),
        command_(command),
        replay_(target, command.skip_unsupported, Replay::Evictions::allowed) {}

  // Returns when all servers have accepted PSYNC, or with the reason why one has not.
  Status connect() {
    for (OldServer& server : source_.servers()) {
      if (Status usable = server.check_followable(); !usable.ok()) return server.fault(usable);
      const Result<std::shared_ptr<TemporaryFile>> commands = TemporaryFile::create();
      if (!commands) return commands.status();
      streams_.emplace_back(server, *commands,
                            FollowedStream::Destination{target_, replay_, repair_, source_.servers().size() > 1});
    }
    for (FollowedStream& stream : streams_) {
      for (ReplicaLink::State state; !state.is_accepted; state = stream.link().state()) {
        if (!state.failure.ok()) return stream.server().fault(state.failure);
        target_.keep_alive();
        stream.link().wait_beyond(UINT64_MAX, kFollowPollEvery);
      }
    }
    return {};
  }

  Status run() {
    if (Status empty = replay_.check_empty(command_.flush); !empty.ok()) return empty;
    if (!command_.cut_over && answer_.is_impossible()) return no_answer_possible();
    choose_cut_over();
    Status status;
    {
      const Result<ImportPlan> plan = receive_snapshots();
      if (!plan) return plan.status();
      status = replay_.begin(*plan, command_.flush);
    }
    if (status.ok()) {
      console::print_now("the snapshot is imported; replaying the writes since then\n");
      status = closes_ ? follow_and_close() : follow_until_quiet();
    }
    display_.end();
    if (!status.ok()) return with_restart_advice(status);
    console::print_now(replay_.totals().text(duration_text(io::read_mono() - begun_)));
    warn_of_evicted(replay_.evicted_keys());
    source_.warn_of_stale_replica();
    if (closes_ || is_quiet_) return {};
    return {ErrorCode::unavailable,
            "clients still write to the old server, and the cluster misses their writes from now on; for an exact "
            "copy, stop the writers and run the import again with --flush"};
  }

 private:
  void choose_cut_over() {
    for (OldServer& server : source_.servers()) {
      const Status closable = server.check_closable();
      if (closable.ok()) continue;
      closes_ = false;
      console::print_now(
          concat(server.fault(closable).message(),
                 "\nthe import cannot close it for writes, so you have to stop the writers for the cut-over\n"));
      break;
    }
    if (source_.servers().front().told("slave_read_only") == "0") {
      import_warns("the replica accepts writes of its own, and the import misses those that follow its snapshot");
    }
    if (closes_ && std::ranges::any_of(source_.servers(), &OldServer::is_before_redis_7)) {
      import_warns(
          "Redis 6 may let scripts write while it is closed; stop the clients that run them before the cut-over");
    }
  }

  Result<InputFile> receive_snapshot(FollowedStream& stream) {
    const std::string address = address_text(stream.server().endpoint());
    console::print_now(concat("receiving a snapshot from ", address, '\n'));
    console::ProgressDisplay display(console::ProgressDisplay::Start::delayed);
    for (;; stream.link().wait_beyond(UINT64_MAX, kFollowPollEvery)) {
      const ReplicaLink::State state = stream.link().state();
      if (state.snapshot) return InputFile{concat("the snapshot of ", address), state.snapshot};
      if (!state.failure.ok()) return with_nothing_written(stream.server().fault(state.failure));
      target_.keep_alive();
      const Micros now = io::read_mono();
      if (display.due(now))
        display.show(concat("receiving  ", bytes_text(static_cast<int64_t>(state.snapshot_bytes))), now);
    }
  }

  Result<ImportPlan> receive_snapshots() {
    std::vector<InputFile> snapshots;
    for (FollowedStream& stream : streams_) {
      const Result<InputFile> snapshot = receive_snapshot(stream);
      if (!snapshot) return snapshot.status();
      snapshots.push_back(*snapshot);
    }
    if (Status stable = source_.check_slots(); !stable.ok()) return with_nothing_written(stable);
    Result<ImportPlan> plan = target_.plan(
        command_.skip_unsupported, [&](const ImportChecks& checks) { return plan_snapshots(snapshots, checks); });
    for (size_t i = 0; plan && i < streams_.size(); ++i) streams_[i].begin(plan->files[i]);
    return plan;
  }

  // Returns when the import has caught up, and the operator wants the cut-over.
  Status follow() {
    Micros last_round = kSteadyRoundMax;
    for (bool wanted = command_.cut_over;;) {
      const Micros begun = io::read_mono();
      const Result<bool> reached = replay_round();
      if (!reached) return reached.status();
      const Micros round = io::read_mono() - begun;
      const bool is_steady = round >= std::exchange(last_round, round) && round <= kSteadyRoundMax;
      const bool caught_up = *reached && (round <= kShortRoundMax || is_steady);
      if (caught_up && wanted) return {};
      if (caught_up && !std::exchange(asking_, true)) {
        display_.end();
        console::print_now(concat(
            "caught up; the import keeps following the old server\n",
            closes_ ? "Close it for writes and cut over now?" : "Stop its writers first. Cut over now?", " [y/N] "));
      }
      if (wanted || !asking_) continue;
      const console::PolledConsent::Answer answer = answer_.poll(kFollowPollEvery);
      if (answer == console::PolledConsent::Answer::input_ended) return no_answer_possible();
      wanted = answer == console::PolledConsent::Answer::yes;
      asking_ = answer == console::PolledConsent::Answer::none_yet;
    }
  }

  // Returns whether the cluster has all that each server had written when the round began.
  Result<bool> replay_round() {
    bool reached_all = true;
    for (FollowedStream& stream : streams_) {
      const Result<StreamPosition> end = stream.server().position();
      // Until the cut-over, the link decides for how long a server may be unreachable.
      if (!end && (interrupts_ || end.status().code() != ErrorCode::unavailable)) {
        return stream.server().fault(end.status());
      }
      const Result<bool> reached = replay_to(stream, end ? *end : stream.link().state().end);
      if (!reached) return reached.status();
      if (end && *reached) continue;
      reached_all = false;
      stream.link().wait_beyond(stream.replayed(), kFollowPollEvery);
    }
    if (Status settled = replay_.settle(); !settled.ok()) return settled;
    report_resumptions();
    return reached_all;
  }

  // Replays the stream up to `end`. Returns false if `end` belongs to another stream than the link does. The link then
  // either learns the new id when it reconnects, or fails.
  Result<bool> replay_to(FollowedStream& stream, const StreamPosition& end) {
    const Micros begun = io::read_mono();
    for (Micros moved_at = begun;;) {
      const ReplicaLink::State state = stream.link().state();
      if (!state.failure.ok()) return stream.server().fault(state.failure);
      if (state.end.id != end.id || stream.replayed() >= end.offset) return state.end.id == end.id;
      const Micros now = io::read_mono();
      if (interrupts_ && !interrupts_->wait(0)) return Status(ErrorCode::unavailable, "interrupted");
      if (interrupts_ && now - moved_at > kCutOverSilenceMax) {
        return stream.server().fault({ErrorCode::unavailable, "the end of its stream has not arrived"});
      }
      if (now - begun > (asking_ ? kSteadyRoundMax : kShortRoundMax) && display_.due(now)) {
        const auto behind = static_cast<int64_t>(std::max(end.offset, state.end.offset) - stream.replayed());
        withdraw_question();
        display_.show(concat("replaying  ", bytes_text(behind), " behind"), now);
      }
      const bool has_more = stream.replayed() < state.end.offset;
      if (!has_more) stream.link().wait_beyond(state.end.offset, kFollowPollEvery);
      if (Status done = has_more ? stream.replay_piece(state.end.offset) : replay_.settle(); !done.ok()) return done;
      if (has_more) moved_at = io::read_mono();
    }
  }

  // Ends the line of the question. It is asked again when the import has caught up.
  void withdraw_question() {
    if (std::exchange(asking_, false)) console::print_now("\n");
  }

  void report_resumptions() {
    uint64_t count = 0;
    for (FollowedStream& stream : streams_) count += stream.link().state().resumptions;
    if (std::exchange(resumptions_, count) == count) return;
    display_.end();
    withdraw_question();
    console::print_now("the link to the old server broke, and was resumed without loss\n");
  }

  Status follow_until_quiet() {
    for (;;) {
      if (Status followed = follow(); !followed.ok()) return followed;
      if (Status waited = wait_for_quiet(); !waited.ok()) return waited;
      display_.end();
      if (is_quiet_ || command_.cut_over) break;
      console::print_now("clients still write to the old server, so the import has not cut over\n");
    }
    if (Status finished = finish(); !finished.ok()) return finished;
    if (!is_quiet_) return {};
    console::print_now("cut over; point the clients at Chainring now\n");
    console::print_now("the old server was not closed, and the cluster misses any later writes to it\n");
    return {};
  }

  [[nodiscard]] uint64_t client_writes() const {
    uint64_t count = 0;
    for (const FollowedStream& stream : streams_) count += stream.client_writes();
    return count;
  }

  Status wait_for_quiet() {
    const Micros begun = io::read_mono();
    for (Micros written_at = begun; !is_quiet_ && written_at - begun < kQuietWaitMax;) {
      streams_.front().link().wait_beyond(UINT64_MAX, kFollowPollEvery);
      const uint64_t before = client_writes();
      const Micros asked_at = io::read_mono();
      const Result<bool> reached = replay_round();
      if (!reached) return reached.status();
      if (client_writes() != before) written_at = io::read_mono();
      is_quiet_ = *reached && asked_at - written_at >= kQuietTime;
    }
    return {};
  }

  Status at_each_server(Status (OldServer::*step)()) {
    for (OldServer& server : source_.servers()) {
      if (Status done = (server.*step)(); !done.ok()) return server.fault(done);
    }
    return {};
  }

  Status follow_and_close() {
    if (Status followed = follow(); !followed.ok()) return followed;
    display_.end();
    if (Status read = at_each_server(&OldServer::read_settings); !read.ok()) return read;
    interrupts_.emplace();
    // These lines come first, so that the operator has them even if the process is killed.
    console::print_now(streams_.size() == 1 ? "closing the old server for writes; this command opens it again:\n"
                                            : "closing the old servers for writes; these commands open them again:\n");
    for (const OldServer& server : source_.servers()) console::print_now(concat("  ", server.reopen_command(), '\n'));
    const Micros closed_at = io::read_mono();
    const Status status = close_and_finish();
    display_.end();
    if (!status.ok())
      return {status.code(), concat("the cut-over failed: ", console::without_error_code(status.message()), reopen())};
    const Millis paused = (io::read_mono() - closed_at) / kMicrosPerMilli;
    console::print_now(concat("cut over in ", paused, " ms; point the clients at Chainring now\n"));
    return {};
  }

  Status close_and_finish() {
    if (Status closed = at_each_server(&OldServer::close); !closed.ok()) return closed;
    const Result<bool> reached = replay_round();
    if (!reached) return reached.status();
    if (!*reached) return {ErrorCode::unavailable, "the old server has restarted, or another server has replaced it"};
    if (Status finished = finish(); !finished.ok()) return finished;
    return at_each_server(&OldServer::check_closed);
  }

  // REQUIRES: the last round is replayed.
  Status finish() {
    Status status = source_.check_slots();
    if (status.ok()) status = replay_.check_evictions();
    if (status.ok() && replay_.evicted_keys() > 0) status = repair_.run(source_, replay_);
    return status.ok() ? replay_.finish() : status;
  }

  // Returns the lines that the operator has to read.
  std::string reopen() {
    std::string lines;
    for (OldServer& server : source_.servers()) {
      const Status opened = server.reopen();
      if (opened.ok()) continue;
      append_text(lines, "\nthe old server may still REFUSE WRITES (", opened.message(), "); open it with:\n  ",
                  server.reopen_command());
    }
    return lines.empty() ? "\nthe old server accepts writes again" : lines;
  }

  ImportTarget& target_;
  Source& source_;
  const ImportCommand& command_;
  const Micros begun_ = io::read_mono();
  Replay replay_;
  EvictionRepair repair_;
  std::deque<FollowedStream> streams_;  // one for each server
  console::PolledConsent answer_;
  bool closes_ = true;     // the import can close all servers
  bool is_quiet_ = false;  // it cannot, but their writers have stopped
  bool asking_ = false;    // the question is the last output, and has no answer yet
  console::ProgressDisplay display_;
  std::optional<console::Interrupts> interrupts_;  // from when the servers are closed
  uint64_t resumptions_ = 0;                       // that are reported
};

}  // namespace

Status no_answer_possible() {
  return {ErrorCode::invalid_argument,
          "standard input has ended, so nobody can confirm the cut-over; run the command in a terminal, or add "
          "--cut-over"};
}

Result<bool> follow_source(ImportTarget& target, Source& source, const ImportCommand& command) {
  Follower follower(target, source, command);
  if (const Status connected = follower.connect(); !connected.ok()) {
    console::print_now(concat("cannot follow as a replica: ", connected.message(), '\n'));
    return false;
  }
  if (Status done = follower.run(); !done.ok()) return done;
  return true;
}

}  // namespace chainring::transfer
