#include "base/settings/log_choice.h"

#include <catch2/catch.hpp>
#include <map>

namespace chainring {

TEST_CASE("chooses_log: yes, unless all keys may be evicted or the operator says no", "[log-by-default]") {
  using enum Setting;
  const auto chooses = [](std::string_view wish, const std::map<Setting, std::string_view>& given = {}) {
    Settings settings(kCoordinatorRole);
    REQUIRE(settings.set(initial_appendonly, wish).ok());
    for (const auto& [id, value] : given) REQUIRE(settings.set(id, value).ok());
    return chooses_log(settings);
  };
  CHECK_FALSE(chooses_log(Settings(kCoordinatorRole)));
  CHECK(chooses("auto"));
  CHECK(chooses("auto", {{maxmemory_policy, "volatile-lru"}}));
  CHECK_FALSE(chooses("auto", {{maxmemory_policy, "allkeys-lfu"}}));
  CHECK(chooses("auto", {{maxmemory_policy, "allkeys-lfu"}, {evict_only, "db=1"}}));
  CHECK(chooses("auto", {{maxmemory_policy, "allkeys-lfu"}, {appendonly, "yes"}}));
  CHECK(chooses("yes", {{maxmemory_policy, "allkeys-lfu"}}));
  CHECK_FALSE(chooses("auto", {{appendonly, "no"}}));
  CHECK_FALSE(chooses("yes", {{appendonly, "no"}}));
  CHECK_FALSE(chooses("auto", {{save_on_stop, "no"}}));
}

}  // namespace chainring
