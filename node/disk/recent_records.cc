#include "node/disk/recent_records.h"

namespace chainring::node {
namespace {

// Collects the latest records of the slots that have a backlog.
class RecordCollector final : public LogVisitor {
 public:
  struct Found {
    protocol::SlotPosition after;
    StoredRecord record;

    // The record takes no more than about this, both here and in the backlog.
    [[nodiscard]] size_t bytes() const { return record.body.size() + 2 * sizeof(StoredRecord); }
  };

  RecordCollector(const LogEnd& log, const Backlog& backlog, engine::Pacer& pacer)
      : log_(log), backlog_(backlog), pacer_(pacer) {}

  // In the order of the log.
  [[nodiscard]] std::deque<Found>& found() {
    for (; !spared_.empty(); spared_.pop_back()) found_.push_front(std::move(spared_.back()));
    return found_;
  }

 private:
  bool on_item(const LogItem& item, LogPosition position, Millis /*time*/) override {
    if (item.type == LogItemType::mark) mark_ = item.mark.number;
    if (item.type == LogItemType::record && item.previous_epoch && item.head.time >= log_.since &&
        backlog_.records(item.head.slot))
      add(item, *item.previous_epoch);
    pacer_.pace(1);
    return position < log_.stops_at;
  }
  void on_gap(LogPosition /*position*/, std::string_view /*damage*/) override {}  // the positions show what is missing

  void add(const LogItem& item, Epoch previous) {
    Found& found = found_.emplace_back(Found{{previous, item.head.sequence - 1}, {item.head, {}}});
    found.record.head.cut = static_cast<uint32_t>(mark_ - std::min(mark_, item.age));
    RecordBody body;
    body.ops = item.bytes;
    if (item.head.sender != 0) {
      body.earlier = item.earlier;
      body.reply = item.reply;
    }
    write_body(found.record.body, {}, body);
    const size_t bytes = found.bytes();
    bytes_ += bytes;
    slot_bytes_[item.head.slot] += bytes;
    // The other half is for the records that are still to come.
    while (bytes_ > backlog_.bytes_max() / 2) drop_one_for(item.head.slot);
  }

  // The oldest record goes. But a slot that has most of the bytes does not push the records of the others out.
  void drop_one_for(Slot written) {
    const bool has_most = slot_bytes_[written] > bytes_ / 2;
    for (; has_most && !found_.empty() && found_.front().record.head.slot != written; found_.pop_front())
      spared_.push_back(std::move(found_.front()));
    std::deque<Found>& from = spared_.empty() || (has_most && !found_.empty()) ? found_ : spared_;
    const size_t bytes = from.front().bytes();
    bytes_ -= bytes;
    slot_bytes_[from.front().record.head.slot] -= bytes;
    from.pop_front();
  }

  const LogEnd& log_;
  const Backlog& backlog_;
  engine::Pacer& pacer_;
  protocol::Cut mark_ = 0;
  std::deque<Found> spared_;  // older than all of found_
  std::deque<Found> found_;
  std::vector<size_t> slot_bytes_ = std::vector<size_t>(kSlotCount);
  size_t bytes_ = 0;
};

}  // namespace

// A log that counts ends within the window of the cuts, and the failover comes a lease later.
Millis RecentRecords::period() const {
  return view_.lease_length() / kMicrosPerMilli + static_cast<Millis>(protocol::kCutWindow) * kMillisPerSecond;
}

void RecentRecords::follow_table() {
  constexpr size_t kUnreadLogsMax = 8;
  if (backlog_.take_crash() && append_log_.is_writing() && unread_.size() < kUnreadLogsMax) {
    unread_.push_back(append_log_.last_records(period()));
    for (const auto& [writer, log] : loaded_) unread_.push_back(log);
    backlog_.set_filling(true);
  }
  if (view_.table.message().seals.empty()) loaded_.clear();
}

// A disk that does not answer must not delay the repair.
void RecentRecords::work() {
  if (!backlog_.is_filling()) return;
  if (!fiber_.is_running()) {
    fiber_.start([this] {
      for (; !unread_.empty(); unread_.pop_front()) read(unread_.front());
    });
  } else if (fiber_.is_stalled() || !backlog_.is_needed() || !fiber_.advance().ok()) {
    fiber_.cancel();
    unread_.clear();
  }
  backlog_.set_filling(fiber_.is_running());
}

void RecentRecords::read(const LogEnd& log) {
  RecordCollector collector(log, backlog_, fiber_.pacer());
  read_log(LogInput::of(fiber_), log.files, collector);
  std::map<Slot, RecordStretch> stretches;
  for (auto& found = collector.found(); !found.empty(); found.pop_front()) {
    const auto& [after, record] = found.front();
    RecordStretch& stretch = stretches[record.head.slot];
    if (stretch.last() != after) stretch = RecordStretch(after);
    stretch.push_back(record.head, {record.body});
    fiber_.pacer().pace(cost_of(record.body.size()));
  }
  for (auto& [slot, stretch] : stretches) {
    fiber_.pacer().pace(cost_of());
    backlog_.add_earlier(slot, std::move(stretch));
  }
}

}  // namespace chainring::node
