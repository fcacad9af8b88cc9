// Decides whether a transaction over several slots is tried as a snapshot, and what may be in flight beside one
// [snapshot-read, quiet-snapshot, joint-order].
//
// Thread-safety: none. The arguments are not kept.
#pragma once

#include "protocol/wire/transaction.h"
#include "router/route/route.h"
#include "session/sender/joint_reads.h"

namespace chainring::router {

// Returns whether the dispatcher has taken the transaction. It then answers it, or hands it back through
// Receiver::returned(). Otherwise the caller runs it, after the snapshots that this call has handed back.
//
// Until a client's snapshots are answered, its session passes on only reads, and what JointReads::lets_pass().
// REQUIRES: while JointReads::has_snapshots(), all other requests come here, even if they have only one slot.
// REQUIRES: `lazy` has the commands of the request. It may lack the texts that EvalTexts has added.
[[nodiscard]] bool try_snapshot(const session::Dispatcher::Submission& request, const protocol::LazyTransaction& lazy,
                                const Placing& placing, session::Dispatcher& dispatcher, session::Clients& clients,
                                Micros now);

}  // namespace chainring::router
