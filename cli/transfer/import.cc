#include "cli/transfer/import.h"

#include <algorithm>
#include <sstream>

#include "base/text.h"
#include "cli/command_error.h"
#include "cli/commands/reshard_text.h"
#include "cli/console/phrases.h"
#include "cli/console/print.h"
#include "cli/console/progress_display.h"
#include "cli/transfer/import_requests.h"
#include "cli/transfer/pipeline.h"
#include "cli/transfer/router_client.h"
#include "io/real_clock.h"
#include "protocol/lock_keys.h"

namespace chainring::cli {
namespace {

constexpr char kImportClientName[] = "chainring-import";
constexpr std::string_view kEvictedLabel = "\nevicted_keys:";
constexpr uint64_t kNoteEveryKeys = 10'000;
constexpr Micros kNoteEvery = 100 * kMicrosPerMilli;

void import_warns(std::string_view text) { print_error("import", concat("warning: ", text)); }

Result<ImportPlan> check_files(const std::vector<std::string>& paths) {
  ProgressDisplay display(ProgressDisplay::Start::delayed);
  return plan_import(paths, [&](uint64_t bytes) {
    const Micros now = io::read_mono();
    if (display.due(now)) display.show(concat("checking  ", bytes_text(static_cast<int64_t>(bytes))), now);
  });
}

// Two imports would mix their pieces. That includes one that was killed while its router still has requests of it.
Status be_the_only_import(RedisClient& router) {
  if (const auto named = router.command({"CLIENT", "SETNAME", kImportClientName}); !named) return named.status();
  const Result<RedisReply> own = router.command({"CLIENT", "ID"});
  if (!own) return own.status();
  const Result<RedisReply> clients = router.command({"CLIENT", "LIST"});
  if (!clients) return clients.status();
  std::istringstream lines(clients->text);
  for (std::string line; std::getline(lines, line);) {
    if (!line.starts_with("id=") || line.find(concat(" name=", kImportClientName, ' ')) == std::string::npos) continue;
    const std::string id = line.substr(3, line.find(' ') - 3);
    if (id == concat(own->integer)) continue;
    return {ErrorCode::already_exists,
            concat("another import is connected; wait until it finishes, or send CLIENT KILL ID ", id)};
  }
  return {};
}

Result<ImportPosition> find_start(RedisClient& router, const ImportPlan& plan, bool replace) {
  // INFO leaves out locks, as FLUSHALL does, but also the slots that are not served. DBSIZE fails for these.
  if (const auto served = router.command({"DBSIZE"}); !served) return served.status();
  const Result<uint64_t> present = info_sum(router, "keyspace", ":keys=");
  if (!present) return present.status();
  const Result<RedisReply> progress = router.command({"GET", std::string(kImportProgressKey)});
  if (!progress) return progress.status();
  const std::optional<ImportPosition> position = parse_import_progress(progress->text, plan.fingerprint);
  if (position && position->keys <= plan.keys && *present > position->lasting) {
    print_now(concat("resuming after ", position->keys, " of ", quantity_text(plan.keys, "key"), '\n'));
    return *position;
  }
  if (position) print_now("starting over: keys of the interrupted import are gone\n");
  if (position || replace || *present == 0) return ImportPosition();
  return Status(ErrorCode::already_exists,
                concat("the cluster has ", quantity_text(*present, "key"),
                       progress->text.empty() ? "" : ", and an import of other files was interrupted",
                       "; empty it with FLUSHALL, or add --replace to overwrite keys of the same names"));
}

// A cluster of a release without lock patterns does not know the subcommand.
Result<protocol::PlacementRules> lock_patterns(RedisClient& router) {
  const Result<RedisReply> listed = router.command({"RING", "LOCKS", "LIST"});
  if (!listed && listed.status().message().starts_with("ERR unknown subcommand")) return protocol::PlacementRules();
  if (!listed) return listed.status();
  std::vector<std::string> rules;
  for (const RedisReply& pattern : listed->elements) rules.push_back(concat(protocol::kLockRuleMark, pattern.text));
  return protocol::PlacementRules::compile(rules);
}

Result<ImportOptions> prepare_import(RedisClient& router, const ImportPlan& plan, bool replace) {
  if (Status alone = be_the_only_import(router); !alone.ok()) return alone;
  const Result<ImportPosition> from = find_start(router, plan, replace);
  if (!from) return from.status();
  const Result<RedisReply> prefixes = router.command({"CONFIG", "GET", "lock-prefixes"});
  if (!prefixes) return prefixes.status();
  const Result<RedisReply> time = router.command({"TIME"});
  if (!time) return time.status();
  if (prefixes->elements.size() != 2 || time->elements.size() != 2) {
    return Status(ErrorCode::corrupt, "the router does not report its lock-prefixes and its time");
  }
  const Millis now = parse_int(time->elements[0].text).value_or(0) * kMillisPerSecond +
                     parse_int(time->elements[1].text).value_or(0) / kMicrosPerMilli;
  Result<protocol::PlacementRules> patterns = lock_patterns(router);
  if (!patterns) return patterns.status();
  return ImportOptions{plan.fingerprint,
                       *from,
                       protocol::parse_lock_prefixes(prefixes->elements[1].text),
                       now,
                       replace,
                       protocol::Placement(*std::move(patterns))};
}

// The writing part of an import.
class ImportRun {
 public:
  ImportRun(RedisClient& router, const ImportPlan& plan, const ImportOptions& options)
      : plan_(plan),
        pipeline_(router, [this](std::string_view reply) { return requests_.on_reply(reply); }),
        requests_(options, [this](std::span<const std::string_view> request) { pipeline_.add(request); }),
        from_(options.from.keys),
        noted_(from_) {}

