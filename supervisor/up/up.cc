#include "supervisor/up/up.h"

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <iterator>
#include <utility>

#include "base/host_port.h"
#include "base/settings/loopback.h"
#include "base/text.h"
#include "base/utf8.h"
#include "client/control_socket.h"
#include "console/secret_input.h"
#include "io/directory_lock.h"
#include "io/fatal_log.h"
#include "io/real_clock.h"
#include "io/showable_path.h"
#include "io/whole_file.h"
#include "protocol/founding_lists.h"
#include "server/config/environment.h"
#include "server/config/mistyped_variables.h"
#include "server/host/node_files.h"
#include "server/host/own_address.h"
#include "server/host/redis_leftovers.h"
#include "server/host/service_manager.h"
#include "supervisor/parent_service.h"
#include "supervisor/signals.h"
#include "supervisor/up/local_cluster.h"
#include "supervisor/up/loss_notice.h"
#include "supervisor/up/node_manager.h"
#include "supervisor/up/probe.h"
#include "supervisor/up/stop_outcome.h"
#include "supervisor/up/up_output.h"
#include "supervisor/workers/parent.h"

namespace chainring::supervisor {
namespace {

constexpr Micros kProbeEvery = 100 * kMicrosPerMilli;
constexpr Micros kCheckInterval = 200 * kMicrosPerMilli;
constexpr Micros kStopPoll = 20 * kMicrosPerMilli;
constexpr Micros kReadyTimeout = 120 * kMicrosPerSecond;
constexpr Micros kProgressEvery = kMicrosPerSecond;
constexpr Micros kStopTimeout = 5 * kMicrosPerSecond;  // for processes that have nothing left to save

// In a container, the routers listen on all addresses unless `bind` is given.
Status open_routers_of_container(UpCommand& up) {
  if (!up.settings.flag(Setting::container)) return {};
  if (up.settings.text(Setting::requirepass).empty()) {
    const std::string variable =
        server::secret_file_variable(setting_table()[static_cast<size_t>(Setting::requirepass)]);
    if (const std::string file = server::read_variable(variable).value_or(""); !file.empty()) {
      return {ErrorCode::invalid_argument,
              concat("a password is required, but the file ", printable(file), " in ", variable, " is empty")};
    }
    return {ErrorCode::invalid_argument,
            "a password is required, because a container accepts clients from other machines. Set "
            "CHAINRING_REQUIREPASS to the password, or CHAINRING_REQUIREPASS_FILE to a file that contains it."};
  }
  return up.given.contains(Setting::bind) ? Status() : up.settings.set(Setting::bind, "0.0.0.0");
}

Result<std::optional<ClusterShape>> load_shape(const std::string& path) {
  const Result<std::string> text = io::read_file(path);
  if (!text && text.status().code() == ErrorCode::not_found) return std::optional<ClusterShape>();
  if (!text) return text.status();
  const Result<ClusterShape> shape = shape_from_toml(*text, path);
  if (!shape) return shape.status();
  return std::optional(*shape);
}

// Gives the cluster a peer secret of its own when the operator has set neither a secret nor a password. It stays in
// the cluster's directory, for later starts and for processes that are started by hand beside these. It also counts at
// a later start with a password, because the cluster may have users by then [secret-first]. A container always gets
// one, because its routers are open to the network, where a client's password must not be enough to pose as a peer.
Status choose_peer_secret(UpCommand& up, const std::string& directory) {
  if (!up.settings.text(Setting::peer_secret).empty()) return {};
  const std::string path = peer_secret_path(directory);
  const Result<std::string> stored = io::read_file(path);
  if (!stored && stored.status().code() != ErrorCode::not_found) return stored.status();
  const bool has_password = !up.settings.text(Setting::requirepass).empty();
  if (!stored && has_password && !up.settings.flag(Setting::container)) return {};
  std::string secret = stored ? stored->substr(0, stored->find('\n')) : std::string();
  if (secret.empty()) {
    secret = console::draw_secret();
    if (Status written = io::write_file(path, concat(secret, '\n')); !written.ok()) return written;
  }
  up.given.insert(Setting::peer_secret);
  return up.settings.set(Setting::peer_secret, secret);
}

// The processes' files name the certificates, and other programs read these files in other directories.
Status make_tls_paths_absolute(Settings& settings) {
  for (const Setting id :
       {Setting::tls_cert_file, Setting::tls_key_file, Setting::tls_ca_cert_file, Setting::tls_ca_cert_dir}) {
    if (settings.text(id).empty()) continue;
    const std::string_view name = setting_table()[static_cast<size_t>(id)].name;
    if (Status checked = io::check_showable_path(name, std::string(settings.text(id))); !checked.ok()) return checked;
    if (Status set = settings.set(id, std::filesystem::absolute(settings.text(id)).string()); !set.ok()) return set;
  }
  return {};
}

// Whether plain TCP is shut out depends on the port, which cluster.toml may have remembered.
Status apply_port(const ClusterShape& shape, Settings& settings) {
  if (settings.number(Setting::tls_port) == 0) return {};
  const Status set = settings.set(Setting::port, std::to_string(shape.port));
  return set.ok() ? settings.validate() : set;
}

// The logs of one node keep the log on for all, including the nodes that are added later [old-logs-stay].
void keep_logs_on(UpCommand& up, const ClusterPlan& plan, const UpOutput& output) {
  const auto has_logs = [](const PlannedProcess& process) {
    return process.role == kNodeRole && server::may_have_logs(data_directory(process), process.name);
  };
  if (std::ranges::none_of(plan.processes, has_logs)) return;
  const std::string note = server::keep_log_on(up.settings, up.given);
  const bool is_usual = up.settings.flag(Setting::container) && up.settings.flag(Setting::appendonly);
  if (!note.empty() && !is_usual) output.warning(note);
  up.given.insert(Setting::appendonly);
}

Status place_routers(ClusterPlan& plan, const Settings& up) {
  if (!up.flag(Setting::router_inside)) return {};
  if (Status put = put_routers_inside(plan); !put.ok()) return put;
  for (const PlannedProcess& process : plan.with_role(kNodeRole)) {
    Settings node(kNodeRole);
    if (node.set(Setting::name, process.name).ok() && node.set(Setting::dir, data_directory(process)).ok() &&
        needs_workers(node)) {
      return {ErrorCode::invalid_argument,
              concat("router-inside: ", process.name,
                     " still has the files of several workers; start the cluster without router-inside")};
    }
  }
  return {};
}

// Words in capitals stand for what `up` cannot know.
std::string try_it_line(const std::string& host, int64_t port, const Settings& settings,
                        const Result<ClientLogin>& needs) {
  std::string line = concat("redis-cli", host == "127.0.0.1" ? "" : concat(" -h ", host), " -p ", port);
  const bool needs_certificate = settings.demands_client_certificates();
  if (settings.is_tls_only() || (needs_certificate && (!is_loopback(host) || settings.flag(Setting::container)))) {
    append_text(line, " --tls --cacert CA_FILE", needs_certificate ? " --cert CERT_FILE --key KEY_FILE" : "");
  }
  if (needs && *needs == ClientLogin::user) line += " --user USER";
  if (needs ? *needs != ClientLogin::nothing : !settings.text(Setting::requirepass).empty()) line += " --askpass";
  return concat(line, " set hello world");
}

void print_endpoints(const ClusterPlan& plan, const Settings& settings, const UpOutput& output) {
  const Result<ClientLogin> needs = client_login(plan, client::parent_login(settings));
  for (const Role role : {kRouterRole, kNodeRole, kCoordinatorRole}) {
    for (const PlannedProcess& process : plan.with_role(role)) output.announce(endpoint_line(plan, process));
  }
  for (const PlannedProcess& process : plan.processes) {
    if (!process.inside.empty()) output.progress(concat(process.name, " runs inside the process of ", process.inside));
    if (!process.unixsocket.empty()) output.progress(concat("Unix socket of ", process.name, ": ", process.unixsocket));
  }
  const std::string& host = plan.routers.host;
  output.progress(concat("dashboard: ", settings.is_tls_only() ? "https://" : "http://",
                         host_port(host, plan.shape.port + kHttpPortOffset), '/'));
  if (needs && *needs == ClientLogin::nothing && !settings.text(Setting::requirepass).empty()) {
    output.trouble(
        "WARNING: requirepass has no effect, because the user default was changed and has `nopass`. "
        "Clients need no password. `chainring password` gives default one.");
  }
  const int64_t mapped_port = settings.number(Setting::announce_port);
  output.announce(try_it_line(host, mapped_port != 0 ? mapped_port : plan.shape.port, settings, needs));
  output.announce("ready");
}

// Runs the child processes from their start to their exit. It answers at the control socket whenever it waits.
class ClusterRun {
 public:
  ClusterRun(LocalCluster& cluster, NodeManager& nodes, Signals& signals, client::ControlSocket& control,
             const Settings& settings, std::string directory, server::ServiceNotifier& service)
      : cluster_(cluster),
        nodes_(nodes),
        signals_(signals),
        control_(control),
        directory_(std::move(directory)),
        settings_(settings),
        service_(service),
        output_(settings),
        losses_(cluster, settings, directory_) {}

