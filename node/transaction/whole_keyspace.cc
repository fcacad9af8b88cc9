// Plans for commands on all keys. Walks cover the slots in their order, and then the locks. They show the transaction's
// own changes and nothing provisional of others, and like those of a router they are no snapshots.
// Without sharding they are, because the transaction claims the one slot [one-redis].
#include <algorithm>
#include <charconv>
#include <deque>
#include <utility>

#include "base/text.h"
#include "engine/generic/key_pages.h"
#include "engine/generic/scan_pass.h"
#include "engine/step.h"
#include "node/transaction/plans.h"
#include "protocol/lock_keys.h"
#include "protocol/split_replies.h"

namespace chainring::node {
namespace {

using protocol::CommandId;
using Kind = protocol::Step::Kind;

// A position of a walk is a slot. The lock keyspace has as many, behind them, as in the cursors of SCAN.
constexpr uint32_t kWalkEnd = 2 * kSlotCount;

// Asks the heads for one range of slots after the other. The next ranges are asked ahead of time [ask-at-once].
class KeyspaceWalk {
 public:
  // A walk that may stop early asks ahead only for as many ranges as it has passed, which bounds the wasted work.
  enum class Extent : uint8_t { whole, may_stop };

  // Of SCAN, the cursor in `args` is replaced.
  KeyspaceWalk(const PlannedCommand& command, std::vector<std::string_view> args, Extent extent)
      : command_(command), args_(std::move(args)), ahead_(extent == Extent::whole ? kRangesAheadMax : 0) {}

  // Covers some slots from `at` on, and moves it behind them. SCAN begins at `position` within the first slot.
  // `at` stays while its slot has further pages [paged-keys].
  std::string next(uint32_t& at, uint64_t position = 0) {
    while (!asked_.empty() && asked_.front().first < at + (position == 0 ? 0 : 1)) take();
    protocol::StepResult result;
    if (at >= kSlotCount) {
      result = command_.attempt.call(step_from(at, position));
    } else {
      if (asked_.empty() || asked_.front().first != at) asked_.push_front(ask(at, std::max(position, page_)));
      while (!has_one_slot_ && asked_.size() <= ahead_ && asked_.back().end < kSlotCount)
        asked_.push_back(ask(asked_.back().end, 0));
      ahead_ = std::min(ahead_ + 1, kRangesAheadMax);
      result = take();
    }
    std::string_view rest = result.reply;
    page_ = engine::take_next_page(rest).value_or(0);
    if (page_ != 0) return std::string(rest);
    at = std::max<uint32_t>(at, result.last + (at >= kSlotCount ? kSlotCount : 0)) + 1;
    if (has_one_slot_) at = std::max(at, kSlotCount);
    return std::move(result.reply);
  }

  [[nodiscard]] uint64_t without_empty_slots(uint64_t cursor) const {
    return has_one_slot_ && cursor >> engine::kPositionBits != protocol::kHomeSlot
               ? std::max(cursor, engine::kLockCursorsBegin)
               : cursor;
  }

  // REQUIRES: called if the walk stops before its end. Its steps must not wait once the votes are asked for
  // [wait-for-voted].
  void stop() {
    while (!asked_.empty()) take();
  }

 private:
  static constexpr size_t kRangesAheadMax = 256;

  struct Asked {
    uint32_t first, end;
    Attempt::Ticket ticket;
  };

  // Lifetime: until the next call.
  protocol::Step step_from(uint32_t at, uint64_t position) {
    const auto slot = static_cast<Slot>(at % kSlotCount);
    protocol::Step step = command_.step(Kind::walk, at >= kSlotCount ? protocol::kLockPart : slot, args_);
    if (command_.spec.id == CommandId::scan) {
      cursor_ = concat(uint64_t{slot} << engine::kPositionBits | position);
      step.args[1] = cursor_;
    }
    step.last = at >= kSlotCount || has_one_slot_ ? slot : last_of_head(slot);
    step.resp = protocol::RespVersion::resp2;
    if (const uint64_t era = command_.inputs.table.era(); era != 0 && at < kSlotCount) step.hashes = {era};
    if (at < kSlotCount && engine::has_pages(command_.spec.id)) step.hashes = {command_.inputs.table.era(), position};
    return step;
  }

  [[nodiscard]] Slot last_of_head(Slot first) const {
    const ring::Table& table = command_.inputs.table;
    Slot last = table.range(first).last;
    while (last < kSlotCount - 1 && table.head(last + 1) == table.head(first)) last = table.range(last + 1).last;
    return last;
  }

  Asked ask(uint32_t at, uint64_t position) {
    protocol::Step step = step_from(at, position);
    const uint32_t end = uint32_t{step.last} + 1;
    return {at, end, command_.attempt.send(std::move(step))};
  }

