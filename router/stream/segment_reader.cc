#include "router/stream/segment_reader.h"

#include <utility>

namespace chainring::router {

SegmentReader::SegmentReader(Links& links, Random& random, const FoundSegment& segment) : links_(links) {
  const uint64_t id = random.next();
  for (const auto& [member, slots] : segment.slots_of) parts_.push_back({member, {id, segment.cut, slots}});
}

void SegmentReader::on_reply(const Lane& lane, const protocol::StreamReply& reply) {
  const auto part = std::ranges::find(parts_, lane.member(), &Part::member);
  if (part == parts_.end() || reply.id != part->request.id || !std::exchange(part->asked_at, std::nullopt)) return;
  is_lost_ |= reply.is_lost;
  part->has_more = reply.rest.has_value();
  if (reply.rest) part->request.from = *reply.rest;
  if (reply.entries.empty()) return;
  part->stage = reply.stage;
  part->entries = reply.entries;
}

bool SegmentReader::ask(Part& part, Micros now, Micros patience) {
  if (part.stage || !part.has_more) return true;
  Lane* const lane = links_.member_lane(part.member);
  if (lane == nullptr || !lane->open()) return false;
  if (part.asked_at) return lane->conn() == part.asked_on && now < *part.asked_at + patience;
  part.asked_at = now;
  part.asked_on = lane->conn();
  lane->post(protocol::FrameType::stream_request, part.request);
  return true;
}

Result<SegmentReader::Progress> SegmentReader::work(Micros now, Micros patience, std::string& out) {
  Part* first = nullptr;
  bool waits = false;
  for (Part& part : parts_) {
    if (is_lost_ || !ask(part, now, patience)) return Progress::interrupted;
    waits |= part.asked_at.has_value();
    if (part.stage && (first == nullptr || *part.stage < *first->stage)) first = &part;
  }
  // A node that has not answered yet has nothing before the place at which it was asked.
  const auto may_come_first = [&](const Part& part) {
    return part.asked_at && part.request.from.stage < *first->stage;
  };
  if (first == nullptr ? waits : std::ranges::any_of(parts_, may_come_first)) return Progress::waits;
  if (flush_ && (first == nullptr || *first->stage != flush_->stage)) {
    if (Status ended = end_flush(out); !ended.ok()) return ended;
  }
  if (first == nullptr) return Progress::done;
  const protocol::Stage stage = *std::exchange(first->stage, std::nullopt);
  if (Status translated = translate(stage, std::exchange(first->entries, {}), out); !translated.ok()) return translated;
  return Progress::goes_on;
}

Status SegmentReader::translate(protocol::Stage stage, std::string_view entries, std::string& out) {
  for (ByteReader reader(entries); !reader.complete();) {
    protocol::StreamEntry entry;
    reader(entry);
    if (reader.failed()) return {ErrorCode::corrupt, "a node has sent malformed records"};
    if (stage.step != protocol::Stage::kFlush) {
      if (Status added = commands_.add(entry.slot, entry.ops, out); !added.ok()) return added;
      continue;
    }
    if (!flush_) flush_ = Flush{stage, std::string(entry.ops)};
    ++flush_->slots;
    flush_->is_uniform &= entry.ops == flush_->op;
  }
  return {};
}

// [flush-divides]
Status SegmentReader::end_flush(std::string& out) {
  const Flush flush = *std::exchange(flush_, std::nullopt);
  if (!flush.is_uniform || flush.slots != kSlotCount)
    return {ErrorCode::not_found, "a FLUSHALL, FLUSHDB or SWAPDB has not run in all slots at once"};
  return commands_.add(0, flush.op, out);
}

}  // namespace chainring::router
