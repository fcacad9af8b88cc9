// Chooses the router to which a Sentinel client is sent.
//
// The choice is made by rendezvous hashing (Thaler and Ravishankar 1998, "Using Name-Based Mappings to Increase Hit
// Rates") of the client's IP address over the addresses of the healthy routers. Routers that have the same list give
// the same answer [sentinel-agreement]. When a router fails, only its own clients move.
//
// A loopback address means something else on each host. So routers that announce one name only each other, and the
// other routers never name them.
//
// Thread-safety: a plain value.
#pragma once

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

  // The router for a client at "host:port". If no other router is up, it is this one. Lifetime: until the next apply().
  [[nodiscard]] const Listed& router_for(std::string_view client) const;
  [[nodiscard]] const Listed& self() const { return self_; }
  [[nodiscard]] std::vector<Listed> others() const;  // those that are up
  [[nodiscard]] bool has_others() const;
  // Whether this router sends some clients to that address.
  [[nodiscard]] bool names(const Listed& router) const;
  // Whether the leader's list still has this router as healthy.
  [[nodiscard]] bool others_name_self() const;

 private:
  [[nodiscard]] bool is_other(const Listed& router) const;
  [[nodiscard]] bool is_candidate(const Listed& router, Listed::State state) const;

  Listed self_;
  bool serving_ = false;
  std::vector<Listed> routers_;
};

[[nodiscard]] inline bool same_address(const protocol::ListedRouter& a, const protocol::ListedRouter& b) {
  return a.port == b.port && a.host == b.host;
}

// 40 hexadecimal digits that depend only on the address, so that the workers of a router have the same id.
[[nodiscard]] std::string sentinel_id(const protocol::ListedRouter& router);

}  // namespace chainring::router
