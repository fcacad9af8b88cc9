#include "cli/commands/top_table.h"

#include <algorithm>

#include "base/text_table.h"

namespace chainring::cli {
namespace {

constexpr size_t kNameWidthMin = 12, kNameWidthMax = 128;

// The first byte of a character stands for its whole width. All wide characters have three or four bytes in UTF-8.
size_t width_of_byte(char byte) {
  const auto code = static_cast<uint8_t>(byte);
  if ((code & 0xc0) == 0x80) return 0;
  return code >= 0xe0 ? 2 : 1;
}

size_t width_of_text(std::string_view text) {
  size_t width = 0;
  for (const char byte : text) width += width_of_byte(byte);
  return width;
}

// The number of bytes of the longest beginning that fits.
size_t fitting_bytes(std::string_view text, size_t width) {
  size_t bytes = 0;
  for (; bytes < text.size() && width_of_byte(text[bytes]) <= width; ++bytes) width -= width_of_byte(text[bytes]);
  return bytes;
}

// Names often differ only at their ends, so both ends stay.
std::string cut_in_middle(std::string_view name, size_t width) {
  constexpr std::string_view kMark = "...";
  const size_t whole = width_of_text(name);
  if (whole <= width) return std::string(name);
  const std::string_view head = name.substr(0, fitting_bytes(name, (width - kMark.size()) / 3));
  const size_t room = width - kMark.size() - width_of_text(head);
  std::string_view tail = name.substr(fitting_bytes(name, whole - room));
  if (width_of_text(tail) > room) tail.remove_prefix(fitting_bytes(tail, 2));  // a wide character lay on the edge
  return concat(head, kMark, tail);
}

}  // namespace

std::string fitted_table(std::vector<std::vector<std::string>> rows, size_t width,
                         const std::vector<std::string_view>& dispensable) {
  const std::vector<std::string>& headings = rows.front();
  const auto width_of = [&](size_t column) {
    size_t widest = 0;
    for (const auto& row : rows) widest = std::max(widest, width_of_text(row[column]));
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
  const size_t room = std::clamp(room_for_names(), kNameWidthMin, kNameWidthMax);
  for (auto& row : rows) row.back() = cut_in_middle(row.back(), room);
  TextTable table(headings);
  for (size_t i = 1; i < rows.size(); ++i) table.add(std::move(rows[i]));
  return table.text();
}

}  // namespace chainring::cli
