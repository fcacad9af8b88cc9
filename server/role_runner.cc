#include "server/role_runner.h"

#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <utility>

#include "base/hex_id.h"
#include "base/release.h"
#include "base/text.h"
#include "base/world/stopwatch.h"
#include "io/crash_handler.h"
#include "io/entropy.h"
#include "io/logger.h"
#include "io/loop.h"
#include "io/real_clock.h"
#include "io/stop_signal.h"
#include "io/whole_file.h"
#include "protocol/wire/frame.h"
#include "server/config/config_rewrite.h"
#include "server/config/environment.h"
#include "server/config/machine.h"
#include "server/config/mistyped_variables.h"
#include "server/dashboard/pages.h"
#include "server/host/client_socket.h"
#include "server/host/node_files.h"
#include "server/host/own_address.h"
#include "server/host/process_log.h"
#include "server/host/redis_leftovers.h"
#include "server/host/service_manager.h"
#include "server/host/tls_settings.h"
#include "server/parent/exit_notices.h"
#include "server/parent/parent_link.h"
#include "server/parent/under_host.h"
#include "session/quarantine/quarantine.h"

namespace chainring::server {
namespace {

// The CPU time that the event loop has used or waited for. On a crowded host, a loop that is never idle may get only a
// part of a core [overload-named]. Some kernels do not report the waits.
Micros read_wanted_cpu() {
  static uint64_t waited_ns = 0;
  uint64_t used = 0, waited = 0;
  if (std::ifstream("/proc/thread-self/schedstat") >> used >> waited) waited_ns = waited;
  return io::read_thread_cpu() + static_cast<Micros>(waited_ns / 1000);
}

constexpr Micros kFiguresEvery = 100 * kMicrosPerMilli;
// Open files for logs, disk and peers, in addition to the clients' sockets: the first number, or where the system
// allows few, half of them, but never less than the second one.
constexpr rlim_t kOwnFiles = 64;
constexpr rlim_t kOwnFilesMin = 40;
constexpr rlim_t kFreeFiles = 12;  // of these, so many never go to those who connect

constexpr std::string_view kPrivateName =
    "' resolves to a loopback address in /etc/hosts, so other hosts cannot reach this process; correct that line, or "
    "bind to an IP address";

Micros micros(const timeval& time) { return time.tv_sec * kMicrosPerSecond + time.tv_usec; }

void refresh(session::ProcessFigures& figures) {
  rusage usage{};
  if (::getrusage(RUSAGE_SELF, &usage) == 0) {
    figures.cpu_user = micros(usage.ru_utime);
    figures.cpu_system = micros(usage.ru_stime);
  }
  const int64_t page_bytes = ::sysconf(_SC_PAGESIZE);
  figures.system_memory_bytes = ::sysconf(_SC_PHYS_PAGES) * page_bytes;
  std::ifstream statm("/proc/self/statm");
  int64_t pages = 0;
  int64_t resident = 0;
  if (statm >> pages >> resident) figures.rss_bytes = resident * page_bytes;
}

// Looks at every open file, so it is only called for who asks.
void count_files(session::ProcessFigures& figures) {
  std::error_code failed;
  const std::filesystem::directory_iterator files("/proc/self/fd", failed);
  if (!failed) figures.open_files = static_cast<uint64_t>(std::distance(begin(files), end(files))) - 1;  // but for this
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) == 0) figures.open_files_max = limit.rlim_cur;
}

// Does beside a role what a Process cannot do itself. It refreshes the system's figures for INFO (processor time,
// memory), opens HTTP once the role listens, and tells the log and the service manager when the role begins to serve.
// A worker, or the child of a host, tells its parent instead of the service manager.
class MeasuredProcess final : public Process {
 public:
  using OnStarted = std::function<Status()>;
  using OwnMetrics = std::function<void(Now, MetricsWriter&)>;
  MeasuredProcess(Process& process, session::ProcessFigures& figures, Pages& pages, Log& log, ParentLink* parent,
                  OnStarted on_started, OwnMetrics own_metrics)
      : process_(process),
        figures_(figures),
        pages_(pages),
        log_(log),
        parent_(parent),
        on_started_(std::move(on_started)),
        own_metrics_(std::move(own_metrics)),
        service_socket_(take_service_socket()),
        service_(io::read_mono()) {}

