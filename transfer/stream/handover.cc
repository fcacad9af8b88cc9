#include "transfer/stream/handover.h"

#include <map>

#include "base/text.h"
#include "client/coordinator_survey.h"
#include "engine/generic/cursor.h"
#include "io/real_clock.h"
#include "transfer/config_changes.h"
#include "transfer/replay/record_writer.h"
#include "transfer/restore_config.h"

namespace chainring::transfer {
namespace {

constexpr Micros kSettlingMax = 30 * kMicrosPerSecond;
constexpr Millis kAskIfSettledEvery = 50;
constexpr char kLocksPerPage[] = "1024";

// Reads the locks of all databases together, because each round trip to another site lengthens the pause.
class LockCopy {
 public:
  LockCopy(ImportTarget& from, ImportTarget& to) : from_(from), to_(to) {
    for (uint64_t db = 0; db < engine::kDatabaseCount; ++db) cursors_[db] = concat(engine::kLockCursorsBegin);
  }

  Result<uint64_t> run() {
    while (!cursors_.empty()) {
      Result<std::vector<engine::RdbRecord>> locks = list_next();
      if (!locks) return locks.status();
      if (Status copied = locks->empty() ? Status() : copy(*locks); !copied.ok()) return copied;
    }
    return totals_.locks;
  }

 private:
  Result<std::vector<engine::RdbRecord>> list_next() {
    Requests requests;
    for (const auto& [db, cursor] : cursors_) {
      requests.push_back({"SELECT", concat(db)});
      requests.push_back({"SCAN", cursor, "COUNT", kLocksPerPage});
    }
    requests.push_back({"SELECT", "0"});
    const auto replies = ask_for_locks(from_.router(), requests);
    if (!replies) return replies.status();
    std::vector<engine::RdbRecord> locks;
    size_t at = 0;
    for (const auto& [db, cursor] : std::exchange(cursors_, {})) {
      const std::vector<protocol::ReplyValue>& page = (*replies)[2 * at++ + 1].items;
      if (page.size() != 2) return Status(ErrorCode::corrupt, "the router's reply to SCAN is invalid");
      if (page[0].text != "0") cursors_[db] = page[0].text;
      for (const protocol::ReplyValue& name : page[1].items) {
        if (name.text == follower_lock_) continue;
        locks.emplace_back().db = db;
        locks.back().key = name.text;
      }
    }
    return locks;
  }

  Status copy(std::vector<engine::RdbRecord>& locks) {
    Requests requests;
    for (const engine::RdbRecord& lock : locks)
      requests.insert(requests.end(), {{"SELECT", concat(lock.db)}, {"DUMP", lock.key}, {"PTTL", lock.key}});
    requests.push_back({"SELECT", "0"});
    const auto replies = ask_for_locks(from_.router(), requests);
    if (!replies) return replies.status();
    const Result<Millis> now = to_.time();
    if (!now) return now.status();
    ImportOptions options;
    options.locks = to_.locks();
    RecordWriter writer(to_.router(), std::move(options), totals_);
    for (size_t i = 0; i < locks.size(); ++i) {
      const protocol::ReplyValue& dump = (*replies)[3 * i + 1];
      const Millis ttl = (*replies)[3 * i + 2].integer;
      if (dump.kind == protocol::ReplyValue::Kind::null || ttl < -1) continue;  // it has expired
      Status status = read_dumped(dump.text, ttl < 0 ? engine::kNoDeadline : *now + ttl, locks[i]);
      if (status.ok()) status = writer.add(locks[i], {});
      if (!status.ok()) return status;
    }
    return writer.add(engine::RdbRecord(), {});
  }

  ImportTarget& from_;
  ImportTarget& to_;
  const std::string follower_lock_ = follower_lock_name(from_);
  std::map<uint64_t, std::string> cursors_;  // of the databases that have further locks
  ImportTotals totals_;
};

}  // namespace

Result<std::string> setting_at(client::RedisClient& router, const std::string& name) {
  const Result<client::RedisReply> told = router.command({"CONFIG", "GET", name});
  if (!told) return told.status();
  if (told->elements.size() == 2) return told->elements[1].text;
  return Status(ErrorCode::invalid_argument, concat("the cluster has no setting ", name, "; upgrade it first"));
}

Status set_standby_of(client::RedisClient& router, const std::string& value) {
  return router.command({"CONFIG", "SET", "standby-of", value}).status();
}

Result<CutPlace> stream_place(client::RedisClient& router) {
  const Result<client::RedisReply> info = router.command({"INFO", "replication"});
  if (!info) return info.status();
  const std::string id = client::info_field(info->text, "stream_id");
  if (id.empty()) return Status(ErrorCode::unavailable, "the router does not report the id of its stream");
  return CutPlace{id, parse_uint(client::info_field(info->text, "stream_cut")).value_or(0)};
}

Result<uint64_t> stop_writes(client::RedisClient& router) {
  if (Status set = set_standby_of(router, kNobody); !set.ok()) return set;
  for (const Micros until = io::read_mono() + kSettlingMax;;) {
    const Result<client::RedisReply> cut = router.command({"REPLCONF", "settled", "1"});
    if (cut) return static_cast<uint64_t>(cut->integer);
    if (cut.status().code() != ErrorCode::unavailable || io::read_mono() >= until) return cut.status();
    std::string_view nothing;
    std::string unasked;
    if (const Result<bool> waited = router.exchange(nothing, unasked, kAskIfSettledEvery); !waited)
      return waited.status();
  }
}

Status add_lock_patterns(ImportTarget& from, ImportTarget& to) {
  if (Status read = from.read_rules(); !read.ok()) return read;
  engine::BackupConfig wanted = from.rules();
  wanted.placement_rules = to.rules().placement_rules;
  ImportPlan plan;
  merge_config(plan.config.emplace(), wanted);
  return restore_config(to, plan, true);
}

Result<uint64_t> copy_locks(ImportTarget& from, ImportTarget& to) {
  const Result<client::RedisReply> bound = from.router().command({"RING", "TOKENS"});
  if (!bound) return bound.status();
  if (Status raised = to.raise_tokens(static_cast<uint64_t>(bound->integer)); !raised.ok()) return raised;
  return LockCopy(from, to).run();
}

std::string follower_lock_name(const ImportTarget& cluster) {
  const std::vector<std::string>& prefixes = cluster.rules().lock_prefixes;
  return prefixes.empty() ? "" : concat(prefixes.front(), kStandbyNoteKey);
}

}  // namespace chainring::transfer
