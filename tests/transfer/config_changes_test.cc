#include "transfer/config_changes.h"

#include "base/text.h"
#include "engine/rdb/rdb_file.h"
#include "io/whole_file.h"
#include "tests/support/fixtures.h"
#include "transfer/import_plan.h"

namespace chainring::transfer {
namespace {

using RuleTexts = std::vector<std::string>;

TEST_CASE("restored_rules: the backup's order counts unless the cluster has keys", "[import-restores-config]") {
  const engine::BackupConfig cluster{.placement_rules = {"bull:(*):**", "bq:(*):**", "(own)**"}};
  const engine::BackupConfig backup{.placement_rules = {"bq:(*):**", "(bull)**"}};
  const auto changes = [&](bool has_keys) {
    std::string text;
    const RuleTexts wanted = restored_rules(cluster, backup, has_keys).placement_rules;
    for (const auto& [adds, rule] : rule_changes(cluster.placement_rules, wanted))
      append_text(text, adds ? " +" : " -", rule);
    return text;
  };
  CHECK(changes(false) == " -bull:(*):** +(bull)** -(own)** +(own)**");
  CHECK(changes(true) == " +(bull)**");
}

TEST_CASE("restored_rules: every lock of the backup stays a lock", "[import-restores-config]") {
  const engine::BackupConfig wanted =
      restored_rules({.lock_prefixes = {"lock:"}, .lock_patterns = {"own:*"}},
                     {.lock_prefixes = {"lock:a", "m(*)"}, .lock_patterns = {"job:**"}}, true);
  CHECK(wanted.lock_patterns.size() == 3);
  const Result<LockNames> locks = lock_names_of(wanted);
  REQUIRE(locks.ok());
  for (const char* name : {"lock:a1", "own:1", "job:1", "m(*):1", "a{m(*)1}"}) CHECK(locks->has(name));
  CHECK_FALSE(locks->has("m(1)"));
}

TEST_CASE("why_not_applied: a backup makes no cluster less safe", "[import-restores-config]") {
  for (const char* name : {"protected-mode", "appendonly", "save-on-stop", "maxmemory"})
    CHECK_FALSE(why_not_applied(*find_setting(name), "no", false).empty());
  CHECK(why_not_applied(*find_setting("appendonly"), "yes", false).empty());
  CHECK_FALSE(why_not_applied(*find_setting("maxmemory-policy"), "allkeys-lru", true).empty());
  for (const SettingSpec& spec : setting_table()) CHECK_FALSE((spec.shared && spec.type == SettingType::secret));
}

TEST_CASE("plan_import: the lock patterns of a backup count for the keys of all files", "[import-restores-config]") {
  TempDirectory directory;
  const auto save = [&](const char* name, const engine::BackupConfig& config, size_t lock_bytes) {
    engine::RdbFileWriter file;
    file.records(config.records());
    engine::RdbValue value;
    value.text.resize(lock_bytes);
    REQUIRE(file.key(0, "job:1", engine::kNoDeadline, engine::write_payload(value)).ok());
    file.finish();
    std::string path = concat(directory.path(), '/', name);
    REQUIRE(io::write_file(path, file.take()).ok());
    return path;
  };
  const std::string backup = save("backup", {.is_point_in_time = true, .lock_patterns = {"job:**"}}, 1);
  const std::string large = save("large", {}, 100'000);
  const std::string invalid = save("invalid", {.is_point_in_time = true, .placement_rules = {"(("}}, 1);
  ImportChecks checks;
  CHECK(contains(plan_import({backup, large}, checks).status().message(), "too large for a lock"));
  CHECK(contains(plan_import({large, backup}, checks).status().message(), "too large for a lock"));
  CHECK(contains(plan_import({invalid}, checks).status().message(), "--keep-config"));
  checks.keeps_config = true;
  CHECK(plan_import({large, backup, invalid}, checks).ok());
}

TEST_CASE("restored_rules: the cluster keeps its choice of sharding", "[import-restores-config]") {
  const engine::BackupConfig sharded{.placement_rules = {"(a)**"}}, unsharded{.placement_rules = {"**", "(a)**"}};
  for (const bool has_keys : {false, true})
    CHECK(
        rule_changes(unsharded.placement_rules, restored_rules(unsharded, sharded, has_keys).placement_rules).empty());
  engine::BackupConfig written, read;
  written.add_map_rules(unsharded.placement_rules);
  merge_config(read, unsharded);
  CHECK(written.placement_rules == sharded.placement_rules);
  CHECK(read.placement_rules == sharded.placement_rules);
}

}  // namespace
}  // namespace chainring::transfer
