// Streams in Redis' RDB format.
#include <algorithm>
#include <any>
#include <vector>

#include "base/text.h"
#include "engine/rdb/type_rdb.h"
#include "engine/stream/rdb_stream_reader.h"
#include "engine/stream/stream.h"

namespace chainring::engine {
namespace {

constexpr RdbForm kStreamForms[] = {RdbForm::stream_first, RdbForm::stream_with_counters,
                                    RdbForm::stream_with_active_times, RdbForm::stream_with_producers,
                                    RdbForm::stream_with_released};

void begin_reading_stream(RdbReading& in, RdbValue&) {
  in.state.emplace<RdbStreamReader>(in.reader, in.form, in.keeps_packed);
}

bool read_stream_part(RdbReading& in, RdbValue& piece) {
  auto& parts = std::any_cast<RdbStreamReader&>(in.state);
  if (!parts.read_part(piece.stream, in.unpacked_bytes)) return false;
  in.left = parts.done() ? 0 : 1;
  return true;
}

StreamId stream_id(const RdbStreamId& id) { return {id.ms, id.sequence}; }

void add_group(RdbBuilding& to, const RdbStream::Group& group) {
  Stream& stream = *static_cast<Stream*>(to.value.data);
  StreamGroup& made = stream.add_group(group.name);
  made.last_id = stream_id(group.last);
  made.entries_read = group.entries_read;
  std::vector<StreamConsumer*> consumers;
  for (const RdbStream::Consumer& consumer : group.consumers) {
    consumers.push_back(&made.add(consumer.name, stream.bytes()));
    consumers.back()->seen = consumer.seen_at;
    consumers.back()->active = consumer.active_at;
    to.steps.step(RdbSteps::kElement);
  }
  for (const RdbStream::Pending& one : group.pending) {
    StreamGroup::Pending pending{stream_id(one.id), one.delivered_at, one.deliveries, nullptr};
    if (one.consumer == RdbStream::kNoConsumer) {
      // The ranks of later releases must fit, too.
      pending.delivered = std::clamp<int64_t>(pending.delivered, 0, StreamGroup::kRankMax / 2);
    } else {
      pending.consumer = consumers[one.consumer];
    }
    made.set_pending(pending, stream.bytes());
    to.steps.step(RdbSteps::kElement);
  }
}

bool set_active_times(RdbBuilding& to, const RdbStream& piece) {
  for (const RdbStream::ActiveTime& one : piece.active_times) {
    const StreamGroup* group = static_cast<Stream*>(to.value.data)->group(one.group);
    StreamConsumer* consumer = group == nullptr ? nullptr : group->find(one.consumer);
    if (consumer == nullptr) return false;
    consumer->active = one.time;
    to.steps.step(RdbSteps::kElement);
  }
  return true;
}

bool add_to_stream(RdbBuilding& to, const RdbValue& value) {
  to.make_if_missing(ValueType::stream);
  const RdbStream& piece = value.stream;
  Stream& stream = *static_cast<Stream*>(to.value.data);
  for (const auto& [id, bytes] : piece.blocks) {
    if (stream_id(id) <= stream.top_id()) return false;
    if (!stream.put_block(stream_id(id), Storable(bytes, to.steps).text())) return false;
    to.steps.step(2 * bytes.size());
  }
  for (const RdbStream::Entry& entry : piece.entries) {
    const auto payload = as_payload(entry.fields.size() / 2, entry.fields, to.steps);
    ByteReader reader(*payload);
    const auto fields = EntryFields::read(reader);
    if (!fields) return false;
    stream.append(to.context.limits, stream_id(entry.id), *fields);
    to.steps.step(RdbSteps::kElement);
  }
  stream.counters = {stream_id(piece.last), piece.entries_added, stream_id(piece.max_deleted)};
  for (const RdbStream::Group& group : piece.groups) add_group(to, group);
  return set_active_times(to, piece);
}

void write_id(RdbWriter& writer, const StreamId& id) {
  writer.big_endian(id.ms, 8);
  writer.big_endian(id.seq, 8);
  writer.raw({});  // lets it drain, and give way
}

void write_lengths(RdbWriter& writer, const StreamId& id) {
  writer.length(id.ms);
  writer.length(id.seq);
}

// See kRdbStandInPrefix.
void write_stand_in(RdbWriter& writer, const StreamGroup& group) {
  std::string name(kRdbStandInPrefix);
  for (size_t number = 2; group.find(name) != nullptr; ++number) {
    name = concat(kRdbStandInPrefix, '-', number);
    writer.steps().step(RdbSteps::kElement);
  }
  writer.string(name);
  writer.little_endian(0, 8);
  const auto& released = group.released();
  writer.length(released.size());
  for (auto at = released.first(); at != released.end(); at = released.next(at))
    write_id(writer, released[at].id.entry);
}

void write_group(RdbWriter& writer, const StreamGroup& group) {
  writer.string(group.name);
  write_lengths(writer, group.last_id);
  writer.length(static_cast<uint64_t>(group.entries_read));
  const auto& pending = group.pending();
  writer.length(pending.size());
  for (auto at = pending.first(); at != pending.end(); at = pending.next(at)) {
    write_id(writer, pending[at].id);
    writer.little_endian(static_cast<uint64_t>(pending[at].delivered), 8);
    writer.length(pending[at].deliveries);
  }
  writer.length(group.consumers().size() + (group.released().empty() ? 0 : 1));
  for (const auto& consumer : group.consumers()) {
    writer.string(consumer->name);
    writer.little_endian(static_cast<uint64_t>(consumer->seen), 8);
    const auto& owned = consumer->pending;
    writer.length(owned.size());
    for (auto at = owned.first(); at != owned.end(); at = owned.next(at)) write_id(writer, owned[at].id);
  }
  if (!group.released().empty()) write_stand_in(writer, group);
}

// Blocks go as they are, so that a member which loads them trims like one that has kept them.
void write_blocks_and_groups(RdbWriter& writer, const Stream& stream) {
  const auto& blocks = stream.blocks();
  writer.length(blocks.size());
  Rope block;
  for (auto at = blocks.first(); at != blocks.end(); at = blocks.next(at)) {
    writer.length(sizeof(StreamId));
    write_id(writer, blocks[at].id);
    block.clear();
    blocks[at].view().write_to(block);
    writer.length(block.size());
    block.for_each_run([&](std::string_view run) { writer.raw(run); });
  }
  writer.length(stream.size());
  write_lengths(writer, stream.counters.last_id);
  write_lengths(writer, stream.first_id());
  write_lengths(writer, stream.counters.max_deleted_id);
  writer.length(stream.counters.entries_added);
  writer.length(stream.groups().size());
  for (const auto& group : stream.groups()) write_group(writer, *group);
}

// Without them, a consumer was active when it was seen.
void write_active_times(RdbWriter& writer, const Stream& stream) {
  AuxItems times(writer, kAuxActiveTimes);
  for (const auto& group : stream.groups()) {
    for (const auto& consumer : group->consumers()) {
      writer.steps().step();
      if (consumer->active != consumer->seen) times.add({group->name, consumer->name}, consumer->active);
    }
  }
  times.flush();
}

void write_stream(RdbWriting& out, const Value& value) {
  const Stream& stream = *static_cast<const Stream*>(value.data);
  out.begin(RdbForm::stream_with_counters);
  write_blocks_and_groups(out.writer, stream);
  write_active_times(out.writer, stream);
}

}  // namespace

extern constexpr TypeRdb kStreamRdb = {
    .forms = std::span<const RdbForm>(kStreamForms),
    .may_be_empty = true,
    .texts_per_element = 1,
    .begin_reading = begin_reading_stream,
    .read_part = read_stream_part,
    .add_piece = add_to_stream,
    .add_deadlines = nullptr,
    .finish = nullptr,
    .write = write_stream,
    .append_command = "XADD",
    .length_command = "XLEN",
    .read_request = "XINFO STREAM key FULL COUNT 0",
};

}  // namespace chainring::engine
