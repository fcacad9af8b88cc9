#include "transfer/input/followed_folder.h"

#include <algorithm>
#include <filesystem>

#include "base/text.h"
#include "io/directory.h"
#include "transfer/input/command_reader.h"

namespace chainring::transfer {
namespace {

constexpr std::string_view kPeriodPrefix = "chainring-";

}  // namespace

std::string base_name(Millis began) { return concat(kPeriodPrefix, began / kMillisPerSecond, ".base.rdb"); }

std::string changes_name(Millis began) { return concat(kPeriodPrefix, began / kMillisPerSecond, ".incr.aof"); }

std::optional<Millis> period_of(std::string_view name) {
  if (!name.starts_with(kPeriodPrefix)) return std::nullopt;
  const std::optional<Millis> began = parse_seconds(name.substr(0, name.find('.')).substr(kPeriodPrefix.size()));
  return began && (name == base_name(*began) || name == changes_name(*began)) ? began : std::nullopt;
}

std::vector<Millis> periods_in(std::span<const std::string> names) {
  std::vector<Millis> periods;
  for (const std::string& name : names) {
    if (const std::optional<Millis> began = period_of(name); began && name == base_name(*began))
      periods.push_back(*began);
  }
  std::ranges::sort(periods);
  return periods;
}

std::vector<std::string> files_of_period(const std::string& path, std::optional<Millis> until) {
  const Result<io::DirectoryListing> listing = io::list_directory(path);
  const std::vector<Millis> periods = listing ? periods_in(listing->files) : std::vector<Millis>();
  if (periods.empty()) return {};
  const auto later = std::ranges::lower_bound(periods, until.value_or(INT64_MAX));
  const Millis began = later == periods.begin() ? *later : *std::prev(later);
  const std::filesystem::path folder = path;
  return {(folder / base_name(began)).string(), (folder / changes_name(began)).string()};
}

}  // namespace chainring::transfer
