#include "engine/rdb/rdb_stream.h"

#include <algorithm>
#include <map>
#include <optional>
#include <span>

#include "base/check.h"
#include "base/text.h"
#include "engine/packed/listpack.h"
#include "engine/rdb/compact.h"

namespace chainring::engine {
namespace {

// Entries of one listpack are stored with the differences to its first id, and those that have the fields of its first
// entry without fields. Flags of an entry:
constexpr int64_t kDeleted = 1;
constexpr int64_t kSameFields = 2;

constexpr size_t kEntriesPerListpack = 100;
constexpr size_t kBytesPerListpack = size_t{1} << 20;  // with an entry more
constexpr size_t kIdBytes = 16;

RdbStreamId read_id(std::string_view bytes) {
  RdbStreamId id;
  for (size_t i = 0; i < bytes.size(); ++i) {
    uint64_t& half = i < 8 ? id.ms : id.sequence;
    half = half << 8 | static_cast<uint8_t>(bytes[i]);
  }
  return id;
}

RdbStreamId read_lengths(RdbReader& reader) {
  const uint64_t ms = reader.length();
  return {ms, reader.length()};
}

void write_lengths(const RdbStreamId& id, RdbWriter& writer) {
  writer.length(id.ms);
  writer.length(id.sequence);
}

// The texts of a listpack, taken one after the other. Each fault leaves failed() true.
class Items {
 public:
  explicit Items(const Texts& texts) : texts_(texts) {}
  [[nodiscard]] bool failed() const { return failed_; }
  [[nodiscard]] bool at_end() const { return at_ == texts_.size(); }
  [[nodiscard]] size_t left() const { return texts_.size() - at_; }
  std::string text() {
    if (at_ == texts_.size()) failed_ = true;
    return failed_ ? std::string() : texts_[at_++];
  }
  int64_t number() {
    const std::optional<int64_t> number = parse_int(text());
    if (!number) failed_ = true;
    return number.value_or(0);
  }
  // A number of things that are still to come.
  size_t count() {
    const int64_t count = number();
    if (count < 0 || static_cast<uint64_t>(count) > left()) failed_ = true;
    return failed_ ? 0 : static_cast<size_t>(count);
  }

