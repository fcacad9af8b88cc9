// Taking elements from the ends of lists and adding some there: what the handlers of several commands share.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "engine/arguments.h"
#include "engine/call.h"
#include "engine/list/list.h"

namespace chainring::engine {

enum class ListEnd : uint8_t { left, right };

// LEFT or RIGHT; writes the error when it is neither.
[[nodiscard]] std::optional<ListEnd> parse_list_end(Call& call, size_t arg);

// The key's list; nullptr when the key is absent. `ok` is false, and the error written, when it holds another type.
[[nodiscard]] FoundEntry find_list(Call& call, const Key& key);

// Adds the texts one after the other at the end, so that those added on the left stand in reverse. Makes the key when
// it is absent. Returns the new length. REQUIRES: a list or nothing is there, the texts are no part of it.
uint64_t push(Call& call, const Key& key, ListEnd end, std::span<const std::string_view> texts);

// Writes the `count` elements at the end as an array, the outermost first, and removes them. Writes the error when they
// are too long. REQUIRES: the list has as many.
void pop_many(Call& call, const Key& key, const Entry& entry, ListEnd end, uint64_t count);
// The same with one element that is not in an array.
void pop_one(Call& call, const Key& key, const Entry& entry, ListEnd end);

struct IndexRange {
  uint64_t first;
  uint64_t count;
};
// REQUIRES: the ranges ascend, are in the key's list, and leave an element.
void remove_ranges(Call& call, const Key& key, std::span<const IndexRange> ranges);

inline void reply_element(Call& call, const Listpack::Element& element) {
  if (!element.is_integer) return call.bulk(element.text);
  call.reply.bulk_integer(element.integer);
  call.step();
}

}  // namespace chainring::engine
