// The messages that share the users among all processes (docs/design/users.md).
//
// Thread-safety: plain values. Lifetime: the views in a decoded message point into its frame.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"

namespace chainring::protocol {

inline constexpr size_t kUsersMax = 1000;
inline constexpr size_t kUserBytesMax = size_t{1} << 20;  // of all lines together

// All users [shared-users]. The high bits of a revision are the generation of the cluster, so the lists of a recovered
// cluster are newer than all earlier ones.
struct UserList {
  uint64_t revision = 0;           // grows with every change; 0: no list is known
  uint64_t revoked_at = 0;         // the revision at which a right was last taken away; 0: never
  std::vector<std::string> lines;  // as in ACL LIST, by name. Without a line for `default`, requirepass counts.

  // Whether the cluster has users, or has had some.
  [[nodiscard]] bool is_in_use() const { return revoked_at != 0 || !lines.empty(); }
  void fields(auto& a) { a(revision, revoked_at, lines); }
};

// What the sender of a request has judged it by [requests-state-revision].
struct Judgement {
  uint64_t revision = 0;       // of the sender's UserList
  std::string_view user = {};  // who has sent it, for its scripts [scripts-judged]; empty: that user is not limited
  void fields(auto& a) { a(revision, user); }
};

// A router or coordinator asks the leader whether its list is the newest [admin-needs-contact].
struct UsersQuery {
  uint64_t revision = 0;
  Micros sent_at = 0;  // by the sender's monotonic clock
  void fields(auto& a) { a(revision, sent_at); }
};

// The answer. It follows the list, if the leader has a newer one. Until sent_at + valid_us, no change of the users is
// acknowledged unless the receiver has confirmed it.
struct UsersValid {
  Micros sent_at = 0;  // copied from the query
  Micros valid_us = 0;
  void fields(auto& a) { a(sent_at, valid_us); }
};

}  // namespace chainring::protocol
