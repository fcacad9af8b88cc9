// Hashes: reading fields.
#include <algorithm>
#include <unordered_set>

#include "base/text.h"
#include "engine/arguments.h"
#include "engine/hash/fields.h"
#include "engine/keyspace/many_elements.h"
#include "engine/keyspace/scanning.h"

namespace chainring::engine {

FoundEntry find_hash_to_read(Call& call) {
  const Entry* entry = call.find_to_read(call.key(1));
  return {entry, call.is_type_or_absent(entry, ValueType::hash)};
}

bool find_field(Call& call, const Entry* entry, std::string_view field, HashValue::Field& found, IntegerText& scratch) {
  call.step(field.size());
  return entry != nullptr && HashValue(call.store.context(), entry->value()).find(field, found, scratch) &&
         found.deadline > call.context.expiry_time();
}

namespace {

using protocol::CommandId;

// Fields that have not expired.
uint64_t live_fields(const Call& call, const Entry* entry) {
  if (entry == nullptr) return 0;
  uint64_t expired = 0;
  HashValue::visit_expired(entry->value(), call.context.expiry_time(), [&](std::string_view) {
    ++expired;
    return true;
  });
  return entry->elements() - expired;
}

// All of them, one after the other.
class LiveFields {
 public:
  LiveFields(const Call& call, const Entry& entry) : now_(call.context.expiry_time()), fields_(entry.value()) {}
  bool next(HashValue::Field& field) {
    while (fields_.next(field)) {
      if (field.deadline > now_) return true;
    }
    return false;
  }