  // The children of an `up` that was killed may still be saving [one-shutdown]. They bound that time themselves.
  // Returns no lock when a signal ends the wait.
  Result<std::optional<io::DirectoryLock>> await_earlier_children() {
    while (!signals_.stop_asked()) {
      Result<io::DirectoryLock> lock = io::DirectoryLock::take(directory_, kChildrenLockName);
      if (lock) return std::optional(*std::move(lock));
      if (lock.status().code() != ErrorCode::already_exists) return lock.status();
      tell(concat("waiting: the processes of an earlier `chainring up` are still shutting down; their pids are in ",
                  directory_, "/*/pid"),
           false);
      wait(kProbeEvery);
    }
    return std::optional<io::DirectoryLock>();
  }

  int go() {
    cluster_.start_all(io::read_mono());
    Status status = await_ready();
    if (phase_ == UpPhase::serving) status = serve();
    StopFacts stop = begin_stop(status);
    if (!stop.refusal.empty() && signals_.only_interrupted() && is_worth_refusing()) {
      signals_.forget_interrupts();
      phase_ = UpPhase::serving;
      output_.trouble("not stopped: fix that first; the next Ctrl-C stops the cluster in any case");
      cluster_.start_again(kRouterRole, io::read_mono());
      status = serve();
      stop = begin_stop(status);
    }
    const Status kept = finish_stop(std::move(stop));
    if (kept.ok()) {
      output_.progress("stopped");
    } else {
      output_.trouble(kept.message());
    }
    return status.ok() && kept.ok() ? console::kDone : console::kFailed;
  }

