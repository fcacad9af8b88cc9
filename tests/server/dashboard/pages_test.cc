#include "server/dashboard/pages.h"

#include <catch2/catch.hpp>

#include "base/bytes.h"

namespace chainring::server {
namespace {

struct AskingProcess final : PageSource {
  void metrics(Now, MetricsWriter&) const override {}
  Status health(Now) const override { return {}; }
  Status readiness(Now) const override { return {}; }
  void ask_status(StatusKind) override { ++asked; }

  // Empty while it waits.
  std::string get(Micros now) {
    const auto response = pages.get("/status.json", *this, {now, 0});
    pages.ask_leader(*this, now);
    return response ? response->body : "";
  }

  Pages pages{"router", "r1"};
  int asked = 0;
};

TEST_CASE("Pages: browsers share an answer of the leader while it is fresh") {
  AskingProcess process;
  CHECK(process.pages.next_tick() == kNever);
  CHECK(process.get(1).empty());
  process.pages.on_status("\x07{\"of\":\"no known kind\"}", 2);
  CHECK(process.get(2).empty());
  process.pages.on_status(encode(protocol::StatusHead{}) + R"({"leader":"c1"})", 3);
  CHECK(process.get(4) == R"({"process":{"role":"router","name":"r1","trouble":""},"leader":"c1"})"
                          "\n");
  CHECK(process.asked == 1);
  CHECK(process.get(kMicrosPerSecond).empty());
  CHECK(process.asked == 2);

  const Micros late = process.pages.next_tick();
  CHECK(late == kMicrosPerSecond + Pages::kLeaderPatience);
  process.pages.ask_leader(process, late);
  CHECK_THAT(process.get(late), Catch::Contains(R"("leader":"","problems":[{"kind":"no_leader")"));
  CHECK(process.pages.next_tick() == kNever);
}

}  // namespace
}  // namespace chainring::server
