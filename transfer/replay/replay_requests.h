// Turns the commands of an append-only file or of a replication stream into requests, and judges their replies.
//
// It sends the writes in their order, and follows SELECT. It replaces the names of locks with those of their stand-ins
// [import-locks-last]. Any error reply ends the import, because the data would differ from then on [import-once].
//
// Thread-safety: none. Pure.
#pragma once

#include <deque>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "transfer/import_locks.h"
#include "transfer/import_totals.h"
#include "transfer/logged_command.h"

namespace chainring::transfer {

class ReplayRequests {
 public:
  // `send` may call on_reply(). Lifetime: the references must outlive the object.
  using Send = std::function<void(std::span<const std::string_view>)>;
  ReplayRequests(const LockNames& locks, bool skip_unsupported, LockStandIns& stand_ins, ImportTotals& totals,
                 Send send);

  // REQUIRES: `command` is classify_logged(words). The connection has the database of the last select(), or else
  // database 0.
  [[nodiscard]] Status add(const LoggedCommand& command, std::span<const std::string_view> words);
  void select(uint64_t db);
  // REQUIRES: once for each request, in their order, until one fails.
  [[nodiscard]] Status on_reply(std::string_view reply);

 private:
  struct Expected {
    std::string_view command;
    std::string key;  // the beginning of the first key, if it has one
  };

  [[nodiscard]] Status write(const LoggedCommand& command, std::span<const std::string_view> words);
  void delete_replaced_key(const LoggedCommand& command);
  void note_lock(const LoggedCommand& command, std::string_view lock);

  const LockNames& locks_;
  const bool skip_unsupported_;
  LockStandIns& stand_ins_;
  ImportTotals& totals_;
  const Send send_;
  std::deque<Expected> expected_;
  uint64_t db_ = 0;
  std::vector<std::string_view> words_;  // these two are kept for their memory
  std::vector<size_t> key_positions_;
};

}  // namespace chainring::transfer