 private:
  Status await_ready() {
    Micros give_up_at = io::read_mono() + kReadyTimeout;
    while (!signals_.stop_asked()) {
      if (Status checked = cluster_.check_children(io::read_mono()); !checked.ok()) return checked;
      const auto [reason, report, refusal] =
          probe_cluster(cluster_.plan(), login(), settings_.number(Setting::request_timeout_ms));
      may_hold_data_ = may_hold_data_ || (report && report->slots.served > 0);
      if (reason.what.empty()) {
        cluster_.set_ready();
        phase_ = UpPhase::serving;
        losses_.check_start(*report);
        warn_of_ignored_prefixes();
        for (const std::string& warning : server::redis_leftover_warnings(settings_)) output_.trouble(warning);
        if (!refusal.empty()) output_.trouble(concat("writes are refused: ", refusal));
        print_endpoints(cluster_.plan(), settings_, output_);
        service_.notify(Status(), 0, io::read_mono());  // not earlier, so `up` never counts as ready while it waits
        return {};
      }
      tell(concat("waiting: ", reason.what), reason.has_no_limit);
      if (reason.has_no_limit) give_up_at = io::read_mono() + kReadyTimeout;
      if (io::read_mono() > give_up_at) {
        return Status(
            ErrorCode::unavailable,
            concat("the cluster did not become ready within ", kReadyTimeout / kMicrosPerSecond, " s (", reason.what,
                   settings_.flag(Setting::container) ? ")" : "); the logs are in its directory"));
      }
      wait(kProbeEvery);
    }
    return {};
  }

