#include "node/disk/log_replay.h"

#include <array>

#include "base/activity.h"
#include "base/load_ahead.h"
#include "base/text.h"

namespace chainring::node {
namespace {

constexpr size_t kBytesPerElement = 16;  // of ops, for the pace of the fiber

// Raises the hexadecimal position at the end of a text. It is called for every item, so it allocates nothing.
void set_position(std::string& text, LogPosition position) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  for (char* digit = &text.back(); position != 0; position >>= 4) *digit-- = kDigits[position & 0xf];
}

}  // namespace

LogReplay::LogReplay(LogInput input, const LogSurvey& survey, engine::Database& database, protocol::Cut cut)
    : input_(std::move(input)),
      survey_(survey),
      database_(database),
      cut_(survey.cut_for(cut)),
      slots_(kSlotCount),
      activity_(concat("a record of the append-only log; to load its slot up to it, start this node with "
                       "--appendonly-stop-at ",
                       place_text(survey.report().writer, 0))) {}

void LogReplay::replay(std::vector<Slot> wanted) {
  wanted_ = std::move(wanted);
  LogPosition begins_at = UINT64_MAX;
  for (const Slot slot : wanted_) {
    const std::optional<LogSurvey::Span> span = survey_.span_of(slot, cut_);
    if (!span) {
      fail(slot, "the log does not have it");
      continue;
    }
    slots_[slot].span = *span;
    begins_at = std::min(begins_at, span->copy_begins_at);
    stops_at_ = std::max(stops_at_, span->stops_at);
  }
  const LogPosition end = read_log(input_, survey_.files_from(begins_at), *this);
  for (const Slot slot : wanted_) {
    const Progress& progress = slots_[slot];
    if (has(slot) && (!progress.is_copied || end < progress.span.stops_at)) fail(slot, "the log has become shorter");
  }
}

// Records come in the order of time, so each one touches memory that is far from the last. Most have a single op.
void LogReplay::look_ahead(std::span<const LogItem> items) {
  std::array<engine::KeyPlace, engine::kLookedAheadMax> keys;
  size_t count = 0;
  for (const LogItem& item : items) load_whole(slots_[item.head.slot]);
  for (const LogItem& item : items) {
    if (item.type != LogItemType::record || !slots_[item.head.slot].is_copied) continue;
    engine::Op op;
    ByteReader{item.bytes}(op.code, op.db, op.key);
    if (op.db < engine::kDatabaseCount) keys[count++] = {database_.hash_of(op.key), item.head.slot, op.db};
  }
  if (count > 1) look_ahead_at({keys.data(), count});
}

// Records that came during the copy count only as a part of it.
bool LogReplay::on_item(const LogItem& item, LogPosition position, Millis /*time*/) {
  if (item.type == LogItemType::mark) mark_ = item.mark.number;
  Progress& progress = slots_[item.head.slot];
  const LogSurvey::Span& span = progress.span;
  const bool is_of_copy =
      item.type == LogItemType::copy_begin || item.type == LogItemType::copy_ops || item.type == LogItemType::copy_end;
  const bool counts = is_of_copy ? position >= span.copy_begins_at && position <= span.copy_ends_at
                                 : item.type == LogItemType::record && position > span.copy_ends_at;
  if (!counts || position >= span.stops_at) return position < stops_at_;
  if (!is_of_copy && mark_ - std::min(mark_, item.age) >= cut_) {
    progress.span.stops_at = position;  // [one-cut]
    return true;
  }
  set_position(activity_, position);
  const Activity::Change change{activity_.c_str(), {survey_.report().writer, position}};
  const Activity activity(change);
  if (const Status applied = apply(item, progress); !applied.ok())
    fail(item.head.slot, concat(applied.message(), ", in ", activity_));
  input_.pacer.pace(cost_of() + (item.type == LogItemType::copy_begin ? 0 : item.bytes.size() / kBytesPerElement));
  return true;
}

void LogReplay::on_gap(LogPosition position, std::string_view damage) {
  for (const Slot slot : wanted_) {
    const LogSurvey::Span& span = slots_[slot].span;
    if (span.copy_begins_at <= position && position < span.stops_at)
      fail(slot, damage.empty() ? "a file of the log has disappeared" : damage);
  }
}

Status LogReplay::apply(const LogItem& item, Progress& progress) {
  const Slot slot = item.head.slot;
  if (item.type == LogItemType::record) return apply_record(item, progress);
  if (item.type == LogItemType::copy_ops) return database_.apply(slot, item.bytes);
  if (item.type == LogItemType::copy_begin) {
    on_copy_begin();
    return {};
  }
  const auto summary = decode<protocol::SlotSummary>(item.bytes);
  if (!summary) return {ErrorCode::corrupt, "the end of a copy is malformed"};
  on_copy_end(slot, *summary);
  progress = {progress.span, true, summary->sequence, summary->time};
  return {};
}

Status LogReplay::apply_record(const LogItem& item, Progress& progress) {
  const protocol::RecordHead& head = item.head;
  if (!progress.is_copied || head.sequence != progress.sequence + 1)
    return {ErrorCode::corrupt, concat("record ", head.sequence, " follows record ", progress.sequence)};
  if (Status applied = database_.apply(head.slot, item.bytes); !applied.ok()) return applied;
  on_record(item);
  progress.sequence = head.sequence;
  progress.time = head.time;
  return {};
}

void LogReplay::fail(Slot slot, std::string_view why) {
  if (trouble_.empty()) trouble_ = concat("slot ", slot, " could not be loaded: ", why);
  failed_.push_back(slot);
  clear(slot);
}

void LogReplay::clear(Slot slot) {
  database_.clear_slot(slot);
  slots_[slot] = {};
}

}  // namespace chainring::node
