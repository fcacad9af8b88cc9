#include "transfer/scan/key_digests.h"

#include <algorithm>
#include <map>
#include <unordered_map>
#include <unordered_set>

#include "engine/rdb/rdb_reader.h"
#include "engine/rdb/rdb_value.h"
#include "engine/rdb/rdb_writer.h"

namespace chainring::transfer {
namespace {

// The hashes of the parts of a value, by the time at which they expire. When fields of a hash expire, the server may
// also change the order and the encoding of the others. So a hash or set counts as the sum of its elements.
std::map<Millis, uint64_t> hashes_by_deadline(std::string_view payload) {
  const std::hash<std::string_view> hash;
  std::map<Millis, uint64_t> sums;
  engine::RdbValue piece;
  std::string element;
  const auto add_piece = [&] {
    const bool has_fields = piece.type == engine::ValueType::hash;
    if (!has_fields && piece.type != engine::ValueType::set) return false;
    for (size_t i = 0; i < piece.elements.size(); i += has_fields ? 2 : 1) {
      const Millis deadline = piece.deadlines.empty() ? engine::kNoDeadline : piece.deadlines[i / 2];
      element.clear();
      engine::RdbWriter writer(element);
      writer.little_endian(static_cast<uint64_t>(deadline), 8);
      writer.little_endian(hash(piece.elements[i]), 8);
      if (has_fields) writer.little_endian(hash(piece.elements[i + 1]), 8);
      sums[deadline] += hash(element);
    }
    return true;
  };
  const bool is_summed = !payload.starts_with(static_cast<char>(engine::RdbForm::string)) &&
                         engine::verify_payload(payload).ok() &&
                         engine::read_payload(payload, SIZE_MAX, piece, nullptr, add_piece) == engine::RdbFault::none;
  if (is_summed && !sums.empty()) return sums;
  return {{engine::kNoDeadline, hash(payload)}};
}

}  // namespace

bool KeyDigests::Contents::matches(const Contents& other) const {
  return hash == other.hash && std::min(deadline - other.deadline, other.deadline - deadline) <= slack + other.slack;
}

Status KeyDigests::add(const DumpedKey& key) {
  const bool is_exact = key.is_deadline_exact || key.deadline == engine::kNoDeadline;
  record_.clear();
  engine::RdbWriter writer(record_);
  writer.little_endian(std::hash<std::string_view>()(key.name) + key.db, 8);
  writer.little_endian(static_cast<uint64_t>(key.deadline), 8);
  writer.length(static_cast<uint64_t>(is_exact ? 0 : key.reply_delay + kClockSlack));
  const std::map<Millis, uint64_t> parts = hashes_by_deadline(key.payload);
  writer.length(parts.size());
  for (const auto& [deadline, hash] : parts) {
    writer.little_endian(static_cast<uint64_t>(deadline), 8);
    writer.little_endian(hash, 8);
  }
  writer.string(key.name.substr(0, kShownNameBytesMax));
  return file_.append(record_);
}

Status KeyDigests::visit(const std::vector<bool>& buckets, Millis now, const Visit& take) {
  const Result<std::shared_ptr<TemporaryFile>> file = file_.flush();
  if (!file) return file.status();
  uint64_t offset = 0;
  const auto next_piece = [&] {
    Result<std::string> piece = (*file)->read(offset, UINT64_MAX);
    if (piece) offset += piece->size();
    return piece;
  };
  engine::RdbReader reader(next_piece, nullptr);
  for (std::string name; reader.has(1) && !reader.failed();) {
    Digest digest{reader.little_endian(8), {0, reader.little_endian(8), reader.length()}};
    Contents& contents = digest.contents;
    if (contents.slack == 0) contents.hash = contents.deadline;
    for (uint64_t parts = reader.length(); parts > 0 && !reader.failed(); --parts) {
      const auto part_deadline = static_cast<Millis>(reader.little_endian(8));
      const uint64_t hash = reader.little_endian(8);
      if (part_deadline <= now) continue;
      contents.hash += hash;
      digest.is_live = static_cast<Millis>(contents.deadline - contents.slack) > now;
    }
    reader.string(name);
    if (buckets[digest.id % kBucketCount]) take(digest, name);
  }
  return reader.status();
}

Result<std::vector<KeyDigests::Bucket>> KeyDigests::sums(Millis now) {
  std::vector<Bucket> buckets(kBucketCount);
  Status status = visit(std::vector<bool>(kBucketCount, true), now, [&](const Digest& key, std::string_view) {
    Bucket& bucket = buckets[key.id % kBucketCount];
    ++bucket.keys;
    if (!key.is_live) return;
    record_.clear();
    engine::RdbWriter writer(record_);
    writer.little_endian(key.id, 8);
    writer.little_endian(key.contents.hash, 8);
    bucket.sum.hash += std::hash<std::string>()(record_);
    bucket.sum.deadline += key.contents.deadline;
    bucket.sum.slack += key.contents.slack;
  });
  if (!status.ok()) return status;
  return buckets;
}

Status KeyDigests::compare_keys(KeyDigests& later, const std::vector<bool>& chosen, Millis now, KeyDifferences& found) {
  std::unordered_map<uint64_t, Digest> before;
  std::unordered_set<uint64_t> judged;
  Status status = visit(chosen, now, [&](const Digest& key, std::string_view) { before[key.id] = key; });
  if (!status.ok()) return status;
  status = later.visit(chosen, now, [&](const Digest& key, std::string_view name) {
    if (!judged.insert(key.id).second) return;
    if (const auto old = before.find(key.id); old == before.end()) {
      if (key.is_live) found.added.add(name);
    } else if ((key.is_live || old->second.is_live) && !old->second.contents.matches(key.contents)) {
      found.changed.add(name);
    }
  });
  if (!status.ok()) return status;
  return visit(chosen, now, [&](const Digest& key, std::string_view name) {
    if (key.is_live && judged.insert(key.id).second) found.deleted.add(name);
  });
}

// Sums also differ where SCAN has repeated a key. So the rounds go on until one has found a real difference.
Result<KeyDifferences> KeyDigests::compare(KeyDigests& later, Millis now, uint64_t keys_max) {
  const Result<std::vector<Bucket>> first = sums(now), second = later.sums(now);
  if (!first || !second) return first ? second.status() : first.status();
  KeyDifferences found;
  size_t next = 0;
  while (next < kBucketCount && found.added.count + found.changed.count + found.deleted.count == 0) {
    std::vector<bool> chosen(kBucketCount);
    uint64_t keys = 0;
    for (; next < kBucketCount; ++next) {
      const Bucket &before = (*first)[next], &after = (*second)[next];
      if (before.sum.matches(after.sum)) continue;
      if (keys >= keys_max) break;
      keys += std::max(before.keys, after.keys);
      chosen[next] = true;
    }
    if (keys == 0) break;
    if (Status compared = compare_keys(later, chosen, now, found); !compared.ok()) return compared;
  }
  found.is_complete = next == kBucketCount;
  return found;
}

}  // namespace chainring::transfer