  void warn_of_ignored_prefixes() const {
    const Result<std::string> in_force = lock_prefixes_in_force(cluster_.plan(), login());
    const std::string own = join_with(",", protocol::parse_lock_prefixes(settings_.text(Setting::lock_prefixes)));
    if (!in_force || *in_force == own) return;
    output_.trouble(concat("the cluster was bootstrapped with the lock-prefixes '", printable(*in_force),
                           "', which stay in force"));
  }

  Status serve() {
    while (!signals_.stop_asked()) {
      const Micros now = io::read_mono();
      service_.notify(Status(), 0, now);
      if (Status checked = cluster_.check_children(now); !checked.ok()) return checked;
      nodes_.check_leaving_nodes(now);
      losses_.check_running(now);
      if (signals_.take_hangup()) cluster_.signal_all(SIGHUP);  // each child opens its log file anew
      wait(kCheckInterval);
    }
    return {};
  }

  // Stops the routers and lets the nodes save. The cluster can still serve again afterwards.
  StopFacts begin_stop(const Status& served) {
    if (!served.ok()) output_.error(served.message());
    output_.progress("stopping");
    const bool was_ready = std::exchange(phase_, UpPhase::stopping) == UpPhase::serving;
    const Micros step = stop_step(settings_);
    Micros give_up_at = step == kNever ? kNever : io::read_mono() + 2 * step;
    has_warned_ = false;
    warn_of_second_interrupt();
    StopFacts stop{.save_on_stop = settings_.flag(Setting::save_on_stop),
                   .appendonly = settings_.flag(Setting::appendonly),
                   .may_hold_data = may_hold_data_};
    stop.before = leader_status();
    if (was_ready) nodes_.save_for_next_start();
    end_routers(std::min(kStopTimeout, step));  // first, so that the requests in flight are answered
    while (was_ready && !signals_.forced()) {
      const Shutdown shutdown = announce_shutdown(cluster_.plan(), login(), give_up_at);
      if (!shutdown.text.empty()) tell(shutdown.text, false);
      stop.confirmed = shutdown.state == Shutdown::State::confirmed;
      if (shutdown.state == Shutdown::State::refused) stop.refusal = shutdown.text;
      wait(shutdown.state == Shutdown::State::saving ? kStopPoll : 0);
      if (shutdown.state != Shutdown::State::saving) break;
      give_up_at = kNever;  // a save is never abandoned
    }
    return stop;
  }

  // After a refusal by the coordinators: whether stopping anyway would lose keys that still exist.
  bool is_worth_refusing() {
    if (cluster_.count_running(kNodeRole) == 0) return false;
    const std::optional<client::StatusReport> report = leader_status();
    return !report || can_be_rescued(*report, cluster_.running(kNodeRole));
  }

  // Stops all processes. Returns an error when data is lost.
  Status finish_stop(StopFacts stop) {
    cluster_.signal_all(SIGCONT);  // a suspended process may have the only copy, or be needed for a majority
    if (!stop.before) stop.statements = node_statements(cluster_.plan(), login());
    // A node that may still have to save is never killed for being slow. It has time limits of its own.
    end(kNodeRole, stop.confirmed || !is_meant_to_keep(stop) ? kStopTimeout : kNever);
    stop.forced = signals_.forced();
    stop.failed_nodes = cluster_.failed(kNodeRole);
    stop.after = leader_status();
    if (stop.after && stop.after->stop.state == client::StopState::saved) tell(stop.after->stop.text, false);
    end(kCoordinatorRole, kStopTimeout);  // last, because stopping nodes and routers still send them messages
    return judge_stop(stop);
  }

  // Asks processes to stop, and waits until they have exited. It kills them after `timeout`, or at a second Ctrl-C.
  void end(Role role, Micros timeout) {
    const Micros began_at = io::read_mono();
    Micros ask_at = role == kNodeRole ? began_at + kProgressEvery : kNever;
    cluster_.stop_all(role, [&] {
      if (signals_.forced()) return false;
      if (io::read_mono() - began_at >= timeout) {
        output_.trouble(concat("killing ", join_with(", ", cluster_.running(role)), ": still running after ",
                               timeout / kMicrosPerSecond, " s"));
        return false;
      }
      if (io::read_mono() >= ask_at) {
        tell_saving();
        ask_at = io::read_mono() + kProgressEvery;
      }
      wait(kStopPoll);
      return true;
    });
  }

