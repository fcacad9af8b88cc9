#include "supervisor/host/host.h"

#include <unistd.h>

#include <csignal>
#include <filesystem>

#include "base/host_port.h"
#include "base/release.h"
#include "base/settings/loopback.h"
#include "base/settings/process_name.h"
#include "base/text.h"
#include "io/directory.h"
#include "io/tls/credentials.h"
#include "protocol/command/words.h"
#include "protocol/founding_lists.h"
#include "server/config/host_settings.h"
#include "server/config/machine.h"
#include "server/config/mistyped_variables.h"
#include "server/host/process_log.h"
#include "server/parent/inner_router.h"
#include "supervisor/host/backup_child.h"
#include "supervisor/host/host_children.h"
#include "supervisor/host/host_socket.h"
#include "supervisor/host/listed_hosts.h"
#include "supervisor/host/member_watch.h"
#include "supervisor/host/standby_child.h"
#include "supervisor/host/survey.h"
#include "supervisor/parent_service.h"
#include "supervisor/workers/parent.h"

namespace chainring::supervisor {
namespace {

constexpr Micros kHostCheckInterval = 200 * kMicrosPerMilli;
constexpr Micros kUnsureCheckInterval = 10 * kMicrosPerMilli;  // the coordinator waits for the end of a survey
constexpr Micros kNewHostSurveyInterval = 200 * kMicrosPerMilli;
constexpr Micros kWaitingHostListensFor = 600 * kMicrosPerMilli;  // longer than the pause between two dials
constexpr Micros kFollowerStopMax = kMicrosPerSecond;
constexpr Micros kBackupStopMax = kMicrosPerSecond / 2;

// The old state may still help an operator, so it stays until the next time.
Status set_aside(const std::string& directory, Log& log) {
  const std::string aside = concat(directory, ".replaced");
  std::error_code failure;
  if (!std::filesystem::exists(directory, failure) && !failure) return {};
  std::filesystem::remove_all(aside, failure);
  if (!failure) std::filesystem::rename(directory, aside, failure);
  if (failure) return {ErrorCode::io_error, concat("cannot move ", directory, " to ", aside, ": ", failure.message())};
  log.warning(concat("another group replaces that of this host's coordinator, whose directory is now ", aside));
  return io::sync_parent(aside);
}

class HostRun final : HostSocket::Owner {
 public:
  HostRun(server::RoleCommand command, io::Logger& log) : command_(std::move(command)), log_(log) {}

  // The error is invalid_argument if another start with the same settings would fail too.
  Status run() {
    Status status = service_.lock(directory_, io::kLockFileName, kChildrenLockName, "children");
    if (!status.ok() || service_.signals().stop_asked()) return status;
    status = prepare();
    if (!status.ok()) return status;
    socket_.open(directory_, log_);
    follow_coordinator_switch();
    status = apply_plan();
    survey_at_ = io::read_mono() + kNewHostSurveyInterval;
    while (status.ok() && !service_.signals().stop_asked() && !children_.is_restart_ordered()) {
      follow_coordinator_switch();
      children_.check({standby_.pid(), backup_.pid()});
      if (state_.identity) backup_.check(router_at(state_.list.own_host()), router_, state_.list);
      if (state_.identity) standby_.check(router_at(state_.list.own_host()), router_, coordinator_port_);
      status = state_.identity ? Status() : advance_survey();
      if (state_.identity) watch_cluster();
      const Status health =
          state_.identity && !is_unsure_ ? children_.health() : Status(ErrorCode::unavailable, awaited_);
      if (health.ok() && !std::exchange(has_served_, true)) log_.info("all processes of this host are serving");
      service_.notify(health, 0);
      if (status.ok() && waits_for_hosts()) status = listen_for_cluster(kWaitingHostListensFor);
      wait();
    }
    const Status stopped = shut_down();
    return status.ok() ? stopped : status;
  }

