// Splits the bytes of an append-only file or of a replication stream into commands. It keeps only the bytes of the
// command that is not complete yet. The limits on a command are those of a client's request.
//
// Thread-safety: none. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/time.h"
#include "protocol/resp.h"

namespace chainring::transfer {

// The words are valid during the call, and there is at least one.
using TakeCommand = std::function<Status(std::span<const std::string_view> words)>;

// Whether a file of commands can begin with these bytes.
[[nodiscard]] inline bool begins_commands(std::string_view bytes) {
  return bytes.starts_with('*') || bytes.starts_with('#');
}

// A time as Redis writes it into its files, in seconds since 1970.
[[nodiscard]] std::optional<Millis> parse_seconds(std::string_view text);

class CommandReader {
 public:
  // All offsets count from `offset`, which is that of the first byte.
  explicit CommandReader(uint64_t offset = 0) : offset_(offset), committed_(offset) {}

  // `goes_on` gets the time of each annotation such as "#TS:1700000000". If it returns false, the rest is ignored.
  void follow_timestamps(std::function<bool(Millis)> goes_on) { goes_on_ = std::move(goes_on); }

  // `see` gets each annotation, and the offset behind it.
  void follow_annotations(std::function<void(std::string_view line, uint64_t end)> see) { see_ = std::move(see); }

  // Gives `take` each command that the bytes complete. Annotations are passed over. An error names the offset of the
  // command. REQUIRES: no error so far.
  [[nodiscard]] Status feed(std::string_view bytes, const TakeCommand& take);

  // The end of all bytes so far.
  [[nodiscard]] uint64_t fed() const { return offset_ + unread_.size(); }
  // The end of the last complete command that leaves no MULTI open. Redis truncates a torn file there.
  [[nodiscard]] uint64_t committed() const { return committed_; }

 private:
  // Returns the size of the command or annotation at the front, or 0 if it is not complete.
  [[nodiscard]] Result<size_t> read_one(std::string_view bytes, const TakeCommand& take);

  std::string unread_;
  uint64_t offset_;  // of `unread_`
  uint64_t committed_;
  bool in_transaction_ = false;
  std::function<bool(Millis)> goes_on_;
  std::function<void(std::string_view, uint64_t)> see_;
  bool has_stopped_ = false;
  protocol::RequestParser parser_;
};

}  // namespace chainring::transfer
