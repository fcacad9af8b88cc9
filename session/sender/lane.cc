#include "session/sender/lane.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/check.h"

namespace chainring::session {

void Lane::open_on(ConnId conn) {
  ASSERT(!open() && conn != kNoConn, "a lane is opened when it is closed");
  conn_ = conn;
  silent_ = false;
}

std::vector<InFlight*> Lane::close() {
  std::vector<InFlight*> items = in_flight();
  for (InFlight* const item : items) item->lane = nullptr;
  first_id_ += window_.size();
  window_.clear();
  conn_ = kNoConn;
  resumes_at_ = kNever;
  busy_at_ = 0;
  batch_.end(nullptr, 0);
  pieces_ = {};
  unanswered_ = 0;
  return items;
}

void Lane::send_in_batch(InFlight& item, protocol::Request& header, std::string_view bytes) {
  if (bytes.size() >= protocol::Batch::kFullBytes || pieces_.takes(header.slot, bytes)) {
    return send(item, protocol::FrameType::request, header, bytes, header.slot);
  }
  header.id = add_in_flight(item);
  if (!has_batch()) note_use();
  batch_.add(header, bytes);
  if (batch_.full()) end_batch();
}

[[gnu::noinline]] void Lane::end_batch() {
  sent_bytes_ += batch_.bytes();
  if (has_batch()) batch_.end(transport_.output(conn_), transport_.version().current());
}

std::span<InFlight* const> Lane::next_answered(uint64_t id) {
  constexpr size_t kAtOnce = 16;
  if (id < std::max(loaded_below_, first_id_) || id - first_id_ >= window_.size()) return {};
  const size_t count = std::min<size_t>(kAtOnce, window_.size() - (id - first_id_));
  loaded_below_ = id + count;
  return {&window_[id - first_id_], count};
}

uint64_t Lane::add_in_flight(InFlight& item) {
  ASSERT(open() && item.lane == nullptr, "what is sent is not out, and has a lane to go");
  item.lane = this;
  item.id = next_id();
  window_.push_back(&item);
  if (unanswered_++ == 0) active_since_check_ = true;
  return item.id;
}

void Lane::forget(InFlight& item, bool owed) {
  ASSERT(item.lane == this, "what is forgotten is out here");
  static_cast<void>(replace(item.id, owed ? &forgotten_ : nullptr));
}

std::vector<InFlight*> Lane::in_flight(uint64_t after) const {
  std::vector<InFlight*> items;
  const auto skipped = static_cast<ptrdiff_t>(std::min(after + 1 - std::min(after + 1, first_id_), window_.size()));
  std::copy_if(window_.begin() + skipped, window_.end(), std::back_inserter(items),
               [this](InFlight* one) { return one != nullptr && one != &forgotten_; });
  return items;
}

std::vector<uint64_t> Lane::forgotten() const {
  std::vector<uint64_t> ids;
  for (size_t i = 0; i < window_.size(); ++i) {
    if (window_[i] == &forgotten_) ids.push_back(first_id_ + i);
  }
  return ids;
}

bool Lane::check_silence(Micros now) {
  note_time(now);
  if (now < next_silence_check()) return false;
  inactive_since_ = now;
  silent_ = true;
  return true;
}

}  // namespace chainring::session