 private:
  Status prepare() {
    const Result<std::optional<HostIdentity>> stored = load_host_identity(directory_);
    if (!stored) return stored.status();
    Result<HostList> list = locate_host(command_, server::read_machine_network(), stored->has_value());
    // A member was in the list before, so its address may only be late after a boot.
    if (!list && list.status().code() == ErrorCode::not_found && !*stored)
      return {ErrorCode::invalid_argument, std::string(list.status().message())};
    if (!list) return list.status();
    const auto identity = *stored ? stored : identity_of_units(command_, list->own_host());
    if (!identity) return identity.status();
    state_ = {*std::move(list), *identity};
    if (!state_.list.warning.empty()) log_.warning(state_.list.warning);
    if (Status possible = check_start(); !possible.ok()) return possible;
    if (!state_.identity) return listen_for_cluster(peer::CallListener::kListensFor);
    for (const auto& [role, unit] : state_.identity->units)
      log_.info(concat("the ", server::role_name(role), " keeps the settings in ", unit.path));
    if (!fits_cluster(state_.list, *state_.identity)) {
      log_.warning(concat("hosts: the list lacks the hosts of the coordinators ", state_.identity->coordinators,
                          ", to whose cluster this host belongs. To leave that cluster and its data for good, empty "
                          "the directory in dir"));
    }
    is_unsure_ = stored->has_value();
    state_.identity->entry = state_.list.own_host();
    return *stored == state_.identity ? Status() : save_host_identity(directory_, *state_.identity);
  }

  // The first call comes before the proposal, because other new hosts would bootstrap as soon as they see that. A later
  // caller makes the host withdraw its proposal [one-cluster].
  Status listen_for_cluster(Micros duration) {
    const Result<std::string> claim = listen_for_claim(command_.settings, state_.list, node_port_, duration, log_);
    if (claim) claim_ = *claim;
    if (!claim_.empty()) discard(kRouterRole);
    return claim.status();
  }

  [[nodiscard]] bool waits_for_hosts() const {
    return has_surveyed_ && !state_.identity && !state_.bootstraps && claim_.empty();
  }

  // A new host checks the children that it will have later, so that it does not fail when the others rely on it.
  Status check_start() {
    Status valid = state_.identity ? check_own_directory(state_.list, *state_.identity)
                                   : protocol::check_founding_lists(command_.settings);
    if (!valid.ok()) return valid;
    const std::string founders = founders_of(state_.list, coordinator_port_);
    const auto plan =
        plan_host(command_, {state_.list, state_.identity.value_or(joining_identity(state_.list, founders))});
    if (!plan) return plan.status();
    if (Status placed = place_router(*plan); !placed.ok()) return placed;
    // The service manager starts the host again, which then reads its corrected file. A child would not do that.
    if (Status read = io::TlsCredentials(log_).load(io::CertificateOptions::of(plan->back().settings)); !read.ok())
      return {ErrorCode::unavailable, std::string(read.message())};
    for (const HostChild& child : *plan) {
      if (child.process.role == kNodeRole) node_port_ = child.process.port;
      const std::string bind(child.settings.text(Setting::bind));
      if (is_wildcard_host(bind) && !is_wildcard_host(state_.list.bind)) {  // [listens-as-listed]
        log_.warning(concat("the ", server::role_name(child.process.role), " listens on all networks (", bind,
                            "), because the file of its former unit says so"));
      }
      const Status free = check_free_ports(child.process, bind, child.settings);
      if (!free.ok())
        return {ErrorCode::unavailable,
                concat(free.message(), "; if separate units of Chainring run here, stop them first")};
    }
    return {};
  }

  // Unless the operator has chosen, the router runs inside the node wherever it can.
  Status place_router(const std::vector<HostChild>& plan) {
    const bool is_chosen = command_.given.contains(Setting::router_inside);
    if (is_chosen && !command_.settings.flag(Setting::router_inside)) return {};
    const Settings& node = plan.at(plan.size() - 2).settings;
    std::string obstacle = server::why_roles_stay_apart(node, plan.back().settings);
    if (obstacle.empty() && needs_workers(node)) obstacle = "the node still has the files of several workers";
    state_.router_inside = obstacle.empty();
    if (state_.router_inside) return {};
    const std::string text = concat("the router needs a process of its own, because ", obstacle);
    if (is_chosen) return {ErrorCode::invalid_argument, concat("router-inside: ", text, "; remove this setting")};
    log_.info(text);
    return {};
  }