  Status start(Now now) override {
    refresh(figures_);
    if (Status started = process_.start(now); !started.ok()) return started;
    return on_started_();
  }
  void turn(Now now, std::span<const NetEvent> events) override {
    process_.turn(now, events);
    pages_.ask_leader(process_, now.mono);
    if (now.mono < refresh_at_) return;
    refresh(figures_);
    refresh_at_ = now.mono + kFiguresEvery;
    if (!serves_) figures_.startup_bytes = figures_.rss_bytes;
    if (serves_ && service_socket_.empty() && parent_ == nullptr) return;
    const Status health = process_.health(now);
    if (parent_ != nullptr) parent_->report(health, process_.readiness(now), stop_progress());
    if (!service_socket_.empty()) {
      const auto send = [&](std::string_view text) { return tell_service_manager(service_socket_, text); };
      service_.update(health, now.mono, send);
      service_.extend_stop(stop_progress(), send);
    }
    if (serves_ || !health.ok()) return;
    serves_ = true;
    log_.info("serving");
  }
  Micros next_wake() const override {
    const bool told = serves_ && (parent_ == nullptr || parent_->has_reported(stop_progress())) &&
                      (service_socket_.empty() || (service_.told_ready() && service_.told_progress(stop_progress())));
    return std::min({process_.next_wake(), pages_.next_tick(), told ? kNever : refresh_at_});
  }
  void request_stop(Now now) override {
    was_signalled_ = true;
    process_.request_stop(now);
  }
  [[nodiscard]] bool was_signalled() const { return was_signalled_; }
  uint64_t stop_progress() const override { return process_.stop_progress(); }
  bool finished() const override { return process_.finished(); }
  Status outcome() const override { return process_.outcome(); }
  void metrics(Now now, MetricsWriter& out) const override {
    count_files(figures_);
    process_.metrics(now, out);
    out.value(Metric::ready, readiness(now).ok() ? 1 : 0);
    own_metrics_(now, out);
  }
  Status health(Now now) const override { return process_.health(now); }
  Status readiness(Now now) const override {
    const Status own = process_.readiness(now);
    return own.ok() && parent_ != nullptr ? parent_->readiness_of_all() : own;
  }

 private:
  Process& process_;
  session::ProcessFigures& figures_;
  Pages& pages_;
  Log& log_;
  ParentLink* const parent_;  // nullptr: no parent listens
  const OnStarted on_started_;
  const OwnMetrics own_metrics_;
  const std::string service_socket_;  // empty: no service manager waits for this process
  ServiceReport service_;
  Micros refresh_at_ = 0;
  bool serves_ = false;
  bool was_signalled_ = false;
};

session::RoleFacts facts_of_this_process(const session::ProcessFigures& figures) {
  session::RoleFacts facts;
  SeededRandom random(io::read_entropy());
  facts.run_id = draw_hex_id(random);
  facts.pid = ::getpid();
  utsname system{};
  if (::uname(&system) == 0) facts.os = concat(system.sysname, ' ', system.release, ' ', system.machine);
  facts.executable = io::own_executable();
  facts.machine = own_machine_id();
  facts.read_entropy = io::read_entropy;
  facts.started_at = io::read_mono();
  facts.figures = &figures;
  return facts;
}

// Raises a limit as far as the system allows. Returns what it is then.
template <class Resource>
rlim_t raise_limit(Resource resource) {
  rlimit limit{};
  if (::getrlimit(resource, &limit) != 0) return RLIM_INFINITY;
  const rlim_t before = std::exchange(limit.rlim_cur, limit.rlim_max);
  return ::setrlimit(resource, &limit) == 0 ? limit.rlim_max : before;
}

// Lowers maxclients to what so many open files allow.
Status fit_clients(Settings& settings, rlim_t files, Log& log) {
  const rlim_t own = std::clamp(files / 2, kOwnFilesMin, kOwnFiles);
  const auto clients = static_cast<rlim_t>(settings.number(Setting::maxclients));
  const rlim_t wanted = clients + kOwnFiles;
  if (files <= own) {
    return {ErrorCode::resource_exhausted, concat("the system allows ", files, " open files, and this process needs ",
                                                  own, " for itself; raise the limit (ulimit -n ", wanted, ")")};
  }
  const rlim_t possible = files - own;
  settings.limit_clients(static_cast<int64_t>(std::min<rlim_t>(possible, INT64_MAX)));
  if (clients <= possible) return {};
  log.warning(concat("maxclients is ", clients, ", but the system allows ", files, " open files: it is lowered to ",
                     possible, "; raise the limit (ulimit -n ", wanted, ") or lower maxclients"));
  return {};
}

