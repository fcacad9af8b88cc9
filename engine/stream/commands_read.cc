// Reading entries: by range, behind an id, and as a consumer of a group.
#include <algorithm>
#include <optional>

#include "base/text.h"
#include "engine/arguments.h"
#include "engine/dispatch.h"
#include "engine/stream/progress.h"
#include "engine/stream/stream_call.h"

namespace chainring::engine {

void register_stream_read_commands(Dispatch& dispatch);

namespace {

using protocol::CommandId;

// So many entries make one record at most. XREADGROUP gives a consumer no more at once; its next call goes on there.
constexpr uint64_t kDeliveredMax = 250'000;

// An entry as XREADGROUP with CLAIM tells it.
void reply_claimed(Call& call, StreamReader& reader, Millis idle, uint64_t deliveries) {
  reply_entry(call, reader, 2);
  call.reply.integer(idle);
  call.reply.integer(static_cast<int64_t>(deliveries));
}

// Takes back what was written from `before` on, if the reply that began at `begin` has become too long.
bool keep_if_it_fits(Call& call, size_t begin, size_t before) {
  std::string& out = call.reply.out();
  if (out.size() - begin <= call.context.reply_bytes_max) return true;
  out.resize(before);
  return false;
}

// Writes entries into the reply that began at `begin`, until there are `count`, or the reply would be too long.
struct Written {
  std::vector<StreamId> ids;
  bool whole = true;  // false: the reply would have become too long
};
// `as_claimed`: in the form of CLAIM, as entries that were never idle and never delivered.
Written write_entries(Call& call, size_t begin, StreamReader& reader, uint64_t count, bool as_claimed) {
  Written written;
  while (written.ids.size() < count && reader.next()) {
    const size_t before = call.reply.out().size();
    as_claimed ? reply_claimed(call, reader, 0, 0) : reply_entry(call, reader);
    written.whole = keep_if_it_fits(call, begin, before);
    if (!written.whole) break;
    written.ids.push_back(reader.id());
  }
  return written;
}
// The same as an array.
Written reply_entries(Call& call, size_t begin, StreamReader& reader, uint64_t count) {
  OpenArray entries(call.reply);
  Written written = write_entries(call, begin, reader, count, false);
  entries.close(written.ids.size());
  return written;
}

void too_long(Call& call, size_t begin) {
  call.reply.out().resize(begin);
  call.reply.error(protocol::errors::kReplyTooLong);
}

void reply_range(Call& call, StreamReader::Direction direction) {
  const bool forwards = direction == StreamReader::Direction::forwards;
  StreamId from;
  StreamId to;
  if (!parse_range(call, forwards ? 2 : 3, forwards ? 3 : 2, from, to)) return;
  uint64_t count = UINT64_MAX;
  for (size_t i = 4; i < call.args.size(); i += 2) {
    if (i + 1 == call.args.size() || !call.option(i, "count")) return call.reply.error(protocol::errors::kSyntax);
    int64_t given = 0;
    if (!call.integer(i + 1, given)) return;
    count = static_cast<uint64_t>(std::max<int64_t>(given, 0));
  }
  const auto [stream, ok] = find_stream_to_read(call, call.key(1));
  if (!ok) return;
  if (stream == nullptr) return call.reply.array(0);
  if (count == 0) return call.reply.null_array();
  const size_t begin = call.reply.out().size();
  StreamReader reader(*stream, from, to, direction);
  if (!reply_entries(call, begin, reader, count).whole) too_long(call, begin);
}
void xrange(Call& call) { reply_range(call, StreamReader::Direction::forwards); }
void xrevrange(Call& call) { reply_range(call, StreamReader::Direction::backwards); }

// XREAD and XREADGROUP.
struct ReadOptions {
  uint64_t count = UINT64_MAX;
  bool needs_no_acknowledgement = false;
  std::optional<Millis> idle_min;  // of CLAIM
  bool in_group = false;
  std::string_view group;
  std::string_view consumer;
  size_t first_key = 0;
  size_t keys = 0;
};

bool parse_timeout(Call& call, size_t arg) {
  const auto timeout = parse_int(call.args[arg]);
  if (timeout && *timeout >= 0 && *timeout <= INT64_MAX - call.context.now) return true;
  return refuse(call, !timeout       ? "ERR timeout is not an integer or out of range"
                      : *timeout < 0 ? "ERR timeout is negative"
                                     : "ERR timeout is out of range");
}

std::string only_in_groups(std::string_view option) {
  return concat("ERR The ", option, " option is only supported by XREADGROUP. You called XREAD instead.");
}

// Returns false when the arguments are wrong; then the error is written.
bool parse_read(Call& call, bool reads_group, ReadOptions& options) {
  for (size_t i = 1; i < call.args.size() && options.first_key == 0; ++i) {
    const size_t more = call.args.size() - i - 1;
    if (more > 0 && call.option(i, "block")) {
      if (!parse_timeout(call, ++i)) return false;
    } else if (more > 0 && call.option(i, "claim")) {
      if (!reads_group) return refuse(call, only_in_groups("CLAIM"));
      options.idle_min = parse_int(call.args[++i]);
      if (!options.idle_min) return refuse(call, "ERR min-idle-time is not an integer or out of range");
      if (*options.idle_min < 0) return refuse(call, "ERR min-idle-time must be a positive integer");
    } else if (more > 0 && call.option(i, "count")) {
      int64_t count = 0;
      if (!call.integer(++i, count)) return false;
      options.count = count <= 0 ? UINT64_MAX : static_cast<uint64_t>(count);
    } else if (more > 0 && call.option(i, "streams")) {
      if (more % 2 != 0) {
        return refuse(call,
                      concat("ERR Unbalanced '", call.command.name, "' list of streams: for each stream key an ID",
                             reads_group ? " or '>'" : ", '+', or '$'", " must be specified."));
      }
      options.first_key = i + 1;
      options.keys = more / 2;
    } else if (more > 1 && call.option(i, "group")) {
      if (!reads_group) return refuse(call, only_in_groups("GROUP"));
      options.in_group = true;
      options.group = call.args[++i];
      options.consumer = call.args[++i];
    } else if (call.option(i, "noack")) {
      if (!reads_group) return refuse(call, only_in_groups("NOACK"));
      options.needs_no_acknowledgement = true;
    } else {
      return refuse(call, protocol::errors::kSyntax);
    }
  }
  if (options.first_key == 0) return refuse(call, protocol::errors::kSyntax);
  if (reads_group && !options.in_group) return refuse(call, "ERR Missing GROUP option for XREADGROUP");
  return true;
}

// The entries of one key, with the reply's form around them.
class ReadReply {
 public:
  explicit ReadReply(Call& call) : call_(call), begin_(call.reply.out().size()), streams_(call.reply) {}

