// Adding entries, trimming a stream, and its counters.
#include <algorithm>

#include "base/text.h"
#include "engine/arguments.h"
#include "engine/dispatch.h"
#include "engine/stream/stream_call.h"
#include "engine/stream/trimming.h"

namespace chainring::engine {

void register_stream_delete_commands(Dispatch& dispatch);
void register_stream_group_commands(Dispatch& dispatch);
void register_stream_info_commands(Dispatch& dispatch);
void register_stream_read_commands(Dispatch& dispatch);

namespace {

using protocol::CommandId;

// The id that XADD gives an entry. Writes the error when there is none behind the last one.
bool choose_id(Call& call, const StreamAddOptions& options, const StreamId& last, StreamId& id) {
  if (last == kGreatestStreamId) {
    return refuse(call, "ERR The stream has exhausted the last possible ID, unable to add more items");
  }
  const auto now = static_cast<uint64_t>(call.context.now + call.context.wall_ahead);
  if (!options.id_given) {
    id = now > last.ms ? StreamId{now, 0} : *id_behind(last);
  } else if (options.seq_given || options.id.ms != last.ms) {
    id = options.id;
  } else {
    id = last.seq == UINT64_MAX ? StreamId{} : StreamId{last.ms, last.seq + 1};
  }
  if (id > last) return true;
  return refuse(call, "ERR The ID specified in XADD is equal or smaller than the target stream top item");
}

bool fields_fit(Call& call, size_t first) {
  uint64_t bytes = 0;
  for (size_t i = first; i < call.args.size(); ++i) bytes += call.args[i].size();
  if (fits_block((call.args.size() - first) / 2, bytes)) return true;
  return refuse(call, "ERR Elements are too large to be stored");
}

void xadd(Call& call) {
  StreamAddOptions options;
  if (!parse_add_options(call, options)) return;
  const size_t fields = call.args.size() - std::min(options.first_field, call.args.size());
  if (fields < 2 || fields % 2 == 1) return call.reply.error(protocol::errors::wrong_arity("xadd"));
  if (options.id_given && options.seq_given && options.id == StreamId{}) {
    return call.reply.error("ERR The ID specified in XADD must be greater than 0-0");
  }
  const Key key = call.key(1);
  auto [stream, ok] = find_stream(call, key);
  if (!ok) return;
  if (stream == nullptr && options.no_stream) return call.reply.null();
  StreamAppend append;
  const Stream::Counters known = stream == nullptr ? Stream::Counters{} : stream->counters;
  if (!choose_id(call, options, known.last_id, append.id) || !fields_fit(call, options.first_field)) return;
  if (stream == nullptr) {
    call.create(key, ValueType::stream);
    stream = find_stream(call, key).stream;
  } else {
    expect_trimming(call, *stream, options.trimming);
  }
  append.entries_added = known.entries_added + 1;
  call.scratch.clear();
  ByteWriter writer(call.scratch);
  writer(append);
  writer.varint(fields / 2);
  for (const std::string_view text : call.args.subspan(options.first_field))
    call.append_with_length(call.scratch, text);
  call.change(key, stream_op(StreamOp::append), call.scratch);
  trim_stream(call, key, *stream, options.trimming);
  reply_id(call.reply, append.id);
}

void xtrim(Call& call) {
  StreamTrimming trimming;
  if (!parse_trim_options(call, trimming)) return;
  const Key key = call.key(1);
  const auto [stream, ok] = find_stream(call, key);
  if (!ok) return;
  if (stream == nullptr) return call.reply.integer(0);
  expect_trimming(call, *stream, trimming);
  call.reply.integer(static_cast<int64_t>(trim_stream(call, key, *stream, trimming)));
}

void xlen(Call& call) {
  const auto [stream, ok] = find_stream_to_read(call, call.key(1));
  if (ok) call.reply.integer(stream == nullptr ? 0 : static_cast<int64_t>(stream->size()));
}

struct SetIdOptions {
  StreamId last_id;
  int64_t entries_added = -1;
  StreamId max_deleted_id;
};

bool parse_set_id(Call& call, SetIdOptions& options) {
  if (!parse_id(call, 2, options.last_id)) return false;
  for (size_t i = 3; i < call.args.size(); i += 2) {
    const bool has_value = i + 1 < call.args.size();
    if (has_value && call.option(i, "entriesadded")) {
      if (!call.integer(i + 1, options.entries_added)) return false;
      if (options.entries_added < 0) return refuse(call, "ERR entries_added must be positive");
    } else if (has_value && call.option(i, "maxdeletedid")) {
      if (!parse_id(call, i + 1, options.max_deleted_id)) return false;
      if (options.last_id < options.max_deleted_id) {
        return refuse(call, "ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id");
      }
    } else {
      return refuse(call, protocol::errors::kSyntax);
    }
  }
  return true;
}

void xsetid(Call& call) {
  SetIdOptions options;
  if (!parse_set_id(call, options)) return;
  const Key key = call.key(1);
  const auto [stream, ok] = find_stream(call, key);
  if (!ok) return;
  if (stream == nullptr) return call.reply.error(protocol::errors::kNoSuchKey);
  Stream::Counters counters = stream->counters;
  // Redis 7.0 lacks this check, so a stream that was loaded from there may break the rule already. Its import has to
  // set the id.
  if (options.last_id < counters.max_deleted_id && counters.max_deleted_id <= counters.last_id) {
    return call.reply.error("ERR The ID specified in XSETID is smaller than current max_deleted_entry_id");
  }
  if (stream->size() > 0 && options.last_id < stream->top_id()) {
    return call.reply.error("ERR The ID specified in XSETID is smaller than the target stream top item");
  }
  if (options.entries_added != -1 && stream->size() > static_cast<uint64_t>(options.entries_added)) {
    return call.reply.error("ERR The entries_added specified in XSETID is smaller than the target stream length");
  }
  counters.last_id = options.last_id;
  if (options.entries_added != -1) counters.entries_added = static_cast<uint64_t>(options.entries_added);
  if (options.max_deleted_id != StreamId{}) counters.max_deleted_id = options.max_deleted_id;
  change_stream(call, key, StreamOp::count, counters);
  call.reply.ok();
}

}  // namespace

void register_stream_commands(Dispatch& dispatch) {
  dispatch.add(CommandId::xadd, xadd);
  dispatch.add(CommandId::xlen, xlen);
  dispatch.add(CommandId::xsetid, xsetid);
  dispatch.add(CommandId::xtrim, xtrim);
  register_stream_delete_commands(dispatch);
  register_stream_group_commands(dispatch);
  register_stream_info_commands(dispatch);
  register_stream_read_commands(dispatch);
}

}  // namespace chainring::engine
