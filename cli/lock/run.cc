#include "cli/lock/run.h"

#include <poll.h>
#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <optional>

#include "base/text.h"
#include "base/utf8.h"
#include "cli/lock/job.h"
#include "cli/lock/lease.h"
#include "client/ring_connection.h"
#include "console/command_error.h"
#include "io/entropy.h"
#include "io/real_clock.h"
#include "protocol/error_kind.h"

namespace chainring::cli {
namespace {

// A request that times out loses its place among the waiters, so each one waits for long.
constexpr Millis kWaitPerRequest = 24 * 3600 * kMillisPerSecond;
constexpr Micros kOutageMax = 10 * kMicrosPerSecond;  // before the command starts and after it has ended
constexpr Micros kJobGraceMin = 10 * kMicrosPerSecond;
constexpr Millis kWaitProbeEvery = 2000;

int report_run(int status, std::string_view what) { return console::fail_command("lock run", what, status); }

// "host:pid:random". The first two parts tell an operator where the holder runs.
std::string unique_owner() {
  char host[256] = {};
  ::gethostname(host, sizeof host - 1);
  return concat(std::string_view(host), ':', ::getpid(), ':', hex(io::read_entropy()));
}

// An outage may end. A refusal, such as that of a wrong password, would be repeated.
bool may_pass(const Status& error) { return error.code() != ErrorCode::invalid_argument; }

void pause_before_retry() { ::poll(nullptr, 0, Lease::kRetryPause / kMicrosPerMilli); }

// A shell aborts a script or a loop after Ctrl-C only if its child has died from the signal.
void die_from_interrupt() {
  sigset_t interrupt;
  sigemptyset(&interrupt);
  sigaddset(&interrupt, SIGINT);
  sigprocmask(SIG_UNBLOCK, &interrupt, nullptr);
  ::raise(SIGINT);
}

// Sends commands to one of several addresses. After a failure, the next command goes to the next address.
class FailoverConnection {
 public:
  explicit FailoverConnection(const std::vector<client::FoundCluster>& addresses) : addresses_(addresses) {
    for (const client::FoundCluster& found : addresses) connections_.emplace_back(found.endpoint, found.origin);
  }

  // The reply may take until `blocks_until` and `timeout` longer, as long as the server is not frozen.
  Result<client::RedisReply> command(const std::vector<std::string>& words, Millis timeout, Micros blocks_until = 0) {
    current_ = failures_ % connections_.size();
    client::RingConnection probe(addresses_[current_].endpoint);
    const auto keeps_waiting = [&] {
      if (io::read_mono() >= blocks_until + timeout * kMicrosPerMilli) return false;
      if (!has_several()) return true;
      const Result<client::RedisReply> pong = probe.command({"PING"}, kWaitProbeEvery);
      // A router without slots may still reach the leader. If it does not, it ends the wait itself.
      return pong || pong.status().is(ErrorKind::loading) || !may_pass(pong.status());
    };
    Result<client::RedisReply> reply =
        blocks_until == 0
            ? connections_[current_].command(words, timeout)
            : connections_[current_].command(words, has_several() ? kWaitProbeEvery : timeout, keeps_waiting);
    if (!reply) ++failures_;
    return reply;
  }

  [[nodiscard]] bool has_several() const { return connections_.size() > 1; }
  [[nodiscard]] bool has_tried_all() const { return failures_ >= connections_.size(); }
  [[nodiscard]] bool has_connected() const {
    return std::ranges::any_of(connections_, &client::RingConnection::has_connected);
  }
  // The connection that the last command has used.
  [[nodiscard]] const client::RingConnection& last() const { return connections_[current_]; }

 private:
  const std::vector<client::FoundCluster>& addresses_;
  std::vector<client::RingConnection> connections_;
  size_t current_ = 0;
  size_t failures_ = 0;
};

class LockRun {
 public:
  LockRun(const LockRunCommand& command, const std::vector<client::FoundCluster>& addresses)
      : command_(command), cluster_(addresses), watchdog_cluster_(addresses) {}

  int run() {
    const Result<bool> held = acquire();
    if (!held)
      return report_run(may_pass(held.status()) ? kNoCluster : console::kFailed,
                        cluster_.last().explain(held.status()));
    if (!*held && command_.quiet) return kLockTaken;
    if (!*held) return report_run(kLockTaken, concat("another owner holds '", printable(command_.name), "'"));
    ::setenv("CHAINRING_LOCK", command_.name.c_str(), 1);
    ::setenv("CHAINRING_LOCK_OWNER", owner_.c_str(), 1);
    ::setenv("CHAINRING_LOCK_TOKEN", concat(token_).c_str(), 1);
    const Result<JobEnd> end =
        run_job({command_.command, lease_, grace(), std::bind_front(&LockRun::renew, this, std::ref(cluster_)),
                 std::bind_front(&LockRun::renew, this, std::ref(watchdog_cluster_))});
    if (end) return conclude(*end);
    let_go();
    return report_run(console::kFailed, end.status().message());
  }

 private:
  [[nodiscard]] std::vector<std::string> request(const char* verb, Millis ttl) const {
    return {"LOCK", verb, command_.name, owner_, "TTL", concat(ttl)};
  }

  [[nodiscard]] RunStep due_step() const { return lease_.step(io::read_mono()); }
  [[nodiscard]] Micros grace() const { return std::max(kJobGraceMin, command_.ttl * kMicrosPerMilli); }

