// Deadlines of fields need Redis 8 or Valkey 9. An older server would discard a whole transaction for one command that
// it lacks, and HINCRBY is enough to need one. So scripts run these commands, and an older server gets only the values.
#include "engine/hash/hash_ops.h"
#include "engine/hash/hash_value.h"
#include "engine/translation/key_commands.h"

namespace chainring::engine {
namespace {

// Sets `ttls`. acl_check_cmd() raises an error for an unknown command, which no statistic counts.
constexpr std::string_view kFieldTtlsCheck =
    "local c,k,v=redis.call,KEYS[1],redis.VALKEY_VERSION_NUM "
    "local ttls=v and v>=0x90000 or not v and pcall(redis.acl_check_cmd,'HSETEX',k,'FIELDS','1','f','v') ";

// ARGV: the deadline, or nothing to keep those of the fields. Then fields and values.
constexpr std::string_view kHashSetScript =
    "local n=(#ARGV-1)/2 "
    "if not ttls then c('HSET',k,unpack(ARGV,2)) "
    "elseif ARGV[1]=='' then c('HSETEX',k,'KEEPTTL','FIELDS',n,unpack(ARGV,2)) "
    "else c('HSETEX',k,'PXAT',ARGV[1],'FIELDS',n,unpack(ARGV,2)) end";

// ARGV: the deadline, and fields.
constexpr std::string_view kHashExpireScript =
    "if ttls then c('HPEXPIREAT',k,ARGV[1],'FIELDS',#ARGV-1,unpack(ARGV,2)) end ";
// HPERSIST of Redis skips a field whose deadline has passed, even on a replica. So a late deadline is set first.
constexpr std::string_view kHashPersistScript = "if ttls then c('HPERSIST',k,'FIELDS',#ARGV-1,unpack(ARGV,2)) end";

std::string field_deadline_text(Millis deadline) { return concat(std::min(deadline, kFieldDeadlineMax)); }

void set_hash_fields(std::string_view deadline, CommandWords pairs, KeyCommands& to) {
  const std::string script = concat(kFieldTtlsCheck, kHashSetScript);
  in_batches(pairs, [&](CommandWords batch) { to.run(script, {deadline}, batch); });
}

void expire_hash_fields(Millis deadline, CommandWords fields, KeyCommands& to) {
  const std::string script =
      concat(kFieldTtlsCheck, kHashExpireScript, deadline == kNoDeadline ? kHashPersistScript : std::string_view());
  in_batches(fields, [&](CommandWords batch) { to.run(script, {field_deadline_text(deadline)}, batch); });
}

}  // namespace

Status translate_hash_op(const Op& op, KeyCommands& to) {
  if (op.code > kHashSetKeeping) return untranslatable_op();
  ByteReader reader(op.payload);
  Millis deadline = kNoDeadline;
  if (op.code == kHashSetUntil || op.code == kHashExpireAt) reader(deadline);
  const std::vector<std::string_view> texts = remaining_texts(reader);
  const bool has_values = op.code != kHashRemove && op.code != kHashExpireAt;
  if (reader.failed() || deadline <= 0 || (has_values && texts.size() % 2 != 0)) return malformed_op();
  if (op.code == kHashRemove) {
    to.send_batches("HDEL", texts);
  } else if (op.code == kHashExpireAt) {
    expire_hash_fields(deadline, texts, to);
  } else if (op.code == kHashSetKeeping) {
    set_hash_fields("", texts, to);
  } else if (deadline == kNoDeadline) {
    to.send_batches("HSET", texts);
  } else {
    set_hash_fields(field_deadline_text(deadline), texts, to);
  }
  return {};
}

void send_hash(const Value& hash, KeyCommands& to) {
  OwnedWords lasting;
  HashIterator fields(hash);
  for (HashValue::Field field; fields.next(field);) {
    if (field.deadline != kNoDeadline) {
      const std::string_view pair[] = {field.field, field.value};
      set_hash_fields(field_deadline_text(field.deadline), pair, to);
      continue;
    }
    lasting.add(field.field);
    lasting.add(field.value);
  }
  to.send_batches("HSET", lasting.views());
}

}  // namespace chainring::engine
