#include "node/serve/accepted_links.h"

#include <algorithm>
#include <optional>

#include "base/text.h"

namespace chainring::node {
namespace {

using protocol::FrameType;

constexpr size_t kPeersMax = 4096;  // open links of routers and members
// Records and copies that are taken from one member in a turn. One may be longer. With elements of a large sorted set
// they are some milliseconds of work.
constexpr size_t kMemberBytesPerTurn = size_t{32} << 10;
// Elements of large values are copied in no useful order, so each of them costs some cache misses.
constexpr size_t kCopyWeight = 8;
// A router's link that was not read for so long is closed without reading it, since a write in its input may be as old.
// A link stays unread when this process stood still, or under backpressure. A router sends a write only within
// request-timeout-ms, and this node takes it no later than kUnreadMax after that. So no write arrives after its sender
// was forgotten as silent [run-once].
constexpr Micros kUnreadMax = 180 * kMicrosPerSecond;
static_assert(kRequestTimeoutMsMax * kMicrosPerMilli + kUnreadMax < SlotDeduplication::kSenderSilence);
// On an idle link a router sends a ping every third of a lease, which is shorter than the longest request timeout
// [times-fit].
static_assert(kRequestTimeoutMsMax * kMicrosPerMilli / 3 < kUnreadMax);

}  // namespace

void AcceptedLinks::on_handshake(ConnId conn, std::span<const std::string> said) {
  if (const std::optional<Address> to = peer::relay_target(said)) {
    const std::vector<protocol::TableMember>& members = view_.table.message().members;
    const bool known = std::any_of(members.begin(), members.end(),
                                   [&](const auto& one) { return Address{one.host, one.port} == *to; });
    return relays_.answer(log_, logged_refusals_, conn, said, view_.identity, known, view_.now.mono);
  }
  const auto theirs =
      peer::answer_peer(transport_, log_, logged_refusals_, conn, said, view_.identity, peers_.size(), kPeersMax);
  if (!theirs) return;
  Peer& peer = peers_.try_emplace(conn, *theirs, requests_.add_sender(conn, theirs->incarnation)).first->second;
  peer.read_at = view_.now.mono;
  // The peer dialled again. Frames that are still on the old link are outdated, and must not be handled after those on
  // the new one.
  if (const ConnId old = members_.link_from(peer.who.incarnation); old != kNoConn) drop(old);
  members_.note_accepted(peer.who.incarnation, conn);
  store_.chains().learner().ask();  // the peer may be the source of a copy
  store_.chains().acknowledgements().repeat_reports_to(view_.member_of(peer.who.incarnation));
  const bool is_short = memory_state_ != protocol::MemoryState();
  if (is_short && peer.is_router()) reply_frames_.send(conn, FrameType::memory_state, memory_state_);
  if (peer.is_router()) send_users(conn);
  on_peer_event({NetEvent::Kind::input, conn}, peer);
}

void AcceptedLinks::drop(ConnId conn) {
  const auto at = peers_.find(conn);
  if (at == peers_.end()) return;
  members_.note_closed(at->second.who.incarnation, conn);
  peers_.erase(at);
  requests_.remove_sender(conn);
  reply_frames_.forget(conn);
  transport_.close(conn);
}

void AcceptedLinks::tick() {
  relays_.tick(view_.now.mono);
  reply_frames_.send_pieces([this](ConnId conn) {
    const auto at = peers_.find(conn);
    if (at == peers_.end()) return;  // messages also leave on links that this node has dialled
    at->second.full = is_full(conn);
    update_reading(conn, at->second);
  });
}

bool AcceptedLinks::on_event(const NetEvent& event) {
  if (relays_.owns(event.conn)) {
    relays_.on_event(event, view_.now.mono);
    return true;
  }
  const auto peer = peers_.find(event.conn);
  if (peer == peers_.end()) return false;
  on_peer_event(event, peer->second);
  return true;
}

void AcceptedLinks::on_peer_event(const NetEvent& event, Peer& peer) {
  switch (event.kind) {
    case NetEvent::Kind::closed:
      return drop(event.conn);
    case NetEvent::Kind::drained:
      peer.full = is_full(event.conn);
      return update_reading(event.conn, peer);
    case NetEvent::Kind::input:
      break;
    default:
      return;
  }
  if (is_stale(peer)) {
    log_.info(concat("link of router ", peer.who.id, " closed: its requests were not read for ",
                     (view_.now.mono - peer.read_at) / kMicrosPerSecond, " s"));
    return drop(event.conn);
  }
  if (!take_frames(event.conn, peer)) {
    log_.warning(concat("link of ", role_name(peer.who.role), " ", peer.who.id, " closed: it sent malformed bytes"));
    drop(event.conn);
  }
}

// Requests are read only while there is room for their replies and ops [memory-backpressure], and until the link's
// share of the turn is used up. Members have a share too, but are heard under backpressure: their acknowledgements end
// it.
bool AcceptedLinks::take_frames(ConnId conn, Peer& peer) {
  const bool waited = std::exchange(peer.waits_for_turn, false);
  peer.share.begin(view_.turn);
  const std::string_view input = transport_.input(conn);
  size_t taken = 0;
  size_t member_bytes = 0;  // weighted by what they cost
  protocol::FrameState state = protocol::FrameState::ready;
  for (protocol::Frame frame;; taken += frame.size) {
    state = protocol::parse_frame(input.substr(taken), frame);
    if (state != protocol::FrameState::ready) break;
    if (!transport_.version().accept_frame(frame.version, peer.who.is_version_trusted)) return false;
    peer.waits_for_turn = !peer.is_router() && member_bytes >= kMemberBytesPerTurn;
    const size_t unsent = peer.is_router() ? transport_.unsent(conn) : 0;
    if (peer.waits_for_turn || (peer.is_router() && !may_take(conn, peer, unsent))) break;
    member_bytes += frame.type == FrameType::copy_part ? kCopyWeight * frame.size : frame.size;
    if (frame.type == FrameType::request) {
      if (take_requests(conn, peer, frame.payload)) continue;
      break;
    }
    std::shared_ptr<const std::string> owner;
    const bool is_piece = frame.type == FrameType::piece;
    if (is_piece && peer.pieces.add(frame, owner) == protocol::FrameState::error) return false;
    on_frame(conn, peer, frame);
    if (!peer.is_router()) continue;
    peer.share.add_request(frame.size);
    peer.share.add_reply(std::max(transport_.unsent(conn), unsent) - unsent);
  }
  if (peer.is_router()) {
    store_.memory.update_backpressure();
    peer.full = is_full(conn);
  }
  if (peer.waits_for_turn && !waited) waiting_.push_back(conn);
  note_read(peer, taken, state == protocol::FrameState::need_more ? 0 : input.size() - taken);
  transport_.consume(conn, taken);
  update_reading(conn, peer);
  return state != protocol::FrameState::error;
}

[[gnu::always_inline]] inline bool AcceptedLinks::may_take(ConnId conn, Peer& peer, size_t unsent) {
  store_.memory.update_backpressure();
  const bool is_backed_up = reply_frames_.has_pieces() ? is_full(conn) : unsent > RouterRequests::kReplyBacklogMax;
  if (is_backed_up || store_.memory.backpressure()) return false;
  peer.waits_for_turn = peer.share.used_up();
  return !peer.waits_for_turn;
}

// Returns false if some requests of the batch have to wait. Its frame then stays in the input. The limits are checked
// between the requests, because each of them may have a long reply.
bool AcceptedLinks::take_requests(ConnId conn, Peer& peer, std::string_view items) {
  size_t unsent = transport_.unsent(conn);
  while (peer.batch_taken < items.size()) {
    const std::span<const RouterRequests::Parsed> requests = requests_.parse_batch(items.substr(peer.batch_taken));
    if (requests.empty()) break;  // the rest is malformed
    for (const RouterRequests::Parsed& request : requests) {
      requests_.submit(peer.sender, request);
      peer.batch_taken += request.size;
      const size_t before = std::exchange(unsent, transport_.unsent(conn));
      peer.share.add_request(request.size);
      peer.share.add_reply(std::max(unsent, before) - before);
      if (peer.batch_taken < items.size() && !may_take(conn, peer, unsent)) return false;
    }
  }
  peer.batch_taken = 0;
  return true;
}

// `left`: the bytes of whole frames that were not handled. A link that is always busy may never be read to its end. So
// the end of the input is marked, and when the mark is reached, all that had arrived by then has been handled.
void AcceptedLinks::note_read(Peer& peer, size_t taken, size_t left) {
  if (left == 0) {
    peer.read_at = view_.now.mono;
    peer.unread_to_mark = 0;
    return;
  }
  const bool reached = peer.unread_to_mark > 0 && peer.unread_to_mark <= taken;
  if (reached) peer.read_at = peer.marked_at;
  if (peer.unread_to_mark > taken) {
    peer.unread_to_mark -= taken;
    return;
  }
  peer.unread_to_mark = left;
  peer.marked_at = view_.now.mono;
}

bool AcceptedLinks::is_full(ConnId conn) const {
  return reply_frames_.backlog(conn) > RouterRequests::kReplyBacklogMax;
}

bool AcceptedLinks::is_stale(const Peer& peer) const {
  return peer.is_router() && view_.now.mono - peer.read_at > kUnreadMax;
}

void AcceptedLinks::update_reading(ConnId conn, const Peer& peer) {
  const bool wanted = !peer.is_router() || (!peer.full && !store_.memory.backpressure());
  transport_.set_reading(conn, wanted && !peer.waits_for_turn);
}

void AcceptedLinks::resume(const std::vector<ConnId>& links) {
  for (const ConnId conn : links) {
    if (const auto peer = peers_.find(conn); peer != peers_.end()) {
      peer->second.waits_for_turn = false;
      on_peer_event({NetEvent::Kind::input, conn}, peer->second);
    }
  }
}

void AcceptedLinks::on_frame(ConnId conn, Peer& peer, const protocol::Frame& frame) {
  const MemberId from = peer.who.role == peer::PeerRole::node ? view_.member_of(peer.who.incarnation) : kNoMember;
  switch (frame.type) {
    case FrameType::timed_ping:
      return peer::send_pong(transport_, conn, FrameType::timed_pong);
    case FrameType::ping:
      return peer::send_pong(transport_, conn);
    case FrameType::piece:  // not the last one
      return;
    case FrameType::request:  // one large request, which came in pieces
      for (const RouterRequests::Parsed& request : requests_.parse_batch(frame.payload)) {
        requests_.submit(peer.sender, request);
      }
      return;
    case FrameType::slots_request:
      return requests_.on_slots_request(conn, frame.payload);
    case FrameType::stop_waiting:
      return requests_.on_stop_waiting(conn, frame.payload);
    case FrameType::between_routers:
      return pass_on(conn, peer, frame);
    case FrameType::listeners:
      if (!std::exchange(peer.listens, true) && !peer.is_router()) send_users(conn);
      [[fallthrough]];
    default:
      return handler_.on_peer_frame(peer.who, from, conn, frame);
  }
}

void AcceptedLinks::pass_on(ConnId conn, const Peer& peer, const protocol::Frame& frame) {
  using Kind = protocol::BetweenRouters::Kind;
  protocol::BetweenRouters said;
  std::string_view tail;
  if (!peer.is_router() || !frame.split(said, tail)) return;
  protocol::BetweenRouters passed;
  passed.kind = Kind::passed;
  passed.call = said.call;
  for (const auto& [link, other] : peers_) {
    const bool addressed = said.to == 0 || said.to == other.who.incarnation;
    if (!other.is_router() || link == conn || !addressed) continue;
    const bool too_much = transport_.unsent(link) > RouterRequests::kReplyBacklogMax / 4;
    if (said.kind == Kind::monitored && too_much) continue;  // who watches misses some lines, and no client waits
    std::string* const out = transport_.output(link);
    if (out == nullptr) continue;
    protocol::append_frame(*out, protocol::label(frame.type, transport_), said, tail);
    ++passed.routers;
  }
  if (said.kind == Kind::call || said.kind == Kind::redirected) reply_frames_.send(conn, frame.type, passed);
}

void AcceptedLinks::tell_memory_state(const protocol::MemoryState& memory_state) {
  if (std::exchange(memory_state_, memory_state) == memory_state) return;
  for (const auto& [conn, peer] : peers_) {
    if (peer.is_router()) reply_frames_.send(conn, FrameType::memory_state, memory_state_);
  }
}

void AcceptedLinks::tell_users(std::shared_ptr<const protocol::Users> users) {
  users_ = std::move(users);
  for (const auto& [conn, peer] : peers_) {
    if (peer.is_router() || peer.listens) send_users(conn);
  }
}

// The frame is not sent in pieces, which later frames could pass.
void AcceptedLinks::send_users(ConnId conn) {
  if (users_ != nullptr) protocol::send_frame(transport_, conn, FrameType::users, users_->list());
}

void AcceptedLinks::confirm_alive() {
  if (!store_.memory.backpressure()) return;
  for (const auto& [conn, peer] : peers_) {
    if (peer.is_router()) peer::send_pong(transport_, conn);
  }
}

size_t AcceptedLinks::count_routers() const {
  return static_cast<size_t>(std::ranges::count_if(peers_, [](const auto& peer) { return peer.second.is_router(); }));
}

}  // namespace chainring::node
