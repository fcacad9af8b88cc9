#include "session/settings/setting_overrides.h"

#include <catch2/catch.hpp>

#include "base/settings/log_choice.h"
#include "tests/support/listed_log.h"

namespace chainring::session {

TEST_CASE("SettingOverrides.apply: the cluster's choice of the log counts where nobody has set appendonly",
          "[log-by-default]") {
  const protocol::SharedSetting chosen{std::string(kLogOfBootstrap), "yes"};
  Settings settings(kNodeRole);
  SettingOverrides overrides;
  ListedLog log;
  const auto logs_with = [&](const std::vector<protocol::SharedSetting>& shared) {
    overrides.apply(shared, settings, log);
    return settings.flag(Setting::appendonly);
  };
  SECTION("CONFIG SET comes first, until it is taken back") {
    CHECK_FALSE(logs_with({}));
    CHECK(logs_with({chosen}));
    CHECK(overrides.cluster_wide().empty());                         // so no backup has it
    CHECK_FALSE(overrides.own(settings).flag(Setting::appendonly));  // and CONFIG REWRITE does not write it
    CHECK_FALSE(logs_with({{"appendonly", "no"}, chosen}));
    CHECK(logs_with({chosen}));
  }
  SECTION("so does the value of the process") {
    REQUIRE(settings.set(Setting::appendonly, "no").ok());
    CHECK_FALSE(logs_with({chosen}));
    CHECK(logs_with({{"appendonly", "yes"}, chosen}));
    CHECK_FALSE(logs_with({chosen}));
  }
  SECTION("appendfsync always stays") {
    REQUIRE(settings.set(Setting::appendfsync, "always").ok());
    CHECK(logs_with({chosen}));
    CHECK(settings.text(Setting::appendfsync) == "always");
    CHECK(log.warnings.empty());
  }
}

}  // namespace chainring::session
