#include "transfer/scan/key_digests.h"

#include <algorithm>
#include <unordered_map>
#include <unordered_set>

#include "engine/rdb/rdb_reader.h"
#include "engine/rdb/rdb_writer.h"

namespace chainring::transfer {

Status KeyDigests::add(const DumpedKey& key) {
  const std::hash<std::string_view> hash;
  const uint64_t id = hash(key.name) + key.db;
  // A deadline that was computed from a TTL differs a little from scan to scan.
  const Millis compared = key.is_deadline_exact || key.deadline == engine::kNoDeadline ? key.deadline : 0;
  record_.clear();
  engine::RdbWriter writer(record_);
  writer.little_endian(id, 8);
  writer.little_endian(hash(key.payload) + static_cast<uint64_t>(compared), 8);
  Bucket& bucket = buckets_[id % kBucketCount];
  bucket.sum += hash(record_);
  ++bucket.keys;
  writer.little_endian(static_cast<uint64_t>(key.deadline), 8);
  writer.string(key.name.substr(0, kShownNameBytesMax));
  return file_.append(record_);
}

Status KeyDigests::visit(const std::vector<bool>& buckets, const Visit& take) {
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
    const Digest digest{reader.little_endian(8), reader.little_endian(8), static_cast<Millis>(reader.little_endian(8))};
    reader.string(name);
    if (buckets[digest.id % kBucketCount]) take(digest, name);
  }
  return reader.status();
}

Result<KeyDifferences> KeyDigests::compare(KeyDigests& later, Millis now, uint64_t keys_max) {
  KeyDifferences found;
  std::vector<bool> chosen(kBucketCount);
  uint64_t keys = 0;
  for (size_t i = 0; i < kBucketCount; ++i) {
    if (buckets_[i].sum == later.buckets_[i].sum) continue;
    keys += std::max(buckets_[i].keys, later.buckets_[i].keys);
    found.is_complete = keys <= keys_max;
    chosen[i] = found.is_complete;
  }
  std::unordered_map<uint64_t, uint64_t> before;
  std::unordered_set<uint64_t> judged;
  Status status = visit(chosen, [&](const Digest& key, std::string_view) { before[key.id] = key.contents; });
  if (!status.ok()) return status;
  status = later.visit(chosen, [&](const Digest& key, std::string_view name) {
    if (!judged.insert(key.id).second) return;
    const auto old = before.find(key.id);
    if (old == before.end()) return found.added.add(name);
    if (old->second != key.contents) found.changed.add(name);
  });
  if (!status.ok()) return status;
  status = visit(chosen, [&](const Digest& key, std::string_view name) {
    if (key.deadline > now && judged.insert(key.id).second) found.deleted.add(name);
  });
  if (!status.ok()) return status;
  return found;
}

}  // namespace chainring::transfer
