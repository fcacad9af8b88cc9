// Keeps a node or a router linked to the leader of the Raft group. It tries the known coordinators in turn, follows
// NotLeader, and begins again when the link breaks or the leader falls silent.
// The table says which coordinators there are. The configured ones serve to find the first table, and are tried again
// after all of the table's were tried in vain. When the leader does not answer but another coordinator hears it, the
// link goes through that coordinator (peer/relay.h).
// It logs a warning when the leader grants leases of another length than this process' settings were checked for
// [times-fit].
//
// **[far-leader-reached]** A handshake gets 200 ms at first, and twice as long after each timeout, up to 1 s. A quick
// answer from a coordinator on the same host does not shorten the time that the leader gets. Timeouts with other
// coordinators count too, if they came before the leader was named, because the whole network may have become slow.
// After a timeout with the leader, the process returns to the coordinator that has named it, because the others may be
// cut off too. A leader that has closed or refused the connection counts as dead, and is not reached by a relay.
//
// Thread-safety: none; one owner.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/settings/settings.h"
#include "peer/peer.h"
#include "protocol/wire/messages.h"

namespace chainring::peer {

class CoordinatorLink {
 public:
  // Each coordinator that refuses this process is logged once; so are leases of another length than lease-ms.
  CoordinatorLink(Transport& transport, Random& random, Log& log, const Settings& settings);

  // Takes the coordinators of a newer table. Keeps the present link when its address is still listed or when it leads.
  // An empty list is ignored.
  void follow(const std::vector<protocol::CoordinatorAddress>& coordinators, Micros now);

  // Takes a changed setting `coordinators`, which matters only while no leader is known [hosts-follow].
  void configure(const Settings& settings) {
    if (!leads_) follow_setting(settings);
  }

  // The owner has applied a table of this generation. A leader that grants for an earlier generation was replaced: its
  // link is closed, and its frames are not handed on [next-generation].
  void set_generation(uint64_t generation) { generation_ = generation; }

  void tick(Micros now, const PeerIdentity& ours);
  [[nodiscard]] Micros next_tick() const;
  // Whether the event is of this link's connection. A coordinator counts as the leader from the first frame that only a
  // leader sends (grant, table). `up` means only that the handshake is done.
  [[nodiscard]] bool owns(ConnId conn) const { return link_.conn() == conn && conn != kNoConn; }
  PeerLink::Change on_event(const NetEvent& event, Micros now, const PeerIdentity& ours);
  // Handles NotLeader frames, by dialling another coordinator; all other frames go to on_frame.
  void frames(Micros now, const std::function<void(const protocol::Frame&)>& on_frame);
  // The owner has waited too long for an answer from this coordinator: tries the next.
  void suspect(Micros now);
  // The owner was told (ReplyStatus::not_leader) who leads; the host is empty when that is unknown. `heard`: the
  // coordinator that said so hears the leader.
  void redirect(const Address& leader, Micros now, bool heard = false);

  [[nodiscard]] PeerLink& link() { return link_; }
  [[nodiscard]] bool up() const { return link_.up(); }
  // Whether no coordinator runs, as far as this process can know: all were dialled in vain, and none was merely silent.
  [[nodiscard]] bool none_runs() const { return refusals_ >= coordinators_.size(); }

 private:
  void follow_setting(const Settings& settings);
  void add_configured(std::vector<Address>& addresses) const;
  void lost(Micros now);
  void dial_next(Micros now);
  void dial_out_of_turn(const Address& address, Micros now);
  void dial(const Address& address, Micros now, const Address& via = {});
  void leader_unknown(Micros now);
  void avoid(Micros now, bool silent, bool round);
  [[nodiscard]] bool avoids(const Address& address, Micros now) const;
  [[nodiscard]] Micros leaderless_until() const;
  void check_lease(Micros granted);

  ClusterVersion& version_;
  Random& random_;
  Log& log_;
  LoggedRefusals logged_refusals_;
  const Micros lease_;    // the setting lease-ms
  Micros granted_lease_;  // from the newest grant
  std::string setting_;   // the text of the next member
  std::vector<Address> configured_;
  std::vector<Address> coordinators_;  // the table's, then the configured ones that the table does not list
  size_t listed_ = 0;                  // how many of them are from the table
  size_t current_ = 0;
  PeerLink link_;
  // Dials since a leader was last heard. The first round of dials goes without waiting; later ones wait longer and
  // longer.
  size_t dials_ = 0;
  BackOff back_off_;
  size_t refusals_ = 0;               // dials in a row that were refused at once
  uint64_t generation_ = 0;           // leaders of older generations are not followed
  bool leads_ = false;                // the present coordinator has sent a frame that only a leader sends
  Micros leaderless_since_ = kNever;  // since when the present coordinator has not known who leads
  // The leader that a coordinator has named last, and how long a handshake with it may take. That time grows with each
  // timeout, and no handshake with another coordinator shortens it [far-leader-reached].
  struct Named {
    Address address;
    Micros handshake_within = 0;
    Address heard_by = {};  // the coordinator that has named it, if that one hears it
  } named_;
  // The coordinator that failed last. Followers go on naming a dead leader until they have elected another.
  struct Avoided {
    Address address;
    Micros until = 0;
    bool silent = false;   // it did not answer, but others may still reach it
    bool skipped = false;  // one round of dials has skipped it
  } avoided_;
};

}  // namespace chainring::peer
