// Removing entries by their ids: from the stream (XDEL, XDELEX), from what is pending (XACK), or from both (XACKDEL).
#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "base/text.h"
#include "engine/arguments.h"
#include "engine/dispatch.h"
#include "engine/keyspace/many_elements.h"
#include "engine/stream/stream_call.h"
#include "engine/stream/trimming.h"

namespace chainring::engine {

void register_stream_delete_commands(Dispatch& dispatch);

namespace {

using protocol::CommandId;

// What XDELEX and XACKDEL answer for an id.
enum class Deletion : int8_t { unknown = -1, done = 1, referenced = 2 };

std::vector<StreamId> sorted_distinct(Call& call, std::vector<StreamId> ids) {
  sort_paced(call, ids);
  ids.erase(std::unique(ids.begin(), ids.end()), ids.end());
  return ids;
}

// Removes those of the entries that are there, and returns their ids. REQUIRES: the ids are sorted and distinct.
std::vector<StreamId> erase_entries(Call& call, const Key& key, const Stream& stream, std::vector<StreamId> ids) {
  std::erase_if(ids, [&](const StreamId& id) {
    call.step(call.store.context().limits.stream_node_max_bytes);  // a block is searched
    return !stream.contains(id);
  });
  if (ids.empty()) return ids;
  change_stream(call, key, StreamOp::erase, ids);
  Stream::Counters counters = stream.counters;
  if (ids.back() > counters.max_deleted_id) {
    counters.max_deleted_id = ids.back();
    change_stream(call, key, StreamOp::count, counters);
  }
  return ids;
}

// Acknowledges those of the entries that are pending, and returns their ids. REQUIRES: the ids are distinct.
std::vector<StreamId> acknowledge_entries(Call& call, const Key& key, const StreamGroup& group,
                                          const std::vector<StreamId>& ids) {
  Acknowledgement done{group.name, {}};
  for (const StreamId& id : ids) {
    call.step();
    if (group.pending().find(id) != nullptr) done.ids.push_back(id);
  }
  if (!done.ids.empty()) change_stream(call, key, StreamOp::acknowledge, done);
  return std::move(done.ids);
}

void xdel(Call& call) {
  const Key key = call.key(1);
  const auto [stream, ok] = find_stream(call, key);
  if (!ok) return;
  if (stream == nullptr) return call.reply.integer(0);
  std::vector<StreamId> ids;
  if (!parse_ids(call, 2, ids)) return;
  call.reply.integer(std::ssize(erase_entries(call, key, *stream, sorted_distinct(call, std::move(ids)))));
}

struct DeleteOptions {
  References references = References::keep;
  IdArguments ids;
};

// The arguments from `first` on. Returns false when they are wrong; then the error is written.
bool parse_delete(Call& call, size_t first, DeleteOptions& options) {
  bool references_given = false;
  for (size_t i = first; i < call.args.size(); ++i) {
    const size_t more = call.args.size() - i - 1;
    if (const auto references = parse_references(call, i); references && !references_given) {
      options.references = *references;
      references_given = true;
    } else if (more > 0 && call.option(i, "ids")) {
      const int64_t count = parse_int(call.args[i + 1]).value_or(0);
      if (count < 1) return refuse(call, "ERR Number of IDs must be a positive integer");
      if (static_cast<uint64_t>(count) >= more) {
        return refuse(call, "ERR The `numids` parameter must match the number of arguments");
      }
      options.ids = {i + 2, static_cast<size_t>(count)};
      i += 1 + options.ids.count;
    } else {
      return refuse(call, protocol::errors::kSyntax);
    }
  }
  if (options.ids.count == 0) return refuse(call, "ERR IDS option is required");
  return true;
}

// Each list is sorted.
struct Deleted {
  std::vector<StreamId> erased;
  std::vector<StreamId> referenced;  // ACKED has kept them
};

// REQUIRES: the ids are sorted and distinct.
Deleted delete_entries(Call& call, const Key& key, const Stream& stream, References references,
                       std::vector<StreamId> ids) {
  Deleted deleted;
  if (references == References::drop) {
    for (const auto& group : stream.groups()) acknowledge_entries(call, key, *group, ids);
  } else if (references == References::respect) {
    std::vector<StreamId> unreferenced;
    for (const StreamId& id : ids) (is_referenced(call, stream, id) ? deleted.referenced : unreferenced).push_back(id);
    ids = std::move(unreferenced);
  }
  deleted.erased = erase_entries(call, key, stream, std::move(ids));
  return deleted;
}

// Tells for each id whether it is in a sorted list, and was not asked for before.
class FirstMentions {
 public:
  explicit FirstMentions(const std::vector<StreamId>& sorted) : sorted_(sorted), mentioned_(sorted.size()) {}
  [[nodiscard]] bool take(const StreamId& id) {
    const auto found = std::ranges::lower_bound(sorted_, id);
    if (found == sorted_.end() || *found != id) return false;
    const auto index = static_cast<size_t>(found - sorted_.begin());
    if (mentioned_[index]) return false;
    mentioned_[index] = true;
    return true;
  }

