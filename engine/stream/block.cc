#include "engine/stream/block.h"

#include <array>

#include "base/check.h"

namespace chainring::engine {
namespace {

constexpr uint64_t kDeletedFlag = 1, kBlockNamesFlag = 2;
constexpr uint32_t kIdParts = 3;                 // flags, and the two numbers of the id
constexpr uint64_t kBlockBytesMax = 1ULL << 30;  // Listpack's limit
constexpr uint64_t kAroundTextBytes = 2 * 10;    // a text's length stands before and behind it
constexpr uint64_t kAroundEntryBytes = 128;

// Reads the elements of bytes from elsewhere, which may be anything.
class BlockCheck {
 public:
  explicit BlockCheck(const Listpack& pack) : pack_(pack), at_(pack.first()) {}

  [[nodiscard]] bool failed() const { return failed_; }
  [[nodiscard]] bool at_end() const { return failed_ || at_ == Listpack::kEnd; }
  int64_t integer() {
    if (at_end()) return fail();
    const Listpack::Element element = pack_.get(at_);
    at_ = pack_.next(at_);
    return element.is_integer ? element.integer : fail();
  }
  // Returns how many there were.
  int64_t skip(int64_t elements) {
    for (int64_t i = 0; i < elements && !failed_; ++i) {
      if (at_end()) return fail();
      at_ = pack_.next(at_);
    }
    return elements < 0 ? fail() : elements;
  }
  int64_t fail() {
    failed_ = true;
    return 0;
  }

