#include "node/disk/log_loading.h"

#include "base/quantity.h"
#include "base/text.h"
#include "base/utf8.h"

namespace chainring::node {
namespace {

constexpr size_t kWalkedKeysAtOnce = 1000;
constexpr size_t kDroppedKeyBytesMax = 128;  // in the warning

}  // namespace

LogLoading::LogLoading(const NodeView& view, Store& store, DiskFiber& fiber, const LogSurvey& survey, Wanted wanted)
    : LogReplay(LogInput::of(fiber), survey, *store.database(), wanted.cut, wanted.until),
      view_(view),
      store_(store),
      fiber_(fiber),
      survey_(survey),
      wanted_(std::move(wanted)) {}

LogLoading::~LogLoading() {
  for (const Slot slot : wanted_.slots) {
    if (has(slot)) LogLoading::clear(slot);
  }
}

void LogLoading::run(const Take& take_slot) {
  const MemoryLimit::Loading loading(store_.memory, survey_.load_size());
  replay(wanted_.slots);
  const bool has_same_rules = survey_.has_rules_from(survey_.cut_for(wanted_.cut), view_.table.stored_rules());
  for (const Slot slot : wanted_.slots) {
    if (!has(slot)) continue;
    const bool is_changed = !has_same_rules && drop_misplaced_keys(slot);
    Loaded loaded = finish(slot);
    if (is_changed) {  // [logged-positions]
      loaded.written_in.reset();
      loaded.span.reset();
    }
    if (!take_slot(loaded)) clear(slot);
    fiber_.pacer().pace(cost_of());
  }
}

// The highest slots go first, as with other kept copies [kept-copy].
void LogLoading::after_item() {
  if (!wanted_.has_other_source || store_.memory.max() == 0) return;
  for (; !wanted_.slots.empty() && store_.memory.must_drop(wanted_.slots.back(), store_.memory.max());
       wanted_.slots.pop_back())
    clear(wanted_.slots.back());
}

std::vector<LogPosition> LogLoading::refused_in(Incarnation writer) const {
  return positions_in(view_.settings.text(Setting::appendonly_stop_at), writer);
}

void LogLoading::on_copy_end(Slot slot, const protocol::SlotSummary& summary) {
  store_.chains().senders().restore(slot, summary.senders, summary.forgotten_us);
}

void LogLoading::on_record(const LogItem& item) {
  if (item.head.sender != 0) store_.chains().senders().record_all(item.head, item.earlier, item.reply);
}

void LogLoading::clear(Slot slot) {
  LogReplay::clear(slot);
  store_.chains().senders().clear(slot);
}

std::string LogLoading::dropped_keys_text() const {
  if (dropped_keys_ == 0) return {};
  return concat("dropped ", quantity_text(dropped_keys_, "key"), " such as '", printable(dropped_example_),
                "', because the append-only log is older than a change of the placement rules or lock patterns");
}

// The rules could change only because these keys had been deleted or moved, later than the log knows.
// Only a log that does not count can be so old [rules-after-logs].
// Returns whether it has changed the slot.
bool LogLoading::drop_misplaced_keys(Slot slot) {
  const size_t dropped_before = dropped_keys_;
  engine::Database& database = *store_.database();
  const auto is_misplaced = [&](std::string_view key) {
    const protocol::Placement& placement = view_.table.placement();
    return !placement.may_be_in(slot, key) || placement.makes_lock(key);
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
  return changes_misplaced || dropped_keys_ != dropped_before;
}

LogLoading::Loaded LogLoading::finish(Slot slot) {
  const Progress progress = take(slot);
  Loaded loaded{slot, store_.chains().summary(slot), progress.written_in, progress.span, progress.copy_bytes};
  loaded.summary.sequence = progress.sequence;
  loaded.summary.time = progress.time;
  if (progress.is_inherited) loaded.span.reset();
  store_.chains().senders().clear(slot);
  return loaded;
}

}  // namespace chainring::node
