// Links between peers, and the frames on them (docs/wire.md). A link begins with the handshake of
// peer/handshake.h.
//
// **[one-way-silence]** Frames that arrive say nothing about the other direction. So a process also pings a node that
// it hears, after half a lease. A node that gets no byte on a link for two leases sends `unheard`. The link then counts
// as silent, unless the process that connected was paused itself.
//
// **[thin-link]** A link on which bytes get through is never silent or stalled, however long a frame takes. A node
// sends `busy` while a frame arrives bit by bit. With TLS, only whole records of up to 16 KiB count.
//
// Thread-safety: none; one owner. The Transport is not owned and outlives these.
#pragma once

#include <algorithm>
#include <functional>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "base/random.h"
#include "base/time.h"
#include "base/world/process.h"
#include "base/world/transport.h"
#include "peer/handshake.h"
#include "peer/pieces.h"
#include "protocol/wire/frame.h"

namespace chainring::peer {

// Remembers which refusals have been logged, because a refused peer dials again and again. Bounded: beyond 4096 of them
// it forgets all and begins anew.
class LoggedRefusals {
 public:
  // Whether this refusal is new since the peer was last accepted. `peer` is the peer's name for itself, or its host.
  bool is_new(std::string_view peer, std::string_view why);
  void accepted(std::string_view peer);

 private:
  std::set<std::pair<std::string, std::string>> told_;  // peer and reason
};

// Answers a finished handshake on `conn`: accepts the peer, or sends an error and closes the connection after it.
// `words` are those of Clients::peer_args(). `peers` of `peers_max` links are open already. `objection` is a reason to
// refuse even a peer that has proved itself; empty for none. Returns the peer when it was accepted.
[[nodiscard]] std::optional<PeerIdentity> answer_peer(Transport& transport, Log& log, LoggedRefusals& logged,
                                                      ConnId conn, std::span<const std::string> words,
                                                      const PeerIdentity& ours, size_t peers, size_t peers_max,
                                                      std::string_view objection = {});

// A node sends `unheard` when a link has brought it nothing for so many leases [one-way-silence].
inline constexpr Micros kUnheardLeases = 2;

// Answers a ping on `conn`, so that the dialler knows that this process is alive.
void send_pong(Transport& transport, ConnId conn, protocol::FrameType type = protocol::FrameType::pong);

// Takes the complete frames from the connection's input and gives them to `on_frame`, which may close the connection.
// Returns false when the stream is broken (a malformed frame): then the caller must close it. `pieces` puts large
// frames together, on links that have them. `is_version_trusted` is from the PeerIdentity of the sender.
bool consume_frames(Transport& transport, ConnId conn, const std::function<void(const protocol::Frame&)>& on_frame,
                    PieceReceiver* pieces = nullptr, bool is_version_trusted = false);

// Growing waits between attempts. Each is drawn from the upper half of a bound that doubles from 40 ms to `most`, so
// that processes that lost the same peer do not come back at the same moment.
class BackOff {
 public:
  explicit BackOff(Micros most) : most_us_(most) {}
  [[nodiscard]] Micros next(Random& random);
  void reset() { bound_us_ = 0; }

 private:
  const Micros most_us_;
  Micros bound_us_ = 0;
};

// A link that this process dials and keeps up. It connects, shakes hands, and connects again after a growing wait with
// jitter (20 ms to 500 ms). Frames sent while it is down are dropped.
class PeerLink {
 public:
  // What on_event() has changed.
  enum class Change { none, up, down };

  PeerLink(Transport& transport, Random& random, PeerTarget target, Address address);
  ~PeerLink();  // closes
  PeerLink(const PeerLink&) = delete;
  PeerLink& operator=(const PeerLink&) = delete;