 private:
  const Listpack& pack_;
  Listpack::Position at_;
  bool failed_ = false;
};

[[gnu::flatten]] bool is_block(const StreamId& id, const Listpack& pack) {
  BlockCheck check(pack);
  const int64_t live = check.integer();
  const int64_t deleted = check.integer();
  const int64_t names = check.skip(check.integer());
  if (check.integer() != 0 || live <= 0) return false;
  std::array<int64_t, 2> seen{};
  StreamId last;
  while (!check.at_end()) {
    const auto flags = static_cast<uint64_t>(check.integer());
    StreamId here = id;
    here.ms += static_cast<uint64_t>(check.integer());
    here.seq += static_cast<uint64_t>(check.integer());
    int64_t elements = kIdParts;
    if ((flags & kBlockNamesFlag) != 0) {
      elements += check.skip(names);
    } else {
      const int64_t fields = check.integer();
      if (fields < 0 || fields > INT32_MAX) return false;
      elements += 1 + check.skip(2 * fields);
    }
    if (check.integer() != elements || flags > (kDeletedFlag | kBlockNamesFlag)) return false;
    ++seen[flags & kDeletedFlag];
    if ((flags & kDeletedFlag) != 0) continue;
    if (here <= last || here < id) return false;
    last = here;
  }
  return !check.failed() && seen[0] == live && seen[1] == deleted;
}

}  // namespace

std::optional<EntryFields> EntryFields::read(ByteReader& reader) {
  EntryFields fields;
  fields.count_ = reader.varint();
  fields.texts_ = reader.rest();
  for (uint64_t i = 0; i < 2 * fields.count_ && !reader.failed(); ++i) {
    std::string_view text;
    reader(text);
    fields.text_bytes_ += text.size();
  }
  if (reader.failed() || !fits_block(fields.count_, fields.text_bytes_)) return std::nullopt;
  return fields;
}

bool fits_block(uint64_t fields, uint64_t text_bytes) {
  return fields <= INT32_MAX / 4 && text_bytes + 2 * fields * kAroundTextBytes + kAroundEntryBytes <= kBlockBytesMax;
}

void* StreamBlock::make(const EntryFields& first) {
  Listpack pack(Listpack::make());
  pack.append_integer(0);
  pack.append_integer(0);
  pack.append_integer(static_cast<int64_t>(first.count()));
  first.each([&](std::string_view name, std::string_view) { pack.append_or_share(name); });
  pack.append_integer(0);
  return pack.data();
}

void* StreamBlock::make(const StreamId& id, std::string_view bytes) {
  void* data = Listpack::make_sharing(bytes);
  if (data == nullptr || is_block(id, Listpack(data))) return data;
  Listpack::free(data);
  return nullptr;
}

StreamBlock::StreamBlock(const StreamId& id, void* data) : id_(id), pack_(data) { read_header(); }

void StreamBlock::read_header() {
  const Listpack::Position names = pack_.next(pack_.next(pack_.first()));
  name_count_ = integer(names);
  names_ = pack_.next(names);
  names_end_ = names_;
  for (uint64_t i = 0; i < name_count_; ++i) names_end_ = pack_.next(names_end_);
}

Listpack::Position StreamBlock::ending_at(Listpack::Position last) const {
  const uint64_t elements = integer(last);
  if (elements == 0) return Listpack::kEnd;
  for (uint64_t i = 0; i < elements; ++i) last = pack_.previous(last);
  return last;
}

StreamEntry StreamBlock::read(Listpack::Position at) const {
  StreamEntry entry;
  entry.at = at;
  const uint64_t flags = integer(at);
  entry.deleted = (flags & kDeletedFlag) != 0;
  entry.has_block_names = (flags & kBlockNamesFlag) != 0;
  at = pack_.next(at);
  entry.id.ms = id_.ms + integer(at);
  at = pack_.next(at);
  entry.id.seq = id_.seq + integer(at);
  at = pack_.next(at);
  entry.fields = static_cast<uint32_t>(entry.has_block_names ? name_count_ : integer(at));
  entry.values = entry.has_block_names ? at : pack_.next(at);
  return entry;
}

Listpack::Position StreamBlock::fields_end(const StreamEntry& entry) const {
  Listpack::Position at = entry.values;
  const uint32_t elements = entry.has_block_names ? entry.fields : 2 * entry.fields;
  for (uint32_t i = 0; i < elements; ++i) at = pack_.next(at);
  return at;
}

StreamId StreamBlock::last_live_id() const {
  StreamEntry entry = read(last());
  while (entry.deleted) entry = read(previous(entry));
  return entry.id;
}

[[gnu::flatten]] std::optional<StreamEntry> StreamBlock::find(const StreamId& id) const {
  for (Listpack::Position at = first(); at != Listpack::kEnd;) {
    const StreamEntry entry = read(at);
    if (!entry.deleted && entry.id >= id) return entry.id == id ? std::optional(entry) : std::nullopt;
    at = next(entry);
  }
  return std::nullopt;
}

bool StreamBlock::has_names(const EntryFields& fields) const {
  if (fields.count() != name_count_) return false;
  bool same = true;
  Listpack::Position at = names_;
  fields.each([&](std::string_view name, std::string_view) {
    if (!same) return;
    IntegerText scratch;
    same = pack_.get(at).as_text(scratch) == name;
    at = pack_.next(at);
  });
  return same;
}

void StreamBlock::append(const StreamId& id, const EntryFields& fields) {
  const bool same = has_names(fields);
  pack_.append_integer(same ? kBlockNamesFlag : 0);
  pack_.append_integer(static_cast<int64_t>(id.ms - id_.ms));
  pack_.append_integer(static_cast<int64_t>(id.seq - id_.seq));
  const auto count_of_fields = static_cast<int64_t>(fields.count());
  if (!same) pack_.append_integer(count_of_fields);
  fields.each([&](std::string_view name, std::string_view value) {
    if (!same) pack_.append_or_share(name);
    pack_.append_or_share(value);
  });
  pack_.append_integer(same ? kIdParts + count_of_fields : kIdParts + 1 + 2 * count_of_fields);
  count(1, 0);
}

void StreamBlock::set_flags(const StreamEntry& entry, bool deleted) {
  const uint64_t flags = (deleted ? kDeletedFlag : 0) | (entry.has_block_names ? kBlockNamesFlag : 0);
  pack_.replace_by_integer(entry.at, static_cast<int64_t>(flags));
}

void StreamBlock::set_deleted(const StreamEntry& entry, bool deleted) {
  ASSERT(entry.deleted != deleted, "entries are counted by their flag");
  set_flags(entry, deleted);
  deleted ? count(-1, 1) : count(1, -1);
}

uint64_t StreamBlock::delete_through(const StreamId& id) {
  int64_t count_of_deleted = 0;
  for (Listpack::Position at = first(); at != Listpack::kEnd;) {
    const StreamEntry entry = read(at);
    at = next(entry);
    if (entry.deleted) continue;
    if (entry.id > id) break;
    set_flags(entry, true);
    ++count_of_deleted;
  }
  count(-count_of_deleted, count_of_deleted);
  return static_cast<uint64_t>(count_of_deleted);
}

void StreamBlock::remove_last() {
  const StreamEntry entry = read(last());
  pack_.erase(entry.at, static_cast<uint32_t>(integer(pack_.last())) + 1);
  entry.deleted ? count(0, -1) : count(-1, 0);
}

void StreamBlock::count(int64_t live, int64_t deleted) {
  const uint32_t bytes = pack_.total_bytes();
  const Listpack::Position first = pack_.first();
  if (live != 0) pack_.replace_by_integer(first, pack_.get(first).integer + live);
  const Listpack::Position second = pack_.next(first);
  if (deleted != 0) pack_.replace_by_integer(second, pack_.get(second).integer + deleted);
  if (pack_.total_bytes() != bytes) read_header();
}

}  // namespace chainring::engine
