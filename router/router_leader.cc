// The leading coordinator: what the router tells it, and what it does when none answers.

#include "base/text.h"
#include "protocol/wire/messages.h"
#include "router/router.h"
#include "session/peer/name_taken.h"
#include "session/peer/peer_secrets.h"

namespace chainring::router {
namespace {

// After so many heartbeats without any answer from the leader, the next coordinator is tried.
constexpr int64_t kSilentHeartbeatsMax = 5;

}  // namespace

// A router that has a table is known by its name already.
void Router::on_name_taken(std::string_view payload) {
  const auto taken = decode<protocol::NameTaken>(payload);
  if (!taken || table_.version() != 0 || stopping_) return;
  outcome_ = session::name_taken(identity_, {taken->host, taken->port});
  log_.error(outcome_.message());
  request_stop(now_);
}

// Without a leader, leases end, and then no node serves anything.
void Router::log_outage() {
  const Micros granted_at = links_.granted_at();
  const bool grants = granted_at > 0 && now_.mono - granted_at <= kSilentHeartbeatsMax * heartbeat();
  switch (leader_outage_.update(grants, now_.mono)) {
    case Outage::Change::none:
      return;
    case Outage::Change::ended:
      return log_.info(concat("a coordinator leads again, after ", leader_outage_.length(), ": requests go on"));
    case Outage::Change::began:
      break;
  }
  const Address& asked = links_.leader_address();
  log_.warning(concat("no leading coordinator has answered for ", leader_outage_.length(),
                      ": until one does, locks wait, and with the nodes' leases all reads and writes. Asked last: ",
                      asked.host, ":", asked.port, "; `chainring status` shows which coordinators run"));
}

void Router::check_leader() {
  log_outage();
  if (!links_.leader().open()) {
    leader_heard_ = now_.mono;
    return;
  }
  if (now_.mono >= subscribe_at_) subscribe();
  if (now_.mono - leader_heard_ <= kSilentHeartbeatsMax * heartbeat()) return;
  log_.info("the leading coordinator is silent; another one is asked");
  leader_heard_ = now_.mono;
  links_.suspect_leader(now_.mono);
}

void Router::subscribe() {
  subscribe_at_ = now_.mono + heartbeat();
  protocol::Subscribe message;
  message.name = settings_.text(Setting::name);
  message.incarnation = identity_.incarnation;
  message.host = settings_.announced_host();
  message.port = port_;
  message.version = table_.version();
  message.secrets = session::secret_marks(settings_);
  message.shared_revision = shared_revision_;
  for (const Lane* lane : links_.silent_node_lanes(now_.mono)) {
    if (dispatcher_.waits_for(*lane)) message.silent_members.push_back(lane->member());
  }
  if (now_.mono >= tell_times_at_) tell_times(message);
  links_.tell_leader(protocol::FrameType::subscribe, message);
}

Micros Router::heartbeat() const { return settings_.number(Setting::heartbeat_ms) * kMicrosPerMilli; }

}  // namespace chainring::router