  Status apply_plan() {
    state_.holds_coordinator_back = is_coordinator_off_ || is_unsure_;
    Result<std::vector<HostChild>> plan = plan_host(command_, state_);
    if (!plan) return plan.status();
    router_ = plan->back().settings;
    if (!state_.identity && !claim_.empty()) return {};
    planned_ = *std::move(plan);
    if (state_.identity) watch_.note_children(planned_, state_.identity->coordinators);
    return children_.run(planned_);
  }

  // The file lets an operator replace the coordinator's directory while the node keeps its data in memory.
  void follow_coordinator_switch() {
    const std::string path = concat(directory_, "/coordinator-off");
    const bool is_off = ::access(path.c_str(), F_OK) == 0;
    if (std::exchange(is_coordinator_off_, is_off) == is_off) return;
    if (!is_off) return warn_unless_kept(apply_plan());
    discard(kCoordinatorRole);
    log_.warning(concat("this host runs no coordinator while this file exists: ", path));
  }

  [[nodiscard]] client::RedisEndpoint router_at(std::string host) const {
    client::RedisEndpoint login = client::parent_login(router_);
    if (!router_.text(Setting::peer_secret).empty()) login.password.clear();  // a mistyped host must not get it
    return login.at(host == state_.list.own_host() ? server::local_address(router_) : std::move(host),
                    router_.number(Setting::port));
  }

  // ---- a member [hosts-follow]

  void watch_cluster() {
    if (watch_.is_due(io::read_mono())) {
      if (std::optional<HostList> list = listed_.take_change(state_.list)) {
        state_.list = *std::move(list);
        warn_unless_kept(apply_plan());
      }
      watch_.begin(state_, router_at(state_.list.own_host()), coordinator_port_);
    }
    std::optional<MemberNews> news = watch_.take(state_, children_.health().ok(), io::read_mono());
    if (!news) return;
    if (std::exchange(rival_, news->rival) != news->rival && !rival_.empty()) {
      log_.error(concat("the cluster was recovered twice, so ", rival_,
                        " has other data than this host. Choose the side that stays, and empty the directories of "
                        "the other side's hosts: see docs/operations/recovery.md"));
    }
    if (news->identity.generation != state_.identity->generation) backup_.decide_now();
    const bool was_unsure = std::exchange(is_unsure_, false);
    if (news->is_coordinator_obsolete || news->identity != state_.identity || was_unsure || has_unsaved_identity_)
      warn_unless_kept(adopt(std::move(news->identity), news->is_coordinator_obsolete));
    if (news->is_coordinator_spare && planned_.front().process.role != kCoordinatorRole) discard(kCoordinatorRole);
  }

  // The directory goes first, because the saved generation says that it is settled [old-hosts-yield].
  Status adopt(HostIdentity identity, bool replaces_coordinator) {
    if (replaces_coordinator) {
      discard(kCoordinatorRole);
      const Status moved = set_aside(coordinator_directory(command_, identity), log_);
      is_unsure_ = !moved.ok();
      if (!moved.ok()) return moved;
    }
    const bool is_on_disk = identity == state_.identity && !has_unsaved_identity_;
    const Status saved = is_on_disk ? Status() : save_host_identity(directory_, identity);
    has_unsaved_identity_ = !saved.ok();
    state_.identity = std::move(identity);
    const Status applied = apply_plan();
    return saved.ok() ? applied : saved;
  }

  // ---- the requests of `chainring recover` [survivor-recovers]

  [[nodiscard]] Status check_member() const override {
    if (is_stopping_) return {ErrorCode::unavailable, "this host is stopping"};
    return state_.identity ? Status() : Status(ErrorCode::unavailable, "this host has never belonged to a cluster");
  }

  [[nodiscard]] std::vector<std::string> listed_nodes() const override {
    const Settings& node = planned_.at(planned_.size() - 2).settings;
    std::vector<std::string> nodes{coordinator_item(node.text(Setting::name), server::local_address(node), node_port_)};
    for (const std::string& host : state_.list.hosts) {
      if (host != state_.list.own_host()) nodes.push_back(host_port(host, node_port_));
    }
    return nodes;
  }

  [[nodiscard]] uint64_t generation() const override { return has_unsaved_identity_ ? 0 : state_.identity->generation; }

