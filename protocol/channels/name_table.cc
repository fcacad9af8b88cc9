#include "protocol/channels/name_table.h"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <new>
#include <span>
#include <string_view>

#include "protocol/channels/listened.h"
#include "protocol/wire/channel_messages.h"

namespace chainring::protocol {

// The allocator rounds up to 16 bytes at first, and then to a quarter of a power of two.
size_t NameTable::bytes_of(ChannelKind kind, std::string_view name) {
  constexpr size_t kInSetBytes = 16, kInIndexBytes = 32;
  const size_t bytes = sizeof(Listened) + name.size();
  const size_t step = std::max<size_t>(16, std::bit_floor(bytes - 1) / 4);
  return ((bytes + step - 1) & ~(step - 1)) + kInSetBytes + (kind == ChannelKind::pattern ? kInIndexBytes : 0);
}

NameTable::~NameTable() {
  for (const NameSet& names : names_) {
    for (Listened* const listened : names) destroy(listened);
  }
}

void NameTable::destroy(Listened* listened) {
  if (listened->count_ > 1) delete[] listened->many_;
  ::operator delete(listened);
}

// Keeps the first holders. REQUIRES: count > 0.
void NameTable::resize_holders(Listened& listened, uint32_t count) {
  const std::span<const Holder> old = listened.holders();
  listened.count_ = count;
  if (std::bit_ceil(size_t{count}) == std::bit_ceil(old.size())) return;
  if (count == 1) {
    listened.one_ = old.front();
  } else {
    auto* const many = new Holder[std::bit_ceil(count)];
    std::copy_n(old.begin(), std::min<size_t>(old.size(), count), many);
    listened.many_ = many;
  }
  if (old.size() > 1) delete[] old.data();
}

Listened& NameTable::set(ChannelKind kind, std::string_view name, Holder holder) {
  NameSet& names = names_[static_cast<size_t>(kind)];
  const NameSet::Iterator at = names.lower_bound(name);
  if (!names.is_at(at, name)) {
    char* const memory = static_cast<char*>(::operator new(sizeof(Listened) + name.size()));
    auto* const added = new (memory) Listened(kind, static_cast<uint32_t>(name.size()));
    name.copy(memory + sizeof(Listened), name.size());
    added->one_ = holder;
    added->count_ = 1;
    names.insert(at, added);
    bytes_ += bytes_of(kind, name);
    if (kind == ChannelKind::pattern) index_.add(names, *added);
    return *added;
  }
  Listened& listened = **at;
  const std::span<const Holder> old = listened.holders();
  const auto place = std::ranges::lower_bound(old, holder.id, {}, &Holder::id);
  const ptrdiff_t position = place - old.begin();
  if (place == old.end() || place->id != holder.id) {
    resize_holders(listened, listened.count_ + 1);
    std::shift_right(listened.many_ + position, listened.many_ + listened.count_, 1);
    bytes_ += kFurtherHolderBytes;
  }
  (listened.count_ > 1 ? listened.many_[position] : listened.one_) = holder;
  return listened;
}

void NameTable::remove(Listened& listened, uint64_t id) {
  const Holder* const holder = listened.holder(id);
  if (holder == nullptr) return;
  if (listened.count_ > 1) {
    std::shift_left(listened.many_ + (holder - listened.many_), listened.many_ + listened.count_, 1);
    bytes_ -= kFurtherHolderBytes;
    return resize_holders(listened, listened.count_ - 1);
  }
  NameSet& names = names_[static_cast<size_t>(listened.kind())];
  names.erase(names.lower_bound(listened.name()));
  if (listened.kind() == ChannelKind::pattern) index_.remove(listened);
  bytes_ -= bytes_of(listened.kind(), listened.name());
  destroy(&listened);
}

}  // namespace chainring::protocol
