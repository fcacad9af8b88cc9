#include <xxhash.h>

#include <algorithm>

#include "base/bytes.h"
#include "engine/hash/hash_ops.h"
#include "engine/hash/hash_value.h"
#include "engine/op_layout.h"
#include "engine/value.h"

namespace chainring::engine {
namespace {

using HashEntry = HashValue::Field;

// How the contents of a whole value begin; the listpack follows as it is.
enum class HashForm : uint8_t { listpack = 0, listpackex = 1, table = 2 };

constexpr size_t kFieldBytesPerOp = size_t{64} << 10;
constexpr size_t kExpiredFieldBytesMax = size_t{1} << 20;

Status malformed_hash(const char* why) { return {ErrorCode::corrupt, why}; }

[[gnu::flatten]] inline bool next_text(ByteReader& reader, std::string_view& text) {
  reader(text);
  return !reader.failed() && text.size() <= kStringBytesMax;
}

void write_field(Rope& payload, std::string_view field, std::string_view value) {
  payload.append_with_length(field);
  payload.append_with_length(value);
}

// Whether a listpack from elsewhere holds fields with values, and with deadlines in their order.
bool holds_fields(const Listpack& pack, bool with_deadlines) {
  if (pack.size() % (with_deadlines ? 3 : 2) != 0) return false;
  if (!with_deadlines) return true;
  int64_t before = 1;
  for (Listpack::Position at = pack.first(); at != Listpack::kEnd; at = pack.next(at)) {
    at = pack.next(pack.next(at));
    const Listpack::Element element = pack.get(at);
    if (!element.is_integer || element.integer < 0 || element.integer == kNoDeadline) return false;
    if (element.integer != 0 && (before == 0 || element.integer < before)) return false;
    before = element.integer;
  }
  return true;
}

Status make_hash(const ValueContext& context, std::string_view contents, Value& value) {
  if (contents.empty()) {
    value = HashValue::make();
    return {};
  }
  const std::string_view bytes = contents.substr(1);
  const auto form = static_cast<HashForm>(contents.front());
  if (form == HashForm::table && bytes.empty()) {
    value = HashValue::make_table(context);
    return {};
  }
  if (form > HashForm::listpackex) return malformed_hash("a hash that is malformed");
  void* data = Listpack::make(bytes);
  if (data == nullptr || !holds_fields(Listpack(data), form == HashForm::listpackex)) {
    Listpack::free(data);
    return malformed_hash("a hash that is malformed");
  }
  value = {form == HashForm::listpackex ? Encoding::listpackex : Encoding::listpack, data};
  return {};
}

void describe_hash(const Value& value, std::string& contents, Place& rest) {
  rest = {0, 0, value.encoding != Encoding::hashtable};
  if (value.encoding == Encoding::hashtable) return contents.push_back(static_cast<char>(HashForm::table));
  const Listpack pack(value.data);
  const bool timed = value.encoding == Encoding::listpackex;
  if (pack.size() == 0 && !timed) return;
  contents.push_back(static_cast<char>(timed ? HashForm::listpackex : HashForm::listpack));
  contents.append(pack.bytes());
}

// A hash that is sent in parts is a hash table, and remains one. Positions in it are parts of hashes, so fields that
// come and go meanwhile change nothing for the others.
void walk_hash(const Value& value, Place& place, size_t bytes, KeyOps& out) {
  const auto& table = static_cast<const HashFields*>(value.data)->table;
  const size_t enough = bytes < SIZE_MAX - out.size() ? out.size() + bytes : SIZE_MAX;
  std::vector<HashField*> found;
  Rope payload;
  Rope timed;
  const auto send = [&] {
    if (!payload.empty()) out.add(kHashSet, payload);
    payload.clear();
  };
  while (!place.end && out.size() < enough) {
    const size_t piece = std::min(kFieldBytesPerOp, enough - out.size());
    while (!place.end && payload.size() < piece) {
      found.clear();
      place.at = table.scan(place.at, found);
      place.end = place.at == kEndPosition;
      for (const HashField* field : found) {
        if (!field->timed()) {
          write_field(payload, field->key(), field->value());
          if (payload.shares()) send();
          continue;
        }
        timed.clear();
        timed.writer()(field->deadline());
        write_field(timed, field->key(), field->value());
        out.add(kHashSetUntil, timed);
      }
      if (out.size() >= enough) break;
    }
    send();
  }
}

class RemovedFields final : public RemovedElements {
 public:
  ~RemovedFields() override { std::ranges::for_each(fields_, HashField::destroy); }
  void add(HashField* field) {
    fields_.push_back(field);
    ++count;
    bytes += field->memory_bytes() + sizeof(HashField*);
  }
  void put_back(const ValueContext& context, Value& value) override {
    HashValue hash(context, value);
    for (HashField* field : fields_) hash.put_back(field);
    fields_.clear();
    value = hash.value();
  }

