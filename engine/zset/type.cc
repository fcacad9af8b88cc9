// Sorted sets as the keyspace sees them.
//
// Contents: nothing for an empty set; kPacked with a listpack; kLarge, whose members come by ops.
#include <xxhash.h>

#include <cmath>
#include <memory>

#include "base/text.h"
#include "engine/op_layout.h"
#include "engine/zset/walk_order.h"
#include "engine/zset/zset.h"

namespace chainring::engine {
namespace {

constexpr char kPacked = 0;
constexpr char kLarge = 1;

constexpr size_t kOpBytesMax = size_t{256} << 10;         // about, of the members that one op sets
constexpr size_t kListpackBytesMax = size_t{1000} << 20;  // below a listpack's own limit

LargeZset* large_of(const Value& value) { return static_cast<LargeZset*>(value.data); }

void write_scored(Rope& payload, double score, std::string_view member) {
  payload.writer()(std::bit_cast<uint64_t>(score));
  payload.append_with_length(member);
}

void free_value(Value& value) {
  if (value.encoding == Encoding::listpack) {
    Listpack::free(value.data);
  } else {
    delete large_of(value);
  }
  value.data = nullptr;
}

void unpack(const ValueContext& context, Value& value) {
  auto large = std::make_unique<LargeZset>(context.hash_seed);
  Zset(value).visit_all([&](std::string_view member, double score) { large->set(member, score); });
  free_value(value);
  value = {Encoding::skiplist, large.release()};
}

void* packed_copy(const LargeZset& large) {
  PackedZset packed(Listpack::make());
  Zset(Value{Encoding::skiplist, const_cast<LargeZset*>(&large)}).visit_all([&](std::string_view member, double score) {
    packed.append(member, score);
  });
  return packed.data();
}

[[nodiscard]] Status malformed_zset(std::string_view what) {
  return {ErrorCode::corrupt, concat("ops on a sorted set: ", what)};
}

// Gives one member its score. Returns its score before; NaN when it was not there.
double set_score(const ValueContext& context, Value& value, std::string_view member, double score) {
  if (value.encoding == Encoding::listpack) {
    PackedZset packed(value.data);
    double old = std::nan("");
    if (const PackedZset::Position at = packed.find(member); at != PackedZset::kEnd) {
      old = packed.score(at);
      if (old == score) return old;
      packed.erase(at);
    }
    const bool fits = packed.size() < context.limits.zset_max_listpack_entries &&
                      member.size() <= context.limits.zset_max_listpack_value &&
                      packed.pack().total_bytes() + member.size() < kListpackBytesMax;
    if (fits || !std::isnan(old)) packed.insert(member, score);
    value.data = packed.data();
    if (fits || !std::isnan(old)) return old;
    unpack(context, value);
  }
  return large_of(value)->set(member, score);
}

double remove_member(Value& value, std::string_view member, bool more_follow) {
  if (value.encoding != Encoding::listpack) return large_of(value)->remove(member, more_follow);
  PackedZset packed(value.data);
  const PackedZset::Position at = packed.find(member);
  if (at == PackedZset::kEnd) return std::nan("");
  const double old = packed.score(at);
  packed.erase(at);
  value.data = packed.data();
  return old;
}

// What takes a change back.
class ZsetInverse {
 public:
  ZsetInverse(const Value& value, KeyOps* ops)
      : value_(value), was_packed_(value.encoding == Encoding::listpack), ops_(ops) {}
  // The member had this score; NaN: it was not there.
  void note(std::string_view member, double old) {
    if (ops_ == nullptr) return;
    if (std::isnan(old)) {
      added_.append_with_length(member);
    } else {
      write_scored(changed_, old, member);
    }
    if (added_.shares() || changed_.shares()) write_members();
  }
  void keep(std::unique_ptr<RemovedElements> removed) {
    if (ops_ != nullptr) ops_->keep(std::move(removed));
  }
  void write() {
    if (ops_ == nullptr) return;
    write_members();
    if (was_packed_ && value_.encoding != Encoding::listpack) ops_->add(kZsetPack, std::string_view());
  }

 private:
  // An op names each member once, so the order of the members does not matter.
  void write_members() {
    if (!added_.empty()) ops_->add(kZsetRemove, added_);
    if (!changed_.empty()) ops_->add(kZsetSet, changed_);
    added_.clear();
    changed_.clear();
  }

