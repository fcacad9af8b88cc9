// Takes apart a router's answer to SYNC: "$EOF:<mark>\r\n", an RDB file, and the mark of 40 bytes again. A stream that
// fails ends with "\r\n-ERR why\r\n" instead. It keeps no more than the last 4 KiB.
//
// Thread-safety: none. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"

namespace chainring::cli {

class SyncStream {
 public:
  // Takes the next bytes of the connection, and returns the next ones of the file. Fails when SYNC is refused, or the
  // file's checksum is wrong. REQUIRES: no error so far, and not whole().
  [[nodiscard]] Result<std::string> feed(std::string_view bytes);
  [[nodiscard]] bool whole() const { return whole_; }

  // The router's reason; empty when it gave none. A value may look the same, so ask only when the connection has ended.
  [[nodiscard]] std::string failure() const;
  // The number in one of the AUX fields at the file's end. REQUIRES: whole().
  [[nodiscard]] std::optional<uint64_t> closing_number(std::string_view name) const;

 private:
  [[nodiscard]] Status read_mark();

  std::string mark_;  // empty until the first line has come
  std::string tail_;
  uint64_t crc_ = 0;  // of what was returned
  bool whole_ = false;
};

}  // namespace chainring::cli
