#include "node/serve/accepted_links.h"

#include <algorithm>
#include <optional>

#include "base/text.h"
#include "peer/path_check.h"

namespace chainring::node {
namespace {

using protocol::FrameType;

constexpr size_t kPeersMax = 4096;  // open links of routers and members
constexpr size_t kAbandonedMax = size_t{1} << 16;
// Records and copies that are taken from one member in a turn. One may be longer. With elements of a large sorted set
// they are some milliseconds of work.
constexpr size_t kMemberBytesPerTurn = size_t{32} << 10;
// The input of all links may grow to this size while replies wait. It is well above what a router queues [link-line].
constexpr size_t kBlockedInputBytesMax = 4 * AcceptedLinks::kReadAheadBytesMax;
// Elements of large values are copied in no useful order, so each of them costs some cache misses.
constexpr size_t kCopyWeight = 8;
// A record that combines long strings has few bytes, so its work counts instead [combined-everywhere].
constexpr uint64_t kNanosPerMemberByte = 128;
// A router's link that was not read for so long is closed without reading it, since a write in its input may be as old.
// A link stays unread when this process stood still, or under backpressure. A router sends a write only within
// request-timeout-ms, and this node takes it no later than kUnreadMax after that. So no write arrives after its sender
// was forgotten as silent [run-once].
constexpr Micros kUnreadMax = 180 * kMicrosPerSecond;
static_assert(kRequestTimeoutMsMax * kMicrosPerMilli + kUnreadMax < SlotDeduplication::kSenderSilence);
// On an idle link a router sends a ping every third of a lease, which is shorter than the longest request timeout
// [times-fit].
static_assert(kRequestTimeoutMsMax * kMicrosPerMilli / 3 < kUnreadMax);
// Routers hear of a queue well before they would take this node for silent [queue-is-no-failure].
constexpr Micros kBusyInterval = 20 * kMicrosPerMilli;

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
  if (!peer.is_router()) store_.chains().learner().ask();  // the peer may be the source of a copy
  store_.chains().acknowledgements().repeat_reports_to(view_.member_of(peer.who.incarnation));
  if (state_ != protocol::NodeState() && peer.is_router())
    protocol::send_frame(transport_, conn, FrameType::node_state, state_);
  if (peer.is_router()) revocations_.add(conn);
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
  reply_frames_.send_pieces();
  const Micros now = view_.now.mono;
  const RequestScheduler& scheduler = requests_.scheduler();
  const bool is_working =
      store_.executions.has_commands() || (!scheduler.empty() && scheduler.advanced_at() + kBusyInterval > now);
  const bool tells = is_working && now >= busy_at_;
  if (!is_working || tells || busy_at_ == kNever) busy_at_ = is_working ? now + kBusyInterval : kNever;
  recheck_at_ = has_blocked_ ? now + kBusyInterval : kNever;
  if (!std::exchange(has_blocked_, false) && !tells) return;
  for (auto& [conn, peer] : peers_) {
    if (tells && peer.is_router()) say_busy(conn);
    has_blocked_ |= peer.is_blocked;
    if (peer.is_blocked && transport_.backlog_sent(conn) > peer.clears_at)
      peer.allowed_bytes = reply_frames_.bytes_of(conn) + session::kTurnBytesMax;
    if (peer.is_blocked && has_room(conn, peer, transport_.unsent(conn)) && !std::exchange(peer.waits_for_turn, true))
      waiting_.push_back(conn);
  }
}

Micros AcceptedLinks::next_tick() const {
  if (reply_frames_.has_pieces_due() || (has_blocked_ && recheck_at_ == kNever)) return view_.now.mono;
  return std::min(relays_.next_tick(), recheck_at_);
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
      if (!peer.is_blocked) return;
      break;
    case NetEvent::Kind::input:
      if (!peer.waits_for_turn) break;
      if (peer.is_router()) scan_ahead(event.conn, peer, transport_.input(event.conn), 0);
      return;  // it goes on behind the others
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
  const bool was_blocked = std::exchange(peer.is_blocked, false);
  const size_t batch_taken = peer.batch_taken;
  if (was_blocked || peer.scanned != 0) scan_ahead(conn, peer, input, 0);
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
    if (frame.type == FrameType::abandoned_reads) scan_ahead(conn, peer, input, taken);
    std::shared_ptr<const std::string> owner;
    const bool is_piece = frame.type == FrameType::piece;
    if (is_piece && peer.pieces.add(frame, owner) == protocol::FrameState::error) return false;
    const uint64_t combined_before = store_.combined_nanos();
    on_frame(conn, peer, frame);
    member_bytes += (std::max(store_.combined_nanos(), combined_before) - combined_before) / kNanosPerMemberByte;
    if (!peer.is_router()) continue;
    peer.share.add_request(frame.size);
    peer.share.add_reply(std::max(transport_.unsent(conn), unsent) - unsent);
  }
  if (peer.is_router()) {
    store_.memory.update_backpressure();
    if (taken == input.size() && !peer.is_blocked) {
      peer.busy_at = kNever;
      if (!peer.abandoned.empty()) peer.abandoned.clear();
    } else {
      scan_ahead(conn, peer, input, taken);
      note_queue(conn, peer, taken > 0 || peer.batch_taken != batch_taken || !peer.is_blocked);
    }
  } else if (taken < input.size() && state == protocol::FrameState::need_more) {
    // A large frame may take longer than a lease on a thin link [thin-link].
    note_queue(conn, peer, true);
  }
  if (peer.is_blocked && (!was_blocked || peer.share.used_up() || taken > 0 || peer.allowed_bytes != 0))
    peer.clears_at = transport_.backlog_sent(conn) + reply_frames_.bytes_of(conn);
  peer.allowed_bytes = 0;
  peer.sender.has_blocked_input = peer.is_blocked;
  peer.scanned -= std::min(peer.scanned, taken);
  if (peer.waits_for_turn && !waited) waiting_.push_back(conn);
  note_read(peer, taken, state == protocol::FrameState::need_more ? 0 : input.size() - taken);
  transport_.consume(conn, taken);
  update_reading(conn, peer);
  return state != protocol::FrameState::error;
}

