// Hashes: fields that expire. Replies and errors are those of Redis 8.8. The options of Valkey work as well.
//
// A command makes one op for all its fields, so a record grows with the arguments only. That is why a command remembers
// what it has decided: a field may be named twice.
#include <unordered_map>

#include "base/text.h"
#include "engine/arguments.h"
#include "engine/hash/field_options.h"
#include "engine/hash/fields.h"
#include "engine/hash/hash_ops.h"
#include "engine/keyspace/many_elements.h"

namespace chainring::engine {
namespace {

using protocol::CommandId;

constexpr std::string_view kFieldsMissing = "ERR Mandatory argument FIELDS is missing or not at the right position";
constexpr std::string_view kFieldsMismatch = "ERR The `numfields` parameter must match the number of arguments";
constexpr std::string_view kFieldsNotPositive = "ERR Number of fields must be a positive integer";

// What a field is asked for that is not there.
constexpr int64_t kNoField = -2;
constexpr int64_t kNoFieldDeadline = -1;

// "FIELDS numfields field ..." follows the key, so the fields begin at this argument.
constexpr size_t kFirstField = 4;

// Writes the error and returns false when the arguments do not have that form.
bool check_fields(Call& call) {
  if (call.args.size() <= 2 || !call.option(2, "fields")) return refuse(call, kFieldsMissing);
  if (call.args.size() < kFirstField) return refuse(call, kFieldsNotPositive);
  uint64_t count = 0;
  if (!parse_at_least(call, 3, 1, kFieldsNotPositive, count)) return false;
  return count == call.args.size() - kFirstField || refuse(call, kFieldsMismatch);
}

// The fields of one command as it leaves them: what is stored, unless the command has decided otherwise.
class Decisions {
 public:
  Decisions(Call& call, const Entry* entry) : call_(call), entry_(entry) { deadlines_.reserve(call.args.size()); }

  // The field's deadline and value; false when it is absent.
  [[nodiscard]] bool find(std::string_view field, HashValue::Field& found, IntegerText& scratch) const {
    if (!find_field(call_, entry_, field, found, scratch)) return false;
    const auto decided = deadlines_.find(field);
    if (decided != deadlines_.end()) found.deadline = decided->second;
    return found.deadline > call_.context.expiry_time();
  }
  void decide(std::string_view field, Millis deadline) {
    deadlines_[field] = deadline;
    changed_.add(call_, field);
  }
  [[nodiscard]] const TextList& changed() const { return changed_; }

  // Carries them out: all fields that were decided about get the same deadline, or go when it has passed.
  void apply(const Key& key, Millis deadline) {
    if (changed_.count() == 0) return;
    for (; !deadlines_.empty(); call_.step()) deadlines_.erase(deadlines_.begin());
    if (deadline <= call_.context.expiry_time()) {
      call_.change(key, kHashRemove, changed_.texts());
    } else {
      call_.scratch.clear();
      ByteWriter{call_.scratch}(deadline);
      call_.append(call_.scratch, changed_.texts());
      call_.change(key, kHashExpireAt, call_.scratch);
    }
    remove_if_expired(call_, key);
  }

