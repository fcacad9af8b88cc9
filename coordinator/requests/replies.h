// Sends the leader's answers: on a peer's link, or to a client that is connected here.
//
// Thread-safety: none; one owner. What the constructor takes is not owned and outlives it.
#pragma once

#include "coordinator/group/peers.h"
#include "coordinator/requests/lock_participant.h"

namespace chainring::coordinator {

using protocol::ReplyStatus;

class Replies final : public LockService::Sink, public LockParticipant::Links {
 public:
  Replies(const Environment& env, const RingState& ring, const RaftGroup& group, Peers& peers,
          session::Clients& clients)
      : env_(env), ring_(ring), group_(group), peers_(peers), clients_(clients) {}

  void answer(const Origin& origin, ReplyStatus status, std::string_view body) override;
  void done(const Origin& origin, std::string_view resp) { answer(origin, ReplyStatus::done, resp); }
  void error(const Origin& origin, std::string_view text) { done(origin, protocol::error_reply(text)); }
  void outcome_unknown(const Origin& origin) override { error(origin, protocol::errors::kOutcomeUnknown); }
  void send(ConnId link, FrameType type, std::string_view payload) override;
  [[nodiscard]] ConnId link_of_head(Slot slot) const override;

 private:
  [[nodiscard]] std::string not_leader_error() const;

  const Environment& env_;
  const RingState& ring_;
  const RaftGroup& group_;
  Peers& peers_;
  session::Clients& clients_;
};

}  // namespace chainring::coordinator