// Which way sockets go.
void log_sockets(const io::Network& network, const Settings& settings, Log& log) {
  if (network.has_ring()) return log.info("network I/O uses io_uring");
  const bool unwanted = settings.number(Setting::io_uring) == 0;
  log.info(concat("network I/O uses epoll: ", unwanted ? "io-uring is set to no" : network.ring_trouble()));
}

void limit_socket_buffers(io::Network& network, const Settings& settings) {
  const int64_t bytes = settings.memory_budget().sockets;
  network.set_buffer_budget(bytes == MemoryBudget::kUnlimited ? 0 : static_cast<size_t>(bytes));
}

// Large pages that are partly used take about so much memory, which a small budget cannot spare [auto-fits].
// Only the budget at the start counts: CONFIG SET does not change the size of pages.
void fit_page_size(const MemoryBudget& budget) {
  constexpr int64_t kLargePagesWasteBytes = 16 << 20;
  if (budget.free_pages < kLargePagesWasteBytes) static_cast<void>(::prctl(PR_SET_THP_DISABLE, 1, 0, 0, 0));
}

// Serves HTTP about `process`, unless the settings switch it off.
Status serve_http(io::Loop& loop, const Settings& settings, const Process& process, Pages& pages, Log& log) {
  const std::optional<uint16_t> wanted = settings.http_port();
  if (!wanted) return {};
  const Result<uint16_t> port =
      loop.serve_http({std::string(settings.text(Setting::bind)), *wanted},
                      [&](std::string_view target, Now now) { return pages.get(target, process, now); });
  if (!port) return Status(port.status().code(), concat(port.status().message(), " with --http-port"));
  log.info(concat("HTTP (/metrics, /healthz) at port ", *port));
  return {};
}

// Opens tls-port, unless the role listens there already.
Status serve_tls_port(io::Network& network, const Settings& settings, Log& log) {
  const auto wanted = static_cast<uint16_t>(settings.number(Setting::tls_port));
  if (wanted == 0 || settings.is_tls_only()) return {};
  const Result<uint16_t> port = network.listen_for_tls({std::string(settings.text(Setting::bind)), wanted});
  if (!port) return Status(port.status().code(), concat(port.status().message(), " with --tls-port"));
  log.info(concat("TLS only at port ", *port));
  return {};
}

// Opens unixsocket and keeps it in `file`. A worker gets the socket from its parent, which owns the file.
Status serve_unix_socket(io::Network& network, const Settings& settings, ParentLink* parent,
                         std::optional<io::SocketFile>& file, Log& log) {
  const std::string path(settings.text(Setting::unixsocket));
  if (path.empty()) return {};
  if (parent == nullptr) {
    Result<io::SocketFile> opened = open_client_socket(path, settings);
    if (!opened) return opened.status();
    file.emplace(*std::move(opened));
  }
  Result<io::Listener> listener =
      parent != nullptr ? parent->take_listener({path, 0}) : io::Listener{std::move(file->listener())};
  if (!listener) return listener.status();
  network.listen_at_file(*std::move(listener), static_cast<uint16_t>(settings.number(Setting::port)), path);
  log.info(concat("Unix socket at ", path));
  return {};
}

// For CONFIG SET. Only another worker's CONFIG SET changes the certificates' settings without having loaded them here.
void follow_tls_settings(io::TlsCredentials& tls, io::Network& network, const Settings& settings) {
  if (settings.flag(Setting::tls_cluster) && !tls.encrypts_links()) network.close_plain_links();
  follow_peer_settings(tls, settings);
  tls.follow(io::CertificateOptions::of(settings));
}

// The first line of a log file: what runs here.
std::string introduction(const Settings& settings) {
  const uint16_t port = settings.announced_port(static_cast<uint16_t>(settings.number(Setting::port)));
  return concat("chainring ", kChainringVersion, ": ", role_name(settings.role()), ' ', settings.text(Setting::name),
                " at ", settings.announced_host(),
                port == 0 ? ", at a port that the system chooses" : concat(':', port));
}

// What a node tells its peers when it crashes [early-failover]. It is empty for the incarnation 0.
std::string exit_frame(Incarnation node) {
  std::string frame;
  if (node != 0) protocol::append_frame(frame, {protocol::FrameType::exited}, protocol::ExitNotice{node}, {});
  return frame;
}

