#include "session/pubsub/listener_links.h"

#include <algorithm>
#include <string>

#include "protocol/wire/frame.h"

namespace chainring::session {

void ListenerLinks::tell(ConnId link, const protocol::Listeners& told) {
  protocol::send_frame(transport_, link, protocol::FrameType::listeners, told);
}

void ListenerLinks::change(const protocol::Listeners& changes, Micros now, Micros known_here) {
  version_ = changes.version;
  changed_at_ = now;
  if (known_here > now) known_here_.emplace_back(changes.version, known_here);
  for (const auto& [link, known] : known_by_) tell(link, changes);
}

void ListenerLinks::update(std::span<const ConnId> open, size_t nodes, Micros now) {
  std::erase_if(known_by_,
                [open](const auto& link) { return std::find(open.begin(), open.end(), link.first) == open.end(); });
  for (const ConnId link : open) {
    if (known_by_.try_emplace(link, 0).second) tell(link, subscriptions_.all());
  }
  settle(nodes, now);
}

void ListenerLinks::known(ConnId link, uint64_t version) {
  const auto at = known_by_.find(link);
  if (at != known_by_.end()) at->second = std::max(at->second, version);
}

void ListenerLinks::settle(size_t nodes, Micros now) {
  patient_until_ = kNever;
  if (settled_ == version_) return;
  while (!known_here_.empty() && known_here_.front().second <= now) known_here_.pop_front();
  const bool all_linked = known_by_.size() >= nodes;
  if (!all_linked && now < changed_at_ + kPatience) {
    patient_until_ = changed_at_ + kPatience;
    return;
  }
  uint64_t known = version_;
  if (!known_here_.empty()) {
    known = known_here_.front().first - 1;
    patient_until_ = known_here_.front().second;
  }
  for (const auto& [link, version] : known_by_) known = std::min(known, version);
  if (known <= settled_) return;
  settled_ = known;
  subscriptions_.known(known);
}

}  // namespace chainring::session
