#include "engine/list/ends.h"

#include <algorithm>

#include "engine/arguments.h"
#include "protocol/reply.h"

namespace chainring::engine {
namespace {

using Direction = ListReader::Direction;

ListReader read_from(const Value& list, ListEnd end, uint64_t size) {
  return end == ListEnd::left ? ListReader(list, 0) : ListReader(list, size - 1, Direction::to_front);
}

// An undo log gets a copy of what goes. Without one, whole blocks are freed, which takes next to no time.
uint64_t removed_at_once_max(const Call& call, const Key& key) {
  if (call.context.pacer == nullptr || call.store.recording() == nullptr) return UINT64_MAX;
  const Entry& entry = *call.store.find(key);
  return std::clamp<uint64_t>(kBytesPerPace * entry.elements() / entry.memory_bytes(), 1, 4 * kElementsPerPace);
}

void remove_at(Call& call, const Key& key, ListEnd end, uint64_t size, uint64_t count) {
  if (count == size) return call.remove(key);
  const IndexRange range{end == ListEnd::left ? 0 : size - count, count};
  if (count > 1) return remove_ranges(call, key, {&range, 1});
  call.scratch.clear();
  ListRanges::add(call.scratch, range.first, 1);
  call.change(key, kListRemove, call.scratch);
}

}  // namespace

std::optional<ListEnd> parse_list_end(Call& call, size_t arg) {
  if (call.option(arg, "left")) return ListEnd::left;
  if (call.option(arg, "right")) return ListEnd::right;
  call.reply.error(protocol::errors::kSyntax);
  return std::nullopt;
}

FoundEntry find_list(Call& call, const Key& key) {
  const Entry* entry = call.find(key);
  return {entry, call.is_type_or_absent(entry, ValueType::list)};
}

uint64_t push(Call& call, const Key& key, ListEnd end, std::span<const std::string_view> texts) {
  const Entry* entry = call.store.find(key);
  const uint64_t size = entry == nullptr ? 0 : entry->elements();
  if (entry == nullptr) call.create(key, ValueType::list);
  call.scratch.clear();
  ByteWriter writer(call.scratch);
  if (end == ListEnd::left) {
    writer.varint(0);
    for (size_t i = texts.size(); i > 0; --i) call.append_with_length(call.scratch, texts[i - 1]);
  } else {
    writer.varint(size);
    for (const std::string_view text : texts) call.append_with_length(call.scratch, text);
  }
  call.change(key, kListInsert, call.scratch);
  return size + texts.size();
}

void remove_ranges(Call& call, const Key& key, std::span<const IndexRange> ranges) {
  const uint64_t at_once_max = removed_at_once_max(call, key);
  uint64_t removed = 0;  // with those of the op that is being written
  uint64_t room = at_once_max;
  uint64_t gap_from = 0;
  call.scratch.clear();
  for (auto [first, count] : ranges) {
    for (; count > 0; call.step()) {
      const uint64_t taken = std::min(count, room);
      ListRanges::add(call.scratch, first - gap_from, taken);
      gap_from = first += taken;
      count -= taken;
      removed += taken;
      room -= taken;
      if (room > 0) continue;
      call.change(key, kListRemove, call.scratch);
      call.pace(kElementsPerPace);
      call.scratch.clear();
      room = at_once_max;
      gap_from = removed;
    }
  }
  if (!call.scratch.empty()) call.change(key, kListRemove, call.scratch);
}

void pop_many(Call& call, const Key& key, const Entry& entry, ListEnd end, uint64_t count) {
  const uint64_t size = entry.elements();
  size_t bytes = 0;
  protocol::ReplySize reply_size(call.context.reply_bytes_max);
  IntegerText scratch;
  ListReader measured = read_from(entry.value(), end, size);
  for (uint64_t i = 0; i < count; ++i, measured.next()) {
    const size_t element_bytes = measured.get().as_text(scratch).size();
    bytes += element_bytes;
    call.step();
    reply_size.add_bulk(element_bytes);
  }
  call.expect_change(count, bytes);
  if (!reply_size.fits()) return call.reply.error(protocol::errors::kReplyTooLong);
  call.reply.array(count);
  ListReader popped = read_from(entry.value(), end, size);
  for (uint64_t i = 0; i < count; ++i, popped.next()) reply_element(call, popped.get());
  remove_at(call, key, end, size, count);
}

void pop_one(Call& call, const Key& key, const Entry& entry, ListEnd end) {
  const uint64_t size = entry.elements();
  reply_element(call, read_from(entry.value(), end, size).get());
  remove_at(call, key, end, size, 1);
}

}  // namespace chainring::engine
