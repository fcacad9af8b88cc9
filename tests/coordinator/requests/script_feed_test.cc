// The copies of the functions and scripts that the leader sends to nodes (docs/design/coordinators.md).
#include "coordinator/requests/script_feed.h"

#include "base/text.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

struct FedNode {
  FedNode() {
    for (int i = 0; i < 20; ++i) change(ScriptsVerb::load_script, concat(i, std::string(1000, ' ')));
    CHECK(update(copy) > 20'000);
  }
  void change(ScriptsVerb verb, std::string contents) {
    ScriptsEntry entry;
    entry.verb = verb;
    entry.replace = true;
    entry.contents = std::move(contents);
    REQUIRE_FALSE(space.apply(entry).starts_with('-'));
  }
  // Returns the bytes that were sent.
  size_t update(protocol::KeptScripts& kept) {
    size_t bytes = 0;
    const auto receive = [&](protocol::FrameType type, std::string_view payload) {
      bytes += payload.size();
      if (type == protocol::FrameType::kept_scripts) {
        kept = decode<protocol::KeptScripts>(payload).value();
      } else {
        CHECK(decode<protocol::ScriptsChange>(payload).value().apply_to(kept));
      }
    };
    now += kMicrosPerSecond;
    CHECK(feed.update(space, kept.version, now, receive) == space.version());
    CHECK((encode(kept) == encode(space.kept())));
    return bytes;
  }

  ScriptSpace space;
  ScriptFeed feed;
  protocol::KeptScripts copy;
  Micros now = 0;
};

TEST_CASE_METHOD(FedNode, "ScriptFeed: a node gets only what has changed", "[scripts-by-change]") {
  protocol::KeptScripts late = copy;
  const std::pair<ScriptsVerb, std::string> changes[] = {
      {ScriptsVerb::load_script, "return 1"},
      {ScriptsVerb::load_library, encode(engine::FunctionLibrary{"lib", "first", {}})},
      {ScriptsVerb::load_library, encode(engine::FunctionLibrary{"lib", "second", {}})},
      {ScriptsVerb::delete_library, "lib"}};
  for (const auto& [verb, contents] : changes) {
    change(verb, contents);
    CHECK(update(copy) < 100);
  }
  CHECK(update(late) < 400);
  feed = ScriptFeed();  // another coordinator leads
  CHECK(update(copy) == 0);
  for (int i = 0; i < 5; ++i) change(ScriptsVerb::load_script, concat(i));
  CHECK(update(copy) < 100);
  change(ScriptsVerb::flush_scripts, {});
  CHECK(update(copy) < 200);
}

TEST_CASE_METHOD(FedNode, "ScriptFeed: a node gets all if it is far behind", "[scripts-by-change]") {
  protocol::KeptScripts late = copy;
  for (int i = 0; i < 300; ++i) {
    change(ScriptsVerb::load_script, concat(i));
    CHECK(update(copy) < 100);
  }
  CHECK(update(late) == encode(copy).size());
}

TEST_CASE("ScriptsChange.apply_to: a change that does not fit changes nothing", "[scripts-by-change]") {
  const protocol::KeptScripts before{.version = {1, 0, 3}, .scripts = {"a", "b", "c"}};
  const protocol::KeptScripts after{.version = {2, 0, 3}, .scripts = {"c", "d", "a"}};
  auto change = protocol::ScriptsChange::between(before, after);
  const int fault = GENERATE(0, 1, 2, 3, 4);
  if (fault == 1) change.from = after.version;
  if (fault == 2) change.scripts.removed = {3};
  if (fault == 3) change.scripts.removed = {1, 1};
  if (fault == 4) change.scripts.added.push_back({9, "e"});
  protocol::KeptScripts copy = before;
  CHECK(change.apply_to(copy) == (fault == 0));
  CHECK(encode(copy) == encode(fault == 0 ? after : before));
}

}  // namespace
}  // namespace chainring::coordinator
