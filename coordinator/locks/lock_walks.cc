#include "coordinator/locks/lock_walks.h"

#include <algorithm>
#include <charconv>

#include "base/activity.h"
#include "base/text.h"
#include "engine/generic/cursor.h"
#include "engine/keyspace/entry.h"

namespace chainring::coordinator {
namespace {

using protocol::CommandId;
using protocol::ReplyStatus;
using protocol::ReplyWriter;

constexpr int64_t kScanCountMax = 10'000;
constexpr uint64_t kStepsPerLook = 64;  // steps of a pattern match that take about as long as one look
constexpr std::string_view kTooManyWalks =
    "TRYAGAIN too many KEYS, LOCK LIST, SCAN and RANDOMKEY wait at the coordinators; the command was not executed";

bool matches(protocol::Glob& pattern, std::string_view key, LookBudget& looks) {
  const bool does = pattern.matches(key);
  looks.take(1 + pattern.steps() / kStepsPerLook);
  return does;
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

uint64_t looks_for(const LockCommand& command, uint64_t locks) {
  const CommandId id = command.spec->id;
  if (id == CommandId::keys || id == CommandId::lock_list) return locks;
  ScanOptions options;
  const bool scans = id == CommandId::scan && parse_scan(command.args, options).empty();
  return scans ? std::min(locks, static_cast<uint64_t>(options.count)) : 0;
}

}  // namespace

void LockWalks::add(LeaderRequest request) {
  const uint64_t looks = looks_for(request.command(), context_.space.count());
  if (walks_.size() == kWalksMax || (looks_owed_ > 0 && looks_owed_ + looks > kLooksOwedMax)) {
    return context_.host.answer(request.origin, ReplyStatus::done, protocol::error_reply(kTooManyWalks));
  }
  looks_owed_ += looks;
  walks_.push_back({std::move(request), context_.time(), context_.space.newest_part(), looks});
}

// The client of a part that was pinned before the walk came may have its answer already [prepared-hidden].
bool LockWalks::may_begin(const Walk& walk) const {
  const uint64_t oldest_part = context_.space.oldest_part();
  return context_.space.earliest_deadline() > walk.came_at &&
         (oldest_part == 0 || context_.ignores_pins(walk.request) || oldest_part > walk.newest_part);
}

// LOCK LIST passes the walks that wait for a lasting pin [pins-shown].
std::list<LockWalks::Walk>::const_iterator LockWalks::next_walk() const {
  if (walks_.empty() || may_begin(walks_.front())) return walks_.begin();
  if (context_.lasting_pins.empty()) return walks_.end();
  const auto list =
      std::ranges::find_if(walks_, [this](const Walk& walk) { return context_.ignores_pins(walk.request); });
  return list != walks_.end() && may_begin(*list) ? list : walks_.end();
}

void LockWalks::work() {
  for (LookBudget looks; looks.left > 0 && has_work(); looks.take(1)) {
    walks_.splice(walks_.begin(), walks_, next_walk());
    Walk& walk = walks_.front();
    const std::optional<std::string> reply = advance(walk, looks);
    if (!reply) return;
    context_.host.answer(walk.request.origin, ReplyStatus::done, *reply);
    looks_owed_ -= walk.looks;
    walks_.pop_front();
  }
}

void LockWalks::abort_requests() {
  for (const Walk& walk : std::exchange(walks_, {}))
    context_.host.answer(walk.request.origin, ReplyStatus::not_leader, {});
}

std::optional<std::string> LockWalks::advance(Walk& walk, LookBudget& looks) {
  const Activity activity(walk.request);
  const LockCommand command = walk.request.command();
  const CommandId id = command.spec->id;
  if (id == CommandId::keys || id == CommandId::lock_list) return list(walk, looks);
  if (id == CommandId::scan) return scan(command, looks);
  const LockTable& locks = context_.space.table();
  std::string out;
  ReplyWriter writer(out, command.resp);
  if (id == CommandId::dbsize) {
    writer.integer(static_cast<int64_t>(locks.size(command.db)));
  } else if (locks.size(command.db) == 0) {
    writer.null();
  } else {
    writer.bulk(locks.random(command.db, context_.random).name);
  }
  return out;
}

// Locks that are granted after its beginning are left out. So it ends, and names no lock twice.
std::optional<std::string> LockWalks::list(Walk& walk, LookBudget& looks) {
  const LockCommand command = walk.request.command();
  LockTable& locks = context_.space.table();
  if (!walk.pattern) {
    const std::optional<std::string_view> pattern = list_pattern(command);
    if (!pattern) return protocol::error_reply(protocol::errors::kSyntax);
    walk.pattern.emplace(*pattern);
    walk.last_place = context_.space.last_place();
  }
  ReplyWriter found(walk.found, command.resp);
  for (Lock* lock = locks.first_from(walk.next_place); lock != nullptr && lock->place <= walk.last_place;
       lock = locks.after(*lock)) {
    walk.next_place = lock->place;
    if (looks.left == 0) return std::nullopt;
    if (!matches(*walk.pattern, lock->name, looks) || lock->db != command.db) continue;
    ++walk.count;
    walk.size.add_bulk(lock->name.size());
    if (!walk.size.fits()) return protocol::error_reply(protocol::errors::kReplyTooLong);
    found.bulk(lock->name);
  }
  std::string out;
  ReplyWriter(out, command.resp).array(walk.count);
  return out.append(walk.found);
}

// Places are replicated, so a cursor stays good under the next leader. COUNT is a hint: the reply may be shorter.
std::string LockWalks::scan(const LockCommand& command, LookBudget& looks) {
  ScanOptions options;
  if (const std::string_view error = parse_scan(command.args, options); !error.empty()) {
    return protocol::error_reply(error);
  }
  LockTable& locks = context_.space.table();
  protocol::Glob pattern(options.pattern);
  std::vector<std::string_view> keys;
  Lock* lock = locks.first_from(options.from);
  for (; lock != nullptr && options.count > 0 && looks.left > 0; lock = locks.after(*lock), --options.count) {
    if (!matches(pattern, lock->name, looks) || lock->db != command.db) continue;
    engine::TextScratch scratch;
    const auto type = [&] { return engine::type_name(context_.space.value(lock->db, lock->name, scratch)->type); };
    if (options.type.empty() || equals_ignoring_case(options.type, type())) keys.push_back(lock->name);
  }
  std::string out;
  ReplyWriter writer(out, command.resp);
  writer.array(2);
  writer.cursor(lock == nullptr ? 0 : engine::kLockCursorsBegin + lock->place);
  writer.array(keys.size());
  for (const std::string_view key : keys) writer.bulk(key);
  return out;
}

// ---- PatternRemoval

void PatternRemoval::restart() {
  verdict_ = {context_.names.removes_pattern, std::nullopt};
  waits_until_ = 0;
  works_at_ = 0;
  next_place_ = 0;
  met_ = {};
}

void PatternRemoval::work() {
  if (context_.now.mono < next_tick()) return;
  LockSpace& space = context_.space;
  if (waits_until_ == 0) waits_until_ = context_.now.mono + protocol::kHoldersWait;
  // A transaction that has voted may still create its locks. A lock that it has created gets a later place.
  for (const protocol::TransactionId& id : space.parts()) {
    for (const auto& [db, name] : space.locks_of_part(id)) {
      if (context_.names.is_leaving(name) && space.find(db, name) == nullptr) met_.add(name);
    }
  }
  LookBudget looks;
  for (Lock* lock = space.table().first_from(next_place_); lock != nullptr; lock = space.table().after(*lock)) {
    next_place_ = lock->place;
    if (looks.left == 0) return;
    looks.take(4);  // patterns are matched several times
    if (context_.names.is_leaving(lock->name)) met_.add(lock->name);
  }
  verdict_.is_open = met_.any() && context_.now.mono < waits_until_;
  if (met_.any() && !verdict_.is_open) verdict_.in_the_way = met_.text();
  met_ = {};
  next_place_ = 0;
  works_at_ = context_.now.mono + kRecheckInterval;
}

}  // namespace chainring::coordinator
