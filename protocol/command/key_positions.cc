#include <algorithm>

#include "base/text.h"
#include "protocol/command/command.h"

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

bool find_streams(Args args, size_t from, std::vector<size_t>& out) {
  size_t at = from;
  while (at < args.size() && !equals_ignoring_case(args[at], "STREAMS")) ++at;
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

// Of several destinations of SORT the last one counts. The values of other options are skipped, as they may be words.
void find_sort_destination(Args args, size_t from, std::vector<size_t>& out) {
  size_t destination = 0;
  for (size_t i = from; i < args.size(); ++i) {
    if (equals_ignoring_case(args[i], "LIMIT")) {
      i += 2;
    } else if (equals_ignoring_case(args[i], "BY") || equals_ignoring_case(args[i], "GET")) {
      ++i;
    } else if (equals_ignoring_case(args[i], "STORE") && i + 1 < args.size()) {
      destination = ++i;
    }
  }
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
      break;
    case KeySearch::Kind::count:
      return find_counted(args, command.search.from, command.has(kNoMandatoryKeys) ? 0 : 1, 1, out);
    case KeySearch::Kind::pairs:
      return find_counted(args, command.search.from, 1, 2, out);
    case KeySearch::Kind::streams:
      return find_streams(args, command.search.from, out);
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
  for (size_t i = 2; i + 1 < args.size(); ++i) {
    const bool has_pattern = equals_ignoring_case(args[i], "BY") || equals_ignoring_case(args[i], "GET");
    if (has_pattern && args[++i].find('*') != std::string_view::npos) patterns.push_back(args[i]);
  }
  return patterns;
}

}  // namespace chainring::protocol
