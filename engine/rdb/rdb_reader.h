// Reads the numbers and strings that RDB values are made of. The bytes may come from anywhere: after the first fault
// failed() is true, and everything reads as empty or 0.
//
// Thread-safety: none. Lifetime: that of the bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "engine/keyspace/entry.h"
#include "engine/rdb/rdb_steps.h"

namespace chainring::engine {

// The next bytes of a file, however many; none at its end. It may suspend.
using RdbSource = std::function<Result<std::string>()>;

class RdbReader {
 public:
  // `inflated_bytes_max` bounds what compressed strings may become, all together.
  RdbReader(std::string_view bytes, size_t inflated_bytes_max, Pacer* pacer = nullptr)
      : rest_(bytes), fetched_(bytes.size()), inflated_max_(inflated_bytes_max), steps_(pacer) {}
  RdbReader(RdbSource source, Pacer* pacer) : source_(std::move(source)), steps_(pacer) {}
  RdbReader(const RdbReader&) = delete;
  RdbReader& operator=(const RdbReader&) = delete;

  [[nodiscard]] bool failed() const { return !status_.ok(); }
  // The first fault with its offset, or the source's error.
  [[nodiscard]] const Status& status() const { return status_; }
  // Whether it failed because compressed strings would become too long.
  [[nodiscard]] bool too_long() const { return too_long_; }
  void fail(std::string_view why = "a value is malformed", ErrorCode code = ErrorCode::corrupt);
  [[nodiscard]] bool at_end() { return !has(1) && !failed(); }
  [[nodiscard]] bool has(size_t bytes) { return bytes <= rest_.size() || fetch(bytes); }
  [[nodiscard]] uint64_t offset() const { return fetched_ - rest_.size(); }
  // The same, with what compressed strings have become.
  [[nodiscard]] uint64_t produced() const { return offset() + inflated_; }
  // What the source has given, and is not read yet. It is good until the next read.
  [[nodiscard]] std::string_view unread() const { return rest_; }
  [[nodiscard]] RdbSteps& steps() { return steps_; }

  // REQUIRES of these two: a source.
  [[nodiscard]] uint64_t checksum();  // of all that was read
  // What is read from now on is appended to `out`, which has all of it after the next call; nullptr: to nothing.
  void capture(std::string* out);

  uint8_t byte() {
    const std::string_view one = raw(1);
    return one.empty() ? 0 : static_cast<uint8_t>(one.front());
  }
  // From a source, only for few bytes, which are good until the next read.
  std::string_view raw(size_t size) {
    if (!has(size)) return cut_short();
    const std::string_view taken = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return taken;
  }
  // Room is made for the bytes as they come, so a wrong size costs no memory.
  void append_raw(uint64_t size, std::string& out);
  uint64_t little_endian(size_t size);  // REQUIRES: size <= 8
  uint64_t length();
  // Puts a short encoded string into `out`. For any other it empties `out`, and returns the string's size.
  uint64_t begin_string(std::string& out, size_t bytes_max = kStringBytesMax);
  // Reads the next `size` bytes of that string, or up to 263 more of a compressed one. Returns how many.
  // REQUIRES: so many are left, and `out` is empty unless `size` is 0.
  uint64_t continue_string(uint64_t size, std::string& out);
  void string(std::string& out, size_t bytes_max = kStringBytesMax) {
    continue_string(begin_string(out, bytes_max), out);
  }
  std::string string(size_t bytes_max = kStringBytesMax);
  void skip_string();  // of any length; it takes no memory, and a compressed string is not checked
  // Reads these few bytes if they come next. It looks no further than to the first byte that differs.
  [[nodiscard]] bool skip_if_next(std::string_view bytes);
  double binary_double();
  double text_double();  // as old sorted sets have it

 private:
  struct Length {
    uint64_t value = 0;
    bool encoded = false;  // the value tells how a string is encoded
  };
  Length any_length();
  uint64_t begin_inflating(std::string& out, size_t bytes_max);
  void inflate(uint64_t size, std::string& out);
  [[nodiscard]] bool inflate_token(std::string& out);
  void skip_raw(uint64_t size);
  uint64_t big_endian(size_t size);
  bool fetch(size_t bytes);
  std::string_view cut_short();
  // What was read of the buffer behind `from`, which moves to its end.
  std::string_view read_since(size_t& from) const;

  RdbSource source_;       // empty after its end
  std::string buffer_;     // what it has given last
  std::string_view rest_;  // with a source, the end of buffer_
  uint64_t fetched_ = 0;
  uint64_t crc_ = 0;
  size_t summed_ = 0;  // bytes of buffer_ that are in crc_
  std::string* capture_ = nullptr;
  size_t captured_ = 0;  // the same for capture_
  uint64_t inflated_ = 0;
  uint64_t inflated_max_ = UINT64_MAX;
  // The compressed string that is being read.
  struct Inflation {
    uint64_t input_left = 0;
    uint64_t output_left = 0;
    std::string window = {};  // the end of the earlier pieces
  } lzf_;
  RdbSteps steps_;
  Status status_;
  bool too_long_ = false;
};

}  // namespace chainring::engine
