#include "engine/rdb/stream_contents.h"

#include <map>
#include <memory>

#include "engine/stream/stream.h"

namespace chainring::engine {
namespace {

RdbStreamId rdb_id(const StreamId& id) { return {id.ms, id.seq}; }
StreamId stream_id(const RdbStreamId& id) { return {id.ms, id.sequence}; }

RdbStream::Group read_group(Call& call, const StreamGroup& group) {
  RdbStream::Group read{group.name, rdb_id(group.last_id), group.entries_read, {}, {}};
  std::map<const StreamConsumer*, size_t> places;
  for (const auto& consumer : group.consumers()) {
    places[consumer.get()] = read.consumers.size();
    read.consumers.push_back({consumer->name, consumer->seen, consumer->active});
  }
  const auto& pending = group.pending();
  for (auto at = pending.first(); at != pending.end(); at = pending.next(at)) {
    const StreamGroup::Pending& one = pending[at];
    call.step();
    read.pending.push_back({rdb_id(one.id), one.delivered, one.deliveries, places.at(one.consumer)});
  }
  return read;
}

void write_group(Call& call, const RdbStream::Group& group, Stream& stream) {
  StreamGroup& written = stream.add_group(group.name);
  written.last_id = stream_id(group.last);
  written.entries_read = group.entries_read;
  for (const RdbStream::Consumer& consumer : group.consumers) {
    StreamConsumer& known = written.add(consumer.name, stream.bytes());
    known.seen = consumer.seen_at;
    known.active = consumer.active_at;
  }
  for (const RdbStream::Pending& pending : group.pending) {
    StreamConsumer* consumer = written.find(group.consumers[pending.consumer].name);
    call.step();
    written.set_pending({stream_id(pending.id), pending.delivered_at, pending.deliveries, consumer}, stream.bytes());
  }
}

bool write_entry(Call& call, const RdbStream::Entry& entry, Stream& stream) {
  std::string bytes;
  ByteWriter writer(bytes);
  writer.varint(entry.fields.size() / 2);
  for (const std::string& text : entry.fields) call.append_with_length(bytes, text);
  ByteReader reader(bytes);
  const auto fields = EntryFields::read(reader);
  const StreamId id = stream_id(entry.id);
  if (!fields || fields->count() == 0 || id <= stream.top_id()) return false;
  stream.append(call.store.context().limits, id, *fields);
  return true;
}

}  // namespace

void read_stream_contents(Call& call, const Entry& entry, RdbStream& stream) {
  const Stream& source = *static_cast<const Stream*>(entry.value().data);
  stream.last = rdb_id(source.counters.last_id);
  stream.max_deleted = rdb_id(source.counters.max_deleted_id);
  stream.entries_added = source.counters.entries_added;
  stream.entries.reserve(source.size());
  for (StreamReader reader(source, {}, kGreatestStreamId); reader.next();) {
    RdbStream::Entry& read = stream.entries.emplace_back();
    read.id = rdb_id(reader.id());
    reader.each_field([&](std::string_view name, std::string_view value) {
      call.append(read.fields.emplace_back(), name);
      call.append(read.fields.emplace_back(), value);
    });
  }
  for (const auto& group : source.groups()) stream.groups.push_back(read_group(call, *group));
}

bool write_stream_contents(Call& call, const Key& key, const RdbStream& stream) {
  auto made = std::make_unique<Stream>();
  for (const RdbStream::Entry& entry : stream.entries) {
    if (!write_entry(call, entry, *made)) return false;
  }
  made->counters = {stream_id(stream.last), stream.entries_added, stream_id(stream.max_deleted)};
  for (const RdbStream::Group& group : stream.groups) write_group(call, group, *made);
  call.put(key, ValueType::stream, {Encoding::stream, made.release()}, kNoDeadline);
  return true;
}

}  // namespace chainring::engine