// Handles the frames from `from` on that must not wait behind requests, each of them once. A large ping is answered
// here, because the router cannot use the link before that.
[[gnu::noinline]] void AcceptedLinks::scan_ahead(ConnId conn, Peer& peer, std::string_view input, size_t from) {
  peer.scanned = std::clamp(peer.scanned, from, input.size());
  for (protocol::Frame frame;
       protocol::parse_frame(input.substr(peer.scanned), frame) == protocol::FrameState::ready;) {
    peer.scanned += frame.size;
    if (frame.type == FrameType::large_ping) peer::send_padded(transport_, conn, FrameType::large_pong);
    if (frame.type == FrameType::receipt) handler_.on_peer_frame(peer.who, kNoMember, conn, frame);  // it frees memory
    // The link closes after this frame, and what waits in it is then dropped [report-before-retry].
    if (frame.type == FrameType::crashed) handler_.on_peer_frame(peer.who, kNoMember, conn, frame);
    if (frame.type != FrameType::abandoned_reads || !peer.is_router()) continue;
    const auto abandoned = frame.read<protocol::AbandonedReads>();
    if (!abandoned || abandoned->ids.empty()) continue;
    requests_.scheduler().abandon(conn, abandoned->ids);
    peer.abandoned.insert(abandoned->ids.begin(), abandoned->ids.end());
    while (peer.abandoned.size() > kAbandonedMax) peer.abandoned.erase(peer.abandoned.begin());
  }
}

// A part of the peer's input is left, or has not arrived yet.
[[gnu::noinline]] void AcceptedLinks::note_queue(ConnId conn, Peer& peer, bool has_moved) {
  if (!has_moved) return;
  if (peer.is_blocked) requests_.give_turn_to_parked(conn);
  const bool tells = view_.now.mono >= peer.busy_at;
  if (tells || peer.busy_at == kNever) peer.busy_at = view_.now.mono + kBusyInterval;
  if (tells) say_busy(conn);
}

void AcceptedLinks::say_busy(ConnId conn) {
  if (transport_.unsent(conn) > RouterRequests::kReplyBacklogMax) return;
  peer::send_pong(transport_, conn, FrameType::busy);
}

[[gnu::always_inline]] inline bool AcceptedLinks::has_room(ConnId conn, const Peer& peer, size_t unsent) const {
  const bool is_backed_up = reply_frames_.has_pieces() ? reply_frames_.is_full(conn, store_.memory.queue_bytes_max())
                                                       : unsent > ReplyFrames::kBacklogBytesMax;
  if (is_backed_up && reply_frames_.bytes_of(conn) >= peer.allowed_bytes) return false;
  return !store_.memory.backpressure() && !store_.executions.is_full();
}

[[gnu::always_inline]] inline bool AcceptedLinks::may_take(ConnId conn, Peer& peer, size_t unsent) {
  store_.memory.update_backpressure();
  if (!has_room(conn, peer, unsent)) {
    peer.is_blocked = has_blocked_ = true;
    return false;
  }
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
      requests_.submit(peer.sender, request, !peer.abandoned.empty() && peer.abandoned.erase(request.head.id) != 0);
      peer.batch_taken += request.size;
      const size_t before = std::exchange(unsent, transport_.unsent(conn));
      peer.share.add_request(request.size + std::exchange(store_.unseen_cost, 0));
      peer.share.add_reply(std::max(unsent, before) - before);
      if (peer.batch_taken < items.size() && !may_take(conn, peer, unsent)) return false;
    }
  }
  peer.batch_taken = 0;
  return true;
}

