#include "node/disk/log_loading.h"

#include "base/activity.h"
#include "base/quantity.h"
#include "base/text.h"
#include "base/utf8.h"

namespace chainring::node {
namespace {

constexpr size_t kBytesPerElement = 16;  // of ops, for the pace of the fiber
constexpr size_t kWalkedKeysAtOnce = 1000;
constexpr size_t kDroppedKeyBytesMax = 128;  // in the warning

// Replaces the hexadecimal position at the end of a text. It is called for every item, so it allocates nothing.
void set_position(std::string& text, LogPosition position) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  for (size_t i = 1; i <= 2 * sizeof(position); ++i, position >>= 4) text[text.size() - i] = kDigits[position & 0xf];
}

}  // namespace

LogLoading::LogLoading(const NodeView& view, Store& store, DiskFiber& fiber, const LogSurvey& survey,
                       std::vector<Wanted> wanted, protocol::Cut cut)
    : view_(view),
      store_(store),
      fiber_(fiber),
      survey_(survey),
      wanted_(std::move(wanted)),
      cut_(survey.cut_for(cut)),
      slots_(kSlotCount),
      activity_(concat("a record of the append-only log; to load its slot up to it, start this node with "
                       "--appendonly-stop-at ",
                       place_text(survey.report().writer, 0))) {
  for (const Wanted& one : wanted_) {
    const std::optional<LogSurvey::Span> span = survey_.span_of(one.slot, cut_);
    if (!span) {
      fail(one.slot, "the log does not have it");
      continue;
    }
    slots_[one.slot].span = *span;
    begins_at_ = std::min(begins_at_, span->copy_begins_at);
    stops_at_ = std::max(stops_at_, span->stops_at);
  }
}

LogLoading::~LogLoading() {
  for (const Wanted& one : wanted_) {
    if (slots_[one.slot].span.stops_at != 0) clear(one.slot);
  }
}

void LogLoading::run(const std::function<void(Slot)>& loaded) {
  const LogPosition end = read_log(fiber_, survey_.files_from(begins_at_), *this);
  const bool has_same_rules = survey_.has_rules_from(cut_, encode(view_.table.message().rules));
  for (const Wanted& one : wanted_) {
    const Progress& progress = slots_[one.slot];
    if (progress.span.stops_at == 0) continue;
    if (!progress.is_copied || end < progress.span.stops_at) {
      fail(one.slot, "the log has become shorter");
      continue;
    }
    if (!has_same_rules) drop_misplaced_keys(one.slot);
    finish(one);
    loaded(one.slot);
    fiber_.pacer().pace(cost_of());
  }
}

// Records that came during the copy count only as a part of it.
bool LogLoading::on_item(const LogItem& item, LogPosition position, Millis /*time*/) {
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
  if (const Status applied = apply(item, progress); !applied.ok())
    fail(item.head.slot, concat(applied.message(), ", in ", activity_));
  fiber_.pacer().pace(cost_of() + (item.type == LogItemType::copy_begin ? 0 : item.bytes.size() / kBytesPerElement));
  return true;
}

void LogLoading::on_gap(LogPosition position, std::string_view damage) {
  for (const Wanted& one : wanted_) {
    const LogSurvey::Span& span = slots_[one.slot].span;
    if (span.copy_begins_at <= position && position < span.stops_at)
      fail(one.slot, damage.empty() ? "a file of the log has disappeared" : damage);
  }
}

Status LogLoading::apply(const LogItem& item, Progress& progress) {
  const Activity activity(activity_.c_str());
  const Slot slot = item.head.slot;
  if (item.type == LogItemType::record) return apply_record(item, progress);
  if (item.type == LogItemType::copy_ops) return store_.database()->apply(slot, item.bytes);
  if (item.type == LogItemType::copy_begin) {
    store_.memory.choose_compression(slots_begun_++, static_cast<uint32_t>(wanted_.size()));
    return {};
  }
  const auto summary = decode<protocol::SlotSummary>(item.bytes);
  if (!summary) return {ErrorCode::corrupt, "the end of a copy is malformed"};
  store_.chains().senders().restore(slot, summary->senders, summary->forgotten_us);
  progress = {progress.span, true, summary->sequence, summary->time};
  return {};
}