  [[nodiscard]] const Address& address() const { return address_; }
  void set_address(Address address, Micros now);  // when it differs, closes the link and dials anew
  // Closes the link, and dials `address` at that time, even if it is the present one. With a host in `via` the link
  // goes through that process for kRelayDuration, and then directly again. When the direct way fails then, the next
  // relay lasts twice as long, up to kRelayDurationMax.
  static constexpr Micros kRelayDuration = 30 * kMicrosPerSecond;
  static constexpr Micros kRelayDurationMax = 600 * kMicrosPerSecond;
  void redial(Address address, Micros dial_at, Address via = {});
  // The next dial, and only that one, goes through `via`. REQUIRES: conn() == kNoConn.
  void dial_via(Address via) { via_ = std::move(via); }
  // Whether the link goes through another process, or will when it is dialled.
  [[nodiscard]] bool is_relayed() const { return !via_.host.empty(); }
  // How the link failed last: whether the other end was silent, rather than closing or refusing; and whether the link
  // was relayed.
  [[nodiscard]] bool timed_out() const { return timed_out_; }
  // Whether the link is down because its last dial was refused, or because the owner has dropped it.
  [[nodiscard]] bool is_refused() const { return !up_ && was_refused_; }
  [[nodiscard]] bool failed_relayed() const { return failed_relayed_; }

  // Watches the link from now on. When nothing came from the other end for a third of `timeout`, a `ping` is sent.
  // Without an answer after all of `timeout` the link is closed and dialled anew. TCP alone would wait for minutes
  // when a cable is cut or a process is frozen.
  // Time in which this process itself stood still does not count. next_tick() asks for a tick every third of
  // `timeout`, so more than half of it without a tick means standing still.
  // While more bytes wait to leave than the system takes, every byte that it does take counts as a sign of life: the
  // other end may need long to read what stands before the ping.
  void set_keepalive(Micros timeout) { keepalive_timeout_ = timeout; }
  // Whether the other end has been silent or unreachable for `how_long`. False before the first tick().
  [[nodiscard]] bool silent(Micros now, Micros how_long) const {
    return heard_at_ >= 0 && now - heard_at_ >= how_long && (!up_ || pinged_at_ > heard_at_);
  }

  // The rest of this block concerns watched links to nodes. After such a link has ended in silence, a new connection is
  // up only when a large ping has crossed it in both directions [large-packets].
  //
  // Whether the link was up, ended in silence, and is not up again.
  [[nodiscard]] bool fell_silent() const { return !up_ && path_.fell_silent; }
  // Whether a large ping has failed since the link was last up. Handshakes are no sign of life meanwhile.
  [[nodiscard]] bool is_stalled() const { return path_.is_stalled; }
  // Whether the link has stalled since the last call.
  [[nodiscard]] bool take_stall() { return std::exchange(path_.has_new_stall, false); }
  // Sends a large ping if the link is up. If the path drops it, the link falls silent.
  void send_large_ping();
  // The next handshake is enough to bring the link up.
  void waive_path_check() { path_.needs_check = false; }
  // The other end has sent `unheard`. The next tick() closes the link, unless this process has stood still
  // [one-way-silence].
  void on_unheard(const protocol::Frame& frame, Micros now);

  // The owner does not read the link at present, so the other end is not silent.
  void excuse_silence(Micros now) { heard_at_ = now; }
  // When the other end was last heard, or first dialled. -1 before the first tick() of a watched link.
  [[nodiscard]] Micros heard_at() const { return heard_at_; }
  // How long the last successful dial took, which is about three round trips.
  [[nodiscard]] Micros dial_took() const { return dial_took_; }
  // The timeout of the next handshake, in microseconds. Raising it affects the next dial, not one that is in flight.
  [[nodiscard]] Micros handshake_within() const { return handshake_within_; }
  void raise_handshake_timeout(Micros at_least) { handshake_within_ = std::max(handshake_within_, at_least); }
  // Dials directly and at once, with the first timeout and without a wait: earlier failures do not count any more.
  void dial_anew(Micros now);

  // Dials when it is time to. A handshake times out after 200 ms or twice dial_took(), and later ones after up to 1 s.
  // When the first packet of a connection is lost, the system sends it again only after a second, and a lease would be
  // over by then. A link to a coordinator keeps half of its last timeout, because the next one may be farther away.
  void tick(Micros now, const PeerIdentity& ours);
  [[nodiscard]] Micros next_tick() const;