// Makes CONFIG SET at this worker reach the other workers, and the reverse [workers-agree].
void share_settings(ParentLink& parent, io::Loop& loop, session::RoleFacts& facts) {
  facts.on_config_set = [&parent](const Settings& now, auto pairs) { parent.on_config_set(now, pairs); };
  facts.take_config_setter = [&parent, &loop](ParentLink::Setter set) {
    loop.watch_readable(parent.fd(), [&parent, setter = std::move(set)] { return parent.receive(setter); });
  };
}

// For INFO. A secret in a file of its own is listed twice: "requirepass,requirepass-file".
std::string names_from_environment(const RoleCommand& command) {
  std::string names;
  for (const Setting id : command.from_environment) {
    const std::string_view name = setting_table()[static_cast<size_t>(id)].name;
    append_text(names, names.empty() ? "" : ",", name);
    if (command.from_secret_files.contains(id)) append_text(names, ',', name, "-file");
  }
  return names;
}

// Under a host, CONFIG REWRITE writes the operator's file first. The file that the host has made for this process
// follows, because the process restarts from that after a crash.
void describe_configuration(const RoleCommand& own, const Settings& at_start, session::RoleFacts& facts) {
  const std::optional<RoleCommand> host = with_origins_of_host(own);
  facts.config_file = (host ? *host : own).config_file;
  facts.from_environment = names_from_environment(host ? *host : own);
  if (facts.config_file.empty()) return;
  const auto rewriter = [&](const RoleCommand& of, FileOf owner) {
    return std::make_shared<ConfigRewriter>(of.config_file, at_start, of.from_environment, ConfigRewriter::kPatience,
                                            owner);
  };
  facts.rewrite_config = [first = host ? rewriter(*host, FileOf::host) : nullptr,
                          second = rewriter(own, FileOf::role)](const Settings& now) {
    const Status written = first ? first->rewrite(now) : Status();
    return written.ok() ? second->rewrite(now) : written;
  };
}

// Whoever sets CHAINRING_PORT for a role may expect it to listen there.
void explain_port_variable(const RoleCommand& command, Log& log) {
  const std::string value = read_variable(kCommandPortVariable).value_or("");
  if (value.empty() || command.given.contains(Setting::port) || value == command.settings.text(Setting::port)) return;
  log.info(concat(kCommandPortVariable, " is the port that commands connect to; to listen on it, use --port ", value));
}

int fail(const Settings& settings, const Status& status, Log* log) {
  log_fatal_error(settings, status, log);
  return console::kFailed;
}

}  // namespace