  // An inner router that is too slow ends with its node.
  void end_routers(Micros timeout) {
    const Micros give_up_at = io::read_mono() + timeout;
    cluster_.stop_inner_routers();
    end(kRouterRole, timeout);
    while (!cluster_.have_inner_routers_stopped() && !signals_.forced() && io::read_mono() < give_up_at)
      wait(kStopPoll);
  }

  void tell_saving() {
    const std::optional<client::StatusReport> report = leader_status();
    const bool saves = report && report->stop.state == client::StopState::saving;
    tell(saves ? report->stop.text : concat("waiting for ", join_with(", ", cluster_.running(kNodeRole)), " to exit"),
         false);
  }

  void wait(Micros at_most) {
    std::vector<pollfd> fds = control_.poll_fds();
    std::ranges::copy(cluster_.poll_fds(), std::back_inserter(fds));
    signals_.wait(at_most, std::move(fds));
    cluster_.relay_output();
    cluster_.reap_orphans();
    if (phase_ == UpPhase::stopping) warn_of_second_interrupt();
    const Micros now = io::read_mono();
    control_.turn(now, [&](std::span<const std::string_view> words) { return nodes_.answer(words, phase_, now); });
  }

  void warn_of_second_interrupt() {
    if (!signals_.interrupted() || std::exchange(has_warned_, true)) return;
    output_.progress("a second Ctrl-C would kill the nodes at once, and lose every key that they have not saved yet");
  }

  // Each line once, and not too often those that change all the time.
  void tell(const std::string& line, bool changes) {
    if (line == told_ || (changes && io::read_mono() < told_at_ + kProgressEvery)) return;
    told_ = line;
    told_at_ = io::read_mono();
    output_.progress(line);
  }

  [[nodiscard]] std::optional<client::StatusReport> leader_status() const {
    Result<client::StatusReport> report = ring_status(cluster_.plan(), login(), kCoordinatorRole);
    return report ? std::optional(*std::move(report)) : std::nullopt;
  }

  [[nodiscard]] client::RedisEndpoint login() const { return client::parent_login(settings_); }

