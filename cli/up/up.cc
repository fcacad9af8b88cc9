#include "cli/up/up.h"

#include <poll.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <filesystem>
#include <utility>

#include "base/text.h"
#include "cli/cluster/control_socket.h"
#include "cli/console/secret_input.h"
#include "cli/host/service_manager.h"
#include "cli/host/system.h"
#include "cli/up/local_cluster.h"
#include "cli/up/node_manager.h"
#include "cli/up/probe.h"
#include "io/directory_lock.h"
#include "io/fd.h"
#include "io/real_clock.h"

namespace chainring::cli {
namespace {

constexpr Micros kProbeEvery = 100 * kMicrosPerMilli;
constexpr Micros kCheckInterval = 200 * kMicrosPerMilli;
constexpr Micros kStopPoll = 20 * kMicrosPerMilli;
constexpr Micros kReadyTimeout = 120 * kMicrosPerSecond;
constexpr Micros kProgressEvery = kMicrosPerSecond;
constexpr Micros kStopTimeout = 5 * kMicrosPerSecond;  // for each group of processes

// Prints progress to standard error, so that standard output has only the endpoints.
void print_progress(const std::string& line) { std::fprintf(stderr, "%s\n", line.c_str()); }

void print_line(const std::string& line) {
  std::puts(line.c_str());
  std::fflush(stdout);
}

int usage(const Status& status) {
  print_progress(concat("chainring up: ", status.message()));
  return kUsedWrongly;
}

int fail(const Status& status) {
  print_progress(concat("chainring up: ", status.message()));
  return kFailed;
}

// Blocks signals and waits for them with poll(), so that they do not interrupt other code.
class Signals {
 public:
  Signals() {
    sigset_t set;
    sigemptyset(&set);
    for (const int number : {SIGINT, SIGTERM, SIGHUP, SIGCHLD}) sigaddset(&set, number);
    sigprocmask(SIG_BLOCK, &set, nullptr);
    fd_ = io::Fd(::signalfd(-1, &set, SFD_NONBLOCK | SFD_CLOEXEC));
    ASSERT(fd_.is_open(), "Linux has signalfd");
  }

  // Waits until a signal arrives (also for the end of a child) or one of `others` is ready, but for at most this long.
  void wait(Micros at_most, std::vector<pollfd> others = {}) {
    others.push_back({fd_.number(), POLLIN, 0});
    ::poll(others.data(), others.size(), static_cast<int>(at_most / kMicrosPerMilli));
    signalfd_siginfo signal{};
    while (::read(fd_.number(), &signal, sizeof signal) == sizeof signal) {
      if (signal.ssi_signo == SIGCHLD) continue;
      if (signal.ssi_signo == SIGHUP && has_terminal_ == is_at_terminal()) {
        hangup_ = true;
      } else {
        ++stops_;
        by_keyboard_ = signal.ssi_signo == SIGINT;
      }
    }
  }
  [[nodiscard]] int stops() const { return stops_; }               // the number of signals that asked for a stop
  [[nodiscard]] bool by_keyboard() const { return by_keyboard_; }  // the last of them
  // Whether SIGHUP has arrived since the last call, other than by the end of the terminal, which asks for a stop.
  [[nodiscard]] bool take_hangup() { return std::exchange(hangup_, false); }

 private:
  // A terminal that was closed is none any more.
  static bool is_at_terminal() { return ::isatty(STDIN_FILENO) == 1 || ::isatty(STDERR_FILENO) == 1; }

