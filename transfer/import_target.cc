#include "transfer/import_target.h"

#include <sstream>

#include "base/quantity.h"
#include "base/settings/typed_list.h"
#include "base/text.h"
#include "console/command_error.h"
#include "console/print.h"
#include "console/progress_display.h"
#include "io/real_clock.h"
#include "transfer/config_changes.h"
#include "transfer/router_client.h"

namespace chainring::transfer {
namespace {

constexpr char kImportClientName[] = "chainring-import";
constexpr Micros kPingEvery = 500 * kMicrosPerMilli;

// Two imports would mix their pieces. That includes one that was killed while its router still has requests of it.
Status be_the_only_import(client::RedisClient& router) {
  const Result<std::vector<std::string>> others = namesakes(router, kImportClientName);
  if (!others || others->empty()) return others.status();
  return {ErrorCode::already_exists,
          concat("another import is connected; wait until it finishes, or send CLIENT KILL ID ", others->front())};
}

}  // namespace

Result<std::vector<std::string>> namesakes(client::RedisClient& router, const std::string& name) {
  if (const auto named = router.command({"CLIENT", "SETNAME", name}); !named) return named.status();
  const Result<client::RedisReply> own = router.command({"CLIENT", "ID"});
  if (!own) return own.status();
  const Result<client::RedisReply> clients = router.command({"CLIENT", "LIST"});
  if (!clients) return clients.status();
  std::vector<std::string> ids;
  std::istringstream lines(clients->text);
  for (std::string line; std::getline(lines, line);) {
    if (!line.starts_with("id=") || !line.contains(concat(" name=", name, ' '))) continue;
    const std::string id = line.substr(3, line.find(' ') - 3);
    if (id != concat(own->integer)) ids.push_back(id);
  }
  return ids;
}

void import_warns(std::string_view text) { console::print_error("import", concat("warning: ", text)); }

void warn_of_evicted(uint64_t keys) {
  if (keys == 0) return;
  import_warns(
      concat(quantity_text(keys, "key was", "keys were"), " evicted during the import; raise maxmemory, or add nodes"));
}

Status with_nothing_written(const Status& failure) {
  return {failure.code(), concat(failure.message(), "\nnothing was written")};
}

Result<ImportTarget> ImportTarget::connect(const client::ClusterOptions& options) {
  Result<client::RedisClient> router = connect_to_router(options);
  if (!router) return router.status();
  if (Status alone = be_the_only_import(*router); !alone.ok()) return alone;
  return over(std::move(router));
}

Result<ImportTarget> ImportTarget::over(Result<client::RedisClient> router) {
  if (!router) return router.status();
  ImportTarget target(*std::move(router));
  if (Status read = target.read_rules(); !read.ok()) return read;
  target.router_.set_timeout(kRouterSilenceMax);  // commands for the whole cluster wait for a failover
  return target;
}

Status ImportTarget::read_rules() {
  const Result<client::RedisReply> prefixes = router_.command({"CONFIG", "GET", "lock-prefixes"});
  if (!prefixes) return prefixes.status();
  if (prefixes->elements.size() != 2) return {ErrorCode::corrupt, "the router does not report its lock-prefixes"};
  rules_ = {};
  for (const std::string_view prefix : split_exactly(prefixes->elements[1].text, ',')) {  // [stored-lists-stay]
    if (!prefix.empty()) rules_.lock_prefixes.emplace_back(prefix);
  }
  for (const std::string kind : {"RULES", "LOCKS"}) {
    const Result<client::RedisReply> listed = router_.command({"RING", kind, "LIST"});
    // A cluster of a release without lock patterns does not know the subcommand.
    if (!listed && listed.status().is(ErrorKind::unknown_subcommand)) continue;
    if (!listed) return listed.status();
    for (const client::RedisReply& rule : listed->elements) {
      (kind == "LOCKS" ? rules_.lock_patterns : rules_.placement_rules).push_back(rule.text);
    }
  }
  const Result<LockNames> names = lock_names_of(rules_);
  if (names) locks_ = *names;
  return names.status();
}

Result<Millis> ImportTarget::time() {
  const Result<client::RedisReply> told = router_.command({"TIME"});
  if (!told) return told.status();
  if (told->elements.size() != 2) return Status(ErrorCode::corrupt, "the router does not report its time");
  return parse_int(told->elements[0].text).value_or(0) * kMillisPerSecond +
         parse_int(told->elements[1].text).value_or(0) / kMicrosPerMilli;
}

Result<uint64_t> ImportTarget::key_count() {
  // INFO leaves out locks, as FLUSHALL does, but also the slots that are not served. DBSIZE fails for these.
  if (Status served = run({"DBSIZE"}); !served.ok()) return served;
  return info_sum(router_, "keyspace", ":keys=");
}

Result<uint64_t> ImportTarget::key_count(const KeySelection& selection, std::string_view except, uint64_t enough) {
  uint64_t count = 0;
  for (uint64_t db = 0; db < engine::kDatabaseCount && count <= enough; ++db) {
    if (!selection.has_database(db)) continue;
    if (Status selected = run({"SELECT", concat(db)}); !selected.ok()) return selected;
    std::string cursor = "0";
    do {
      const Result<client::RedisReply> page =
          router_.command({"SCAN", cursor, "MATCH", selection.pattern.value_or("*"), "COUNT", "1000"});
      if (!page) return page.status();
      if (page->elements.size() != 2) return Status(ErrorCode::corrupt, "the router's reply to SCAN is invalid");
      cursor = page->elements[0].text;
      for (const client::RedisReply& key : page->elements[1].elements)
        count += locks_.has(key.text) || (db == 0 && key.text == except) ? 0 : 1;
    } while (cursor != "0" && count <= enough);
  }
  if (Status selected = run({"SELECT", "0"}); !selected.ok()) return selected;
  return count;
}

Result<uint64_t> ImportTarget::evicted_keys() { return info_sum(router_, "stats", "\nevicted_keys:"); }

Status ImportTarget::flush() {
  Status status = run({"FLUSHALL"});
  if (status.ok()) status = run({"LOCK", "FLUSH"});
  if (status.ok()) status = run({"FUNCTION", "FLUSH"});
  return status;
}

Status ImportTarget::raise_tokens(uint64_t bound) {
  if (bound == 0) return {};
  Status raised = run({"RING", "TOKENS", "ABOVE", concat(bound)});
  if (!raised.is(ErrorKind::unknown_subcommand)) return raised;
  import_warns(
      "the cluster has an earlier release, so its fencing tokens may be lower than those of the exported cluster");
  return {};
}

void ImportTarget::keep_alive() {
  const Micros now = io::read_mono();
  if (now < ping_at_) return;
  ping_at_ = now + kPingEvery;
  static_cast<void>(run({"PING"}));  // the next command reports a lost connection
}

Result<ImportPlan> ImportTarget::plan(bool skip_unsupported, const MakePlan& make) {
  const Result<Millis> today = time();
  if (!today) return today.status();
  console::ProgressDisplay display(console::ProgressDisplay::Start::delayed);
  ImportChecks checks;
  checks.locks = locks_;
  checks.rules = rules_;
  checks.now = *today;
  checks.skip_unsupported = skip_unsupported;
  checks.on_progress = [&](uint64_t bytes) {
    keep_alive();
    const Micros now = io::read_mono();
    if (display.due(now)) display.show(concat("checking  ", bytes_text(static_cast<int64_t>(bytes))), now);
  };
  checks.on_skipped = [&](std::string_view line) {
    display.end();
    console::print_now(concat(line, '\n'));
  };
  Result<ImportPlan> made = make(checks);
  display.end();
  if (!made) return with_nothing_written(made.status());
  for (const std::string& warning : made->warnings) import_warns(warning);
  for (const std::string& note : made->notes) console::print_now(concat("note: ", note, '\n'));
  for (const std::string& module : made->modules) {
    console::print_now(concat("note: skipped data of the module type '", module, "' that belongs to no key\n"));
  }
  return made;
}

}  // namespace chainring::transfer
