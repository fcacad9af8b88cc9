// Consumer groups: making them, and what is pending in them.
#include <algorithm>

#include "base/text.h"
#include "engine/arguments.h"
#include "engine/dispatch.h"
#include "engine/stream/stream_call.h"

namespace chainring::engine {

void register_stream_group_commands(Dispatch& dispatch);

namespace {

using protocol::CommandId;

// XGROUP CREATE and SETID: the options behind the id.
struct GroupOptions {
  bool make_stream = false;
  int64_t entries_read = StreamGroup::kReadUnknown;
};

bool parse_group_options(Call& call, bool creates, GroupOptions& options) {
  for (size_t i = 5; i < call.args.size(); ++i) {
    if (creates && call.option(i, "mkstream")) {
      options.make_stream = true;
    } else if (i + 1 < call.args.size() && call.option(i, "entriesread")) {
      if (!call.integer(++i, options.entries_read)) return false;
      if (options.entries_read >= StreamGroup::kReadUnknown) continue;
      return refuse(call, "ERR value for ENTRIESREAD must be positive or -1");
    } else {
      wrong_subcommand(call);
      return false;
    }
  }
  return true;
}

// The stream and the group of XGROUP's arguments 2 and 3.
struct NamedInXgroup {
  Key key;
  Stream* stream = nullptr;
  StreamGroup* group = nullptr;
  bool ok = false;  // otherwise the error is written
};

NamedInXgroup find_for_xgroup(Call& call, bool needs_stream, bool needs_group) {
  NamedInXgroup found{call.key(2)};
  const auto [stream, ok] = find_stream(call, found.key);
  if (!ok) return found;
  if (stream == nullptr && needs_stream) {
    call.reply.error(
        "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM "
        "option to create an empty stream automatically.");
    return found;
  }
  found.stream = stream;
  found.group = stream == nullptr ? nullptr : stream->group(call.args[3]);
  found.ok = found.group != nullptr || !needs_group;
  if (!found.ok) {
    call.reply.error(concat("NOGROUP No such consumer group '", call.args[3], "' for key name '", call.args[2], "'"));
  }
  return found;
}

// Where a group begins to read: argument 4.
bool parse_group_id(Call& call, const Stream* stream, bool takes_ends, StreamId& id) {
  const std::string_view text = call.args[4];
  if (text == "$") {
    id = stream == nullptr ? StreamId{} : stream->counters.last_id;
    return true;
  }
  if (takes_ends && (text == "-" || text == "+")) {
    id = text == "-" ? StreamId{} : kGreatestStreamId;
    return true;
  }
  return parse_id(call, 4, id);
}

// A group cannot have read more entries than were ever added.
void set_group(Call& call, const NamedInXgroup& named, const StreamId& id, const GroupOptions& options) {
  const auto added = static_cast<int64_t>(named.stream == nullptr ? 0 : named.stream->counters.entries_added);
  change_stream(call, named.key, StreamOp::set_group,
                GroupChange{call.args[3], id, std::min(options.entries_read, added)});
}

void xgroup_create(Call& call) {
  GroupOptions options;
  if (!parse_group_options(call, true, options)) return;
  const NamedInXgroup named = find_for_xgroup(call, !options.make_stream, false);
  if (!named.ok) return;
  if (call.args.size() > 8) return wrong_subcommand(call);
  StreamId id;
  if (!parse_group_id(call, named.stream, false, id)) return;
  if (named.group != nullptr) return call.reply.error("BUSYGROUP Consumer Group name already exists");
  if (named.stream == nullptr) call.create(named.key, ValueType::stream);
  set_group(call, named, id, options);
  call.reply.ok();
}

void xgroup_setid(Call& call) {
  GroupOptions options;
  if (!parse_group_options(call, false, options)) return;
  const NamedInXgroup named = find_for_xgroup(call, true, true);
  if (!named.ok) return;
  if (call.args.size() > 7) return wrong_subcommand(call);
  StreamId id;
  if (!parse_group_id(call, named.stream, true, id)) return;
  set_group(call, named, id, options);
  call.reply.ok();
}

// What is very much goes in parts, before its group or consumer goes by one op.
template <class Pending>
void acknowledge_most(Call& call, const NamedInXgroup& named, const Pending& pending) {
  call.expect_change(pending.size(), 0);
  while (pending.size() > kElementsPerPace) {
    Acknowledgement some{named.group->name, {}};
    for (auto at = pending.first(); some.ids.size() < kElementsPerPace; at = pending.next(at)) {
      some.ids.push_back(pending[at].id);
    }
    change_stream(call, named.key, StreamOp::acknowledge, some);
  }
}

void xgroup_destroy(Call& call) {
  const NamedInXgroup named = find_for_xgroup(call, true, false);
  if (!named.ok) return;
  if (named.group == nullptr) return call.reply.integer(0);
  acknowledge_most(call, named, named.group->pending());
  change_stream(call, named.key, StreamOp::drop_group, NamedGroup{call.args[3]});
  call.reply.integer(1);
}

void xgroup_createconsumer(Call& call) {
  const NamedInXgroup named = find_for_xgroup(call, true, true);
  if (!named.ok) return;
  const bool known = named.group->find(call.args[4]) != nullptr;
  if (!known) note_consumer(call, named.key, *named.group, call.args[4], false);
  call.reply.integer(known ? 0 : 1);
}

void xgroup_delconsumer(Call& call) {
  const NamedInXgroup named = find_for_xgroup(call, true, true);
  if (!named.ok) return;
  const StreamConsumer* consumer = named.group->find(call.args[4]);
  if (consumer == nullptr) return call.reply.integer(0);
  const uint64_t pending = consumer->pending.size();
  acknowledge_most(call, named, consumer->pending);
  change_stream(call, named.key, StreamOp::drop_consumer, NamedConsumer{call.args[3], call.args[4]});
  call.reply.integer(static_cast<int64_t>(pending));
}

// XPENDING with a range.
struct PendingOptions {
  int64_t idle_min = 0;
  int64_t count = 0;
  StreamId from;
  StreamId to;
  std::string_view consumer;
  bool of_consumer = false;
};

bool parse_pending(Call& call, PendingOptions& options) {
  size_t first = 3;
  if (call.option(3, "idle")) {
    if (!call.integer(4, options.idle_min)) return false;
    if (call.args.size() < 8) return refuse(call, protocol::errors::kSyntax);
    first = 5;
  }
  if (!call.integer(first + 2, options.count)) return false;
  if (!parse_range(call, first, first + 1, options.from, options.to)) return false;
  options.of_consumer = first + 3 < call.args.size();
  if (options.of_consumer) options.consumer = call.args[first + 3];
  return true;
}

void summarize_pending(Call& call, const StreamGroup& group) {
  const auto& pending = group.pending();
  call.reply.array(4);
  call.reply.integer(static_cast<int64_t>(pending.size()));
  if (pending.empty()) {
    call.reply.null();
    call.reply.null();
    return call.reply.null_array();
  }
  reply_id(call.reply, pending[pending.first()].id);
  reply_id(call.reply, pending.back().id);
  OpenArray consumers(call.reply);
  uint64_t count = 0;
  for (const auto& consumer : group.consumers()) {
    if (consumer->pending.empty()) continue;
    call.reply.array(2);
    call.reply.bulk(consumer->name);
    call.reply.bulk_integer(static_cast<int64_t>(consumer->pending.size()));
    ++count;
  }
  consumers.close(count);
}

// Calls visit(pending) for what is pending in the range, for one consumer or for all, until it returns false.
template <class Visit>
void each_pending(const StreamGroup& group, const StreamConsumer* consumer, const PendingOptions& options,
                  Visit&& visit) {
  const auto walk = [&](const auto& ids, const auto& pending_of) {
    for (auto at = ids.at_least(options.from); at != ids.end() && ids[at].id <= options.to; at = ids.next(at)) {
      if (!visit(pending_of(ids[at]))) return;
    }
  };
  if (consumer == nullptr) {
    walk(group.pending(), [](const StreamGroup::Pending& pending) { return pending; });
  } else {
    walk(consumer->pending, [&](const StreamConsumer::Pending& of) { return *group.pending().find(of.id); });
  }
}

void xpending(Call& call) {
  const bool summarizes = call.args.size() == 3;
  if (!summarizes && (call.args.size() < 6 || call.args.size() > 9)) {
    return call.reply.error(protocol::errors::kSyntax);
  }
  PendingOptions options;
  if (!summarizes && !parse_pending(call, options)) return;
  const auto [stream, ok] = find_stream_to_read(call, call.key(1));
  if (!ok) return;
  const StreamGroup* group = stream == nullptr ? nullptr : stream->group(call.args[2]);
  if (group == nullptr) return no_such_group(call);
  if (summarizes) return summarize_pending(call, *group);
  const StreamConsumer* consumer = options.of_consumer ? group->find(options.consumer) : nullptr;
  if (options.of_consumer && consumer == nullptr) return call.reply.array(0);
  OpenArray entries(call.reply);
  int64_t count = 0;
  each_pending(*group, consumer, options, [&](const StreamGroup::Pending& pending) {
    call.pace(1);
    if (count >= options.count) return false;
    const Millis idle = call.context.now - pending.delivered_at();
    if (!pending.is_released() && options.idle_min != 0 && idle < options.idle_min) return true;
    ++count;
    call.reply.array(4);
    reply_id(call.reply, pending.id);
    call.reply.bulk(pending.consumer_name());
    call.reply.integer(pending.is_released() ? -1 : std::max<Millis>(idle, 0));
    call.reply.integer(static_cast<int64_t>(pending.deliveries));
    return true;
  });
  entries.close(static_cast<uint64_t>(count));
}

}  // namespace

void register_stream_claim_commands(Dispatch& dispatch);

void register_stream_group_commands(Dispatch& dispatch) {
  dispatch.add(CommandId::xgroup_create, xgroup_create);
  dispatch.add(CommandId::xgroup_createconsumer, xgroup_createconsumer);
  dispatch.add(CommandId::xgroup_delconsumer, xgroup_delconsumer);
  dispatch.add(CommandId::xgroup_destroy, xgroup_destroy);
  dispatch.add(CommandId::xgroup_setid, xgroup_setid);
  dispatch.add(CommandId::xpending, xpending);
  register_stream_claim_commands(dispatch);
}

}  // namespace chainring::engine
