#include "node/limits/copy_window.h"

#include <catch2/catch.hpp>

namespace chainring::node {

TEST_CASE("CopyWindow: what is on its way is limited, until pings tell that it was taken") {
  CopyWindow window;
  CHECK(window.room() == CopyWindow::kLeast);
  CHECK(window.sent(CopyWindow::kLeast / 2, 0));
  CHECK_FALSE(window.sent(CopyWindow::kLeast / 2, 0));  // one ping at a time
  CHECK(window.room() == 0);
  CHECK(window.answered(1000));  // another one for the second half
  CHECK(window.room() > 0);
  CHECK_FALSE(window.answered(2000));
  CHECK_FALSE(window.answered(2000));
}

TEST_CASE("CopyWindow: it grows with a learner that keeps up, and shrinks when copies have to wait") {
  CopyWindow window;
  Micros now = 0;
  const auto fill = [&](Micros takes) {
    REQUIRE(window.sent(window.room(), now));
    now += takes;
    CHECK_FALSE(window.answered(now));
  };
  for (int i = 0; i < 10; ++i) fill(20'000);  // a distant learner is no slow one
  CHECK(window.room() == CopyWindow::kMost);
  for (const Micros takes : {45'000, 15'000, 220'000, 50'000}) fill(takes);  // jitter, and a lost packet
  CHECK(window.room() == CopyWindow::kMost);
  for (int i = 0; i < 10; ++i) fill(70'000);
  CHECK(window.room() == CopyWindow::kLeast);
  fill(70'000);  // so it takes that long by itself, too
  CHECK(window.room() > CopyWindow::kLeast);
}

}  // namespace chainring::node
