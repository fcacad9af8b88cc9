
#include <catch2/catch.hpp>
#include <vector>
#include "base/quantity.h"
#include "base/text.h"

namespace chainring::console {

TEST_CASE("quantity_text: only one thing is singular") {
  CHECK(quantity_text(0, "key") == "0 keys");
  CHECK(quantity_text(1, "key") == "1 key");
  CHECK(quantity_text(1, "copy", "copies") == "1 copy");
  CHECK(quantity_text(2, "copy", "copies") == "2 copies");
}

TEST_CASE("join_with: separators stand only between the parts") {
  CHECK(join_with(", ", std::vector<std::string>{}).empty());
  CHECK(join_with(", ", std::vector<std::string>{"n1", "n2"}) == "n1, n2");
}

}  // namespace chainring::console
