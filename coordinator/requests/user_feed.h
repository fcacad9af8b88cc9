// Sends the list of users to the other processes, and tells those without a lease for how long they may rely on theirs
// [admin-needs-contact].
//
// Thread-safety: none; one owner. What the constructor takes is not owned and outlives it. Times are monotonic.
#pragma once

#include "coordinator/group/peers.h"
#include "coordinator/state/state.h"
#include "session/clients.h"

namespace chainring::coordinator {

class UserFeed {
 public:
  UserFeed(const Environment& env, const State& state, RaftGroup& group, Peers& peers, session::Clients& clients)
      : env_(env), state_(state), group_(group), peers_(peers), clients_(clients) {}

  // ---- At every coordinator
  // Gives this process's own clients the users of its state. A follower also asks the leader. Call it in each turn,
  // after the entries have been applied.
  void follow();
  void on_leader_frame(const protocol::Frame& frame);

  // ---- At the leader
  // Sends the list, unless this link has had it, or the cluster has never had users.
  void send(ConnId conn);
  void on_query(ConnId conn, Peer& peer, const protocol::Frame& frame);
  // A majority has confirmed this leader in a round that began at this time.
  void note_confirmed(Micros began_at) { confirmed_at_ = std::max(confirmed_at_, began_at); }
  // The revision of the users that this process's own clients go by.
  [[nodiscard]] uint64_t own_revision() const { return clients_.users().list().revision; }
  // The error for a change of users that some process would not follow; otherwise empty.
  [[nodiscard]] std::string refuse_change() const;

 private:
  [[nodiscard]] std::string refuse_first_change() const;
  void send(ConnId conn, Peer& peer);
  void ask_leader();

  const Environment& env_;
  const State& state_;
  RaftGroup& group_;
  Peers& peers_;
  session::Clients& clients_;
  const Micros lease_us_ = env_.micros(Setting::lease_ms);
  Micros confirmed_at_ = INT64_MIN / 2;
  Micros ask_at_ = 0;
  uint64_t asked_with_ = 0;  // the revision in the last query
};

}  // namespace chainring::coordinator
