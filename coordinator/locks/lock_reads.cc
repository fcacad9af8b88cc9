// Answers from the lock keyspace that change nothing.

#include <algorithm>
#include <charconv>

#include "base/check.h"
#include "base/text.h"
#include "coordinator/locks/state_locks.h"
#include "engine/generic/cursor.h"
#include "engine/keyspace/entry.h"
#include "protocol/slot.h"

namespace chainring::coordinator {
namespace {

using protocol::CommandId;
using protocol::ReplyWriter;

constexpr int64_t kScanCountMax = 10'000;
constexpr uint64_t kStepsPerLook = 64;  // steps of a pattern match that take about as long as one look

// Whether the key matches. Subtracts the cost of the match from `left`, in looks.
bool is_wanted(protocol::Glob& pattern, std::string_view key, uint64_t& left) {
  const bool wanted = pattern.matches(key);
  left -= std::min(left, 1 + pattern.steps() / kStepsPerLook);
  return wanted;
}

struct ScanOptions {
  uint64_t from = 0;
  int64_t count = 10;
  std::string_view pattern = "*";
  std::string_view type;
};

// An error text, or empty.
std::string_view parse_scan(std::span<const std::string_view> args, ScanOptions& options) {
  const std::string_view cursor = args[1];
  uint64_t packed = 0;
  const auto [end, error] = std::from_chars(cursor.data(), cursor.data() + cursor.size(), packed);
  if (error != std::errc{} || end != cursor.data() + cursor.size()) return "ERR invalid cursor";
  options.from = packed - std::min(packed, engine::kLockCursorsBegin);
  for (size_t i = 2; i < args.size(); i += 2) {
    if (i + 1 == args.size()) return protocol::errors::kSyntax;
    if (equals_ignoring_case(args[i], "count")) {
      const std::optional<int64_t> count = parse_int(args[i + 1]);
      if (!count) return protocol::errors::kNotInteger;
      if (*count < 1) return protocol::errors::kSyntax;
      options.count = std::min(*count, kScanCountMax);
    } else if (equals_ignoring_case(args[i], "match")) {
      options.pattern = args[i + 1];
    } else if (equals_ignoring_case(args[i], "type")) {
      options.type = args[i + 1];
    } else {
      return protocol::errors::kSyntax;
    }
  }
  return {};
}

// The pattern of KEYS or LOCK LIST; nullopt when LOCK LIST is malformed.
std::optional<std::string_view> list_pattern(const LockCommand& command) {
  if (command.spec->id == CommandId::keys) return command.args[1];
  if (command.args.size() == 2) return "*";
  if (command.args.size() != 4 || !equals_ignoring_case(command.args[2], "match")) return std::nullopt;
  return command.args[3];
}

std::string random_key(const LockCommand& command, Random& random, const auto& locks, uint64_t count) {
  std::string out;
  ReplyWriter writer(out, command.resp);
  if (count == 0) {
    writer.null();
    return out;
  }
  auto at = locks.lower_bound(std::pair(command.db, std::string_view()));
  std::advance(at, static_cast<ptrdiff_t>(random.below(std::min<uint64_t>(count, kScanCountMax))));
  writer.bulk(at->first.second);
  return out;
}

// The deadline is converted to the wall clock, as clients expect it.
std::string expire_time(const LockCommand& command, const ReadContext& context,
                        const std::optional<engine::KeyView>& held) {
  std::string out;
  ReplyWriter writer(out, command.resp);
  if (!held) {
    writer.integer(-2);
  } else if (held->deadline == INT64_MAX) {
    writer.integer(-1);
  } else {
    const Millis when = context.wall + (held->deadline - context.now);
    const bool seconds = command.spec->id == CommandId::expiretime;
    writer.integer(seconds ? (when + kMillisPerSecond / 2) / kMillisPerSecond : when);
  }
  return out;
}

bool has_type(const std::optional<engine::KeyView>& held, std::string_view name) {
  return held && equals_ignoring_case(name, engine::type_name(held->type));
}

}  // namespace

bool LockSpace::rests_on_expiry(const LockCommand& command, Millis now) const {
  if (earliest_deadline() > now) return false;
  const std::vector<std::string_view> keys = command.keys();
  return keys.empty() || std::any_of(keys.begin(), keys.end(),
                                     [&](std::string_view key) { return rests_on_expiry(command.db, key, now); });
}

bool LockSpace::rests_on_expiry(uint8_t db, std::string_view key, Millis now) const {
  return database_->deadline_of(protocol::slot_of(key), key, db) <= now;  // of elements as well
}

bool LockSpace::changes_nothing(const LockCommand& command) const {
  const auto is_free = [&](size_t position) { return find(command.db, command.args[position]) == nullptr; };
  const auto is_held = [&](size_t position, std::string_view owner) {
    return is_held_by(command.db, command.args[position], owner);
  };
  switch (command.spec->id) {
    case CommandId::set: {
      const SetCondition condition = set_condition(command.args);
      if (condition.kind == SetCondition::Kind::absent) return !is_free(1);
      if (condition.kind == SetCondition::Kind::present) return is_free(1);
      return condition.kind == SetCondition::Kind::equal && !is_held(1, condition.expected);
    }
    case CommandId::setnx:
      return !is_free(1);
    case CommandId::delifeq:
      return !is_held(1, command.args[2]);
    case CommandId::lock_acquire:
      return !is_free(2) && !is_held(2, command.args[3]);
    case CommandId::lock_renew:
    case CommandId::lock_release:
      return !is_held(2, command.args[3]);
    default:
      return false;
  }
}

bool is_conditional(const LockCommand& command) {
  switch (command.spec->id) {
    case CommandId::set:
      return set_condition(command.args).kind != SetCondition::Kind::none;
    case CommandId::setnx:
    case CommandId::delifeq:
    case CommandId::lock_acquire:
    case CommandId::lock_renew:
    case CommandId::lock_release:
      return true;
    default:
      return false;
  }
}

std::string LockSpace::read(const LockCommand& command, const ReadContext& context) {
  switch (command.spec->id) {
    case CommandId::lock_acquire:
    case CommandId::lock_renew:
    case CommandId::lock_release:
      return run_native(command).resp;
    case CommandId::lock_token:
    case CommandId::lock_info:
      return read_native(command, context.now);
    case CommandId::watch: {
      std::vector<Key> keys;
      for (const std::string_view key : command.keys()) keys.emplace_back(command.db, key);
      std::string out;
      ReplyWriter(out, command.resp).bulk(mark_of(keys));
      return out;
    }
    case CommandId::lock_list:
    case CommandId::keys:
    case CommandId::scan: {
      LockWalk walk;
      uint64_t all = UINT64_MAX;
      return list(command, walk, all).value();
    }
    case CommandId::randomkey:
      return random_key(command, *context.random, locks_, counts_[command.db]);
    case CommandId::dbsize: {
      std::string out;
      ReplyWriter(out, command.resp).integer(static_cast<int64_t>(counts_[command.db]));
      return out;
    }
    case CommandId::expiretime:
    case CommandId::pexpiretime: {
      engine::TextScratch scratch;
      return expire_time(command, context, value(command.db, command.args[1], scratch));
    }
    default:
      break;
  }
  engine::Ops ops;
  engine::ExecContext how;
  how.now = std::max(time_, context.now);
  how.wall_ahead = context.wall - how.now;
  how.random = context.random;
  how.reply_bytes_max = kLockReplyBytesMax;
  std::string out = execute(command, how, ops);
  ASSERT(ops.empty(), "a read leaves the state as it is");
  return out;
}

std::string LockSpace::read_native(const LockCommand& command, Millis now) const {
  std::string out;
  ReplyWriter writer(out, command.resp);
  const std::string_view key = command.args[2];
  const Lock* lock = find(command.db, key);
  if (command.spec->id == CommandId::lock_token) {
    if (is_held_by(command.db, key, command.args[3])) {
      writer.id(lock->token);
    } else {
      writer.null();
    }
    return out;
  }
  engine::TextScratch scratch;
  const std::optional<engine::KeyView> held = value(command.db, key, scratch);
  if (!held) {
    writer.null();
    return out;
  }
  writer.map(4);
  writer.bulk("owner");
  writer.bulk(held->text);
  writer.bulk("token");
  writer.id(lock->token);
  writer.bulk("ttl_ms");
  writer.integer(held->deadline == INT64_MAX ? -1 : held->deadline - now);
  writer.bulk("held_ms");
  writer.integer(std::max<Millis>(0, now - lock->granted_at));
  return out;
}

bool is_list(const LockCommand& command) {
  const CommandId id = command.spec->id;
  return id == CommandId::keys || id == CommandId::lock_list || id == CommandId::scan;
}

uint64_t LockSpace::walk_length(const LockCommand& command) const {
  ScanOptions options;
  switch (command.spec->id) {
    case CommandId::keys:
    case CommandId::lock_list:
      return std::max<uint64_t>(counts_[command.db], 1);
    case CommandId::scan:
      if (!parse_scan(command.args, options).empty()) return 1;
      return std::clamp<uint64_t>(count(), 1, static_cast<uint64_t>(options.count));
    case CommandId::randomkey:
      return std::clamp<uint64_t>(count(), 1, kScanCountMax);
    default:
      return 0;
  }
}

std::optional<std::string> LockSpace::list(const LockCommand& command, LockWalk& walk, uint64_t& left) const {
  if (command.spec->id == CommandId::scan) return scan(command, left);
  std::string out;
  ReplyWriter writer(out, command.resp);
  const std::optional<std::string_view> pattern = list_pattern(command);
  if (!pattern) {
    writer.error(protocol::errors::kSyntax);
    return out;
  }
  if (!walk.pattern) walk.pattern.emplace(*pattern);
  ReplyWriter found(walk.found, command.resp);
  for (auto at = locks_.lower_bound(std::pair(command.db, std::string_view(walk.next)));
       at != locks_.end() && at->first.first == command.db && walk.size.fits(); ++at) {
    const std::string& key = at->first.second;
    if (left == 0) {
      walk.next = key;
      return std::nullopt;
    }
    if (!is_wanted(*walk.pattern, key, left)) continue;
    ++walk.count;
    walk.size.add_bulk(key.size());
    found.bulk(key);
  }
  if (!walk.size.fits()) {
    writer.error(protocol::errors::kReplyTooLong);
    return out;
  }
  writer.array(walk.count);
  return out.append(walk.found);
}

// SCAN walks the locks in the order of their places, which never change while a lock is held. So no lock that is held
// during the whole scan is missed, even when the leader changes. COUNT is a hint: the reply may be shorter.
std::string LockSpace::scan(const LockCommand& command, uint64_t& left) const {
  std::string out;
  ReplyWriter writer(out, command.resp);
  ScanOptions options;
  if (const std::string_view error = parse_scan(command.args, options); !error.empty()) {
    writer.error(error);
    return out;
  }
  protocol::Glob pattern(options.pattern);
  std::vector<std::string_view> keys;
  auto at = by_place_.lower_bound(options.from);
  for (; at != by_place_.end() && options.count > 0 && left > 0; ++at, --options.count) {
    const Key& key = at->second->first;
    if (!is_wanted(pattern, key.second, left) || key.first != command.db) continue;
    engine::TextScratch scratch;
    if (!options.type.empty() && !has_type(value(key.first, key.second, scratch), options.type)) continue;
    keys.push_back(key.second);
  }
  writer.array(2);
  writer.cursor(at == by_place_.end() ? 0 : engine::kLockCursorsBegin + at->first);
  writer.array(keys.size());
  for (const std::string_view key : keys) writer.bulk(key);
  return out;
}

}  // namespace chainring::coordinator
