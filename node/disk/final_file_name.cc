#include "node/disk/final_file_name.h"

#include "base/text.h"
#include "node/disk/name_parts.h"

namespace chainring::node {
namespace {

constexpr std::string_view kFinalMark = "-final";
constexpr std::string_view kFinalExtension = ".rdb";

}  // namespace

std::string FinalFileName::text() const {
  return concat(node, kFinalMark, '-', hex(cluster_id), '-', hex(log.writer), '-', log.ends_at, '-', first,
                kFinalExtension);
}

std::optional<FinalFileName> FinalFileName::parse(std::string_view name) {
  if (!take_suffix(name, kFinalExtension)) return std::nullopt;
  FinalFileName parsed;
  const bool has_numbers = take_last_number(name, 10, parsed.first) && take_last_number(name, 10, parsed.log.ends_at) &&
                           take_last_number(name, 16, parsed.log.writer) &&
                           take_last_number(name, 16, parsed.cluster_id);
  if (!has_numbers || !take_suffix(name, kFinalMark)) return std::nullopt;
  parsed.node = name;
  return parsed;
}

}  // namespace chainring::node
