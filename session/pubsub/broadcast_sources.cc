#include "session/pubsub/broadcast_sources.h"

#include <algorithm>
#include <string>
#include <utility>

#include "session/pubsub/subscriptions.h"
#include "session/pubsub/tracking.h"

namespace chainring::session {

using protocol::ChannelKind;
using protocol::FrameType;

void BroadcastSources::change(const protocol::Listeners& changes, Micros now) {
  if (std::ranges::count(changes.names, ChannelKind::prefix, &protocol::Listeners::Name::kind) == 0) return;
  const std::vector<std::string> prefixes = subscriptions_.covering_prefixes(protocol::kLockPrefixBytesMax);
  if (std::ranges::equal(prefixes, told_.names, {}, {}, &protocol::Listeners::Name::name)) return;
  if (is_known() || told_.names.empty()) waits_until_ = now + kPatience;
  told_ = {changes.version, true, 0, {}};
  for (const std::string& prefix : prefixes) told_.names.push_back({ChannelKind::prefix, prefix, 1});
  tell_at_ = now;
}

bool BroadcastSources::on_frame(ConnId link, const protocol::Frame& frame) {
  if (link != leader_) return false;
  if (frame.type == FrameType::listeners_missed) {  // it has stepped down
    known_ = 0;
    tell_at_ = 0;
  } else if (const auto known = frame.read<protocol::ListenersKnown>()) {
    known_ = std::max(known_, known->version);
    if (is_known()) tell_at_ = kNever;
  }
  return true;
}

void BroadcastSources::follow_leader(ConnId leader, Micros now) {
  if (std::exchange(leader_, leader) != leader) {
    known_ = 0;
    tell_at_ = now;
  }
  if (leader_ == kNoConn) tell_at_ = kNever;
  if (now < tell_at_) return;
  protocol::send_frame(transport_, leader_, FrameType::listeners, told_);
  tell_at_ = now + kRepeatInterval;
}

// A leader of release 0.6.0 ignores the prefixes, so the doubt lasts while it leads.
void BroadcastSources::update(Nodes nodes, ConnId leader, Micros now) {
  follow_leader(leader, now);
  const bool lacks_leader = !is_known() && (known_ == 0 || now >= waits_until_);
  const bool is_in_doubt = !told_.names.empty() && (nodes.lacks_head || lacks_leader);
  const bool is_due = doubt_.update(is_in_doubt, now);
  if (is_due || nodes != nodes_) tracking_.discard_all(Tracking::Whose::broadcast);
  nodes_ = std::move(nodes);
}

// While the leader is awaited, each repetition also looks at the end of the patience.
Micros BroadcastSources::next_tick() const { return in_use() ? std::min(doubt_.next_tick(), tell_at_) : kNever; }

}  // namespace chainring::session