  const bool has_terminal_ = is_at_terminal();  // at the start
  io::Fd fd_;
  int stops_ = 0;
  bool by_keyboard_ = false;
  bool hangup_ = false;
};

Result<std::optional<ClusterShape>> load_shape(const std::string& path) {
  const Result<std::string> text = read_file(path);
  if (!text && text.status().code() == ErrorCode::not_found) return std::optional<ClusterShape>();
  if (!text) return text.status();
  const Result<ClusterShape> shape = shape_from_toml(*text, path);
  if (!shape) return shape.status();
  return std::optional(*shape);
}

// Gives the cluster a peers' secret of its own when the operator has set neither a secret nor a password. It stays in
// the cluster's directory, for later starts and for processes that are started by hand beside these.
Status choose_peer_secret(UpCommand& up, const std::string& directory) {
  const auto is_set = [&up](Setting id) { return !up.settings.text(id).empty(); };
  if (is_set(Setting::peer_secret) || is_set(Setting::requirepass)) return {};
  const std::string path = peer_secret_path(directory);
  const Result<std::string> stored = read_file(path);
  if (!stored && stored.status().code() != ErrorCode::not_found) return stored.status();
  std::string secret = stored ? stored->substr(0, stored->find('\n')) : std::string();
  if (secret.empty()) {
    secret = draw_secret();
    if (Status written = write_file(path, concat(secret, '\n')); !written.ok()) return written;
  }
  up.given.insert(Setting::peer_secret);
  return up.settings.set(Setting::peer_secret, secret);
}

std::string try_it_line(const ClusterPlan& plan, bool has_password) {
  return concat("redis-cli", plan.host == "127.0.0.1" ? "" : concat(" -h ", plan.host), " -p ", plan.shape.port,
                has_password ? " --askpass" : "", " set hello world");
}

void print_endpoints(const ClusterPlan& plan, bool has_password) {
  for (const Role role : {kRouterRole, kNodeRole, kCoordinatorRole}) {
    for (const PlannedProcess& process : plan.processes) {
      if (process.role != role) continue;
      std::puts(endpoint_line(plan, process).c_str());
    }
  }
  std::fflush(stdout);
  const std::string host = plan.host.find(':') == std::string::npos ? plan.host : concat('[', plan.host, ']');
  print_progress(concat("look at it: http://", host, ':', plan.shape.port + kHttpPortOffset, '/'));
  std::puts(try_it_line(plan, has_password).c_str());
  std::puts("ready");
  std::fflush(stdout);
}

// Runs the child processes from their start to their end.
class ClusterRun {
 public:
  ClusterRun(LocalCluster& cluster, NodeManager& nodes, Signals& signals, const Settings& settings,
             std::string directory, std::string service_socket)
      : cluster_(cluster),
        nodes_(nodes),
        signals_(signals),
        directory_(std::move(directory)),
        settings_(settings),
        losses_wait_(settings.text(Setting::on_loss) == "wait"),
        service_socket_(std::move(service_socket)) {}

  int go() {
    cluster_.start_all(io::read_mono());
    Status status = await_ready();
    if (status.ok() && signals_.stops() == 0) status = serve();
    bool saved = begin_stop(status);
    if (!saved && signals_.by_keyboard() && signals_.stops() == stops_seen_) {  // somebody is there to mend it
      print_progress("not stopped: mend that first; the next Ctrl-C stops the cluster in any case");
      cluster_.start_again(kRouterRole, io::read_mono());
      status = serve();
      saved = begin_stop(status);
    }
    finish_stop();
    return status.ok() && saved ? kDone : kFailed;
  }

 private:
  Status await_ready() {
    Micros give_up_at = io::read_mono() + kReadyTimeout;
    while (signals_.stops() == 0) {
      if (Status checked = cluster_.check_children(io::read_mono()); !checked.ok()) return checked;
      const WaitReason reason = probe_cluster(cluster_.plan(), password());
      if (reason.needs_operator && losses_wait_) return Status(ErrorCode::unavailable, reason.what);
      if (reason.what.empty()) {
        Result<ControlSocket> control = ControlSocket::open(directory_);
        if (!control) return control.status();
        control_.emplace(*std::move(control));
        cluster_.set_ready();
        ready_ = true;
        print_endpoints(cluster_.plan(), !password().empty());
        service_knows_ = tell_service_manager(service_socket_, kServesNotice);
        return {};
      }
      tell(concat("waiting: ", reason.what), reason.has_no_limit);
      if (reason.has_no_limit) give_up_at = io::read_mono() + kReadyTimeout;
      if (io::read_mono() > give_up_at) {
        return Status(ErrorCode::unavailable,
                      concat("the cluster did not come to serve within ", kReadyTimeout / kMicrosPerSecond, " s (",
                             reason.what, "); the logs are in its directory"));
      }
      signals_.wait(kProbeEvery);
    }
    return {};
  }

  Status serve() {
    while (signals_.stops() == stops_seen_) {
      const Micros now = io::read_mono();
      if (!service_knows_) service_knows_ = tell_service_manager(service_socket_, kServesNotice);
      if (Status checked = cluster_.check_children(now); !checked.ok()) return checked;
      nodes_.check_leaving_nodes(now);
      if (signals_.take_hangup()) cluster_.signal_all(SIGHUP);  // each child opens its log file anew
      control_->turn(now, [&](std::span<const std::string_view> words) { return nodes_.answer(words, now); });
      signals_.wait(kCheckInterval, control_->poll_fds());
    }
    return {};
  }

