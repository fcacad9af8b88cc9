#include "coordinator/requests/replies.h"

#include "base/text.h"

namespace chainring::coordinator {

constexpr std::string_view kTooBusy = "TRYAGAIN the coordinators have too much to do; the command was not executed";

std::string Replies::not_leader_error() const {
  const std::string leader = host_and_port(group_.leader_address());
  return leader.empty() ? "-NOTLEADER the coordinators have no leader at the moment; try again\r\n"
                        : concat("-NOTLEADER this coordinator does not lead; ask ", leader, "\r\n");
}

void Replies::answer(const Origin& origin, protocol::ReplyStatus status, std::string_view body) {
  if (origin.link == kNoConn) {
    switch (status) {
      case ReplyStatus::done:
        return clients_.complete(origin.ticket, body);
      case ReplyStatus::bounced:
        return clients_.complete(origin.ticket, protocol::error_reply(kTooBusy));
      case ReplyStatus::unsettled:
        return outcome_unknown(origin);
      default:
        return clients_.complete(origin.ticket, not_leader_error());
    }
  }
  std::string* out = env_.transport.output(origin.link);
  if (out == nullptr) return;
  const bool sent_again = status == ReplyStatus::bounced || status == ReplyStatus::not_leader ||
                          status == ReplyStatus::unsettled || status == ReplyStatus::spans;
  if (Peer* peer = peers_.find(origin.link); sent_again && peer != nullptr) {
    peer->bounced = std::max(peer->bounced, origin.attempt);
  }
  const std::string leader = status == ReplyStatus::not_leader ? host_and_port(group_.leader_address()) : std::string();
  protocol::append_frame(*out, FrameType::reply,
                         protocol::Reply{origin.request, group_.leading() ? group_.term() : 0, status},
                         leader.empty() ? body : std::string_view(leader));
}

void Replies::send(ConnId link, protocol::FrameType type, std::string_view payload) {
  std::string* out = env_.transport.output(link);
  if (out == nullptr) return;
  protocol::append_frame(*out, type, [payload](std::string& body) { body.append(payload); });
}

ConnId Replies::link_of_head(Slot slot) const {
  for (const protocol::TableRange& range : ring_.ranges()) {
    if (slot < range.first || slot > range.last || range.chain.empty()) continue;
    const Member* head = ring_.member(range.chain.front());
    return head == nullptr ? kNoConn : peers_.link_of(head->listed.incarnation);
  }
  return kNoConn;
}

}  // namespace chainring::coordinator
