#include "transfer/import_locks.h"

#include "base/hex_bytes.h"
#include "base/text.h"
#include "coordinator/locks/lock_commands.h"
#include "transfer/import_totals.h"

namespace chainring::transfer {
namespace {

constexpr std::string_view kStandInPrefix = "chainring:import:";
// A lock is written with one command. Half of that command's limit is left for the encoding.
constexpr size_t kImportedLockBytesMax = coordinator::kLockCommandBytesMax / 2;

}  // namespace

bool LockNames::has(std::string_view key) const {
  return protocol::is_lock_key(key, prefixes, placement) || placement.is_too_long_for_pattern(key);
}

bool LockNames::fits(std::string_view name, std::string_view string_value) const {
  return protocol::is_lock_key(name, prefixes, placement) && name.size() <= coordinator::kLockKeyBytesMax &&
         string_value.size() <= coordinator::kLockValueBytesMax;
}

bool LockNames::fits(const engine::RdbRecord& record) const {
  const engine::RdbValue& value = record.value;
  if (!record.last) return false;
  if (value.type == engine::ValueType::string) return fits(record.key, value.text);
  size_t bytes = 0;
  for (size_t i = 0; i < value.elements.size(); ++i) bytes += value.elements[i].size();
  return bytes <= kImportedLockBytesMax && fits(record.key, "");
}

Status LockNames::too_large(std::string_view name) const {
  if (!protocol::is_lock_key(name, prefixes, placement)) {
    return {ErrorCode::invalid_argument,
            concat("the key ", quoted_name(name), " matches a lock pattern, but its name has more than ",
                   protocol::kPlacementKeyBytesMax,
                   " bytes; rename the key, add the pattern after the import, or add --skip-unsupported to leave the "
                   "key out")};
  }
  return {ErrorCode::invalid_argument,
          concat("the key ", quoted_name(name),
                 " has the name of a Raft lock, but is too large for a lock; rename the key, use a cluster with other "
                 "lock-prefixes or lock patterns, or add --skip-unsupported to leave the key out")};
}

std::string LockStandIns::name_for(std::string_view lock) { return concat(kStandInPrefix, hex_of_bytes(lock)); }

void LockStandIns::remove(uint64_t db, std::string_view lock) {
  const auto found = locks_.find(std::string(lock));
  if (found != locks_.end() && found->second.reset(db).none()) locks_.erase(found);
}

void LockStandIns::swap_databases(uint64_t first, uint64_t second) {
  for (auto& [name, databases] : locks_) {
    if (databases[first] != databases[second]) databases.flip(first).flip(second);
  }
}

}  // namespace chainring::transfer
