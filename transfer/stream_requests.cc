#include "transfer/stream_requests.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/text.h"
#include "engine/rdb/type_rdb.h"

namespace chainring::transfer {
namespace {

constexpr size_t kIdsPerRequest = 1024;

std::string stream_id_text(const engine::RdbStreamId& id) { return concat(id.ms, '-', id.sequence); }

}  // namespace

StreamRequests::StreamRequests(std::string key, const engine::RdbStream& whole, Send send)
    : key_(std::move(key)), whole_(whole), send_(std::move(send)) {
  size_t pending = 0;
  for (const engine::RdbStream::Group& group : whole.groups) {
    pending += group.pending.size();
    if (!group.pending.empty()) cursors_.push_back({&group});
  }
  if (pending <= kRestoredPendingMax) cursors_.clear();
}

bool StreamRequests::needs_claim(const Pending& pending) const {
  return !cursors_.empty() && pending.consumer != engine::RdbStream::kNoConsumer && pending.id <= whole_.last;
}

void StreamRequests::create() {
  engine::RdbValue empty;
  empty.type = engine::ValueType::stream;
  empty.stream.max_deleted = whole_.max_deleted;
  empty.stream.active_times = whole_.active_times;
  for (const engine::RdbStream::Group& group : whole_.groups) {
    empty.stream.groups.push_back({group.name, group.last, group.entries_read, group.consumers, {}});
    std::ranges::copy_if(group.pending, std::back_inserter(empty.stream.groups.back().pending),
                         [this](const Pending& pending) { return !needs_claim(pending); });
  }
  send({"RESTORE", key_, "0", engine::write_payload(empty)});
}

void StreamRequests::add(std::span<const engine::RdbStream::Entry> entries) {
  for (const engine::RdbStream::Entry& entry : entries) {
    for (auto id = next_pending(); id && *id < entry.id; id = next_pending()) add_placeholder(*id);
    if (!has_entries_) claim_added();
    has_entries_ = true;
    add_entry(entry.id, entry.fields);
  }
  claim_added();
}

void StreamRequests::finish() {
  for (auto id = next_pending(); id && *id <= whole_.last; id = next_pending()) add_placeholder(*id);
  claim_added();
  send({"XSETID", key_, stream_id_text(whole_.last), "ENTRIESADDED", concat(whole_.entries_added)});
}

// The lowest id that is pending in some group, and has not been added.
std::optional<engine::RdbStreamId> StreamRequests::next_pending() const {
  std::optional<Id> lowest;
  for (const Cursor& cursor : cursors_) {
    if (cursor.added == cursor.group->pending.size()) continue;
    const Id id = cursor.group->pending[cursor.added].id;
    lowest = std::min(lowest.value_or(id), id);
  }
  return lowest;
}

void StreamRequests::add_entry(const Id& id, std::span<const std::string> fields) {
  const std::string text = stream_id_text(id);
  std::vector<std::string_view> words = {engine::type_ops(engine::ValueType::stream).rdb.append_command.value, key_,
                                         text};
  words.insert(words.end(), fields.begin(), fields.end());
  send_(words);
  for (Cursor& cursor : cursors_) {
    if (cursor.added < cursor.group->pending.size() && cursor.group->pending[cursor.added].id == id) ++cursor.added;
  }
}

void StreamRequests::add_placeholder(const Id& id) {
  add_entry(id, std::vector<std::string>(2));
  placeholders_.push_back(id);
  if (placeholders_.size() == kIdsPerRequest) claim_added();
}

void StreamRequests::claim_added() {
  for (Cursor& cursor : cursors_) {
    while (cursor.claimed < cursor.added) claim_run(cursor);
  }
  if (placeholders_.empty()) return;
  // Entries before the first one may have been trimmed. XDEL would then raise the greatest deleted id.
  if (has_entries_) {
    std::vector<std::string> words = {"XDEL", key_};
    std::ranges::transform(placeholders_, std::back_inserter(words), stream_id_text);
    send(words);
  } else {
    send({"XTRIM", key_, "MAXLEN", "0"});
  }
  placeholders_.clear();
}

// Claims the next pending entries that differ only in their ids.
void StreamRequests::claim_run(Cursor& cursor) {
  const engine::RdbStream::Group& group = *cursor.group;
  const Pending& first = group.pending[cursor.claimed++];
  if (!needs_claim(first)) return;
  std::vector<std::string> words = {
      "XCLAIM", key_, group.name, group.consumers[first.consumer].name, "0", stream_id_text(first.id)};
  for (; cursor.claimed < cursor.added && words.size() < kIdsPerRequest; ++cursor.claimed) {
    const Pending& next = group.pending[cursor.claimed];
    if (next.consumer != first.consumer || next.delivered_at != first.delivered_at ||
        next.deliveries != first.deliveries)
      break;
    words.push_back(stream_id_text(next.id));
  }
  words.insert(words.end(),
               {"TIME", concat(first.delivered_at), "RETRYCOUNT", concat(first.deliveries), "FORCE", "JUSTID"});
  send(words);
}

void StreamRequests::send(const std::vector<std::string>& words) const {
  send_(std::vector<std::string_view>(words.begin(), words.end()));
}

}  // namespace chainring::transfer
