// Lists: searching, and changes anywhere in them.
#include <algorithm>
#include <cstdlib>
#include <optional>
#include <utility>
#include <vector>

#include "base/text.h"
#include "engine/arguments.h"
#include "engine/dispatch.h"
#include "engine/list/ends.h"

namespace chainring::engine {

void register_list_change_commands(Dispatch& dispatch);

namespace {

using protocol::CommandId;

// Also of the least number, whose negation is none.
constexpr uint64_t magnitude(int64_t value) {
  return value < 0 ? 0 - static_cast<uint64_t>(value) : static_cast<uint64_t>(value);
}
using Direction = ListReader::Direction;

constexpr uint64_t kComparedAtOnce = 1024;  // elements between two calls of Call::pace()

void lset(Call& call) {
  const Key key = call.key(1);
  const auto [entry, ok] = find_list(call, key);
  if (!ok) return;
  if (entry == nullptr) return call.reply.error(protocol::errors::kNoSuchKey);
  int64_t index = 0;
  if (!call.integer(2, index)) return;
  const auto size = static_cast<int64_t>(entry->elements());
  if (index < 0) index += size;
  if (index < 0 || index >= size) return call.reply.error(protocol::errors::kOutOfRange);
  ByteWriter{call.scratch}.varint(static_cast<uint64_t>(index));
  call.append(call.scratch, call.args[3]);
  call.change(key, kListAssign, call.scratch);
  call.reply.ok();
}

void linsert(Call& call) {
  const bool behind = call.option(2, "after");
  if (!behind && !call.option(2, "before")) return call.reply.error(protocol::errors::kSyntax);
  const Key key = call.key(1);
  const auto [entry, ok] = find_list(call, key);
  if (!ok) return;
  if (entry == nullptr) return call.reply.integer(0);
  const ListMatch pivot(call.args[3]);
  uint64_t index = 0;
  ListReader reader(entry->value(), 0);
  for (; !reader.at_end() && !pivot.is(reader.get()); reader.next()) {
    if (++index % kComparedAtOnce == 0) call.pace(kComparedAtOnce);
  }
  if (reader.at_end()) return call.reply.integer(-1);
  const auto size = static_cast<int64_t>(entry->elements());
  ByteWriter{call.scratch}.varint(behind ? index + 1 : index);
  call.append_with_length(call.scratch, call.args[4]);
  call.change(key, kListInsert, call.scratch);
  call.reply.integer(size + 1);
}

// The elements that LREM removes, as ranges.
struct Removal {
  std::vector<IndexRange> ranges;  // in the order in which they were found
  uint64_t elements = 0;