 private:
  Millis now_;
  HashIterator fields_;
};

void reply_value(Call& call, const Entry* entry, std::string_view field) {
  HashValue::Field found;
  IntegerText scratch;
  find_field(call, entry, field, found, scratch) ? call.bulk(found.value) : call.reply.null();
}

void hget(Call& call) {
  const auto [entry, ok] = find_hash_to_read(call);
  if (ok) reply_value(call, entry, call.args[2]);
}

void hmget(Call& call) {
  const auto [entry, ok] = find_hash_to_read(call);
  if (!ok) return;
  LongReply reply(call);
  call.reply.array(call.args.size() - 2);
  for (const std::string_view field : call.args.subspan(2)) {
    reply_value(call, entry, field);
    if (!reply.fits()) return;
  }
}

void hexists(Call& call) {
  const auto [entry, ok] = find_hash_to_read(call);
  if (!ok) return;
  HashValue::Field found;
  IntegerText scratch;
  call.reply.integer(find_field(call, entry, call.args[2], found, scratch));
}

void hstrlen(Call& call) {
  const auto [entry, ok] = find_hash_to_read(call);
  if (!ok) return;
  HashValue::Field found;
  IntegerText scratch;
  const bool is_there = find_field(call, entry, call.args[2], found, scratch);
  call.reply.integer(is_there ? static_cast<int64_t>(found.value.size()) : 0);
}

void hlen(Call& call) {
  const auto [entry, ok] = find_hash_to_read(call);
  if (ok) call.reply.integer(static_cast<int64_t>(live_fields(call, entry)));
}

enum class Wanted { fields, values, both };

void reply_all(Call& call, Wanted wanted) {
  const auto [entry, ok] = find_hash_to_read(call);
  if (!ok) return;
  LongReply reply(call);
  const uint64_t count = live_fields(call, entry);
  wanted == Wanted::both ? call.reply.map(count) : call.reply.array(count);
  if (count == 0) return;
  LiveFields all(call, *entry);
  for (HashValue::Field field; all.next(field);) {
    if (wanted != Wanted::values) call.bulk(field.field);
    if (wanted != Wanted::fields) call.bulk(field.value);
    if (!reply.fits()) return;
  }
}
void hgetall(Call& call) { reply_all(call, Wanted::both); }
void hkeys(Call& call) { reply_all(call, Wanted::fields); }
void hvals(Call& call) { reply_all(call, Wanted::values); }

// A random field that has not expired. REQUIRES: there is one.
HashValue::Field random_field(const Call& call, const Entry& entry, HashScratch& scratch) {
  constexpr int kTriesMax = 100;  // while fields are drawn that have expired; then the first that has not is taken
  const HashValue hash(call.store.context(), entry.value());
  for (int tries = 0; tries < kTriesMax; ++tries) {
    const HashValue::Field field = hash.random(*call.context.random, scratch);
    if (field.deadline > call.context.expiry_time()) return field;
  }
  LiveFields all(call, entry);
  HashValue::Field field;
  static_cast<void>(all.next(field));
  return scratch.keep(field);
}

// Calls visit(field) for `count` different fields, each set of them as likely as any other, until it returns false.
template <class Visit>
void draw_fields(Call& call, const Entry& entry, uint64_t live, uint64_t count, Visit&& visit) {
  constexpr uint64_t kDrawnShare = 3;  // up to a third of a large hash is drawn one by one
  if (entry.encoding() == Encoding::hashtable && live == entry.elements() &&
      count < std::min(live / kDrawnShare, kDrawnOneByOneMax)) {
    std::unordered_set<std::string_view> drawn;
    HashScratch scratch;
    while (drawn.size() < count) {
      const HashValue::Field field = random_field(call, entry, scratch);
      if (drawn.insert(field.field).second && !visit(field)) return;
    }
    return;
  }
  // Selection sampling (Knuth, volume 2, algorithm S): each field with the chance that the rest is filled up.
  LiveFields all(call, entry);
  HashValue::Field field;
  for (; count > 0 && all.next(field); --live) {
    call.step();
    if (call.context.random->below(live) >= count) continue;
    --count;
    if (!visit(field)) return;
  }
}

void reply_drawn(Call& call, const Entry* entry, int64_t count, bool with_values) {
  const uint64_t live = live_fields(call, entry);
  if (live == 0 || count == 0) return call.reply.array(0);
  if (count < 0 && !draws_fit(call, count)) return;
  LongReply reply(call);
  const uint64_t drawn = count < 0 ? static_cast<uint64_t>(-count) : std::min(static_cast<uint64_t>(count), live);
  const bool nested = with_values && call.reply.version() == protocol::RespVersion::resp3;
  call.reply.array(with_values && !nested ? 2 * drawn : drawn);
  const auto write = [&](const HashValue::Field& field) {
    if (nested) call.reply.array(2);
    call.bulk(field.field);
    if (with_values) call.bulk(field.value);
    return reply.fits();
  };
  if (count > 0) return draw_fields(call, *entry, live, drawn, write);
  HashScratch scratch;
  for (uint64_t i = 0; i < drawn; ++i) {
    if (!write(random_field(call, *entry, scratch))) return;
  }
}

void hrandfield(Call& call) {
  constexpr int64_t kPairsMax = INT64_MAX / 2;
  int64_t count = 0;
  const bool counts = call.args.size() > 2;
  const bool with_values = call.args.size() > 3;
  if (counts && !parse_draws(call, 2, count)) return;
  if (call.args.size() > 4 || (with_values && !call.option(3, "withvalues"))) {
    return call.reply.error(protocol::errors::kSyntax);
  }
  if (with_values && (count < -kPairsMax || count > kPairsMax)) return call.reply.error("ERR value is out of range");
  const auto [entry, ok] = find_hash_to_read(call);
  if (!ok) return;
  if (counts) return reply_drawn(call, entry, count, with_values);
  HashScratch scratch;
  live_fields(call, entry) == 0 ? call.reply.null() : call.bulk(random_field(call, *entry, scratch).field);
}

void hscan(Call& call) {
  ElementScan scan;
  if (!parse_cursor(call, 2, scan.position)) return;
  const auto [entry, ok] = find_hash_to_read(call);
  if (!ok) return;
  if (entry == nullptr) return reply_nothing_scanned(call);
  if (!parse_element_options(call, scan, true)) return;
  NameMatcher matcher(scan.pattern);
  TextList matching;
  const auto take = [&](const HashValue::Field& field) {
    if (field.deadline <= call.context.expiry_time() || !matcher.matches(field.field)) return;
    if (matching.texts().size() > call.context.reply_bytes_max) return;  // an error in any case
    matching.add(call, field.field);
    if (!scan.no_values) matching.add(call, field.value);
  };
  if (entry->encoding() == Encoding::hashtable) {
    std::vector<HashField*> found;
    scan_table(static_cast<const HashFields*>(entry->value().data)->table, scan, found);
    for (const HashField* field : found) take({field->key(), field->value(), field->deadline()});
  } else {
    scan.position = 0;
    HashIterator all(entry->value());
    for (HashValue::Field field; all.next(field);) take(field);
  }
  reply_scanned(call, scan, matcher, matching);
}

}  // namespace

void register_hash_read_commands(Dispatch& dispatch) {
  dispatch.add(CommandId::hexists, hexists);
  dispatch.add(CommandId::hget, hget);
  dispatch.add(CommandId::hgetall, hgetall);
  dispatch.add(CommandId::hkeys, hkeys);
  dispatch.add(CommandId::hlen, hlen);
  dispatch.add(CommandId::hmget, hmget);
  dispatch.add(CommandId::hrandfield, hrandfield);
  dispatch.add(CommandId::hscan, hscan);
  dispatch.add(CommandId::hstrlen, hstrlen);
  dispatch.add(CommandId::hvals, hvals);
}

}  // namespace chainring::engine
