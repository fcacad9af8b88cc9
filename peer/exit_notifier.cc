#include "peer/exit_notifier.h"

#include <algorithm>
#include <utility>

#include "protocol/wire/crash_messages.h"

namespace chainring::peer {

ExitNotifier::ExitNotifier(Settings settings, Transport& transport, Random& random)
    : settings_(std::move(settings)),
      transport_(transport),
      random_(random),
      identity_(own_identity(PeerRole::parent, settings_, random)) {
  identity_.id = "of-nodes";  // logs show the role and the id
}

void ExitNotifier::tell(Incarnation exited, Micros now) {
  const Millis lease = settings_.number(Setting::lease_ms) + settings_.number(Setting::drift_margin_ms);
  if (notices_.size() == kNoticesMax) notices_.pop_front();
  notices_.push_back({exited, now + lease * kMicrosPerMilli});
  ++unsent_;
}

void ExitNotifier::open_links() {
  for (const Settings::NamedAddress& one : settings_.addresses(Setting::coordinators)) {
    links_.push_back(std::make_unique<PeerLink>(transport_, random_, PeerTarget{PeerRole::coordinator},
                                                Address{one.host, one.port}));
  }
}

void ExitNotifier::send_notices(PeerLink& link, size_t newest) const {
  for (size_t i = notices_.size() - std::min(newest, notices_.size()); i < notices_.size(); ++i) {
    link.send(protocol::FrameType::exited, protocol::ExitNotice{notices_[i].exited});
  }
}

void ExitNotifier::turn(Now now, std::span<const NetEvent> events) {
  while (!notices_.empty() && notices_.front().until <= now.mono) notices_.pop_front();
  const size_t unsent = std::exchange(unsent_, 0);
  if (notices_.empty()) return links_.clear();
  if (links_.empty()) open_links();
  for (const std::unique_ptr<PeerLink>& link : links_) {
    // A coordinator that could not be reached for an earlier notice may be back.
    if (unsent > 0 && link->conn() == kNoConn) link->dial_anew(now.mono);
    send_notices(*link, unsent);
    for (const NetEvent& event : events) {
      if (event.conn != link->conn()) continue;
      if (link->on_event(event, now.mono, identity_) == PeerLink::Change::up) send_notices(*link, notices_.size());
      link->frames(now.mono, [](const protocol::Frame&) {});
    }
    link->tick(now.mono, identity_);
  }
}

Micros ExitNotifier::next_wake() const {
  if (unsent_ > 0) return 0;
  Micros next = notices_.empty() ? kNever : notices_.front().until;
  for (const std::unique_ptr<PeerLink>& link : links_) next = std::min(next, link->next_tick());
  return next;
}

bool ExitNotifier::finished() const {
  const auto is_done = [](const std::unique_ptr<PeerLink>& link) { return link->up() || !link->trouble().empty(); };
  return stopping_ && unsent_ == 0 && std::ranges::all_of(links_, is_done);
}

}  // namespace chainring::peer
