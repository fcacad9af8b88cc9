#include "supervisor/workers/parent.h"

#include <algorithm>
#include <csignal>

#include "base/quantity.h"
#include "base/release.h"
#include "base/text.h"
#include "io/logger.h"
#include "io/real_clock.h"
#include "server/config/machine.h"
#include "server/config/mistyped_variables.h"
#include "server/host/node_files.h"
#include "server/host/own_address.h"
#include "server/host/process_log.h"
#include "server/host/redis_leftovers.h"
#include "server/parent/under_host.h"
#include "supervisor/parent_service.h"
#include "supervisor/workers/takeover.h"
#include "supervisor/workers/worker_pool.h"

namespace chainring::supervisor {
namespace {

class WorkerParent {
 public:
  WorkerParent(const Settings& settings, const std::vector<std::string>& arguments, io::Logger& log)
      : log_(log), host_(server::inherit_host_link(settings)), pool_(settings, arguments, log) {}

  Status run(std::vector<server::PlannedWorker> plan) {
    const bool is_node = pool_.settings().role() == kNodeRole;
    if (Status locked = is_node ? lock_directory() : Status(); !locked.ok() || service_.signals().stop_asked())
      return locked;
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
  // A node also serves when it cannot write in its directory, so only a lock that another process holds is an obstacle.
  Status lock_directory() {
    const std::string directory(pool_.settings().text(Setting::dir));
    const std::string_view name = pool_.settings().text(Setting::name);
    const Status locked = service_.lock(directory, concat('.', name, ".lock"), workers_lock_name(name), "workers");
    return !locked.ok() && locked.code() == ErrorCode::already_exists ? locked : Status();
  }

  Status serve() {
    for (bool has_served = false; !service_.signals().stop_asked();) {
      pool_.set_taking_over(takeover_ && !takeover_->is_complete());
      if (Status checked = pool_.check(io::read_mono()); !checked.ok()) return checked;
      if (pool_.is_stopping()) {
        if (host_) host_->report_restart();
        break;
      }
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
      if (service_.signals().repeated()) break;
      notify(Status(ErrorCode::unavailable, "the workers are stopping"));
      wait(kNever);
    }
    pool_.kill();
    return {ErrorCode::outcome_unknown,
            "a second signal ended the workers before their graceful shutdown was complete"};
  }

  void wait(Micros until) {
    if (service_.wait(until, pool_.poll_fds())) pool_.signal(SIGHUP);
    log_.set_min_level(io::log_level(pool_.settings().text(Setting::loglevel)));
  }

  void notify(const Status& health) {
    service_.notify(health, pool_.stop_progress());
    if (!host_) return;
    host_->report(health, health, pool_.stop_progress());
    host_->report_secrets(pool_.settings());
  }

  io::Logger& log_;
  ParentService service_{log_};
  const std::unique_ptr<server::ParentLink> host_;  // nullptr unless `chainring host` has started this process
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
  server::keep_own_log_on(settings, command.given, log);
  if (Status found = server::complete_announced_host(settings, log); !found.ok())
    return parent_failed(settings, found, &log);
  const Status outcome = WorkerParent(settings, arguments, log).run(*std::move(plan));
  if (!outcome.ok()) return parent_failed(settings, outcome, &log);
  log.info("graceful shutdown complete");
  return console::kDone;
}

}  // namespace chainring::supervisor