 private:
  std::vector<HashField*> fields_;
};

// Carries out one op, and collects what takes it back.
class HashChange {
 public:
  HashChange(HashValue& hash, bool inverts) : hash_(hash), inverts_(inverts) {}

  Status run(OpCode code, std::string_view payload) {
    ByteReader reader(payload);
    Millis deadline = kNoDeadline;
    if (code == kHashSetUntil || code == kHashExpireAt) reader(deadline);
    if (reader.failed() || deadline <= 0) return malformed_hash("a deadline of fields that is malformed");
    const bool has_values = code == kHashSet || code == kHashSetUntil || code == kHashSetKeeping;
    if (inverts_ && code == kHashRemove && hash_.value().encoding == Encoding::hashtable)
      removed_ = std::make_unique<RemovedFields>();
    ElementsAhead ahead = hash_.elements_ahead();
    auto next_field = [has_values, next = reader](std::string_view& field) mutable {
      std::string_view value;
      return !next.rest().empty() && next_text(next, field) && (!has_values || next_text(next, value));
    };
    for (std::string_view field, value; !reader.rest().empty();) {
      ahead.before_one(next_field);
      if (!next_text(reader, field) || (has_values && !next_text(reader, value))) {
        return malformed_hash("fields of a hash that are malformed");
      }
      if (removed_ != nullptr) {
        if (HashField* const taken = hash_.take(field)) removed_->add(taken);
        continue;
      }
      if (inverts_) invert(field);
      if (has_values) {
        hash_.set(field, value, code == kHashSetKeeping ? deadline_of(field) : deadline);
      } else if (code == kHashRemove) {
        hash_.remove(field);
      } else {
        hash_.set_deadline(field, deadline);
      }
    }
    return {};
  }

  // The latest change is taken back first: a field may have changed more than once.
  void write_inverse(KeyOps& out) {
    if (removed_ != nullptr) return out.keep(std::move(removed_));
    std::for_each(inverse_.rbegin(), inverse_.rend(), [&](const auto& op) { out.add(op.first, op.second); });
  }

 private:
  [[nodiscard]] Millis deadline_of(std::string_view field) const {
    if (HashValue::next_deadline(hash_.value()) == kNoDeadline) return kNoDeadline;
    HashEntry old;
    IntegerText scratch;
    return hash_.find(field, old, scratch) ? old.deadline : kNoDeadline;
  }

  void invert(std::string_view field) {
    HashEntry old;
    IntegerText scratch;
    Rope payload;
    if (!hash_.find(field, old, scratch)) {
      payload.append_with_length(field);
      inverse_.emplace_back(kHashRemove, std::move(payload));
    } else {
      payload.writer()(old.deadline);
      write_field(payload, field, old.value);
      inverse_.emplace_back(kHashSetUntil, std::move(payload));
    }
  }

