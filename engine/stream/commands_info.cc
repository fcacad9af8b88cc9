// XINFO, and the help of the commands with subcommands.
#include <algorithm>
#include <array>
#include <bit>
#include <span>

#include "base/text.h"
#include "engine/dispatch.h"
#include "engine/stream/progress.h"
#include "engine/stream/stream_call.h"
#include "protocol/command/command_docs.h"

namespace chainring::engine {

void register_stream_info_commands(Dispatch& dispatch);

namespace {

using protocol::CommandId;

// Of two different ids, written with the highest byte first.
int common_bytes(const StreamId& a, const StreamId& b) {
  return (a.ms != b.ms ? std::countl_zero(a.ms ^ b.ms) : 64 + std::countl_zero(a.seq ^ b.seq)) / 8;
}

// How many nodes Redis' radix tree would have for the ids of the blocks. XINFO reports it. Each leaf and each fork is a
// node, and so are the bytes between it and its parent, if there are any.
uint64_t radix_nodes(const Stream& stream) {
  constexpr size_t kCountedMax = 10'000;  // beyond them the number is an estimate
  constexpr int kIdBytes = sizeof(StreamId);
  const auto& blocks = stream.blocks();
  if (blocks.empty()) return 1;
  const uint64_t counted = std::min<uint64_t>(blocks.size(), kCountedMax);
  std::array<int, kIdBytes + 1> forks{-1};  // the depths of the forks above the last leaf, after a sentinel
  size_t top = 0;
  uint64_t nodes = 0;
  auto at = blocks.first();
  for (uint64_t left = counted; left > 0; --left) {
    const StreamId& id = blocks[at].id;
    at = blocks.next(at);
    const int fork = left > 1 ? common_bytes(id, blocks[at].id) : -1;
    int child = kIdBytes;
    for (; forks[top] > fork; child = forks[top--]) nodes += child > forks[top] + 1 ? 2U : 1U;
    nodes += child > fork + 1 ? 2U : 1U;
    if (forks[top] < fork) forks[++top] = fork;
  }
  return nodes * blocks.size() / counted;
}

void info_number(Call& call, std::string_view name, uint64_t value) {
  call.reply.bulk(name);
  call.reply.integer(static_cast<int64_t>(value));
}
void info_time(Call& call, std::string_view name, Millis value) {
  call.reply.bulk(name);
  call.reply.integer(value);
}
void info_id(Call& call, std::string_view name, const StreamId& id) {
  call.reply.bulk(name);
  reply_id(call.reply, id);
}
void info_name(Call& call, std::string_view name) {
  call.reply.bulk("name");
  call.reply.bulk(name);
}

void info_progress(Call& call, const Stream& stream, const StreamGroup& group) {
  info_id(call, "last-delivered-id", group.last_id);
  call.reply.bulk("entries-read");
  group.entries_read == StreamGroup::kReadUnknown ? call.reply.null() : call.reply.integer(group.entries_read);
  call.reply.bulk("lag");
  const auto lag = lag_of(stream, group);
  lag ? call.reply.integer(*lag) : call.reply.null();
}

// The first entry, or the last one.
void info_edge(Call& call, std::string_view name, const Stream& stream, const StreamId& id) {
  call.reply.bulk(name);
  if (!reply_entry(call, stream, id)) call.reply.null();
}

// `count` of 0: all.
template <class Pending, class Write>
void info_pending(Call& call, const IdMap<Pending>& pending, uint64_t count, Write&& write) {
  call.reply.bulk("pending");
  uint64_t left = count == 0 ? pending.size() : std::min(count, pending.size());
  call.reply.array(left);
  for (auto at = pending.first(); left > 0; at = pending.next(at), --left) write(pending[at]);
}

void info_consumer(Call& call, const StreamGroup& group, const StreamConsumer& consumer, uint64_t count) {
  call.reply.map(5);
  info_name(call, consumer.name);
  info_time(call, "seen-time", consumer.seen);
  info_time(call, "active-time", consumer.active);
  info_number(call, "pel-count", consumer.pending.size());
  info_pending(call, consumer.pending, count, [&](const StreamConsumer::Pending& of) {
    const StreamGroup::Pending& pending = *group.pending().find(of.id);
    call.reply.array(3);
    reply_id(call.reply, pending.id);
    call.reply.integer(pending.delivered);
    call.reply.integer(static_cast<int64_t>(pending.deliveries));
  });
}

void info_group(Call& call, const Stream& stream, const StreamGroup& group, uint64_t count) {
  call.reply.map(7);
  info_name(call, group.name);
  info_progress(call, stream, group);
  info_number(call, "pel-count", group.pending().size());
  info_pending(call, group.pending(), count, [&](const StreamGroup::Pending& pending) {
    call.reply.array(4);
    reply_id(call.reply, pending.id);
    call.reply.bulk(pending.consumer_name());
    call.reply.integer(pending.delivered_at());
    call.reply.integer(static_cast<int64_t>(pending.deliveries));
  });
  call.reply.bulk("consumers");
  call.reply.array(group.consumers().size());
  for (const auto& consumer : group.consumers()) info_consumer(call, group, *consumer, count);
}

void info_full(Call& call, const Stream& stream, uint64_t count) {
  call.reply.bulk("entries");
  OpenArray entries(call.reply);
  uint64_t written = 0;
  for (StreamReader reader(stream, {}, kGreatestStreamId); (count == 0 || written < count) && reader.next();
       ++written) {
    reply_entry(call, reader);
    call.pace(1);
  }
  entries.close(written);
  call.reply.bulk("groups");
  call.reply.array(stream.groups().size());
  for (const auto& group : stream.groups()) info_group(call, stream, *group, count);
}

// FULL, or FULL COUNT and a number. 0: all entries.
bool parse_full(Call& call, uint64_t& count) {
  const size_t options = call.args.size() - 3;
  if ((options != 1 && options != 3) || !call.option(3, "full") || (options == 3 && !call.option(4, "count"))) {
    wrong_subcommand(call);
    return false;
  }
  int64_t given = 10;
  if (options == 3 && !call.integer(5, given)) return false;
  count = given < 0 ? 10 : static_cast<uint64_t>(given);
  return true;
}

// Writes the error and returns nullptr when there is no stream.
const Stream* asked_stream(Call& call) {
  const auto [stream, ok] = find_stream_to_read(call, call.key(2));
  if (ok && stream == nullptr) call.reply.error(protocol::errors::kNoSuchKey);
  return stream;
}

void xinfo_stream(Call& call) {
  const Stream* stream = asked_stream(call);
  if (stream == nullptr) return;
  const bool is_full = call.args.size() > 3;
  uint64_t count = 0;
  if (is_full && !parse_full(call, count)) return;
  call.reply.map(is_full ? 9 : 10);
  info_number(call, "length", stream->size());
  info_number(call, "radix-tree-keys", stream->blocks().size());
  info_number(call, "radix-tree-nodes", radix_nodes(*stream));
  info_id(call, "last-generated-id", stream->counters.last_id);
  info_id(call, "max-deleted-entry-id", stream->counters.max_deleted_id);
  info_number(call, "entries-added", stream->counters.entries_added);
  info_id(call, "recorded-first-entry-id", stream->first_id());
  if (is_full) return info_full(call, *stream, count);
  info_number(call, "groups", stream->groups().size());
  info_edge(call, "first-entry", *stream, stream->first_id());
  info_edge(call, "last-entry", *stream, stream->top_id());
}

void xinfo_groups(Call& call) {
  const Stream* stream = asked_stream(call);
  if (stream == nullptr) return;
  call.reply.array(stream->groups().size());
  for (const auto& group : stream->groups()) {
    call.reply.map(6);
    info_name(call, group->name);
    info_number(call, "consumers", group->consumers().size());
    info_number(call, "pending", group->pending().size());
    info_progress(call, *stream, *group);
  }
}

void xinfo_consumers(Call& call) {
  const Stream* stream = asked_stream(call);
  if (stream == nullptr) return;
  const StreamGroup* group = stream->group(call.args[3]);
  if (group == nullptr) {
    return call.reply.error(
        concat("NOGROUP No such consumer group '", call.args[3], "' for key name '", call.args[2], "'"));
  }
  call.reply.array(group->consumers().size());
  for (const auto& consumer : group->consumers()) {
    call.reply.map(4);
    info_name(call, consumer->name);
    info_number(call, "pending", consumer->pending.size());
    info_time(call, "idle", std::max<Millis>(call.context.now - consumer->seen, 0));
    info_time(call, "inactive", consumer->active == -1 ? -1 : call.context.now - consumer->active);
  }
}

// Of the container. Scripts may ask; clients are answered without the engine.
void help(Call& call) { protocol::answer_help(*protocol::find_command(call.args[0]), call.reply); }

}  // namespace

void register_stream_info_commands(Dispatch& dispatch) {
  dispatch.add(CommandId::xgroup_help, help);
  dispatch.add(CommandId::xinfo_consumers, xinfo_consumers);
  dispatch.add(CommandId::xinfo_groups, xinfo_groups);
  dispatch.add(CommandId::xinfo_help, help);
  dispatch.add(CommandId::xinfo_stream, xinfo_stream);
}

}  // namespace chainring::engine
