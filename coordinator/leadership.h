// The parts that only a leader has. They are constructed when its term begins, and destroyed when the term ends
// [state-of-a-term]. So a new member of any part needs no code that resets it.
//
// Nothing outside may keep a pointer into it. No part may end the term from within one of its own calls; it returns
// that wish to the Coordinator, as ClusterFounder::take_replacement() does.
//
// **[state-of-a-term]** A coordinator that leads again uses no lease, report or pending proposal of its earlier term.
// What has to last longer is named in AcrossTerms and in coordinator/ring/ring_memory.h. Examples are counters, exit
// notices, and waits that an election must not restart.
//
// Thread-safety: none; one owner. What the constructor takes is not owned and outlives it.
#pragma once

#include "coordinator/requests/cluster_founder.h"
#include "coordinator/requests/grants.h"
#include "coordinator/requests/group_change_service.h"
#include "coordinator/requests/upgrade_requests.h"
#include "coordinator/status/outage_log.h"

namespace chainring::coordinator {

// What the parts of a leader need from before their term, or leave for the time after it.
struct AcrossTerms {
  RingMemory ring;
  LockNames lock_names;  // a follower checks the commands of a transaction, too
  HeardStatements statements;
  PromisedRestarts restarts;
};

struct Leadership {
  // REQUIRES: group.leading().
  Leadership(const Environment& env, State& state, RaftGroup& group, Peers& peers, Replies& replies,
             UserFeed& user_feed, AcrossTerms& kept);
  Leadership(const Leadership&) = delete;
  Leadership& operator=(const Leadership&) = delete;

  // Answers all requests that wait. Call it right before the destruction. The destructor does not do it, because a
  // process that exits sends nothing. REQUIRES: RaftGroup::resign() has been called, so that no new request gets in.
  void abort_requests();

  // Each part knows only parts above it.
  RingLeader ring;
  OutageLog outages;
  LockService locks;
  Reporter reporter;
  SharedRequests shared;
  Grants grants;
  RingRequests ring_requests;
  ClusterFounder founder;
  UpgradeRequests upgrades;
  GroupChangeService group_changes;
  uint64_t proposed_digest;  // the index of the last mark that was proposed
};

}  // namespace chainring::coordinator
