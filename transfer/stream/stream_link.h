// One connection on which a router of Chainring sends its stream: a snapshot if one is needed, and then a segment for
// each cut (docs/design/following.md). A standby, `export --follow` and `import --from` all read the stream with it.
//
// Thread-safety: none; the calls block. After an error, every further call fails. Memory: kSegmentMemoryBytesMax for
// each segment, and the largest command. The rest of a segment is in a temporary file.
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/redis_client.h"
#include "transfer/input/command_reader.h"
#include "transfer/spill_buffer.h"

namespace chainring::transfer {

inline constexpr size_t kSegmentMemoryBytesMax = size_t{8} << 20;

// A follower at this place has all records with lower cut numbers.
struct CutPlace {
  std::string id;  // of the stream; empty: the follower has nothing
  uint64_t cut = 0;
  bool operator==(const CutPlace&) const = default;
};

// The part of a stream's id that changes when its cluster may have lost acknowledged writes [standby-kept].
[[nodiscard]] std::string history_of(std::string_view id);
// The time of day at which a cut began, to about a second.
[[nodiscard]] inline Millis time_of_cut(uint64_t cut) { return static_cast<Millis>(cut) * kMillisPerSecond; }
// At least what a command counts against each limit of a transaction, in bytes.
[[nodiscard]] uint64_t weight_of(std::span<const std::string_view> words);

using TakeBytes = std::function<Status(std::string_view bytes)>;

struct Segment {
  // Both give the commands without MULTI and EXEC, and may be called repeatedly. They stop at the first error.
  [[nodiscard]] Status read_bytes(const TakeBytes& take) const;
  [[nodiscard]] Status read(const TakeCommand& take) const;

  uint64_t from = 0, next = 0;           // it takes a follower from the one cut to the other
  Millis time = 0;                       // of day, of its latest record; 0 if it has none
  uint64_t token_bound = 0;              // no fencing token of the source is greater
  std::optional<std::string> functions;  // a payload that replaces all libraries before the commands run
  uint64_t weight = 0;                   // of all commands
  std::vector<std::string> flushes;      // the first few flushes and swaps, for people
  std::string standby_note;              // the last one that the source has written; its commands are left out
  SpillBuffer commands{kSegmentMemoryBytesMax};
};

class StreamLink {
 public:
  // It is called about every kPollEvery while the link waits. Its error ends the wait.
  using GoesOn = std::function<Status()>;
  static constexpr Millis kPollEvery = 100;

  // Asks the router who it is. REQUIRES: the connection is logged in.
  [[nodiscard]] static Result<StreamLink> over(Result<client::RedisClient> router);

  // A field of the sections `server` and `replication` of INFO, as of over(). It is empty if the router has not told.
  [[nodiscard]] std::string told(std::string_view field) const;
  // The time of day by the clock of the source.
  [[nodiscard]] Millis source_time() const;

  // Sends PSYNC. REQUIRES: it is the first of the calls below.
  [[nodiscard]] Status begin(const CutPlace& from, const GoesOn& goes_on);
  [[nodiscard]] bool needs_snapshot() const { return needs_snapshot_; }
  // Where the snapshot or the last segment of next() ends.
  [[nodiscard]] const CutPlace& place() const { return place_; }
  // Gives `write` the next bytes of the RDB file, or none, at least every kPollEvery. REQUIRES: needs_snapshot().
  [[nodiscard]] Status receive_snapshot(const TakeBytes& write);

  // Tells the source that everything below this cut is safe. After a snapshot, no segment comes before the first call.
  void acknowledge(uint64_t cut);
  // Repeats the last acknowledgement when it is due. Call it at least every few seconds while next() is not called.
  void keep_alive();
  // Returns the next segment, or nothing if none is complete yet. It waits for at most `wait`, and reads for about
  // kPollEvery at most. After an error of the kind `no_answer`, another router is the better choice.
  [[nodiscard]] Result<std::optional<Segment>> next(Millis wait);

 private:
  StreamLink(client::RedisClient router, std::string info);

  // Returns whether bytes have come.
  [[nodiscard]] Result<bool> exchange(Millis wait, Millis silence_max);
  [[nodiscard]] Status take(std::span<const std::string_view> words);
  void add_command(std::span<const std::string_view> words);
  [[nodiscard]] Status end_segment(std::span<const std::string_view> words);

  client::RedisClient router_;
  std::string info_;
  Micros told_at_, heard_at_;
  std::string input_, output_;
  Status failure_;  // the first one
  bool needs_snapshot_ = false;
  CutPlace place_;
  std::optional<uint64_t> acknowledged_;
  Micros acknowledged_at_ = 0, segment_at_ = 0;
  CommandReader reader_;
  Segment open_;
  bool is_within_multi_ = false;
  std::string db_;              // that the commands of `open_` have selected
  std::string encoded_;         // kept for its memory
  std::deque<Segment> closed_;  // as many as one read has completed
};

}  // namespace chainring::transfer