  Result<ImportRequests::Totals> run() {
    const Status status = write_all();
    if (status.ok()) return requests_.totals();
    return Status(status.code(),
                  concat(status.message(), '\n', requests_.acknowledged().keys, " of ",
                         quantity_text(plan_.keys, "key"), " imported; run the same command again to resume"));
  }

 private:
  Status write_all() {
    requests_.note_progress();
    pipeline_.drain();  // no key without the note, or the next run would find a cluster that is not empty
    for (const ImportFile& file : plan_.files) {
      Status read = read_planned(file, [&](const engine::RdbRecord& record) {
        requests_.add(record, file);
        if (!record.last || requests_.acknowledged().keys != seen_) tell_progress();
        return pipeline_.status();
      });
      if (!read.ok()) return read;
    }
    pipeline_.drain();
    requests_.forget_progress();
    pipeline_.drain();
    return pipeline_.status();
  }

  void tell_progress() {
    const Micros now = io::read_mono();
    seen_ = requests_.acknowledged().keys;
    if (seen_ >= noted_ + kNoteEveryKeys || now >= noted_at_ + kNoteEvery) {
      noted_ = seen_;
      noted_at_ = now;
      requests_.note_progress();
    }
    if (!display_.due(now)) return;
    const auto rate = static_cast<int64_t>(seen_ - from_) * kMicrosPerSecond / std::max<Micros>(now - begun_, 1);
    const std::string bar =
        progress_bar(static_cast<int64_t>(std::min(seen_, plan_.keys)), static_cast<int64_t>(plan_.keys));
    display_.show(concat(bar, "  ", seen_, " of ", quantity_text(plan_.keys, "key"), "  ", rate, "/s"), now);
  }

  const ImportPlan& plan_;
  Pipeline pipeline_;
  ImportRequests requests_;
  ProgressDisplay display_{ProgressDisplay::Start::delayed};
  const uint64_t from_;  // acknowledged keys: at the start, in the last note, at the last look
  uint64_t noted_, seen_ = 0;
  const Micros begun_ = io::read_mono();
  Micros noted_at_ = begun_;
};

void warn_of_evictions(RedisClient& router, uint64_t before) {
  const Result<uint64_t> after = info_sum(router, "stats", kEvictedLabel);
  if (!after) return import_warns(concat("it is unknown whether keys were evicted: ", after.status().message()));
  if (*after > before)
    import_warns(concat(quantity_text(*after - before, "key was", "keys were"),
                        " evicted during the import; raise maxmemory, or add nodes"));
}

Status import_files(const ImportCommand& command) {
  const Micros begun = io::read_mono();
  const Result<ImportPlan> plan = check_files(command.paths);
  if (!plan) return {plan.status().code(), concat(plan.status().message(), "\nnothing was written")};
  for (const std::string& warning : plan->warnings) import_warns(warning);
  Result<RedisClient> router = connect_to_router(command);
  if (!router) return router.status();
  const Result<ImportOptions> options = prepare_import(*router, *plan, command.replace);
  if (!options) return options.status();
  const Result<uint64_t> evicted = info_sum(*router, "stats", kEvictedLabel);
  if (!evicted) return evicted.status();

  const Result<ImportRequests::Totals> totals = ImportRun(*router, *plan, *options).run();
  if (!totals) return totals.status();
  print_now(concat("imported ", quantity_text(totals->keys, "key"), ", ", quantity_text(totals->locks, "lock"), " and ",
                   quantity_text(totals->libraries, "function library", "function libraries"), " in ",
                   duration_text(io::read_mono() - begun), '\n'));
  for (const auto& [what, skipped] : totals->skipped)
    print_now(concat("skipped ", what, ": ", skipped.count, " (", skipped.names, ")\n"));
  warn_of_evictions(*router, *evicted);
  if (plan->missing_slots == 0) return {};
  return {ErrorCode::not_found, concat("the keys of ", quantity_text(plan->missing_slots, "slot"),
                                       " are missing; import again with --replace and the directories of all nodes")};
}

}  // namespace

int run_import(const ImportCommand& command) {
  const Status status = import_files(command);
  return status.ok() ? kDone : fail_command("import", status.message());
}

}  // namespace chainring::cli
