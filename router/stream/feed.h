// The stream to one follower, as the answer to its PSYNC (docs/design/stream.md). An Export sends the snapshot, if the
// follower needs one. The feed reads the segments from that snapshot's cut on into a spool, and sends them from there.
//
// Thread-safety: none. The constructor's references are not owned and outlive it. Memory: a spool and a SegmentReader.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "router/export/export.h"
#include "router/stream/follower.h"
#include "router/stream/segment_reader.h"

namespace chainring::router {

class LeaderLink;

class Feed final : public Operation {
 public:
  // A follower is dropped when it has acknowledged nothing for so long, or has not loaded its snapshot in this time.
  static constexpr Micros kSilenceMax = 60 * kMicrosPerSecond;
  static constexpr Micros kLoadingMax = 3600 * kMicrosPerSecond;

  // Without `send_snapshot`, it continues at the follower's acknowledged cut.
  Feed(Services& services, const session::ClientRequest& request, Micros deadline, std::shared_ptr<Follower> follower,
       ExportsState& exports, const LeaderLink& leader, std::function<void()> send_snapshot);

  void start(Micros now) override;

 private:
  enum class Phase : uint8_t { awaits_cut, searches, asks_leader, reads };
  enum Question : uint8_t { kFunctions, kTokens };

  void stream_answered(const Lane& lane, const protocol::StreamReply& reply, Micros now) override;
  void leg_ended(uint32_t leg, Ending ending, std::string_view reply, Micros now) override;
  void try_again(Micros now) override { wake_at_ = now; }
  void time_passed(Micros now) override;
  [[nodiscard]] Micros next_attempt() const override;

  [[nodiscard]] Status check(Micros now) const;
  [[nodiscard]] Status read_ahead(Micros now);
  [[nodiscard]] Status search(Micros now);
  void ask_leader(Micros now);
  [[nodiscard]] Status read(Micros now);
  void end_segment(Micros now);
  void put(std::string_view commands);
  void put_between_segments(std::initializer_list<std::string_view> args, Micros now);
  [[nodiscard]] Status send(Micros now);
  void measure_lag(Micros now);
  void end(Status why);
  [[nodiscard]] Micros patience() const;

  const std::shared_ptr<Follower> follower_;
  ExportsState& exports_;
  const LeaderLink& leader_;
  const std::function<void()> send_snapshot_;
  std::unique_ptr<Spool> spool_;
  Phase phase_ = Phase::awaits_cut;
  protocol::Cut cut_ = 0;  // the spool has all records below it
  SegmentSearch search_;
  FoundSegment segment_;
  std::optional<SegmentReader> reader_;
  bool is_within_multi_ = false;
  // From the leading coordinator.
  size_t open_questions_ = 0;
  std::optional<std::pair<uint64_t, uint64_t>> asked_version_, functions_version_;  // see KeptSettings::version()
  std::string functions_;                                                           // the payload that was sent last
  protocol::Cut asked_in_ = 0, tokens_cut_ = 0;
  int64_t token_bound_ = 0;  // of the tokens that were given below tokens_cut_
  Micros ask_at_ = 0;
  // Times.
  Micros wake_at_ = 0;
  Micros put_at_ = 0;
  protocol::Cut newest_cut_ = 0;
  Micros newest_cut_at_ = 0;
};

}  // namespace chainring::router
