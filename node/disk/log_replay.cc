#include "node/disk/log_replay.h"

#include <array>

#include "base/activity.h"
#include "base/load_ahead.h"
#include "base/text.h"
#include "engine/keyspace/key_store.h"

namespace chainring::node {
namespace {

constexpr size_t kBytesPerElement = 16;  // of ops, for the pace of the fiber
constexpr uint64_t kReplayedNanosPerElement = 500;

// Raises the hexadecimal position at the end of a text. It is called for every item, so it allocates nothing.
void set_position(std::string& text, LogPosition position) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  for (char* digit = &text.back(); position != 0; position >>= 4) *digit-- = kDigits[position & 0xf];
}

}  // namespace

LogReplay::LogReplay(LogInput input, const LogSurvey& survey, engine::Database& database, protocol::Cut cut,
                     Millis until)
    : input_(std::move(input)),
      survey_(survey),
      database_(database),
      cut_(survey.cut_for(cut)),
      until_(until),
      slots_(kSlotCount) {}

LogReplay::~LogReplay() { database_.store().reshaper().received().forget_log(); }

void LogReplay::replay(std::vector<Slot> wanted) {
  wanted_ = std::move(wanted);
  const Incarnation own = survey_.report().writer;
  std::vector<std::pair<Slot, LogSpan>> heirs;
  LogPosition begins_at = UINT64_MAX;
  for (const Slot slot : wanted_) {
    const std::optional<LogSurvey::Span> span = survey_.span_of(slot, cut_);
    if (!span) {
      fail(slot, "the log does not have it");
      continue;
    }
    const LogSpan& own_span = *span;
    slots_[slot] = span->inherited ? Progress{span->inherited->span, span->inherited->writer} : Progress{own_span, own};
    if (span->inherited) heirs.emplace_back(slot, own_span);
    begins_at = std::min(begins_at, span->copy_begins_at);
  }
  for (const auto& [writer, files] : survey_.ancestors()) {
    if (writer != own) read(writer, files);
  }
  for (const auto& [slot, span] : heirs) {
    Progress& progress = slots_[slot];
    if (has(slot) && !progress.is_copied) fail(slot, "it refers to a log that cannot be read");
    if (has(slot)) progress = {.span = span, .writer = own, .is_inherited = true, .sequence = progress.sequence};
  }
  read(own, survey_.files_from(begins_at));
}

// Applies the spans that are in this writer's log.
void LogReplay::read(Incarnation writer, std::span<const LogFileName> files) {
  writer_ = writer;
  stops_at_ = 0;
  for (const Slot slot : wanted_) {
    if (slots_[slot].writer == writer) stops_at_ = std::max(stops_at_, slots_[slot].span.stops_at);
  }
  if (stops_at_ == 0) return;
  refused_ = reads_own_log() ? std::vector<LogPosition>() : refused_in(writer);
  activity_ = concat(
      "a record of the append-only log; to load its slot up to it, start this node with "
      "--appendonly-stop-at ",
      place_text(writer, 0));
  const LogPosition end = read_log(input_, files, *this);
  const std::string why =
      reads_own_log() ? "the log has become shorter"
                      : concat("it needs the earlier log of process ", hex(writer), ", which is missing or damaged");
  for (const Slot slot : wanted_) {
    const Progress& progress = slots_[slot];
    if (has(slot) && progress.writer == writer && (!progress.is_copied || end < progress.span.stops_at))
      fail(slot, why);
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
  // A malformed dictionary fails only the slots that need it.
  if (item.type == LogItemType::dictionary)
    static_cast<void>(database_.store().reshaper().received().add(engine::ReceivedDictionaries::kLog, item.bytes));
  Progress& progress = slots_[item.head.slot];
  const LogSpan& span = progress.span;
  const bool is_record = item.type == LogItemType::record;
  const bool is_of_copy =
      item.type == LogItemType::copy_begin || item.type == LogItemType::copy_ops || item.type == LogItemType::copy_end;
  const bool counts = is_of_copy
                          ? position == span.copy_begins_at || (progress.has_begun && position <= span.copy_ends_at)
                          : (is_record || item.type == LogItemType::position) && progress.is_copied;
  if (!counts || progress.writer != writer_ || position >= span.stops_at) return position < stops_at_;
  if (item.type == LogItemType::position) {
    if (item.head.sequence == progress.sequence) progress.written_in = item.head.epoch;
    return true;
  }
  if (!refused_.empty() && std::ranges::count(refused_, position) != 0) {
    fail(item.head.slot, "appendonly-stop-at names an item that later records depend on");
    return true;
  }
  if (is_record && reads_own_log() && (mark_ - std::min(mark_, item.age) >= cut_ || item.head.time > until_)) {
    progress.span.stops_at = position;  // [one-cut]
    return true;
  }
  set_position(activity_, position);
  const Activity::Change change{activity_.c_str(), {writer_, position}};
  const Activity activity(change);
  const uint64_t combined_before = database_.store().combined_nanos();
  if (const Status applied = apply(item, progress); !applied.ok())
    fail(item.head.slot, concat(applied.message(), ", in ", activity_));
  after_item();
  const uint64_t combined = (database_.store().combined_nanos() - combined_before) / kReplayedNanosPerElement;
  input_.pacer.pace(cost_of() + combined +
                    (item.type == LogItemType::copy_begin ? 0 : item.bytes.size() / kBytesPerElement));
  return true;
}

void LogReplay::on_gap(LogPosition position, std::string_view damage) {
  for (const Slot slot : wanted_) {
    const LogSpan& span = slots_[slot].span;
    if (slots_[slot].writer == writer_ && span.copy_begins_at <= position && position < span.stops_at)
      fail(slot, damage.empty() ? "a file of the log has disappeared" : damage);
  }
}

Status LogReplay::apply(const LogItem& item, Progress& progress) {
  const Slot slot = item.head.slot;
  if (item.type == LogItemType::record) return apply_record(item, progress);
  if (item.type == LogItemType::copy_ops) {
    progress.copy_bytes += item.bytes.size();
    return database_.apply(slot, item.bytes);
  }
  if (item.type == LogItemType::copy_begin) {
    progress.has_begun = true;
    return {};
  }
  const auto summary = decode<protocol::SlotSummary>(item.bytes);
  if (!summary) return {ErrorCode::corrupt, "the end of a copy is malformed"};
  if (progress.is_inherited && progress.sequence != summary->sequence)
    return {ErrorCode::corrupt, "the earlier log does not lead up to this one"};
  if (reads_own_log()) on_copy_end(slot, *summary);
  progress.is_copied = true;
  progress.sequence = summary->sequence;
  progress.time = summary->time;
  return {};
}

Status LogReplay::apply_record(const LogItem& item, Progress& progress) {
  const protocol::RecordHead& head = item.head;
  if (head.sequence != progress.sequence + 1)
    return {ErrorCode::corrupt, concat("record ", head.sequence, " follows record ", progress.sequence)};
  if (Status applied = database_.apply(head.slot, item.bytes); !applied.ok()) return applied;
  if (reads_own_log()) on_record(item);
  progress.written_in = item.previous_epoch ? std::optional(head.epoch) : std::nullopt;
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
