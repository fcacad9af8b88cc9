#include "engine/database.h"

#include <xxhash.h>

#include <algorithm>

#include "base/check.h"
#include "base/text.h"
#include "engine/call.h"
#include "engine/change/apply.h"
#include "engine/change/copying.h"
#include "engine/change/events.h"
#include "engine/compression/compressed_value.h"
#include "engine/dispatch.h"
#include "engine/hash/expired_fields.h"
#include "engine/keyspace/key_sample.h"
#include "engine/keyspace/key_store.h"
#include "engine/keyspace/victims.h"
#include "engine/script/runtime.h"
#include "engine/stream/stream.h"
#include "engine/table/hash_table_impl.h"
#include "protocol/wire/runs.h"

namespace chainring::engine {
namespace {

static_assert(kStringBytesMax == protocol::kBulkBytesMax, "what a client may say, it may store");
// The bytes of the keys that expire() removes in one call. They become one record for each slot.
constexpr size_t kExpiredBytesMax = size_t{16} << 20;
constexpr size_t kExpiredFieldsMax = 1000;  // in one call of expire_keys()
// Of strings that compress() looks at in one call: some tenths of a millisecond.
constexpr uint64_t kCompressedAtOnceMax = 128 << 10;

// An element takes two bytes or more, so such a value has fewer elements than a command looks at between two paces.
constexpr uint64_t kSmallValueBytesMax = 2 * kElementsPerPace;

// The sizes are hashed too, so that two different contents never give the same bytes to hash.
uint64_t digest_of(uint8_t db, const Entry& entry) {
  const std::string_view key = entry.key();
  const uint64_t head[] = {db, static_cast<uint64_t>(entry.type()), static_cast<uint64_t>(entry.deadline()), key.size(),
                           entry.is_protected() ? 1U : 0U};
  const uint64_t of_key = XXH3_64bits_withSeed(key.data(), key.size(), XXH3_64bits(head, sizeof head));
  if (entry.type() != ValueType::string) {
    const uint64_t of_value = type_ops(entry.type()).digest(PlainValue(entry.value()).get());
    return XXH3_64bits_withSeed(&of_value, sizeof of_value, of_key);
  }
  TextScratch scratch;
  const std::string_view value = entry.text(scratch);
  return XXH3_64bits_withSeed(value.data(), value.size(), of_key);
}

// Visits the first `entries_max` entries, and allocates nothing.
template <class Visit>
void visit_entries(const Table& table, size_t entries_max, const Visit& visit) {
  size_t seen = 0;
  for (uint64_t position = 0; position != kEndPosition && seen < entries_max;) {
    position = table.visit_bucket(position, kEndPosition, [&](const Entry* entry) {
      if (seen++ < entries_max) visit(*entry);
    });
  }
}

}  // namespace

struct Database::State {
  explicit State(uint64_t hash_seed) : store(hash_seed) {}
  KeyStore store;
  Protection protection{store};
  uint32_t eviction_samples = EvictionSettings().samples;
  Statistics statistics;
  // Where the next expire() begins: after the last slot that it handled, so that every slot has its turn.
  Slot expire_from = 0;
  std::string scratch;
  std::shared_ptr<ScriptRuntime> scripts;