 private:
  const Texts& texts_;
  size_t at_ = 0;
  bool failed_ = false;
};

bool read_entry(Items& items, const RdbStreamId& first, const Texts& shared_fields, RdbStream& stream) {
  const int64_t flags = items.number();
  RdbStream::Entry entry;
  entry.id.ms = first.ms + static_cast<uint64_t>(items.number());
  entry.id.sequence = first.sequence + static_cast<uint64_t>(items.number());
  if ((flags & kSameFields) != 0) {
    for (const std::string& field : shared_fields) {
      entry.fields.push_back(field);
      entry.fields.push_back(items.text());
    }
  } else {
    for (size_t texts = 2 * items.count(); texts > 0 && !items.failed(); --texts) entry.fields.push_back(items.text());
  }
  items.number();  // how many texts the entry has, for readers that come from behind
  if (items.failed() || entry.fields.empty()) return false;
  if ((flags & kDeleted) != 0) return true;
  if (!stream.entries.empty() && entry.id <= stream.entries.back().id) return false;
  if (entry.id == RdbStreamId{}) return false;
  stream.entries.push_back(std::move(entry));
  return true;
}

// [entries][deleted ones][fields][field ...][0] and the entries.
bool read_node(RdbReader& reader, RdbStream& stream) {
  const std::string key = reader.string();
  const std::string bytes = reader.string();
  Texts texts;
  if (reader.failed() || key.size() != kIdBytes || !read_listpack(bytes, texts)) return false;
  Items items(texts);
  const int64_t living = items.number();
  const int64_t deleted = items.number();
  Texts fields;
  for (size_t count = items.count(); count > 0 && !items.failed(); --count) fields.push_back(items.text());
  if (items.number() != 0 || items.failed() || living < 0 || deleted < 0) return false;
  const size_t before = stream.entries.size();
  while (!items.at_end()) {
    reader.steps().step();
    if (!read_entry(items, read_id(key), fields, stream)) return false;
  }
  return stream.entries.size() - before == static_cast<size_t>(living);
}

bool read_group(RdbReader& reader, StreamForm form, RdbStream::Group& group) {
  group.name = reader.string();
  group.last = read_lengths(reader);
  if (form != StreamForm::first) group.entries_read = static_cast<int64_t>(reader.length());
  constexpr size_t kPendingBytes = kIdBytes + 8 + 1;
  std::map<RdbStreamId, size_t> places;
  for (uint64_t count = reader.count(kPendingBytes); count > 0 && !reader.failed(); --count) {
    RdbStream::Pending pending;
    pending.id = read_id(reader.raw(kIdBytes));
    pending.delivered_at = static_cast<Millis>(reader.little_endian(8));
    pending.deliveries = reader.length();
    pending.consumer = SIZE_MAX;
    if (!places.emplace(pending.id, group.pending.size()).second) return false;
    group.pending.push_back(pending);
  }
  for (uint64_t count = reader.count(10); count > 0 && !reader.failed(); --count) {
    RdbStream::Consumer consumer{reader.string(), static_cast<Millis>(reader.little_endian(8))};
    consumer.active_at =
        form == StreamForm::with_active_times ? static_cast<Millis>(reader.little_endian(8)) : consumer.seen_at;
    for (uint64_t owned = reader.count(kIdBytes); owned > 0 && !reader.failed(); --owned) {
      reader.steps().step();
      const auto place = places.find(read_id(reader.raw(kIdBytes)));
      if (place == places.end() || group.pending[place->second].consumer != SIZE_MAX) return false;
      group.pending[place->second].consumer = group.consumers.size();
    }
    const auto same_name = [&](const RdbStream::Consumer& other) { return other.name == consumer.name; };
    if (std::any_of(group.consumers.begin(), group.consumers.end(), same_name)) return false;
    group.consumers.push_back(std::move(consumer));
  }
  // What is pending is pending for somebody.
  return !reader.failed() && std::none_of(group.pending.begin(), group.pending.end(),
                                          [](const RdbStream::Pending& one) { return one.consumer == SIZE_MAX; });
}

std::string node_key(const RdbStreamId& id) {
  std::string key;
  RdbWriter writer(key);
  writer.big_endian(id.ms, 8);
  writer.big_endian(id.sequence, 8);
  return key;
}

// How many of the entries go into one listpack.
size_t entries_of_node(std::span<const RdbStream::Entry> entries) {
  size_t count = 0;
  for (size_t bytes = 0; count < std::min(entries.size(), kEntriesPerListpack) && bytes < kBytesPerListpack; ++count) {
    for (const std::string& text : entries[count].fields) bytes += text.size();
  }
  return count;
}

std::string node_bytes(std::span<const RdbStream::Entry> entries) {
  void* data = Listpack::make();
  Listpack pack(data);
  const auto add = [&](uint64_t number) { pack.append(std::to_string(static_cast<int64_t>(number))); };
  const std::vector<std::string>& first = entries.front().fields;
  add(entries.size());
  add(0);
  add(first.size() / 2);
  for (size_t i = 0; i < first.size(); i += 2) pack.append(first[i]);
  add(0);
  for (const RdbStream::Entry& entry : entries) {
    bool same = entry.fields.size() == first.size();
    for (size_t i = 0; same && i < first.size(); i += 2) same = entry.fields[i] == first[i];
    add(same ? kSameFields : 0);
    add(entry.id.ms - entries.front().id.ms);
    add(entry.id.sequence - entries.front().id.sequence);
    if (!same) add(entry.fields.size() / 2);
    for (size_t i = same ? 1 : 0; i < entry.fields.size(); i += same ? 2 : 1) pack.append(entry.fields[i]);
    add(same ? 3 + first.size() / 2 : 4 + entry.fields.size());
  }
  std::string bytes(pack.bytes());
  Listpack::free(pack.data());
  return bytes;
}

void write_group(const RdbStream::Group& group, RdbWriter& writer) {
  writer.string(group.name);
  write_lengths(group.last, writer);
  writer.length(static_cast<uint64_t>(group.entries_read));
  writer.length(group.pending.size());
  for (const RdbStream::Pending& pending : group.pending) {
    writer.raw(node_key(pending.id));
    writer.little_endian(static_cast<uint64_t>(pending.delivered_at), 8);
    writer.length(pending.deliveries);
  }
  writer.length(group.consumers.size());
  for (size_t i = 0; i < group.consumers.size(); ++i) {
    writer.string(group.consumers[i].name);
    writer.little_endian(static_cast<uint64_t>(group.consumers[i].seen_at), 8);
    const auto is_his = [i](const RdbStream::Pending& pending) { return pending.consumer == i; };
    writer.length(static_cast<uint64_t>(std::count_if(group.pending.begin(), group.pending.end(), is_his)));
    for (const RdbStream::Pending& pending : group.pending) {
      if (is_his(pending)) writer.raw(node_key(pending.id));
    }
  }
}

}  // namespace

bool read_stream(RdbReader& reader, StreamForm form, RdbStream& stream) {
  for (uint64_t nodes = reader.count(kIdBytes); nodes > 0; --nodes) {
    if (!read_node(reader, stream)) return false;
  }
  const uint64_t length = reader.length();
  stream.last = read_lengths(reader);
  stream.entries_added = length;
  if (form != StreamForm::first) {
    read_lengths(reader);  // the first id, which the entries tell
    stream.max_deleted = read_lengths(reader);
    stream.entries_added = reader.length();
  }
  if (reader.failed() || length != stream.entries.size()) return false;
  if (!stream.entries.empty() && stream.last < stream.entries.back().id) return false;
  if (stream.max_deleted > stream.last || stream.entries_added < length || stream.entries_added > INT64_MAX)
    return false;
  for (uint64_t groups = reader.count(5); groups > 0; --groups) {
    RdbStream::Group& group = stream.groups.emplace_back();
    if (!read_group(reader, form, group)) return false;
  }
  return !reader.failed();
}

void write_stream(const RdbStream& stream, RdbWriter& writer) {
  std::vector<std::span<const RdbStream::Entry>> nodes;
  for (std::span<const RdbStream::Entry> rest = stream.entries; !rest.empty();) {
    nodes.push_back(rest.first(entries_of_node(rest)));
    rest = rest.subspan(nodes.back().size());
    writer.steps().step(nodes.back().size() * kBytesPerElement);
  }
  writer.length(nodes.size());
  for (const auto& node : nodes) {
    writer.string(node_key(node.front().id));
    writer.string(node_bytes(node));
    writer.steps().step(node.size() * kBytesPerElement);
  }
  writer.length(stream.entries.size());
  write_lengths(stream.last, writer);
  write_lengths(stream.entries.empty() ? RdbStreamId{} : stream.entries.front().id, writer);
  write_lengths(stream.max_deleted, writer);
  writer.length(stream.entries_added);
  writer.length(stream.groups.size());
  for (const RdbStream::Group& group : stream.groups) write_group(group, writer);
}

}  // namespace chainring::engine
