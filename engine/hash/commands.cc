// Hashes: changing fields. commands_read.cc has reading, commands_deadlines.cc fields that expire.
#include <cmath>

#include "base/text.h"
#include "engine/arguments.h"
#include "engine/hash/expired_fields.h"
#include "engine/hash/fields.h"
#include "engine/hash/hash_ops.h"
#include "engine/keyspace/many_elements.h"
#include "engine/string/float_text.h"

namespace chainring::engine {

FoundEntry find_hash(Call& call, const Key& key, size_t first, size_t step) {
  const Entry* entry = call.find(key);
  if (!call.is_type_or_absent(entry, ValueType::hash)) return {entry, false};
  if (entry == nullptr || HashValue::next_deadline(entry->value()) > call.context.expiry_time()) return {entry};
  const HashValue hash(call.store.context(), entry->value());
  TextList expired;
  for (size_t i = first; i < call.args.size(); i += step) {
    call.step();
    HashValue::Field found;
    IntegerText scratch;
    if (hash.find(call.args[i], found, scratch) && found.deadline <= call.context.expiry_time())
      expired.add(call, call.args[i]);
  }
  if (expired.count() == 0) return {entry};
  if (call.context.events != 0) call.ops.mark(key.slot);
  call.change(key, kHashRemove, expired.texts());
  note_expired_fields(call, key);
  call.statistics.expired_elements += expired.count();
  return {entry};  // there is a field that has not expired, else the key would have been removed
}

const Entry& hash_to_fill(Call& call, const Key& key, const Entry* entry) {
  if (entry != nullptr) return *entry;
  call.create(key, ValueType::hash);
  return *call.store.find(key);
}

void remove_if_expired(Call& call, const Key& key) {
  const Entry* entry = call.store.find(key);
  if (entry->elements() > 0 && !entry->expired(call.context.expiry_time())) return;
  call.statistics.expired_elements += entry->elements_expired_with_key(call.context.expiry_time());
  if (entry->elements() > 0) note_expired_fields(call, key);
  call.remove(key);
}

namespace {

using protocol::CommandId;

// Sets the fields of the arguments. Returns how many are new.
std::optional<uint64_t> set_fields(Call& call) {
  if (call.args.size() % 2 != 0) {
    call.reply.error(protocol::errors::wrong_arity(call.command.name));
    return std::nullopt;
  }
  const Key key = call.key(1);
  const auto [found, ok] = find_hash(call, key, 2, 2);
  if (!ok) return std::nullopt;
  const Entry& entry = hash_to_fill(call, key, found);
  const uint64_t before = entry.elements();
  call.change(key, kHashSet, args_as_texts(call, 2));
  return entry.elements() - before;
}

void hset(Call& call) {
  if (const auto added = set_fields(call)) call.reply.integer(static_cast<int64_t>(*added));
}
void hmset(Call& call) {
  if (set_fields(call)) call.reply.ok();
}

void hsetnx(Call& call) {
  const Key key = call.key(1);
  const auto [entry, ok] = find_hash(call, key, 2, 2);
  if (!ok) return;
  HashValue::Field there;
  IntegerText scratch;
  const bool sets = !find_field(call, entry, call.args[2], there, scratch);
  if (sets) {
    static_cast<void>(hash_to_fill(call, key, entry));
    call.change(key, kHashSet, args_as_texts(call, 2));
  }
  call.reply.integer(sets);
}

void hdel(Call& call) {
  const Key key = call.key(1);
  const auto [entry, ok] = find_hash(call, key, 2, 1);
  if (!ok) return;
  if (entry == nullptr) return call.reply.integer(0);
  call.reply.integer(static_cast<int64_t>(call.change_elements(key, *entry, kHashRemove, args_as_texts(call, 2))));
  remove_if_expired(call, key);
}

// The field gets the new value and keeps its deadline. The other members get the result, not the increment.
void put_result(Call& call, const Key& key, const Entry* entry, std::string_view value) {
  static_cast<void>(hash_to_fill(call, key, entry));
  call.scratch.clear();
  call.append_with_length(call.scratch, call.args[2]);
  ByteWriter{call.scratch}(value);
  call.change(key, kHashSetKeeping, call.scratch);
}

void hincrby(Call& call) {
  int64_t by = 0;
  if (!call.integer(3, by)) return;
  const Key key = call.key(1);
  const auto [entry, ok] = find_hash(call, key, 2, 2);
  if (!ok) return;
  int64_t value = 0;
  HashValue::Field there;
  IntegerText scratch;
  if (find_field(call, entry, call.args[2], there, scratch)) {
    const auto parsed = parse_int(there.value);
    if (!parsed) return call.reply.error("ERR hash value is not an integer");
    value = *parsed;
  }
  if (__builtin_add_overflow(value, by, &value)) {
    return call.reply.error("ERR increment or decrement would overflow");
  }
  put_result(call, key, entry, Listpack::Element{true, value, {}}.as_text(scratch));
  call.reply.integer(value);
}

void hincrbyfloat(Call& call) {
  const auto by = parse_long_double(call.args[3]);
  if (!by) return call.reply.error(protocol::errors::kNotFloat);
  if (!std::isfinite(*by)) return call.reply.error("ERR value is NaN or Infinity");
  const Key key = call.key(1);
  const auto [entry, ok] = find_hash(call, key, 2, 2);
  if (!ok) return;
  HashValue::Field there;
  IntegerText scratch;
  const auto value = find_field(call, entry, call.args[2], there, scratch) ? parse_long_double(there.value)
                                                                           : std::optional<long double>(0);
  if (!value) return call.reply.error("ERR hash value is not a float");
  const auto text = long_double_text(*value + *by);
  if (!text) return call.reply.error("ERR increment would produce NaN or Infinity");
  put_result(call, key, entry, *text);
  call.reply.bulk(*text);
}

}  // namespace

void register_hash_commands(Dispatch& dispatch) {
  register_hash_deadline_commands(dispatch);
  register_hash_read_commands(dispatch);
  dispatch.add(CommandId::hdel, hdel);
  dispatch.add(CommandId::hincrby, hincrby);
  dispatch.add(CommandId::hincrbyfloat, hincrbyfloat);
  dispatch.add(CommandId::hmset, hmset);
  dispatch.add(CommandId::hset, hset);
  dispatch.add(CommandId::hsetnx, hsetnx);
}

}  // namespace chainring::engine
