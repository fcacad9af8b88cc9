// Sets: their members, one by one and by chance. commands_algebra.cc has unions, intersections and differences.
#include <algorithm>
#include <unordered_set>

#include "base/check.h"
#include "base/text.h"
#include "engine/arguments.h"
#include "engine/dispatch.h"
#include "engine/keyspace/many_elements.h"
#include "engine/keyspace/scanning.h"
#include "engine/set/members.h"
#include "engine/set/set_ops.h"

namespace chainring::engine {

void register_set_algebra_commands(Dispatch& dispatch);  // commands_algebra.cc

bool reply_members(Call& call, const Value& set) {
  if (set.data == nullptr) {
    call.reply.set(0);
    return true;
  }
  LongReply reply(call);
  call.reply.set(SetValue::size(set));
  SetIterator members(set);
  for (std::string_view member; members.next(member);) {
    call.bulk(member);
    if (!reply.fits()) return false;
  }
  return true;
}

namespace {

using protocol::CommandId;

void sadd(Call& call) {
  const Key key = call.key(1);
  const Entry* entry = call.find(key);
  if (!call.is_type_or_absent(entry, ValueType::set)) return;
  if (entry == nullptr) {
    call.create(key, ValueType::set);
    entry = call.store.find(key);
  }
  call.reply.integer(static_cast<int64_t>(call.change_elements(key, *entry, kSetAdd, args_as_texts(call, 2))));
}

void srem(Call& call) {
  const Key key = call.key(1);
  const Entry* entry = call.find(key);
  if (!call.is_type_or_absent(entry, ValueType::set)) return;
  if (entry == nullptr) return call.reply.integer(0);
  call.reply.integer(static_cast<int64_t>(call.change_elements(key, *entry, kSetRemove, args_as_texts(call, 2))));
  call.remove_if_empty(key);
}

void smembers(Call& call) {
  const Entry* entry = call.find_to_read(call.key(1));
  if (!call.is_type_or_absent(entry, ValueType::set)) return;
  reply_members(call, entry == nullptr ? Value{} : entry->value());
}

void scard(Call& call) {
  const Entry* entry = call.find_to_read(call.key(1));
  if (!call.is_type_or_absent(entry, ValueType::set)) return;
  call.reply.integer(entry == nullptr ? 0 : static_cast<int64_t>(entry->elements()));
}

void sismember(Call& call) {
  const Entry* entry = call.find_to_read(call.key(1));
  if (!call.is_type_or_absent(entry, ValueType::set)) return;
  call.reply.integer(entry != nullptr && SetValue(call.store.context(), entry->value()).contains(call.args[2]));
}

void smismember(Call& call) {
  const Entry* entry = call.find_to_read(call.key(1));
  if (!call.is_type_or_absent(entry, ValueType::set)) return;
  const auto members = call.args.subspan(2);
  call.reply.array(members.size());
  for (const std::string_view member : members) {
    call.step(member.size());
    call.reply.integer(entry != nullptr && SetValue(call.store.context(), entry->value()).contains(member));
  }
}

void smove(Call& call) {
  const Key from = call.key(1);
  const Key to = call.key(2);
  const std::string_view member = call.args[3];
  const Entry* source = call.find(from);
  if (source == nullptr) return call.reply.integer(0);
  const Entry* target = call.find(to);
  if (!call.is_type_or_absent(source, ValueType::set) || !call.is_type_or_absent(target, ValueType::set)) return;
  const bool is_member = SetValue(call.store.context(), source->value()).contains(member);
  if (is_member && source != target) {
    call.change(from, kSetRemove, args_as_texts(call, 3));
    call.remove_if_empty(from);
    if (target == nullptr) {
      call.create(to, ValueType::set);
      target = call.store.find(to);
    }
    call.change_elements(to, *target, kSetAdd, args_as_texts(call, 3));
  }
  call.reply.integer(is_member);
}

// Calls visit(member) for `count` different members, each set of them as likely as any other.
template <class Visit>
void draw_members(Call& call, const SetValue& set, uint64_t count, Visit&& visit) {
  constexpr uint64_t kDrawnShare = 12;  // drawing a member takes as long as passing so many
  Random& random = *call.context.random;
  if (set.value().encoding == Encoding::hashtable && count < std::min(set.size() / kDrawnShare, kDrawnOneByOneMax)) {
    std::unordered_set<std::string_view> drawn;
    IntegerText scratch;
    while (drawn.size() < count) {
      const std::string_view member = set.random(random, scratch);
      if (!drawn.insert(member).second) continue;
      visit(member);
    }
    return;
  }
  // Selection sampling (Knuth, volume 2, algorithm S): each member with the chance that the rest is filled up.
  SetIterator members(set.value());
  std::string_view member;
  for (uint64_t left = set.size(); count > 0 && members.next(member); --left) {
    if (random.below(left) < count) {
      visit(member);
      --count;
    }
    call.step();
  }
}

void pop_one(Call& call, const Key& key, const Entry& entry) {
  IntegerText scratch;
  const std::string_view member = SetValue(call.store.context(), entry.value()).random(*call.context.random, scratch);
  call.bulk(member);
  call.scratch.clear();
  call.append_with_length(call.scratch, member);
  call.change(key, kSetRemove, call.scratch);
  call.remove_if_empty(key);
}

// Without a copy of all members ahead, a command that needs too much memory is stopped before it has taken it.
// REQUIRES: the reply cannot become too long, and some member stays.
void pop_in_parts(Call& call, const Key& key, const Entry& entry, uint64_t count) {
  const uint64_t member_bytes = entry.memory_bytes() / entry.elements();
  call.expect_change(count, count * member_bytes);
  call.reply.set(count);
  while (count > 0) {
    TextList drawn;
    draw_members(call, SetValue(call.store.context(), entry.value()), std::min(count, 1 + kBytesPerPace / member_bytes),
                 [&](std::string_view member) { drawn.add(call, member); });
    drawn.write(call);
    call.change(key, kSetRemove, drawn.texts());
    count -= drawn.count();
  }
}

void pop_many(Call& call, const Key& key, const Entry& entry, uint64_t count) {
  if (count >= entry.elements()) {
    if (reply_members(call, entry.value())) call.remove(key);
    return;
  }
  constexpr uint64_t kPoppedAtOnceBytesMax = uint64_t{1} << 20;
  const uint64_t bytes = entry.memory_bytes();
  const bool reply_fits = entry.encoding() == Encoding::hashtable && bytes <= call.context.reply_bytes_max / 2;
  if (reply_fits && bytes / entry.elements() * count > kPoppedAtOnceBytesMax)
    return pop_in_parts(call, key, entry, count);
  TextList drawn;
  draw_members(call, SetValue(call.store.context(), entry.value()), count,
               [&](std::string_view member) { drawn.add(call, member); });
  call.expect_change(drawn.count(), drawn.texts().size());
  if (drawn.reply(call, TextList::As::set)) call.change(key, kSetRemove, drawn.texts());
}

void spop(Call& call) {
  if (call.args.size() > 3) return call.reply.error(protocol::errors::kSyntax);
  const bool counts = call.args.size() == 3;
  uint64_t count = 1;
  if (counts && !parse_pop_count(call, count)) return;
  const Key key = call.key(1);
  const Entry* entry = call.find(key);
  if (!call.is_type_or_absent(entry, ValueType::set)) return;
  const bool is_empty = entry == nullptr || entry->elements() == 0;
  if (!counts) return is_empty ? call.reply.null() : pop_one(call, key, *entry);
  if (is_empty || count == 0) return call.reply.set(0);
  pop_many(call, key, *entry, count);
}

void srandmember(Call& call) {
  if (call.args.size() > 3) return call.reply.error(protocol::errors::kSyntax);
  int64_t count = 0;
  const bool counts = call.args.size() == 3;
  if (counts && !parse_draws(call, 2, count)) return;
  const Entry* entry = call.find_to_read(call.key(1));
  if (!call.is_type_or_absent(entry, ValueType::set)) return;
  if (entry == nullptr || entry->elements() == 0) return counts ? call.reply.array(0) : call.reply.null();
  const SetValue set(call.store.context(), entry->value());
  IntegerText scratch;
  if (!counts) return call.bulk(set.random(*call.context.random, scratch));
  if (count >= 0) {
    TextList drawn;
    draw_members(call, set, std::min(static_cast<uint64_t>(count), set.size()),
                 [&](std::string_view member) { drawn.add(call, member); });
    static_cast<void>(drawn.reply(call, TextList::As::array));
    return;
  }
  if (!draws_fit(call, count)) return;
  LongReply reply(call);
  call.reply.array(static_cast<uint64_t>(-count));
  for (; count < 0; ++count) {
    call.bulk(set.random(*call.context.random, scratch));
    if (!reply.fits()) return;
  }
}

void sscan(Call& call) {
  ElementScan scan;
  if (!parse_cursor(call, 2, scan.position)) return;
  const Entry* entry = call.find_to_read(call.key(1));
  if (entry == nullptr) return reply_nothing_scanned(call);
  if (!call.is_type_or_absent(entry, ValueType::set) || !parse_element_options(call, scan, false)) return;
  NameMatcher matcher(scan.pattern);
  TextList matching;
  const auto take = [&](std::string_view member) {
    if (matcher.matches(member)) matching.add(call, member);
  };
  if (entry->encoding() == Encoding::hashtable) {
    std::vector<SetMember*> found;
    scan_table(static_cast<const SetTable*>(entry->value().data)->members, scan, found);
    for (const SetMember* member : found) take(member->key());
  } else {
    scan.position = 0;
    SetIterator members(entry->value());
    for (std::string_view member; members.next(member);) take(member);
  }
  reply_scanned(call, scan, matcher, matching);
}

}  // namespace

void register_set_commands(Dispatch& dispatch) {
  register_set_algebra_commands(dispatch);
  dispatch.add(CommandId::sadd, sadd);
  dispatch.add(CommandId::scard, scard);
  dispatch.add(CommandId::sismember, sismember);
  dispatch.add(CommandId::smembers, smembers);
  dispatch.add(CommandId::smismember, smismember);
  dispatch.add(CommandId::smove, smove);
  dispatch.add(CommandId::spop, spop);
  dispatch.add(CommandId::srandmember, srandmember);
  dispatch.add(CommandId::srem, srem);
  dispatch.add(CommandId::sscan, sscan);
}

}  // namespace chainring::engine
