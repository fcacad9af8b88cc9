#include "router/sentinel/departures.h"

#include <cstddef>
#include <string>
#include <utility>

#include "base/text.h"
#include "protocol/command/sentinel.h"
#include "session/client/blocked_clients.h"
#include "session/client/connections.h"
#include "session/outage/availability.h"
#include "session/pubsub/subscriptions.h"

namespace chainring::router {

// A client that comes back may not follow the Sentinels. It is closed again only while this router serves nothing.
void Departures::tick(bool is_stopping, Micros lease, Micros now) {
  if (is_stopping || choice_.serving() || !choice_.has_others()) {
    round_at_ = kNever;
    return;
  }
  if (round_at_ == kNever) {
    round_at_ = now + lease;
    connected_by_ = now;
    is_first_round_ = true;
  }
  if (now < round_at_) return;
  size_t closed = 0;
  if (std::exchange(is_first_round_, false) || clients_.availability().cannot_serve()) {
    for (session::Client* const client : clients_.connections().oldest_first()) {
      if (!must_leave(*client)) continue;
      // Its requests in flight end first, so that they cannot overtake its retries at another router.
      clients_.connections().close_after_replies(*client);
      clients_.blocked().unblock(client->id);
      clients_.connections().remove_if_done(*client);
      ++closed;
    }
  }
  if (closed > 0) clients_.env().log.info(concat("closing ", closed, " clients that the Sentinels send elsewhere"));
  round_at_ = now + clients_.subscriptions().request_timeout();
  connected_by_ = now;
}

// A connection does not say how it has found this router, so its host decides. Operators and the connections to this
// router as a Sentinel stay.
bool Departures::must_leave(const session::Client& client) const {
  if (client.state.closing || client.state.dead || client.created_at > connected_by_) return false;
  const protocol::CommandSpec* const last = client.last_command;
  if (last != nullptr &&
      (protocol::is_sentinel_query(last->id) || last->has(protocol::kAdmin | protocol::kRingCommand)))
    return false;
  if (clients_.subscriptions().names(client.id, protocol::ChannelKind::channel).contains("+switch-master"))
    return false;
  const std::string address = clients_.address_of(client.id);
  return choice_.is_assigned(address) && !same_address(choice_.router_for(address), choice_.self());
}

}  // namespace chainring::router
