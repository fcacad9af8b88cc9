#include "engine/set/set_value.h"

#include <algorithm>
#include <cstring>
#include <new>
#include <vector>

#include "base/check.h"
#include "base/text.h"
#include "engine/allocated_bytes.h"
#include "engine/set/intset.h"
#include "engine/table/hash_table_impl.h"

namespace chainring::engine {

template class HashTable<SetMember>;

namespace {

constexpr uint8_t kLongMember = UINT8_MAX;
constexpr size_t kIntegerTextBytesMax = 20;
constexpr size_t kListpackBytesMax = size_t{1} << 29;  // well below what a Listpack can hold

size_t allocation_bytes_of_member(size_t text_size) {
  return allocated_bytes(1 + (text_size < kLongMember ? text_size : sizeof(uint32_t) + bytes_in_place(text_size)));
}

std::optional<int64_t> as_integer(std::string_view member) {
  return member.size() <= kIntegerTextBytesMax ? parse_int(member) : std::nullopt;
}

}  // namespace

SetMember* SetMember::make(std::string_view text) {
  auto* made = static_cast<char*>(::operator new(allocation_bytes_of_member(text.size())));
  char* at = made + 1;
  if (text.size() < kLongMember) {
    *made = static_cast<char>(text.size());
  } else {
    *made = static_cast<char>(kLongMember);
    const auto size = static_cast<uint32_t>(text.size());
    std::memcpy(at, &size, sizeof size);
    at += sizeof size;
  }
  store_text(at, text);
  return reinterpret_cast<SetMember*>(made);
}

void SetMember::destroy(SetMember* member) {
  if (member->first_byte_ == kLongMember) {
    release_text(reinterpret_cast<const char*>(member) + 1 + sizeof(uint32_t), member->key().size());
  }
  ::operator delete(member);
}

std::string_view SetMember::key() const {
  const char* at = reinterpret_cast<const char*>(this) + 1;
  if (first_byte_ != kLongMember) return {at, first_byte_};
  uint32_t size;
  std::memcpy(&size, at, sizeof size);
  return stored_text(at + sizeof size, size);
}

uint64_t SetMember::memory_bytes() const {
  const size_t size = key().size();
  return allocation_bytes_of_member(size) + bytes_elsewhere(size);
}

Value SetValue::make() { return {Encoding::intset, Intset::make()}; }

Value SetValue::make_table(const ValueContext& context) {
  return {Encoding::hashtable, new SetTable(context.hash_seed)};
}

uint64_t SetValue::size(const Value& value) {
  if (value.encoding == Encoding::hashtable) return static_cast<const SetTable*>(value.data)->members.size();
  return value.encoding == Encoding::intset ? Intset(value.data).size() : Listpack(value.data).size();
}

uint64_t SetValue::memory_bytes(const Value& value) {
  if (value.encoding == Encoding::hashtable) {
    const auto* table = static_cast<const SetTable*>(value.data);
    return allocated_bytes(sizeof(SetTable)) + table->members.memory_bytes() + table->member_bytes;
  }
  return value.encoding == Encoding::intset ? Intset(value.data).memory_bytes() : Listpack(value.data).memory_bytes();
}

bool SetValue::contains(std::string_view member) const {
  if (value_.encoding == Encoding::hashtable) {
    return table().members.find(hash_key(member, context_.hash_seed), member) != nullptr;
  }
  if (value_.encoding == Encoding::intset) {
    const auto integer = as_integer(member);
    return integer && Intset(value_.data).contains(*integer);
  }
  const Listpack pack(value_.data);
  return pack.find(member, pack.first()) != Listpack::kEnd;
}

void SetValue::expect(uint64_t members, std::string_view first) {
  if (value_.encoding == Encoding::hashtable) return;
  const bool stays_intset = value_.encoding == Encoding::intset && (size() > 0 || as_integer(first));
  const uint64_t members_max =
      stays_intset ? context_.limits.set_max_intset_entries : context_.limits.set_max_listpack_entries;
  if (members > members_max) become_table();
}

bool SetValue::fits_listpack(std::string_view member) const {
  const EncodingLimits& limits = context_.limits;
  if (size() >= limits.set_max_listpack_entries || member.size() > limits.set_max_listpack_value) return false;
  if (value_.encoding == Encoding::listpack) {
    return Listpack(value_.data).total_bytes() + member.size() <= kListpackBytesMax;
  }
  const Intset integers(value_.data);
  if (integers.size() == 0) return true;
  const size_t longest = std::max(concat(integers.at(0)).size(), concat(integers.at(integers.size() - 1)).size());
  return longest <= limits.set_max_listpack_value;
}

void SetValue::become_listpack() {
  Listpack pack(Listpack::make());
  SetIterator members(value_);
  for (std::string_view member; members.next(member);) pack.append(member);
  Intset::free(value_.data);
  value_ = {Encoding::listpack, pack.data()};
}

void SetValue::become_table() {
  Value made = make_table(context_);
  SetIterator members(value_);
  for (std::string_view member; members.next(member);) {
    add_to_table(*static_cast<SetTable*>(made.data), hash_key(member, context_.hash_seed), member);
  }
  free_some(value_, SIZE_MAX);
  value_ = made;
}

void SetValue::add_to_table(SetTable& table, uint64_t hash, std::string_view member) {
  SetMember* made = SetMember::make(member);
  table.members.insert(hash, made);
  table.member_bytes += made->memory_bytes();
}

bool SetValue::add(std::string_view member) {
  if (value_.encoding == Encoding::intset) {
    if (const auto integer = as_integer(member)) {
      Intset integers(value_.data);
      const bool added = integers.add(*integer);
      value_.data = integers.data();
      if (integers.size() > context_.limits.set_max_intset_entries) become_table();
      return added;
    }
    fits_listpack(member) ? become_listpack() : become_table();
  }
  if (value_.encoding == Encoding::listpack) {
    Listpack pack(value_.data);
    if (pack.find(member, pack.first()) != Listpack::kEnd) return false;
    if (fits_listpack(member)) {
      pack.append(member);
      value_.data = pack.data();
      return true;
    }
    become_table();
  }
  const uint64_t hash = hash_key(member, context_.hash_seed);
  if (table().members.find(hash, member) != nullptr) return false;
  add_to_table(table(), hash, member);
  return true;
}

bool SetValue::remove(std::string_view member) {
  if (value_.encoding == Encoding::intset) {
    const auto integer = as_integer(member);
    if (!integer) return false;
    Intset integers(value_.data);
    const bool removed = integers.remove(*integer);
    value_.data = integers.data();
    return removed;
  }
  if (value_.encoding == Encoding::listpack) {
    Listpack pack(value_.data);
    const Listpack::Position at = pack.find(member, pack.first());
    if (at == Listpack::kEnd) return false;
    pack.erase(at);
    value_.data = pack.data();
    return true;
  }
  const uint64_t hash = hash_key(member, context_.hash_seed);
  SetMember* found = table().members.find(hash, member);
  if (found == nullptr) return false;
  table().members.extract(hash, found);
  table().member_bytes -= found->memory_bytes();
  SetMember::destroy(found);
  return true;
}

std::string_view SetValue::random(Random& random, IntegerText& scratch) const {
  if (value_.encoding == Encoding::hashtable) return table().members.random(random)->key();
  const uint64_t index = random.below(size());
  const Listpack::Element element =
      value_.encoding == Encoding::intset
          ? Listpack::Element{true, Intset(value_.data).at(static_cast<uint32_t>(index)), {}}
          : Listpack(value_.data).get(Listpack(value_.data).at(static_cast<int64_t>(index)));
  return element.as_text(scratch);
}

size_t SetValue::free_some(Value& value, size_t members_max) {
  if (value.encoding == Encoding::hashtable) {
    auto* table = static_cast<SetTable*>(value.data);
    std::vector<SetMember*> taken;
    table->members.take_some(members_max, taken);
    for (SetMember* member : taken) {
      table->member_bytes -= member->memory_bytes();
      SetMember::destroy(member);
    }
    if (table->members.size() > 0) return taken.size();
    delete table;
    value.data = nullptr;
    return taken.size();
  }
  const bool is_intset = value.encoding == Encoding::intset;
  const size_t freed = is_intset ? Intset(value.data).size() : Listpack(value.data).size();
  is_intset ? Intset::free(value.data) : Listpack::free(value.data);
  value.data = nullptr;
  return freed;
}

SetIterator::SetIterator(const Value& value) : value_(value) {
  if (value.encoding == Encoding::listpack) place_ = Listpack(value.data).first();
}

bool SetIterator::next(std::string_view& member) {
  if (value_.encoding == Encoding::hashtable) {
    const SetMember* found = in_table_.next(static_cast<const SetTable*>(value_.data)->members);
    if (found == nullptr) return false;
    member = found->key();
    return true;
  }
  if (value_.encoding == Encoding::intset) {
    const Intset integers(value_.data);
    if (place_ == integers.size()) return false;
    member = Listpack::Element{true, integers.at(static_cast<uint32_t>(place_++)), {}}.as_text(scratch_);
    return true;
  }
  const Listpack pack(value_.data);
  const auto at = static_cast<Listpack::Position>(place_);
  if (at == Listpack::kEnd) return false;
  member = pack.get(at).as_text(scratch_);
  place_ = pack.next(at);
  return true;
}

}  // namespace chainring::engine
