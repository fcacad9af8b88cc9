// Reads the numbers and strings that RDB values are made of. The bytes may come from anywhere: after the first fault
// failed() is true, and everything reads as empty or 0.
//
// Thread-safety: none. Lifetime: that of the bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "engine/rdb/rdb_steps.h"

namespace chainring::engine {

class RdbReader {
 public:
  // `inflated_bytes_max` bounds what compressed strings may become, all together.
  RdbReader(std::string_view bytes, size_t inflated_bytes_max, RdbSteps steps = {})
      : rest_(bytes), inflated_left_(inflated_bytes_max), steps_(steps) {}

  [[nodiscard]] bool failed() const { return failed_; }
  // Whether it failed because compressed strings would become too long.
  [[nodiscard]] bool too_long() const { return too_long_; }
  [[nodiscard]] bool at_end() const { return !failed_ && rest_.empty(); }
  [[nodiscard]] size_t left() const { return rest_.size(); }
  void fail();
  [[nodiscard]] RdbSteps steps() const { return steps_; }

  uint8_t byte();
  std::string_view raw(size_t size);
  uint64_t little_endian(size_t size);  // REQUIRES: size <= 8
  uint64_t length();
  // A length of things that take `bytes_each` bytes at least, so that nothing is reserved for what cannot come.
  uint64_t count(size_t bytes_each);
  std::string string();
  double binary_double();
  double text_double();  // as old sorted sets have it

 private:
  struct Length {
    uint64_t value = 0;
    bool encoded = false;  // the value tells how a string is encoded
  };
  Length any_length();
  std::string inflated();
  uint64_t big_endian(size_t size);

  std::string_view rest_;
  size_t inflated_left_;
  RdbSteps steps_;
  bool failed_ = false;
  bool too_long_ = false;
};

// Undoes LZF compression. Returns false when the bytes do not give a text of exactly this size.
[[nodiscard]] bool inflate_lzf(std::string_view compressed, size_t size, std::string& out, RdbSteps steps = {});

}  // namespace chainring::engine
