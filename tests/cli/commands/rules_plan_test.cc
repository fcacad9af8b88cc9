// tests/cluster/moving_keys_test.py runs the command itself.
#include "cli/commands/rules_plan.h"

#include <catch2/catch.hpp>

namespace chainring::cli {

TEST_CASE("next_rules_step: keys move only with consent, and only if they fit", "[move-needs-consent]") {
  const auto steps = [](const RulesPlan& plan) {
    return std::vector{next_rules_step(plan, MoveConsent::absent), next_rules_step(plan, MoveConsent::can_be_asked),
                       next_rules_step(plan, MoveConsent::given)};
  };
  RulesPlan plan;
  CHECK(steps(plan) == std::vector{RulesStep::change_only, RulesStep::change_only, RulesStep::move});
  plan.keys = 1;
  CHECK(steps(plan) == std::vector{RulesStep::change_only, RulesStep::ask, RulesStep::move});
  plan.misfit = "the keys do not fit";
  CHECK(steps(plan) == std::vector{RulesStep::change_only, RulesStep::refuse, RulesStep::refuse});
}

TEST_CASE("rules_plan_text: shows the sizes, and warns of cluster clients") {
  CHECK(rules_plan_text(read_rules_plan({})).empty());
  RulesPlan plan{1000, 41'200'000, 77, 43'500'000, 512, 0, 0, ""};
  CHECK(rules_plan_text(plan) ==
        "1000 keys with 41.2 MB would move.\n"
        "The largest slot would then hold 43.5 MB (slot 77).\n"
        "Requests for a key wait while it moves. The largest key has 512 B.\n");
  plan.evicted_bytes = 2000;
  CHECK_THAT(rules_plan_text(plan), Catch::Contains("a node would evict about 2"));
  plan.direct_clients = 2;
  CHECK_THAT(rules_plan_text(plan), Catch::Contains("2 clients are connected directly to nodes"));
}

TEST_CASE("rules_progress_line: counts the keys, and then says what is left") {
  CHECK(rules_progress_line({true, 400, 100, 9, ""}) ==
        "[#####...............] 25 %  100 of 400 keys, 9 slots to confirm");
  CHECK_THAT(rules_progress_line({true, 0, 3, 1, ""}), Catch::StartsWith("1 slot to confirm; with appendonly"));
}

}  // namespace chainring::cli
