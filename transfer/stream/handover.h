// The steps by which one cluster stops its writes, and another takes its place. `demote`, `promote` and `import --from`
// share them [switch-loses-nothing].
//
// Thread-safety: none; the calls block. REQUIRES of all: the connections have database 0, and have it again after a
// success.
#pragma once

#include <string>
#include <string_view>

#include "transfer/import_target.h"
#include "transfer/stream/stream_link.h"

namespace chainring::transfer {

// The value of standby-of with which a cluster refuses writes, but follows no other.
inline constexpr char kNobody[] = "nobody";
[[nodiscard]] inline bool names_source(std::string_view standby_of) { return standby_of.contains("://"); }

[[nodiscard]] Result<std::string> setting_at(client::RedisClient& router, const std::string& name);
[[nodiscard]] Status set_standby_of(client::RedisClient& router, const std::string& value);
// The id of the cluster's own stream, and the newest cut that this router has heard of.
[[nodiscard]] Result<CutPlace> stream_place(client::RedisClient& router);

// Makes the cluster refuse writes, and returns a cut that all its records are below. After an error it may refuse
// writes all the same. REQUIRES: the cluster follows no other.
[[nodiscard]] Result<uint64_t> stop_writes(client::RedisClient& router);

// Gives `to` the lock prefixes and lock patterns that only `from` has, as patterns.
[[nodiscard]] Status add_lock_patterns(ImportTarget& from, ImportTarget& to);
// Raises the fencing tokens of `to` above those of `from` [tokens-go-on], and copies the Raft locks. No lock ends
// earlier there, whatever the clocks of the two clusters say. Returns their number. REQUIRES: stop_writes() at `from`.
[[nodiscard]] Result<uint64_t> copy_locks(ImportTarget& from, ImportTarget& to);

// The Raft lock that the working follower of this cluster holds. It is empty if the cluster has no lock prefix.
[[nodiscard]] std::string follower_lock_name(const ImportTarget& cluster);

}  // namespace chainring::transfer