  protocol::StepResult take() {
    const Attempt::Ticket ticket = asked_.front().ticket;
    asked_.pop_front();
    return command_.attempt.take(ticket);
  }

  const PlannedCommand& command_;
  const std::vector<std::string_view> args_;
  size_t ahead_;
  std::deque<Asked> asked_;  // ascending
  std::string cursor_;
  uint64_t page_ = 0;
  const bool has_one_slot_ = command_.attempt.is_in_only_slot();  // all writes wait then, so it skips the empty slots
};

// The keys that a walk names. A script that may write locks them: else it could rename what has gone meanwhile, and end
// half done. Locks are left to their owners until it uses them.
class FoundKeys {
 public:
  explicit FoundKeys(const PlannedCommand& command) : command_(command) {}

  // `reply`: keys, an array of keys, or null; of slots or of locks. The keys count only after claim().
  void add(std::string_view reply) {
    constexpr size_t kUnclaimedKeysMax = 16384;
    if (reply.starts_with('*')) static_cast<void>(protocol::take_number('*', reply));
    while (const std::optional<std::string_view> key = protocol::take_bulk(reply)) {
      const bool locks = command_.locks_found && !command_.inputs.table.is_lock(*key);
      unclaimed_.push_back({std::string(*key), locks ? std::optional(command_.attempt.locate(*key)) : std::nullopt});
    }
    if (!command_.locks_found || unclaimed_.size() >= kUnclaimedKeysMax) claim();
  }

  // The keys of many replies are claimed together. So all are known before one of them turns out to be locked.
  void claim() {
    Attempt& attempt = command_.attempt;
    fetch_keys(command_);
    for (Found& key : unclaimed_) {
      if (key.slot) key.ticket = attempt.send(command_.step(Kind::look, *key.slot, {key.name}));
    }
    std::string claimed;
    for (const Found& key : std::exchange(unclaimed_, {})) {
      if (key.slot && !decode_reply<engine::KeyLook>(attempt, attempt.take(key.ticket).reply).exists) continue;
      protocol::ReplyWriter(claimed, command_.resp).bulk(key.name);
      ++count_;
    }
    if (bulks_.size() + claimed.size() > protocol::kReplyBytesMax) {
      attempt.give_up({protocol::Vote::Verdict::refused, std::string(protocol::errors::kReplyTooLong)});
    }
    engine::append_names(bulks_, claimed, protocol::kReplyBytesMax);
  }

  void clear() {
    unclaimed_.clear();
    bulks_.clear();
    count_ = 0;
  }

  [[nodiscard]] int64_t count() const { return count_; }
  [[nodiscard]] const std::string& bulks() const { return bulks_; }
  [[nodiscard]] std::string take_array() { return std::move(bulks_.insert(0, concat('*', count_, "\r\n"))); }

 private:
  struct Found {
    std::string name;
    std::optional<Slot> slot;  // if it has to be claimed
    Attempt::Ticket ticket = 0;
  };

  const PlannedCommand& command_;
  std::vector<Found> unclaimed_;
  std::string bulks_;
  int64_t count_ = 0;
};

std::string walk_keys(const PlannedCommand& command) {
  FoundKeys found(command);
  KeyspaceWalk walk(command, {command.args[0], command.args[1]}, KeyspaceWalk::Extent::whole);
  engine::ScanPass pass(command.inputs.table.era());
  engine::UniqueNames names(command.inputs.table.era());
  for (uint32_t at = 0; at < kWalkEnd;) {
    const bool is_among_slots = at < kSlotCount;
    std::string reply = walk.next(at);
    if (reply.starts_with('-')) {
      walk.stop();
      return reply;
    }
    if (is_among_slots && names.begins_again(command.inputs.table.era())) found.clear();
    found.add(names.filter(reply));
    if (at != kSlotCount || !pass.repeats(command.inputs.table.era())) continue;
    walk.stop();
    at = 0;
  }
  found.claim();
  return found.take_array();
}

std::string walk_dbsize(const PlannedCommand& command) {
  int64_t sum = 0;
  KeyspaceWalk walk(command, {command.args[0]}, KeyspaceWalk::Extent::whole);
  engine::ScanPass pass(command.inputs.table.era());
  for (uint32_t at = 0; at < kWalkEnd;) {
    const std::string reply = walk.next(at);
    std::string_view number = reply;
    sum += protocol::take_number(':', number).value_or(0);
    if (at != kSlotCount || !pass.repeats(command.inputs.table.era())) continue;
    walk.stop();
    at = 0;
    sum = 0;
  }
  return concat(':', sum, "\r\n");
}

// Each range is drawn as often as it has keys. When its key has gone, the next range is asked.
std::string walk_randomkey(const PlannedCommand& command) {
  uint32_t drawn = 0;
  uint64_t sum = 0;
  KeyspaceWalk sizes(command, {"DBSIZE"}, KeyspaceWalk::Extent::whole);
  for (uint32_t at = 0; at < kWalkEnd;) {
    const uint32_t first = at;
    const std::string reply = sizes.next(at);
    std::string_view number = reply;
    const auto keys = static_cast<uint64_t>(protocol::take_number(':', number).value_or(0));
    sum += keys;
    if (keys > 0 && command.inputs.random.below(sum) < keys) drawn = first;
  }
  FoundKeys found(command);
  for (uint32_t at : {drawn, uint32_t{0}}) {
    KeyspaceWalk walk(command, {command.args[0]}, KeyspaceWalk::Extent::may_stop);
    while (sum > 0 && found.count() == 0 && at < kWalkEnd) {
      found.add(walk.next(at));
      found.claim();
    }
    walk.stop();
  }
  std::string reply = found.bulks();
  if (reply.empty()) protocol::ReplyWriter(reply, command.resp).null();
  return reply;
}

std::optional<uint64_t> cursor_of(std::string_view text) {
  uint64_t cursor = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), cursor);
  return error == std::errc{} && end == text.data() + text.size() ? std::optional(cursor) : std::nullopt;
}

