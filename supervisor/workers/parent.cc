#include "supervisor/workers/parent.h"

#include <algorithm>
#include <csignal>

#include "base/quantity.h"
#include "base/release.h"
#include "base/text.h"
#include "io/directory_lock.h"
#include "io/logger.h"
#include "io/real_clock.h"
#include "server/config/machine.h"
#include "server/config/mistyped_variables.h"
#include "server/host/node_files.h"
#include "server/host/own_address.h"
#include "server/host/process_log.h"
#include "server/host/redis_leftovers.h"
#include "server/host/service_manager.h"
#include "server/parent/parent_link.h"
#include "supervisor/signals.h"
#include "supervisor/workers/takeover.h"
#include "supervisor/workers/worker_pool.h"

namespace chainring::supervisor {
namespace {

constexpr Micros kParentCheckInterval = kMicrosPerSecond;  // for notices that the service manager has not taken
constexpr Micros kEarlierWorkersPoll = 100 * kMicrosPerMilli;

class WorkerParent {
 public:
  WorkerParent(const Settings& settings, const std::vector<std::string>& arguments, io::Logger& log)
      : log_(log), service_socket_(server::take_service_socket()), pool_(settings, arguments, log) {}

  Status run(std::vector<server::PlannedWorker> plan) {
    const bool is_node = pool_.settings().role() == kNodeRole;
    if (Status locked = is_node ? lock_directory() : Status(); !locked.ok() || signals_.stop_asked()) return locked;
    const auto workers = static_cast<int>(plan.size());
    if (!is_node) {
      if (Status opened = pool_.open_board(static_cast<uint32_t>(workers), io::read_mono()); !opened.ok())
        return opened;
    }
    for (server::PlannedWorker& worker : plan) {
      if (Status added = pool_.add(std::move(worker)); !added.ok()) return added;
    }
    if (is_node) takeover_.emplace(pool_, workers, log_);
    const Status served = serve();
    const Status stopped = shut_down();
    return served.ok() ? stopped : served;
  }

 private:
  // The workers of a parent that was killed may still be saving, and they hold the second lock [one-shutdown]. A node
  // also serves when it cannot write in its directory, so only a lock that another process holds is an obstacle.
  Status lock_directory() {
    const std::string directory(pool_.settings().text(Setting::dir));
    const std::string_view name = pool_.settings().text(Setting::name);
    Result<io::DirectoryLock> own = io::DirectoryLock::take(directory, concat('.', name, ".lock"));
    if (!own) return own.status().code() == ErrorCode::already_exists ? own.status() : Status();
    locks_.push_back(*std::move(own));
    const Status waiting(ErrorCode::unavailable, "the workers of an earlier process are still shutting down");
    for (bool is_first = true; !signals_.stop_asked(); is_first = false) {
      Result<io::DirectoryLock> shared = io::DirectoryLock::take(directory, workers_lock_name(name));
      if (shared) {
        locks_.emplace_back(*std::move(shared)).share_with_children();
        break;
      }
      if (shared.status().code() != ErrorCode::already_exists) break;
      if (is_first) log_.info(concat("waiting: ", waiting.message()));
      notify(waiting);
      signals_.wait(kEarlierWorkersPoll);
    }
    return {};
  }

  Status serve() {
    for (bool has_served = false; !signals_.stop_asked();) {
      pool_.set_taking_over(takeover_ && !takeover_->is_complete());
      if (Status checked = pool_.check(io::read_mono()); !checked.ok()) return checked;
      if (pool_.is_stopping()) break;
      if (takeover_) takeover_->advance(io::read_mono());
      const Status health = pool_.health();
      if (health.ok() && !std::exchange(has_served, true)) log_.info("all workers are serving");
      notify(health);
      wait(std::min(pool_.next_restart(), takeover_ ? takeover_->next_step() : kNever));
    }
    return {};
  }

  // A worker is never killed for being slow, because it may be saving. It has time limits of its own.
  Status shut_down() {
    pool_.stop();
    log_.info("stopping all workers: a second SIGTERM or Ctrl-C would kill them at once, without saving anything");
    for (;;) {
      const Status checked = pool_.check(io::read_mono());
      ASSERT(checked.ok(), "no worker is started any more");
      if (!pool_.any_runs()) return pool_.outcome();
      if (signals_.repeated()) break;
      notify(Status(ErrorCode::unavailable, "the workers are stopping"));
      wait(kNever);
    }
    pool_.kill();
    return {ErrorCode::outcome_unknown,
            "a second signal ended the workers before their graceful shutdown was complete"};
  }

  void wait(Micros until) {
    const Micros left = std::clamp<Micros>(until - io::read_mono(), 0, kParentCheckInterval);
    signals_.wait(left + kMicrosPerMilli - 1, pool_.poll_fds());  // rounded up, for it waits whole milliseconds
    log_.set_min_level(io::log_level(pool_.settings().text(Setting::loglevel)));
    if (!signals_.take_hangup()) return;
    log_.reopen("");
    pool_.signal(SIGHUP);
  }

  void notify(const Status& health) {
    if (service_socket_.empty()) return;
    const auto send = [&](std::string_view text) { return server::tell_service_manager(service_socket_, text); };
    service_.update(health, io::read_mono(), send);
    service_.extend_stop(pool_.stop_progress(), send);
  }

  io::Logger& log_;
  Signals signals_{Signals::ClosedTerminal::is_hangup};
  const std::string service_socket_;  // empty: no service manager waits for this process
  server::ServiceReport service_{io::read_mono()};
  std::vector<io::DirectoryLock> locks_;
  WorkerPool pool_;
  std::optional<Takeover> takeover_;  // of a node
};

int parent_failed(const Settings& settings, const Status& status, Log* log, int exit_status = console::kFailed) {
  server::log_fatal_error(settings, status, log);
  return exit_status;
}

}  // namespace

bool needs_workers(const Settings& settings) {
  if (settings.role() == kCoordinatorRole || server::is_worker_process()) return false;
  if (server::worker_count(settings) > 1) return true;
  return settings.role() == kNodeRole && (remembered_workers(settings) > 1 || has_files_of_workers(settings));
}

int run_workers(const server::RoleCommand& command, const std::vector<std::string>& arguments) {
  Settings settings = command.settings;
  Result<std::vector<server::PlannedWorker>> plan = server::plan_workers(settings, server::worker_count(settings));
  if (!plan) return parent_failed(settings, plan.status(), nullptr, console::kUsedWrongly);
  const std::string name(settings.text(Setting::name));
  const auto logger = server::open_process_log(settings);
  if (!logger) return parent_failed(settings, logger.status(), nullptr);
  io::Logger& log = **logger;
  log.info(concat("chainring ", kChainringVersion, ": ", server::role_name(settings.role()), ' ', name, " with ",
                  quantity_text(plan->size(), "worker")));
  for (const std::string& warning : server::mistyped_variable_warnings()) log.warning(warning);
  for (const std::string& warning : server::redis_leftover_warnings(settings)) log.warning(warning);
  if (const std::string warning = server::keep_own_log_on(settings, command.given); !warning.empty())
    log.warning(warning);
  if (Status found = server::complete_announced_host(settings, log); !found.ok())
    return parent_failed(settings, found, &log);
  const Status outcome = WorkerParent(settings, arguments, log).run(*std::move(plan));
  if (!outcome.ok()) return parent_failed(settings, outcome, &log);
  log.info("graceful shutdown complete");
  return console::kDone;
}

}  // namespace chainring::supervisor
