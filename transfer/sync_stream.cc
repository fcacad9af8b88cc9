#include "transfer/sync_stream.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "base/utf8.h"
#include "engine/rdb/crc64.h"
#include "engine/rdb/rdb_reader.h"
#include "engine/rdb/rdb_writer.h"
#include "protocol/error_kind.h"

namespace chainring::transfer {
namespace {

constexpr size_t kSyncTailBytes = 4096;
constexpr size_t kSyncMarkBytes = 40;
constexpr std::string_view kBeforeMark = "$EOF:", kBeforeError = "\r\n-", kLineEnd = "\r\n";

}  // namespace

Status SyncStream::read_first_line() {
  tail_.erase(0, tail_.find_first_not_of('\n'));  // they keep the connection alive
  const size_t end = tail_.find(kLineEnd);
  if (end == std::string::npos && tail_.size() <= kSyncTailBytes) return {};
  if (tail_.starts_with('-'))
    return {ErrorCode::unavailable, printable(tail_.substr(1, end - 1)), protocol::error_kind(tail_)};
  if (sender_ == Sender::redis && tail_.starts_with('$')) left_ = parse_uint(tail_.substr(1, end - 1));
  if (left_) {
    tail_.erase(0, end + kLineEnd.size());
    return {};
  }
  if (!tail_.starts_with(kBeforeMark) || end != kBeforeMark.size() + kSyncMarkBytes) {
    return {ErrorCode::corrupt, "the answer to SYNC does not begin with $EOF: and a mark"};
  }
  mark_ = tail_.substr(kBeforeMark.size(), kSyncMarkBytes);
  tail_.erase(0, end + kLineEnd.size());
  return {};
}

Result<std::string> SyncStream::feed(std::string_view bytes) {
  tail_.append(bytes);
  if (mark_.empty() && !left_) {
    if (Status read = read_first_line(); !read.ok()) return read;
  }
  if (left_) {
    std::string piece = tail_.substr(0, *left_);
    tail_.erase(0, piece.size());
    *left_ -= piece.size();
    whole_ = *left_ == 0;
    return piece;
  }
  if (mark_.empty()) return std::string();
  const bool ends = tail_.ends_with(mark_);
  const size_t before_tail = tail_.size() - std::min(tail_.size(), kSyncTailBytes);
  std::string piece = std::exchange(tail_, tail_.substr(before_tail));
  piece.resize(ends ? piece.size() - kSyncMarkBytes : before_tail);
  if (sender_ == Sender::router) crc_ = engine::crc64(piece, crc_);
  // Bytes that end with their own CRC have the CRC 0.
  if (ends && (crc_ != 0 || piece.empty())) return Status(ErrorCode::corrupt, "the file came with a wrong checksum");
  whole_ = ends;
  return piece;
}

Status SyncStream::failure() const {
  const size_t at = tail_.rfind(kBeforeError);
  if (at == std::string::npos || !tail_.ends_with(kLineEnd)) return {};
  const size_t begin = at + kBeforeError.size();
  const std::string error = tail_.substr(begin, tail_.size() - kLineEnd.size() - begin);
  const ErrorKind kind = protocol::error_kind(error);
  if (kind == ErrorKind::none) return {};
  return {ErrorCode::unavailable, printable(error.substr(error.find(' ') + 1)), kind};
}

std::optional<uint64_t> SyncStream::closing_number(std::string_view name) const {
  std::string field;
  engine::RdbWriter(field).string(name);
  const size_t at = tail_.rfind(field);
  if (at == std::string::npos) return std::nullopt;
  return parse_uint(engine::RdbReader(std::string_view(tail_).substr(at + field.size()), 0).string());
}

}  // namespace chainring::transfer
