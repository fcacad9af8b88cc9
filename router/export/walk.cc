#include "router/export/walk.h"

#include "base/text.h"
#include "engine/generic/cursor.h"
#include "engine/ops.h"
#include "engine/rdb/value_writer.h"
#include "engine/table/hash_table.h"
#include "protocol/resp.h"
#include "protocol/split_replies.h"
#include "protocol/wire/questions.h"

namespace chainring::router {
namespace {

using protocol::take_bulk;
using protocol::take_number;

constexpr size_t kTakenBytesMax = size_t{256} << 10;
// As a script, so that value and deadline are of the same owner.
constexpr std::string_view kReadLock = "return {redis.call('pexpiretime', KEYS[1]), redis.call('dump', KEYS[1])}";

}  // namespace

std::string ExportRead::request() const {
  switch (kind) {
    case ExportRead::Kind::functions:
      return protocol::request_bytes({"FUNCTION", "DUMP"});
    case ExportRead::Kind::scripts:
      return protocol::encode_question(protocol::Question::all_scripts);
    case ExportRead::Kind::tokens:
      return protocol::request_bytes({"RING", "TOKENS"});
    case ExportRead::Kind::settle:
      return protocol::encode_question(protocol::Question::visit, place);
    case ExportRead::Kind::count_locks:
      return protocol::request_bytes({"DBSIZE"});
    case ExportRead::Kind::list_locks:
      return protocol::request_bytes({"SCAN", text, "COUNT", "256"});
    case ExportRead::Kind::lock:
      break;
  }
  return protocol::request_bytes({"EVAL_RO", kReadLock, "1", text});
}

void ExportWalk::set_origin(const engine::BackupOrigin& origin) {
  if (std::exchange(lacks_origin_, false)) engine::write_origin(file_, origin);
}

void ExportWalk::add_config(const engine::BackupConfig& part) {
  const std::string bytes = part.records();
  if (!options_.functions_only && !bytes.empty()) records_.emplace_back(bytes);
}

// Each kind of read ends before the next begins: no lock is read while a transaction may still change it.
void ExportWalk::plan_round(size_t reads_max) {
  if (due_.empty() || due_.front().kind == ExportRead::Kind::settle) {
    for (; next_unsettled_ < kSlotCount && due_.size() < reads_max; ++next_unsettled_)
      due_.push_back({ExportRead::Kind::settle, next_unsettled_});
  }
  if (!due_.empty() || next_db_ == engine::kDatabaseCount || options_.is_followed) return;
  listed_locks_.clear();
  due_.push_back({ExportRead::Kind::count_locks, kLockPlace, next_db_++});
}

std::vector<ExportRead> ExportWalk::next_round(size_t reads_max) {
  if (!options_.functions_only) plan_round(reads_max);
  std::vector<ExportRead> round;
  for (; !due_.empty() && round.size() < reads_max; due_.pop_front()) round.push_back(std::move(due_.front()));
  return round;
}

bool ExportWalk::take(const ExportRead& read, std::string_view reply) {
  switch (read.kind) {
    case ExportRead::Kind::functions:
      return take_functions(reply);
    case ExportRead::Kind::scripts:
      return take_scripts(reply);
    case ExportRead::Kind::tokens:
      return take_token_bound(reply);
    case ExportRead::Kind::settle:
      return reply == "+OK\r\n";
    case ExportRead::Kind::count_locks: {
      const std::optional<int64_t> count = take_number(':', reply);
      if (count > 0)
        due_.push_back({ExportRead::Kind::list_locks, kLockPlace, read.db, concat(engine::kLockCursorsBegin)});
      return count.has_value();
    }
    case ExportRead::Kind::list_locks:
      return take_lock_names(read, reply);
    case ExportRead::Kind::lock:
      break;
  }
  return take_lock(read, reply);
}

bool ExportWalk::take_functions(std::string_view reply) {
  const std::optional<std::string_view> payload = take_bulk(reply);
  if (!payload || !engine::verify_payload(*payload)) return false;
  records_.emplace_back(engine::without_footer(*payload));  // files have libraries in the same form
  begun_ = true;
  if (!options_.functions_only) due_.push_back({ExportRead::Kind::scripts});
  return true;
}

bool ExportWalk::take_scripts(std::string_view reply) {
  if (!take_number('*', reply)) return false;
  engine::BackupConfig part;
  while (!reply.empty()) {
    const std::optional<std::string_view> text = take_bulk(reply);
    if (!text) return false;
    part.scripts.emplace_back(*text);
  }
  add_config(part);
  due_.push_back({ExportRead::Kind::tokens});
  return true;
}

// The bound stands before all keys, so that an import can raise its tokens before it restores a lock [tokens-go-on].
bool ExportWalk::take_token_bound(std::string_view reply) {
  const std::optional<int64_t> bound = take_number(':', reply);
  if (!bound) return false;
  std::string record;
  engine::RdbWriter writer(record);
  engine::write_aux(writer, "chainring-token-bound", concat(*bound));
  records_.emplace_back(record);
  return true;
}

bool ExportWalk::take_lock_names(const ExportRead& read, std::string_view reply) {
  if (take_number('*', reply) != 2) return false;
  const std::optional<std::string_view> cursor = take_bulk(reply);
  if (!cursor || *cursor == read.text || !take_number('*', reply)) return false;
  while (!reply.empty()) {
    const std::optional<std::string_view> name = take_bulk(reply);
    if (!name) return false;
    const bool is_new = listed_locks_.insert(engine::hash_key(*name, hash_seed_)).second;
    if (is_new) due_.push_back({ExportRead::Kind::lock, kLockPlace, read.db, std::string(*name)});
  }
  if (*cursor != "0") due_.push_back({ExportRead::Kind::list_locks, kLockPlace, read.db, std::string(*cursor)});
  return true;
}

bool ExportWalk::take_lock(const ExportRead& read, std::string_view reply) {
  if (take_number('*', reply) != 2) return false;
  const std::optional<int64_t> deadline = take_number(':', reply);
  if (deadline == -2) return true;  // it was released meanwhile
  const std::optional<std::string_view> payload = take_bulk(reply);
  if (!deadline || !payload) return false;
  const Result<bool> has_deadlines =
      file_.key(read.db, read.text, *deadline < 0 ? engine::kNoDeadline : *deadline, *payload);
  if (!has_deadlines.ok()) return false;
  ++keys_;
  hashes_with_deadlines_ += *has_deadlines ? 1 : 0;
  return true;
}

void ExportWalk::finish() {
  file_.aux("chainring-keys", concat(keys_));
  file_.aux("chainring-hashes-with-deadlines", concat(hashes_with_deadlines_));
  file_.finish();
}

std::string ExportWalk::take_bytes() {
  while (!records_.empty() && file_.size() < kTakenBytesMax) {
    const std::string_view part = records_.front().view().substr(taken_bytes_, kTakenBytesMax - file_.size());
    file_.records(part);
    taken_bytes_ += part.size();
    if (taken_bytes_ < records_.front().size()) break;
    records_.pop_front();
    taken_bytes_ = 0;
  }
  return file_.take();
}

}  // namespace chainring::router
