#include "node/disk/map_format.h"

#include "base/bytes.h"
#include "base/text.h"
#include "base/world/log_frame.h"
#include "node/disk/name_parts.h"

namespace chainring::node {
namespace {

constexpr uint8_t kMapFrame = 1;
constexpr uint8_t kAmendmentFrame = 2;
constexpr std::string_view kMapSuffix = ".map";

}  // namespace

std::string map_file_name(std::string_view node, uint64_t cluster_id) {
  return concat(node, '-', hex(cluster_id), kMapSuffix);
}

std::optional<uint64_t> cluster_of_map_file(std::string_view name, std::string_view node) {
  std::string_view rest = name;
  uint64_t cluster_id = 0;
  if (!take_suffix(rest, kMapSuffix) || !take_last_number(rest, 16, cluster_id)) return std::nullopt;
  return name == map_file_name(node, cluster_id) ? std::optional(cluster_id) : std::nullopt;
}

std::string map_file_bytes(const StoredMap& map) {
  std::string bytes(kLogFrameHeaderBytes, '\0');
  VersionedWriter{bytes, map.wire_version}(map);
  finish_log_frame(bytes, {}, 0, kMapFrame);
  return bytes;
}

std::string map_amendment_bytes(const StoredMap& map, uint64_t file_bytes, const MapAmendment& amendment) {
  std::string bytes(kLogFrameHeaderBytes, '\0');
  VersionedWriter{bytes, map.wire_version}(amendment);
  finish_log_frame(bytes, {map.serial, file_bytes}, file_bytes, kAmendmentFrame);
  return bytes;
}

WireVersion version_of_map_file(std::string_view bytes) {
  uint32_t format = 0;
  WireVersion version = 0;
  if (const std::optional<LogFrame> frame = read_log_frame(bytes, {})) ByteReader{frame->payload}(format, version);
  return format > kMapFormatWithoutVersion ? version : 0;
}

Result<StoredMap> parse_map_file(std::string_view bytes) {
  const std::optional<LogFrame> frame = read_log_frame(bytes, {});
  if (!frame || frame->type != kMapFrame) return Status(ErrorCode::corrupt, "it is damaged");
  uint32_t format = 0;
  ByteReader{frame->payload}(format);
  if (format > kMapFormat) return Status(ErrorCode::corrupt, "a later release has written it");
  std::optional<StoredMap> map = decode<StoredMap>(frame->payload, version_of_map_file(bytes));
  if (!map) return Status(ErrorCode::corrupt, "it is malformed");
  size_t position = kLogFrameHeaderBytes + frame->payload.size();
  while (const std::optional<LogFrame> next = read_log_frame(bytes.substr(position), {map->serial, position})) {
    std::optional<MapAmendment> amendment = decode<MapAmendment>(next->payload, map->wire_version);
    if (next->type != kAmendmentFrame || !amendment || !amendment->scripts.apply_to(map->scripts)) break;
    map->settings = std::move(amendment->settings);
    position += kLogFrameHeaderBytes + next->payload.size();
  }
  return *std::move(map);
}

}  // namespace chainring::node