  [[nodiscard]] size_t begin() const { return begin_; }
  void begin_stream(std::string_view key) {
    before_stream_ = call_.reply.out().size();
    if (call_.reply.version() == protocol::RespVersion::resp2) call_.reply.array(2);
    call_.reply.bulk(key);
    ++count_;
  }
  void drop_stream() {
    call_.reply.out().resize(before_stream_);
    --count_;
  }
  // Returns false when there is nothing in it.
  [[nodiscard]] bool finish() {
    if (count_ == 0) return false;
    call_.reply.version() == protocol::RespVersion::resp2 ? streams_.close(count_) : streams_.close_map(count_);
    return true;
  }

 private:
  Call& call_;
  size_t begin_;
  OpenArray streams_;
  size_t before_stream_ = 0;
  uint64_t count_ = 0;
};

// The id behind which XREAD reads a stream. Writes the error and returns false when the argument is none.
bool parse_read_id(Call& call, size_t arg, const Stream* stream, StreamId& id) {
  if (call.args[arg] == "$") {
    id = stream == nullptr ? StreamId{} : stream->counters.last_id;
    return true;
  }
  if (call.args[arg] == "+") {  // the last entry
    id = stream == nullptr ? StreamId{} : id_before(stream->top_id()).value_or(StreamId{});
    return true;
  }
  if (call.args[arg] != ">") return parse_id(call, arg, id);
  return refuse(
      call, "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.");
}

void xread(Call& call) {
  ReadOptions options;
  if (!parse_read(call, false, options)) return;
  struct Source {
    const Stream* stream;
    StreamId behind;
  };
  std::vector<Source> sources(options.keys);
  for (size_t i = 0; i < options.keys; ++i) {
    const auto [stream, ok] = find_stream_to_read(call, call.key(options.first_key + i));
    sources[i].stream = stream;
    if (!ok || !parse_read_id(call, options.first_key + options.keys + i, stream, sources[i].behind)) return;
  }
  ReadReply reply(call);
  bool whole = true;
  for (size_t i = 0; i < options.keys && whole; ++i) {
    const auto& [stream, behind] = sources[i];
    if (stream == nullptr || stream->size() == 0 || stream->top_id() <= behind) continue;
    reply.begin_stream(call.args[options.first_key + i]);
    StreamReader reader(*stream, *id_behind(behind), kGreatestStreamId);
    const Written written = reply_entries(call, reply.begin(), reader, options.count);
    whole = written.whole;
    // What does not fit comes with the client's next call, which names the last id that it got.
    if (written.ids.empty()) reply.drop_stream();
  }
  if (reply.finish()) return;
  whole ? call.reply.null_array() : too_long(call, reply.begin());
}

// One stream that a consumer of a group reads.
struct GroupSource {
  Key key;
  Stream* stream;
  StreamGroup* group;
  bool new_ones;    // ">"; otherwise what is pending for the consumer
  StreamId behind;  // of what is pending
};

bool parse_group_source(Call& call, const ReadOptions& options, size_t index, GroupSource& source) {
  const size_t key_arg = options.first_key + index;
  const size_t id_arg = key_arg + options.keys;
  source.key = call.key(key_arg);
  const auto [stream, ok] = find_stream(call, source.key);
  if (!ok) return false;
  source.stream = stream;
  source.group = stream == nullptr ? nullptr : stream->group(options.group);
  if (source.group == nullptr) {
    return refuse(call, concat("NOGROUP No such key '", call.args[key_arg], "' or consumer group '", options.group,
                               "' in XREADGROUP with GROUP option"));
  }
  if (const std::string_view id = call.args[id_arg]; id == "$" || id == "+") {
    return refuse(call, concat("ERR The ", id,
                               " ID is meaningless in the context of XREADGROUP: you want to read the history of this "
                               "consumer by specifying a proper ID, or use the > ID to get new messages. The ",
                               id, " ID would just return an empty result set."));
  }
  source.new_ones = call.args[id_arg] == ">";
  if (source.new_ones) return true;
  if (!parse_id(call, id_arg, source.behind)) return false;
  source.new_ones = source.behind == kGreatestStreamId;  // as Redis has it
  return true;
}

// What the consumer has got and not acknowledged. Each entry counts as delivered once more.
void read_pending(Call& call, const ReadOptions& options, const GroupSource& source, ReadReply& reply) {
  reply.begin_stream(source.key.text);
  OpenArray entries(call.reply);
  Delivery delivery{options.group, options.consumer, call.context.now, {}};
  uint64_t written = 0;
  if (const StreamConsumer* consumer = source.group->find(options.consumer)) {
    const auto& pending = consumer->pending;
    const uint64_t count = std::min(options.count, kDeliveredMax);
    for (auto at = pending.at_least(*id_behind(source.behind)); at != pending.end() && written < count;
         at = pending.next(at), ++written) {
      const StreamId& id = pending[at].id;
      const size_t before = call.reply.out().size();
      if (reply_entry(call, *source.stream, id)) {
        if (written != 0 && !keep_if_it_fits(call, reply.begin(), before)) break;
        delivery.entries.push_back({id, source.group->pending().find(id)->next_deliveries()});
      } else {
        call.reply.array(2);
        reply_id(call.reply, id);
        call.reply.null_array();
      }
    }
  }
  entries.close(written);
  note_consumer(call, source.key, *source.group, options.consumer, false);
  if (!delivery.entries.empty()) change_stream(call, source.key, StreamOp::deliver, delivery);
}

// Writes the pending entries that have been idle for long enough, and adds them to `claimed`. It changes nothing yet.
// Returns false when the reply is full.
bool write_idle(Call& call, const GroupSource& source, Millis idle_min, uint64_t count, size_t begin,
                Delivery& claimed) {
  for (const StreamGroup::Queue* queue : source.group->queues()) {
    const size_t claimed_before = claimed.entries.size();
    for (auto at = queue->first(); at != queue->items.end() && claimed.entries.size() < count;
         at = queue->items.next(at)) {
      const StreamGroup::Pending& pending = *source.group->pending().find(queue->items[at].id.entry);
      if (pending.delivered_at() > call.context.now - idle_min) break;
      StreamReader reader(*source.stream, pending.id, pending.id);
      call.step(call.store.context().limits.stream_node_max_bytes);  // a block is searched
      if (!reader.next()) {
        if (claimed.entries.size() == claimed_before) source.stream->pass_over(*source.group, pending);
        continue;
      }
      const size_t before = call.reply.out().size();
      reply_claimed(call, reader, call.context.now - std::max<Millis>(pending.delivered_at(), 0), pending.deliveries);
      if (!keep_if_it_fits(call, begin, before)) return false;
      claimed.entries.push_back({pending.id, pending.next_deliveries()});
    }
  }
  return true;
}

// The group is given these entries for the first time.
void give_new(Call& call, const ReadOptions& options, const GroupSource& source, const std::vector<StreamId>& ids) {
  GroupChange change{options.group, source.group->last_id, source.group->entries_read};
  for (const StreamId& id : ids) {
    change.entries_read = entries_read_with(*source.stream, change.last_id, change.entries_read, id);
    change.last_id = id;
  }
  change_stream(call, source.key, StreamOp::set_group, change);
  if (options.needs_no_acknowledgement) return;
  Delivery delivery{options.group, options.consumer, call.context.now, {}};
  delivery.entries.reserve(ids.size());
  for (const StreamId& id : ids) delivery.entries.push_back({id, 1});
  change_stream(call, source.key, StreamOp::deliver, delivery);
}

// What CLAIM finds, and then what the group was not given yet. Returns false when the reply is full.
bool read_new(Call& call, const ReadOptions& options, const GroupSource& source, ReadReply& reply) {
  const Stream& stream = *source.stream;
  const StreamGroup& group = *source.group;
  const uint64_t count = std::min(options.count, kDeliveredMax);
  reply.begin_stream(source.key.text);
  OpenArray entries(call.reply);
  Delivery claimed{options.group, options.consumer, call.context.now, {}};
  Written written;
  if (options.idle_min) written.whole = write_idle(call, source, *options.idle_min, count, reply.begin(), claimed);
  if (written.whole && stream.top_id() > group.last_id) {
    StreamReader reader(stream, *id_behind(group.last_id), kGreatestStreamId);
    written = write_entries(call, reply.begin(), reader, count - claimed.entries.size(), options.idle_min.has_value());
  }
  const size_t given = claimed.entries.size() + written.ids.size();
  given == 0 ? reply.drop_stream() : entries.close(given);
  if (call.ops.empty()) call.expect_change(given, 0);
  const bool keeps = !claimed.entries.empty() || (!options.needs_no_acknowledgement && !written.ids.empty());
  note_consumer(call, source.key, group, options.consumer, keeps);
  if (!claimed.entries.empty()) change_stream(call, source.key, StreamOp::deliver, claimed);
  if (!written.ids.empty()) give_new(call, options, source, written.ids);
  return written.whole;
}

void xreadgroup(Call& call) {
  ReadOptions options;
  if (!parse_read(call, true, options)) return;
  std::vector<GroupSource> sources(options.keys);
  for (size_t i = 0; i < options.keys; ++i) {
    if (!parse_group_source(call, options, i, sources[i])) return;
  }
  ReadReply reply(call);
  bool whole = true;
  for (size_t i = 0; i < options.keys && whole; ++i) {
    if (sources[i].new_ones) {
      whole = read_new(call, options, sources[i], reply);
    } else {
      read_pending(call, options, sources[i], reply);
    }
  }
  if (reply.finish()) return;
  whole ? call.reply.null_array() : too_long(call, reply.begin());
}

}  // namespace

void register_stream_read_commands(Dispatch& dispatch) {
  dispatch.add(CommandId::xrange, xrange);
  dispatch.add(CommandId::xread, xread);
  dispatch.add(CommandId::xreadgroup, xreadgroup);
  dispatch.add(CommandId::xrevrange, xrevrange);
}

}  // namespace chainring::engine
