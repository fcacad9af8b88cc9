#include "transfer/scan/key_digests.h"

#include <algorithm>
#include <unordered_map>
#include <unordered_set>

#include "engine/rdb/rdb_reader.h"
#include "engine/rdb/rdb_writer.h"

namespace chainring::transfer {

bool KeyDigests::Contents::matches(const Contents& other) const {
  return hash == other.hash && std::min(deadline - other.deadline, other.deadline - deadline) <= slack + other.slack;
}

Status KeyDigests::add(const DumpedKey& key) {
  const std::hash<std::string_view> hash;
  const uint64_t id = hash(key.name) + key.db;
  const bool is_exact = key.is_deadline_exact || key.deadline == engine::kNoDeadline;
  const auto deadline = static_cast<uint64_t>(key.deadline);
  const auto slack = static_cast<uint64_t>(is_exact ? 0 : key.reply_delay + kClockSlack);
  record_.clear();
  engine::RdbWriter writer(record_);
  writer.little_endian(id, 8);
  writer.little_endian(hash(key.payload) + (is_exact ? deadline : 0), 8);
  Bucket& bucket = buckets_[id % kBucketCount];
  bucket.sum.hash += hash(record_);
  bucket.sum.deadline += deadline;
  bucket.sum.slack += slack;
  ++bucket.keys;
  writer.little_endian(deadline, 8);
  writer.little_endian(slack, 8);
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
    const Digest digest{reader.little_endian(8),
                        {reader.little_endian(8), reader.little_endian(8), reader.little_endian(8)}};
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
    if (buckets_[i].sum.matches(later.buckets_[i].sum)) continue;
    keys += std::max(buckets_[i].keys, later.buckets_[i].keys);
    found.is_complete = keys <= keys_max;
    chosen[i] = found.is_complete;
  }
  std::unordered_map<uint64_t, Contents> before;
  std::unordered_set<uint64_t> judged;
  Status status = visit(chosen, [&](const Digest& key, std::string_view) { before[key.id] = key.contents; });
  if (!status.ok()) return status;
  status = later.visit(chosen, [&](const Digest& key, std::string_view name) {
    if (!judged.insert(key.id).second) return;
    const auto old = before.find(key.id);
    if (old == before.end()) return found.added.add(name);
    if (!old->second.matches(key.contents)) found.changed.add(name);
  });
  if (!status.ok()) return status;
  status = visit(chosen, [&](const Digest& key, std::string_view name) {
    if (static_cast<Millis>(key.contents.deadline) > now && judged.insert(key.id).second) found.deleted.add(name);
  });
  if (!status.ok()) return status;
  return found;
}

}  // namespace chainring::transfer
