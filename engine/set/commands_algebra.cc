// Sets made from other sets. A result is made first and stored then, so a source may be the destination.
#include <algorithm>
#include <vector>

#include "base/text.h"
#include "engine/arguments.h"
#include "engine/dispatch.h"
#include "engine/keyspace/many_elements.h"
#include "engine/set/members.h"

namespace chainring::engine {
namespace {

using protocol::CommandId;

// Values of sets that a command names; data is nullptr where the key is missing.
using Sources = std::vector<Value>;

bool is_empty(const Value& set) { return set.data == nullptr || SetValue::size(set) == 0; }
uint64_t size_of(const Value& set) { return set.data == nullptr ? 0 : SetValue::size(set); }

// Writes the error and returns false when one of the keys has another type.
bool find_sources(Call& call, size_t first, size_t count, bool reads, Sources& sources) {
  for (size_t arg = first; arg < first + count; ++arg) {
    const Entry* entry = reads ? call.find_to_read(call.key(arg)) : call.find(call.key(arg));
    if (!call.is_type_or_absent(entry, ValueType::set)) return false;
    sources.push_back(entry == nullptr ? Value{} : entry->value());
  }
  return true;
}

bool has(Call& call, const Value& set, std::string_view member) {
  call.step(member.size());
  return set.data != nullptr && SetValue(call.store.context(), set).contains(member);
}

// These call visit(member) for each member of the result, until it returns false.

template <class Visit>
void intersect(Call& call, Sources sources, Visit&& visit) {
  if (std::any_of(sources.begin(), sources.end(), is_empty)) return;
  std::sort(sources.begin(), sources.end(), [](const Value& a, const Value& b) { return size_of(a) < size_of(b); });
  SetIterator members(sources.front());
  for (std::string_view member; members.next(member); call.step(member.size())) {
    const bool in_all =
        std::all_of(sources.begin() + 1, sources.end(), [&](const Value& other) { return has(call, other, member); });
    if (in_all && !visit(member)) return;
  }
}

template <class Visit>
void subtract(Call& call, const Sources& sources, Visit&& visit) {
  if (is_empty(sources.front())) return;
  uint64_t others_size = 0;
  for (size_t i = 1; i < sources.size(); ++i) others_size += size_of(sources[i]);
  // Each member is looked up in each other set, or each member of the others in the first: whatever is less.
  const bool marks = others_size < size_of(sources.front()) * (sources.size() - 1) / 2;
  NewSet excluded(call.store);
  for (size_t i = 1; marks && i < sources.size(); ++i) {
    if (is_empty(sources[i])) continue;
    SetIterator others(sources[i]);
    for (std::string_view member; others.next(member); call.step(member.size())) {
      if (has(call, sources.front(), member)) excluded.add(member);
    }
  }
  SetIterator members(sources.front());
  for (std::string_view member; members.next(member); call.step(member.size())) {
    const bool is_excluded = marks ? excluded.get().contains(member)
                                   : std::any_of(sources.begin() + 1, sources.end(),
                                                 [&](const Value& other) { return has(call, other, member); });
    if (!is_excluded && !visit(member)) return;
  }
}

void unite(Call& call, const Sources& sources, NewSet& result) {
  for (const Value& source : sources) {
    if (is_empty(source)) continue;
    SetIterator members(source);
    for (std::string_view member; members.next(member); call.step(member.size())) result.add(member);
  }
}

void store(Call& call, NewSet& result) {
  const Key key = call.key(1);
  const uint64_t size = result.get().size();
  if (size == 0) {
    if (call.find(key) != nullptr) call.remove(key);
    return call.reply.integer(0);
  }
  call.expect_change(size, SetValue::memory_bytes(result.get().value()));
  call.put(key, ValueType::set, result.release(), kNoDeadline);
  call.reply.integer(static_cast<int64_t>(size));
}

enum class Algebra { intersection, difference };

template <class Visit>
void combine(Call& call, Algebra how, const Sources& sources, Visit&& visit) {
  how == Algebra::intersection ? intersect(call, sources, visit) : subtract(call, sources, visit);
}

void reply_combined(Call& call, Algebra how) {
  Sources sources;
  if (!find_sources(call, 1, call.args.size() - 1, true, sources)) return;
  TextList result;
  combine(call, how, sources, [&](std::string_view member) {
    result.add(call, member);
    return result.texts().size() <= call.context.reply_bytes_max;  // the reply would be too long in any case
  });
  static_cast<void>(result.reply(call, TextList::As::set));
}
void sinter(Call& call) { reply_combined(call, Algebra::intersection); }
void sdiff(Call& call) { reply_combined(call, Algebra::difference); }

void store_combined(Call& call, Algebra how) {
  Sources sources;
  if (!find_sources(call, 2, call.args.size() - 2, false, sources)) return;
  NewSet result(call.store);
  combine(call, how, sources, [&](std::string_view member) { return result.add(member); });
  store(call, result);
}
void sinterstore(Call& call) { store_combined(call, Algebra::intersection); }
void sdiffstore(Call& call) { store_combined(call, Algebra::difference); }

void sunion(Call& call) {
  Sources sources;
  if (!find_sources(call, 1, call.args.size() - 1, true, sources)) return;
  NewSet result(call.store);
  unite(call, sources, result);
  reply_members(call, result.get().value());
}

void sunionstore(Call& call) {
  Sources sources;
  if (!find_sources(call, 2, call.args.size() - 2, false, sources)) return;
  NewSet result(call.store);
  unite(call, sources, result);
  store(call, result);
}

void sintercard(Call& call) {
  uint64_t keys = 0;
  if (!parse_at_least(call, 1, 1, "ERR numkeys should be greater than 0", keys)) return;
  if (keys > call.args.size() - 2) return call.reply.error("ERR Number of keys can't be greater than number of args");
  uint64_t limit = 0;  // none
  for (size_t i = 2 + keys; i < call.args.size(); i += 2) {
    if (!call.option(i, "limit") || i + 1 == call.args.size()) return call.reply.error(protocol::errors::kSyntax);
    if (!parse_at_least(call, i + 1, 0, "ERR LIMIT can't be negative", limit)) return;
  }
  Sources sources;
  if (!find_sources(call, 2, keys, true, sources)) return;
  uint64_t members = 0;
  intersect(call, sources, [&](std::string_view) { return ++members != limit; });
  call.reply.integer(static_cast<int64_t>(members));
}

}  // namespace

void register_set_algebra_commands(Dispatch& dispatch) {
  dispatch.add(CommandId::sdiff, sdiff);
  dispatch.add(CommandId::sdiffstore, sdiffstore);
  dispatch.add(CommandId::sinter, sinter);
  dispatch.add(CommandId::sintercard, sintercard);
  dispatch.add(CommandId::sinterstore, sinterstore);
  dispatch.add(CommandId::sunion, sunion);
  dispatch.add(CommandId::sunionstore, sunionstore);
}

}  // namespace chainring::engine
