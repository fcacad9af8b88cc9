#include "transfer/replay/replay.h"

#include <algorithm>
#include <array>

#include "base/quantity.h"
#include "base/text.h"
#include "base/utf8.h"
#include "console/progress_display.h"
#include "io/real_clock.h"
#include "transfer/replay/record_writer.h"

namespace chainring::transfer {
namespace {

constexpr Micros kWatchEvery = kMicrosPerSecond;
constexpr uint64_t kStepsBetweenClockReads = 256;
constexpr size_t kLocksPerBatch = 1024;

// Removes the stand-ins of these locks from the selected database, and returns the records of those that existed.
Result<std::vector<engine::RdbRecord>> take_stand_ins(client::RedisClient& router,
                                                      std::span<const std::string_view> locks) {
  constexpr std::array<std::string_view, 3> kCommands = {"DUMP", "PEXPIRETIME", "UNLINK"};
  Requests requests;
  for (const std::string_view lock : locks) {
    for (const std::string_view command : kCommands)
      requests.push_back({std::string(command), LockStandIns::name_for(lock)});
  }
  const Result<std::vector<protocol::ReplyValue>> replies = ask_for_locks(router, requests);
  if (!replies) return replies.status();
  std::vector<engine::RdbRecord> records;
  for (size_t i = 0; i < locks.size(); ++i) {
    const protocol::ReplyValue& dump = (*replies)[kCommands.size() * i];
    if (dump.kind == protocol::ReplyValue::Kind::null) continue;
    engine::RdbRecord& record = records.emplace_back();
    record.key = locks[i];
    const Millis deadline = (*replies)[kCommands.size() * i + 1].integer;
    Status read = read_dumped(dump.text, deadline < 0 ? engine::kNoDeadline : deadline, record);
    if (!read.ok()) return read;
  }
  return records;
}

}  // namespace

Status with_restart_advice(const Status& failure) {
  return {failure.code(), concat(console::without_error_code(failure.message()),
                                 "\nthe cluster has incomplete data; run the import again with --flush")};
}

Replay::Replay(ImportTarget& target, bool skip_unsupported, Evictions evictions)
    : target_(target),
      skip_unsupported_(skip_unsupported),
      evictions_(evictions),
      pipeline_(target.router(), [this](std::string_view reply) { return on_reply(reply); }),
      requests_(target.locks(), skip_unsupported, stand_ins_, totals_,
                [this](std::span<const std::string_view> words) { pipeline_.add(words); }) {}

Status Replay::on_reply(std::string_view reply) {
  Status status = requests_.on_reply(reply);
  if (status.ok() || evictions_ == Evictions::fail) return status;
  if (!client::error_of_reply(reply).is(ErrorKind::no_such_key, ErrorKind::no_such_part)) return status;
  if (missed_key_.ok()) missed_key_ = status;
  return {};
}

Status Replay::check_empty(bool flush) {
  if (target_.locks().has(LockStandIns::name_for("lock"))) {
    return {ErrorCode::invalid_argument,
            "the keys chainring:import:* are locks in this cluster, but the import needs them as ordinary keys"};
  }
  const Result<uint64_t> present = target_.key_count();
  if (!present || *present == 0 || flush) return present.status();
  return {ErrorCode::already_exists,
          concat("the cluster has ", quantity_text(*present, "key"),
                 ", but this import replays commands and needs an empty cluster; add --flush to empty it first")};
}

Status Replay::begin(const ImportPlan& plan, bool flush) {
  Status status = flush ? target_.flush() : Status();
  if (status.ok()) status = target_.run({"RING", "EXPIRY", "HOLD"});
  if (status.ok()) status = target_.raise_tokens(plan.token_bound);
  if (!status.ok()) return status;
  const Result<uint64_t> evicted = target_.evicted_keys();
  if (!evicted) return evicted.status();
  evicted_ = *evicted;
  watch_at_ = io::read_mono() + kWatchEvery;
  for (const ImportFile& file : plan.files) {
    if (Status loaded = load(file); !loaded.ok()) return loaded;
  }
  return {};
}

ImportOptions Replay::import_options() const {
  ImportOptions options;
  options.locks = target_.locks();
  options.replace_functions = true;
  options.skip_unsupported = skip_unsupported_;
  return options;
}

Status Replay::load(const ImportFile& file) {
  requests_.select(0);  // each file begins there
  if (Status settled = settle(); !settled.ok()) return settled;
  ImportOptions options = import_options();
  options.stand_ins = &stand_ins_;
  RecordWriter writer(target_.router(), std::move(options), totals_);
  console::ProgressDisplay display(console::ProgressDisplay::Start::delayed);
  const auto show_progress = [&] {
    if (steps_ % kStepsBetweenClockReads != 0) return;
    const Micros now = io::read_mono();
    if (!display.due(now)) return;
    display.show(
        concat("importing  ", quantity_text(totals_.keys, "key"), "  ", quantity_text(totals_.commands, "command")),
        now);
  };
  const auto take_record = [&](const engine::RdbRecord& record) {
    show_progress();
    Status status = writer.add(record, file);
    if (!status.ok() || !is_time_to_watch()) return status;
    status = writer.drain();
    return status.ok() ? watch() : status;
  };
  return read_planned(file, take_record, [&](std::span<const std::string_view> words) {
    show_progress();
    return add(words, file.scripts());
  });
}

Status Replay::add(std::span<const std::string_view> words, Scripts scripts) {
  const Result<LoggedCommand> command = classify_logged(words, scripts);
  return command ? add(*command, words) : command.status();
}

Status Replay::add(const LoggedCommand& command, std::span<const std::string_view> words) {
  if (Status added = requests_.add(command, words); !added.ok()) return added;
  return is_time_to_watch() ? settle() : Status();
}

Status Replay::settle() {
  if (!pipeline_.drain().ok() || io::read_mono() < watch_at_) return pipeline_.status();
  return watch();
}

bool Replay::is_time_to_watch() {
  return !pipeline_.status().ok() || (++steps_ % kStepsBetweenClockReads == 0 && io::read_mono() >= watch_at_);
}

Status Replay::watch() {
  Status status = target_.run({"RING", "EXPIRY", "CHECK"});
  if (status.ok()) status = check_evictions();
  watch_at_ = io::read_mono() + kWatchEvery;
  return status;
}

// The counter is a sum over the running nodes, so it falls when a node dies.
Status Replay::check_evictions() {
  const Result<uint64_t> evicted = target_.evicted_keys();
  if (!evicted) return evicted.status();
  evicted_since_begin_ += *evicted - std::min(*evicted, std::exchange(evicted_, *evicted));
  if (evicted_since_begin_ == 0) return missed_key_;
  if (evictions_ == Evictions::allowed) return {};
  return {ErrorCode::resource_exhausted, "keys were evicted during the import; raise maxmemory, or add nodes"};
}

Status Replay::finish() {
  requests_.select(0);
  Status status = settle();
  if (status.ok()) status = write_locks();
  if (status.ok()) status = check_evictions();
  if (status.ok()) status = target_.run({"RING", "EXPIRY", "RESUME"});
  return status;
}

Status Replay::write_locks() {
  ImportOptions options = import_options();
  const Result<Millis> now = target_.time();
  if (!now) return now.status();
  options.now = *now;
  std::array<std::vector<std::string_view>, engine::kDatabaseCount> by_database;
  for (const auto& [name, databases] : stand_ins_.locks()) {
    for (size_t db = 0; db < by_database.size(); ++db) {
      if (databases[db]) by_database[db].emplace_back(name);
    }
  }
  for (size_t db = 0; db < by_database.size(); ++db) {
    for (std::span<const std::string_view> rest = by_database[db]; !rest.empty();) {
      const std::span<const std::string_view> batch = rest.first(std::min(rest.size(), kLocksPerBatch));
      if (Status written = write_locks_of(db, batch, options); !written.ok()) return written;
      rest = rest.subspan(batch.size());
    }
  }
  return {};
}

Status Replay::write_locks_of(uint64_t db, std::span<const std::string_view> names, ImportOptions options) {
  if (Status selected = target_.run({"SELECT", concat(db)}); !selected.ok()) return selected;
  Result<std::vector<engine::RdbRecord>> records = take_stand_ins(target_.router(), names);
  if (!records) return records.status();
  if (Status selected = target_.run({"SELECT", "0"}); !selected.ok()) return selected;
  RecordWriter writer(target_.router(), std::move(options), totals_);
  for (engine::RdbRecord& record : *records) {
    record.db = db;
    if (!skip_unsupported_ && !target_.locks().fits(record)) return target_.locks().too_large(record.key);
    if (Status added = writer.add(record, {}); !added.ok()) return added;
  }
  return writer.add(engine::RdbRecord(), {});
}

ImportTotals Replay::totals() {
  // The import is complete, so a failure here only leaves the figures of the snapshot.
  if (const Result<uint64_t> keys = target_.key_count()) totals_.keys = *keys;
  if (const Result<client::RedisReply> libraries = target_.router().command({"FUNCTION", "LIST"})) {
    totals_.libraries = libraries->elements.size();
  }
  return totals_;
}

}  // namespace chainring::transfer