  // Sends an ACQUIRE or a RENEW, and returns whether it was granted. A grant replaces the lease.
  Result<bool> ask_for_lease(FailoverConnection& cluster, const std::vector<std::string>& words,
                             Millis timeout = client::RingConnection::kReplyTimeout, Micros blocks_until = 0) {
    const Micros sent = io::read_mono();
    const Result<client::RedisReply> reply = cluster.command(words, timeout, blocks_until);
    if (!reply) return reply.status();
    if (reply->elements.size() != 2) return false;
    token_ = reply->elements[0].integer;
    lease_ = Lease::granted(sent, command_.ttl, reply->elements[1].integer);
    return true;
  }

  // After a wait, the time of sending says little about the validity. The lease then comes from a renewal.
  Result<bool> try_to_acquire(Millis wait) {
    std::vector<std::string> words = request("ACQUIRE", command_.ttl);
    if (wait > 0) words.insert(words.end(), {"WAIT", concat(wait)});
    const Micros blocks_until = wait > 0 ? io::read_mono() + wait * kMicrosPerMilli : 0;
    Result<bool> held = ask_for_lease(cluster_, words, client::RingConnection::kReplyTimeout, blocks_until);
    granted_at_ = io::read_mono();
    if (held && *held && (wait > 0 || due_step() != RunStep::go_on)) {
      held = ask_for_lease(cluster_, request("RENEW", command_.ttl));
    }
    if (held && *held && due_step() >= RunStep::terminate) {
      return Status(ErrorCode::unavailable, "the cluster answers too slowly for this --ttl");
    }
    return held;
  }

  // Repeating is safe, because an owner that asks again gets the grant that it has.
  Result<bool> acquire() {
    const Micros limit = command_.timeout ? io::read_mono() + *command_.timeout * kMicrosPerMilli : kNever;
    for (Micros gives_up_at = kNever;; pause_before_retry()) {
      const Micros began = io::read_mono();
      Result<bool> held =
          try_to_acquire(command_.wait ? std::min((limit - began) / kMicrosPerMilli, kWaitPerRequest) : 0);
      const Micros now = io::read_mono();
      if (held ? *held || !command_.wait || now >= limit : !may_pass(held.status())) return held;
      const bool has_waited = command_.wait && now - began > kOutageMax;
      if (held || has_waited || gives_up_at == kNever) gives_up_at = std::min(now + kOutageMax, limit);
      if (cluster_.has_tried_all() && (now >= gives_up_at || !cluster_.has_connected())) return held;
    }
  }

  Result<std::optional<Lease>> renew(FailoverConnection& cluster, const Lease& lease) {
    const Millis timeout = lease.reply_timeout(io::read_mono(), cluster.has_several());
    const Result<bool> held = ask_for_lease(cluster, request("RENEW", command_.ttl), timeout);
    trouble_ =
        held ? "" : concat(": ", cluster.last().where(), ": ", console::without_error_code(held.status().message()));
    if (!held) return held.status();
    return *held ? std::optional(lease_) : std::nullopt;
  }

  // Returns the exit status.
  int conclude(const JobEnd& end) {
    using enum JobEnd::Cause;
    lease_ = end.lease;
    if (end.cause == lock_gone || end.cause == not_renewed) {
      if (end.cause == not_renewed && due_step() < RunStep::terminate) let_go();  // a late renewal has succeeded
      return report_run(kLockLost,
                        concat("the lock '", printable(command_.name), "' is lost, so the command was killed: ",
                               end.cause == lock_gone ? "it was broken, or has expired"
                                                      : concat("it was not renewed in time", trouble_)));
    }
    let_go();
    if (end.cause == watchdog_killed)
      console::print_error("lock run", "the watchdog was killed, so the command was killed too");
    if (end.cause == leftovers_terminated) {
      console::print_error("lock run", concat("some processes were still running ", grace() / kMicrosPerSecond,
                                              " s after the command had exited, and were told to terminate"));
    }
    if (end.interrupted) die_from_interrupt();
    return end.status;
  }

  // Releases the lock, or leaves it to expire at the end of --at-least. A failure does not change the exit status.
  void let_go() {
    const Micros gives_up_at = std::min(lease_.kill_at(), io::read_mono() + kOutageMax);
    for (;; pause_before_retry()) {
      const Micros now = io::read_mono();
      const Millis ttl = ttl_to_keep(granted_at_, command_.at_least, now);
      const Millis timeout =
          cluster_.has_several() ? lease_.reply_timeout(now, true) : client::RingConnection::kReplyTimeout;
      const std::vector<std::string> release{"LOCK", "RELEASE", command_.name, owner_};
      const Result<client::RedisReply> reply = cluster_.command(ttl > 0 ? request("RENEW", ttl) : release, timeout);
      if (reply) return;
      if (may_pass(reply.status()) && io::read_mono() < gives_up_at) continue;
      report_run(console::kFailed,
                 concat("the command has exited, but the lock could not be released and is left to expire: ",
                        cluster_.last().where(), ": ", console::without_error_code(reply.status().message())));
      return;
    }
  }

  const LockRunCommand& command_;
  FailoverConnection cluster_;
  FailoverConnection watchdog_cluster_;  // connects only in the watchdog's process
  const std::string owner_ = unique_owner();
  int64_t token_ = 0;
  Micros granted_at_ = 0;  // when the grant arrived
  Lease lease_{0, 0};
  std::string trouble_;  // a colon and why the last renewal failed; empty if it did not
};

}  // namespace

int run_under_lock(const LockRunCommand& command) {
  Result<std::vector<client::FoundCluster>> addresses = client::find_addresses(command);
  if (!addresses) return report_run(kNoCluster, addresses.status().message());
  for (client::FoundCluster& found : *addresses) found.endpoint.db = command.db;
  return LockRun(command, *addresses).run();
}

}  // namespace chainring::cli
