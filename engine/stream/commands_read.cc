// Reading entries: by range, behind an id, and as a consumer of a group.
#include <algorithm>
#include <optional>

#include "base/text.h"
#include "engine/dispatch.h"
#include "engine/stream/progress.h"
#include "engine/stream/stream_call.h"

namespace chainring::engine {

void register_stream_read_commands(Dispatch& dispatch);

namespace {

using protocol::CommandId;

// So many entries make one record at most. XREADGROUP gives a consumer no more at once; its next call goes on there.
constexpr uint64_t kDeliveredMax = 250'000;

// Writes entries into the reply that began at `begin`, until there are `count`, or the reply would be too long.
struct Written {
  std::vector<StreamId> ids;
  bool whole = true;  // false: the reply would have become too long
};
Written reply_entries(Call& call, size_t begin, StreamReader& reader, uint64_t count) {
  std::string& out = call.reply.out();
  OpenArray entries(call.reply);
  Written written;
  while (written.ids.size() < count && reader.next()) {
    const size_t before = out.size();
    reply_entry(call, reader);
    written.whole = out.size() - begin <= call.context.reply_bytes_max;
    if (!written.whole) {
      out.resize(before);
      break;
    }
    written.ids.push_back(reader.id());
  }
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
  bool in_group = false;
  std::string_view group;
  std::string_view consumer;
  size_t first_key = 0;
  size_t keys = 0;
};

bool parse_timeout(Call& call, size_t arg) {
  const auto timeout = parse_int(call.args[arg]);
  if (timeout && *timeout >= 0 && *timeout <= INT64_MAX - call.context.now) return true;
  call.reply.error(!timeout       ? "ERR timeout is not an integer or out of range"
                   : *timeout < 0 ? "ERR timeout is negative"
                                  : "ERR timeout is out of range");
  return false;
}

std::string only_in_groups(std::string_view option) {
  return concat("ERR The ", option, " option is only supported by XREADGROUP. You called XREAD instead.");
}

// Returns nothing when the arguments are wrong; then the error is written.
std::optional<ReadOptions> parse_read(Call& call, bool reads_group) {
  ReadOptions options;
  const auto fail = [&](std::string_view error) {
    call.reply.error(error);
    return std::nullopt;
  };
  for (size_t i = 1; i < call.args.size() && options.first_key == 0; ++i) {
    const size_t more = call.args.size() - i - 1;
    if (more > 0 && call.option(i, "block")) {
      if (call.context.in_script) {
        return fail(concat("ERR ", call.args[0], " command is not allowed with BLOCK option from scripts"));
      }
      if (!parse_timeout(call, ++i)) return std::nullopt;
    } else if (more > 0 && call.option(i, "count")) {
      int64_t count = 0;
      if (!call.integer(++i, count)) return std::nullopt;
      options.count = count <= 0 ? UINT64_MAX : static_cast<uint64_t>(count);
    } else if (more > 0 && call.option(i, "streams")) {
      if (more % 2 != 0) {
        return fail("ERR Unbalanced XREAD list of streams: for each stream key an ID or '$' must be specified.");
      }
      options.first_key = i + 1;
      options.keys = more / 2;
    } else if (more > 1 && call.option(i, "group")) {
      if (!reads_group) return fail(only_in_groups("GROUP"));
      options.in_group = true;
      options.group = call.args[++i];
      options.consumer = call.args[++i];
    } else if (call.option(i, "noack")) {
      if (!reads_group) return fail(only_in_groups("NOACK"));
      options.needs_no_acknowledgement = true;
    } else {
      return fail(protocol::errors::kSyntax);
    }
  }
  if (options.first_key == 0) return fail(protocol::errors::kSyntax);
  if (reads_group && !options.in_group) return fail("ERR Missing GROUP option for XREADGROUP");
  return options;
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
  if (call.args[arg] != ">") return parse_id(call, arg, id);
  call.reply.error(
      "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.");
  return false;
}

void xread(Call& call) {
  const auto options = parse_read(call, false);
  if (!options) return;
  struct Source {
    const Stream* stream;
    StreamId behind;
  };
  std::vector<Source> sources(options->keys);
  for (size_t i = 0; i < options->keys; ++i) {
    const auto [stream, ok] = find_stream_to_read(call, call.key(options->first_key + i));
    sources[i].stream = stream;
    if (!ok || !parse_read_id(call, options->first_key + options->keys + i, stream, sources[i].behind)) return;
  }
  ReadReply reply(call);
  bool whole = true;
  for (size_t i = 0; i < options->keys && whole; ++i) {
    const auto& [stream, behind] = sources[i];
    if (stream == nullptr || stream->size() == 0 || stream->top_id() <= behind) continue;
    reply.begin_stream(call.args[options->first_key + i]);
    StreamReader reader(*stream, *id_behind(behind), kGreatestStreamId);
    const Written written = reply_entries(call, reply.begin(), reader, options->count);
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
    call.reply.error(concat("NOGROUP No such key '", call.args[key_arg], "' or consumer group '", options.group,
                            "' in XREADGROUP with GROUP option"));
    return false;
  }
  if (call.args[id_arg] == "$") {
    call.reply.error(
        "ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by "
        "specifying a proper ID, or use the > ID to get new messages. The $ ID would just return an empty result "
        "set.");
    return false;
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
        if (call.reply.out().size() - reply.begin() > call.context.reply_bytes_max && written != 0) {
          call.reply.out().resize(before);
          break;
        }
        delivery.entries.push_back({id, source.group->pending().find(id)->deliveries + 1});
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

// What the group was not given yet. Returns false when the reply is full.
bool read_new(Call& call, const ReadOptions& options, const GroupSource& source, ReadReply& reply) {
  const Stream& stream = *source.stream;
  const StreamGroup& group = *source.group;
  if (stream.size() == 0 || stream.top_id() <= group.last_id) {
    note_consumer(call, source.key, group, options.consumer, false);
    return true;
  }
  reply.begin_stream(source.key.text);
  StreamReader reader(stream, *id_behind(group.last_id), kGreatestStreamId);
  const Written written = reply_entries(call, reply.begin(), reader, std::min(options.count, kDeliveredMax));
  if (call.ops.empty()) call.expect_change(written.ids.size(), 0);
  const bool keeps = !options.needs_no_acknowledgement && !written.ids.empty();
  note_consumer(call, source.key, group, options.consumer, keeps);
  if (written.ids.empty()) {
    reply.drop_stream();
    return false;
  }
  GroupChange change{options.group, written.ids.back(), group.entries_read};
  for (const StreamId& id : written.ids) change.entries_read = entries_read_with(stream, change.entries_read, id);
  change_stream(call, source.key, StreamOp::set_group, change);
  if (!keeps) return written.whole;
  Delivery delivery{options.group, options.consumer, call.context.now, {}};
  delivery.entries.reserve(written.ids.size());
  for (const StreamId& id : written.ids) delivery.entries.push_back({id, 1});
  change_stream(call, source.key, StreamOp::deliver, delivery);
  return written.whole;
}

void xreadgroup(Call& call) {
  const auto options = parse_read(call, true);
  if (!options) return;
  std::vector<GroupSource> sources(options->keys);
  for (size_t i = 0; i < options->keys; ++i) {
    if (!parse_group_source(call, *options, i, sources[i])) return;
  }
  ReadReply reply(call);
  bool whole = true;
  for (size_t i = 0; i < options->keys && whole; ++i) {
    if (sources[i].new_ones) {
      whole = read_new(call, *options, sources[i], reply);
    } else {
      read_pending(call, *options, sources[i], reply);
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