int run_role(const RoleCommand& command, const RoleFactory& make) {
  Settings settings = command.settings;
  std::unique_ptr<ParentLink> parent;
  if (is_worker_process()) {
    Result<std::unique_ptr<ParentLink>> inherited = ParentLink::inherit(settings);
    if (!inherited) return fail(settings, inherited.status(), nullptr);
    parent = *std::move(inherited);
  }
  const std::unique_ptr<ParentLink> host = inherit_host_link(settings);
  ParentLink* const supervisor = parent ? parent.get() : host.get();
  settings.set_system_memory(own_system_memory(settings));
  fit_page_size(settings.memory_budget());
  const std::string log_file(settings.text(Setting::logfile));
  const std::string name(settings.text(Setting::name));
  const auto logger = open_process_log(settings);
  if (!logger) return fail(settings, logger.status(), nullptr);
  io::Logger& log = **logger;
  if (Status found = complete_announced_host(settings, log); !found.ok()) return fail(settings, found, &log);

  const rlim_t files = raise_limit(RLIMIT_NOFILE);
  raise_limit(RLIMIT_MEMLOCK);  // for io_uring
  io::NetworkOptions network;
  if (files < (rlim_t{1} << 30)) network.accepts_below = static_cast<int>(files - std::min(files, kFreeFiles));
  network.keepalive_seconds = static_cast<int>(settings.number(Setting::tcp_keepalive));
  network.ring = settings.number(Setting::io_uring) != 0;
  network.local_sockets = settings.number(Setting::local_sockets) != 0;
  const std::string bind(settings.text(Setting::bind));
  network.lookup = io::look_up_beside(bind);
  if (parent) network.open_listener = [&](const Address& address) { return parent->take_listener(address); };
  io::TlsCredentials tls(log);
  follow_peer_settings(tls, settings);
  network.tls = &tls;
  io::Loop loop(log, network);
  limit_socket_buffers(loop.transport(), settings);
  if (settings.role() == kCoordinatorRole && !loop.transport().has_ring()) loop.time_short_waits();  // [gathered-entry]
  session::CrashFrame crash_frame(io::read_entropy(), concat(role_name(settings.role()), ' ', name));
  const Incarnation incarnation = settings.role() == kNodeRole ? own_incarnation() : 0;
  io::CrashHandler crash_handler(name, log_file, io::log_format(settings.text(Setting::log_format)),
                                 exit_frame(incarnation),
                                 [&](const RequestDigest& request) { return crash_frame.build(request); });
  if (const auto socket = parse_uint(read_variable(kCrashVariable).value_or("")))
    crash_handler.send_log_place_to(static_cast<int>(*socket));
  loop.watch_signals();
  loop.watch_hangup([&] { log.reopen(concat(introduction(settings), "; log file reopened")); });
  log.info(introduction(settings));
  for (const std::string& warning : command.warnings) log.warning(warning);
  if (!parent) {  // the parent of a worker has logged these
    for (const std::string& warning : mistyped_variable_warnings()) log.warning(warning);
    for (const std::string& warning : redis_leftover_warnings(settings)) log.warning(warning);
    if (const std::string warning = keep_own_log_on(settings, command.given); !warning.empty()) log.warning(warning);
  }
  explain_port_variable(command, log);
  if (io::is_private_name(bind)) log.warning(concat("bind: '", bind, kPrivateName));
  if (Status fits = fit_clients(settings, files, log); !fits.ok()) return fail(settings, fits, &log);
  log_sockets(loop.transport(), settings, log);
  if (Status loaded = tls.load(io::CertificateOptions::of(settings)); !loaded.ok()) return fail(settings, loaded, &log);

  SeededRandom random(io::read_entropy());
  session::ProcessFigures figures;
  session::RoleFacts facts = facts_of_this_process(figures);
  // What a restarted worker has inherited from CONFIG SET is not in the file yet.
  describe_configuration(command, parent ? command.settings : settings, facts);
  Stopwatch::clocks = {io::read_mono_for_wait, read_wanted_cpu};
  facts.incarnation = incarnation;
  if (loop.transport().has_ring()) facts.multiplexing_api = "io_uring";
  facts.settings_changed = [&](const Settings& now) {
    log.set_min_level(io::log_level(now.text(Setting::loglevel)));
    loop.transport().set_keepalive(static_cast<int>(now.number(Setting::tcp_keepalive)));
    limit_socket_buffers(loop.transport(), now);
    follow_tls_settings(tls, loop.transport(), now);
    if (host) host->report_secrets(now);
  };
  facts.load_files = [&](const Settings& next, auto pairs) { return load_named_certificates(tls, next, pairs); };
  if (parent) facts.board = parent->board();
  if (parent) share_settings(*parent, loop, facts);
  if (supervisor != nullptr) facts.on_restart = [&] { supervisor->report_restart(); };
  facts.is_under_host = host != nullptr;
  Pages pages(std::string(role_name(settings.role())), name);
  facts.on_status = [&](std::string_view payload, Micros now) { pages.on_status(payload, now); };
  const auto role =
      make(RoleParts{settings, loop.transport(), random, log, std::move(facts), [&] { return loop.waker(); }});
  if (!role) return fail(settings, role.status(), &log);
  const auto tls_metrics = [&](Now now, MetricsWriter& out) {
    loop.transport().tls_metrics(out);
    tls.metrics(now.wall, out);
  };
  std::optional<io::SocketFile> socket_file;
  MeasuredProcess process(
      **role, figures, pages, log, supervisor,
      [&] {
        Status listens = serve_tls_port(loop.transport(), settings, log);
        if (listens.ok()) listens = serve_unix_socket(loop.transport(), settings, parent.get(), socket_file, log);
        return listens.ok() ? serve_http(loop, settings, process, pages, log) : listens;
      },
      tls_metrics);
  const Status outcome = loop.run(process);
  io::block_stop_signal();
  log.write_counts();
  if (!outcome.ok()) return fail(settings, outcome, &log);
  // Without a signal, a coordinator exits gracefully only when a restart was ordered.
  if (host && settings.role() == kCoordinatorRole && !process.was_signalled()) host->report_restart();
  log.info("graceful shutdown complete");
  return console::kDone;
}

}  // namespace chainring::server
