// The links between this node and other nodes. It dials those that the chains need, and sends the chains' messages.
// It also pings the members whose witness this node is [second-opinion].
//
// **[accusation-lasts]** A node accuses a member that has been silent for a lease, if that member owes it an answer, or
// if a transaction, a move of keys or a subscription has asked for a link to it. The other end of a stalled link is
// accused even if it owes nothing. The node keeps dialling and accusing the member until their link is up again, even
// if they no longer share a chain. So the leader knows that a link is still bad while one end is excluded, and learns
// when it is mended.
//
// Thread-safety: none; one owner. It owns the links that it dials. The arguments of the constructor outlive it.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "node/chain/outgoing.h"
#include "node/limits/copy_window.h"
#include "node/member/node_view.h"
#include "node/member/round_trips.h"
#include "node/store/store.h"
#include "ring/witnesses.h"

namespace chainring::node {

// Takes the frames of other processes that the link itself does not handle.
class PeerFrameHandler {
 public:
  virtual ~PeerFrameHandler() = default;
  // `from` is kNoMember for a router, and for a node that the cluster map does not list.
  virtual void on_peer_frame(const peer::PeerIdentity& peer, MemberId from, ConnId via,
                             const protocol::Frame& frame) = 0;
};

class MemberLinks {
 public:
  MemberLinks(const NodeView& view, Store& store, PeerFrameHandler& handler, Transport& transport, Random& random)
      : view_(view), store_(store), handler_(handler), transport_(transport), random_(random) {}

  // Dials the members that the chains want links to, and closes the other links.
  void update();
  // Whether a link was asked for, or has come up or gone down, and not all concerned have heard of it.
  [[nodiscard]] bool has_news() const { return has_changed_ || !closed_.empty() || !fallen_silent_.empty(); }
  [[nodiscard]] uint64_t cross_zone_bytes() const { return cross_zone_bytes_; }
  [[nodiscard]] Micros next_tick() const;
  // Returns false when the event is of no link that this node has dialled to a member.
  [[nodiscard]] bool on_event(const NetEvent& event);

  // A link with the member, dialled by either; nullopt when none is up. Then one is dialled, and kept for a while.
  [[nodiscard]] std::optional<ConnId> link_to(MemberId member);
  // Whether the link that this node dials to the member has been silent or down for a lease.
  [[nodiscard]] bool is_silent(MemberId member) const;
  // The links of other nodes that have fallen silent since the last call. They stay open, but link_to() avoids them.
  [[nodiscard]] std::vector<ConnId> take_silent() { return std::exchange(fallen_silent_, {}); }
  // Links that were closed since the last call, whoever had dialled them; those of routers, too.
  [[nodiscard]] std::vector<ConnId> take_closed() { return std::exchange(closed_, {}); }
  // AcceptedLinks reports the links that other processes have dialled.
  void note_accepted(Incarnation peer, ConnId link);
  void note_closed(Incarnation peer, ConnId link);
  void note_silence(ConnId link, bool is_silent);
  // The newest link that the process has dialled, or kNoConn.
  [[nodiscard]] ConnId link_from(Incarnation peer) const;

  // Sends the view's cut number to all nodes and routers that have a link with this node [one-cut].
  void send_cut();
  // Sends the messages of the chains and of eviction. Call it at the end of a turn.
  void send_messages();

  // How many bytes of copies the link to a learner can take. Records go first: they are small, and clients wait for
  // them. While copying rests, there is room only for what writes have made due [copies-outrun-writes].
  [[nodiscard]] size_t room(MemberId member, bool is_resting) const;
  // Members that do not answer while something waits for them [gray-failure], or whose links drop large packets. Each
  // stays accused, and is dialled, until its link works again [accusation-lasts].
  [[nodiscard]] std::vector<MemberId> silent_members();
  [[nodiscard]] size_t count_up() const;

  void follow_table();
  void ping_watched();                                                 // call it in every heartbeat interval
  [[nodiscard]] std::vector<protocol::WatchedMember> watched() const;  // call silent_members() first

 private:
  [[nodiscard]] ConnId link_for(const ChainMessage& message) const;  // kNoConn without a link
  void send_long(ConnId link, ChainMessage& message);
  [[nodiscard]] bool is_gone(MemberId member) const;
  void send_cut(ConnId link);
  void on_frame(MemberId member, peer::PeerLink& link, const protocol::Frame& frame);
  void note_open(MemberId member, ConnId link);

  const NodeView& view_;
  Store& store_;
  PeerFrameHandler& handler_;
  Transport& transport_;
  Random& random_;
  std::map<Incarnation, ConnId> accepted_;
  std::map<MemberId, std::unique_ptr<peer::PeerLink>> links_;
  std::map<MemberId, CopyWindow> copies_;  // to learners, since their links are up
  std::map<MemberId, ConnId> open_;        // links that were up at the last update()
  std::map<MemberId, Micros> asked_for_;   // by link_to(), and until when
  std::set<MemberId> accused_;
  std::vector<ConnId> closed_;
  std::set<ConnId> silent_;  // of accepted_
  std::vector<ConnId> fallen_silent_;
  bool has_changed_ = false;              // since update()
  std::vector<MemberId> in_other_zones_;  // ascending
  uint64_t cross_zone_bytes_ = 0;
  std::vector<MemberId> displaced_;  // absent members whose addresses later members have
  ring::Witnesses witnesses_;
  std::map<MemberId, RoundTrips> watched_;
  std::vector<MemberId> wanted_;  // scratch memory
};

}  // namespace chainring::node