  const Value& value_;
  bool was_packed_;
  KeyOps* ops_;
  Rope added_;
  Rope changed_;
};

Status run_set(const ValueContext& context, Value& value, std::string_view payload, ZsetInverse& inverse) {
  ByteReader reader(payload);
  ElementsAhead ahead = Zset(value).elements_ahead(context.hash_seed);
  auto next = [ahead_of = reader](std::string_view& member) mutable {
    uint64_t bits = 0;
    ahead_of(bits, member);
    return !ahead_of.failed();
  };
  while (!reader.rest().empty()) {
    ahead.before_one(next);
    uint64_t bits = 0;
    std::string_view member;
    reader(bits, member);
    const auto score = std::bit_cast<double>(bits);
    if (reader.failed() || std::isnan(score) || member.size() > kStringBytesMax)
      return malformed_zset("no score and member");
    inverse.note(member, set_score(context, value, member, score));
  }
  return {};
}

Status run_remove(const ValueContext& context, Value& value, std::string_view payload, ZsetInverse& inverse) {
  ByteReader reader(payload);
  ElementsAhead ahead = Zset(value).elements_ahead(context.hash_seed);
  auto next = [ahead_of = reader](std::string_view& member) mutable {
    ahead_of(member);
    return !ahead_of.failed();
  };
  while (!reader.rest().empty()) {
    ahead.before_one(next);
    std::string_view member;
    reader(member);
    if (reader.failed()) return malformed_zset("no member");
    const double old = remove_member(value, member, !reader.rest().empty());
    if (!std::isnan(old)) inverse.note(member, old);
  }
  return {};
}

Status run_remove_range(Value& value, std::string_view payload, ZsetInverse& inverse) {
  ByteReader reader(payload);
  uint64_t bits[2] = {};
  std::string_view members[2];
  reader(bits[0], members[0], bits[1], members[1]);
  reader.varint();
  const double scores[2] = {std::bit_cast<double>(bits[0]), std::bit_cast<double>(bits[1])};
  if (!reader.complete() || std::isnan(scores[0]) || std::isnan(scores[1])) return malformed_zset("no range");
  const auto is_before = [&](double score, std::string_view member) {
    return score < scores[0] || (score == scores[0] && member < members[0]);
  };
  const auto is_behind = [&](double score, std::string_view member) {
    return score > scores[1] || (score == scores[1] && member > members[1]);
  };
  if (value.encoding == Encoding::listpack) {
    uint64_t first = 0;
    uint32_t count = 0;
    const Zset zset(value);
    zset.visit_while({0, zset.size()}, false, [&](std::string_view member, double score) {
      if (is_behind(score, member)) return false;
      if (is_before(score, member)) {
        ++first;
      } else {
        ++count;
        inverse.note(member, score);
      }
      return true;
    });
    PackedZset packed(value.data);
    if (count > 0) packed.erase(packed.at(first), count);
    value.data = packed.data();
    return {};
  }
  LargeZset& large = *large_of(value);
  const uint64_t first = large.in_order().count_while(
      [&](const ScoreTree::Entry& entry) { return is_before(entry.score, entry.item->key()); });
  const uint64_t end = large.in_order().count_while(
      [&](const ScoreTree::Entry& entry) { return !is_behind(entry.score, entry.item->key()); });
  if (end > first) inverse.keep(large.take_range(first, end - first));
  return {};
}

Status run_pack(Value& value) {
  if (value.encoding == Encoding::listpack) return {};
  const LargeZset& large = *large_of(value);
  if (large.memory_bytes() > kListpackBytesMax) return malformed_zset("too large for a listpack");
  void* packed = packed_copy(large);
  free_value(value);
  value = {Encoding::listpack, packed};
  return {};
}

Status make(const ValueContext& context, std::string_view contents, Value& value) {
  if (contents.empty()) {
    value = {Encoding::listpack, Listpack::make()};
  } else if (contents.front() == kPacked) {
    value = make_zset_value(context, contents.substr(1));
    if (value.data == nullptr) return malformed_zset("a listpack that is no sorted set");
  } else if (contents == std::string_view(&kLarge, 1)) {
    value = {Encoding::skiplist, new LargeZset(context.hash_seed)};
  } else {
    return malformed_zset("unknown contents");
  }
  return {};
}

void describe(const Value& value, std::string& contents, Place& rest) {
  const bool is_packed = value.encoding == Encoding::listpack;
  rest = {0, 0, is_packed};
  if (!is_packed) {
    contents.push_back(kLarge);
  } else if (PackedZset(value.data).size() > 0) {
    contents.push_back(kPacked);
    contents.append(Listpack(value.data).bytes());
  }
}

// Takes about as many members as a bucket has.
void take_by_rank(const ScoreTree& tree, Place& place, std::vector<ZsetItem*>& found) {
  constexpr size_t kTakenAtOnce = 8;
  if (place.at < tree.size()) {
    for (ScoreTree::Place at = tree.at(place.at);; at.next()) {
      found.push_back(at.entry().item);
      load_ahead(found.back());
      if (++place.at == tree.size() || found.size() == kTakenAtOnce) break;
    }
  }
  place.end = place.at >= tree.size();
}

void walk(const Value& value, Place& place, size_t bytes, KeyOps& out) {
  ASSERT(value.encoding != Encoding::listpack, "a small set is described whole");
  const HashTable<ZsetItem>& table = large_of(value)->table();
  const size_t before = out.size();
  std::vector<ZsetItem*> found;
  Rope payload;
  const auto send = [&] {
    if (!payload.empty()) out.add(kZsetSet, payload);
    payload.clear();
  };
  while (!place.end && out.size() - before + payload.size() < bytes) {
    found.clear();
    if (place.minor == kZsetWalkByRank) {
      take_by_rank(large_of(value)->in_order(), place, found);
    } else {
      place.at = table.scan(place.at, found);
      place.end = place.at == kEndPosition;
    }
    for (const ZsetItem* item : found) {
      write_scored(payload, item->score(), item->key());
      if (payload.size() >= kOpBytesMax) send();
    }
  }
  send();
}

Status run(const ValueContext& context, Value& value, OpCode code, std::string_view payload, KeyOps* ops) {
  ZsetInverse inverse(value, ops);
  Status status;
  if (code == kZsetSet) {
    status = run_set(context, value, payload, inverse);
  } else if (code == kZsetRemove) {
    status = run_remove(context, value, payload, inverse);
  } else if (code == kZsetRemoveRange) {
    status = run_remove_range(value, payload, inverse);
  } else if (code == kZsetPack) {
    status = run_pack(value);
  } else {
    status = malformed_zset("unknown op");
  }
  inverse.write();
  return status;
}

uint64_t elements(const Value& value) { return Zset(value).size(); }

uint64_t bytes(const Value& value) {
  return value.encoding == Encoding::listpack ? Listpack(value.data).memory_bytes() : large_of(value)->memory_bytes();
}

size_t free_some(Value& value, size_t elements_max) {
  size_t freed = 0;
  if (value.encoding == Encoding::listpack) {
    freed = PackedZset(value.data).size();
  } else {
    LargeZset& large = *large_of(value);
    freed = large.free_some(elements_max);
    if (!large.is_freed()) return freed;
  }
  free_value(value);
  return freed;
}

Value clone(const ValueContext& context, const Value& value) {
  if (value.encoding == Encoding::listpack) {
    return {Encoding::listpack, Listpack(value.data).copy()};
  }
  auto copied = std::make_unique<LargeZset>(context.hash_seed);
  Zset(value).visit_all([&](std::string_view member, double score) { copied->set(member, score); });
  return {Encoding::skiplist, copied.release()};
}

uint64_t digest(const Value& value) {
  uint64_t sum = 0;
  Zset(value).visit_all([&](std::string_view member, double score) {
    const auto bits = std::bit_cast<uint64_t>(score == 0 ? 0.0 : score);  // a listpack has no -0
    sum += XXH3_64bits_withSeed(member.data(), member.size(), bits);
  });
  return sum;
}

uint64_t nanos_to_remove_range(std::string_view payload) {
  ByteReader reader(payload);
  skip_fields<uint64_t, std::string_view, uint64_t, std::string_view>(reader);
  return reader.varint() * kHashedElementNanos;
}

OpLayout layout_of_zset_op(OpCode code) {
  if (code == kZsetSet) return {skip_fields<>, skip_fields<uint64_t, std::string_view>, kOrderedElementNanos};
  if (code == kZsetRemove) return {skip_fields<>, skip_fields<std::string_view>, kOrderedElementNanos};
  if (code == kZsetRemoveRange) return {.nanos_of_whole = nanos_to_remove_range};
  return {};
}

}  // namespace

Value make_zset_value(const ValueContext& context, std::unique_ptr<LargeZset> set) {
  bool is_small = set->size() <= context.limits.zset_max_listpack_entries && set->memory_bytes() < kListpackBytesMax;
  const Value value{Encoding::skiplist, set.get()};
  if (is_small) {
    Zset(value).visit_all([&](std::string_view member, double) {
      is_small = is_small && member.size() <= context.limits.zset_max_listpack_value;
    });
  }
  if (is_small) return {Encoding::listpack, packed_copy(*set)};
  static_cast<void>(set.release());  // the value's now
  return value;
}

Value make_zset_value(const ValueContext&, std::string_view listpack) {
  void* data = Listpack::make(listpack);
  if (data != nullptr && !PackedZset::is_sorted_set(Listpack(data))) {
    Listpack::free(data);
    data = nullptr;
  }
  return {Encoding::listpack, data};
}

extern const TypeEvents kZsetEvents;  // events.cc
extern const TypeRdb kZsetRdb;        // rdb.cc

const TypeOps* zset_ops() {
  static constexpr TypeOps kOps = {
      .make = make,
      .describe = describe,
      .walk = walk,
      .run = run,
      .pass_on = nullptr,
      .elements = elements,
      .bytes = bytes,
      .free_some = free_some,
      .clone = clone,
      .digest = digest,
      .next_deadline = nullptr,
      .expire = nullptr,
      .all_expired = nullptr,
      .look_ahead = nullptr,
      .layout_of = layout_of_zset_op,
      .events = kZsetEvents,
      .rdb = kZsetRdb,
  };
  return &kOps;
}

}  // namespace chainring::engine
