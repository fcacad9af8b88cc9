#include "coordinator/leadership.h"

#include <algorithm>

namespace chainring::coordinator {

Leadership::Leadership(const Environment& env, State& state, RaftGroup& group, Peers& peers, Replies& replies,
                       UserFeed& user_feed, AcrossTerms& kept)
    : ring(env, state.ring(), group, peers, kept.ring),
      outages(env, state.ring(), group),
      locks(state.locks(), state.answers(), replies, env.random, kept.lock_names,
            std::max(group.replica().heartbeat_note(), state.lock_time()), {env.now.mono, group.clock().at(env.now)}),
      reporter(env, state, group, peers, ring, locks),
      shared(env, state, group, peers, replies, ring.leases(), locks, user_feed),
      grants(env, state, group, peers, ring, shared, locks, user_feed),
      ring_requests(env, state, group, peers, ring, reporter, replies, kept.restarts),
      founder(env, state.ring(), group, peers, ring_requests, replies, kept.statements),
      upgrades(env, state, group, peers, ring_requests, replies, kept.restarts),
      group_changes(env, group, peers, replies),
      proposed_digest(state.digest_mark().index) {}

void Leadership::abort_requests() {
  locks.abort_requests();
  ring_requests.abort_requests();
  shared.abort_requests();
  group_changes.abort_requests();
  founder.abort_requests();
}

}  // namespace chainring::coordinator
