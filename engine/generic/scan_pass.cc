#include "engine/generic/scan_pass.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "engine/keyspace/scanning.h"

namespace chainring::engine {
namespace {

constexpr uint64_t kEraBits = 0x7f;
constexpr uint64_t kLastPassBit = 0x80;

}  // namespace

uint64_t ScanPass::resume(uint64_t cursor) {
  if (era_ == 0 || cursor >= kLockCursorsBegin) return cursor;
  if ((cursor & kEraBits) != (era_ & kEraBits)) return 0;
  is_second_ = (cursor & kLastPassBit) != 0;
  return cursor & ~(kEraBits | kLastPassBit);
}

uint64_t ScanPass::advance(uint64_t cursor, uint64_t era) {
  if (std::exchange(era_, era) != era) {
    is_second_ = false;
    return 0;
  }
  const bool needs_second = cursor >= kLockCursorsBegin && era % 2 == 1;
  return needs_second && !std::exchange(is_second_, true) ? 0 : cursor;
}

uint64_t ScanPass::for_client(uint64_t cursor) const {
  if (era_ == 0 || cursor >= kLockCursorsBegin) return cursor;
  const bool is_last = is_second_ || era_ % 2 == 0;
  return (cursor & ~(kEraBits | kLastPassBit)) | (era_ & kEraBits) | (is_last ? kLastPassBit : 0);
}

uint64_t scan_count(std::span<const std::string_view> args) {
  uint64_t count = kScanCountDefault;
  for (size_t at = 2; at + 1 < args.size(); at += 2) {
    if (equals_ignoring_case(args[at], "count")) count = parse_uint(args[at + 1]).value_or(count);
  }
  return std::min(count, kScanCountMax);
}

}  // namespace chainring::engine