  // Ends the routers and lets the nodes save, which can be taken back. Returns false when going on loses data.
  bool begin_stop(const Status& served) {
    if (!served.ok()) fail(served);
    print_progress("stopping");
    stops_seen_ = signals_.stops();
    const bool orderly = served.ok() && ready_;
    if (orderly) nodes_.save_for_next_start();
    end(kRouterRole);  // first, so that what is under way is answered
    while (orderly && signals_.stops() == stops_seen_) {
      const Shutdown shutdown = announce_shutdown(cluster_.plan(), password());
      if (!shutdown.text.empty()) tell(shutdown.text, false);
      // A node that only stalls still has its data.
      if (shutdown.state == Shutdown::State::holder_absent)
        return std::cmp_less(cluster_.count_running(kNodeRole),
                             std::ranges::count(cluster_.plan().processes, kNodeRole, &PlannedProcess::role));
      if (shutdown.state != Shutdown::State::saving) return shutdown.state != Shutdown::State::disk_failed;
      signals_.wait(kStopPoll);
    }
    return true;
  }

  void finish_stop() {
    control_.reset();
    end(kNodeRole);
    if (signals_.stops() == stops_seen_) nodes_save();
    end(kCoordinatorRole);  // last, because stopping nodes and routers still send them messages
    cluster_.kill_all();
    print_progress("stopped");
  }

  // Asks processes to end and waits for them. It kills them after a time-out, or when the operator asks again to stop.
  void end(Role role) {
    cluster_.signal_all(SIGTERM, role);
    Micros kill_at = io::read_mono() + kStopTimeout;
    Micros ask_at = role == kNodeRole ? io::read_mono() + kProgressEvery : kNever;
    while (cluster_.count_running(role) > 0 && io::read_mono() < kill_at && signals_.stops() == stops_seen_) {
      signals_.wait(kStopPoll);
      if (io::read_mono() < ask_at) continue;
      ask_at = io::read_mono() + kProgressEvery;
      if (nodes_save()) kill_at = io::read_mono() + kStopTimeout;
    }
    if (cluster_.count_running(role) > 0)
      print_progress("some processes did not end in time and are killed; what they held is lost");
    cluster_.signal_all(SIGKILL, role);
  }

  // Says how far they are.
  bool nodes_save() {
    const Result<StatusReport> report = ring_status(cluster_.plan(), password(), kCoordinatorRole);
    if (report && report->stop_state.starts_with("sav")) tell(report->stop_text, false);
    return report && report->stop_state == "saving";
  }

  // Each line once, and not too often those that change all the time.
  void tell(const std::string& line, bool changes) {
    if (line == told_ || (changes && io::read_mono() < told_at_ + kProgressEvery)) return;
    told_ = line;
    told_at_ = io::read_mono();
    print_progress(line);
  }

  [[nodiscard]] std::string password() const { return std::string(settings_.text(Setting::requirepass)); }

  LocalCluster& cluster_;
  NodeManager& nodes_;
  Signals& signals_;
  const std::string directory_;
  const Settings& settings_;          // the secrets in it may change
  const bool losses_wait_;            // on-loss is "wait": lost slots wait for the operator
  const std::string service_socket_;  // where systemd waits for the cluster; may be empty
  std::string told_;
  int stops_seen_ = 0;  // when the last stop began
  Micros told_at_ = 0;
  bool ready_ = false;
  bool service_knows_ = false;            // was told that the cluster is ready
  std::optional<ControlSocket> control_;  // while the cluster serves
};

}  // namespace

int run_up(UpCommand command) {
  std::string service_socket = take_service_socket();  // first, for the child processes get what is in the environment
  const std::string directory =
      std::filesystem::absolute(std::string(command.settings.text(Setting::dir))).lexically_normal().string();
  const std::string shape_file = shape_path(directory);
  const auto lock = io::DirectoryLock::take(directory);
  if (!lock) return fail(lock.status());
  const auto remembered = load_shape(shape_file);
  if (!remembered) return fail(remembered.status());
  const auto shape = resolve_shape(command, *remembered);
  if (!shape) return usage(shape.status());
  auto plan = plan_cluster(*shape, command.settings, directory);
  if (!plan) return usage(plan.status());

  for (const std::string& warning : command.warnings) print_progress(concat("chainring up: ", warning));
  if (Status chosen = choose_peer_secret(command, directory); !chosen.ok()) return fail(chosen);

  Signals signals;
  LocalCluster cluster(*std::move(plan), !command.no_restart, print_progress);
  if (Status free = cluster.check_ports(); !free.ok()) return fail(free);
  if (Status prepared = cluster.prepare(command); !prepared.ok()) return fail(prepared);
  if (!*remembered) {  // written only now, so that a failed start leaves no cluster.toml that the next one contradicts
    if (Status written = write_file(shape_file, to_toml(*shape)); !written.ok()) return fail(written);
  }
  NodeManager nodes(cluster, command, directory, *shape, print_progress, print_line);
  return ClusterRun(cluster, nodes, signals, command.settings, directory, std::move(service_socket)).go();
}

}  // namespace chainring::cli
