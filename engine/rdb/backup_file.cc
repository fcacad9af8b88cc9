#include "engine/rdb/backup_file.h"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "base/text.h"

namespace chainring::engine {
namespace {

constexpr std::string_view kOriginField = "chainring-origin";  // "cluster_id version last_loss", in decimal
constexpr size_t kBackupHeadBytes = 256;                       // enough for the RDB header and that field

std::optional<BackupOrigin> origin_in(std::string head) {
  RdbFileReader reader([&]() -> Result<std::string> { return std::exchange(head, {}); });
  const RdbRecord& first = reader.record();
  if (!reader.next().ok() || first.kind != RdbRecord::Kind::aux || first.key != kOriginField) return std::nullopt;
  std::array<uint64_t, 3> numbers{};
  std::string_view rest = first.text;
  for (uint64_t& number : numbers) {
    const std::string_view word = rest.substr(0, rest.find(' '));
    const std::optional<uint64_t> parsed = parse_uint(word);
    if (!parsed) return std::nullopt;
    number = *parsed;
    rest.remove_prefix(std::min(rest.size(), word.size() + 1));
  }
  return BackupOrigin{numbers[0], numbers[1], numbers[2]};
}

bool may_replace_backup(const std::string& old_head, const std::string& fresh_head) {
  if (!old_head.starts_with("REDIS") && !old_head.starts_with("VALKEY")) return true;  // it is no backup
  const std::optional<BackupOrigin> old = origin_in(old_head), fresh = origin_in(fresh_head);
  return old && fresh && old->cluster_id == fresh->cluster_id && old->version >= fresh->last_loss;
}

std::string_view backup_extension(std::string_view name) { return name.ends_with(".rdb") ? ".rdb" : ""; }

}  // namespace

void write_origin(RdbFileWriter& file, const BackupOrigin& origin) {
  file.aux(kOriginField, concat(origin.cluster_id, ' ', origin.version, ' ', origin.last_loss));
}

bool has_backup_origin(std::string head) { return origin_in(std::move(head)).has_value(); }

std::string kept_backup_prefix(std::string_view name) {
  return concat(name.substr(0, name.size() - backup_extension(name).size()), ".kept-");
}

Result<std::string> keep_old_backup(Disk& disk, std::string_view name, std::string_view fresh,
                                    std::string_view writer) {
  const Result<std::string> old_head = disk.read_part(name, 0, kBackupHeadBytes);
  if (!old_head) {
    if (old_head.status().code() == ErrorCode::not_found) return std::string();
    return old_head.status();
  }
  const Result<std::string> fresh_head = disk.read_part(fresh, 0, kBackupHeadBytes);
  if (!fresh_head) return fresh_head.status();
  if (may_replace_backup(*old_head, *fresh_head)) return std::string();

  const Result<std::vector<std::string>> names = disk.list();
  if (!names) return names.status();
  const std::string prefix = kept_backup_prefix(name);
  uint64_t last = 0;
  for (const std::string_view other : *names) {
    if (!other.starts_with(prefix)) continue;
    const std::string_view rest = other.substr(prefix.size());
    last = std::max(last, parse_uint(rest.substr(0, rest.find('-'))).value_or(0));
  }
  std::string kept = concat(prefix, last + 1, '-', writer, backup_extension(name));
  const Status renamed = disk.rename(name, kept);
  if (renamed.ok()) return kept;
  if (renamed.code() == ErrorCode::not_found) return std::string();  // another writer has just kept it
  return renamed;
}

}  // namespace chainring::engine
