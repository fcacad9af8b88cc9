#include "engine/list/ends.h"

#include "protocol/reply.h"

namespace chainring::engine {
namespace {

using Direction = ListReader::Direction;

ListReader read_from(const Value& list, ListEnd end, uint64_t size) {
  return end == ListEnd::left ? ListReader(list, 0) : ListReader(list, size - 1, Direction::to_front);
}

void remove_at(Call& call, const Key& key, ListEnd end, uint64_t size, uint64_t count) {
  if (count == size) return call.remove(key);
  call.scratch.clear();
  ListRanges::add(call.scratch, end == ListEnd::left ? 0 : size - count, count);
  call.change(key, kListRemove, call.scratch);
}

}  // namespace

std::optional<ListEnd> parse_list_end(Call& call, size_t arg) {
  if (call.option(arg, "left")) return ListEnd::left;
  if (call.option(arg, "right")) return ListEnd::right;
  call.reply.error(protocol::errors::kSyntax);
  return std::nullopt;
}

const Entry* find_list(Call& call, const Key& key, bool& fails) {
  const Entry* entry = call.find(key);
  fails = !call.is_type_or_absent(entry, ValueType::list);
  return entry;
}

uint64_t push(Call& call, const Key& key, ListEnd end, std::span<const std::string_view> texts) {
  const Entry* entry = call.store.find(key);
  const uint64_t size = entry == nullptr ? 0 : entry->elements();
  if (entry == nullptr) call.create(key, ValueType::list);
  call.scratch.clear();
  ByteWriter writer(call.scratch);
  if (end == ListEnd::left) {
    writer.varint(0);
    for (size_t i = texts.size(); i > 0; --i) writer(texts[i - 1]);
  } else {
    writer.varint(size);
    for (const std::string_view text : texts) writer(text);
  }
  call.change(key, kListInsert, call.scratch);
  return size + texts.size();
}

void reply_element(Call& call, const Listpack::Element& element) {
  element.is_integer ? call.reply.bulk_integer(element.integer) : call.reply.bulk(element.text);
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