Status LogLoading::apply_record(const LogItem& item, Progress& progress) {
  const protocol::RecordHead& head = item.head;
  if (!progress.is_copied || head.sequence != progress.sequence + 1)
    return {ErrorCode::corrupt, concat("record ", head.sequence, " follows record ", progress.sequence)};
  if (Status applied = store_.database()->apply(head.slot, item.bytes); !applied.ok()) return applied;
  if (head.sender != 0) store_.chains().senders().record_all(head, item.earlier, item.reply);
  progress.sequence = head.sequence;
  progress.time = head.time;
  return {};
}

void LogLoading::fail(Slot slot, std::string_view why) {
  if (trouble_.empty()) trouble_ = concat("slot ", slot, " could not be loaded: ", why);
  failed_.push_back(slot);
  clear(slot);
}

void LogLoading::clear(Slot slot) {
  store_.database()->clear_slot(slot);
  store_.chains().senders().clear(slot);
  slots_[slot] = {};
}

std::string LogLoading::dropped_keys_text() const {
  if (dropped_keys_ == 0) return {};
  return concat("dropped ", quantity_text(dropped_keys_, "key"), " such as '", printable(dropped_example_),
                "', because the append-only log is older than a change of the placement rules or lock patterns");
}

// The rules could change only because these keys had been deleted, later than the log knows.
// Only a log that does not count can be so old [rules-after-logs].
void LogLoading::drop_misplaced_keys(Slot slot) {
  engine::Database& database = *store_.database();
  const auto is_misplaced = [&](std::string_view key) {
    const protocol::Placement& placement = view_.table.placement();
    return placement.slot_of(key) != slot || placement.makes_lock(key);
  };
  // An open transaction would bring such a key back, or would find that its ops do not fit.
  bool changes_misplaced = false;
  for_each_locked_key(database, slot, [&](std::string_view key) { changes_misplaced |= is_misplaced(key); });
  if (changes_misplaced) {
    std::string rollbacks;
    add_rollbacks(rollbacks, database, slot);
    const Status noted = database.apply(slot, rollbacks);
    ASSERT(noted.ok(), "notes can always be added");
  }
  for (engine::CopyCursor cursor; !cursor.at_end();) {
    std::set<std::string> misplaced;
    const size_t walked = database.walk(slot, cursor, kWalkedKeysAtOnce, [&](std::string_view key) {
      if (is_misplaced(key)) misplaced.emplace(key);
    });
    std::string drops;
    engine::TextScratch scratch;
    for (const std::string& key : misplaced) {
      for (uint8_t db = 0; db < engine::kDatabaseCount; ++db) {
        if (!database.view(slot, key, db, scratch)) continue;
        if (dropped_keys_++ == 0) dropped_example_ = key.substr(0, kDroppedKeyBytesMax);
        engine::append_op(drops, {engine::OpCode::drop, db, key, {}});
      }
    }
    const Status applied = database.apply(slot, drops);
    ASSERT(applied.ok(), "what is there can be dropped");
    fiber_.pacer().pace(1 + walked);
  }
}

void LogLoading::finish(const Wanted& wanted) {
  const Progress progress = std::exchange(slots_[wanted.slot], {});
  protocol::SlotSummary summary = store_.chains().summary(wanted.slot);
  summary.sequence = progress.sequence;
  summary.time = progress.time;
  store_.chains().senders().clear(wanted.slot);
  store_.chains().learner().take_loaded(wanted.slot, wanted.epoch, summary);
  store_.prepared.read_notes_of(wanted.slot);
}

}  // namespace chainring::node
