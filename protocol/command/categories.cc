#include "protocol/command/categories.h"

#include <algorithm>
#include <vector>

#include "base/text.h"
#include "protocol/command/words.h"

namespace chainring::protocol {
namespace {

// The order in which Redis lists its categories. The category of a new group follows them without an entry here.
constexpr std::string_view kRedisCategories[] = {
    "keyspace", "read",   "write",       "set",       "sortedset",  "list",        "hash",
    "string",   "bitmap", "hyperloglog", "geo",       "stream",     "pubsub",      "admin",
    "fast",     "slow",   "blocking",    "dangerous", "connection", "transaction", "scripting"};

}  // namespace

std::span<const std::string_view> categories() {
  static const std::vector<std::string_view> all = [] {
    std::vector<std::string_view> names(std::begin(kRedisCategories), std::end(kRedisCategories));
    for (const GroupSpec& group : kGroups) {
      if (!group.category.empty() && std::ranges::count(names, group.category) == 0) names.push_back(group.category);
    }
    return names;
  }();
  return all;
}

bool has_category(const CommandSpec& command, std::string_view category) {
  if (category == "write") return command.has(kWrite) && !has_category(command, "admin");
  if (category == "read") return command.has(kReadonly) && !runs_script(command) && !has_category(command, "admin");
  if (category == "fast") return command.has(kFast);
  if (category == "slow") return !command.has(kFast);
  if (category == "blocking") return command.has(kBlocking);
  if (category == "pubsub") return command.has(kPubSub);
  if ((category == "admin" || category == "dangerous") && command.has(kAdmin)) return true;
  if (!category.empty() && category == group_spec(command.group).category) return !command.has(kContainer);
  const std::vector<std::string_view> named = split_words(command.categories, ' ');
  return std::find(named.begin(), named.end(), category) != named.end();
}

// The table is sorted, so the names that begin with "container|" stand together.
std::span<const CommandSpec> subcommands(const CommandSpec& container) {
  if (!container.has(kContainer)) return {};
  const std::span<const CommandSpec> table = command_table();
  const std::string prefix = concat(container.name, '|');
  const auto first = std::ranges::lower_bound(table, std::string_view(prefix), {}, &CommandSpec::name);
  return {first,
          std::find_if(first, table.end(), [&](const CommandSpec& row) { return !row.name.starts_with(prefix); })};
}

}  // namespace chainring::protocol
