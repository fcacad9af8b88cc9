#include <xxhash.h>

#include <algorithm>

#include "base/bytes.h"
#include "engine/op_layout.h"
#include "engine/set/intset.h"
#include "engine/set/set_ops.h"
#include "engine/set/set_value.h"
#include "engine/value.h"

namespace chainring::engine {
namespace {

// How the contents of a whole value begin; an intset or a listpack follows as it is.
enum class SetForm : uint8_t { intset = 0, listpack = 1, table = 2 };

constexpr size_t kMemberBytesPerOp = size_t{64} << 10;

Status malformed_set(const char* why) { return {ErrorCode::corrupt, why}; }

bool next_member(ByteReader& reader, std::string_view& member) {
  reader(member);
  return !reader.failed() && member.size() <= kStringBytesMax;
}

Status make_set(const ValueContext& context, std::string_view contents, Value& value) {
  if (contents.empty()) {
    value = SetValue::make();
    return {};
  }
  const std::string_view bytes = contents.substr(1);
  switch (static_cast<SetForm>(contents.front())) {
    case SetForm::intset:
      value = {Encoding::intset, Intset::make(bytes)};
      break;
    case SetForm::listpack:
      value = {Encoding::listpack, Listpack::make(bytes)};
      break;
    case SetForm::table:
      if (bytes.empty()) value = SetValue::make_table(context);
      break;
  }
  return value.data == nullptr ? malformed_set("a set that is malformed") : Status();
}

void describe_set(const Value& value, std::string& contents, Place& rest) {
  rest = {0, 0, value.encoding != Encoding::hashtable};
  if (value.encoding == Encoding::hashtable) {
    contents.push_back(static_cast<char>(SetForm::table));
  } else if (value.encoding == Encoding::listpack) {
    contents.push_back(static_cast<char>(SetForm::listpack));
    contents.append(Listpack(value.data).bytes());
  } else if (const Intset integers(value.data); integers.size() > 0) {
    contents.push_back(static_cast<char>(SetForm::intset));
    contents.append(integers.bytes());
  }
}

// A set that is sent in parts is a hash table, and remains one. Positions in it are parts of hashes, so members that
// come and go meanwhile change nothing for the others.
void walk_set(const Value& value, Place& place, size_t bytes, KeyOps& out) {
  const auto& members = static_cast<const SetTable*>(value.data)->members;
  const size_t enough = bytes < SIZE_MAX - out.size() ? out.size() + bytes : SIZE_MAX;
  std::vector<SetMember*> found;
  Rope payload;
  const auto send = [&] {
    if (!payload.empty()) out.add(kSetAdd, payload);
    payload.clear();
  };
  while (!place.end && out.size() < enough) {
    const size_t piece = std::min(kMemberBytesPerOp, enough - out.size());
    while (!place.end && payload.size() < piece && out.size() < enough) {
      found.clear();
      place.at = members.scan(place.at, found);
      place.end = place.at == kEndPosition;
      for (const SetMember* member : found) {
        payload.append_with_length(member->key());
        if (payload.shares()) send();
      }
    }
    send();
  }
}

// In Redis a command that adds very many members makes a hash table at once.
void expect_members(const ValueContext& context, SetValue& set, std::string_view payload) {
  const uint64_t fewest = std::min(context.limits.set_max_intset_entries, context.limits.set_max_listpack_entries);
  if (set.value().encoding == Encoding::hashtable || payload.size() <= fewest) return;
  ByteReader reader(payload);
  std::string_view first;
  uint64_t count = 0;
  for (std::string_view member; !reader.rest().empty() && next_member(reader, member); ++count) {
    if (count == 0) first = member;
  }
  set.expect(count, first);
}

Status change_members(SetValue& set, bool add, std::string_view payload, KeyOps* inverse) {
  ByteReader reader(payload);
  Rope changed;
  const auto invert = [&] {
    if (!changed.empty()) inverse->add(add ? kSetRemove : kSetAdd, changed);
    changed.clear();
  };
  ElementsAhead ahead = set.elements_ahead();
  auto next = [ahead_of = reader](std::string_view& member) mutable {
    return !ahead_of.rest().empty() && next_member(ahead_of, member);
  };
  for (std::string_view member; !reader.rest().empty();) {
    ahead.before_one(next);
    if (!next_member(reader, member)) return malformed_set("members of a set that are malformed");
    if (!(add ? set.add(member) : set.remove(member)) || inverse == nullptr) continue;
    changed.append_with_length(member);
    if (changed.shares()) invert();
  }
  invert();
  return {};
}

Status run_set_op(const ValueContext& context, Value& value, OpCode code, std::string_view payload, KeyOps* inverse) {
  if (code != kSetAdd && code != kSetRemove) return malformed_set("an unknown op of sets");
  SetValue set(context, value);
  if (code == kSetAdd) expect_members(context, set, payload);
  Status status = change_members(set, code == kSetAdd, payload, inverse);
  value = set.value();
  return status;
}

Value clone_set(const ValueContext& context, const Value& value) {
  if (value.encoding == Encoding::intset) return {value.encoding, Intset(value.data).copy()};
  if (value.encoding == Encoding::listpack) return {value.encoding, Listpack(value.data).copy()};
  SetValue copy(context, SetValue::make_table(context));
  SetIterator members(value);
  for (std::string_view member; members.next(member);) copy.add(member);
  return copy.value();
}

void load_members(const ValueContext& context, const Value& value, std::span<const std::string_view> members) {
  SetValue(context, value).elements_ahead().load(members);
}

uint64_t digest_of_set(const Value& value) {
  uint64_t sum = 0;  // in any order
  SetIterator members(value);
  for (std::string_view member; members.next(member);) sum += XXH3_64bits(member.data(), member.size());
  return sum;
}

OpLayout layout_of_set_op(OpCode code) {
  if (code == kSetAdd || code == kSetRemove) return {skip_fields<>, skip_fields<std::string_view>, kHashedElementNanos};
  return {};
}

}  // namespace

extern const TypeEvents kSetEvents;  // events.cc
extern const TypeRdb kSetRdb;        // rdb.cc

const TypeOps* set_ops() {
  static constexpr TypeOps kOps = {
      .make = make_set,
      .describe = describe_set,
      .walk = walk_set,
      .run = run_set_op,
      .pass_on = nullptr,  // members are absolute, wherever the walk stands
      .elements = SetValue::size,
      .bytes = SetValue::memory_bytes,
      .free_some = SetValue::free_some,
      .clone = clone_set,
      .digest = digest_of_set,
      .next_deadline = nullptr,
      .expire = nullptr,
      .all_expired = nullptr,
      .look_ahead = load_members,
      .layout_of = layout_of_set_op,
      .events = kSetEvents,
      .rdb = kSetRdb,
  };
  return &kOps;
}

}  // namespace chainring::engine