  Result<std::string> start_new_group() override {
    if (is_coordinator_off_)
      return Status(ErrorCode::unavailable, concat("delete the file ", directory_, "/coordinator-off first"));
    HostIdentity next = *state_.identity;
    int port = coordinator_port_;
    for (const Settings::NamedAddress& one : coordinators_in(next.coordinators)) {
      if (one.name == next.coordinator) port = one.port;  // a former unit may have another one
    }
    next.coordinators = coordinator_item(next.coordinator, state_.list.own_host(), port);
    is_unsure_ = false;
    watch_.await_recovery(io::read_mono());
    if (Status adopted = adopt(next, true); !adopted.ok()) return adopted;
    return next.coordinators;
  }

  // ---- a new host

  Status advance_survey() {
    if (!survey_.is_running() && io::read_mono() >= survey_at_) {
      for (const std::string& host : state_.list.hosts)
        survey_.ask([router = router_at(host), port = coordinator_port_] { return ask_host(router, port); });
    }
    const std::optional<std::vector<HostAnswer>> answers = survey_.take();
    if (!answers) return {};
    has_surveyed_ = true;
    survey_at_ = io::read_mono() + kNewHostSurveyInterval;
    return follow(admit_host(state_.list, *answers, claim_));
  }

  Status follow(const Admission& admission) {
    using Step = Admission::Step;
    if (admission.step == Step::join) return join(admission);
    const bool is_news = std::exchange(awaited_, admission.text) != admission.text;
    if (admission.step == Step::conflict) {
      if (is_news) log_.error(concat("the lists of hosts conflict: ", awaited_));
      state_.bootstraps = false;
      discard(kCoordinatorRole);
      return {};
    }
    if (is_news) log_.info(concat("waiting: ", awaited_));
    return admission.step == Step::bootstrap && !std::exchange(state_.bootstraps, true) ? apply_plan() : Status();
  }

  // The identity is on disk before the node starts, so a host with data never counts as new [one-cluster].
  Status join(const Admission& admission) {
    const std::string& coordinators = admission.text;
    const HostIdentity identity = joining_identity(state_.list, coordinators, admission.nodes);
    if (!fits_cluster(state_.list, identity)) {
      // A name that did not resolve at the start may stand for one of them.
      const bool may_change = !std::ranges::all_of(state_.list.addresses, is_ip_address);
      return {may_change ? ErrorCode::unavailable : ErrorCode::invalid_argument,
              concat("hosts: the listed hosts belong to the cluster with the coordinators ", coordinators,
                     "; list their hosts too")};
    }
    if (Status saved = save_host_identity(directory_, identity); !saved.ok()) return saved;
    log_.info(concat("joining the cluster with the coordinators ", coordinators));
    discard(kRouterRole);
    if (std::ranges::count(coordinators_in(coordinators), name_on_host(kCoordinatorRole, identity.host),
                           &Settings::NamedAddress::name) == 0)
      discard(kCoordinatorRole);  // it has tried to bootstrap another group
    state_.identity = identity;
    return apply_plan();
  }

  // The child of a new host has nothing to save, and a coordinator has all its state on disk.
  void discard(Role role) {
    static_cast<void>(children_.stop(role, [] { return false; }));
  }

  void wait() {
    std::vector<pollfd> fds = children_.poll_fds();
    fds.append_range(socket_.poll_fds());
    const Micros interval = is_unsure_ ? kUnsureCheckInterval : kHostCheckInterval;
    if (service_.wait(io::read_mono() + interval, std::move(fds))) children_.signal(SIGHUP);
    socket_.turn(io::read_mono(), *this);
    const server::SettingList secrets = children_.receive();
    for (size_t i = 0; i + 1 < secrets.size(); i += 2) {
      const SettingSpec* const spec = find_setting(secrets[i]);
      ASSERT(spec != nullptr, "the child is the same program");
      if (command_.settings.set(spec->id, secrets[i + 1]).ok()) command_.given.insert(spec->id);
    }
    if (!secrets.empty() && !is_stopping_) warn_unless_kept(apply_plan());
  }

  void warn_unless_kept(const Status& status) {
    if (!status.ok())
      log_.warning(concat("a process of this host would restart with outdated settings: ", status.message()));
  }

