// Requests of this node's clients that the coordinators' leader executes: on lock keys, on scripts and on the ring.
// They are sent on the link that carries the heartbeats.
//
// Limits: kRequestsMax and kRequestBytesMax of all that wait for an answer. A client is held until its request is
// answered.
//
// Thread-safety: none; one owner. The arguments of the constructor outlive it.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"
#include "node/channels/channel_broker.h"
#include "peer/coordinator_link.h"
#include "session/sender/dispatcher.h"
#include "session/sender/lock_waits.h"

namespace chainring::node {

inline constexpr session::Place kLocks = session::kLockPlace;

class LeaderRequests final : private session::Dispatcher::Receiver, private ReplyReceiver {
 public:
  static constexpr size_t kRequestsMax = 4096;
  static constexpr size_t kRequestBytesMax = size_t{64} << 20;

  LeaderRequests(const NodeView& view, const Store& store, ChannelBroker& channels, Log& log, session::Clients& clients,
                 Transport& transport, Random& random)
      : view_(view),
        store_(store),
        channels_(channels),
        log_(log),
        clients_(clients),
        lanes_(transport),
        dispatcher_(lanes_, *this, view.quarantine, random, kLocks) {}

  void forward(const session::ClientRequest& request);
  void forward(const session::ClientTransaction& transaction);
  // The payload of a `reply` frame of a coordinator.
  void on_reply(std::string_view payload);
  void on_script_ran(const protocol::Frame& frame);
  void on_invalidated(const protocol::Frame& frame);
  // Follows the link, and gives up what is late. Call it once in a turn.
  void tick(peer::CoordinatorLink& coordinator);
  [[nodiscard]] Micros next_tick() const { return std::min(dispatcher_.next_tick(), lock_waits_.next_tick()); }
  void follow_users() { dispatcher_.follow_users(clients_.judge(), view_.now.mono); }
  [[nodiscard]] session::LockWaits& lock_waits() { return lock_waits_; }
  void forget(session::ClientId client) { told_scripts_.erase(client); }

  // The requests that wait for an answer.
  [[nodiscard]] size_t count() const { return dispatcher_.outstanding(); }

 private:
  void submit(const session::Ticket& to, session::Place place, uint8_t db, uint16_t flags, std::string_view bytes);
  void answered(const session::Recipient& recipient, session::Ending ending, std::string_view reply) override;
  void returned(const session::Dispatcher::Submission& request, session::Dispatcher::Return why) override;
  [[nodiscard]] std::string address_of(const session::Recipient& to) const override {
    return clients_.address_of(to.ticket.client);
  }
  void release(Slot slot, const Destination& to, std::string_view reply) override;
  void unsettled(Slot slot, const Destination& to) override;
  [[nodiscard]] std::string told(const session::ClientRequest& exists) const;

  const NodeView& view_;
  const Store& store_;
  ChannelBroker& channels_;
  Log& log_;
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
