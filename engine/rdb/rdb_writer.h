// Writes the numbers and strings that RDB values are made of. Thread-safety: none. Lifetime: that of `out`.
#pragma once

#include <bit>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "engine/long_texts.h"
#include "engine/rdb/rdb_format.h"
#include "engine/rdb/rdb_steps.h"

namespace chainring::engine {

class RdbWriter {
 public:
  // `drain` empties `out` whenever that has about kBytesPerPace, also within a string.
  // `share` is offered each long text. If it returns true, it has taken the text, which is then not copied.
  explicit RdbWriter(std::string& out, Pacer* pacer = nullptr, std::function<void()> drain = {},
                     std::function<bool(std::string_view)> share = {})
      : out_(out), steps_(pacer), drain_(std::move(drain)), share_(std::move(share)) {}

  [[nodiscard]] RdbSteps& steps() { return steps_; }
  void byte(uint8_t value) { out_.push_back(static_cast<char>(value)); }
  void form(RdbForm value) { byte(static_cast<uint8_t>(value)); }
  void opcode(RdbOpcode value) { byte(static_cast<uint8_t>(value)); }
  void raw(std::string_view bytes) {
    if (is_long_text(bytes.size()) && share_ && share_(bytes)) return;
    while (out_.size() + bytes.size() > kBytesPerPace && drain_) {
      const size_t room = out_.size() < kBytesPerPace ? kBytesPerPace - out_.size() : 0;
      out_.append(bytes.substr(0, room));
      bytes.remove_prefix(room);
      drain_();
      steps_.step(room);
    }
    out_.append(bytes);
    steps_.step(bytes.size());
  }
  void little_endian(uint64_t value, size_t size) {
    for (; size > 0; --size, value >>= 8) byte(static_cast<uint8_t>(value));
  }
  void length(uint64_t value) {
    if (value < 64) return byte(static_cast<uint8_t>(value));
    if (value < 16384) return big_endian(value | 0x4000, 2);
    const bool is_long = value > UINT32_MAX;
    byte(is_long ? 0x81 : 0x80);
    big_endian(value, is_long ? 8 : 4);
  }
  void string(std::string_view text) {
    length(text.size());
    raw(text);
  }
  void binary_double(double value) { little_endian(std::bit_cast<uint64_t>(value), 8); }
  void big_endian(uint64_t value, size_t size) {
    for (; size > 0; --size) byte(static_cast<uint8_t>(value >> (8 * (size - 1))));
  }

 private:
  std::string& out_;
  RdbSteps steps_;
  std::function<void()> drain_;
  std::function<bool(std::string_view)> share_;
};

}  // namespace chainring::engine
