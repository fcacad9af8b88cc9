#include "transfer/replay/replay_requests.h"

#include <array>
#include <utility>

#include "base/text.h"
#include "base/utf8.h"
#include "protocol/error_kind.h"
#include "protocol/resp.h"

namespace chainring::transfer {

ReplayRequests::ReplayRequests(const LockNames& locks, bool skip_unsupported, LockStandIns& stand_ins,
                               ImportTotals& totals, Send send)
    : locks_(locks),
      skip_unsupported_(skip_unsupported),
      stand_ins_(stand_ins),
      totals_(totals),
      send_(std::move(send)) {}

Status ReplayRequests::add(const LoggedCommand& command, std::span<const std::string_view> words) {
  switch (command.kind) {
    case LoggedCommand::Kind::write:
      return write(command, words);
    case LoggedCommand::Kind::select:
      select(command.databases.front());
      break;
    case LoggedCommand::Kind::unsupported:
      if (!skip_unsupported_) return unsupported_command(words);
      totals_.skip("commands that Chainring does not have",
                   words.size() > 1 ? concat(words[0], ' ', words[1].substr(0, kShownNameBytesMax)) : concat(words[0]));
      break;
    case LoggedCommand::Kind::left_out:
      break;
  }
  return {};
}

void ReplayRequests::select(uint64_t db) {
  if (std::exchange(db_, db) == db) return;
  const std::string number = concat(db);
  expected_.push_back({"select", number});
  send_(std::array<std::string_view, 2>{"SELECT", number});
}

Status ReplayRequests::write(const LoggedCommand& command, std::span<const std::string_view> words) {
  using protocol::CommandId;
  const protocol::CommandSpec& spec = *command.spec;
  for (const std::string_view pattern : protocol::key_patterns(spec, words)) {
    if (!locks_.has(pattern)) continue;
    return {ErrorCode::invalid_argument,
            concat("SORT with the pattern ", quoted_name(pattern), " cannot be imported, because it reads Raft locks")};
  }
  words_.assign(words.begin(), words.end());
  key_positions_.clear();
  protocol::key_positions(spec, words, key_positions_);
  std::vector<std::string> stand_ins;
  for (const size_t position : key_positions_) {
    if (!locks_.has(words[position])) continue;
    note_lock(command, words[position]);
    stand_ins.reserve(key_positions_.size());  // `words_` points into the elements
    words_[position] = stand_ins.emplace_back(LockStandIns::name_for(words[position]));
  }
  if (stand_ins_.is_full()) {
    return {ErrorCode::resource_exhausted,
            concat("more than ", LockStandIns::kNamesMax, " keys have the names of locks")};
  }
  if (spec.id == CommandId::swapdb) stand_ins_.swap_databases(command.databases[0], command.databases[1]);
  // The masters of a Redis Cluster all load the same libraries.
  if (spec.id == CommandId::function_load && words.size() == 3) words_.insert(words_.begin() + 2, "REPLACE");
  remove_replica_options(spec, words_);
  if (skip_unsupported_) delete_replaced_key(command);

  const std::string_view key = key_positions_.empty() ? "" : words[key_positions_.front()];
  expected_.push_back({spec.name, std::string(key.substr(0, kShownNameBytesMax))});
  ++totals_.commands;
  send_(words_);
  return {};
}

// The value that replaces a key may be one that the import skips. The key must not keep its old value then.
void ReplayRequests::delete_replaced_key(const LoggedCommand& command) {
  const std::optional<size_t> position = replaced_key(*command.spec, words_);
  if (!position) return;
  const uint64_t own_db = db_;
  const uint64_t db = command.databases.empty() ? db_ : command.databases.back();
  if (*position != 1 && db == own_db && words_[*position] == words_[1]) return;
  select(db);
  expected_.push_back({"del", std::string(words_[*position].substr(0, kShownNameBytesMax))});
  send_(std::array<std::string_view, 2>{"DEL", words_[*position]});
  select(own_db);
}

void ReplayRequests::note_lock(const LoggedCommand& command, std::string_view lock) {
  const protocol::CommandId id = command.spec->id;
  if (id == protocol::CommandId::del || id == protocol::CommandId::unlink) return stand_ins_.remove(db_, lock);
  stand_ins_.add(db_, lock);
  for (const uint64_t db : command.databases) stand_ins_.add(db, lock);
}

Status ReplayRequests::on_reply(std::string_view reply) {
  const Expected expected = std::move(expected_.front());
  expected_.pop_front();
  if (!reply.starts_with('-')) return {};
  const ErrorKind error = protocol::error_kind(reply);
  const bool renames_skipped_key = expected.command.starts_with("rename") && error == ErrorKind::no_such_key;
  const bool restores_skipped_key = error == ErrorKind::unsupported_type;
  if (skip_unsupported_ && (renames_skipped_key || restores_skipped_key)) {
    totals_.skip(kUnsupportedKeys, expected.key);
    return {};
  }
  reply.remove_suffix(protocol::kLineEndBytes);
  return {ErrorCode::unavailable,
          concat("the cluster refused ", to_upper(expected.command), expected.key.empty() ? "" : " ",
                 expected.key.empty() ? "" : quoted_name(expected.key), ": ", printable(reply.substr(1)))};
}

}  // namespace chainring::transfer
