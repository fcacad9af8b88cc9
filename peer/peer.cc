#include "peer/peer.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "base/beat.h"
#include "base/text.h"
#include "peer/path_check.h"
#include "peer/secret.h"
#include "protocol/resp.h"
#include "protocol/wire/messages.h"

namespace chainring::peer {
namespace {

constexpr Micros kBackOffFirst = 40 * kMicrosPerMilli;
constexpr Micros kPeerBackOffMax = 500 * kMicrosPerMilli;
constexpr Micros kHandshakeFirst = 200 * kMicrosPerMilli;
constexpr Micros kHandshakeMax = kMicrosPerSecond;
constexpr size_t kHandshakeReplyBytesMax = 512;

// A process that has nothing else to do sends its pings on a beat, so that it wakes once for all its quiet links.
constexpr Micros kPingBeatsPerTimeout = 9;

Micros ping_time(Micros heard_at, Micros timeout) {
  return next_beat(heard_at + timeout / 3 - 1, std::max<Micros>(1, timeout / kPingBeatsPerTimeout));
}

// The wait for the beat does not delay the end of a silent link. A ping that was later still gets its time.
Micros silence_limit(Micros heard_at, Micros pinged_at, Micros timeout) {
  return std::max(heard_at + timeout, pinged_at + timeout - timeout / 3 - timeout / kPingBeatsPerTimeout);
}

Micros handshake_timeout(Micros last_took) { return std::clamp(2 * last_took, kHandshakeFirst, kHandshakeMax); }

PeerIdentity with_versions(PeerIdentity ours, const Transport& transport) {
  ours.versions = transport.version().offer();
  return ours;
}

std::string host_of(const std::string& address) { return address.substr(0, address.rfind(':')); }

[[gnu::noinline]] bool take_piece(PieceReceiver& pieces, protocol::Frame frame,
                                  const std::function<void(const protocol::Frame&)>& on_frame) {
  std::shared_ptr<const std::string> owner;
  if (pieces.add(frame, owner) == protocol::FrameState::error) return false;
  on_frame(frame);
  return true;
}

[[gnu::flatten]] bool consume_until(Transport& transport, ConnId conn,
                                    const std::function<void(const protocol::Frame&)>& on_frame, PieceReceiver* pieces,
                                    bool is_version_trusted, const auto& is_closed, const bool& is_paused) {
  // The input is read once. Bytes that arrive later come with a later event, so a peer cannot keep this turn going for
  // ever.
  const std::string_view input = transport.input(conn);
  std::string_view rest = input;
  for (protocol::Frame frame; !rest.empty() && !is_paused; rest.remove_prefix(frame.size)) {
    const protocol::FrameState state = protocol::parse_frame(rest, frame);
    if (state == protocol::FrameState::error) return false;
    if (state == protocol::FrameState::need_more) break;
    if (!transport.version().accept_frame(frame.version, is_version_trusted)) return false;
    if (frame.type != protocol::FrameType::piece || pieces == nullptr) {
      on_frame(frame);
    } else if (!take_piece(*pieces, frame, on_frame)) {
      return false;
    }
    if (is_closed()) return true;  // on_frame has closed the connection
  }
  if (rest.size() < input.size()) transport.consume(conn, input.size() - rest.size());
  return true;
}

}  // namespace

bool LoggedRefusals::is_new(std::string_view peer, std::string_view why) {
  constexpr size_t kToldMax = 4096;  // as many as a cluster has members
  std::pair refusal{std::string(peer), std::string(why)};
  if (told_.contains(refusal)) return false;
  if (told_.size() >= kToldMax) told_.clear();
  told_.insert(std::move(refusal));
  return true;
}

void LoggedRefusals::accepted(std::string_view peer) {
  std::erase_if(told_, [peer](const auto& refusal) { return refusal.first == peer; });
}

std::optional<PeerIdentity> answer_peer(Transport& transport, Log& log, LoggedRefusals& logged, ConnId conn,
                                        std::span<const std::string> words, const PeerIdentity& ours, size_t peers,
                                        size_t peers_max, std::string_view objection) {
  const std::vector<std::string_view> views(words.begin(), words.end());
  Result<PeerIdentity> theirs = parse_peer_request(views);
  Result<std::string> reply = accept_peer(with_versions(ours, transport), words);
  if (reply.ok() && !objection.empty()) reply = refused_peer(ErrorCode::permission_denied, objection);
  if (reply.ok() && peers >= peers_max) reply = refused_peer(ErrorCode::resource_exhausted, "too many peers");
  std::string* out = transport.output(conn);
  if (out == nullptr) return std::nullopt;
  // A dialler of the wrong release gets the proof too, so that it can trust the version for which it exits.
  out->append(reply.ok() ? *reply : concat('-', reply.status().message(), "\r\n"));
  const Status accepted = reply.ok() ? agree_on_version(ours, *theirs, transport.version()) : reply.status();
  if (accepted.ok()) {
    if (!relay_target(words)) transport.mark_peer_link(conn);  // a relay carries the bytes of others
    logged.accepted(concat(role_name(theirs->role), ' ', theirs->id));
    return *std::move(theirs);
  }
  const std::string_view why = accepted.message();
  const std::string address = transport.peer_name(conn);
  const std::string who = theirs.ok() ? concat(role_name(theirs->role), ' ', theirs->id) : host_of(address);
  if (logged.is_new(who, why))
    log.stranger_warning(concat("refused ", who, " at ", address, ": ", why, " (logged once)"));
  transport.close_after_flush(conn);
  return std::nullopt;
}

void send_pong(Transport& transport, ConnId conn, protocol::FrameType type) {
  protocol::send_frame(transport, conn, type, protocol::Ping{});
}

bool consume_frames(Transport& transport, ConnId conn, const std::function<void(const protocol::Frame&)>& on_frame,
                    PieceReceiver* pieces, bool is_version_trusted) {
  return consume_until(
      transport, conn, on_frame, pieces, is_version_trusted, [&] { return transport.input(conn).empty(); }, false);
}

Micros BackOff::next(Random& random) {
  bound_us_ = bound_us_ == 0 ? kBackOffFirst : std::min(bound_us_ * 2, most_us_);
  const Micros half = bound_us_ / 2;
  return half + static_cast<Micros>(random.below(static_cast<uint64_t>(half) + 1));
}

PeerLink::PeerLink(Transport& transport, Random& random, PeerTarget target, Address address)
    : transport_(transport),
      random_(random),
      target_(std::move(target)),
      address_(std::move(address)),
      back_off_(kPeerBackOffMax),
      handshake_within_(kHandshakeFirst) {}

PeerLink::~PeerLink() {
  if (conn_ != kNoConn) transport_.close(conn_);
}

void PeerLink::set_address(Address address, Micros now) {
  if (address == address_) return;
  address_ = std::move(address);
  dial_anew(now);
}

void PeerLink::dial_anew(Micros now) {
  back_off_.reset();
  handshake_within_ = handshake_timeout(dial_took_);
  redial(std::move(address_), now);
}

void PeerLink::redial(Address address, Micros dial_at, Address via) {
  if (conn_ != kNoConn) transport_.close(conn_);
  conn_ = kNoConn;
  backlog_sent_ = 0;
  pieces_.clear();
  awaits_large_pong_ = false;
  up_ = false;
  address_ = std::move(address);
  via_ = std::move(via);
  dial_at_ = dial_at;
  direct_at_ = kNever;
  give_up_at_ = kNever;
}

void PeerLink::tick(Micros now, const PeerIdentity& ours) {
  ASSERT(ours.incarnation != 0, "a process draws its incarnation before it speaks to peers");
  if (keepalive_timeout_ > 0) check_keepalive(now);
  if (now >= direct_at_) redial(address_, now);
  if (conn_ == kNoConn) {
    if (now < dial_at_) return;
    dial_at_ = now;
    conn_ = transport_.connect(is_relayed() ? via_ : address_);
    give_up_at_ = now + handshake_within_;
  } else if (!up_ && now >= give_up_at_) {
    if (awaits_large_pong_) return fail_path_check(now);
    fail(concat("no answer to the handshake within ", handshake_within_ / kMicrosPerMilli, " ms"), now, true);
    handshake_within_ = std::min(2 * handshake_within_, kHandshakeMax);
  }
}

void PeerLink::check_keepalive(Micros now) {
  const Micros since_tick = ticked_at_ < 0 ? 0 : now - ticked_at_;
  ticked_at_ = now;
  if (heard_at_ < 0) heard_at_ = now;
  if (since_tick > keepalive_timeout_ / 2) {  // this process itself stood still
    heard_at_ = std::min(now, heard_at_ + since_tick);
    pinged_at_ = -1;
    outbound_.steady_since = now;
    if (awaits_large_pong_) give_up_at_ += since_tick;
  }
  if (!up_) return;
  if (outbound_.is_unheard) return fail("it receives nothing from this process", now, true);
  if (const uint64_t backlog_sent = transport_.backlog_sent(conn_); backlog_sent != backlog_sent_) {
    backlog_sent_ = backlog_sent;
    heard_at_ = now;
  }
  if (pinged_at_ <= heard_at_) {
    const bool is_quiet = now - heard_at_ >= keepalive_timeout_ / 3;
    const bool is_expected = checks_path() && now - outbound_.pinged_at >= keepalive_timeout_ / 2;  // [one-way-silence]
    if (is_quiet || is_expected) send_ping(now);
    if (is_quiet) pinged_at_ = now;
  } else if (now >= silence_limit(heard_at_, pinged_at_, keepalive_timeout_)) {
    fail(concat("it has been silent for ", (now - heard_at_) / kMicrosPerMilli, " ms"), now, true);
  }
}

bool PeerLink::checks_path() const { return keepalive_timeout_ > 0 && target_.role == PeerRole::node; }

void PeerLink::send_ping(Micros now) {
  send(protocol::FrameType::ping, protocol::Ping{});
  if (now - std::exchange(outbound_.pinged_at, now) > keepalive_timeout_) outbound_.steady_since = now;
}

void PeerLink::send_large_ping() {
  if (up_ && checks_path()) send_padded(transport_, conn_, protocol::FrameType::large_ping);
}

// The other end may have a shorter lease-ms, so its figure is compared with the timeout of this one.
void PeerLink::on_unheard(const protocol::Frame& frame, Micros now) {
  const Micros quiet_for = frame.read<protocol::Unheard>().value_or(protocol::Unheard{}).quiet_us;
  outbound_.is_unheard = now - outbound_.pinged_at <= keepalive_timeout_ &&
                         std::min(quiet_for, now - outbound_.steady_since) >= kUnheardLeases * keepalive_timeout_;
}

Micros PeerLink::next_tick() const {
  const Micros next = conn_ == kNoConn ? dial_at_ : std::min(give_up_at_, direct_at_);
  return keepalive_timeout_ == 0 ? next : std::min(next, next_keepalive_check());
}

// Asks for ticks also while there is nothing to do: a longer sleep could not be told from standing still.
Micros PeerLink::next_keepalive_check() const {
  const Micros third = keepalive_timeout_ / 3;
  const Micros next = ticked_at_ + third;
  if (!up_) return next;
  return std::min(next, pinged_at_ <= heard_at_ ? ping_time(heard_at_, keepalive_timeout_)
                                                : silence_limit(heard_at_, pinged_at_, keepalive_timeout_));
}

PeerLink::Change PeerLink::on_event(const NetEvent& event, Micros now, const PeerIdentity& ours) {
  ASSERT(event.conn == conn_ && conn_ != kNoConn, "a link is given the events of its own connection");
  switch (event.kind) {
    case NetEvent::Kind::connected:
      begin_handshake(ours, is_relayed() ? &address_ : nullptr);
      return Change::none;
    case NetEvent::Kind::input:
      if (up_ || (!path_.is_stalled && !asks_relay_)) heard_at_ = now;
      if (up_) return Change::none;
      continue_handshake(now, ours);
      if (awaits_large_pong_) continue_path_check(now);
      return up_ ? Change::up : Change::none;
    case NetEvent::Kind::closed: {
      const bool was_up = up_;
      fail(was_up ? "connection lost" : "connection refused", now);
      was_refused_ = !was_up;
      return was_up ? Change::down : Change::none;
    }
    case NetEvent::Kind::accepted:
    case NetEvent::Kind::ended:
    case NetEvent::Kind::broken:
    case NetEvent::Kind::drained:
      return Change::none;
  }
  return Change::none;
}

void PeerLink::begin_handshake(const PeerIdentity& ours, const Address* relay_to) {
  asks_relay_ = relay_to != nullptr;
  if (std::string* out = transport_.output(conn_))
    out->append(handshake_.begin(with_versions(ours, transport_), target_, relay_to, random_));
}

// A relayed link has two handshakes: the relay's, and then the other end's through the relay.
void PeerLink::continue_handshake(Micros now, const PeerIdentity& ours) {
  while (!up_ && !awaits_large_pong_) {
    const std::string_view input = transport_.input(conn_);
    const size_t end = input.substr(0, kHandshakeReplyBytesMax).find("\r\n");
    if (end == std::string_view::npos) {
      if (input.size() >= kHandshakeReplyBytesMax) fail(std::string(not_a_peer(input).message()), now);
      return;
    }
    const Result<std::string> next = handshake_.on_line(input.substr(0, end), ours);
    if (!next.ok()) return fail(std::string(next.status().message()), now);
    transport_.consume(conn_, end + 2);
    if (!handshake_.done()) {
      if (std::string* out = transport_.output(conn_)) out->append(*next);
    } else if (clusters_differ(ours, theirs())) {
      return fail(concat(kRefusedTrouble, "it belongs to cluster ", hex(theirs().cluster_id), ", and this process to ",
                         hex(ours.cluster_id)),
                  now);
    } else if (const Status agreed = agree_on_version(ours, handshake_.theirs(), transport_.version()); !agreed.ok()) {
      return fail(concat(kRefusedTrouble, agreed.message()), now);
    } else if (asks_relay_) {
      begin_handshake(ours, nullptr);
      give_up_at_ = now + handshake_within_;
    } else {
      finish_handshake(now);
    }
  }
}

void PeerLink::finish_handshake(Micros now) {
  transport_.mark_peer_link(conn_);
  dial_took_ = now - dial_at_;
  // The next dial may go to another coordinator. A near follower must not undo the patience that a far leader needs.
  const Micros kept = target_.role == PeerRole::coordinator ? handshake_within_ / 2 : 0;
  handshake_within_ = std::max(handshake_timeout(dial_took_), kept);
  if (!path_.needs_check || !checks_path()) return come_up(now);
  send_padded(transport_, conn_, protocol::FrameType::large_ping);
  awaits_large_pong_ = true;
  // Requests wait during the check, so it is short when a relay is known to work.
  const bool has_left_relay = !path_.fell_silent && !path_.is_stalled;
  give_up_at_ = now + (has_left_relay ? handshake_within_ : std::max(handshake_within_, keepalive_timeout_));
}

// The frames that come before the answer stay in the input, and the owner gets them once the link is up.
void PeerLink::continue_path_check(Micros now) {
  switch (check_path(transport_.input(conn_))) {
    case PathCheck::waits:
      return;
    case PathCheck::advances:
      give_up_at_ = std::max(give_up_at_, now + keepalive_timeout_);
      return;
    case PathCheck::passed:
      return come_up(now);
    case PathCheck::failed:
      return fail_path_check(now);
  }
}

void PeerLink::fail_path_check(Micros now) {
  if (!std::exchange(path_.is_stalled, true)) path_.has_new_stall = true;
  fail("small packets get through, but large ones do not; check the MTU", now, true);
}

void PeerLink::come_up(Micros now) {
  up_ = true;
  awaits_large_pong_ = false;
  heard_at_ = now;
  path_ = {.needs_check = path_.needs_check && is_relayed()};
  outbound_ = {now, now};
  trouble_.clear();
  back_off_.reset();
  give_up_at_ = kNever;
  update_relay_history(now);
}

// Each relay to the same address lasts twice as long as the one before, because trying the direct way again costs a
// pause.
void PeerLink::update_relay_history(Micros now) {
  const bool known = relay_history_.to == address_;
  if (is_relayed()) {
    relay_history_ = {address_, known ? std::min(2 * relay_history_.lasts, kRelayDurationMax) : kRelayDuration};
    direct_at_ = now + relay_history_.lasts;
  } else if (known) {
    relay_history_ = {};
  }
}

bool PeerLink::frames(Micros now, const std::function<void(const protocol::Frame&)>& on_frame) {
  if (!up_) return true;
  is_paused_ = false;
  if (consume_until(
          transport_, conn_, on_frame, &pieces_, theirs().is_version_trusted, [this] { return !up_; }, is_paused_))
    return true;
  fail("the other end sent a malformed frame", now);
  return false;
}

void PeerLink::drop(Micros now) { fail("dropped", now); }

void PeerLink::fail(std::string trouble, Micros now, bool silent) {
  trouble_ = std::move(trouble);
  if (up_ && silent) path_.fell_silent = path_.needs_check = true;
  timed_out_ = silent;
  was_refused_ = !silent;
  failed_relayed_ = is_relayed();
  redial(std::move(address_), now + back_off_.next(random_));
}

}  // namespace chainring::peer
