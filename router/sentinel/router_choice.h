// Chooses the router to which a Sentinel client is sent.
//
// The first choice for a host is made by rendezvous hashing (Thaler and Ravishankar 1998, "Using Name-Based Mappings to
// Increase Hit Rates") of its IP address over the addresses of the healthy routers [sentinel-agreement]. That choice is
// proposed to the leader as an assignment, and holds for as long as the chosen router is up [sentinel-stays].
//
// A loopback address means something else on each host. So routers that announce one name only each other, and the
// other routers never name them.
//
// A router that does not serve leaves itself out. If no other router is up, it names itself. A router that is cut off
// [cut-off-router] also avoids the hosts of the nodes that it still reaches. Their routers are on its side of the
// partition, although its last list calls them healthy. A worker that hears the leader goes by the list instead,
// because other workers may serve at its address.
//
// **[sentinel-replicas]** A client's replicas are the healthy routers besides its master, or else the master itself.
// The list is never empty, because redis-py would then ask every Sentinel, also a dead one. Each has the flags
// `slave,disconnected`. A router says that it is a master, so ioredis and Predis would fail on it when they check the
// role. They skip a disconnected replica, and redis-py does not.
//
// Thread-safety: a plain value.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/wire/router_messages.h"

namespace chainring::router {

class RouterChoice {
 public:
  using Listed = protocol::ListedRouter;

  RouterChoice() = default;
  explicit RouterChoice(Listed self) : self_(std::move(self)) {}

  void apply(const protocol::RouterList& list);
  // A router that does not serve names the others, even before the leader's list says so.
  void set_serving(bool serving) { serving_ = serving; }
  [[nodiscard]] bool serving() const { return serving_; }
  // The hosts that are cut off together with this router. Their routers are named only if no other router is up.
  void set_cut_off_hosts(std::set<std::string> hosts) { cut_off_hosts_ = std::move(hosts); }
  [[nodiscard]] const std::set<std::string>& cut_off_hosts() const { return cut_off_hosts_; }

  // The client at "host:port" has asked for its master, so its host keeps the present answer.
  void assign(std::string_view client);
  // The client is connected, so the assignment of its host must not expire. Does nothing if there is none.
  void renew(std::string_view client);
  // What the next heartbeat tells the leader. A new assignment is repeated until the leader's list has one.
  [[nodiscard]] std::vector<protocol::Assignment> take_proposals();
  [[nodiscard]] bool has_assignments() const { return !assigned_.empty(); }
  [[nodiscard]] bool is_assigned(std::string_view client) const { return assigned_.contains(group_of(client)); }

  // The router for a client at "host:port". If no other router is up, it is this one. Lifetime: until the next apply().
  [[nodiscard]] const Listed& router_for(std::string_view client) const;
  // The healthy routers besides router_for(), or else that one. It is never empty [sentinel-replicas].
  [[nodiscard]] std::vector<Listed> replicas_for(std::string_view client) const;
  [[nodiscard]] const Listed& self() const { return self_; }
  [[nodiscard]] std::vector<Listed> others() const;  // those that are up
  [[nodiscard]] bool has_others() const;
  // Whether clients may stay at that address.
  [[nodiscard]] bool names(const Listed& router) const;
  [[nodiscard]] bool is_up(uint64_t address_id) const { return find_up(address_id) != nullptr; }
  // Whether the leader's list still has this router as up.
  [[nodiscard]] bool others_name_self() const;

 private:
  void apply_assignments(const protocol::RouterList& list);
  void propose(protocol::HostGroup group);
  [[nodiscard]] protocol::HostGroup first_group() const;
  [[nodiscard]] protocol::HostGroup group_of(std::string_view client) const;
  // These two return nullptr if there is no such router.
  [[nodiscard]] const Listed* find_up(uint64_t address_id) const;
  [[nodiscard]] const Listed* choose(protocol::HostGroup group) const;
  [[nodiscard]] bool is_other(const Listed& router) const;
  [[nodiscard]] bool is_candidate(const Listed& router) const;

  Listed self_;
  bool serving_ = false;
  std::set<std::string> cut_off_hosts_;
  std::vector<Listed> routers_;
  std::map<protocol::HostGroup, uint64_t> assigned_;  // the values are those of Assignment::router
  std::set<protocol::HostGroup> unconfirmed_, renewed_;
};

[[nodiscard]] inline bool same_address(const protocol::ListedRouter& a, const protocol::ListedRouter& b) {
  return a.port == b.port && a.host == b.host;
}

// 40 hexadecimal digits that depend only on the address, so that the workers of a router have the same id.
[[nodiscard]] std::string sentinel_id(const protocol::ListedRouter& router);

}  // namespace chainring::router
