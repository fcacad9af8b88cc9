#include "cli/commands/top_table.h"

#include <algorithm>

#include "base/text_table.h"

namespace chainring::cli {
namespace {

constexpr size_t kShownNameBytesMin = 12, kShownNameBytesMax = 128;

// Names often differ only at their ends, so both ends stay.
std::string cut_in_middle(std::string_view name, size_t width) {
  constexpr std::string_view kMark = "...";
  if (name.size() <= width) return std::string(name);
  const auto is_within_character = [&](size_t at) { return (static_cast<uint8_t>(name[at]) & 0xc0) == 0x80; };
  size_t head = (width - kMark.size()) / 3;
  size_t tail = name.size() - (width - kMark.size() - head);
  while (head > 0 && is_within_character(head)) --head;
  while (tail < name.size() && is_within_character(tail)) ++tail;
  return concat(name.substr(0, head), kMark, name.substr(tail));
}

}  // namespace

std::string fitted_table(std::vector<std::vector<std::string>> rows, size_t width,
                         const std::vector<std::string_view>& dispensable) {
  const std::vector<std::string>& headings = rows.front();
  const auto width_of = [&](size_t column) {
    size_t widest = 0;
    for (const auto& row : rows) widest = std::max(widest, row[column].size());
    return widest;
  };
  const auto room_for_names = [&] {
    size_t room = width;
    for (size_t column = 0; column + 1 < headings.size(); ++column) room -= std::min(room, width_of(column) + 2);
    return room;
  };
  for (const std::string_view heading : dispensable) {
    if (room_for_names() >= std::min(width_of(headings.size() - 1), width / 2)) break;
    const auto column = std::ranges::find(headings, heading) - headings.begin();
    if (column == std::ssize(headings)) continue;
    for (auto& row : rows) row.erase(row.begin() + column);
  }
  const size_t room = std::clamp(room_for_names(), kShownNameBytesMin, kShownNameBytesMax);
  for (auto& row : rows) row.back() = cut_in_middle(row.back(), room);
  TextTable table(headings);
  for (size_t i = 1; i < rows.size(); ++i) table.add(std::move(rows[i]));
  return table.text();
}

}  // namespace chainring::cli
