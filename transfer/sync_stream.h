// Takes apart the answer to SYNC: "$EOF:<mark>\r\n", an RDB file, and the mark of 40 bytes again. A stream that
// fails ends with "\r\n-ERR why\r\n" instead, or with the code TRYAGAIN if another attempt may succeed. It keeps no
// more than the last 4 KiB. A Redis server that has written the file to its disk sends "$<size>\r\n" and the file, and
// may send commands directly after it.
//
// Thread-safety: none. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"

namespace chainring::transfer {

class SyncStream {
 public:
  // The checksum of a file from Redis is left to the file's reader, because a server may be set to write none.
  enum class Sender : uint8_t { router, redis };
  explicit SyncStream(Sender sender = Sender::router) : sender_(sender) {}

  // Takes the next bytes of the connection, and returns the next ones of the file. Fails when SYNC is refused, or the
  // file's checksum is wrong. REQUIRES: no error so far, and not whole().
  [[nodiscard]] Result<std::string> feed(std::string_view bytes);
  [[nodiscard]] bool whole() const { return whole_; }
  // What was fed after the end of the file. REQUIRES: whole().
  [[nodiscard]] std::string bytes_after() const { return left_ ? tail_ : std::string(); }

  // The router's error; ok when it gave none. A value may look the same, so ask only when the connection has ended.
  [[nodiscard]] Status failure() const;
  // The number in one of the AUX fields at the file's end. REQUIRES: whole().
  [[nodiscard]] std::optional<uint64_t> closing_number(std::string_view name) const;

 private:
  [[nodiscard]] Status read_first_line();

  const Sender sender_;
  // The first line sets one of these two.
  std::string mark_;
  std::optional<uint64_t> left_;  // bytes of the file
  std::string tail_;
  uint64_t crc_ = 0;  // of what was returned
  bool whole_ = false;
};

}  // namespace chainring::transfer