  // Handles the events of its connection. `down` comes only for a link that was up. Frames may have come together with
  // the input that made it `up`, so call frames() then, too. REQUIRES: event.conn == conn().
  Change on_event(const NetEvent& event, Micros now, const PeerIdentity& ours);
  // Handles all complete frames; call it after `input` events while up. False: the stream broke and the link is down
  // now. A frame that came in pieces takes the place of its last one; the others are shown, too, as signs of progress.
  // REQUIRES: `on_frame` does not destroy this link. It may drop or redial it.
  bool frames(Micros now, const std::function<void(const protocol::Frame&)>& on_frame);
  void pause_frames() { is_paused_ = true; }  // for `on_frame`: the further frames stay for the next call

  [[nodiscard]] ConnId conn() const { return conn_; }  // kNoConn while waiting
  [[nodiscard]] bool up() const { return up_; }
  [[nodiscard]] const PeerIdentity& theirs() const { return handshake_.theirs(); }  // REQUIRES: up()
  // Why the link is down, for status and logs: "connection refused", "refused: another cluster" ...
  [[nodiscard]] std::string_view trouble() const { return trouble_; }
  void drop(Micros now);  // closes, and dials again after the wait

  // Appends a frame while the link is up. While it is down the frame is dropped silently.
  template <class Message>
  void send(protocol::FrameType type, const Message& message, std::string_view tail = {}) {
    if (up_) protocol::send_frame(transport_, conn_, type, message, tail);
  }

 private:
  void begin_handshake(const PeerIdentity& ours, const Address* relay_to);
  void continue_handshake(Micros now, const PeerIdentity& ours);
  void finish_handshake(Micros now);
  void continue_path_check(Micros now);
  void fail_path_check(Micros now);
  void come_up(Micros now);
  [[nodiscard]] bool checks_path() const;
  void send_ping(Micros now);
  void update_relay_history(Micros now);
  void fail(std::string trouble, Micros now, bool silent = false);
  void check_keepalive(Micros now);
  [[nodiscard]] Micros next_keepalive_check() const;

  Transport& transport_;
  Random& random_;
  const PeerTarget target_;
  Address address_;
  Address via_;  // without a host the link is direct
  ConnId conn_ = kNoConn;
  bool up_ = false;
  bool is_paused_ = false;
  DialHandshake handshake_;
  PieceReceiver pieces_;
  bool asks_relay_ = false;  // the present handshake is the relay's, not yet the other end's
  std::string trouble_;
  bool timed_out_ = false;
  bool was_refused_ = false;
  bool failed_relayed_ = false;
  Micros direct_at_ = kNever;  // when a relayed link is closed for a direct one
  // The last relayed link to an address that was not reached directly since.
  struct RelayHistory {
    Address to;
    Micros lasts = 0;
  } relay_history_;
  // What is known about the network path. It outlives the connections.
  struct Path {
    bool fell_silent = false;
    bool needs_check = false;  // until a direct connection has passed it
    bool is_stalled = false;
    bool has_new_stall = false;
  } path_;
  bool awaits_large_pong_ = false;
  // What tells whether the other end hears this one, on the present connection.
  struct Outbound {
    Micros pinged_at = 0;     // for any reason
    Micros steady_since = 0;  // the pings have been regular since then
    bool is_unheard = false;
  } outbound_;
  BackOff back_off_;
  Micros dial_at_ = 0;       // of the next dial, or of the one that is under way
  Micros handshake_within_;  // the timeout of the next handshake
  Micros dial_took_ = 0;
  Micros give_up_at_ = kNever;    // while dialling or shaking hands
  Micros keepalive_timeout_ = 0;  // 0: the link is not watched
  Micros heard_at_ = -1;          // when bytes last came from the other end, or when it was first dialled
  Micros pinged_at_ = -1;         // when the last ping was sent; it is unanswered while this is later than heard_at_
  Micros ticked_at_ = -1;
  uint64_t backlog_sent_ = 0;  // Transport::backlog_sent() at the last tick
};

}  // namespace chainring::peer
