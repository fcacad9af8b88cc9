#include "base/world/log_frame.h"

#include <xxhash.h>

#include "base/bytes.h"
#include "base/check.h"

namespace chainring {
namespace {

struct FrameHeader {
  uint64_t checksum = 0;
  uint64_t synced = 0;
  uint32_t length = 0;
  uint32_t type = 0;  // with the three zeros
  void fields(auto& a) { a(checksum, synced, length, type); }
};

uint64_t frame_checksum(std::string_view frame, FramePlace place) {
  frame.remove_prefix(sizeof(uint64_t));
  return XXH3_64bits_withSeed(frame.data(), frame.size(), place.file * 0x9e3779b97f4a7c15ULL + place.position);
}

std::optional<FrameHeader> read_frame_header(std::string_view bytes, uint64_t position) {
  const std::optional<FrameHeader> header = decode<FrameHeader>(bytes.substr(0, kLogFrameHeaderBytes));
  return header && (header->type == 1 || header->type == 2) && header->synced <= position ? header : std::nullopt;
}

}  // namespace

void finish_log_frame(std::span<char> frame, FramePlace place, uint64_t synced, uint8_t type) {
  const size_t length = frame.size() - kLogFrameHeaderBytes;
  ASSERT(length <= UINT32_MAX, "logs limit their entries");
  encode(FrameHeader{0, synced, static_cast<uint32_t>(length), type}).copy(frame.data(), kLogFrameHeaderBytes);
  encode(frame_checksum({frame.data(), frame.size()}, place)).copy(frame.data(), sizeof(uint64_t));
}

std::optional<size_t> log_frame_size(std::string_view bytes, uint64_t position) {
  const std::optional<FrameHeader> header = read_frame_header(bytes, position);
  return header ? std::optional(kLogFrameHeaderBytes + header->length) : std::nullopt;
}

std::optional<LogFrame> read_log_frame(std::string_view bytes, FramePlace place) {
  const std::optional<FrameHeader> header = read_frame_header(bytes, place.position);
  if (!header || header->length > bytes.size() - kLogFrameHeaderBytes) return std::nullopt;
  const std::string_view frame = bytes.substr(0, kLogFrameHeaderBytes + header->length);
  if (header->checksum != frame_checksum(frame, place)) return std::nullopt;
  return LogFrame{static_cast<uint8_t>(header->type), header->synced, frame.substr(kLogFrameHeaderBytes)};
}

}  // namespace chainring
