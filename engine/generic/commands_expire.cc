// Deadlines of keys.
#include "base/text.h"
#include "engine/arguments.h"
#include "engine/dispatch.h"
#include "engine/string/set_options.h"

namespace chainring::engine {
namespace {

using protocol::CommandId;

bool parse_conditions(Call& call, ExpireConditions& conditions) {
  for (size_t i = 3; i < call.args.size(); ++i) {
    if (!conditions.take(call, i)) {
      const std::string_view option = call.args[i];  // Redis prints it as a C string
      return refuse(call, concat("ERR Unsupported option ", option.substr(0, option.find('\0'))));
    }
  }
  if (conditions.if_none && (conditions.if_any || conditions.if_later || conditions.if_earlier)) {
    return refuse(call, "ERR NX and XX, GT or LT options at the same time are not compatible");
  }
  if (conditions.if_later && conditions.if_earlier) {
    return refuse(call, "ERR GT and LT options at the same time are not compatible");
  }
  return true;
}

void expire_at(Call& call, int64_t unit_ms, Millis base) {
  ExpireConditions conditions;
  if (!parse_conditions(call, conditions)) return;
  int64_t at = 0;
  if (!call.integer(2, at)) return;
  if (__builtin_mul_overflow(at, unit_ms, &at) || __builtin_add_overflow(at, base, &at)) return call.invalid_expire();
  const Millis deadline = as_deadline(at);
  const Key key = call.key(1);
  const Entry* entry = call.find(key);
  if (entry == nullptr || !conditions.allows(entry->deadline(), deadline)) return call.reply.integer(0);
  // A time to live of zero or less deletes the key even while expiry is held [import-holds-expiry].
  call.set_deadline(key, base == call.context.now && deadline <= base ? 0 : deadline);
  call.reply.integer(1);
}

void expire(Call& call) { expire_at(call, kMillisPerSecond, call.context.now); }
void pexpire(Call& call) { expire_at(call, 1, call.context.now); }
void expireat(Call& call) { expire_at(call, kMillisPerSecond, -call.context.wall_ahead); }
void pexpireat(Call& call) { expire_at(call, 1, -call.context.wall_ahead); }

void reply_deadline(Call& call, int64_t unit_ms, Millis base) {
  constexpr int64_t kNoKey = -2;
  constexpr int64_t kForEver = -1;
  const Entry* entry = call.find_to_read(call.key(1), Call::Use::leave);
  if (entry == nullptr) return call.reply.integer(kNoKey);
  if (!entry->has_deadline()) return call.reply.integer(kForEver);
  const int64_t left = std::max<int64_t>(entry->deadline() - base, 0);  // a held deadline may have passed
  // To the nearest second; the largest deadlines leave no room to add before the division.
  call.reply.integer(unit_ms == 1 ? left : left / unit_ms + (left % unit_ms >= unit_ms / 2));
}

void ttl(Call& call) { reply_deadline(call, kMillisPerSecond, call.context.now); }
void pttl(Call& call) { reply_deadline(call, 1, call.context.now); }
void expiretime(Call& call) { reply_deadline(call, kMillisPerSecond, -call.context.wall_ahead); }
void pexpiretime(Call& call) { reply_deadline(call, 1, -call.context.wall_ahead); }

void persist(Call& call) {
  const Key key = call.key(1);
  const Entry* entry = call.find(key);
  const bool changes = entry != nullptr && entry->has_deadline();
  if (changes) call.set_deadline(key, kNoDeadline);
  call.reply.integer(changes);
}

}  // namespace

void register_expire_commands(Dispatch& dispatch) {
  dispatch.add(CommandId::expire, expire);
  dispatch.add(CommandId::expireat, expireat);
  dispatch.add(CommandId::expiretime, expiretime);
  dispatch.add(CommandId::persist, persist);
  dispatch.add(CommandId::pexpire, pexpire);
  dispatch.add(CommandId::pexpireat, pexpireat);
  dispatch.add(CommandId::pexpiretime, pexpiretime);
  dispatch.add(CommandId::pttl, pttl);
  dispatch.add(CommandId::ttl, ttl);
}

}  // namespace chainring::engine
