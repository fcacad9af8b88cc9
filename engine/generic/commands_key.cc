// Keys of any type, one by one.
#include "base/text.h"
#include "engine/arguments.h"
#include "engine/dispatch.h"

namespace chainring::engine {
namespace {

using protocol::CommandId;

void del(Call& call) {
  int64_t removed = 0;
  for (size_t i = 1; i < call.args.size(); ++i) {
    const Key key = call.key(i);
    if (call.find(key) == nullptr) continue;
    call.remove(key);
    ++removed;
  }
  call.reply.integer(removed);
}

void exists(Call& call) {
  int64_t present = 0;
  for (size_t i = 1; i < call.args.size(); ++i) present += call.find_to_read(call.key(i), Call::Use::leave) != nullptr;
  call.reply.integer(present);
}

// As in Redis, it also marks the keys of a client that has CLIENT NO-TOUCH.
void touch(Call& call) {
  int64_t present = 0;
  for (size_t i = 1; i < call.args.size(); ++i) {
    const Key key = call.key(i);
    Entry* const entry = call.find_to_read(key, Call::Use::leave);
    if (entry == nullptr) continue;
    call.note_read(*entry, key);
    ++present;
  }
  call.reply.integer(present);
}

void type(Call& call) {
  const Entry* entry = call.find_to_read(call.key(1), Call::Use::leave);
  call.reply.simple(entry == nullptr ? "none" : type_name(entry->type()));
}

// One record cannot change keys of two slots. Callers answer CROSSSLOT before they call the engine. This check keeps a
// caller's mistake from reaching the store.
bool share_slot(Call& call, const Key& first, const Key& second) {
  if (first.slot == second.slot || call.context.joins_slots) return true;
  return refuse(call, protocol::errors::kCrossSlot);
}

enum class Renamed { done, no_source, target_present, failed };

Renamed rename_key(Call& call, bool only_if_absent) {
  const Key from = call.key(1);
  const Key to = call.key(2);
  if (!share_slot(call, from, to)) return Renamed::failed;
  if (call.find(from) == nullptr) return Renamed::no_source;
  if (from.text == to.text) return only_if_absent ? Renamed::target_present : Renamed::done;
  if (call.find(to) != nullptr && only_if_absent) return Renamed::target_present;
  call.rename(from, to);
  return Renamed::done;
}

void rename(Call& call) {
  const Renamed result = rename_key(call, false);
  if (result == Renamed::no_source) call.reply.error(protocol::errors::kNoSuchKey);
  if (result == Renamed::done) call.reply.ok();
}

void renamenx(Call& call) {
  const Renamed result = rename_key(call, true);
  if (result == Renamed::no_source) call.reply.error(protocol::errors::kNoSuchKey);
  if (result == Renamed::done) call.reply.integer(1);
  if (result == Renamed::target_present) call.reply.integer(0);
}

struct CopyOptions {
  uint8_t db;
  bool replace = false;
};

// The number of a database. Writes the error when it is none.
bool parse_db(Call& call, size_t arg, uint8_t& db) {
  int64_t number = 0;
  if (!call.integer(arg, number)) return false;
  if (number < INT32_MIN || number > INT32_MAX) {
    return refuse(call, "ERR value is out of range, value must between -2147483648 and 2147483647");
  }
  if (number < 0 || number >= kDatabaseCount) return refuse(call, protocol::errors::kDbIndex);
  db = static_cast<uint8_t>(number);
  return true;
}

bool parse_copy_options(Call& call, CopyOptions& options) {
  for (size_t i = 3; i < call.args.size(); ++i) {
    if (call.option(i, "replace")) {
      options.replace = true;
    } else if (call.option(i, "db") && i + 1 < call.args.size()) {
      if (!parse_db(call, ++i, options.db)) return false;
    } else {
      return refuse(call, protocol::errors::kSyntax);
    }
  }
  return true;
}

void copy(Call& call) {
  CopyOptions options{.db = call.context.db};
  if (!parse_copy_options(call, options)) return;
  const Key from = call.key(1);
  const Key to = call.key(2, options.db);
  if (from.db == to.db && from.text == to.text) {
    return call.reply.error("ERR source and destination objects are the same");
  }
  if (!share_slot(call, from, to)) return;
  const Entry* source = call.find_to_read(from);
  if (source == nullptr) return call.reply.integer(0);
  if (call.find(to) != nullptr && !options.replace) return call.reply.integer(0);
  call.copy(from, to);
  call.reply.integer(1);
}

void move(Call& call) {
  uint8_t db = 0;
  if (!parse_db(call, 2, db)) return;
  if (db == call.context.db) return call.reply.error("ERR source and destination objects are the same");
  const Key from = call.key(1);
  const Key to = call.key(1, db);
  if (call.find(from) == nullptr || call.find(to) != nullptr) return call.reply.integer(0);
  call.rename(from, to);
  call.reply.integer(1);
}

}  // namespace

void register_key_commands(Dispatch& dispatch) {
  dispatch.add(CommandId::copy, copy);
  dispatch.add(CommandId::del, del);
  dispatch.add(CommandId::exists, exists);
  dispatch.add(CommandId::move, move);
  dispatch.add(CommandId::rename, rename);
  dispatch.add(CommandId::renamenx, renamenx);
  dispatch.add(CommandId::touch, touch);
  dispatch.add(CommandId::type, type);
  dispatch.add(CommandId::unlink, del);
}

}  // namespace chainring::engine
