#include "node/disk/recent_records.h"

namespace chainring::node {
namespace {

// Collects the latest records of the slots that have a backlog.
class RecordCollector final : public LogVisitor {
 public:
  struct Found {
    protocol::SlotPosition after;
    StoredRecord record;
  };

  RecordCollector(const LogEnd& log, const Backlog& backlog, engine::Pacer& pacer)
      : log_(log), backlog_(backlog), pacer_(pacer) {}

  [[nodiscard]] std::deque<Found>& found() { return found_; }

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
    // A record that cannot stay must not push those of the other slots out.
    if (Backlog::bytes_of(item.bytes.size()) > backlog_.bytes_max() / 2) return;
    Found& found = found_.emplace_back(Found{{previous, item.head.sequence - 1}, {item.head, {}}});
    found.record.head.cut = static_cast<uint32_t>(mark_ - std::min(mark_, item.age));
    RecordBody body;
    body.ops = item.bytes;
    if (item.head.sender != 0) {
      body.earlier = item.earlier;
      body.reply = item.reply;
    }
    write_body(found.record.body, {}, body);
    bytes_ += Backlog::bytes_of(found.record.body.size());
    // The other half is for the records that are still to come.
    for (; bytes_ > backlog_.bytes_max() / 2; found_.pop_front())
      bytes_ -= Backlog::bytes_of(found_.front().record.body.size());
  }

  const LogEnd& log_;
  const Backlog& backlog_;
  engine::Pacer& pacer_;
  protocol::Cut mark_ = 0;
  std::deque<Found> found_;
  size_t bytes_ = 0;
};

}  // namespace

// A log that counts ends within the window of the cuts, and the failover comes a lease later.
Millis RecentRecords::period() const {
  return view_.lease_length() / kMicrosPerMilli + static_cast<Millis>(protocol::kCutWindow) * kMillisPerSecond;
}

void RecentRecords::follow_table() {
  constexpr size_t kUnreadLogsMax = 8;
  if (backlog_.take_crash() && append_log_.has_positions() && unread_.size() < kUnreadLogsMax) {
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
  std::map<Slot, Backlog::Stretch> stretches;
  for (auto& found = collector.found(); !found.empty(); found.pop_front()) {
    auto& [after, record] = found.front();
    Backlog::Stretch& stretch = stretches[record.head.slot];
    if (stretch.records.empty() || protocol::position_of(stretch.records.back().head) != after) stretch = {after, {}};
    stretch.records.push_back(std::move(record));
    fiber_.pacer().pace(1);
  }
  for (auto& [slot, stretch] : stretches) {
    fiber_.pacer().pace(stretch.records.size());
    backlog_.add_earlier(slot, std::move(stretch));
  }
}

}  // namespace chainring::node
