#include "engine/stream/stream_call.h"

#include "base/text.h"
#include "engine/arguments.h"

namespace chainring::engine {
namespace {

FoundStream stream_of(Call& call, const Entry* entry) {
  if (!call.is_type_or_absent(entry, ValueType::stream)) return {nullptr, false};
  return {entry == nullptr ? nullptr : static_cast<Stream*>(entry->value().data), true};
}

// One end of a range. `excluded` tells whether it begins with "(".
bool parse_end(Call& call, size_t arg, uint64_t missing_seq, StreamId& id, bool& excluded) {
  std::string_view text = call.args[arg];
  excluded = text.size() > 1 && text.front() == '(';
  if (excluded) text.remove_prefix(1);
  if (!excluded && (text == "-" || text == "+")) {
    id = text == "-" ? StreamId{} : kGreatestStreamId;
    return true;
  }
  const auto parsed = parse_stream_id(text, missing_seq);
  if (!parsed) return refuse(call, kInvalidStreamId);
  id = *parsed;
  return true;
}

bool move_inwards(Call& call, const std::optional<StreamId>& neighbour, std::string_view which, StreamId& id) {
  if (!neighbour) return refuse(call, concat("ERR invalid ", which, " ID for the interval"));
  id = *neighbour;
  return true;
}

}  // namespace

FoundStream find_stream(Call& call, const Key& key) { return stream_of(call, call.find(key)); }
FoundStream find_stream_to_read(Call& call, const Key& key) { return stream_of(call, call.find_to_read(key)); }

void no_such_group(Call& call) {
  call.reply.error(concat("NOGROUP No such key '", call.args[1], "' or consumer group '", call.args[2], "'"));
}

void wrong_subcommand(Call& call) {
  constexpr size_t kShownMax = 128;
  call.reply.error(concat("ERR unknown subcommand or wrong number of arguments for '",
                          call.args[1].substr(0, kShownMax), "'. Try ", to_upper(call.args[0]), " HELP."));
}

bool parse_id(Call& call, size_t arg, StreamId& id, uint64_t missing_seq) {
  const auto parsed = parse_stream_id(call.args[arg], missing_seq);
  if (!parsed) return refuse(call, kInvalidStreamId);
  id = *parsed;
  return true;
}

bool parse_range_start(Call& call, size_t arg, StreamId& from) {
  bool excluded = false;
  if (!parse_end(call, arg, 0, from, excluded)) return false;
  return !excluded || move_inwards(call, id_behind(from), "start", from);
}

bool parse_range(Call& call, size_t from_arg, size_t to_arg, StreamId& from, StreamId& to) {
  if (!parse_range_start(call, from_arg, from)) return false;
  bool excluded = false;
  if (!parse_end(call, to_arg, UINT64_MAX, to, excluded)) return false;
  return !excluded || move_inwards(call, id_before(to), "end", to);
}

bool parse_ids(Call& call, size_t first, std::vector<StreamId>& ids) {
  return parse_ids(call, IdArguments{first, call.args.size() - first}, ids);
}

bool parse_ids(Call& call, const IdArguments& arguments, std::vector<StreamId>& ids) {
  ids.resize(arguments.count);
  for (size_t i = 0; i < ids.size(); ++i) {
    call.step();
    if (!parse_id(call, arguments.first + i, ids[i])) return false;
  }
  return true;
}

void note_consumer(Call& call, const Key& key, const StreamGroup& group, std::string_view consumer,
                   bool got_something) {
  const StreamConsumer* known = group.find(consumer);
  const Millis active = got_something ? call.context.now : known == nullptr ? -1 : known->active;
  if (known != nullptr && known->seen == call.context.now && known->active == active) return;
  if (known == nullptr && call.context.events != 0) call.ops.mark(key.slot);
  change_stream(call, key, StreamOp::set_consumer, ConsumerChange{group.name, consumer, call.context.now, active});
}

void reply_entry(Call& call, StreamReader& reader, size_t more) {
  call.reply.array(2 + more);
  reply_id(call.reply, reader.id());
  call.reply.array(2 * uint64_t{reader.fields()});
  reader.each_field([&](std::string_view name, std::string_view value) {
    call.bulk(name);
    call.bulk(value);
  });
}

bool reply_entry(Call& call, const Stream& stream, const StreamId& id) {
  StreamReader reader(stream, id, id);
  if (!reader.next()) return false;
  reply_entry(call, reader);
  return true;
}

void OpenArray::close(uint64_t count) {
  std::string header;
  protocol::ReplyWriter(header, reply_.version()).array(count);
  reply_.out().insert(from_, header);
}

void OpenArray::close_map(uint64_t pairs) {
  std::string header;
  protocol::ReplyWriter(header, reply_.version()).map(pairs);
  reply_.out().insert(from_, header);
}

}  // namespace chainring::engine
