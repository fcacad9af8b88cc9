// The requests that build a long stream from its pieces.
//
// RESTORE creates the stream with its groups and its greatest deleted id, and XADD adds the entries. Too many pending
// entries for one request are added by XCLAIM, which also resets the idle times of their consumers. XCLAIM needs an
// entry, so a pending entry that was deleted gets a placeholder for a moment.
//
// Thread-safety: none. Pure.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/rdb/rdb_stream.h"

namespace chainring::transfer {

class StreamRequests {
 public:
  static constexpr size_t kRestoredPendingMax = 100'000;

  // `whole` has all but the entries, and must outlive the object.
  using Send = std::function<void(std::span<const std::string_view>)>;
  StreamRequests(std::string key, const engine::RdbStream& whole, Send send);

  // REQUIRES: the calls come in this order, and the entries in theirs.
  void create();
  void add(std::span<const engine::RdbStream::Entry> entries);
  void finish();

 private:
  using Id = engine::RdbStreamId;
  using Pending = engine::RdbStream::Pending;
  // Positions in the pending entries of a group.
  struct Cursor {
    const engine::RdbStream::Group* group = nullptr;
    size_t added = 0;  // the stream has the entries before this one
    size_t claimed = 0;
  };

  [[nodiscard]] bool needs_claim(const Pending& pending) const;
  [[nodiscard]] std::optional<Id> next_pending() const;
  void add_entry(const Id& id, std::span<const std::string> fields);
  void add_placeholder(const Id& id);
  void claim_added();
  void claim_run(Cursor& cursor);
  void send(const std::vector<std::string>& words) const;

  std::string key_;
  const engine::RdbStream& whole_;
  Send send_;
  std::vector<Cursor> cursors_;  // empty if RESTORE takes all pending entries
  std::vector<Id> placeholders_;
  bool has_entries_ = false;  // other than placeholders
};

}  // namespace chainring::transfer
