// DUMP and RESTORE.
#include "base/text.h"
#include "engine/attempt.h"
#include "engine/dispatch.h"
#include "engine/keyspace/many_elements.h"
#include "engine/nested.h"
#include "engine/rdb/key_contents.h"
#include "engine/rdb/rdb_value.h"

namespace chainring::engine {
namespace {

using protocol::CommandId;

// Of compressed strings, which are longer than the arguments that they came in.
constexpr size_t kInflatedBytesMax = kStringBytesMax;

void free_paced(Call& call, RdbValue& value) {
  shrink_paced(call, value.elements);
  shrink_paced(call, value.stream.entries);
}

void dump(Call& call) {
  const Entry* entry = call.find_to_read(call.key(1), Call::Use::leave);
  if (entry == nullptr) return call.reply.null();
  RdbValue value;
  if (!read_contents(call, call.args[1], *entry, value)) return;
  if (value.bytes({&call}) >= call.context.reply_bytes_max) return call.reply.error(protocol::errors::kReplyTooLong);
  call.bulk(write_payload(value, {&call}));
  free_paced(call, value);
}

struct RestoreOptions {
  bool replace = false;
  bool absolute = false;
  int64_t idle_seconds = -1;
  int64_t frequency = -1;
};

bool parse_restore_options(Call& call, RestoreOptions& options) {
  for (size_t i = 4; i < call.args.size(); ++i) {
    const bool has_value = i + 1 < call.args.size();
    if (call.option(i, "replace")) {
      options.replace = true;
    } else if (call.option(i, "absttl")) {
      options.absolute = true;
    } else if (call.option(i, "idletime") && has_value && options.frequency == -1) {
      if (!call.integer(++i, options.idle_seconds)) return false;
      if (options.idle_seconds < 0) {
        call.reply.error("ERR Invalid IDLETIME value, must be >= 0");
        return false;
      }
    } else if (call.option(i, "freq") && has_value && options.idle_seconds == -1) {
      if (!call.integer(++i, options.frequency)) return false;
      if (options.frequency < 0 || options.frequency > 255) {
        call.reply.error("ERR Invalid FREQ value, must be >= 0 and <= 255");
        return false;
      }
    } else {
      call.reply.error(protocol::errors::kSyntax);
      return false;
    }
  }
  return true;
}

// Reads the deadline. Writes the error when it is none.
bool parse_ttl(Call& call, const RestoreOptions& options, Millis& deadline) {
  if (!call.integer(2, deadline)) return false;
  if (deadline < 0) {
    call.reply.error("ERR Invalid TTL value, must be >= 0");
    return false;
  }
  if (deadline == 0) {
    deadline = kNoDeadline;
  } else if (__builtin_add_overflow(deadline, options.absolute ? -call.context.wall_ahead : call.context.now,
                                    &deadline)) {
    deadline = kNoDeadline;
  }
  return true;
}

// Reads the value. Writes the error when it is none.
bool parse_value(Call& call, RdbValue& value) {
  if (!verify_payload(call.args[3], {&call})) {
    call.reply.error("ERR DUMP payload version or checksum are wrong");
    return false;
  }
  const RdbFault fault = read_payload(call.args[3], kInflatedBytesMax, value, {&call});
  if (fault == RdbFault::malformed) call.reply.error("ERR Bad data format");
  if (fault == RdbFault::too_long) call.reply.error(kStringTooLong);
  if (fault == RdbFault::none && value.type != ValueType::string && !has_type_ops(value.type)) {
    call.reply.error("ERR Bad data format");
    return false;
  }
  return fault == RdbFault::none;
}

void restore(Call& call) {
  RestoreOptions options;
  if (!parse_restore_options(call, options)) return;
  const Key key = call.key(1);
  const bool present = call.find(key) != nullptr;
  if (present && !options.replace) return call.reply.error("BUSYKEY Target key name already exists.");
  Millis deadline = kNoDeadline;
  if (!parse_ttl(call, options, deadline)) return;
  RdbValue value;
  if (!parse_value(call, value)) return;
  call.expect_change(value.elements.size() + value.stream.entries.size(), value.bytes({&call}));
  Attempt attempt(call);
  if (present) call.remove(key);
  if (deadline > call.context.now && !write_contents(call, key, value)) {
    return call.reply.error("ERR Bad data format");
  }
  attempt.keep();
  free_paced(call, value);
  if (call.store.find(key) == nullptr) return call.reply.ok();
  if (deadline != kNoDeadline) call.set_deadline(key, deadline);
  Entry& entry = *call.store.find(key);
  const KeyUses& uses = call.store.uses();
  const bool counts = counts_frequency(uses.policy());
  if (options.idle_seconds >= 0 && !counts) uses.set_idle_seconds(entry, static_cast<uint32_t>(options.idle_seconds));
  if (options.frequency >= 0 && counts) uses.set_frequency(entry, static_cast<uint32_t>(options.frequency));
  call.reply.ok();
}

}  // namespace

void register_dump_commands(Dispatch& dispatch) {
  dispatch.add(CommandId::dump, dump);
  dispatch.add(CommandId::restore, restore);
}

}  // namespace chainring::engine
