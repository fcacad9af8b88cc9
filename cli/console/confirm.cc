#include "cli/console/confirm.h"

#include <iostream>
#include <string>

#include "base/text.h"
#include "cli/console/print.h"

namespace chainring::cli {

bool confirm(std::string_view question) {
  print_now(concat(question, " [y/N] "));
  std::string answer;
  return std::getline(std::cin, answer) && (equals_ignoring_case(answer, "y") || equals_ignoring_case(answer, "yes"));
}

}  // namespace chainring::cli
