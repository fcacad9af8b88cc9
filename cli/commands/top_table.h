// Fits a table of figures and names into the width of a terminal. The name is the last column, so that a long or wide
// one cannot shift the figures. A character of three or four bytes counts as two columns, as those of Chinese, Japanese
// and Korean take. Any other character counts as one.
//
// Thread-safety: pure functions.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace chainring::cli {

// The first row has the headings. While the names have less than half of the width and need more, the columns with the
// headings in `dispensable` are left out, in that order. A name that is still too long gets "..." in its middle.
// REQUIRES: all rows have the same number of cells, at least one, and these are printable.
[[nodiscard]] std::string fitted_table(std::vector<std::vector<std::string>> rows, size_t width,
                                       const std::vector<std::string_view>& dispensable = {});

}  // namespace chainring::cli
