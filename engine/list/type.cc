// What the keyspace needs of lists.
#include <algorithm>

#include "engine/keyspace/entry.h"
#include "engine/list/list.h"
#include "engine/op_layout.h"
#include "engine/table/hash_table.h"

namespace chainring::engine {
namespace {

using BlockLimit = Quicklist::BlockLimit;

// A longer value goes in several ops, so that no op takes long.
constexpr size_t kInsertedBytesMax = size_t{1} << 20;

constexpr size_t kUsualBytes = 8192;
// jemalloc puts four blocks of 7 KiB side by side. Each one of 8 KiB takes another 128 bytes for its own description.
constexpr size_t kUsualBlockBytes = 7168;

BlockLimit block_limit(const ValueContext& context) {
  constexpr size_t kBytesByLevel[] = {4096, kUsualBytes, 16384, 32768, 65536};
  constexpr int64_t kElementsMax = 32767;
  const int64_t setting = context.limits.list_max_listpack_size;
  // A block whose elements are counted is not longer than usual, either.
  if (setting >= 0) return {kUsualBytes, static_cast<size_t>(std::clamp<int64_t>(setting, 1, kElementsMax))};
  const auto level = std::min<uint64_t>(static_cast<uint64_t>(-(setting + 1)), std::size(kBytesByLevel) - 1);
  return {kBytesByLevel[level], SIZE_MAX};
}

BlockLimit in_long_list(BlockLimit limit) {
  if (limit.bytes == kUsualBytes) limit.bytes = kUsualBlockBytes;
  return limit;
}

// Redis' rule: a long list that has shrunk is a listpack again when it takes half of the limit.
BlockLimit small_again(const ValueContext& context) {
  const BlockLimit limit = block_limit(context);
  return limit.elements == SIZE_MAX ? limit.half() : BlockLimit{limit.bytes, limit.elements / 2};
}

bool is_small(const Value& list) { return list.encoding == Encoding::listpack; }
Quicklist& long_list(const Value& list) { return *static_cast<Quicklist*>(list.data); }

void make_long(Value& list) { list = {Encoding::quicklist, new Quicklist(list.data)}; }

void shrink(const ValueContext& context, Value& list) {
  if (is_small(list)) return;
  Quicklist& blocks = long_list(list);
  void* pack = blocks.size() == 0 ? Listpack::make() : blocks.take_single_block(small_again(context));
  if (pack == nullptr) return;
  delete &blocks;
  list = {Encoding::listpack, pack};
}

uint64_t elements_of(const Value& list) { return is_small(list) ? Listpack(list.data).size() : long_list(list).size(); }

Status malformed(std::string_view why) { return {ErrorCode::corrupt, std::string(why)}; }

Status make_from(const ValueContext&, std::string_view contents, Value& list) {
  void* pack = contents.empty() ? Listpack::make() : Listpack::make(contents);
  if (pack == nullptr) return malformed("no listpack");
  list = {Encoding::listpack, pack};
  return {};
}

void describe_list(const Value& list, std::string& contents, Place& rest) {
  rest = {0, 0, is_small(list)};
  if (is_small(list)) contents.append(Listpack(list.data).bytes());
}

// Adds ops that insert the elements from `index` to `end`, in as many as their length needs, until there are `bytes`
// of them. Returns the index of the first one that is left.
uint64_t write_insertions(const Value& list, uint64_t index, uint64_t end, size_t bytes, KeyOps& out) {
  const size_t enough = out.size() + std::min(bytes, SIZE_MAX - out.size());
  ListReader reader(list, index);
  Rope payload;
  IntegerText scratch;
  while (index < end && out.size() < enough) {
    payload.clear();
    payload.writer().varint(index);
    const size_t room = std::min(kInsertedBytesMax, enough - out.size());
    for (; index < end && payload.size() < room; ++index, reader.next()) {
      payload.append_with_length(reader.get().as_text(scratch));
    }
    out.add(kListInsert, payload);
  }
  return index;
}

void walk_list(const Value& list, Place& place, size_t bytes, KeyOps& out) {
  const uint64_t size = elements_of(list);
  place.at = write_insertions(list, place.at, size, bytes, out);
  place.end = place.at == size;
}

Status run_insert(const ValueContext& context, Value& list, std::string_view payload, KeyOps* inverse) {
  ByteReader reader(payload);
  const uint64_t index = reader.varint();
  const ListTexts texts(reader.rest());
  size_t bytes = 0;
  uint64_t count = 0;
  ListTexts all = texts;
  for (std::string_view text; all.next(text); ++count) {
    if (text.size() > kStringBytesMax) return malformed("an element is too long");
    bytes += text.size();
  }
  if (reader.failed() || all.failed() || count == 0 || index > elements_of(list)) return malformed("no elements");

  const BlockLimit limit = block_limit(context);
  if (is_small(list)) {
    Listpack pack(list.data);
    const uint32_t size = pack.size();
    if (limit.allows(pack.total_bytes() + bytes, size + count)) {
      Listpack::Position before = index == size ? Listpack::kEnd : pack.at(static_cast<int64_t>(index));
      ListTexts rest = texts;
      for (std::string_view text; rest.next(text);) before = pack.next(pack.insert(before, text));
      list.data = pack.data();
    } else {
      make_long(list);
    }
  }
  if (!is_small(list)) long_list(list).insert(index, texts, in_long_list(limit));
  if (inverse != nullptr) {
    std::string range;
    ListRanges::add(range, index, count);
    inverse->add(kListRemove, range);
  }
  return {};
}

Status run_remove(const ValueContext& context, Value& list, std::string_view payload, KeyOps* inverse) {
  const ListRanges ranges(payload);
  ListRanges all = ranges;
  ListRanges::Range range;
  const uint64_t size = elements_of(list);
  uint64_t removed = 0;
  for (; all.next(range); removed += range.count) {
    const uint64_t index = range.index + removed;  // of now
    if (range.count == 0 || range.gap > size || index > size || range.count > size - index) {
      return malformed("elements that are not there");
    }
    if (inverse != nullptr) write_insertions(list, index, index + range.count, SIZE_MAX, *inverse);
  }
  if (all.failed() || removed == 0) return malformed("no range");

  if (is_small(list)) {
    Listpack pack(list.data);
    ListRanges rest = ranges;
    for (ListRanges::Range next; rest.next(next);) {
      pack.erase(pack.at(static_cast<int64_t>(next.index)), static_cast<uint32_t>(next.count));
    }
    list.data = pack.data();
  } else {
    long_list(list).remove(ranges, in_long_list(block_limit(context)));
    shrink(context, list);
  }
  return {};
}

Status run_assign(const ValueContext& context, Value& list, std::string_view payload, KeyOps* inverse) {
  ByteReader reader(payload);
  const uint64_t index = reader.varint();
  const std::string_view text = reader.rest();
  if (reader.failed() || index >= elements_of(list) || text.size() > kStringBytesMax) return malformed("no element");
  if (inverse != nullptr) {
    Rope before;
    before.writer().varint(index);
    IntegerText scratch;
    before.append(ListReader(list, index).get().as_text(scratch));
    inverse->add(kListAssign, before);
  }
  const BlockLimit limit = block_limit(context);
  if (is_small(list)) {
    Listpack pack(list.data);
    if (limit.allows(pack.total_bytes() + text.size(), pack.size() + size_t{1})) {
      pack.replace(pack.at(static_cast<int64_t>(index)), text);
      list.data = pack.data();
      return {};
    }
    make_long(list);
  }
  long_list(list).assign(index, text, in_long_list(limit));
  shrink(context, list);
  return {};
}

Status run_list_op(const ValueContext& context, Value& list, OpCode code, std::string_view payload, KeyOps* inverse) {
  if (code == kListInsert) return run_insert(context, list, payload, inverse);
  if (code == kListRemove) return run_remove(context, list, payload, inverse);
  if (code == kListAssign) return run_assign(context, list, payload, inverse);
  return malformed("no op of lists");
}

void pass_on_remove(Place& place, const Op& op, KeyOps& out) {
  std::string needed;
  ListRanges ranges(op.payload);
  for (ListRanges::Range range; ranges.next(range) && range.index < place.at;) {
    const uint64_t count = std::min(range.count, place.at - range.index);
    ListRanges::add(needed, range.gap, count);
    place.at -= count;
  }
  if (!needed.empty()) out.add(op.code, needed);
}

// The other member has exactly the first place.at elements [idempotent-ops].
void pass_on_to_part(Place& place, const Op& op, KeyOps& out) {
  if (op.code == kListRemove) return pass_on_remove(place, op, out);
  ByteReader reader(op.payload);
  if (reader.varint() >= place.at) return;  // the walk will come to it
  out.add(op.code, op.payload);
  if (op.code != kListInsert) return;
  ListTexts texts(reader.rest());
  for (std::string_view text; texts.next(text);) ++place.at;
}

uint64_t bytes_of_list(const Value& list) {
  return is_small(list) ? Listpack(list.data).memory_bytes() : long_list(list).memory_bytes();
}

size_t free_some_of_list(Value& list, size_t elements_max) {
  if (is_small(list)) {
    const size_t size = elements_of(list);
    Listpack::free(list.data);
    list.data = nullptr;
    return size;
  }
  const size_t freed = long_list(list).free_some(elements_max);
  if (long_list(list).size() == 0) {
    delete &long_list(list);
    list.data = nullptr;
  }
  return freed;
}

Value clone_list(const ValueContext&, const Value& list) {
  if (is_small(list)) return {list.encoding, Listpack(list.data).copy()};
  return {list.encoding, new Quicklist(long_list(list))};
}

uint64_t digest_of_list(const Value& list) {
  uint64_t digest = elements_of(list);
  IntegerText scratch;
  for (ListReader reader(list, 0); !reader.at_end(); reader.next()) {
    digest = hash_key(reader.get().as_text(scratch), digest);
  }
  return digest;
}

OpLayout layout_of_list_op(OpCode code) {
  if (code == kListInsert)
    return {skip_fields<>, skip_fields<std::string_view>, kListElementNanos, OpLayout::Number::index};
  if (code == kListRemove)
    return {skip_fields<>, [](ByteReader& in) { in.varint(); }, kOrderedElementNanos, OpLayout::Number::first_gap};
  return {};
}

}  // namespace

extern const TypeEvents kListEvents;  // events.cc
extern const TypeRdb kListRdb;        // rdb.cc

const TypeOps* list_ops() {
  static constexpr TypeOps kOps = {
      .make = make_from,
      .describe = describe_list,
      .walk = walk_list,
      .run = run_list_op,
      .pass_on = pass_on_to_part,
      .elements = elements_of,
      .bytes = bytes_of_list,
      .free_some = free_some_of_list,
      .clone = clone_list,
      .digest = digest_of_list,
      .next_deadline = nullptr,
      .expire = nullptr,
      .all_expired = nullptr,
      .look_ahead = nullptr,
      .layout_of = layout_of_list_op,
      .events = kListEvents,
      .rdb = kListRdb,
  };
  return &kOps;
}

}  // namespace chainring::engine
