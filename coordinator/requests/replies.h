// Sends the leader's answers: on a peer's link, or to a client that is connected here. It is also all that
// the lock service sees of the coordinator.
//
// Thread-safety: none; one owner. What the constructor takes is not owned and outlives it.
#pragma once

#include "coordinator/group/peers.h"
#include "coordinator/locks/lock_service.h"
#include "coordinator/locks/memory_room.h"
#include "coordinator/state/state.h"
#include "session/clients.h"

namespace chainring::coordinator {

using protocol::ReplyStatus;

class Replies final : public LockHost {
 public:
  Replies(const Environment& env, const State& state, const RaftGroup& group, Peers& peers, session::Clients& clients)
      : env_(env), state_(state), group_(group), peers_(peers), clients_(clients) {}

  void answer(const Origin& origin, ReplyStatus status, std::string_view body) override;
  void done(const Origin& origin, std::string_view resp) { answer(origin, ReplyStatus::done, resp); }
  void error(const Origin& origin, std::string_view text) { done(origin, protocol::error_reply(text)); }
  void outcome_unknown(const Origin& origin) override { error(origin, protocol::errors::kOutcomeUnknown); }
  [[nodiscard]] bool stops_revoked(LeaderRequest& request) override;
  [[nodiscard]] std::string refuse_growth(const Growth& growth) const override;
  [[nodiscard]] std::string_view write_refusal(const LeaderRequest& request) const override;
  [[nodiscard]] const MemoryBudget& budget() const override { return env_.settings.memory_budget(); }
  void follow_memory();  // in each turn
  // Whether an entry of this size has to wait until a snapshot has shortened the log [state-fits].
  [[nodiscard]] bool must_wait_for_log(size_t entry_bytes) const;

 private:
  // The rest of LockHost.
  [[nodiscard]] Result<uint64_t> propose(LockBatch batch) override;
  [[nodiscard]] const ClusterVersion& version() const override { return env_.version(); }
  [[nodiscard]] const engine::Catalogue& scripts() const override { return state_.scripts().catalogue(); }
  [[nodiscard]] uint64_t lock_count_max() const override { return ring_.settings().lock_count_max; }
  [[nodiscard]] size_t replicas() const override { return group_.replica().configuration().voters.size() / 2; }
  void script_ran(const Origin& origin, protocol::ScriptRan ran) override;
  void hold_back(const Origin& origin) override;
  [[nodiscard]] bool grant(const Origin& origin, std::string_view body, std::string_view give_back) override;
  [[nodiscard]] bool is_out_of_touch(ConnId link) const override;
  void send(ConnId link, FrameType type, std::string_view payload) override;
  [[nodiscard]] ConnId link_of_head(Slot slot) const override;
  void log_broken(std::string_view description) override;

  void answer_client(const Origin& origin, ReplyStatus status, std::string_view body);
  [[nodiscard]] std::string not_leader_error() const;
  [[nodiscard]] uint64_t own_term() const { return group_.leading() ? group_.term() : 0; }

  const Environment& env_;
  const State& state_;
  const RingState& ring_ = state_.ring();
  const RaftGroup& group_;
  Peers& peers_;
  session::Clients& clients_;
  MemoryRoom memory_;
};

}  // namespace chainring::coordinator
