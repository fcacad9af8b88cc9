// Lists: moving elements from one to another, taking some from the first list that has any, and the forms of these
// commands that wait for elements.
#include <algorithm>

#include "base/shared_bytes.h"
#include "base/text.h"
#include "engine/arguments.h"
#include "engine/dispatch.h"
#include "engine/list/ends.h"

namespace chainring::engine {

void register_list_move_commands(Dispatch& dispatch);

namespace {

using protocol::CommandId;

struct Move {
  ListEnd from;
  ListEnd to;
};

// Returns false when there is nothing to move.
bool move_element(Call& call, const Move& ends) {
  const Key from = call.key(1);
  const Key to = call.key(2);
  const auto [entry, ok] = find_list(call, from);
  if (!ok) return true;
  if (entry == nullptr) return false;
  if (!find_list(call, to).ok) return true;
  const uint64_t size = entry->elements();
  const uint64_t index = ends.from == ListEnd::left ? 0 : size - 1;
  IntegerText scratch;
  const SharedBytes text(ListReader(entry->value(), index).get().as_text(scratch));
  call.expect_change(1, text.size());

  const std::string_view moved[] = {text.view()};
  const bool same_key = from.text == to.text;
  if (!same_key) push(call, to, ends.to, moved);
  if (same_key && size == 1) {
    // It stays where it is.
  } else if (size == 1) {
    call.remove(from);
  } else {
    call.scratch.clear();
    ListRanges::add(call.scratch, index, 1);
    call.change(from, kListRemove, call.scratch);
    if (same_key) push(call, to, ends.to, moved);
  }
  call.bulk(text);
  return true;
}

std::optional<Move> parse_move(Call& call) {
  const auto from = parse_list_end(call, 3);
  if (!from) return std::nullopt;
  const auto to = parse_list_end(call, 4);
  if (!to) return std::nullopt;
  return Move{*from, *to};
}

void lmove(Call& call) {
  const auto ends = parse_move(call);
  if (ends && !move_element(call, *ends)) call.reply.null();
}

void rpoplpush(Call& call) {
  if (!move_element(call, {ListEnd::right, ListEnd::left})) call.reply.null();
}

void move_or_wait(Call& call, const Move& ends, size_t timeout_arg) {
  if (check_timeout(call, timeout_arg) && !move_element(call, ends)) call.reply.null();
}

void blmove(Call& call) {
  if (const auto ends = parse_move(call)) move_or_wait(call, *ends, 5);
}

void brpoplpush(Call& call) { move_or_wait(call, {ListEnd::right, ListEnd::left}, 3); }

// The first of these keys that has a list. It fails when a key before that one has another type.
FoundEntry find_first_list(Call& call, size_t first_key, size_t keys, Key& key) {
  for (size_t i = 0; i < keys; ++i) {
    key = call.key(first_key + i);
    if (const FoundEntry found = find_list(call, key); found.entry != nullptr) return found;
  }
  return {};
}

void pop_or_wait(Call& call, ListEnd end) {
  if (!check_timeout(call, call.args.size() - 1)) return;
  Key key{};
  const auto [entry, ok] = find_first_list(call, 1, call.args.size() - 2, key);
  if (!ok) return;
  if (entry == nullptr) return call.reply.null_array();
  call.reply.array(2);
  call.reply.bulk(key.text);
  pop_one(call, key, *entry, end);
}
void blpop(Call& call) { pop_or_wait(call, ListEnd::left); }
void brpop(Call& call) { pop_or_wait(call, ListEnd::right); }

// Returns false when there is nothing to take.
bool pop_first_list(Call& call, const PopQuery& pop) {
  Key key{};
  const auto [entry, ok] = find_first_list(call, pop.first_key, pop.keys, key);
  if (!ok) return true;
  if (entry == nullptr) return false;
  const size_t reply_begin = call.reply.out().size();
  call.reply.array(2);
  call.reply.bulk(key.text);
  const size_t elements_begin = call.reply.out().size();
  pop_many(call, key, *entry, pop.from_back ? ListEnd::right : ListEnd::left, std::min(pop.count, entry->elements()));
  std::string& out = call.reply.out();
  if (out[elements_begin] == '-') out.erase(reply_begin, elements_begin - reply_begin);  // too much was asked for
  return true;
}

void lmpop(Call& call) {
  PopQuery pop;
  if (pop.parse(call, 1, "left", "right") && !pop_first_list(call, pop)) call.reply.null_array();
}

void blmpop(Call& call) {
  PopQuery pop;
  if (pop.parse(call, 2, "left", "right") && check_timeout(call, 1) && !pop_first_list(call, pop))
    call.reply.null_array();
}

}  // namespace

void register_list_move_commands(Dispatch& dispatch) {
  dispatch.add(CommandId::blmove, blmove);
  dispatch.add(CommandId::blmpop, blmpop);
  dispatch.add(CommandId::blpop, blpop);
  dispatch.add(CommandId::brpop, brpop);
  dispatch.add(CommandId::brpoplpush, brpoplpush);
  dispatch.add(CommandId::lmove, lmove);
  dispatch.add(CommandId::lmpop, lmpop);
  dispatch.add(CommandId::rpoplpush, rpoplpush);
}

}  // namespace chainring::engine