// It goes on with the next head until one has looked at COUNT keys, so that a small keyspace takes one call. But it
// does not join replies to more than COUNT keys, because scripts pass a page to unpack(), which has a limit.
std::string scan_page(const PlannedCommand& command, const std::vector<std::string_view>& args) {
  constexpr uint64_t kEnd = uint64_t{kWalkEnd} << engine::kPositionBits;
  const std::optional<uint64_t> given = cursor_of(command.args[1]);
  if (!given) return "-ERR invalid cursor\r\n";
  FoundKeys found(command);
  engine::ScanPass pass(command.inputs.table.era());
  uint64_t cursor = pass.resume(std::min(*given, kEnd - 1));
  KeyspaceWalk walk(command, args, KeyspaceWalk::Extent::may_stop);
  const auto count = static_cast<int64_t>(engine::scan_count(args));
  int64_t named = 0;
  for (bool goes_on = true; goes_on && cursor < kEnd;) {
    const uint64_t offset = cursor < engine::kLockCursorsBegin ? 0 : engine::kLockCursorsBegin;
    auto at = static_cast<uint32_t>(cursor >> engine::kPositionBits);
    std::string reply = walk.next(at, cursor % (uint64_t{1} << engine::kPositionBits));
    std::string_view rest = reply;
    const std::optional<std::string_view> next =
        protocol::take_number('*', rest) == 2 ? protocol::take_bulk(rest) : std::nullopt;
    if (!next) {
      walk.stop();
      return reply;
    }
    const int64_t more = protocol::take_number('*', rest).value_or(0);
    if (named > 0 && more > 0 && named + more > count) break;
    named += more;
    cursor = walk.without_empty_slots(offset + cursor_of(*next).value_or(kEnd));
    found.add(rest);
    if (offset == 0) cursor = pass.advance(cursor, command.inputs.table.era());
    goes_on = cursor >> engine::kPositionBits >= at;
  }
  walk.stop();
  found.claim();
  std::string reply = "*2\r\n";
  protocol::ReplyWriter(reply, command.resp).cursor(cursor < kEnd ? pass.for_client(cursor) : 0);
  return reply + found.take_array();
}

// The least COUNT of a script's SCAN after so many calls of the same iteration [scan-pages-grow].
uint64_t grown_scan_count(uint64_t calls) {
  constexpr uint64_t kExactCalls = 32;
  constexpr uint64_t kAddedKeysPerCall = 32;
  constexpr uint64_t kGrownKeysMax = 1000;
  return calls < kExactCalls ? 0 : std::min((calls - kExactCalls) * kAddedKeysPerCall, kGrownKeysMax);
}

// Long names end the growth. A grown page that fails, as it can with such names, is read again with the given COUNT.
std::string walk_scan(const PlannedCommand& command) {
  constexpr size_t kGrowingPageBytesMax = size_t{256} << 10;
  const std::vector<std::string_view> args(command.args.begin(), command.args.end());
  if (command.scan_calls == nullptr) return scan_page(command, args);
  uint64_t& calls = *command.scan_calls;
  if (cursor_of(args[1]) == 0) calls = 0;
  const uint64_t count = grown_scan_count(calls++);
  if (count <= engine::scan_count(args)) return scan_page(command, args);

  const std::string count_text = concat(count);
  std::vector<std::string_view> grown = args;
  grown.insert(grown.end(), {"COUNT", count_text});
  std::string reply = scan_page(command, grown);
  if (reply.starts_with('-') || reply.size() > kGrowingPageBytesMax) calls = 0;
  if (reply.starts_with('-')) return scan_page(command, args);
  return reply;
}

