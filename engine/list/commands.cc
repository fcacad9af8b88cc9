// Lists: pushing, popping, and reading.
#include <algorithm>

#include "base/text.h"
#include "engine/arguments.h"
#include "engine/dispatch.h"
#include "engine/keyspace/many_elements.h"
#include "engine/list/ends.h"

namespace chainring::engine {

void register_list_change_commands(Dispatch& dispatch);  // commands_change.cc
void register_list_move_commands(Dispatch& dispatch);    // commands_move.cc

namespace {

using protocol::CommandId;

void push_args(Call& call, ListEnd end, bool makes_key) {
  const Key key = call.key(1);
  const auto [entry, ok] = find_list(call, key);
  if (!ok) return;
  if (entry == nullptr && !makes_key) return call.reply.integer(0);
  call.reply.integer(static_cast<int64_t>(push(call, key, end, call.args.subspan(2))));
}
void lpush(Call& call) { push_args(call, ListEnd::left, true); }
void rpush(Call& call) { push_args(call, ListEnd::right, true); }
void lpushx(Call& call) { push_args(call, ListEnd::left, false); }
void rpushx(Call& call) { push_args(call, ListEnd::right, false); }

void pop(Call& call, ListEnd end) {
  if (call.args.size() > 3) return call.reply.error(protocol::errors::wrong_arity(call.command.name));
  const bool counts = call.args.size() == 3;
  uint64_t count = 1;
  if (counts && !parse_pop_count(call, count)) return;
  const Key key = call.key(1);
  const auto [entry, ok] = find_list(call, key);
  if (!ok) return;
  if (entry == nullptr) return counts ? call.reply.null_array() : call.reply.null();
  if (!counts) return pop_one(call, key, *entry, end);
  if (count == 0) return call.reply.array(0);
  pop_many(call, key, *entry, end, std::min(count, entry->elements()));
}
void lpop(Call& call) { pop(call, ListEnd::left); }
void rpop(Call& call) { pop(call, ListEnd::right); }

void llen(Call& call) {
  const Entry* entry = call.find_to_read(call.key(1));
  if (!call.is_type_or_absent(entry, ValueType::list)) return;
  call.reply.integer(entry == nullptr ? 0 : static_cast<int64_t>(entry->elements()));
}

void lindex(Call& call) {
  const Entry* entry = call.find_to_read(call.key(1));
  if (entry == nullptr) return call.reply.null();
  int64_t index = 0;
  if (!call.is_type_or_absent(entry, ValueType::list) || !call.integer(2, index)) return;
  if (index < 0) index += static_cast<int64_t>(entry->elements());
  if (index < 0) return call.reply.null();
  const ListReader reader(entry->value(), static_cast<uint64_t>(index));
  reader.at_end() ? call.reply.null() : reply_element(call, reader.get());
}

void lrange(Call& call) {
  int64_t first = 0;
  int64_t last = 0;
  if (!call.integer(2, first) || !call.integer(3, last)) return;
  const Entry* entry = call.find_to_read(call.key(1));
  if (!call.is_type_or_absent(entry, ValueType::list)) return;
  const auto size = entry == nullptr ? 0 : static_cast<int64_t>(entry->elements());
  if (first < 0) first = std::max<int64_t>(first + size, 0);
  last = std::min(last < 0 ? last + size : last, size - 1);
  if (first > last) return call.reply.array(0);

  const auto count = static_cast<uint64_t>(last - first + 1);
  LongReply reply(call);
  call.reply.array(count);
  ListReader reader(entry->value(), static_cast<uint64_t>(first));
  for (uint64_t i = 0; i < count; ++i, reader.next()) {
    reply_element(call, reader.get());
    if (!reply.fits()) return;
  }
}

}  // namespace

void register_list_commands(Dispatch& dispatch) {
  dispatch.add(CommandId::lindex, lindex);
  dispatch.add(CommandId::llen, llen);
  dispatch.add(CommandId::lpop, lpop);
  dispatch.add(CommandId::lpush, lpush);
  dispatch.add(CommandId::lpushx, lpushx);
  dispatch.add(CommandId::lrange, lrange);
  dispatch.add(CommandId::rpop, rpop);
  dispatch.add(CommandId::rpush, rpush);
  dispatch.add(CommandId::rpushx, rpushx);
  register_list_change_commands(dispatch);
  register_list_move_commands(dispatch);
}

}  // namespace chainring::engine
