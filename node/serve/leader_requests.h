// Requests of this node's clients that the coordinators' leader executes: on lock keys, on scripts and on the ring.
// They are sent on the link that carries the heartbeats.
//
// Limits: kRequestsMax and kRequestBytesMax of all that wait for an answer. A client is held until its request is
// answered.
//
// Thread-safety: none; one owner. The state and the clients are not owned and outlive it.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"
#include "node/member/node_state.h"
#include "session/peer/coordinator_link.h"
#include "session/sender/dispatcher.h"
#include "session/sender/lock_waits.h"

namespace chainring::node {

inline constexpr session::Place kLocks = session::kLockPlace;

class LeaderRequests final : private session::Dispatcher::Receiver {
 public:
  static constexpr size_t kRequestsMax = 4096;
  static constexpr size_t kRequestBytesMax = size_t{64} << 20;

  LeaderRequests(NodeState& state, session::Clients& clients)
      : state_(state),
        clients_(clients),
        lanes_(state.transport),
        dispatcher_(lanes_, *this, state.quarantine, state.random, kLocks) {}

  void forward(const session::ClientRequest& request);
  void forward(const session::ClientTransaction& transaction);
  // The payload of a `reply` frame of a coordinator.
  void on_reply(std::string_view payload);
  // Follows the link, and gives up what is late. Call it once in a turn.
  void tick(session::CoordinatorLink& coordinator);
  [[nodiscard]] Micros next_tick() const { return std::min(dispatcher_.next_tick(), lock_waits_.next_tick()); }
  [[nodiscard]] session::LockWaits& lock_waits() { return lock_waits_; }
  void forget(session::ClientId client) { told_scripts_.erase(client); }

  // The requests that wait for an answer.
  [[nodiscard]] size_t count() const { return dispatcher_.outstanding(); }

 private:
  void submit(const session::Ticket& to, session::Place place, uint8_t db, uint16_t flags, std::string_view bytes);
  void answered(const session::Recipient& recipient, session::Ending ending, std::string_view reply) override;
  void span(const session::Dispatcher::Submission& request) override;
  [[nodiscard]] std::string address_of(const session::Recipient& to) const override {
    return clients_.address_of(to.ticket.client);
  }
  void publish_messages(std::string_view& reply);
  [[nodiscard]] std::string told(const session::ClientRequest& exists) const;

  NodeState& state_;
  session::Clients& clients_;
  session::Lanes lanes_;
  session::Dispatcher dispatcher_;
  session::LockWaits lock_waits_{lanes_.leader(), clients_};
  std::map<session::ClientId, size_t> sizes_;              // of the requests that wait
  size_t bytes_ = 0;                                       // their sum
  std::optional<Address> told_leader_;                     // by an answer
  std::map<session::ClientId, std::string> told_scripts_;  // what is known here of what SCRIPT EXISTS asks for
};

}  // namespace chainring::node