void AcceptedLinks::on_slots_request(ConnId conn, Peer& peer, std::string_view payload) {
  protocol::SlotsRequest head;
  std::string_view body;
  const bool is_abandoned =
      !peer.abandoned.empty() && protocol::split_payload(payload, head, body) && peer.abandoned.erase(head.id) != 0;
  requests_.on_slots_request(conn, payload, is_abandoned);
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

bool AcceptedLinks::is_stale(const Peer& peer) const {
  return peer.is_router() && view_.now.mono - peer.read_at > kUnreadMax;
}

void AcceptedLinks::update_reading(ConnId conn, const Peer& peer) {
  const bool waits = peer.waits_for_turn || peer.is_blocked;
  if (!peer.is_router()) return transport_.set_reading(conn, !waits);
  if (!waits || transport_.input(conn).size() < kReadAheadBytesMax) return transport_.set_reading(conn, true);
  // A receipt or a list of abandoned reads may come behind all that its link had queued.
  size_t inputs = 0;
  for (const auto& link : peers_) inputs += transport_.input(link.first).size();
  const bool replies_wait = transport_.unsent(conn) > kOutputLowWater;
  transport_.set_reading(conn, replies_wait && inputs < kBlockedInputBytesMax);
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
    case FrameType::large_ping:
      return peer::send_padded(transport_, conn, FrameType::large_pong);
    case FrameType::ping:
      return peer::send_pong(transport_, conn);
    case FrameType::piece:            // not the last one
    case FrameType::abandoned_reads:  // see scan_ahead()
      return;
    case FrameType::spare_room:
      if (const auto spare = frame.read<protocol::SpareRoom>()) peer.sender.spare_room = spare->bytes;
      return;
    case FrameType::request:  // one large request, which came in pieces
      for (const RouterRequests::Parsed& request : requests_.parse_batch(frame.payload))
        requests_.submit(peer.sender, request);
      return;
    case FrameType::slots_request:
      return on_slots_request(conn, peer, frame.payload);
    case FrameType::stop_waiting:
      return requests_.on_stop_waiting(conn, frame.payload);
    case FrameType::between_routers:
      return pass_on(conn, peer, frame);
    default:
      return handler_.on_peer_frame(peer.who, from, conn, frame);
  }
}

void AcceptedLinks::tell_crash(std::string_view report) {
  const auto crash = decode<protocol::CrashReport>(report);
  if (!crash) return;
  for (const auto& [conn, peer] : peers_) {
    if (peer.is_router()) reply_frames_.send(conn, FrameType::crashed, *crash);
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

void AcceptedLinks::tell_state(const protocol::NodeState& state) {
  if (std::exchange(state_, state) == state) return;
  for (const auto& [conn, peer] : peers_) {
    if (peer.is_router()) protocol::send_frame(transport_, conn, FrameType::node_state, state_);
  }
}

void AcceptedLinks::check_silence(ConnId conn, Peer& peer) {
  const Micros interval = view_.settings.number(Setting::heartbeat_ms) * kMicrosPerMilli;
  const bool has_input = peer.waits_for_turn || peer.is_blocked;
  peer.quiet_for = has_input ? 0 : std::min(peer.quiet_for + interval, view_.now.mono - peer.read_at);
  // A peer pings an idle link several times in a lease [silent-head].
  const bool is_silent = peer.quiet_for >= view_.lease_length();
  reply_frames_.note_silence(conn, is_silent);
  if (!peer.is_router()) members_.note_silence(conn, is_silent);
  if (peer.quiet_for < peer::kUnheardLeases * view_.lease_length()) return;
  if (transport_.unsent(conn) <= kOutputLowWater)
    protocol::send_frame(transport_, conn, FrameType::unheard, protocol::Unheard{peer.quiet_for});
}

void AcceptedLinks::confirm_alive() {
  const bool has_queue =
      store_.memory.backpressure() || store_.chains().uncommitted_bytes() > ReplyFrames::kBacklogBytesMax;
  const bool is_moving = std::exchange(has_acknowledgement_, false) && has_queue;
  for (auto& [conn, peer] : peers_) {
    check_silence(conn, peer);
    if (!peer.is_router()) continue;
    if (is_moving) {
      say_busy(conn);
    } else if (store_.memory.backpressure() || store_.executions.is_full()) {
      peer::send_pong(transport_, conn);
    }
  }
}

size_t AcceptedLinks::bytes_in_flight() const {
  size_t bytes = 0;
  for (const auto& [conn, peer] : peers_) bytes += transport_.input(conn).size() + reply_frames_.bytes_of(conn);
  return bytes;
}

size_t AcceptedLinks::count_routers() const {
  return static_cast<size_t>(std::ranges::count_if(peers_, [](const auto& peer) { return peer.second.is_router(); }));
}

}  // namespace chainring::node
