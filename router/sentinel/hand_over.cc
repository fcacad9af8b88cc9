#include "router/sentinel/hand_over.h"

#include "protocol/command/sentinel.h"
#include "session/client/connections.h"

namespace chainring::router {

bool HandOver::tick(Micros now) {
  if (!in_progress()) return false;
  if (now >= ends_at_ || !choice_.has_others()) {
    ends_at_ = kNever;
    return true;
  }
  if (choice_.others_name_self()) return false;  // a client that was closed now might be sent back here
  unlisted_at_ = std::min(unlisted_at_, now);
  for (const auto& [id, client] : clients_.connections().by_id()) {
    if (can_close(*client)) clients_.connections().close_after_replies(*client);
  }
  return false;
}

// A client that has connected since this router was unlisted does not follow the Sentinels, and would only come back.
bool HandOver::can_close(const session::Client& client) const {
  const bool is_midway = client.state.stalled || client.transaction.open() || client.transaction.watched() > 0 ||
                         !clients_.env().transport.input(client.conn).empty();
  const bool is_asking = client.last_command == nullptr || protocol::is_sentinel_query(client.last_command->id);
  return client.replies.pending() > 0 && client.created_at <= unlisted_at_ && !client.state.closing &&
         !client.listens && !is_midway && !is_asking;
}

}  // namespace chainring::router
