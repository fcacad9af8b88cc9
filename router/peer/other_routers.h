// The other routers of the cluster. Clients take all of them for one Redis, so commands about clients concern those of
// every router, and MONITOR shows what all of them ask. One that caches keys may let a client of another router be told
// of their changes.
//
// Routers have no links with each other. Any node passes on what they say (protocol::BetweenRouters). When it dies on
// the way, a call gets no answer: callers have to give up by time, or to ask again.
//
// Thread-safety: none; one owner. What the constructor gets is not owned and outlives it.
#pragma once

#include <deque>
#include <map>

#include "base/ids.h"
#include "protocol/command/command.h"
#include "protocol/wire/channel_messages.h"
#include "router/operation/operation.h"
#include "router/peer/redirect_targets.h"
#include "router/peer/redirected_messages.h"

namespace chainring::router {

class OtherRouters {
 public:
  // A client's command that other routers have a part in.
  class Caller : public Operation {
   public:
    using Operation::Operation;
    virtual void asked(size_t routers) = 0;            // so many will answer
    virtual void replied(std::string_view reply) = 0;  // RESP2
  };

  OtherRouters(Links& links, session::Clients& clients, const RouterChoice& routers, Incarnation self)
      : links_(links), clients_(clients), routers_(routers), self_(self) {}

  // Returns the number of the call; 0 when no node is linked, and so nobody can be asked. It has to be forgotten before
  // the caller ends.
  [[nodiscard]] uint64_t ask(std::span<const std::string_view> args, Caller& caller);
  void forget(uint64_t call) { calls_.erase(call); }
  // Returns the caller that has got something, if any; it may be finished now.
  Caller* on_frame(Lane& lane, std::string_view payload, Micros now);
  void follow_routers() { targets_.follow_routers(); }  // call it for each new list of routers
  // Call it at the end of each turn: it passes on what MONITOR shows, and changes of cached keys.
  void tick(Micros now);
  [[nodiscard]] Micros next_tick() const {
    if (!waiting_.empty()) return 0;
    return std::min(messages_.next_tick(), monitors_told_at_ == 0 ? kNever : monitors_told_at_ + kTellEvery);
  }

 private:
  static constexpr Micros kTellEvery = kMicrosPerSecond;
  static constexpr Micros kMonitorsFor = 3 * kTellEvery;
  static constexpr size_t kWaitingBytesMax = size_t{1} << 20;  // further calls get no answer

  // A call of another router that waits for a later turn [clients-yield].
  struct WaitingCall {
    protocol::BetweenRouters header;
    std::string request;
  };

  // `to`: 0 for all routers. Without a node the message is lost.
  void send(Lane* node, protocol::BetweenRouters::Kind kind, Incarnation to, uint64_t call, std::string_view tail);
  [[nodiscard]] Lane* any_node();
  [[nodiscard]] std::string execute(std::string_view request);
  void on_call(Lane& lane, const protocol::BetweenRouters& header, std::string_view request);
  void answer_waiting();
  [[nodiscard]] std::string_view tell(std::string_view encoded);  // a protocol::Redirected; returns the answer
  void on_told(const protocol::BetweenRouters& header, std::string_view answer);
  void send_redirected(Micros now);

  Links& links_;
  session::Clients& clients_;
  const RouterChoice& routers_;
  const Incarnation self_;
  RedirectTargets targets_{clients_, routers_};
  std::map<uint64_t, Caller*> calls_;
  std::deque<WaitingCall> waiting_;
  size_t waiting_bytes_ = 0;
  size_t spent_ = 0;  // on calls in this turn, as a session::TurnLine counts
  uint64_t last_call_ = 0;
  size_t next_node_ = 0;
  RedirectedMessages messages_;
  std::map<Incarnation, Micros> monitoring_;  // routers whose clients MONITOR, and until when they count as such
  Micros monitors_told_at_ = 0;               // of this router; 0: it has none
};

}  // namespace chainring::router
