#include <algorithm>

#include "base/text.h"
#include "protocol/command/command.h"
#include "protocol/command/lock_call.h"

namespace chainring::protocol {
namespace {

using Args = std::span<const std::string_view>;

// The keys behind the number at `at`, which is `least` or more. Each takes `step` arguments.
bool find_counted(Args args, size_t at, int64_t least, size_t step, std::vector<size_t>& out) {
  const std::optional<int64_t> count = at < args.size() ? parse_int(args[at]) : std::nullopt;
  if (!count || *count < least || static_cast<uint64_t>(*count) > (args.size() - at - 1) / step) return false;
  for (size_t i = 0; i < static_cast<size_t>(*count); ++i) out.push_back(at + 1 + i * step);
  return true;
}

// GROUP may stand anywhere among the options, and a group or consumer may be called STREAMS. The values of the other
// options are numbers.
bool find_streams(Args args, std::vector<size_t>& out) {
  size_t at = 1;
  while (at < args.size() && !equals_ignoring_case(args[at], "STREAMS")) {
    at += equals_ignoring_case(args[at], "GROUP") ? 3 : 1;
  }
  if (at >= args.size()) return false;
  const size_t rest = args.size() - at - 1;  // keys, and as many ids
  for (size_t i = 1; i <= rest / 2; ++i) out.push_back(at + i);
  return rest > 0 && rest % 2 == 0;
}

void find_stores(Args args, size_t from, std::vector<size_t>& out) {
  for (size_t i = from; i + 1 < args.size(); ++i) {
    if (equals_ignoring_case(args[i], "STORE") || equals_ignoring_case(args[i], "STOREDIST")) out.push_back(++i);
  }
}

// Calls `visit` with the position of each BY, GET and STORE of SORT that has a value. It skips the values, because a
// key or pattern may look like an option.
template <class Visit>
void for_each_sort_option(Args args, size_t from, const Visit& visit) {
  for (size_t i = from; i + 1 < args.size(); ++i) {
    const auto is = [&](std::string_view option) { return equals_ignoring_case(args[i], option); };
    if (is("LIMIT")) {
      i += 2;
    } else if (is("BY") || is("GET") || is("STORE")) {
      visit(i++);
    }
  }
}

// Of several destinations of SORT the last one counts.
void find_sort_destination(Args args, size_t from, std::vector<size_t>& out) {
  size_t destination = 0;
  for_each_sort_option(args, from, [&](size_t option) {
    if (equals_ignoring_case(args[option], "STORE")) destination = option + 1;
  });
  if (destination != 0) out.push_back(destination);
}

}  // namespace

bool key_positions(const CommandSpec& command, Args args, std::vector<size_t>& out) {
  out.clear();
  if (command.first_key != 0) {
    const auto count = static_cast<int64_t>(args.size());
    const int64_t last = std::min(command.last_key >= 0 ? command.last_key : count + command.last_key, count - 1);
    for (int64_t i = command.first_key; i <= last; i += command.step) out.push_back(static_cast<size_t>(i));
  }
  switch (command.search.kind) {
    case KeySearch::Kind::none:
      if (command.has(kLockCommand)) find_further_locks(command, args, out);
      break;
    case KeySearch::Kind::count:
      return find_counted(args, command.search.from, command.has(kNoMandatoryKeys) ? 0 : 1, 1, out);
    case KeySearch::Kind::pairs:
      return find_counted(args, command.search.from, 1, 2, out);
    case KeySearch::Kind::streams:
      return find_streams(args, out);
    case KeySearch::Kind::store:
      find_stores(args, command.search.from, out);
      break;
    case KeySearch::Kind::sort:
      if (command.id == CommandId::sort) find_sort_destination(args, command.search.from, out);
      break;
  }
  return true;
}

bool may_compare_digest(const CommandSpec& command, Args args) {
  if (command.id != CommandId::set && command.id != CommandId::delex) return false;
  for (size_t i = command.id == CommandId::set ? 3 : 2; i + 1 < args.size(); ++i) {
    if (equals_ignoring_case(args[i], "IFDEQ") || equals_ignoring_case(args[i], "IFDNE")) return true;
  }
  return false;
}

std::vector<std::string_view> key_patterns(const CommandSpec& command, Args args) {
  std::vector<std::string_view> patterns;
  if (command.search.kind != KeySearch::Kind::sort) return patterns;
  for_each_sort_option(args, command.search.from, [&](size_t option) {
    const std::string_view value = args[option + 1];
    const bool is_pattern = !equals_ignoring_case(args[option], "STORE") && value.find('*') != std::string_view::npos;
    if (is_pattern) patterns.push_back(value);
  });
  return patterns;
}

}  // namespace chainring::protocol
