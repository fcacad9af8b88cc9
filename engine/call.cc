#include "engine/call.h"

#include <charconv>

#include <cmath>
#include "base/check.h"
#include "base/release.h"
#include "base/text.h"
#include "engine/absent_keys.h"
#include "engine/change/apply.h"
#include "engine/change/copying.h"
#include "engine/change/pieces.h"
#include "engine/hash/expired_fields.h"
#include "engine/string/combination.h"
#include "engine/string/float_text.h"
#include "engine/zset/walk_order.h"

namespace chainring::engine {
namespace {

// A change of more is large.
constexpr uint64_t kSmallElementsMax = 4096;
constexpr uint64_t kSmallBytesMax = uint64_t{1} << 20;
// Of a value that each member clones for itself, at once.
constexpr uint64_t kClonedBytesMax = uint64_t{64} << 10;
// Of the payload of an op on elements that is not worth cutting.
constexpr size_t kUncutBytesMax = 256;
constexpr size_t kUsualOpHeaderBytes = 8;  // with a key below 16 KiB and a payload below 256 MiB
constexpr uint64_t kNanosPerElement = 250;

// Whether no single op can name both keys.
bool are_apart(const Key& first, const Key& second) {
  return first.slot != second.slot || (first.db == kGuestDatabase) != (second.db == kGuestDatabase);
}

}  // namespace

bool Call::is_guest(std::string_view name) const { return context.guests->contains(name); }

void Call::observe_followed_write(const Key& key) {
  if (!command.has(protocol::kWrite)) return;
  writes_followed_key = true;
  store.observation().observer->before_write(key);
}

void Call::observe_flush(unsigned databases) {
  if (UsageObserver* const observer = store.observation().observer)
    observer->on_flush(static_cast<uint16_t>(databases));
}

void Call::give_way(size_t elements) {
  Undo* const undo = store.recording();
  store.record(nullptr);  // what others change meanwhile is not undone with this command
  context.pacer->pace(elements);
  store.record(undo);
}

void Call::make_room(std::string& out, size_t more) {
  reserve_in_parts(out, more, [this] { give_way(kElementsPerPace); });
}

void Call::keep_room() {
  make_room(reply.out(), 0);
  if (!ops.empty() && ops.slots().back().bytes.size() > kBytesPerPace)
    make_room(ops.bytes_of(ops.slots().back().slot), 0);
}

void Call::append_paced(std::string& out, std::string_view text) {
  if (text.size() > kBytesPerPace) context.pacer->expect_elements(text.size() / kBytesPerElement);
  step(append_in_parts(out, text, [this] { give_way(kElementsPerPace); }));
}

void Call::bulk_paced(std::string_view text) {
  if (context.pacer == nullptr) return reply.bulk(text);
  reply.raw(concat('$', text.size(), "\r\n"));
  append_paced(reply.out(), text);
  reply.raw("\r\n");
}

// Every write passes here. Without the attribute, g++ spends its inlining budget on the other code of this unit.
[[gnu::flatten]] void Call::add_op(const Key& key, OpCode code, std::string_view payload,
                                   std::string_view more_payload) {
  std::string& out = ops.bytes_of(key.slot);
  const size_t payload_bytes = payload.size() + more_payload.size();
  const size_t bytes = kUsualOpHeaderBytes + key.text.size() + payload_bytes;
  if (out.empty() && out.capacity() < bytes) out.reserve(bytes);  // most commands have one op
  append_op_header(out, code, key.db, key.text, payload_bytes);
  out.append(payload);
  if (!more_payload.empty()) out.append(more_payload);
  step(key.text.size() + payload_bytes);
}

// The op is incomplete while the command gives way. Nobody reads the ops of a command that is suspended or aborted.
void Call::add_long_op(const Key& key, OpCode code, std::string_view payload) {
  std::string& out = ops.bytes_of(key.slot);
  append_op_header(out, code, key.db, key.text, payload.size());
  append(out, payload);
}

void Call::publish(OpCode code, std::string_view channel, std::string_view message) {
  ops.note(Ops::kMessage);
  add_long_op({channel, 0, context.slot.value_or(0), 0}, code, message);
}

Entry* Call::find_as_stored(const Key& key) {
  step(key.text.size());
  Entry* entry = store.find(key);
  if (entry == nullptr || !entry->expired(context.expiry_time())) return entry;
  ++statistics.expired;
  const uint64_t fields = entry->elements_expired_with_key(context.expiry_time());
  statistics.expired_elements += fields;
  if (fields > 0) note_expired_fields(*this, key);
  if (context.events != 0) ops.mark(key.slot);
  remove(key);
  return nullptr;
}

[[gnu::flatten]] Entry* Call::find(const Key& key) {
  observe_write(key);
  Entry* const entry = find_as_stored(key);
  if (entry == nullptr) return nullptr;
  if (entry->has_compressed_elements()) store.reshaper().expand_elements(key, *entry);
  if (!store.uses().was_used_this_second(*entry)) remember_lookup(key);
  return entry;
}

[[gnu::noinline]] void Call::remember_lookup(const Key& key) {
  if (context.no_touch || (looked_up && looked_up->hash == key.hash && looked_up->db == key.db)) return;
  if (looked_up) note_lookup();
  looked_up = {key.hash, key.slot, key.db};
}

// As in Redis, a command uses a key even if it changes only the deadline, or nothing.
[[gnu::noinline]] void Call::note_lookup() {
  const KeyPlace key = *std::exchange(looked_up, std::nullopt);
  const Entry* const found = store.find_by_hash(key);
  if (found == nullptr || store.uses().idle_seconds(*found) == 0) return;
  store.note_read(*store.find({found->key(), key.hash, key.slot, key.db}), key, context.at_head);
}

// The store has marked the key, but no op tells the other members.
[[gnu::noinline]] void Call::note_vain_change(const Key& key, uint64_t usage_before) {
  Entry& entry = *store.find(key);
  entry.set_usage(usage_before);
  if (!context.no_touch) note_read(entry, key);
}

bool Call::await_reads(Slot slot) {
  OtherReaders* const others = store.uses().other_readers();
  if (others == nullptr) return true;
  others->ask(slot);
  if (context.pacer != nullptr && !others->have_answered(slot)) {
    Undo* const undo = store.recording();
    store.record(nullptr);
    context.pacer->await([&] { return others->have_answered(slot); });
    store.record(undo);
  }
  return !others->may_have_read(slot);
}

[[gnu::flatten]] Entry* Call::find_to_read(const Key& key, Use use) {
  Entry* entry = find_as_stored(key);
  ++(entry == nullptr ? statistics.misses : statistics.hits);
  if (sample_weight != 0 || store.observation().follows(key.hash)) {
    store.observation().observer->on_read(*this, key, entry);
    observe_write(key);
  }
  if (entry == nullptr) {
    if (context.found_absent != nullptr) context.found_absent->add(key.db, key.hash);
  } else if (use == Use::touch) {
    if (entry->has_compressed_elements()) store.reshaper().expand_elements(key, *entry);
    if (!context.no_touch) note_read(*entry, key);
  }
  return entry;
}

bool Call::is_type_or_absent(const Entry* entry, ValueType type) {
  if (entry == nullptr || entry->type() == type) return true;
  reply.error(protocol::errors::kWrongType);
  return false;
}

void Call::set(const Key& key, std::string_view text, Millis deadline) {
  observe_write(key);
  if (deadline <= context.expiry_time()) {
    if (store.find(key) != nullptr) remove(key);
    return;
  }
  const bool in_parts = context.pacer != nullptr && text.size() > kSmallBytesMax;
  const std::string_view first = in_parts ? text.substr(0, kBytesPerPace) : text;
  store.set(key, first, deadline);
  const bool borrows = text.data() == context.lent && !text.empty() && !in_parts && ops.borrowed().empty();
  if (borrows) ops.borrow(key.slot, text);
  const std::string_view copied = borrows ? std::string_view() : first;
  if (deadline == kNoDeadline) {
    add_op(key, OpCode::set, copied);
  } else {
    std::string head;
    ByteWriter{head}(deadline, ValueType::string);
    add_op(key, OpCode::put, head, copied);
  }
  if (borrows) step(text.size());
  if (context.found_absent != nullptr) protect_if_found_absent(key);
  if (!in_parts) return;
  overwrite(key, text.size(), {});  // allocates it once
  overwrite(key, first.size(), text.substr(first.size()));
}

void Call::set_integer(const Key& key, int64_t value, Millis deadline) {
  IntegerText text;
  const auto end = std::to_chars(text.bytes, text.bytes + sizeof text.bytes, value).ptr;
  set(key, {text.bytes, static_cast<size_t>(end - text.bytes)}, deadline);
}

void Call::put(const Key& key, ValueType type, Value value, Millis deadline) {
  observe_write(key);
  const bool replaces = store.find(key) != nullptr;
  store.put(key, type, value, deadline);
  if (deadline <= context.expiry_time()) {
    store.remove(key);
    if (replaces) ops.add(key.slot, {OpCode::drop, key.db, key.text, {}});
    return;
  }
  scratch.clear();
  ByteWriter{scratch}(deadline, type);
  Place place;
  type_ops(type).describe(value, scratch, place);
  if (type == ValueType::zset) place.minor = kZsetWalkByRank;
  ops.add(key.slot, {OpCode::put, key.db, key.text, scratch});
  if (context.found_absent != nullptr) protect_if_found_absent(key);
  for (std::string piece; !place.end; piece.clear()) {
    LongOps long_ops;
    KeyOps elements(piece, key.db, key.text, &long_ops);
    type_ops(type).walk(value, place, std::max(kElementsPieceBytes, key.text.size()), elements);
    std::string& out = ops.bytes_of(key.slot);
    long_ops.interleave(
        piece, 0, [&](std::string_view encoded) { out.append(encoded); },
        [&](const LongOp& op) { append_op_in_parts(out, op, giving_way()); });
    pace(kElementsPerPace);
  }
}

void Call::create(const Key& key, ValueType type) {
  Value value;
  const Status status = type_ops(type).make(store.context(), {}, value);
  ASSERT(status.ok(), "an empty value can always be made");
  put(key, type, value, kNoDeadline);
}

void Call::set_deadline(const Key& key, Millis deadline) {
  if (deadline <= context.expiry_time()) return remove(key);
  store.set_deadline(key, deadline);
  scratch.clear();
  ByteWriter{scratch}(deadline);
  ops.add(key.slot, {OpCode::expire_at, key.db, key.text, scratch});
}

void Call::protect(const Key& key) {
  if (!context.protects || store.find(key) == nullptr) return;
  store.set_protected(key, true);
  add_op(key, OpCode::protect, {});
}

void Call::protect_if_found_absent(const Key& key) {
  if (context.found_absent->take(key.db, key.hash)) protect(key);
}

void Call::set_usage(const Key& key, uint64_t usage) {
  looked_up.reset();
  store.find(key)->set_usage(usage);
  if (version().current() >= kGrowthVersion) add_op(key, OpCode::used, encode(usage));
}

[[gnu::noinline]] void Call::remove(const Key& key) {
  if (looked_up && looked_up->hash == key.hash && looked_up->db == key.db) looked_up.reset();
  store.remove(key);
  ops.add(key.slot, {OpCode::drop, key.db, key.text, {}});
}

void Call::change_store(const Key& key, OpCode code, std::string_view payload) {
  const Status status =
      code == kStringCombine ? apply_combination(store, key, payload) : store.change(key, code, payload);
  ASSERT(status.ok(), "a handler's ops fit the value");
}

// With `counted`, a part has an op only when it changes the number of that entry's elements.
void Call::change_in_parts(const Key& key, OpCode code, std::string_view payload, const Entry* counted) {
  for (OpCutter cutter({code, key.db, key.text, payload}); !cutter.done();) {
    OpCutter::Part part = cutter.next();
    std::shared_ptr<const std::string> shareable;
    if (is_long_text(part.body.size())) {
      shareable = gather({part.head, part.body}, giving_way());
      part.body = *shareable;
    } else if (!part.head.empty()) {
      append(part.head, part.body);
      part.body = part.head;
    }
    const uint64_t before = counted == nullptr ? 0 : counted->elements();
    change_store(key, code, part.body);
    if (counted == nullptr || counted->elements() != before) {
      shareable ? add_long_op(key, code, part.body) : add_op(key, code, part.body);
    }
    pace(part.nanos / kNanosPerElement);
  }
}

void Call::change(const Key& key, OpCode code, std::string_view payload) {
  if (context.pacer != nullptr && payload.size() > kUncutBytesMax) return change_in_parts(key, code, payload, nullptr);
  change_store(key, code, payload);
  add_op(key, code, payload);
}

uint64_t Call::change_elements(const Key& key, const Entry& entry, OpCode code, std::string_view payload) {
  const uint64_t before = entry.elements();
  const uint64_t usage = entry.usage();
  const bool in_parts = context.pacer != nullptr && payload.size() > kUncutBytesMax;
  in_parts ? change_in_parts(key, code, payload, &entry) : change_store(key, code, payload);
  const uint64_t after = entry.elements();
  if (after == before) note_vain_change(key, usage);
  if (after != before && !in_parts) add_op(key, code, payload);
  return after > before ? after - before : before - after;
}

void Call::remove_if_empty(const Key& key) {
  if (store.find(key)->elements() == 0) remove(key);
}

void Call::overwrite(const Key& key, size_t offset, std::string_view text) {
  const size_t part_bytes = context.pacer == nullptr ? text.size() : std::max(kBytesPerPace, key.text.size());
  if (text.size() > part_bytes) make_room(ops.bytes_of(key.slot), text.size());
  do {
    const std::string_view part = text.substr(0, part_bytes);
    store.overwrite(key, offset, part);
    std::string head;
    ByteWriter{head}.varint(offset);
    add_op(key, kStringWrite, head, part);
    offset += part.size();
    text.remove_prefix(part.size());
  } while (!text.empty());
}

void Call::rename(const Key& from, const Key& to) {
  if (are_apart(from, to)) {
    copy(from, to);
    return remove(from);
  }
  store.rename(from, to);
  ops.add(from.slot, {OpCode::rename, from.db, from.text, concat(static_cast<char>(to.db), to.text)});
}

void Call::copy(const Key& from, const Key& to) {
  const Entry& source = *store.find(from);
  // The size of the ops does not show the memory of a clone, so a script or a transaction gets only one larger clone.
  const bool is_cloned = source.memory_bytes() <= kClonedBytesMax || (ops.empty() && source.has_few_blocks());
  if (is_cloned && !are_apart(from, to)) {
    store.copy(from, to);
    add_op(from, OpCode::copy, concat(static_cast<char>(to.db), to.text));
    return pace(source.elements());
  }
  expect_change(source.elements(), source.memory_bytes());
  if (source.type() == ValueType::string) {
    if (combine_everywhere(*this, BitOperation::combine_or, {&from, 1}, to, source.text_size(), source.deadline()))
      return;
    TextScratch text;
    return set(to, source.text(text), source.deadline());
  }
  for (CopyCursor::Part part; !part.place.end;) {
    std::string piece;
    LongOps long_ops;
    copy_piece(source, to, part, kElementsPieceBytes, piece, long_ops);
    const auto apply_encoded = [&](std::string_view encoded) {
      const Status status = apply_ops(store, to.slot, encoded);
      ASSERT(status.ok(), "a value's own ops make it anew");
      ops.bytes_of(to.slot).append(encoded);
    };
    long_ops.interleave(piece, 0, apply_encoded, [&](const LongOp& op) {
      Gathered gathered(op.payload.size());
      op.payload.for_each_run([&](std::string_view run) { gathered.append(run, giving_way()); });
      const std::shared_ptr<const std::string> payload = gathered.take();
      change_store(to, op.code, *payload);
      add_long_op(to, op.code, *payload);
    });
    pace(std::min<uint64_t>(source.elements(), 4 * kElementsPerPace));
  }
}

bool Call::holds_keys(Slot slot, uint8_t db) const {
  const Keyspace* keys = store.keyspace(slot, db);
  return keys != nullptr && keys->table.size() > 0;
}

void Call::swap_databases(Slot slot, uint8_t first, uint8_t second) {
  observe_flush(1U << first | 1U << second);
  if (!holds_keys(slot, first) && !holds_keys(slot, second) && !context.records_empty_flush) return;
  store.swap_databases(slot, first, second);
  const char other = static_cast<char>(second);
  ops.add(slot, {OpCode::swap_databases, first, {}, {&other, 1}});
}

void Call::flush(Slot slot, bool all_databases) {
  observe_flush(all_databases ? UINT16_MAX : 1U << context.db);
  if (!all_databases) {
    if (!holds_keys(slot, context.db) && !context.records_empty_flush) return;
    store.clear(slot, context.db);
    return ops.add(slot, {OpCode::clear_database, context.db, {}, {}});
  }
  bool any = context.records_empty_flush;
  for (uint8_t db = 0; db < kDatabaseCount; ++db) any = any || holds_keys(slot, db);
  store.clear(slot);
  if (any) ops.add(slot, {OpCode::clear_slot, context.db, {}, {}});
}

void Call::expect_change(uint64_t elements, uint64_t bytes) {
  const bool is_large = elements > kSmallElementsMax || bytes > kSmallBytesMax;
  if (is_large && context.pacer != nullptr && store.recording() == nullptr) context.pacer->expect_large_change();
}

bool Call::integer(size_t arg, int64_t& value) {
  const auto parsed = parse_int(args[arg]);
  if (!parsed) {
    reply.error(protocol::errors::kNotInteger);
    return false;
  }
  value = *parsed;
  return true;
}

void Call::invalid_expire() { reply.error(concat(protocol::errors::kInvalidExpire, command.name, "' command")); }

bool Call::option(size_t arg, std::string_view name) const { return equals_ignoring_case(args[arg], name); }

bool check_timeout(Call& call, size_t arg) {
  const auto seconds = parse_long_double(call.args[arg]);
  const long double millis = seconds.value_or(0) * kMillisPerSecond;
  if (!seconds) {
    call.reply.error("ERR timeout is not a float or out of range");
  } else if (std::ceil(millis) < 0) {
    call.reply.error("ERR timeout is negative");
  } else if (millis > static_cast<long double>(INT64_MAX - call.context.now)) {
    call.reply.error("ERR timeout is out of range");
  } else {
    return true;
  }
  return false;
}

}  // namespace chainring::engine
