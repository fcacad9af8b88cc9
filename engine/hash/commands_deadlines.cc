// Hashes: fields that expire. Replies are those that Redis documents for 7.4 and 8.0.
//
// A command makes one op for all its fields, so a record grows with the arguments only. That is why a command remembers
// what it has decided: a field may be named twice.
#include <unordered_map>

#include "base/text.h"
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

// FIELDS numfields field ... from `at` to the end. Returns the index of the first field, or 0 and writes the error.
size_t parse_fields(Call& call, size_t at, std::string_view not_positive = kFieldsNotPositive) {
  size_t first = 0;
  if (at >= call.args.size() || !call.option(at, "fields")) {
    call.reply.error(kFieldsMissing);
  } else if (at + 1 >= call.args.size()) {
    call.reply.error(not_positive);
  } else {
    const auto count = parse_int(call.args[at + 1]);
    if (!count || *count < 1) {
      call.reply.error(not_positive);
    } else if (static_cast<uint64_t>(*count) != call.args.size() - at - 2) {
      call.reply.error(kFieldsMismatch);
    } else {
      first = at + 2;
    }
  }
  return first;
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
    return found.deadline > call_.context.now;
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
    if (deadline <= call_.context.now) {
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

enum class DeadlineCondition { none, if_none, if_any, if_later, if_earlier };

DeadlineCondition parse_condition(const Call& call, size_t arg) {
  if (call.option(arg, "nx")) return DeadlineCondition::if_none;
  if (call.option(arg, "xx")) return DeadlineCondition::if_any;
  if (call.option(arg, "gt")) return DeadlineCondition::if_later;
  return call.option(arg, "lt") ? DeadlineCondition::if_earlier : DeadlineCondition::none;
}

// A field without a deadline counts as one that lives for ever.
bool holds(DeadlineCondition condition, Millis old, Millis deadline) {
  switch (condition) {
    case DeadlineCondition::none:
      return true;
    case DeadlineCondition::if_none:
      return old == kNoDeadline;
    case DeadlineCondition::if_any:
      return old != kNoDeadline;
    case DeadlineCondition::if_later:
      return deadline > old;
    case DeadlineCondition::if_earlier:
      return deadline < old;
  }
  return false;
}

void expire_fields_at(Call& call, int64_t unit_ms, Millis base) {
  constexpr int64_t kConditionFails = 0;
  constexpr int64_t kExpires = 1;
  constexpr int64_t kDeleted = 2;
  const Key key = call.key(1);
  bool fails = false;
  const Entry* entry = find_hash(call, key, 5, 1, fails);
  if (fails) return;
  const auto deadline = parse_field_deadline(call, 2, unit_ms, base);
  if (!deadline) return;
  const DeadlineCondition condition = parse_condition(call, 3);
  const size_t first = parse_fields(call, condition == DeadlineCondition::none ? 3 : 4,
                                    "ERR Parameter `numFields` should be greater than 0");
  if (first == 0) return;
  Decisions decisions(call, entry);
  call.reply.array(call.args.size() - first);
  for (const std::string_view field : call.args.subspan(first)) {
    HashValue::Field found;
    IntegerText scratch;
    if (!decisions.find(field, found, scratch)) {
      call.reply.integer(kNoField);
    } else if (!holds(condition, found.deadline, *deadline)) {
      call.reply.integer(kConditionFails);
    } else {
      decisions.decide(field, *deadline);
      call.reply.integer(*deadline <= call.context.now ? kDeleted : kExpires);
    }
  }
  decisions.apply(key, *deadline);
}
void hexpire(Call& call) { expire_fields_at(call, kMillisPerSecond, call.context.now); }
void hpexpire(Call& call) { expire_fields_at(call, 1, call.context.now); }
void hexpireat(Call& call) { expire_fields_at(call, kMillisPerSecond, -call.context.wall_ahead); }
void hpexpireat(Call& call) { expire_fields_at(call, 1, -call.context.wall_ahead); }

void reply_field_deadlines(Call& call, int64_t unit_ms, Millis base) {
  bool fails = false;
  const Entry* entry = find_hash_to_read(call, fails);
  if (fails) return;
  const size_t first = parse_fields(call, 2);
  if (first == 0) return;
  call.reply.array(call.args.size() - first);
  for (const std::string_view field : call.args.subspan(first)) {
    HashValue::Field found;
    IntegerText scratch;
    if (!find_field(call, entry, field, found, scratch)) {
      call.reply.integer(kNoField);
    } else if (found.deadline == kNoDeadline) {
      call.reply.integer(kNoFieldDeadline);
    } else {
      call.reply.integer((found.deadline - base + unit_ms - 1) / unit_ms);  // seconds are rounded up
    }
  }
}
void httl(Call& call) { reply_field_deadlines(call, kMillisPerSecond, call.context.now); }
void hpttl(Call& call) { reply_field_deadlines(call, 1, call.context.now); }
void hexpiretime(Call& call) { reply_field_deadlines(call, kMillisPerSecond, -call.context.wall_ahead); }
void hpexpiretime(Call& call) { reply_field_deadlines(call, 1, -call.context.wall_ahead); }

void hpersist(Call& call) {
  const Key key = call.key(1);
  bool fails = false;
  const Entry* entry = find_hash(call, key, 4, 1, fails);
  if (fails) return;
  const size_t first = parse_fields(call, 2);
  if (first == 0) return;
  Decisions decisions(call, entry);
  call.reply.array(call.args.size() - first);
  for (const std::string_view field : call.args.subspan(first)) {
    HashValue::Field found;
    IntegerText scratch;
    const bool is_there = decisions.find(field, found, scratch);
    const bool changes = is_there && found.deadline != kNoDeadline;
    if (changes) decisions.decide(field, kNoDeadline);
    call.reply.integer(changes ? 1 : is_there ? kNoFieldDeadline : kNoField);
  }
  decisions.apply(key, kNoDeadline);
}

// EX, PX, EXAT or PXAT at `at`.
struct FieldLifetime {
  int64_t unit_ms = 0;  // 0: none of them
  bool absolute = false;
};
FieldLifetime parse_lifetime(const Call& call, size_t at) {
  if (call.option(at, "ex")) return {kMillisPerSecond, false};
  if (call.option(at, "px")) return {1, false};
  if (call.option(at, "exat")) return {kMillisPerSecond, true};
  return call.option(at, "pxat") ? FieldLifetime{1, true} : FieldLifetime{};
}

// Replies the fields' values. Returns false when the reply would be too long.
bool reply_values(Call& call, size_t first, Decisions& decisions, std::optional<Millis> deadline) {
  LongReply reply(call);
  call.reply.array(call.args.size() - first);
  for (const std::string_view field : call.args.subspan(first)) {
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
  bool fails = false;
  const Entry* entry = find_hash(call, key, 4, 1, fails);
  if (fails) return;
  const size_t first = parse_fields(call, 2);
  if (first == 0) return;
  Decisions decisions(call, entry);
  if (reply_values(call, first, decisions, 0)) decisions.apply(key, 0);
}

void hgetex(Call& call) {
  const Key key = call.key(1);
  bool fails = false;
  const Entry* entry = find_hash(call, key, 4, 1, fails);
  if (fails) return;
  std::optional<Millis> deadline;
  size_t at = 2;
  if (const FieldLifetime lifetime = parse_lifetime(call, 2); lifetime.unit_ms != 0) {
    deadline = parse_field_deadline(call, 3, lifetime.unit_ms,
                                    lifetime.absolute ? -call.context.wall_ahead : call.context.now);
    if (!deadline) return;
    at = 4;
  } else if (call.option(2, "persist")) {
    deadline = kNoDeadline;
    at = 3;
  }
  const size_t first = parse_fields(call, at);
  if (first == 0) return;
  Decisions decisions(call, entry);
  if (reply_values(call, first, decisions, deadline) && deadline) decisions.apply(key, *deadline);
}

// What HSETEX is told before its fields.
struct SetexOptions {
  enum class Condition { none, all_there, none_there };
  Condition condition = Condition::none;
  bool keeps_deadlines = false;
  std::optional<Millis> deadline;
  size_t first = 0;  // field
};

class SetexParser {
 public:
  explicit SetexParser(Call& call) : call_(call) {}

  std::optional<SetexOptions> parse() {
    for (size_t at = 2; at < call_.args.size(); ++at) {
      if (call_.option(at, "fields")) return parse_pairs(at) ? std::optional(options_) : std::nullopt;
      if (!take(at)) return std::nullopt;
    }
    return fail(protocol::errors::wrong_arity(call_.command.name));
  }

 private:
  std::nullopt_t fail(std::string_view error) {
    call_.reply.error(error);
    return std::nullopt;
  }

  bool parse_pairs(size_t at) {
    const size_t texts = call_.args.size() - at;
    if (texts <= 3) return fail(protocol::errors::wrong_arity(call_.command.name)), false;
    const auto count = parse_int(call_.args[at + 1]);
    if (!count || *count < 1 || *count > INT32_MAX) return fail("ERR invalid number of fields"), false;
    if (static_cast<uint64_t>(*count) * 2 != texts - 2) {
      return fail(protocol::errors::wrong_arity(call_.command.name)), false;
    }
    options_.first = at + 2;
    return true;
  }

  // One option, and its argument.
  bool take(size_t& at) {
    const bool all = call_.option(at, "fxx");
    if (all || call_.option(at, "fnx")) {
      if (options_.condition != SetexOptions::Condition::none) {
        return fail("ERR Only one of FXX or FNX arguments can be specified"), false;
      }
      options_.condition = all ? SetexOptions::Condition::all_there : SetexOptions::Condition::none_there;
      return true;
    }
    const FieldLifetime lifetime = parse_lifetime(call_, at);
    const bool keeps = call_.option(at, "keepttl");
    if (lifetime.unit_ms == 0 && !keeps) return fail(concat("ERR unknown argument: ", call_.args[at])), false;
    if (options_.keeps_deadlines || options_.deadline) {
      return fail("ERR Only one of EX, PX, EXAT, PXAT or KEEPTTL arguments can be specified"), false;
    }
    options_.keeps_deadlines = keeps;
    if (keeps) return true;
    if (++at == call_.args.size()) return fail("ERR missing expire time"), false;
    options_.deadline = parse_field_deadline(call_, at, lifetime.unit_ms,
                                             lifetime.absolute ? -call_.context.wall_ahead : call_.context.now);
    return options_.deadline.has_value();
  }

  Call& call_;
  SetexOptions options_;
};

bool setex_condition_holds(Call& call, const Entry* entry, const SetexOptions& options) {
  if (options.condition == SetexOptions::Condition::none) return true;
  const bool wanted = options.condition == SetexOptions::Condition::all_there;
  for (size_t i = options.first; i < call.args.size(); i += 2) {
    HashValue::Field found;
    IntegerText scratch;
    if (find_field(call, entry, call.args[i], found, scratch) != wanted) return false;
  }
  return true;
}

void hsetex(Call& call) {
  const auto options = SetexParser(call).parse();
  if (!options) return;
  const Key key = call.key(1);
  bool fails = false;
  const Entry* entry = find_hash(call, key, options->first, 2, fails);
  if (fails) return;
  if (!setex_condition_holds(call, entry, *options)) return call.reply.integer(0);
  call.reply.integer(1);
  if (options->deadline && *options->deadline <= call.context.now) {  // the fields would be deleted at once
    if (entry == nullptr) return;
    call.change_elements(key, *entry, kHashRemove, args_as_texts(call, options->first, 2));
    return remove_if_expired(call, key);
  }
  static_cast<void>(hash_to_fill(call, key, entry));
  if (!options->deadline) {
    const OpCode code = options->keeps_deadlines ? kHashSetKeeping : kHashSet;
    return call.change(key, code, args_as_texts(call, options->first));
  }
  call.scratch.clear();
  ByteWriter writer(call.scratch);
  writer(*options->deadline);
  for (const std::string_view text : call.args.subspan(options->first)) call.append_with_length(call.scratch, text);
  call.change(key, kHashSetUntil, call.scratch);
}

}  // namespace

std::optional<Millis> parse_field_deadline(Call& call, size_t arg, int64_t unit_ms, Millis base) {
  int64_t at = 0;
  if (!call.integer(arg, at)) return std::nullopt;
  if (at < 0) {
    call.reply.error("ERR invalid expire time, must be >= 0");
    return std::nullopt;
  }
  if (at > kFieldDeadlineMax / unit_ms || at * unit_ms > kFieldDeadlineMax - base) {
    call.invalid_expire();
    return std::nullopt;
  }
  return at * unit_ms + base;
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
