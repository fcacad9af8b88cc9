#include "cli/lock/run.h"

#include <poll.h>
#include <unistd.h>

#include <cstdlib>
#include <optional>

#include "base/text.h"
#include "base/utf8.h"
#include "cli/cluster/ring_connection.h"
#include "cli/command_error.h"
#include "cli/lock/job.h"
#include "cli/lock/lease.h"
#include "io/entropy.h"
#include "io/real_clock.h"

namespace chainring::cli {
namespace {

// A request that times out loses its place among the waiters, so each one waits for long.
constexpr Millis kWaitPerRequest = 24 * 3600 * kMillisPerSecond;
constexpr Micros kOutageMax = 10 * kMicrosPerSecond;  // before the command starts and after it has ended

int report_run(int status, std::string_view what) { return fail_command("lock run", what, status); }

// "host:pid:random". The first two parts tell an operator where the holder runs.
std::string unique_owner() {
  char host[256] = {};
  ::gethostname(host, sizeof host - 1);
  return concat(std::string_view(host), ':', ::getpid(), ':', hex(io::read_entropy()));
}

// An outage may end. A refusal, such as that of a wrong password, would be repeated.
bool may_pass(const Status& error) { return error.code() != ErrorCode::invalid_argument; }

void pause_before_retry() { ::poll(nullptr, 0, Lease::kRetryPause / kMicrosPerMilli); }

class LockRun {
 public:
  LockRun(const LockRunCommand& command, const FoundCluster& found)
      : command_(command), cluster_(found.endpoint, found.origin) {}

  int run() {
    const Result<bool> held = acquire();
    if (!held) return report_run(may_pass(held.status()) ? kNoCluster : kFailed, cluster_.explain(held.status()));
    if (!*held) return report_run(kLockTaken, concat("another owner holds '", printable(command_.name), "'"));
    ::setenv("CHAINRING_LOCK", command_.name.c_str(), 1);
    ::setenv("CHAINRING_LOCK_OWNER", owner_.c_str(), 1);
    ::setenv("CHAINRING_LOCK_TOKEN", concat(token_).c_str(), 1);
    Result<Job> job = Job::start(command_.command, lease_.kill_at());
    if (!job) {
      let_go();
      return report_run(kFailed, job.status().message());
    }
    const bool has_ended = supervise(*job);
    const Job::End end = job->finish();
    if (!has_ended || end.by_deadline) {
      return report_run(kLockLost,
                        concat("the lock '", printable(command_.name), "' is lost, so the command was killed: ",
                               trouble_.empty() ? "it was not renewed in time" : trouble_));
    }
    let_go();
    return end.status;
  }

 private:
  [[nodiscard]] std::vector<std::string> request(const char* verb, Millis ttl) const {
    return {"LOCK", verb, command_.name, owner_, "TTL", concat(ttl)};
  }

  [[nodiscard]] RunStep due_step() const { return lease_.step(io::read_mono()); }

  // Sends an ACQUIRE or a RENEW, and returns whether it was granted. A grant replaces the lease.
  Result<bool> ask_for_lease(const std::vector<std::string>& words, Millis timeout) {
    const Micros sent = io::read_mono();
    const Result<RedisReply> reply = cluster_.command(words, timeout);
    if (!reply) return reply.status();
    if (reply->elements.size() != 2) return false;
    token_ = reply->elements[0].integer;
    lease_ = Lease(sent, std::min(reply->elements[1].integer, command_.ttl));
    return true;
  }

  // After a wait, the time of sending says little about the validity. The lease then comes from a renewal.
  Result<bool> try_to_acquire() {
    std::vector<std::string> words = request("ACQUIRE", command_.ttl);
    const Millis wait = command_.wait ? kWaitPerRequest : 0;
    if (command_.wait) words.insert(words.end(), {"WAIT", concat(wait)});
    Result<bool> held = ask_for_lease(words, wait + RingConnection::kReplyTimeout);
    granted_at_ = io::read_mono();
    if (held && *held && (command_.wait || due_step() != RunStep::go_on)) {
      held = ask_for_lease(request("RENEW", command_.ttl), RingConnection::kReplyTimeout);
    }
    if (held && *held && due_step() == RunStep::kill) {
      return Status(ErrorCode::unavailable, "the cluster answers too slowly for this --ttl");
    }
    return held;
  }

  // Repeating is safe, because an owner that asks again gets the grant that it has.
  Result<bool> acquire() {
    for (Micros gives_up_at = kNever;; pause_before_retry()) {
      const Micros began = io::read_mono();
      Result<bool> held = try_to_acquire();
      if (held && (*held || !command_.wait)) return held;
      if (!held && (!may_pass(held.status()) || !cluster_.has_connected())) return held;
      const Micros now = io::read_mono();
      const bool has_waited = command_.wait && now - began > kOutageMax;
      if (held || has_waited || gives_up_at == kNever) gives_up_at = now + kOutageMax;
      if (now >= gives_up_at) return held;
    }
  }

  // Renews the lock until the command ends. Returns false when the lock is lost before that.
  bool supervise(Job& job) {
    for (;;) {
      const bool has_ended = job.wait(lease_.next_event());
      const Micros now = io::read_mono();
      const RunStep step = lease_.step(now);
      if (has_ended || step == RunStep::kill) return has_ended;
      if (step == RunStep::go_on) continue;
      const Result<bool> held = ask_for_lease(request("RENEW", command_.ttl), lease_.reply_timeout(now));
      if (!held) {
        trouble_ = concat(cluster_.where(), ": ", without_error_code(held.status().message()));
        lease_.on_failed_renewal(io::read_mono());
      } else if (*held) {
        trouble_.clear();
        job.set_deadline(lease_.kill_at());
      } else {
        trouble_ = "it was broken, or has expired";
        return false;
      }
    }
  }

  // Releases the lock, or leaves it to expire at the end of --at-least. A failure does not change the exit status.
  void let_go() {
    const Micros gives_up_at = std::min(lease_.kill_at(), io::read_mono() + kOutageMax);
    for (;; pause_before_retry()) {
      const Millis ttl = ttl_to_keep(granted_at_, command_.at_least, io::read_mono());
      const std::vector<std::string> release{"LOCK", "RELEASE", command_.name, owner_};
      const Result<RedisReply> reply = cluster_.command(ttl > 0 ? request("RENEW", ttl) : release);
      if (reply) return;
      if (may_pass(reply.status()) && io::read_mono() < gives_up_at) continue;
      report_run(kFailed, concat("the command has exited, but the lock could not be released and is left to expire: ",
                                 cluster_.where(), ": ", without_error_code(reply.status().message())));
      return;
    }
  }

  const LockRunCommand& command_;
  RingConnection cluster_;
  const std::string owner_ = unique_owner();
  int64_t token_ = 0;
  Micros granted_at_ = 0;  // when the grant arrived
  Lease lease_{0, 0};
  std::string trouble_;  // why the last renewal failed; empty if it did not
};

}  // namespace

int run_under_lock(const LockRunCommand& command) {
  Result<FoundCluster> found = find_cluster(command);
  if (!found) return report_run(kNoCluster, found.status().message());
  found->endpoint.db = command.db;
  return LockRun(command, *found).run();
}

}  // namespace chainring::cli