 private:
  const std::vector<StreamId>& sorted_;
  std::vector<bool> mentioned_;
};

void reply_deletion(Call& call, Deletion deletion) {
  call.step();
  call.reply.integer(static_cast<int64_t>(deletion));
}

void reply_all_unknown(Call& call, size_t count) {
  call.reply.array(count);
  for (size_t i = 0; i < count; ++i) reply_deletion(call, Deletion::unknown);
}

void xdelex(Call& call) {
  const Key key = call.key(1);
  const auto [stream, ok] = find_stream(call, key);
  if (!ok) return;
  DeleteOptions options;
  if (!parse_delete(call, 2, options)) return;
  if (stream == nullptr) return reply_all_unknown(call, options.ids.count);
  std::vector<StreamId> ids;
  if (!parse_ids(call, options.ids, ids)) return;
  const Deleted deleted = delete_entries(call, key, *stream, options.references, sorted_distinct(call, ids));
  FirstMentions erased(deleted.erased);
  call.reply.array(ids.size());
  for (const StreamId& id : ids) {
    const bool stays = std::ranges::binary_search(deleted.referenced, id);
    reply_deletion(call, stays ? Deletion::referenced : erased.take(id) ? Deletion::done : Deletion::unknown);
  }
}

// It removes only what was pending in the group. Such an id counts as done even if its entry was gone.
void xackdel(Call& call) {
  const Key key = call.key(1);
  const auto [stream, ok] = find_stream(call, key);
  if (!ok) return;
  DeleteOptions options;
  if (!parse_delete(call, 3, options)) return;
  const StreamGroup* group = stream == nullptr ? nullptr : stream->group(call.args[2]);
  if (group == nullptr) return reply_all_unknown(call, options.ids.count);
  std::vector<StreamId> ids;
  if (!parse_ids(call, options.ids, ids)) return;
  const std::vector<StreamId> were_pending = acknowledge_entries(call, key, *group, sorted_distinct(call, ids));
  const Deleted deleted = delete_entries(call, key, *stream, options.references, were_pending);
  FirstMentions acknowledged(were_pending);
  call.reply.array(ids.size());
  for (const StreamId& id : ids) {
    const Deletion deletion =
        std::ranges::binary_search(deleted.referenced, id) ? Deletion::referenced : Deletion::done;
    reply_deletion(call, acknowledged.take(id) ? deletion : Deletion::unknown);
  }
}

void xack(Call& call) {
  const Key key = call.key(1);
  const auto [stream, ok] = find_stream(call, key);
  if (!ok) return;
  const StreamGroup* group = stream == nullptr ? nullptr : stream->group(call.args[2]);
  if (group == nullptr) return call.reply.integer(0);
  std::vector<StreamId> ids;
  if (!parse_ids(call, 3, ids)) return;
  call.reply.integer(std::ssize(acknowledge_entries(call, key, *group, sorted_distinct(call, std::move(ids)))));
}

}  // namespace

void register_stream_delete_commands(Dispatch& dispatch) {
  dispatch.add(CommandId::xack, xack);
  dispatch.add(CommandId::xackdel, xackdel);
  dispatch.add(CommandId::xdel, xdel);
  dispatch.add(CommandId::xdelex, xdelex);
}

}  // namespace chainring::engine