  // Removes the key, or those of its elements that have expired. Returns the number of removed keys and elements.
  size_t remove_expired(const Key& key, const Entry& entry, Millis now, size_t elements_max, Ops& ops);
};

size_t Database::State::remove_expired(const Key& key, const Entry& entry, Millis now, size_t elements_max, Ops& ops) {
  if (!entry.expired(now)) {
    std::string removals;
    KeyOps removing(removals, key.db, key.text);
    const size_t removed = type_ops(entry.type()).expire(entry.value(), now, elements_max, removing);
    ASSERT(removed > 0, "the index knows when the next element expires");
    for_each_op(removals, [&](const Op& op, std::string_view) {
      const Status status = store.change(key, op.code, op.payload);
      ASSERT(status.ok(), "a type's own ops fit its value");
    });
    ops.bytes_of(key.slot).append(removals);
    statistics.expired_elements += removed;
    if (store.find(key)->elements() > 0) return removed;
  } else if (const uint64_t fields = entry.elements_expired_with_key(now); fields > 0) {
    statistics.expired_elements += fields;
    ops.add(key.slot, expired_fields_op(key));
  }
  ops.add(key.slot, {OpCode::drop, key.db, key.text, {}});
  store.remove(key);
  ++statistics.expired;
  return 1;
}

Database::Database(DatabaseOptions options) : state_(std::make_unique<State>(options.hash_seed)) {}
Database::~Database() {
  if (!frees_keys_) std::ignore = state_.release();
}

void Database::execute(const protocol::CommandSpec& command, std::span<const std::string_view> args,
                       const ExecContext& context, protocol::ReplyWriter& reply, Ops& ops) {
  const Handler handler = dispatch().find(command.id);
  ASSERT(handler != nullptr, "the caller asks runs() first");
  ASSERT(context.db < kDatabaseCount, "the caller judges SELECT");
  const auto is_too_long = [](std::string_view arg) { return arg.size() > kStringBytesMax; };
  if (std::ranges::any_of(args, is_too_long)) return reply.error(kStringTooLong);
  state_->store.uses().set_clock(context.now);
  state_->store.uses().set_at_head(context.at_head);
  ASSERT(context.pacer == nullptr || context.scratch != nullptr, "others execute while this command is suspended");
  std::string& scratch = context.scratch != nullptr ? *context.scratch : state_->scratch;
  scratch.clear();
  Call call{command, args, context, reply, state_->store, state_->statistics, ops, scratch, state_->scripts};
  call.first_hash = context.key_hash;
  if (context.events != 0 || context.no_touch || state_->store.observation().samples)
    return run_observed(call, handler);
  handler(call);
  call.finish();
}

void Database::look_ahead(std::span<const KeyPlace> keys) const { state_->store.look_ahead(keys); }

void Database::look_ahead(const KeyPlace& key, std::span<const std::string_view> elements) const {
  state_->store.look_ahead(key, elements);
}

KeyStore& Database::store() { return state_->store; }

void Database::record(Undo* undo) { state_->store.record(undo); }

void Database::roll_back(Undo& undo) { state_->store.roll_back(undo); }

void Database::forget(Undo& undo) { state_->store.forget(undo); }

bool Database::roll_back_some(Undo& undo, size_t steps) { return state_->store.roll_back_some(undo, steps); }

bool Database::forget_some(Undo& undo, size_t steps) { return state_->store.forget_some(undo, steps); }

void Database::forget_guests(Undo& undo) { state_->store.forget_guests(undo); }

bool Database::runs(protocol::CommandId id) { return dispatch().find(id) != nullptr; }

void Database::set_encoding_limits(const EncodingLimits& limits) { state_->store.set_limits(limits); }

void Database::follow(const ClusterVersion& version) { state_->store.follow(version); }

bool Database::knows_script(std::string_view sha1, const Catalogue& loaded) const {
  if (loaded.find_script(sha1) != nullptr) return true;
  const ScriptRuntime* scripts = state_->scripts.get();
  return scripts != nullptr && scripts->followed_flushes() == loaded.script_flushes() &&
         scripts->remembers(to_lower(sha1));
}

uint64_t Database::note_changes() const { return state_->store.note_changes(); }

void Database::note_time(Millis now) { state_->store.uses().set_clock(now); }

Status Database::apply(Slot slot, std::string_view ops) {
  state_->store.uses().set_at_head(false);
  if (state_->store.reshaper().loads()) [[unlikely]]
    return apply_ops_compressing(state_->store, slot, ops);
  return apply_ops(state_->store, slot, ops);
}

size_t Database::expire(std::span<const protocol::SlotRange> slots, Millis now, size_t keys_max, Ops& ops,
                        const HeldKeys& held) {
  KeyStore& store = state_->store;
  store.uses().set_clock(now);
  size_t removed = 0;
  size_t bytes = 0;
  const auto expire_range = [&](Slot first, Slot last) {
    while (removed < keys_max && bytes < kExpiredBytesMax) {
      const auto due = store.earliest().first_due(first, last, now);
      if (!due) return;
      uint8_t db = 0;
      const Entry* first_due = store.first_deadline(*due, db);
      const Key key = store.key_in(*due, first_due->key(), db);
      if (held && held(key.slot, key.hash)) {
        if (*due == last) return;
        first = static_cast<Slot>(*due + 1);
        continue;
      }
      bytes += key.text.size();
      removed += state_->remove_expired(key, *first_due, now, keys_max - removed, ops);
      state_->expire_from = static_cast<Slot>((*due + 1) % kSlotCount);
    }
  };
  const Slot from = state_->expire_from;
  for (const auto& [first, last] : slots) {
    if (last >= from) expire_range(std::max(first, from), last);
  }
  for (const auto& [first, last] : slots) {
    if (first < from) expire_range(first, std::min<Slot>(last, static_cast<Slot>(from - 1)));
  }
  return removed;
}

void Database::expire_keys(Slot slot, std::span<const uint64_t> key_hashes, Millis now, Ops& ops,
                           const HeldKeys& held) {
  size_t left = key_hashes.size() + kExpiredFieldsMax;
  size_t bytes = 0;
  for (uint8_t db = 0; db < kDatabaseCount; ++db) {
    for (const uint64_t hash : key_hashes) {
      const Entry* const entry = state_->store.find_by_hash({hash, slot, db});
      if (entry == nullptr || entry->next_deadline() > now || (held && held(slot, hash))) continue;
      bytes += entry->key().size();
      left -= std::min(left, state_->remove_expired({entry->key(), hash, slot, db}, *entry, now, left, ops));
      if (left == 0 || bytes >= kExpiredBytesMax) return;
    }
  }
}

void Database::set_eviction(const EvictionSettings& settings) {
  state_->store.uses().set(settings);
  state_->eviction_samples = settings.samples;
}

bool Database::has_evictable_keys() const {
  const KeyStore& store = state_->store;
  if (store.uses().policy() == EvictionPolicy::noeviction) return false;
  if (store.is_counting_kept()) return true;
  const ProtectedKeys spared = store.spares_protected() ? store.protected_keys() : ProtectedKeys();
  if (spares_keys_without_deadline(store.uses().policy()))
    return store.expiring_keys() - store.kept().expiring > spared.expiring;
  return store.keys() - store.kept().keys > spared.keys;
}

ProtectedKeys Database::protected_keys() const { return state_->store.protected_keys(); }

bool Database::spares_small_protected_keys() const {
  state_->protection.update();
  return state_->protection.spares_all_small_keys();
}

KeyCounts Database::counts() const { return {state_->store.keys(), state_->store.expiring_keys()}; }

Victims Database::find_victims(std::span<const protocol::SlotRange> slots, uint64_t bytes, Random& random,
                               const HeldKeys& held) const {
  if (!has_evictable_keys()) return {};
  return engine::find_victims(state_->store, state_->protection, slots, bytes, state_->eviction_samples, random, held);
}

uint64_t Database::evict(const Victim& victim, Ops& ops) {
  KeyStore& store = state_->store;
  const Entry* const entry = entry_of(store, state_->protection, victim);
  if (entry == nullptr) return 0;
  const uint64_t bytes = entry->memory_bytes();
  ops.add(victim.slot, {OpCode::drop, victim.db, entry->key(), {}});
  store.uses().note_eviction(*entry, victim.hash);
  if (store.observation().samples) store.observation().observer->on_eviction(entry->key());
  store.remove({entry->key(), victim.hash, victim.slot, victim.db});
  ++state_->statistics.evicted;
  return bytes;
}

void Database::fit_history(std::span<const protocol::SlotRange> headed) {
  KeyStore& store = state_->store;
  store.uses().fit_history(count_keys(store, headed, Sampled::evictable_keys),
                           {store.keys() - store.kept().keys, store.memory_bytes() - store.kept().bytes});
}

void Database::set_compression(bool compresses_new, bool expands, bool loads) {
  state_->store.reshaper().set_compression(compresses_new, expands, loads);
}

// A value that is used often does not stay compressed (KeyStore::after_reading, Call::find).
Database::Compressed Database::compress(std::span<const protocol::SlotRange> slots, size_t keys_max, Random& random,
                                        const HeldKeys& held) {
  KeyStore& store = state_->store;
  Compressed done;
  const uint64_t total = count_keys(store, slots, Sampled::all_keys);
  if (total == 0) return done;
  const std::vector<SampledKey> sample = sample_keys(store, slots, Sampled::all_keys, total, keys_max, random);
  const size_t first = random.below(sample.size());  // an early end must not always spare the last slots
  for (uint64_t tried_bytes = 0; done.keys < sample.size() && tried_bytes < kCompressedAtOnceMax; ++done.keys) {
    const SampledKey& key = sample[(first + done.keys) % sample.size()];
    const uint64_t bytes = key.entry->memory_bytes();
    done.bytes += bytes;
    tried_bytes += store.reshaper().learn_from(*key.entry);
    if (!Reshaper::is_compressible(*key.entry)) continue;
    const Key place = store.key_in(key.slot, key.entry->key(), key.db);
    if (held && held(place.slot, place.hash)) continue;
    const uint64_t saved = store.reshaper().compress(place, Compressor::Source::stored);
    done.saved_bytes += saved;
    tried_bytes += saved > 0 ? bytes : bytes / 4;  // most values that stay plain were skipped
  }
  return done;
}

size_t Database::repack(Slot slot, CopyCursor& cursor, size_t keys_max, Allocator& allocator, const HeldKeys& held) {
  return state_->store.reshaper().repack(slot, cursor, keys_max, allocator, held);
}

void Database::note_uses(std::span<const KeyPlace> keys) {
  KeyStore& store = state_->store;
  store.uses().set_at_head(true);
  for (size_t i = 0; i < keys.size(); ++i) {
    if (i % kLookedAheadMax == 0) store.look_ahead(keys.subspan(i, std::min(kLookedAheadMax, keys.size() - i)));
    const KeyPlace& key = keys[i];
    uint64_t unsearched = store.counts(key.slot).keys;
    for (uint8_t db = 0; unsearched > 0; ++db) {
      const Keyspace* const keyspace = store.keyspace(key.slot, db);
      if (keyspace == nullptr) continue;
      unsearched -= keyspace->table.size();
      keyspace->table.for_each_like(key.hash, [&](Entry* entry) {
        if (store.hash_of(entry->key()) == key.hash) store.note_access(entry, db);
      });
    }
  }
}

void Database::note_use(Slot slot, std::string_view key, uint8_t db) {
  Entry* entry = state_->store.find(state_->store.key_in(slot, key, db));
  ASSERT(entry != nullptr, "what is used is there");
  state_->store.note_access(entry, db);
}

uint64_t Database::garbage_bytes() const { return state_->store.garbage_bytes(); }

uint64_t Database::freeable_bytes() const { return state_->store.freeable_bytes(); }

uint64_t Database::settled_bytes() const {
  const KeyStore& store = state_->store;
  return store.memory_bytes() - store.garbage_bytes() - store.in_flight_bytes();
}

Millis Database::earliest_deadline() const { return state_->store.earliest().least(); }

Millis Database::earliest_deadline(Slot slot, std::span<const uint64_t> key_hashes) const {
  Millis earliest = kNoDeadline;
  for (uint8_t db = 0; db < kDatabaseCount; ++db) {
    const Keyspace* const keys = state_->store.keyspace(slot, db);
    if (keys == nullptr || keys->deadlines.earliest() >= earliest) continue;
    if (key_hashes.empty()) earliest = keys->deadlines.earliest();
    for (const uint64_t hash : key_hashes) {
      keys->table.for_each_like(hash, [&](const Entry* entry) {
        if (entry->next_deadline() < earliest && hash_of(entry->key()) == hash) earliest = entry->next_deadline();
      });
    }
  }
  return earliest;
}

uint32_t Database::copy_out(Slot slot, CopyCursor& cursor, size_t bytes_max, std::string& ops) const {
  return engine::copy_out(state_->store, slot, cursor, bytes_max, ops);
}

void Database::copy_ops(Slot slot, CopyCursor& cursor, std::string_view ops, std::string& out) const {
  engine::copy_ops(state_->store, slot, cursor, ops, out);
}

void Database::clear_slot(Slot slot) {
  ASSERT(slot < kSlotCount, "a slot of the ring");
  for (uint8_t db = kDatabaseCount; db < kKeyspaceCount; ++db) state_->store.clear(slot, db);
  state_->store.clear(slot);
}

bool Database::free_some(size_t keys_max) {
  const bool more_of_scripts = state_->scripts != nullptr && state_->scripts->free_some();
  return state_->store.free_some(keys_max) || more_of_scripts;
}

std::vector<protocol::SlotRange> Database::first_slots(std::span<const protocol::SlotRange> slots, uint8_t db,
                                                       size_t keys_max) const {
  ASSERT(db < kDatabaseCount, "the caller judges SELECT");
  std::vector<protocol::SlotRange> first_ones;
  size_t keys = 0;
  for (const auto& [first, last] : slots) {
    for (uint32_t slot = first; slot <= last && slot < kSlotCount; ++slot) {
      const Slot here = static_cast<Slot>(slot);
      if (const Keyspace* keyspace = state_->store.keyspace(here, db)) keys += keyspace->table.size();
      if (keys > keys_max && !first_ones.empty()) return first_ones;
      protocol::append_run(first_ones, {here, here});
    }
  }
  return first_ones;
}

KeyCounts Database::counts(std::span<const protocol::SlotRange> slots, uint8_t db) const {
  ASSERT(db < kDatabaseCount, "the caller judges SELECT");
  KeyCounts counts;
  for (const auto& [first, last] : slots) {
    for (uint32_t slot = first; slot <= last && slot < kSlotCount; ++slot) {
      if (const Keyspace* keys = state_->store.keyspace(static_cast<Slot>(slot), db)) {
        counts.keys += keys->table.size();
        counts.expires += keys->expiring;
        counts.subexpiry += keys->with_expiring_elements;
      }
    }
  }
  return counts;
}

SlotSums::OfDatabases Database::running_counts(std::span<const protocol::SlotRange> slots) const {
  return state_->store.slot_sums().of(slots, [&](uint8_t db) { return counts(slots, db); });
}

Millis Database::mean_ttl(std::span<const protocol::SlotRange> slots, uint8_t db, Millis now) const {
  constexpr uint64_t kSampledMax = 1024, kSkippedMax = 16;
  const uint64_t step = counts(slots, db).expires / kSampledMax + 1;
  uint64_t next = step / 2;  // among the expiring keys of all slots, as if they stood in a row
  uint64_t sampled = 0;
  double sum = 0;
  for (const auto& [first, last] : slots) {
    for (uint32_t slot = first; slot <= last && slot < kSlotCount; ++slot) {
      const Keyspace* const keys = state_->store.keyspace(static_cast<Slot>(slot), db);
      if (keys == nullptr) continue;
      // The order of hashes is a random one, so keys near the beginning will do. Within a bucket it is that of age.
      uint64_t skipped = next % kSkippedMax;
      uint64_t wanted = 0;
      for (; next < keys->expiring; next += step) ++wanted;
      next -= keys->expiring;
      if (wanted == 0) continue;
      keys->deadlines.for_each_expiring(keys->table, 0, [&](const Entry& entry) {
        if (skipped > 0) {
          --skipped;
          return true;
        }
        sum += static_cast<double>(std::max<Millis>(entry.deadline() - now, 0));
        ++sampled;
        return --wanted > 0;
      });
    }
  }
  return sampled == 0 ? 0 : static_cast<Millis>(sum / static_cast<double>(sampled));
}

Database::ScriptFigures Database::script_figures() const {
  if (state_->scripts == nullptr) return {};
  return {state_->scripts->remembered(), state_->scripts->memory_bytes()};
}

uint64_t Database::script_bytes_in_use() const {
  return state_->scripts == nullptr ? 0 : state_->scripts->leased_bytes();
}

uint64_t Database::hash_of(std::string_view key) const { return state_->store.hash_of(key); }

Millis Database::deadline_of(Slot slot, std::string_view key, uint8_t db) const {
  ASSERT(db < kKeyspaceCount, "the caller judges SELECT");
  const Entry* entry = state_->store.find(state_->store.key_in(slot, key, db));
  return entry == nullptr ? kNoDeadline : entry->next_deadline();
}

Millis Database::next_expiry(Slot slot, std::string_view key, uint8_t db, Millis now) const {
  ASSERT(db < kKeyspaceCount, "the caller judges SELECT");
  const Entry* entry = state_->store.find(state_->store.key_in(slot, key, db));
  return entry == nullptr || entry->expired(now) ? kNoDeadline : std::max(entry->next_deadline(), now + 1);
}

std::optional<KeyView> Database::view(Slot slot, std::string_view key, uint8_t db, TextScratch& scratch) const {
  ASSERT(db < kKeyspaceCount, "the caller judges SELECT");
  const Entry* entry = state_->store.find(state_->store.key_in(slot, key, db));
  if (entry == nullptr) return std::nullopt;
  const bool has_text = entry->type() == ValueType::string;
  return KeyView{entry->type(), entry->deadline(), has_text ? entry->text(scratch) : std::string_view(),
                 entry->memory_bytes()};
}

uint64_t Database::slot_bytes(Slot slot, uint8_t db) const {
  const Keyspace* const keys = state_->store.keyspace(slot, db);
  return keys == nullptr ? 0 : keys->entry_bytes;
}

uint64_t Database::string_bytes_max(Slot slot, uint8_t db) const {
  const uint64_t stored = std::min(slot_bytes(slot, db), state_->store.largest_string_bytes());
  if (strings_compressed() == 0) return stored;
  return std::max(stored, std::min<uint64_t>(stored * kCompressionRatioMax, kCompressedTextMax));
}

uint64_t Database::plain_bytes(Slot slot, std::string_view key, uint8_t db) const {
  const Entry* const entry = state_->store.find(state_->store.key_in(slot, key, db));
  return entry == nullptr ? 0 : entry->plain_bytes();
}

bool Database::is_long_string(Slot slot, std::string_view key, uint8_t db) const {
  if (state_->store.largest_string_bytes() < kPacedBytes || slot_bytes(slot, db) < kPacedBytes) return false;
  const Entry* const entry = state_->store.find(state_->store.key_in(slot, key, db));
  return entry != nullptr && entry->type() == ValueType::string && entry->text_size() > kPacedBytes;
}

bool Database::is_small(const KeyPlace& key, std::string_view name) const {
  const Entry* const entry = state_->store.find({name, key.hash, key.slot, key.db});
  if (entry == nullptr) return true;
  const bool compressed = entry->encoding() == Encoding::compressed || entry->has_compressed_elements();
  return !compressed && entry->memory_bytes() <= kSmallValueBytesMax;
}

bool Database::may_have_long_elements(Slot slot, uint8_t db) const {
  return stored_long_text_bytes() > kPacedBytes && slot_bytes(slot, db) > kPacedBytes;
}

std::string_view Database::unstaged() const { return state_->store.unstaged(); }

uint64_t Database::elements_of(Slot slot, std::string_view key, uint8_t db, ValueType type) const {
  const Entry* entry = state_->store.find(state_->store.key_in(slot, key, db));
  return entry != nullptr && entry->type() == type ? entry->elements() : 0;
}

std::optional<Millis> Database::idle_since(Slot slot, std::string_view key, uint8_t db, std::string_view group) const {
  const Entry* entry = state_->store.find(state_->store.key_in(slot, key, db));
  if (entry == nullptr || entry->type() != ValueType::stream) return std::nullopt;
  const StreamGroup* found = static_cast<const Stream*>(entry->value().data)->group(group);
  return found == nullptr ? std::nullopt : found->idle_since();
}

void Database::copy_key(Slot slot, std::string_view key, uint8_t db, std::string& ops) const {
  engine::copy_key(state_->store, state_->store.key_in(slot, key, db), ops);
}

void Database::copy_piece(Slot slot, std::string_view key, uint8_t db, CopyCursor::Part& part, size_t bytes,
                          std::string& ops, LongOps& long_ops) const {
  const Key copied = state_->store.key_in(slot, key, db);
  const Entry* entry = state_->store.find(copied);
  ASSERT(entry != nullptr, "what is copied is there");
  engine::copy_piece(*entry, copied, part, bytes, ops, long_ops);
}

void Database::copy_usage(Slot slot, std::string_view key, uint8_t db, std::string& ops) const {
  const KeyStore& store = state_->store;
  if (!store.uses().ranks()) return;
  append_op(ops, {OpCode::used, db, key, encode(store.find(store.key_in(slot, key, db))->usage())});
}

std::vector<std::string_view> Database::keys_in(Slot slot, uint8_t db, size_t keys_max) const {
  ASSERT(slot < kSlotCount && db < kKeyspaceCount, "a slot of the ring, in a database");
  std::vector<std::string_view> keys;
  const Keyspace* keyspace = state_->store.keyspace(slot, db);
  if (keyspace == nullptr) return keys;
  keys.reserve(std::min<uint64_t>(keys_max, keyspace->table.size()));
  visit_entries(keyspace->table, keys_max, [&](const Entry& entry) { keys.push_back(entry.key()); });
  return keys;
}

void Database::for_each_note(Slot slot, const NoteVisitor& visit) const {
  ASSERT(slot < kSlotCount, "a slot of the ring");
  const Keyspace* const notes = state_->store.keyspace(slot, kNotesDatabase);
  if (notes == nullptr) return;
  TextScratch scratch;
  visit_entries(notes->table, SIZE_MAX, [&](const Entry& note) { visit(note.key(), note.text(scratch)); });
}

size_t Database::walk(Slot slot, CopyCursor& cursor, size_t keys_max,
                      const std::function<void(std::string_view)>& visit) const {
  ASSERT(slot < kSlotCount && !cursor.at_end(), "a slot of the ring, and a walk that goes on");
  size_t visited = 0;
  std::vector<Entry*> found;
  while (!cursor.at_end() && visited < keys_max) {
    const Keyspace* keyspace = cursor.db >= kDatabaseCount ? nullptr : state_->store.keyspace(slot, cursor.db);
    if (keyspace == nullptr || cursor.position == kEndPosition || keyspace->table.size() == 0) {
      cursor = {static_cast<uint8_t>(cursor.db + 1), 0};
      continue;
    }
    found.clear();
    const size_t wanted = std::min<size_t>(keys_max - visited, kLookedAheadMax);
    while (cursor.position != kEndPosition && found.size() < wanted)
      cursor.position = keyspace->table.scan(cursor.position, found);
    for (const Entry* entry : found) load_ahead(entry);
    for (const Entry* entry : found) visit(entry->key());
    visited += found.size();
  }
  return visited;
}

uint64_t Database::memory_bytes() const { return state_->store.memory_bytes(); }

uint64_t Database::digest(Slot slot) const {
  ASSERT(slot < kSlotCount, "a slot of the ring");
  uint64_t sum = 0;
  std::vector<Entry*> found;
  for (uint8_t db = 0; db < kKeyspaceCount; ++db) {
    const Keyspace* keys = state_->store.keyspace(slot, db);
    if (keys == nullptr || db == kGuestDatabase) continue;
    for (uint64_t position = 0; position != kEndPosition;) {
      found.clear();
      position = keys->table.scan(position, found);
      for (const Entry* entry : found) sum += digest_of(db, *entry);
    }
  }
  return sum;
}

uint64_t Database::strings_compressed() const { return state_->store.reshaper().strings_compressed(); }

const Database::Statistics& Database::statistics() const { return state_->statistics; }
void Database::reset_statistics() { state_->statistics = {}; }
void Database::take_back_lookups(uint64_t hits, uint64_t misses) {
  state_->statistics.hits = hits;
  state_->statistics.misses = misses;
}

}  // namespace chainring::engine
