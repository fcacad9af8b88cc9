#include "server/parent/parent_link.h"

#include "tests/support/fixtures.h"

namespace chainring::server {

TEST_CASE("ParentLink.receive: the parent's order decides between concurrent settings", "[workers-agree]") {
  auto ends = WorkerChannel::open();
  REQUIRE(ends.ok());
  WorkerChannel& parent = ends->first;
  ParentLink link(std::move(ends->second), {});
  Settings settings(kRouterRole);
  const auto config_set = [&](std::string_view name, std::string_view value) {
    REQUIRE(settings.set(find_setting(name)->id, value).ok());
    link.on_config_set(settings, std::vector{name, value});
  };
  const auto sent = [&] { return parent.receive<MessageToParent>().value_or(MessageToParent()).settings; };
  const auto applied = [&](const MessageToWorker& message) {
    SettingList list;
    REQUIRE(parent.send(message));
    CHECK(link.receive([&](auto pairs) { list.assign(pairs.begin(), pairs.end()); }));
    return list;
  };

  config_set("loglevel", "debug");  // the coordinators distribute this one
  config_set("timeout", "1");
  config_set("timeout", "2");
  CHECK(sent() == SettingList{"timeout", "1"});
  CHECK(sent().empty());
  CHECK(applied({true, {}}).empty());
  CHECK(sent() == SettingList{"timeout", "2"});
  CHECK(applied({false, {"maxclients", "5", "timeout", "3"}}) == SettingList{"maxclients", "5"});
  CHECK(applied({true, {"timeout", "4"}}) == SettingList{"timeout", "4"});

  parent = WorkerChannel();
  CHECK_FALSE(link.receive([](auto) { FAIL("nothing was sent"); }));
}

}  // namespace chainring::server