  LocalCluster& cluster_;
  NodeManager& nodes_;
  Signals& signals_;
  client::ControlSocket& control_;
  const std::string directory_;
  const Settings& settings_;  // the secrets in it may change
  server::ServiceNotifier& service_;
  const UpOutput output_;
  LossNotice losses_;
  UpPhase phase_ = UpPhase::starting;
  std::string told_;
  Micros told_at_ = 0;
  bool may_hold_data_ = false;  // slots were seen to be served
  bool has_warned_ = false;     // of a second Ctrl-C, during this shutdown
};

// Runs until the cluster has been stopped, or could not start. No child process remains. Returns the exit status,
// which is kFailed also when keys were meant to be saved and were not [loss-is-reported].
int run_up(UpCommand command) {
  server::ServiceNotifier service(io::read_mono());  // first, because the children inherit the environment
  // The first process of a container never receives a signal that arrives before this.
  Signals signals(Signals::ClosedTerminal::asks_to_stop);
  io::log_bugs_as("up", io::log_format(command.settings.text(Setting::log_format)));
  const UpOutput output(command.settings);
  const auto fail = [&](const Status& status, int exit_status = console::kFailed) {
    output.error(status.message());
    return exit_status;
  };
  const auto usage = [&](const Status& status) { return fail(status, console::kUsedWrongly); };
  for (const std::string& warning : server::mistyped_variable_warnings()) output.warning(warning);
  if (Status opened = open_routers_of_container(command); !opened.ok()) return usage(opened);
  const std::string directory =
      std::filesystem::absolute(std::string(command.settings.text(Setting::dir))).lexically_normal().string();
  const std::string shape_file = client::shape_path(directory);
  const auto lock = io::DirectoryLock::take(directory);
  if (!lock) return fail(lock.status());
  const auto remembered = load_shape(shape_file);
  if (!remembered) return fail(remembered.status());
  if (Status clear = protocol::check_founding_lists(command.settings); !clear.ok() && !*remembered) return usage(clear);
  const auto shape = resolve_shape(command, *remembered);
  if (!shape) return usage(shape.status());
  if (Status applied = apply_port(*shape, command.settings); !applied.ok()) return usage(applied);
  if (Status made = make_tls_paths_absolute(command.settings); !made.ok()) return usage(made);
  auto plan = plan_cluster(*shape, command.settings, directory);
  if (!plan) return usage(plan.status());
  if (Status placed = place_routers(*plan, command.settings); !placed.ok()) return usage(placed);

  for (const std::string& warning : command.warnings) output.warning(warning);
  if (Status chosen = choose_peer_secret(command, directory); !chosen.ok()) return fail(chosen);

  Result<client::ControlSocket> control = client::ControlSocket::open(directory);
  if (!control) return fail(control.status());
  LocalCluster cluster(*std::move(plan), command.settings, !command.no_restart, output);
  NodeManager nodes(cluster, command, directory, *shape);
  ClusterRun run(cluster, nodes, signals, *control, command.settings, directory, service);
  auto children_lock = run.await_earlier_children();
  if (!children_lock) return fail(children_lock.status());
  if (!*children_lock) {
    output.progress("not started; the earlier shutdown continues");
    return console::kDone;
  }
  (*children_lock)->share_with_children();
  keep_logs_on(command, cluster.plan(), output);
  if (Status prepared = cluster.prepare(command); !prepared.ok()) return fail(prepared);
  if (!*remembered) {  // written only now, so that a failed start leaves no cluster.toml that the next one contradicts
    if (Status written = io::write_file(shape_file, to_toml(*shape)); !written.ok()) return fail(written);
  }
  return run.go();
}

constexpr int kCoordinatorsMax = 7, kRoutersMax = 32;  // on one machine

// All processes of `up` announce the same host, so `up` chooses it for them. In a container, only the routers
// are reached from outside, and they choose it themselves.
Status choose_host_of_up(UpCommand& up) {
  if (!server::lacks_announced_host(up.settings) || up.settings.flag(Setting::container)) return {};
  const Result<server::OwnAddress> own = server::choose_own_address(up.settings, server::read_machine_network());
  if (!own) return own.status();
  up.given.insert(Setting::announce_host);
  return up.settings.set(Setting::announce_host, own->host);
}

Result<console::Invocation> up_invocation(UpCommand up, server::RoleCommand read) {
  up.settings = std::move(read.settings);
  up.given = std::move(read.given);
  up.warnings = std::move(read.warnings);
  if (!up.settings.text(Setting::backup_schedule).empty()) {
    return console::wrong_usage("up", "backup-schedule: only `chainring host` makes backups; run `chainring export`");
  }
  if (Status found = choose_host_of_up(up); !found.ok()) return found;
  return console::Invocation(std::move(up), run_up);
}

}  // namespace

console::CommandParser define_up(console::CommandBuilder app) {
  app.description("Start a whole cluster on this machine; Ctrl-C stops it.");
  const auto command = std::make_shared<UpCommand>(UpCommand{Settings(kUpCommand), {}, {}, {}, {}, {}, {}});
  console::CommandParser parser = server::parser_of_settings(
      app, kUpCommand, [command](server::RoleCommand read) { return up_invocation(*command, std::move(read)); });
  const auto count = [&](const char* name, std::optional<int>& value, int least, int greatest, const char* doc) {
    app.add_option(name, value, doc).type_name("N").range(least, greatest);
  };
  count("--nodes", command->nodes, 1, kNodesMax, "The number of nodes in a new cluster. [3]");
  count("--coordinators", command->coordinators, 1, kCoordinatorsMax, "The number of coordinators: 1, 3 or 5. [3]");
  count("--routers", command->routers, 1, kRoutersMax,
        "The number of routers. Their ports count down from --port. [1]");
  app.add_flag("--no-restart", command->no_restart, "Do not restart processes that exit or crash.");
  app.footer(
      "The first router listens at --port. The ports of the nodes begin 22 above it, and those of the coordinators\n"
      "78 below it. Each process also serves HTTP at its own port plus 1000.\n"
      "The command line of redis-server works too, as in `chainring up redis.conf --save 60 1`. See "
      "docs/settings.md.");
  return parser;
}

}  // namespace chainring::supervisor
