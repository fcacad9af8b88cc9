#include "engine/stream/rdb_stream_reader.h"

#include <algorithm>
#include <optional>
#include <set>

#include "base/bytes.h"
#include "base/text.h"
#include "engine/rdb/compact.h"
#include "engine/rdb/rdb_writer.h"

namespace chainring::engine {
namespace {

// Entries of one listpack are stored with the differences to its first id, and those that have the fields of its first
// entry without fields. Flags of an entry:
constexpr int64_t kDeleted = 1;
constexpr int64_t kSameFields = 2;

// Of the entries of one listpack, each of which gets a copy of the fields that they share.
constexpr uint64_t kUnpackedBytesMax = 2 * kRdbPackedBytesMax;
constexpr size_t kIdBytes = 16;
constexpr size_t kUnassigned = RdbStream::kNoConsumer - 1;  // no list of the group has named the pending entry yet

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

// The texts of a listpack, taken one after the other. Each fault leaves failed() true.
class Items {
 public:
  explicit Items(Texts& texts) : texts_(texts) {}
  [[nodiscard]] bool failed() const { return failed_; }
  [[nodiscard]] bool at_end() const { return at_ == texts_.size(); }
  [[nodiscard]] size_t left() const { return texts_.size() - at_; }
  std::string text() {
    if (at_ == texts_.size()) failed_ = true;
    return failed_ ? std::string() : std::move(texts_[at_++]);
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
  Texts& texts_;
  size_t at_ = 0;
  bool failed_ = false;
};

// Returns whether the entry is there, and not a deleted one.
bool read_entry(Items& items, const RdbStreamId& first, const Texts& shared_fields, RdbStream::Entry& entry,
                RdbSteps& steps) {
  const int64_t flags = items.number();
  entry.id.ms = first.ms + static_cast<uint64_t>(items.number());
  entry.id.sequence = first.sequence + static_cast<uint64_t>(items.number());
  if ((flags & kSameFields) != 0) {
    for (const std::string& field : shared_fields) {
      steps.append(entry.fields.emplace_back(), field);
      entry.fields.push_back(items.text());
    }
  } else {
    for (size_t texts = 2 * items.count(); texts > 0 && !items.failed(); --texts) entry.fields.push_back(items.text());
  }
  items.number();  // how many texts the entry has, for readers that come from behind
  return (flags & kDeleted) == 0;
}

// Reads a list of ids, and calls assign(pending) for each. Returns false unless each is pending, and named only once.
template <class Assign>
bool assign_pending(RdbReader& reader, RdbStream::Group& group, const Assign& assign) {
  for (uint64_t count = reader.length(); count > 0 && !reader.failed(); --count) {
    reader.steps().step(RdbSteps::kElement);
    const RdbStreamId id = read_id(reader.raw(kIdBytes));
    const auto pending = std::ranges::lower_bound(group.pending, id, {}, &RdbStream::Pending::id);
    if (pending == group.pending.end() || pending->id != id || pending->consumer != kUnassigned) return false;
    assign(*pending);
  }
  return true;
}

// Redis lists the entries that XNACK has released in the order of their release.
bool read_released(RdbReader& reader, RdbStream::Group& group) {
  int64_t rank = 0;
  return assign_pending(reader, group, [&](RdbStream::Pending& pending) {
    pending.consumer = RdbStream::kNoConsumer;
    pending.delivered_at = rank++;
  });
}

// The bytes with which our AUX field of active times begins.
std::string_view active_times_mark() {
  static const std::string mark = [] {
    std::string bytes;
    RdbWriter writer(bytes);
    writer.opcode(RdbOpcode::aux);
    writer.string(kAuxActiveTimes);
    return bytes;
  }();
  return mark;
}

}  // namespace

bool RdbStreamReader::read_part(RdbStream& stream, uint64_t& bytes) {
  if (left_ > 0) {
    --left_;
    return stage_ == Stage::nodes ? read_node(stream, bytes) : read_group(stream, stream.groups.emplace_back());
  }
  switch (stage_) {
    case Stage::begin:
      left_ = reader_.length();
      stage_ = Stage::nodes;
      return true;
    case Stage::nodes:
      if (!read_counters(stream)) return false;
      left_ = reader_.length();
      stage_ = Stage::groups;
      return true;
    case Stage::groups:
      if (form_ >= RdbForm::stream_with_producers) skip_producers();
      stage_ = Stage::active_times;
      return true;
    default:
      if (reader_.skip_if_next(active_times_mark())) return read_active_times(stream);
      stage_ = Stage::done;
      return true;
  }
}

// [entries][deleted ones][fields][field ...][0] and the entries.
bool RdbStreamReader::read_node(RdbStream& stream, uint64_t& bytes) {
  const std::string key = reader_.string();
  std::string packed = reader_.string(kRdbPackedBytesMax);
  if (reader_.failed() || key.size() != kIdBytes) return false;
  const RdbStreamId first = read_id(key);
  if (keeps_packed_) {
    stream.blocks.push_back({first, std::move(packed)});
    return true;
  }
  Texts texts;
  if (!read_listpack(packed, texts, reader_.steps())) return false;
  Items items(texts);
  int64_t living = items.number();
  const int64_t deleted = items.number();
  Texts fields;
  for (size_t count = items.count(); count > 0 && !items.failed(); --count) fields.push_back(items.text());
  if (items.number() != 0 || items.failed() || living < 0 || deleted < 0) return false;
  for (const uint64_t bytes_max = bytes + kUnpackedBytesMax; !items.at_end();) {
    RdbStream::Entry entry;
    const bool lives = read_entry(items, first, fields, entry, reader_.steps());
    for (const std::string& text : entry.fields) {
      bytes += sizeof(std::string) + text.size();
      reader_.steps().step(text.size());
    }
    if (items.failed() || entry.fields.empty() || bytes > bytes_max) return false;
    if (!lives) continue;
    if (entry.id <= top_) return false;
    top_ = entry.id;
    if (++entries_ == 1) bottom_ = entry.id;
    --living;
    stream.entries.push_back(std::move(entry));
  }
  return living == 0;
}

bool RdbStreamReader::read_counters(RdbStream& stream) {
  const uint64_t length = reader_.length();
  stream.last = read_lengths(reader_);
  stream.max_deleted = {};
  stream.entries_added = length;
  if (form_ != RdbForm::stream_first) {
    read_lengths(reader_);  // the first id, which the entries tell
    stream.max_deleted = read_lengths(reader_);
    stream.entries_added = reader_.length();
  }
  if (keeps_packed_) return true;
  return length == entries_ && top_ <= stream.last && length <= stream.entries_added &&
         stream.entries_added <= INT64_MAX;
}

bool RdbStreamReader::read_group(const RdbStream& stream, RdbStream::Group& group) {
  group.name = reader_.string();
  group.last = read_lengths(reader_);
  group.entries_read =
      form_ == RdbForm::stream_first ? entries_up_to(stream, group.last) : static_cast<int64_t>(reader_.length());
  for (uint64_t count = reader_.length(); count > 0 && !reader_.failed(); --count) {
    const RdbStreamId id = read_id(reader_.raw(kIdBytes));
    if (!group.pending.empty() && id <= group.pending.back().id) return false;
    const auto delivered_at = static_cast<Millis>(reader_.little_endian(8));
    group.pending.push_back({id, delivered_at, reader_.length(), kUnassigned});
  }
  if (!read_consumers(group)) return false;
  if (form_ >= RdbForm::stream_with_released && !read_released(reader_, group)) return false;
  return std::ranges::none_of(group.pending, [this](const RdbStream::Pending& pending) {
    reader_.steps().step();
    return pending.consumer == kUnassigned;
  });
}

bool RdbStreamReader::read_consumers(RdbStream::Group& group) {
  std::set<std::string> names;
  for (uint64_t count = reader_.length(); count > 0 && !reader_.failed(); --count) {
    RdbStream::Consumer consumer{reader_.string(), static_cast<Millis>(reader_.little_endian(8))};
    consumer.active_at =
        form_ >= RdbForm::stream_with_active_times ? static_cast<Millis>(reader_.little_endian(8)) : consumer.seen_at;
    const bool stands_in = consumer.seen_at == 0 && consumer.name.starts_with(kRdbStandInPrefix);
    const size_t index = stands_in ? RdbStream::kNoConsumer : group.consumers.size();
    if (!assign_pending(reader_, group, [&](RdbStream::Pending& pending) { pending.consumer = index; })) return false;
    if (!names.insert(consumer.name).second) return false;
    if (!stands_in) group.consumers.push_back(std::move(consumer));
  }
  return true;
}

// Redis 5 and 6 did not count what a group has read. Later versions assume that no entry was ever deleted when they
// load such a stream, and set the counter if the group stands at either end.
int64_t RdbStreamReader::entries_up_to(const RdbStream& stream, const RdbStreamId& id) const {
  if (entries_ == 0 || id < bottom_) return 0;
  if (id == stream.last) return static_cast<int64_t>(entries_);
  return id == bottom_ ? 1 : -1;
}

// With IDMP, XADD of Redis remembers the latest entries of each producer for a while. Chainring lacks that option.
void RdbStreamReader::skip_producers() {
  read_lengths(reader_);  // for how long, and how many entries
  for (uint64_t producers = reader_.length(); producers > 0 && !reader_.failed(); --producers) {
    reader_.skip_string();
    for (uint64_t entries = reader_.length(); entries > 0 && !reader_.failed(); --entries) {
      reader_.skip_string();
      read_lengths(reader_);
    }
  }
  read_lengths(reader_);  // how many entries were added, and how many were duplicates
}

bool RdbStreamReader::read_active_times(RdbStream& stream) {
  const std::string text = reader_.string(kRdbPackedBytesMax);
  ByteReader in(text);
  for (; !in.rest().empty() && !in.failed(); reader_.steps().step()) {
    RdbStream::ActiveTime& one = stream.active_times.emplace_back();
    in(one.group, one.consumer, one.time);
  }
  return !in.failed();
}

}  // namespace chainring::engine
