// Histories as lines of text, so that the histories of clients in other processes and languages can be judged. Words
// are separated by one space. An absent word is "-", so no client may use "-" as a value.
//
//   op CLIENT PLACE KIND KEY ARGUMENT COMPARE CALLED RETURNED OUTCOME RESULT [TTL-LEAST TTL-MOST]
//   order KEY FIRST SECOND RETURNED
//   grant KEY OWNER TOKEN CALLED RETURNED TTL GIVEN-BACK
//   complaint WORDS...
//
// Fields are those of Operation, OrderedRead and Grant; times are microseconds of one clock; KIND and OUTCOME are
// spelled as in the enums; KEY of an order is the counter that clients increment first. A complaint is a reply that no
// client should ever see.
//
// Thread-safety: none.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "tests/sim/history/history.h"

namespace chainring::sim {

struct Histories {
  std::map<std::string, std::vector<Operation>, std::less<>> by_key;
  // By the key that clients increment first.
  std::map<std::string, std::vector<OrderedRead>, std::less<>> ordered_reads;
  std::vector<Grant> grants;
  std::vector<std::string> complaints;
};

// Adds one line, given without its line end. Any other line is an error, whose text has the line.
[[nodiscard]] Status add_line(std::string_view line, Histories& histories);

}  // namespace chainring::sim