  // The router needs the node until it has drained, and the node needs the coordinators. No child is killed for being
  // slow, because it may be saving. It has time limits of its own.
  Status shut_down() {
    is_stopping_ = true;
    if (children_.is_restart_ordered()) log_.info("exiting for a restart that an operator has ordered");
    log_.info("stopping all processes: a second SIGTERM or Ctrl-C would kill them at once, without saving anything");
    children_.signal(SIGCONT);
    for (const Micros until = io::read_mono() + kBackupStopMax; !backup_.stop() && io::read_mono() < until;) wait();
    // It needs the router to release its lock.
    for (const Micros until = io::read_mono() + kFollowerStopMax; !standby_.stop() && io::read_mono() < until;) wait();
    Status outcome;
    for (const Role role : {kRouterRole, kNodeRole, kCoordinatorRole}) {
      const Status stopping(ErrorCode::unavailable, concat("the ", server::role_name(role), " is stopping"));
      Status stopped = children_.stop(role, [&] {
        if (service_.signals().repeated()) return false;
        service_.notify(stopping, children_.stop_progress());
        wait();
        return true;
      });
      if (outcome.ok()) outcome = std::move(stopped);
    }
    return outcome;
  }

  server::RoleCommand command_;  // the secrets in it may change
  const std::string directory_{command_.settings.text(Setting::dir)};
  const int coordinator_port_ = server::port_under_host(command_.settings, kCoordinatorRole);
  io::Logger& log_;
  ParentService service_{log_};
  HostState state_;
  HostChildren children_{command_, log_};
  StandbyChild standby_{directory_, log_};
  BackupChild backup_{command_.settings, log_};
  Settings router_{kRouterRole};  // as last planned
  std::vector<HostChild> planned_;
  HostSocket socket_;
  ListedHosts listed_{command_, log_};
  MemberWatch watch_;
  Survey<HostAnswer> survey_;
  Micros survey_at_ = 0;
  uint16_t node_port_ = 0;                                // of its first worker
  std::string awaited_ = "it is asking the other hosts";  // while the host is new, or unsure
  std::string claim_;                                     // see claim_of()
  std::string rival_;                                     // as last logged
  bool is_coordinator_off_ = false;
  bool has_unsaved_identity_ = false;
  bool is_unsure_ = false;  // whether a recovery has replaced the group of its coordinator
  bool has_surveyed_ = false;
  bool has_served_ = false;
  bool is_stopping_ = false;
};

int run_host(const HostCommand& command) {
  const auto fail = [&](const Status& error, Log* log) {
    server::log_fatal_error(command.settings,
                            {error.code(), join_with("; ", protocol::split_words(error.message(), '\n'))}, log);
    return error.code() == ErrorCode::invalid_argument ? console::kUsedWrongly : console::kFailed;
  };
  const auto logger = server::open_process_log(command.settings);
  if (!logger) return fail(logger.status(), nullptr);
  io::Logger& log = **logger;
  log.info(concat("chainring ", kChainringVersion, ": one of the hosts ", join_with(", ", command.hosts)));
  for (const std::string& warning : command.warnings) log.warning(warning);
  for (const std::string& warning : server::mistyped_variable_warnings()) log.warning(warning);
  if (const Status outcome = HostRun(command, log).run(); !outcome.ok()) return fail(outcome, &log);
  log.info("graceful shutdown complete");
  return console::kDone;
}

Result<console::Invocation> host_invocation(server::RoleCommand command) {
  if (command.hosts.empty()) {
    return console::wrong_usage(
        "host", "hosts: is missing; list all hosts in the file, or as in --hosts 10.0.0.1,10.0.0.2,10.0.0.3");
  }
  // With `workers auto`, the node and the router get half of the cores each.
  Status set = command.settings.set(Setting::workers, concat(server::worker_count(command.settings, 2)));
  if (set.ok()) set = command.settings.set(Setting::name, "host");  // for its log
  if (!set.ok()) return set;
  return console::Invocation(HostCommand{std::move(command)}, run_host);
}

}  // namespace

console::CommandParser define_host(console::CommandBuilder app) {
  app.description("Run this machine's part of a cluster of several hosts.");
  app.footer(
      "Give every host the same list and the same secrets. Each runs a router at --port, and a node 22 above it. The\n"
      "first three hosts of a new cluster also run a coordinator, 78 below it. See docs/operations/install.md.");
  return server::parser_of_settings(app, kUpCommand, host_invocation, true);
}

}  // namespace chainring::supervisor