  HashValue& hash_;
  bool inverts_;
  std::vector<std::pair<OpCode, Rope>> inverse_;
  std::unique_ptr<RemovedFields> removed_;  // in place of inverse_
};

// In Redis a command that sets very many fields makes a hash table at once.
void expect_fields(const ValueContext& context, HashValue& hash, std::string_view payload) {
  if (hash.value().encoding == Encoding::hashtable) return;
  if (payload.size() / 2 <= context.limits.hash_max_listpack_entries) return;
  ByteReader reader(payload);
  uint64_t texts = 0;
  for (std::string_view text; !reader.rest().empty() && next_text(reader, text);) ++texts;
  hash.expect(texts / 2);
}

Status run_hash_op(const ValueContext& context, Value& value, OpCode code, std::string_view payload, KeyOps* inverse) {
  if (code < kHashSet || code > kHashSetKeeping) return malformed_hash("an unknown op of hashes");
  HashValue hash(context, value);
  if (code == kHashSet) expect_fields(context, hash, payload);
  HashChange change(hash, inverse != nullptr);
  Status status = change.run(code, payload);
  value = hash.value();
  if (inverse != nullptr) change.write_inverse(*inverse);
  return status;
}

Value clone_hash(const ValueContext& context, const Value& value) {
  if (value.encoding != Encoding::hashtable) return {value.encoding, Listpack(value.data).copy()};
  HashValue copy(context, HashValue::make_table(context));
  HashIterator all(value);
  for (HashEntry field; all.next(field);) copy.set(field.field, field.value, field.deadline);
  return copy.value();
}

void load_fields(const ValueContext& context, const Value& value, std::span<const std::string_view> fields) {
  HashValue(context, value).elements_ahead().load(fields);
}

uint64_t digest_of_hash(const Value& value) {
  uint64_t sum = 0;  // in any order
  HashIterator all(value);
  for (HashEntry field; all.next(field);) {
    const uint64_t of_value =
        XXH3_64bits_withSeed(field.value.data(), field.value.size(), static_cast<uint64_t>(field.deadline));
    sum += XXH3_64bits_withSeed(field.field.data(), field.field.size(), of_value);
  }
  return sum;
}

size_t expire_fields(const Value& value, Millis now, size_t fields_max, KeyOps& out) {
  std::string payload;
  size_t removed = 0;
  HashValue::visit_expired(value, now, [&](std::string_view field) {
    ByteWriter{payload}(field);
    return ++removed < fields_max && payload.size() < kExpiredFieldBytesMax;
  });
  out.add(kHashRemove, payload);
  return removed;
}

OpLayout layout_of_hash_op(OpCode code) {
  if (code == kHashRemove) return {skip_fields<>, skip_fields<std::string_view>, kHashedElementNanos};
  if (code == kHashSet || code == kHashSetKeeping)
    return {skip_fields<>, skip_fields<std::string_view, std::string_view>, kHashedElementNanos};
  if (code == kHashSetUntil)
    return {skip_fields<Millis>, skip_fields<std::string_view, std::string_view>, kOrderedElementNanos};
  if (code == kHashExpireAt) return {skip_fields<Millis>, skip_fields<std::string_view>, kOrderedElementNanos};
  return {};
}

}  // namespace

extern const TypeEvents kHashEvents;  // events.cc
extern const TypeRdb kHashRdb;        // rdb.cc

const TypeOps* hash_ops() {
  static constexpr TypeOps kOps = {
      .make = make_hash,
      .describe = describe_hash,
      .walk = walk_hash,
      .run = run_hash_op,
      .pass_on = nullptr,  // fields are absolute, wherever the walk stands
      .elements = HashValue::size,
      .bytes = HashValue::memory_bytes,
      .free_some = HashValue::free_some,
      .clone = clone_hash,
      .digest = digest_of_hash,
      .next_deadline = HashValue::next_deadline,
      .expire = expire_fields,
      .all_expired = HashValue::all_expired,
      .look_ahead = load_fields,
      .layout_of = layout_of_hash_op,
      .events = kHashEvents,
      .rdb = kHashRdb,
  };
  return &kOps;
}

}  // namespace chainring::engine
