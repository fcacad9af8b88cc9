#include "transfer/replay/local_replay.h"

#include "base/text.h"
#include "engine/database.h"
#include "engine/script/catalogue.h"
#include "engine/script/host.h"
#include "transfer/import_requests.h"
#include "transfer/input/saved_slots.h"
#include "transfer/replay/replay_requests.h"

namespace chainring::transfer {
namespace {

// Lets the scripts of a stream use every key, because all are in one slot here.
class LocalScriptHost final : public engine::ScriptHost {
 public:
  [[nodiscard]] const engine::Catalogue& catalogue() const override { return nothing_loaded_; }
  [[nodiscard]] protocol::UserRef user() const override { return nullptr; }
  [[nodiscard]] Status admit(std::string_view /*key*/, uint8_t /*db*/) override { return {}; }
  [[nodiscard]] bool out_of_memory() const override { return false; }

 private:
  engine::Catalogue nothing_loaded_;
};

// Answers requests as one connection to a cluster would, while expiry is held. All keys are in slot 0.
class LocalServer {
 public:
  explicit LocalServer(Millis now) : now_(now) {}

  // Lifetime of the reply: until the next call. REQUIRES: the request is SELECT or a write, with the right arity.
  std::string_view run(std::span<const std::string_view> words) {
    constexpr size_t kFreedAtOnce = 4096;
    reply_.clear();
    protocol::ReplyWriter reply(reply_, protocol::RespVersion::resp2);
    const protocol::CommandSpec& command = *protocol::find_command(words);
    if (command.id == protocol::CommandId::select) {
      const uint64_t db = parse_uint(words[1]).value_or(engine::kDatabaseCount);
      if (db >= engine::kDatabaseCount) return "-ERR DB index is out of range\r\n";
      db_ = static_cast<uint8_t>(db);
    }
    if (!engine::Database::runs(command.id)) return "+OK\r\n";  // such as FUNCTION LOAD
    constexpr protocol::SlotRange kOnlySlot[] = {{0, 0}};
    engine::ExecContext context;
    context.now = now_;
    context.expiry_stops_at = 0;  // [import-holds-expiry]
    context.random = &random_;
    context.db = db_;
    context.slot = Slot{0};
    context.slots = kOnlySlot;
    context.scripts = &scripts_;
    engine::Ops ops;
    database_.execute(command, words, context, reply, ops);
    while (database_.garbage_bytes() > 0 && database_.free_some(kFreedAtOnce)) continue;
    return reply_;
  }

  Result<std::shared_ptr<TemporaryFile>> save() { return save_slots(database_, std::array{Slot{0}}); }

 private:
  const Millis now_;
  engine::Database database_{{}};
  LocalScriptHost scripts_;
  SeededRandom random_{1};  // the same files must give the same keys in the same order, so that an import can resume
  uint8_t db_ = 0;
  std::string reply_;
};

}  // namespace

Result<InputFile> replay_locally(const ImportPlan& plan, const ImportChecks& checks) {
  constexpr uint64_t kRequestsBetweenReports = 1024;
  LocalServer server(checks.now);
  const LockNames no_locks;
  LockStandIns stand_ins;
  ImportTotals totals;
  Status refusal;
  uint64_t requests = 0, bytes = 0;
  const auto run = [&](auto& sender, std::span<const std::string_view> words) {
    for (const std::string_view word : words) bytes += word.size();
    if (++requests % kRequestsBetweenReports == 0) checks.on_progress(bytes);
    if (refusal.ok()) refusal = sender.on_reply(server.run(words));
  };
  ReplayRequests commands(no_locks, checks.skip_unsupported, stand_ins, totals,
                          [&](std::span<const std::string_view> words) { run(commands, words); });
  for (ImportFile file : plan.files) {
    file.selection = {};
    commands.select(0);  // each file begins there
    ImportRequests records({}, totals, [&](std::span<const std::string_view> words) { run(records, words); });
    const auto take_record = [&](const engine::RdbRecord& record) {
      records.add(record, file);
      return refusal;
    };
    const Status read = read_planned(file, take_record, [&](std::span<const std::string_view> words) {
      const Result<LoggedCommand> command = classify_logged(words, file.scripts());
      const Status added = command ? commands.add(*command, words) : command.status();
      return added.ok() ? refusal : added;
    });
    if (!read.ok()) return read;
  }
  for (const auto& [what, these] : totals.skipped) checks.on_skipped(concat("skipping ", what, ": ", these.text()));
  const Result<std::shared_ptr<TemporaryFile>> saved = server.save();
  if (!saved) return saved.status();
  return InputFile{plan.files.back().input.path, *saved};
}

}  // namespace chainring::transfer
