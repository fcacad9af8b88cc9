#include "transfer/import_totals.h"

#include "base/quantity.h"
#include "base/text.h"
#include "base/utf8.h"

namespace chainring::transfer {
namespace {

constexpr uint64_t kShownNamesMax = 5;

}  // namespace

std::string quoted_name(std::string_view name) {
  return concat('\'', printable(name.substr(0, kShownNameBytesMax)), '\'');
}

void NamedCount::add(std::string_view name) {
  if (count < kShownNamesMax) append_text(names, count == 0 ? "" : " ", quoted_name(name));
  if (count++ == kShownNamesMax) names += " ...";
}

std::string NamedCount::text() const { return concat(count, " (", names, ')'); }

void ImportTotals::skip(std::string_view what, std::string_view name) { skipped[what].add(name); }

std::string ImportTotals::text(std::string_view took) const {
  std::string lines = concat("imported ", quantity_text(keys, "key"), ", ", quantity_text(locks, "lock"), " and ",
                             quantity_text(libraries, "function library", "function libraries"), " in ", took, '\n');
  if (commands > 0) append_text(lines, "replayed ", quantity_text(commands, "command"), '\n');
  for (const auto& [what, these] : skipped) append_text(lines, "skipped ", what, ": ", these.text(), '\n');
  return lines;
}

}  // namespace chainring::transfer
