#include "transfer/source/plain_reads.h"

#include <algorithm>
#include <map>
#include <set>

#include "base/text.h"
#include "base/utf8.h"
#include "engine/hash/hash_value.h"
#include "engine/rdb/rdb_value.h"
#include "engine/rdb/type_rdb.h"
#include "engine/zset/score.h"
#include "protocol/command/words.h"
#include "transfer/import_totals.h"
#include "transfer/pipeline.h"

namespace chainring::transfer {
namespace {

using protocol::ReplyValue;

std::string_view read_request(engine::ValueType type) {
  return type == engine::ValueType::string ? "GET key" : engine::type_ops(type).rdb.read_request.value;
}

// These two return a null reply for what is missing.
const ReplyValue& reply_item(const ReplyValue& list, size_t index) {
  static const ReplyValue kMissing;
  return index < list.items.size() ? list.items[index] : kMissing;
}

const ReplyValue& reply_field(const ReplyValue& map, std::string_view name) {
  size_t index = 0;
  while (index < map.items.size() && map.items[index].text != name) index += 2;
  return reply_item(map, index + 1);
}

int64_t reply_integer(const ReplyValue& reply, int64_t otherwise) {
  return reply.kind == ReplyValue::Kind::integer ? reply.integer : otherwise;
}

engine::RdbStreamId reply_stream_id(const ReplyValue& reply) {
  const std::string_view text = reply.text;
  const size_t dash = text.find('-');
  return {parse_uint(text.substr(0, dash)).value_or(0), parse_uint(text.substr(dash + 1)).value_or(0)};
}

// These return false if the reply is invalid.
bool parse_plain_group(const ReplyValue& reply, engine::RdbStream::Group& group) {
  group.name = reply_field(reply, "name").text;
  group.last = reply_stream_id(reply_field(reply, "last-delivered-id"));
  group.entries_read = reply_integer(reply_field(reply, "entries-read"), -1);
  std::set<std::string_view> names;
  std::map<engine::RdbStreamId, size_t> owners;
  for (const ReplyValue& consumer : reply_field(reply, "consumers").items) {
    const std::string& name = reply_field(consumer, "name").text;
    if (!names.insert(name).second) return false;
    for (const ReplyValue& pending : reply_field(consumer, "pending").items) {
      owners[reply_stream_id(reply_item(pending, 0))] = group.consumers.size();
    }
    const Millis seen_at = reply_field(consumer, "seen-time").integer;
    group.consumers.push_back({name, seen_at, reply_integer(reply_field(consumer, "active-time"), seen_at)});
  }
  for (const ReplyValue& pending : reply_field(reply, "pending").items) {
    const engine::RdbStreamId id = reply_stream_id(reply_item(pending, 0));
    if (!group.pending.empty() && id <= group.pending.back().id) return false;
    const auto deliveries = static_cast<uint64_t>(reply_item(pending, 3).integer);
    if (const auto owner = owners.find(id); owner != owners.end()) {
      group.pending.push_back({id, reply_item(pending, 2).integer, deliveries, owner->second});
    } else {
      const auto rank = static_cast<Millis>(group.pending.size());
      group.pending.push_back({id, rank, deliveries, engine::RdbStream::kNoConsumer});
    }
  }
  return true;
}

bool parse_plain_stream(const ReplyValue& reply, engine::RdbStream& stream) {
  engine::RdbStreamId previous;
  for (const ReplyValue& told : reply_field(reply, "entries").items) {
    engine::RdbStream::Entry& entry = stream.entries.emplace_back();
    entry.id = reply_stream_id(reply_item(told, 0));
    for (const ReplyValue& word : reply_item(told, 1).items) entry.fields.push_back(word.text);
    if (entry.id <= previous || entry.fields.empty() || entry.fields.size() % 2 != 0) return false;
    previous = entry.id;
  }
  const int64_t length = reply_integer(reply_field(reply, "length"), -1);
  stream.last = reply_stream_id(reply_field(reply, "last-generated-id"));
  stream.max_deleted = reply_stream_id(reply_field(reply, "max-deleted-entry-id"));
  stream.entries_added = static_cast<uint64_t>(reply_integer(reply_field(reply, "entries-added"), length));
  std::set<std::string> names;
  for (const ReplyValue& group : reply_field(reply, "groups").items) {
    if (!parse_plain_group(group, stream.groups.emplace_back())) return false;
    if (!names.insert(stream.groups.back().name).second) return false;
  }
  return length == std::ssize(stream.entries);
}

bool parse_plain_value(ReplyValue& reply, engine::RdbValue& value) {
  using enum engine::ValueType;
  if (reply.kind != (value.type == string ? ReplyValue::Kind::bulk : ReplyValue::Kind::array)) return false;
  if (value.type == stream) return parse_plain_stream(reply, value.stream);
  if (value.type != string) {
    const size_t each = engine::type_ops(value.type).rdb.texts_per_element + (value.type == zset ? 1 : 0);
    if (reply.items.size() % each != 0) return false;
  }
  value.text = std::move(reply.text);
  for (size_t i = 0; i < reply.items.size(); ++i) {
    std::string& text = reply.items[i].text;
    if (text.size() > engine::kStringBytesMax) return false;
    if (value.type != zset || i % 2 == 0) {
      value.elements.push_back(std::move(text));
    } else if (const std::optional<double> score = engine::parse_score(text)) {
      value.scores.push_back(*score);
    } else {
      return false;
    }
  }
  return value.text.size() <= engine::kStringBytesMax;
}

struct PlainKey {
  std::string_view name;
  std::vector<std::string> request = {};       // the next one; empty when the key is done
  std::optional<engine::RdbValue> value = {};  // nullopt if the key is gone, or of an unsupported type
  std::string unsupported_type = {};
};

// These take the reply to the key's request, and may make the next request. They return false for a bad reply.
bool take_plain_type(ReplyValue& reply, PlainKey& key) {
  if (reply.kind != ReplyValue::Kind::simple) return false;
  const auto* const type = std::ranges::find(engine::kValueTypes, std::string_view(reply.text), engine::type_name);
  if (type == std::end(engine::kValueTypes)) {
    if (reply.text != "none") key.unsupported_type = reply.text;
    return true;
  }
  key.value.emplace().type = *type;
  for (const std::string_view word : protocol::split_words(read_request(*type), ' ')) {
    key.request.emplace_back(word == "key" ? key.name : word);
  }
  return true;
}

bool take_plain_value(ReplyValue& reply, PlainKey& key) {
  using enum ReplyValue::Kind;
  // The key has been deleted or replaced since TYPE. The comparison at the end of the import reports a new value.
  if (reply.kind == null || (reply.kind == array && reply.items.empty()) ||
      (reply.kind == error &&
       (reply.text.starts_with("WRONGTYPE") || protocol::error_kind(reply.text) == ErrorKind::no_such_key))) {
    key.value.reset();
    return true;
  }
  if (!parse_plain_value(reply, *key.value)) return false;
  if (key.value->type != engine::ValueType::hash) return true;
  const engine::Texts& pairs = key.value->elements;
  key.request = {"HPEXPIRETIME", std::string(key.name), "FIELDS", concat(pairs.size() / 2)};
  for (size_t i = 0; i < pairs.size(); i += 2) key.request.push_back(pairs[i]);
  return true;
}

bool take_plain_field_deadlines(ReplyValue& reply, PlainKey& key) {
  if (reply.kind == ReplyValue::Kind::error) return protocol::error_kind(reply.text) == ErrorKind::unknown_command;
  // A field that is gone has -2, and so gets a deadline in the past.
  for (const ReplyValue& time : reply.items) {
    key.value->deadlines.push_back(time.integer == -1 ? engine::kNoDeadline
                                                      : std::clamp<Millis>(time.integer, 1, engine::kFieldDeadlineMax));
  }
  return reply.items.size() == key.value->elements.size() / 2;
}

Status run_plain_round(client::RedisClient& server, std::vector<PlainKey>& keys, bool (*take)(ReplyValue&, PlainKey&)) {
  std::deque<std::pair<PlainKey*, std::string>> asked;  // with the name of the command
  const auto on_reply = [&](std::string_view bytes) -> Status {
    const auto [key, command] = std::move(asked.front());
    asked.pop_front();
    ReplyValue reply;
    if (protocol::parse_reply(bytes, reply).state == protocol::ReplyExtent::State::ready && take(reply, *key))
      return {};
    return {ErrorCode::unavailable,
            concat("the key ", quoted_name(key->name), " cannot be copied with DUMP, and ", command,
                   " failed: ", reply.kind == ReplyValue::Kind::error ? printable(reply.text) : "invalid reply")};
  };
  Pipeline pipeline(server, on_reply, Pipeline::Peer::old_server);
  for (PlainKey& key : keys) {
    const std::vector<std::string> words = std::exchange(key.request, {});
    if (words.empty()) continue;
    asked.emplace_back(&key, words.front());
    pipeline.add(std::vector<std::string_view>(words.begin(), words.end()));
  }
  return pipeline.drain();
}

}  // namespace

bool is_readable_payload(std::string_view payload) {
  if (!engine::verify_payload(payload).ok()) return false;
  engine::RdbValue piece;
  const engine::RdbFault fault = engine::read_payload(payload, SIZE_MAX, piece, nullptr, [] { return true; });
  return fault != engine::RdbFault::malformed && fault != engine::RdbFault::unknown;
}

Result<std::vector<PlainValue>> read_plain_values(client::RedisClient& server,
                                                  std::span<const std::string_view> names) {
  std::vector<PlainKey> keys;
  for (const std::string_view name : names) keys.push_back({name, {"TYPE", std::string(name)}});
  for (const auto take : {take_plain_type, take_plain_value, take_plain_field_deadlines}) {
    if (Status done = run_plain_round(server, keys, take); !done.ok()) return done;
  }
  std::vector<PlainValue> values;
  for (const PlainKey& key : keys) {
    values.push_back({key.value ? engine::write_payload(*key.value) : "", key.unsupported_type});
    if (key.value && values.back().payload.empty()) {
      return Status(ErrorCode::corrupt, concat("the key ", quoted_name(key.name), " has an invalid value"));
    }
  }
  return values;
}

}  // namespace chainring::transfer