 private:
  Call& call_;
  const Entry* entry_;
  std::unordered_map<std::string_view, Millis> deadlines_;
  TextList changed_;
};

void expire_fields_at(Call& call, int64_t unit_ms, Millis base) {
  constexpr int64_t kConditionFails = 0;
  constexpr int64_t kExpires = 1;
  constexpr int64_t kDeleted = 2;
  const Key key = call.key(1);
  const auto [entry, ok] = find_hash(call, key, 5, 1);
  if (!ok) return;
  const auto deadline = parse_field_deadline(call, 2, unit_ms, base);
  if (!deadline) return;
  const auto options = parse_hexpire_options(call);
  if (!options) return;
  Decisions decisions(call, entry);
  call.reply.array(options->fields.size());
  for (const std::string_view field : options->fields) {
    HashValue::Field found;
    IntegerText scratch;
    if (!decisions.find(field, found, scratch)) {
      call.reply.integer(kNoField);
    } else if (!options->allows(found.deadline, *deadline)) {
      call.reply.integer(kConditionFails);
    } else {
      decisions.decide(field, *deadline);
      call.reply.integer(*deadline <= call.context.expiry_time() ? kDeleted : kExpires);
    }
  }
  decisions.apply(key, *deadline);
}
void hexpire(Call& call) { expire_fields_at(call, kMillisPerSecond, call.context.now); }
void hpexpire(Call& call) { expire_fields_at(call, 1, call.context.now); }
void hexpireat(Call& call) { expire_fields_at(call, kMillisPerSecond, -call.context.wall_ahead); }
void hpexpireat(Call& call) { expire_fields_at(call, 1, -call.context.wall_ahead); }

void reply_field_deadlines(Call& call, int64_t unit_ms, Millis base) {
  const auto [entry, ok] = find_hash_to_read(call);
  if (!ok) return;
  if (!check_fields(call)) return;
  call.reply.array(call.args.size() - kFirstField);
  for (const std::string_view field : call.args.subspan(kFirstField)) {
    HashValue::Field found;
    IntegerText scratch;
    if (!find_field(call, entry, field, found, scratch)) {
      call.reply.integer(kNoField);
    } else if (found.deadline == kNoDeadline) {
      call.reply.integer(kNoFieldDeadline);
    } else {
      const Millis left = std::max<Millis>(found.deadline - base, 0);  // a held deadline may have passed
      call.reply.integer((left + unit_ms - 1) / unit_ms);              // seconds are rounded up
    }
  }
}
void httl(Call& call) { reply_field_deadlines(call, kMillisPerSecond, call.context.now); }
void hpttl(Call& call) { reply_field_deadlines(call, 1, call.context.now); }
void hexpiretime(Call& call) { reply_field_deadlines(call, kMillisPerSecond, -call.context.wall_ahead); }
void hpexpiretime(Call& call) { reply_field_deadlines(call, 1, -call.context.wall_ahead); }

void hpersist(Call& call) {
  const Key key = call.key(1);
  const auto [entry, ok] = find_hash(call, key, 4, 1);
  if (!ok) return;
  if (!check_fields(call)) return;
  Decisions decisions(call, entry);
  call.reply.array(call.args.size() - kFirstField);
  for (const std::string_view field : call.args.subspan(kFirstField)) {
    HashValue::Field found;
    IntegerText scratch;
    const bool is_there = decisions.find(field, found, scratch);
    const bool changes = is_there && found.deadline != kNoDeadline;
    if (changes) decisions.decide(field, kNoDeadline);
    call.reply.integer(changes ? 1 : is_there ? kNoFieldDeadline : kNoField);
  }
  decisions.apply(key, kNoDeadline);
}

// Replies the fields' values. Returns false when the reply would be too long.
bool reply_values(Call& call, std::span<const std::string_view> fields, Decisions& decisions,
                  std::optional<Millis> deadline) {
  LongReply reply(call);
  call.reply.array(fields.size());
  for (const std::string_view field : fields) {
    HashValue::Field found;
    IntegerText scratch;
    if (decisions.find(field, found, scratch)) {
      call.bulk(found.value);
      if (deadline && found.deadline != *deadline) decisions.decide(field, *deadline);
    } else {
      call.reply.null();
    }
    if (!reply.fits()) return false;
  }
  return true;
}

void hgetdel(Call& call) {
  const Key key = call.key(1);
  const auto [entry, ok] = find_hash(call, key, 4, 1);
  if (!ok) return;
  if (!check_fields(call)) return;
  Decisions decisions(call, entry);
  if (reply_values(call, call.args.subspan(kFirstField), decisions, 0)) decisions.apply(key, 0);
}

void hgetex(Call& call) {
  const Key key = call.key(1);
  const auto [entry, ok] = find_hash(call, key, 4, 1);
  if (!ok) return;
  const auto options = parse_field_options(call);
  if (!options) return;
  Decisions decisions(call, entry);
  const std::optional<Millis> deadline = options->deadline;
  if (reply_values(call, options->fields, decisions, deadline) && deadline) decisions.apply(key, *deadline);
}

bool setex_condition_holds(Call& call, const Entry* entry, const FieldOptions& options) {
  if (options.key_exists && *options.key_exists != (entry != nullptr)) return false;
  if (!options.fields_exist) return true;
  for (size_t i = 0; i < options.fields.size(); i += 2) {
    HashValue::Field found;
    IntegerText scratch;
    if (find_field(call, entry, options.fields[i], found, scratch) != *options.fields_exist) return false;
  }
  return true;
}

void hsetex(Call& call) {
  const auto options = parse_field_options(call);
  if (!options) return;
  const Key key = call.key(1);
  const auto [entry, ok] = find_hash(call, key, static_cast<size_t>(options->fields.data() - call.args.data()), 2);
  if (!ok) return;
  if (!setex_condition_holds(call, entry, *options)) return call.reply.integer(0);
  call.reply.integer(1);
  const auto append_texts = [&](size_t step) {
    for (size_t i = 0; i < options->fields.size(); i += step) call.append_with_length(call.scratch, options->fields[i]);
  };
  if (options->deadline && *options->deadline <= call.context.expiry_time()) {  // the fields would be deleted at once
    if (entry == nullptr) return;
    call.scratch.clear();
    append_texts(2);
    call.change_elements(key, *entry, kHashRemove, call.scratch);
    return remove_if_expired(call, key);
  }
  static_cast<void>(hash_to_fill(call, key, entry));
  call.scratch.clear();
  if (options->deadline) ByteWriter{call.scratch}(*options->deadline);
  append_texts(1);
  call.change(key,
              options->deadline          ? kHashSetUntil
              : options->keeps_deadlines ? kHashSetKeeping
                                         : kHashSet,
              call.scratch);
  if (options->key_exists && !*options->key_exists) call.protect(key);
}

}  // namespace

std::optional<Millis> parse_field_deadline(Call& call, size_t arg, int64_t unit_ms, Millis base) {
  int64_t at = 0;
  if (!call.integer(arg, at)) return std::nullopt;
  if (at < 0) {
    call.reply.error("ERR invalid expire time, must be >= 0");
    return std::nullopt;
  }
  // Valkey has no such limit, and sends its replicas Unix times in milliseconds. These become our latest deadline.
  const bool is_unix_millis = unit_ms == 1 && base != call.context.now;
  if (is_unix_millis && at > kFieldDeadlineMax - base) return kFieldDeadlineMax;
  if (at > kFieldDeadlineMax / unit_ms || at * unit_ms > kFieldDeadlineMax - base) {
    call.invalid_expire();
    return std::nullopt;
  }
  // A time to live of zero deletes the field even while expiry is held [import-holds-expiry].
  return at == 0 && base == call.context.now ? 0 : at * unit_ms + base;
}

void register_hash_deadline_commands(Dispatch& dispatch) {
  dispatch.add(CommandId::hexpire, hexpire);
  dispatch.add(CommandId::hexpireat, hexpireat);
  dispatch.add(CommandId::hexpiretime, hexpiretime);
  dispatch.add(CommandId::hgetdel, hgetdel);
  dispatch.add(CommandId::hgetex, hgetex);
  dispatch.add(CommandId::hpersist, hpersist);
  dispatch.add(CommandId::hpexpire, hpexpire);
  dispatch.add(CommandId::hpexpireat, hpexpireat);
  dispatch.add(CommandId::hpexpiretime, hpexpiretime);
  dispatch.add(CommandId::hpttl, hpttl);
  dispatch.add(CommandId::hsetex, hsetex);
  dispatch.add(CommandId::httl, httl);
}

}  // namespace chainring::engine
