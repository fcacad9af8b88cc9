// The links of processes that have dialled this node: routers, members that precede it in some chain, and processes
// that it relays. It answers their handshakes and takes their frames, which go to RouterRequests or the handler.
//
// Limits: the open links; and what one router's link may have done in a turn (session/client/turn_share.h).
//
// Thread-safety: none; one owner. Ownership: owns the links; the arguments of the constructor are not owned and outlive
// it.
#pragma once

#include <set>
#include <span>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "node/member/member_links.h"
#include "node/serve/revocation_relay.h"
#include "node/serve/router_requests.h"
#include "peer/peer.h"
#include "peer/relay.h"
#include "protocol/wire/frame.h"
#include "session/client/turn_share.h"

namespace chainring::node {

class AcceptedLinks {
 public:
  // While a router's requests wait, so much of its link is still read, to find its protocol::AbandonedReads.
  static constexpr size_t kReadAheadBytesMax = size_t{1} << 20;

  AcceptedLinks(const NodeView& view, Store& store, MemberLinks& members, RouterRequests& requests,
                ReplyFrames& reply_frames, RevocationRelay& revocations, PeerFrameHandler& handler,
                Transport& transport, Log& log)
      : view_(view),
        store_(store),
        members_(members),
        requests_(requests),
        reply_frames_(reply_frames),
        revocations_(revocations),
        handler_(handler),
        transport_(transport),
        log_(log) {
    store.memory.on_backpressure_change([this] {
      recheck_at_ = kNever;  // so that tick() is due at once
    });
  }

  // A peer has said its part of the handshake on the connection: `said`, as Clients::peer_args().
  void on_handshake(ConnId conn, std::span<const std::string> said);
  // Returns false when the event is of none of these links.
  [[nodiscard]] bool on_event(const NetEvent& event);

  // The links whose share of the last turn was used up. Take them at the beginning of a turn, and resume them behind
  // its events, when all others have had their share.
  [[nodiscard]] std::vector<ConnId> take_waiting() { return std::exchange(waiting_, {}); }
  void resume(const std::vector<ConnId>& links);
  [[nodiscard]] bool any_waiting() const { return !waiting_.empty(); }

  void tick();
  // Whether it needs one in every turn. Relayed bytes only put a deadline off, so they need none.
  [[nodiscard]] bool needs_ticks() const { return has_blocked_ || reply_frames_.has_pieces(); }
  [[nodiscard]] Micros next_tick() const;

  // Tells routers when this has changed.
  void tell_state(const protocol::NodeState& state);
  // Passes a crash report on to all routers, because they have no links with each other [report-before-retry].
  void tell_crash(std::string_view report);
  // Tells routers that this node is alive while it does not read their pings, and whether its chains are moving.
  // Also tells each peer whose link brings nothing [one-way-silence]. Call it in every heartbeat interval.
  void confirm_alive();
  void note_acknowledgement() { has_acknowledgement_ = true; }
  [[nodiscard]] size_t bytes_in_flight() const;  // of the requests and replies on the links of routers

  // Of routers and members.
  [[nodiscard]] size_t count() const { return peers_.size(); }
  [[nodiscard]] size_t count_routers() const;

 private:
  struct Peer {
    Peer(peer::PeerIdentity identity, RouterRequests::Sender& as_sender)
        : who(std::move(identity)), sender(as_sender) {}
    [[nodiscard]] bool is_router() const { return who.role == peer::PeerRole::router; }

    peer::PeerIdentity who;
    RouterRequests::Sender& sender;
    session::TurnShare share;
    peer::PieceReceiver pieces;
    bool waits_for_turn = false;  // its share of the turn is used up
    size_t batch_taken = 0;       // bytes of the requests in the first frame of its input that are submitted already
    bool is_blocked = false;      // its next request waits for room [work-needs-room]
    // Other work may keep the link full. The blocked request runs anyway when the replies before it have left.
    uint64_t clears_at = 0;        // a value of Transport::backlog_sent()
    size_t allowed_bytes = 0;      // of replies on the link, for one turn
    std::set<uint64_t> abandoned;  // the ids of such reads, while they may be in its input
    size_t scanned = 0;            // so much of its input has been searched by scan_ahead()
    Micros busy_at = kNever;       // when it is told next that its requests queue up here
    Micros read_at = 0;            // all bytes that had arrived by this time have been handled
    // A mark in the input: the bytes up to it had arrived by `marked_at`. Counted in bytes that are still to be
    // handled; 0 when there is no mark.
    size_t unread_to_mark = 0;
    Micros marked_at = 0;
    Micros quiet_for = 0;  // counted in heartbeats, so that a pause of this node adds little
  };

  void on_peer_event(const NetEvent& event, Peer& peer);
  [[nodiscard]] bool take_frames(ConnId conn, Peer& peer);  // false when they are malformed
  [[nodiscard]] bool may_take(ConnId conn, Peer& peer, size_t unsent);
  [[nodiscard]] bool take_requests(ConnId conn, Peer& peer, std::string_view items);
  void on_slots_request(ConnId conn, Peer& peer, std::string_view payload);
  void scan_ahead(ConnId conn, Peer& peer, std::string_view input, size_t from);
  void note_queue(ConnId conn, Peer& peer, bool has_moved);
  void say_busy(ConnId conn);
  void check_silence(ConnId conn, Peer& peer);
  void on_frame(ConnId conn, Peer& peer, const protocol::Frame& frame);
  void pass_on(ConnId conn, const Peer& peer, const protocol::Frame& frame);  // what a router says to others
  void update_reading(ConnId conn, const Peer& peer);
  [[nodiscard]] bool has_room(ConnId conn, const Peer& peer, size_t unsent) const;
  [[nodiscard]] bool is_stale(const Peer& peer) const;
  void note_read(Peer& peer, size_t taken, size_t left);
  void drop(ConnId conn);

  const NodeView& view_;
  Store& store_;
  MemberLinks& members_;
  RouterRequests& requests_;
  ReplyFrames& reply_frames_;
  RevocationRelay& revocations_;
  PeerFrameHandler& handler_;
  Transport& transport_;
  Log& log_;
  std::unordered_map<ConnId, Peer> peers_;
  std::vector<ConnId> waiting_;       // they go on in the next turn
  protocol::NodeState state_;         // as told to routers
  bool has_blocked_ = false;          // any peer may be blocked
  Micros recheck_at_ = kNever;        // of blocked peers
  bool has_acknowledgement_ = false;  // since the last confirm_alive()
  Micros busy_at_ = kNever;           // when all routers are told next that long commands queue up here
  peer::LoggedRefusals logged_refusals_;
  peer::Relays relays_{transport_};
};

}  // namespace chainring::node
