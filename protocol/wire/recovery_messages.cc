#include "protocol/wire/recovery_messages.h"

#include <algorithm>
#include <functional>
#include <set>
#include <string_view>

namespace chainring::protocol {
namespace {

using KeptTexts = std::vector<std::string>;

// The result is minimal if the texts that both lists have are in the same order.
ScriptsChange::OfList list_change(const KeptTexts& before, const KeptTexts& after) {
  const auto first_different = std::ranges::mismatch(before, after).in2;
  auto old_index = static_cast<uint32_t>(first_different - after.begin());
  uint32_t new_index = old_index;
  size_t old_end = before.size(), new_end = after.size();
  for (; old_end > old_index && new_end > new_index && before[old_end - 1] == after[new_end - 1]; --old_end) --new_end;
  const std::set<std::string_view> staying(first_different, after.begin() + static_cast<ptrdiff_t>(new_end));

  ScriptsChange::OfList change;
  while (old_index < old_end || new_index < new_end) {
    const bool has_both = old_index < old_end && new_index < new_end;
    if (has_both && before[old_index] == after[new_index]) {
      ++old_index;
      ++new_index;
    } else if (has_both ? !staying.contains(before[old_index]) : old_index < old_end) {
      change.removed.push_back(old_index++);
    } else {
      change.added.push_back({new_index, after[new_index]});
      ++new_index;
    }
  }
  return change;
}

bool fits_list(const ScriptsChange::OfList& change, const KeptTexts& texts) {
  const auto ascend_below = [](const auto& items, auto index_of, size_t end) {
    return std::ranges::adjacent_find(items, std::greater_equal(), index_of) == items.end() &&
           (items.empty() || std::invoke(index_of, items.back()) < end);
  };
  const size_t new_size = texts.size() - change.removed.size() + change.added.size();
  return ascend_below(change.removed, std::identity(), texts.size()) &&
         ascend_below(change.added, &ScriptsChange::Added::index, new_size);
}

void change_list(const ScriptsChange::OfList& change, KeptTexts& texts) {
  KeptTexts changed;
  auto removed = change.removed.begin();
  auto added = change.added.begin();
  for (size_t index = 0; index < texts.size() || added != change.added.end();) {
    if (added != change.added.end() && added->index == changed.size()) {
      changed.push_back(added++->text);
    } else if (removed != change.removed.end() && *removed == index) {
      ++removed;
      ++index;
    } else {
      changed.push_back(std::move(texts[index++]));
    }
  }
  texts = std::move(changed);
}

}  // namespace

ScriptsChange ScriptsChange::between(const KeptScripts& before, const KeptScripts& after) {
  return {before.version, after.version, list_change(before.libraries, after.libraries),
          list_change(before.scripts, after.scripts), list_change(before.omitted, after.omitted)};
}

bool ScriptsChange::apply_to(KeptScripts& copy) const {
  if (copy.version != from || !fits_list(libraries, copy.libraries) || !fits_list(scripts, copy.scripts) ||
      !fits_list(omitted, copy.omitted)) {
    return false;
  }
  change_list(libraries, copy.libraries);
  change_list(scripts, copy.scripts);
  change_list(omitted, copy.omitted);
  copy.version = to;
  return true;
}

}  // namespace chainring::protocol
