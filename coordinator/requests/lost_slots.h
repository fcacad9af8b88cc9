// Slots without any live member: which members held them, and under which conditions an operator may let them begin
// again, empty, from older logs or from kept copies [last-copy, serve-older].
//
// A chain whose members have all lapsed stands still. A member that is *gone* never comes back, because a later process
// has registered under its name. A member that is *absent* may be frozen or cut off; when it returns, it continues with
// all its data. Only an operator can know that it will not return.
//
// The leader grants no further lease to a member that the operator's command names as gone. The command's entry in the
// Raft log has no effect if a chain has changed in the meantime.
//
// Pure: time is an argument. Thread-safety: plain functions over the caller's values.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/time.h"
#include "coordinator/health/lease.h"
#include "coordinator/report/reports.h"
#include "coordinator/ring/kept_book.h"
#include "coordinator/state/entries/disk_entries.h"
#include "coordinator/state/entries/ring_entries.h"
#include "coordinator/state/ring_state.h"

namespace chainring::coordinator {

// The reply to RING LOST: the chains that stand still and their members, as JSON (docs/status.md).
[[nodiscard]] std::string lost_json(const RingState& ring, const LeaseBook& leases, Micros now,
                                    const std::optional<LogWaitReport>& logs = std::nullopt, const KeptBook& kept = {});

// The entry for `RING SERVE-EMPTY first-last ... [GONE node ...]`, from the arguments behind SERVE-EMPTY. The error
// says why these slots are not lost, which node has to be declared gone, or that no node can serve them. Until the
// entry is applied, no member in entry.gone may be granted a lease. Slots that wait for their crash seal do not begin
// empty: the entry only declares their absent members gone. The same holds for slots with append-only logs, until
// `logs` says that none of these counts.
[[nodiscard]] Result<ServeEmptyEntry> plan_serve_empty(const RingState& ring, const LeaseBook& leases, Micros now,
                                                       std::span<const std::string_view> args,
                                                       const std::optional<LogWaitReport>& logs = std::nullopt);

// The entry for `RING SERVE-OLDER [GONE node ...]`. It concerns all slots that stand still and have append-only logs,
// because these start together [logs-together]. Errors and leases are as for plan_serve_empty().
[[nodiscard]] Result<ServeOlderEntry> plan_serve_older(const RingState& ring, const LeaseBook& leases, Micros now,
                                                       std::span<const std::string_view> args,
                                                       const std::optional<LogWaitReport>& logs);

// The slots that stand still and can go on from kept copies, each with the member that has the latest one. The disk of
// a running node goes first, because it has later writes [kept-copy].
[[nodiscard]] std::vector<IntendedRun> kept_offers(const RingState& ring, const LeaseBook& leases, Micros now,
                                                   const std::optional<LogWaitReport>& logs, const KeptBook& kept);
// The entry for the same command when there are such `offers`.
[[nodiscard]] Result<ServeKeptEntry> plan_serve_kept(const RingState& ring, const LeaseBook& leases, Micros now,
                                                     std::span<const std::string_view> args,
                                                     std::vector<IntendedRun> offers);

}  // namespace chainring::coordinator
