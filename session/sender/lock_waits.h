// The clients of a router or a node that wait in LOCK ACQUIRE [lock-line]. The line is at the coordinators' leader.
// This class asks there once for each client, and again after a bounce or on a new link. It never answers a time-out
// itself, because a grant could be on its way [leader-times-out].
//
// Waits bypass the Dispatcher: they may last for hours, and must hold up no other request.
//
// Thread-safety: none. What the constructor gets is not owned and outlives it. Limits: one wait for each client.
#pragma once

#include <map>
#include <set>
#include <string>
#include <unordered_map>

#include "session/clients.h"
#include "session/sender/lane.h"

namespace chainring::session {

class LockWaits {
 public:
  // How soon a leader is asked again that has bounced a wait.
  static constexpr Micros kRetryInterval = 10 * kMicrosPerMilli;

  LockWaits(Lane& leader, Clients& clients) : leader_(leader), clients_(clients) {}

  // Whether the request is one for add().
  [[nodiscard]] static bool takes(const ClientRequest& request) {
    return request.blocks && request.command->id == protocol::CommandId::lock_acquire;
  }
  void add(const ClientRequest& request);
  // The client wants its answer now, or is gone [waiter-leaves]. A client that does not wait is ignored.
  void stop(ClientId client);
  // The payload of a frame `lock_wait_reply`.
  void on_reply(std::string_view payload, Micros now);
  // Call it at the end of each turn. Sends what is due, and gives up where no leader has answered in time.
  void tick(Micros now);
  [[nodiscard]] bool any() const { return !waits_.empty(); }
  [[nodiscard]] Micros next_tick() const;

 private:
  struct Wait {
    Ticket ticket;
    uint8_t db = 0;
    protocol::RespVersion resp = protocol::RespVersion::resp2;
    std::string bytes;
    Micros came_at = 0;
    Micros gives_up_at = 0;
    bool was_sent = false;  // at some time, so the lock may have been granted
    bool leaves = false;
  };
  using Waits = std::map<uint64_t, Wait>;  // by id, which is the order of arrival

  void give_up_forbidden();
  void ask(uint64_t id, Wait& wait, Micros now);
  void set_give_up(Waits::iterator at, Micros time);
  void finish(Waits::iterator at, std::string_view reply);
  [[nodiscard]] Micros request_timeout() const;

  Lane& leader_;
  Clients& clients_;
  Waits waits_;
  std::unordered_map<ClientId, uint64_t> by_client_;
  std::set<std::pair<Micros, uint64_t>> by_give_up_;
  std::set<uint64_t> unsent_;  // the present leader does not have these
  ConnId link_ = kNoConn;      // on which the others were sent
  uint64_t term_ = 0;
  uint64_t last_id_ = 0;
  Micros retry_at_ = 0;  // 0: no bounce is being waited out
};

inline Micros LockWaits::next_tick() const {
  if (waits_.empty()) return kNever;
  return std::min(by_give_up_.begin()->first, retry_at_ == 0 ? kNever : retry_at_);
}

}  // namespace chainring::session
