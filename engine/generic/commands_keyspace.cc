// Commands about all keys of the slots given.
#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/text.h"
#include "engine/arguments.h"
#include "engine/dispatch.h"
#include "engine/generic/cursor.h"
#include "engine/generic/key_pages.h"
#include "engine/generic/scan_pass.h"
#include "engine/keyspace/scanning.h"

namespace chainring::engine {
namespace {

using protocol::CommandId;

// Visits the slots in the order of the ranges given.
void for_each_given_slot(const Call& call, const auto& visit) {
  for (const auto& [first, last] : call.context.slots) {
    for (uint32_t slot = first; slot <= last && slot < kSlotCount; ++slot) visit(static_cast<Slot>(slot));
  }
}

// Visits their keyspaces of context.db that may hold keys.
void for_each_keyspace(const Call& call, const auto& visit) {
  for_each_given_slot(call, [&](Slot slot) {
    if (const Keyspace* keys = call.store.keyspace(slot, call.context.db)) visit(*keys);
  });
}

bool has_expired(const Call& call, const Entry& entry) {
  const ExecContext& context = call.context;
  if (!entry.expired(context.expiry_time())) return false;
  return context.time_of_key == nullptr || entry.expired((*context.time_of_key)(entry.key()));
}

// Finds the entries of some buckets from `from` on, and returns the position after them. After the table has shrunk,
// Table::scan() may also find entries from before `from`.
uint64_t scan_exactly(const Table& table, uint64_t from, std::vector<Entry*>& found) {
  constexpr size_t kLoadedTogether = 64;
  found.clear();
  uint64_t position = table.scan(from, found);
  if (from != 0) {
    std::erase_if(found,
                  [&](const Entry* entry) { return table.hash_of(entry->key()) >> (64 - kPositionBits) < from; });
  }
  while (position != kEndPosition && found.size() < kLoadedTogether) position = table.scan(position, found);
  for (const Entry* entry : found) load_ahead(entry);
  return position;
}

// Visits the keys that have not expired, until `visit` returns false. Returns the position of the next page, if this
// one ends within its slot [paged-keys]. No pointer is kept while it gives way.
std::optional<uint64_t> visit_live_keys(Call& call, const std::function<bool(std::string_view)>& visit) {
  bool is_paged = call.context.page.has_value();  // only the first slot is
  std::vector<Entry*> found;
  size_t walked = 0;
  for (const auto& [first, last] : call.context.slots) {
    for (uint32_t slot = first; slot <= last && slot < kSlotCount; ++slot, is_paged = false) {
      for (uint64_t position = is_paged ? *call.context.page : 0; position < kEndPosition; walked += found.size()) {
        if (is_paged && walked >= kKeysPerPage) return position;
        const Keyspace* const keyspace = call.store.keyspace(static_cast<Slot>(slot), call.context.db);
        if (keyspace == nullptr) break;
        position = scan_exactly(keyspace->table, position, found);
        for (const Entry* entry : found) {
          if (!has_expired(call, *entry) && !visit(entry->key())) return std::nullopt;
        }
        if (call.context.pacer != nullptr) call.pace(found.size());
      }
    }
  }
  return std::nullopt;
}

void keys(Call& call) {
  NameMatcher matcher(call.args[1]);
  protocol::ReplySize size(call.context.reply_bytes_max);
  std::vector<std::string> parts(1);  // of the reply, so that none is long when it grows
  size_t count = 0;
  const std::optional<uint64_t> next = visit_live_keys(call, [&](std::string_view key) {
    if (!matcher.matches(key)) return !matcher.given_up();
    size.add_bulk(key.size());
    if (!size.fits()) return false;
    if (parts.back().size() > kBytesPerPace) parts.emplace_back();
    protocol::ReplyWriter(parts.back(), protocol::RespVersion::resp2).bulk(key);
    ++count;
    return true;
  });
  if (matcher.given_up()) return call.reply.error(NameMatcher::kError);
  if (!size.fits()) return call.reply.error(protocol::errors::kReplyTooLong);
  if (next) call.reply.integer(static_cast<int64_t>(*next));
  call.reply.array(count);
  for (std::string& part : parts) call.append(call.reply.out(), std::exchange(part, {}));
}

struct ScanOptions {
  Cursor cursor;
  int64_t count = kScanCountDefault;
  std::string_view pattern = "*";
  std::string_view type;  // empty: of any type
};

bool parse_scan_options(Call& call, ScanOptions& options) {
  uint64_t packed = 0;
  if (!parse_cursor(call, 1, packed)) return false;
  options.cursor = Cursor::unpack(packed);
  for (size_t i = 2; i < call.args.size(); i += 2) {
    const bool has_value = i + 1 < call.args.size();
    if (call.option(i, "count") && has_value) {
      if (!call.integer(i + 1, options.count)) return false;
      if (options.count >= 1) continue;
    } else if (call.option(i, "match") && has_value) {
      options.pattern = call.args[i + 1];
      continue;
    } else if (call.option(i, "type") && has_value) {
      options.type = call.args[i + 1];
      continue;
    }
    return refuse(call, protocol::errors::kSyntax);
  }
  return true;
}

bool matches_options(const Call& call, const ScanOptions& options, const Entry& entry, NameMatcher& matcher) {
  if (has_expired(call, entry)) return false;
  if (!options.type.empty() && !equals_ignoring_case(options.type, type_name(entry.type()))) return false;
  return matcher.matches(entry.key());
}

// Walks the slot from the cursor on until `count` keys were looked at or the slot ends, which moves it to the next.
void scan_slot(const Call& call, Cursor& cursor, uint64_t count, std::vector<Entry*>& looked_at) {
  const Keyspace* keyspace = call.store.keyspace(cursor.slot, call.context.db);
  while (keyspace != nullptr && looked_at.size() < count) {
    cursor.position = keyspace->table.scan(cursor.position, looked_at);
    if (cursor.position == kEndPosition) keyspace = nullptr;
  }
  if (keyspace == nullptr) cursor = {static_cast<Slot>(cursor.slot + 1), 0};
}

void scan(Call& call) {
  ScanOptions options;
  if (!parse_scan_options(call, options)) return;
  Cursor cursor = options.cursor;
  // COUNT is a hint. A member that is busy for too long would lose its lease [short-turns].
  const auto count = std::min(static_cast<uint64_t>(options.count), kScanCountMax);
  std::vector<Entry*> looked_at;
  for (const auto& [first, last] : call.context.slots) {
    if (first > cursor.slot) cursor = {first, 0};
    while (cursor.slot <= last && cursor.slot < kSlotCount && looked_at.size() < count) {
      scan_slot(call, cursor, count, looked_at);
    }
    if (looked_at.size() >= count) break;
  }
  if (call.context.looked_at != nullptr) *call.context.looked_at = {options.cursor.slot, cursor.slot};
  NameMatcher matcher(options.pattern);
  std::erase_if(looked_at, [&](const Entry* entry) { return !matches_options(call, options, *entry, matcher); });
  if (matcher.given_up()) return call.reply.error(NameMatcher::kError);
  protocol::ReplySize size(call.context.reply_bytes_max);
  for (const Entry* entry : looked_at) size.add_bulk(entry->key().size());
  if (!size.fits()) return call.reply.error(protocol::errors::kReplyTooLong);
  call.reply.array(2);
  const bool ends =
      call.context.scan_ends && (call.context.slots.empty() || cursor.slot > call.context.slots.back().last);
  call.reply.cursor(ends ? 0 : cursor.pack());
  call.reply.array(looked_at.size());
  for (const Entry* entry : looked_at) call.reply.bulk(entry->key());
}

void dbsize(Call& call) {
  uint64_t size = 0;
  for_each_keyspace(call, [&](const Keyspace& keyspace) { size += keyspace.table.size(); });
  call.reply.integer(static_cast<int64_t>(size));
}

// The keyspace that holds the `index`-th of all keys.
const Keyspace* keyspace_of_index(const Call& call, uint64_t index) {
  const Keyspace* found = nullptr;
  for_each_keyspace(call, [&](const Keyspace& keyspace) {
    if (found != nullptr) return;
    if (index < keyspace.table.size()) found = &keyspace;
    index -= std::min(index, keyspace.table.size());
  });
  return found;
}

void randomkey(Call& call) {
  constexpr int kTriesMax = 100;  // while expired keys are drawn; then any key that has not expired is taken
  ASSERT(call.context.random != nullptr, "RANDOMKEY needs a source");
  uint64_t size = 0;
  for_each_keyspace(call, [&](const Keyspace& keyspace) { size += keyspace.table.size(); });
  for (int tries = 0; size > 0 && tries < kTriesMax; ++tries) {
    const Keyspace* keyspace = keyspace_of_index(call, call.context.random->below(size));
    const Entry* entry = keyspace->table.random(*call.context.random);
    if (!has_expired(call, *entry)) return call.reply.bulk(entry->key());
  }
  bool has_replied = false;
  const std::optional<uint64_t> next = visit_live_keys(call, [&](std::string_view key) {
    call.reply.bulk(key);
    has_replied = true;
    return false;
  });
  if (next) call.reply.integer(static_cast<int64_t>(*next));
  if (!has_replied) call.reply.null();
}

void flush(Call& call, bool all_databases) {
  const bool known =
      call.args.size() == 1 || (call.args.size() == 2 && (call.option(1, "async") || call.option(1, "sync")));
  if (!known) return call.reply.error(protocol::errors::kSyntax);
  for_each_given_slot(call, [&](Slot slot) { call.flush(slot, all_databases); });
  call.reply.ok();
}
void flushall(Call& call) { flush(call, true); }
void flushdb(Call& call) { flush(call, false); }

// Writes the error when the argument is no number of a database. `which`: "first" or "second".
bool parse_index(Call& call, size_t arg, std::string_view which, uint8_t& db) {
  const std::optional<int64_t> index = parse_int(call.args[arg]);
  if (!index || *index < INT32_MIN || *index > INT32_MAX) {
    return refuse(call, concat("ERR invalid ", which, " DB index"));
  }
  db = *index >= 0 && *index < kDatabaseCount ? static_cast<uint8_t>(*index) : kDatabaseCount;
  return true;
}

void swapdb(Call& call) {
  uint8_t first = 0;
  uint8_t second = 0;
  if (!parse_index(call, 1, "first", first) || !parse_index(call, 2, "second", second)) return;
  if (first == kDatabaseCount || second == kDatabaseCount) return call.reply.error(protocol::errors::kDbIndex);
  if (first != second) for_each_given_slot(call, [&](Slot slot) { call.swap_databases(slot, first, second); });
  call.reply.ok();
}

}  // namespace

void register_keyspace_commands(Dispatch& dispatch) {
  dispatch.add(CommandId::dbsize, dbsize);
  dispatch.add(CommandId::flushall, flushall);
  dispatch.add(CommandId::flushdb, flushdb);
  dispatch.add(CommandId::keys, keys);
  dispatch.add(CommandId::randomkey, randomkey);
  dispatch.add(CommandId::scan, scan);
  dispatch.add(CommandId::swapdb, swapdb);
}

}  // namespace chainring::engine
