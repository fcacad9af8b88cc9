// Decides which of a standby's followers works, by a Raft lock. The lock only saves effort, because the note keeps two
// followers from applying a segment twice [standby-once].
//
// A thread with its own connection renews the lock, reads the setting standby-of, and reports the follower's state to
// the cluster. So a long transaction does not end the turn.
//
// **[standby-shared]** A follower makes the value of `standby-of` from a file cluster-wide, unless the leader already
// has a value. A promotion leaves the empty one, so no file undoes it. The leader refuses the value `default`.
//
// Thread-safety: one thread may use the object. Lifetime: `options` must outlive it.
#pragma once

#include <condition_variable>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "transfer/standby/sites.h"

namespace chainring::transfer {

class FollowerTurn {
 public:
  struct View {
    std::optional<std::string> standby_of;  // nullopt until the router has told it
    bool is_ours = false;                   // as the coordinators have said last
    std::string trouble;                    // why the last round has failed
  };

  explicit FollowerTurn(const SiteOptions& options);
  ~FollowerTurn();  // releases the lock
  FollowerTurn(const FollowerTurn&) = delete;
  FollowerTurn& operator=(const FollowerTurn&) = delete;

  [[nodiscard]] View view();
  // For the status. `state` is a word of REPLCONF standby-state, and `cut` is 0 if the standby has none.
  void report(std::string state, uint64_t cut, std::string text);
  // Gives the other followers time to take the turn.
  void step_aside();

 private:
  // These run on the thread.
  void run();
  [[nodiscard]] Status make_round();
  [[nodiscard]] Status share(const std::string& url);
  [[nodiscard]] Status forget_note();
  [[nodiscard]] Status acquire();
  void release();

  const SiteOptions& options_;
  const std::string owner_;
  std::mutex mutex_;
  std::condition_variable woken_;
  // `mutex_` guards these.
  View view_;
  std::string state_ = "connecting", text_;
  uint64_t cut_ = 0;
  Millis lacks_cut_since_ = 0;  // of day; 0 while it has one, or has not reported yet
  Micros aside_until_ = 0;
  bool has_news_ = false;
  bool stopping_ = false;

  // Only the thread uses these.
  std::optional<ImportTarget> cluster_;
  std::string shared_;  // the value of standby-of that was found to be cluster-wide
  bool holds_lock_ = false;

  std::thread thread_;
};

}  // namespace chainring::transfer
