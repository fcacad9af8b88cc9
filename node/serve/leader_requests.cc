#include "node/serve/leader_requests.h"

#include <utility>

#include "protocol/command/command.h"
#include "protocol/error_kind.h"
#include "protocol/lock_keys.h"
#include "protocol/wire/lock_messages.h"
#include "session/pubsub/tracking.h"

namespace chainring::node {
namespace {

constexpr std::string_view kTooMuchWaits =
    "-TRYAGAIN too many requests are waiting for the coordinators; the command was not executed, try again\r\n";
constexpr std::string_view kNoLeader =
    "-TRYAGAIN the coordinators have no leader within reach; the command was not executed, try again\r\n";
static_assert(kNoLeader.substr(1).starts_with(protocol::phrases::kNoLeader));

}  // namespace

void LeaderRequests::forward(const session::ClientRequest& request) {
  if (session::LockWaits::takes(request)) return lock_waits_.add(request);
  const bool changes_users = protocol::changes_users(*request.command);
  const bool writes = protocol::may_write(*request.command) || changes_users;
  if (writes && !changes_users && request.written != nullptr) request.written->add(kLocks);
  if (request.command->id == protocol::CommandId::script_exists) told_scripts_[request.ticket.client] = told(request);
  const bool of_ring = changes_users || (request.command->routing == protocol::Routing::coordinator &&
                                         !request.command->has(protocol::kLockCommand));
  uint16_t flags = protocol::request_flags(request.resp, writes);
  if (request.tracks && !request.command->has(protocol::kLockCommand)) flags |= protocol::kRequestTracks;
  submit(request.ticket, of_ring ? session::kRingPlace : kLocks, request.db, flags, request.bytes);
}

void LeaderRequests::forward(const session::ClientTransaction& transaction) {
  const uint16_t flags = protocol::request_flags(transaction.resp, transaction.writes) | protocol::kRequestTransaction;
  submit(transaction.ticket, kLocks, transaction.db, flags, transaction.payload);
}

// Which of the scripts that SCRIPT EXISTS asks for are known here, as '0' or '1' for each. The leader does not know
// those that EVAL has told.
std::string LeaderRequests::told(const session::ClientRequest& exists) const {
  std::string known;
  for (const std::string_view sha1 : exists.args.subspan(2)) {
    const engine::Database* const database = store_.database();
    known.push_back(database != nullptr && database->knows_script(sha1, store_.scripts.catalogue()) ? '1' : '0');
  }
  return known;
}

void LeaderRequests::submit(const session::Ticket& to, session::Place place, uint8_t db, uint16_t flags,
                            std::string_view bytes) {
  const Micros deadline = view_.now.mono + view_.request_timeout();
  if (count() == kRequestsMax || bytes_ + bytes.size() > kRequestBytesMax) {
    told_scripts_.erase(to.client);
    return clients_.complete(to, kTooMuchWaits);
  }
  sizes_[to.client] = bytes.size();
  bytes_ += bytes.size();
  dispatcher_.submit({place, db, flags, bytes, {to}, deadline, true}, view_.now.mono);
  clients_.hold(to.client, session::HoldReason::execution);  // later requests must not overtake it [client-order]
}

// Only routers lead a script on to other places.
void LeaderRequests::returned(const session::Dispatcher::Submission& request, session::Dispatcher::Return /*why*/) {
  answered(request.to, session::Ending::replied, protocol::error_reply(protocol::errors::kCrossSlot));
}

void LeaderRequests::answered(const session::Recipient& recipient, session::Ending ending, std::string_view reply) {
  const session::Ticket& to = recipient.ticket;
  bytes_ -= sizes_[to.client];
  sizes_.erase(to.client);
  if (ending == session::Ending::not_run) reply = kNoLeader;
  std::string exists;
  if (const auto told = told_scripts_.find(to.client); told != told_scripts_.end()) {
    exists = reply;
    size_t digit = exists.find('\n') + 2;  // "*2\r\n:0\r\n:1\r\n"
    for (const char known : told->second) {
      if (exists.starts_with('*') && digit < exists.size() && known == '1') exists[digit] = known;
      digit += 4;
    }
    told_scripts_.erase(told);
    reply = exists;
  }
  const std::vector<protocol::LockMessage> published = protocol::take_messages(reply);
  std::vector<protocol::SlotMessage> messages;
  messages.reserve(published.size());
  for (const auto& [sharded, channel, text] : published)
    messages.push_back(
        {{.kind = sharded ? protocol::ChannelKind::shard : protocol::ChannelKind::channel}, channel, text});
  channels_.publish_before(messages, {.receiver = this, .ticket = to, .came_at = view_.now.mono}, reply);
}

void LeaderRequests::release(Slot /*slot*/, const Destination& to, std::string_view reply) {
  clients_.complete(to.ticket, reply);
  clients_.release(to.ticket.client, session::HoldReason::execution);
}

void LeaderRequests::unsettled(Slot slot, const Destination& to) {
  release(slot, to, protocol::error_reply(protocol::errors::kOutcomeUnknown));
}

void LeaderRequests::on_reply(std::string_view payload) {
  protocol::Reply reply;
  std::string_view body;
  if (!protocol::split_payload(payload, reply, body)) {
    return log_.warning("a coordinator sent a malformed reply");
  }
  if (reply.status == protocol::ReplyStatus::not_leader) told_leader_ = peer::parse_address(body);
  const bool in_line = reply.status == protocol::ReplyStatus::in_line;
  session::Lane& lane = lanes_.leader();
  auto* const request = static_cast<session::Outstanding*>(in_line ? lane.find(reply.id) : lane.take(reply.id));
  if (request == nullptr) return;  // it was given up
  if (in_line) return dispatcher_.wait_on(*request, view_.now.mono + view_.request_timeout());
  dispatcher_.on_reply(*request, reply, body, view_.now.mono);
}

void LeaderRequests::on_script_ran(const protocol::Frame& frame) {
  const auto ran = frame.read<protocol::ScriptRan>();
  const auto* const request = ran ? static_cast<session::Outstanding*>(lanes_.leader().find(ran->request)) : nullptr;
  if (request != nullptr) clients_.script_ran(request->to.ticket, *ran);
}

void LeaderRequests::on_invalidated(const protocol::Frame& frame) {
  if (const auto invalidated = frame.read<protocol::Invalidated>()) clients_.tracking().invalidate(*invalidated);
}

void LeaderRequests::tick(peer::CoordinatorLink& coordinator) {
  if (const std::optional<Address> leader = std::exchange(told_leader_, std::nullopt)) {
    coordinator.redirect(*leader, view_.now.mono);
  }
  const ConnId conn = coordinator.up() ? coordinator.link().conn() : kNoConn;
  if (session::Lane& lane = lanes_.leader(); lane.conn() != conn) {
    clients_.tracking().forget_keys([this](std::string_view key) {  // [locks-tracked]
      return protocol::is_lock_key(key, view_.table.message().lock_prefixes, view_.table.placement());
    });
    for (session::InFlight* const lost : lane.close()) {
      dispatcher_.on_lost(static_cast<session::Outstanding&>(*lost), lane, view_.now.mono);
    }
    if (conn != kNoConn) lane.open_on(conn);
    dispatcher_.on_open(view_.now.mono);
  }
  dispatcher_.tick(view_.now.mono);
  lock_waits_.tick(view_.now.mono);
}

}  // namespace chainring::node