  void add(uint64_t index, Direction direction) {
    ++elements;
    if (!ranges.empty()) {
      auto& [first, count] = ranges.back();
      if (direction == Direction::to_end && index == first + count) {
        ++count;
        return;
      }
      if (direction == Direction::to_front && index + 1 == first) {
        --first;
        ++count;
        return;
      }
    }
    ranges.push_back({index, 1});
  }
};

void lrem(Call& call) {
  int64_t wanted = 0;
  if (!call.integer(2, wanted)) return;
  const Key key = call.key(1);
  const auto [entry, ok] = find_list(call, key);
  if (!ok) return;
  if (entry == nullptr) return call.reply.integer(0);
  const Direction direction = wanted < 0 ? Direction::to_front : Direction::to_end;
  const uint64_t removed_max = wanted == 0 ? UINT64_MAX : magnitude(wanted);
  const uint64_t size = entry->elements();
  const ListMatch match(call.args[3]);
  Removal found;
  ListReader reader(entry->value(), direction == Direction::to_end ? 0 : size - 1, direction);
  for (uint64_t seen = 0; seen < size && found.elements < removed_max; ++seen, reader.next()) {
    if (seen % kComparedAtOnce == kComparedAtOnce - 1) call.pace(kComparedAtOnce);
    if (match.is(reader.get())) found.add(direction == Direction::to_end ? seen : size - 1 - seen, direction);
  }
  const auto removed = static_cast<int64_t>(found.elements);
  if (removed == 0) return call.reply.integer(0);
  call.expect_change(found.ranges.size(), 0);
  call.reply.integer(removed);
  if (found.elements == size) return call.remove(key);
  if (direction == Direction::to_front) std::reverse(found.ranges.begin(), found.ranges.end());
  remove_ranges(call, key, found.ranges);
}

void ltrim(Call& call) {
  int64_t first = 0;
  int64_t last = 0;
  if (!call.integer(2, first) || !call.integer(3, last)) return;
  const Key key = call.key(1);
  const auto [entry, ok] = find_list(call, key);
  if (!ok) return;
  call.reply.ok();
  if (entry == nullptr) return;
  const auto size = static_cast<int64_t>(entry->elements());
  if (first < 0) first = std::max<int64_t>(first + size, 0);
  last = std::min(last < 0 ? last + size : last, size - 1);
  if (first > last) return call.remove(key);
  const IndexRange ends[] = {{0, static_cast<uint64_t>(first)},
                             {static_cast<uint64_t>(last + 1), static_cast<uint64_t>(size - 1 - last)}};
  remove_ranges(call, key, ends);
}

struct PositionOptions {
  int64_t rank = 1;
  std::optional<uint64_t> count;  // 0 for all
  uint64_t compared_max = 0;      // 0 for all
};

bool parse_position_options(Call& call, PositionOptions& options) {
  for (size_t i = 3; i < call.args.size(); i += 2) {
    const bool has_value = i + 1 < call.args.size();
    if (has_value && call.option(i, "rank")) {
      if (!call.integer(i + 1, options.rank)) return false;
      if (options.rank == 0) {
        return refuse(
            call,
            "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to "
            "start from the end of the list");
      }
      if (options.rank == INT64_MIN) {
        return refuse(call,
                      "ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807");
      }
    } else if (has_value && call.option(i, "count")) {
      uint64_t count = 0;
      if (!parse_at_least(call, i + 1, 0, "ERR COUNT can't be negative", count)) return false;
      options.count = count;
    } else if (has_value && call.option(i, "maxlen")) {
      if (!parse_at_least(call, i + 1, 0, "ERR MAXLEN can't be negative", options.compared_max)) return false;
    } else {
      return refuse(call, protocol::errors::kSyntax);
    }
  }
  return true;
}

void lpos(Call& call) {
  PositionOptions options;
  if (!parse_position_options(call, options)) return;
  const Entry* entry = call.find_to_read(call.key(1));
  if (!call.is_type_or_absent(entry, ValueType::list)) return;
  if (entry == nullptr) return options.count ? call.reply.array(0) : call.reply.null();
  const bool forwards = options.rank > 0;
  const uint64_t size = entry->elements();
  const uint64_t compared_max = options.compared_max == 0 ? size : std::min(options.compared_max, size);
  const uint64_t found_max = !options.count ? 1 : *options.count == 0 ? UINT64_MAX : *options.count;
  uint64_t to_skip = magnitude(options.rank) - 1;

  const ListMatch match(call.args[2]);
  std::vector<uint64_t> found;
  ListReader reader(entry->value(), forwards ? 0 : size - 1, forwards ? Direction::to_end : Direction::to_front);
  for (uint64_t seen = 0; seen < compared_max && found.size() < found_max; ++seen, reader.next()) {
    if (seen % kComparedAtOnce == kComparedAtOnce - 1) call.pace(kComparedAtOnce);
    if (!match.is(reader.get())) continue;
    if (to_skip > 0) {
      --to_skip;
    } else {
      found.push_back(forwards ? seen : size - 1 - seen);
    }
  }
  if (options.count) call.reply.array(found.size());
  if (!options.count && found.empty()) return call.reply.null();
  for (const uint64_t index : found) call.reply.integer(static_cast<int64_t>(index));
}

}  // namespace

void register_list_change_commands(Dispatch& dispatch) {
  dispatch.add(CommandId::linsert, linsert);
  dispatch.add(CommandId::lpos, lpos);
  dispatch.add(CommandId::lrem, lrem);
  dispatch.add(CommandId::lset, lset);
  dispatch.add(CommandId::ltrim, ltrim);
}

}  // namespace chainring::engine
