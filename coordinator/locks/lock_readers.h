// The Raft locks that clients cache (CLIENT TRACKING), and the links on which their next change is reported. Reads and
// changes are noted in the order in which the leader runs them.
//
// **[locks-tracked]** The leader tracks the locks that a read or a script names, and reports their next change or their
// expiry when it is committed. A process with BCAST clients is told of all changes of the locks with their prefixes.
// Clients are told to discard these locks when the leader steps down, or the link to it breaks.
//
// Volatile. Thread-safety: none; one owner. The context is not owned and outlives it. Limits: when the locks take more
// than kBytesMax or the budget allows, some are reported as if they had changed.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "coordinator/locks/lock_context.h"

namespace chainring::coordinator {

class LockReaders {
 public:
  static constexpr size_t kBytesMax = size_t{16} << 20;

  explicit LockReaders(LockContext& context) : context_(context) {}

  [[nodiscard]] bool any() const { return !locks_.empty() || !broadcasts_.empty(); }
  // REQUIRES for both: request.tracks. The answer to a repeated request may be outdated already.
  void note_read(const LeaderRequest& request);
  void note_repeated(const LeaderRequest& request);
  void note_change(const LockKey& lock, ClientKey by = {});
  void note_any_change();
  // The next report() confirms these prefixes.
  void listen(ConnId link, const protocol::Listeners& listeners);
  void note_expired(const std::set<LockKey>& locks);
  void forget_link(ConnId link);
  // The leadership has ended, and the next leader knows neither readers nor prefixes.
  void end();
  // Sends the noted changes, and those by expiry. REQUIRES: no entry is in flight, or !any().
  void report();

 private:
  struct Readers {
    std::set<ConnId> links;
    Millis deadline = INT64_MIN;  // of the lock; it is not known before the next report()
  };

  struct Broadcast {
    std::vector<std::string> prefixes;
    std::optional<uint64_t> unconfirmed;  // their version
    bool all_changed = false;
  };

  void broadcast(const std::string& name, ClientKey by);
  void tell_readers(const LockKey& lock, ClientKey by = {});
  void add_to_report(ConnId link, const std::string& name, uint64_t client);

  LockContext& context_;
  std::map<LockKey, Readers> locks_;
  std::set<std::pair<Millis, LockKey>> by_deadline_;  // all of locks_
  size_t bytes_ = 0;
  std::map<ConnId, Broadcast> broadcasts_;
  std::map<ConnId, std::map<std::string, uint64_t>> unreported_;  // names, with protocol::Invalidated::Key::by
};

}  // namespace chainring::coordinator
