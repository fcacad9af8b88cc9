#include "node/disk/log_reader.h"

#include <array>

#include "base/text.h"
#include "base/world/log_frame.h"
#include "engine/table/key_place.h"

namespace chainring::node {
namespace {

// The frames of one file.
class FrameReader {
 public:
  FrameReader(const LogInput& input, const LogFileName& name)
      : input_(input), next_bytes_(input.read(name.text())), place_{name.frame_seed(), 0} {}

  // Returns nothing at the end of the file, and at a broken frame. Lifetime of the payload: until the next call.
  std::optional<LogFrame> next() {
    const std::optional<size_t> size = log_frame_size(at_least(kLogFrameHeaderBytes), place_.position);
    const std::optional<LogFrame> frame = size ? read_log_frame(at_least(*size), place_) : std::nullopt;
    if (frame) skip(kLogFrameHeaderBytes + frame->payload.size());
    return frame;
  }

  // After next() has returned nothing: whether that was more than a write that a crash has cut off.
  Status damage() {
    const uint64_t broken_at = place_.position;
    while (!at_least(kLogFrameHeaderBytes).empty()) {
      const std::optional<LogFrame> frame = next();
      if (!frame) skip(1);
      if (frame && frame->synced > broken_at) return {ErrorCode::corrupt, concat("it is damaged at byte ", broken_at)};
    }
    return status_;
  }

 private:
  // Some unread bytes. There are fewer than `bytes` only at the end of the file. They are copied only if they span
  // several parts of the file.
  std::string_view at_least(size_t bytes) {
    if (unread().size() >= bytes) return unread();
    joined_.erase(0, std::exchange(taken_, 0));
    while (joined_.size() < bytes && (!rest_.empty() || read_part())) {
      const std::string_view more = rest_.substr(0, bytes - joined_.size());
      joined_.append(more);
      rest_.remove_prefix(more.size());
    }
    return joined_;
  }
  [[nodiscard]] std::string_view unread() const {
    return taken_ < joined_.size() ? std::string_view(joined_).substr(taken_) : rest_;
  }
  bool read_part() {
    if (has_ended_) return false;
    Result<std::string> more = next_bytes_();
    if (!more) status_ = more.status();
    part_ = more ? *std::move(more) : std::string();
    rest_ = part_;
    has_ended_ = part_.empty();
    return !has_ended_;
  }
  // REQUIRES: at_least() has just returned so many.
  void skip(size_t bytes) {
    if (taken_ < joined_.size()) {
      taken_ += bytes;
    } else {
      rest_.remove_prefix(bytes);
    }
    place_.position += bytes;
    input_.pacer.pace(1 + bytes / 256);
  }

  const LogInput& input_;
  DiskFiber::FileBytes next_bytes_;
  FramePlace place_;       // of the unread bytes
  std::string part_;       // the one that was read last
  std::string_view rest_;  // of that part
  std::string joined_;     // the bytes before that rest
  size_t taken_ = 0;       // of joined_
  bool has_ended_ = false;
  Status status_;
};

class LogReading {
 public:
  LogReading(const LogInput& input, LogVisitor& visitor) : input_(input), visitor_(visitor) {}

  void read_file(const LogFileName& name) {
    FrameReader frames(input_, name);
    Status outcome;
    for (bool is_first = true; outcome.ok() && !has_ended_; is_first = false) {
      const std::optional<LogFrame> frame = frames.next();
      if (!frame) {
        outcome = frames.damage();
        break;
      }
      outcome = is_first ? read_head(name, *frame) : read_batch(*frame);
    }
    if (!outcome.ok()) visitor_.on_gap(position_, concat(name.text(), ": ", outcome.message()));
  }
  [[nodiscard]] LogPosition position() const { return position_; }
  [[nodiscard]] bool has_ended() const { return has_ended_; }

 private:
  Status read_head(const LogFileName& name, const LogFrame& frame) {
    uint32_t format = 0;
    ByteReader{frame.payload}(format);
    if (format > kLogFormat)
      return {ErrorCode::corrupt, concat("it has the format ", format, "; start a newer program")};
    const std::optional<LogFileHead> head = decode<LogFileHead>(frame.payload);
    if (frame.type != kLogHeadFrame || !head || head->name != name || head->begins_at < position_)
      return {ErrorCode::corrupt, "it is from another log than its name says"};
    if (head->begins_at != position_) visitor_.on_gap(position_, {});
    position_ = head->begins_at;
    visitor_.on_file(*head);
    return {};
  }

  Status read_batch(const LogFrame& frame) {
    ByteReader reader(frame.payload);
    Millis time = 0;
    reader(time);
    bool is_whole = frame.type == kLogBatchFrame || reader.rest().empty();
    while (is_whole && !reader.rest().empty() && !has_ended_) {
      std::array<size_t, engine::kLookedAheadMax> sizes{};
      size_t count = 0;
      while (is_whole && count < items_.size() && !reader.rest().empty()) {
        const size_t left = reader.rest().size();
        is_whole = read_item(reader, items_[count]);
        if (is_whole) sizes[count++] = left - reader.rest().size();
      }
      visitor_.look_ahead({items_.data(), count});
      for (size_t i = 0; i < count && !has_ended_; ++i) {
        has_ended_ = !visitor_.on_item(items_[i], position_, time);
        position_ += sizes[i];
      }
    }
    if (is_whole || has_ended_) return {};
    return {ErrorCode::corrupt, concat("the item at ", position_, " is malformed")};
  }

  const LogInput& input_;
  LogVisitor& visitor_;
  std::array<LogItem, engine::kLookedAheadMax> items_;
  LogPosition position_ = 0;
  bool has_ended_ = false;
};

}  // namespace

LogPosition read_log(const LogInput& input, std::span<const LogFileName> files, LogVisitor& visitor) {
  LogReading reading(input, visitor);
  for (const LogFileName& name : files) {
    if (!reading.has_ended()) reading.read_file(name);
  }
  return reading.position();
}

}  // namespace chainring::node