std::string keyspace_lines(const PlannedCommand& command) {
  std::vector<engine::DatabaseFigures> sums(engine::kDatabaseCount);
  KeyspaceWalk walk(command, {"INFO"}, KeyspaceWalk::Extent::whole);
  for (uint32_t at = 0; at < kWalkEnd;) {
    const auto figures = decode_reply<std::vector<engine::DatabaseFigures>>(command.attempt, walk.next(at));
    for (size_t db = 0; db < std::min(sums.size(), figures.size()); ++db) {
      sums[db].keys += figures[db].keys;
      sums[db].expires += figures[db].expires;
      sums[db].subexpiry += figures[db].subexpiry;
      const double share =
          static_cast<double>(figures[db].expires) / static_cast<double>(std::max<uint64_t>(sums[db].expires, 1));
      sums[db].mean_ttl += static_cast<Millis>(static_cast<double>(figures[db].mean_ttl - sums[db].mean_ttl) * share);
    }
  }
  std::string lines;
  for (size_t db = 0; db < sums.size(); ++db) {
    if (sums[db].keys == 0) continue;
    append_text(lines, "db", db, ":keys=", sums[db].keys, ",expires=", sums[db].expires, ",avg_ttl=", sums[db].mean_ttl,
                ",subexpiry=", sums[db].subexpiry, "\r\n");
  }
  return lines;
}

// This node's text, with the keys of the whole cluster. Its client is a router's, and knows of no cluster.
std::string walk_info(const PlannedCommand& command) {
  const std::string own = command.inputs.sessions.run(0, command.args, protocol::RespVersion::resp2);
  std::string_view bulk = own;
  std::string text;
  bool in_keyspace = false;
  for (std::string_view rest = protocol::take_bulk(bulk).value_or(""); !rest.empty();) {
    std::string_view line = rest.substr(0, std::min(rest.find('\n'), rest.size() - 1) + 1);
    rest.remove_prefix(line.size());
    if (in_keyspace && line.starts_with("db")) continue;
    if (line.starts_with("redis_mode:")) line = "redis_mode:standalone\r\n";
    if (line.starts_with("cluster_enabled:")) line = "cluster_enabled:0\r\n";
    text.append(line);
    in_keyspace = line.starts_with("# Keyspace");
    if (in_keyspace) text.append(keyspace_lines(command));
  }
  std::string reply;
  protocol::ReplyWriter(reply, command.resp).verbatim(text);
  return reply;
}

// The first slot tells whether the arguments are right. Locks stay.
std::string change_all_slots(const PlannedCommand& command) {
  command.attempt.note_all_slots();
  protocol::Step step = command.step(Kind::run, 0);
  step.last = command.attempt.known().spared;
  std::string reply = command.attempt.call(step).reply;
  if (command.attempt.is_in_only_slot()) return reply;
  for (step.slot = 1; step.slot < kSlotCount && !reply.starts_with('-'); ++step.slot) command.attempt.post(step);
  return reply;
}

}  // namespace

DatabaseSet spared_databases(const protocol::QueuedCommand& command) {
  if (command.spec->id == CommandId::flushdb) return kEveryDatabase ^ only_database(command.db);
  if (command.spec->id != CommandId::swapdb) return 0;
  DatabaseSet swapped = 0;
  for (const std::string_view number : {command.args[1], command.args[2]}) {
    const uint64_t db = parse_uint(number).value_or(engine::kDatabaseCount);
    swapped |= db < engine::kDatabaseCount ? only_database(static_cast<uint8_t>(db)) : kEveryDatabase;
  }
  return kEveryDatabase ^ swapped;
}

std::string run_on_keyspace(const PlannedCommand& command) {
  if (command.attempt.is_in_only_slot() && command.spec.id != CommandId::info && !protocol::may_write(command.spec)) {
    command.attempt.note_all_slots();
    command.attempt.post(command.step(Kind::lock_all, protocol::kHomeSlot, {}));
  }
  switch (command.spec.id) {
    case CommandId::keys:
      return walk_keys(command);
    case CommandId::scan:
      return walk_scan(command);
    case CommandId::dbsize:
      return walk_dbsize(command);
    case CommandId::randomkey:
      return walk_randomkey(command);
    case CommandId::info:
      return walk_info(command);
    default:
      return change_all_slots(command);
  }
}

}  // namespace chainring::node
