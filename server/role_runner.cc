#include "server/role_runner.h"

#include <sys/prctl.h>
#include <sys/resource.h>

#include <algorithm>
#include <list>
#include <utility>

#include "base/text.h"
#include "base/world/role_pair.h"
#include "base/world/stopwatch.h"
#include "io/crash_handler.h"
#include "io/entropy.h"
#include "io/loop.h"
#include "io/real_clock.h"
#include "io/stop_signal.h"
#include "protocol/wire/frame.h"
#include "server/config/environment.h"
#include "server/config/machine.h"
#include "server/host/open_files.h"
#include "server/host/own_address.h"
#include "server/host/process_figures.h"
#include "server/host/process_log.h"
#include "server/host/tls_settings.h"
#include "server/measured_process.h"
#include "server/parent/exit_notices.h"
#include "server/parent/inner_router.h"
#include "server/parent/parent_link.h"
#include "server/parent/under_host.h"
#include "session/quarantine/quarantine.h"
#include "session/sender/local_node.h"

namespace chainring::server {
namespace {

constexpr rlim_t kFreeFiles = 12;  // so many open files never go to those who connect

// Raises a limit as far as the system allows. Returns what it is then.
template <class Resource>
rlim_t raise_limit(Resource resource) {
  rlimit limit{};
  if (::getrlimit(resource, &limit) != 0) return RLIM_INFINITY;
  const rlim_t before = std::exchange(limit.rlim_cur, limit.rlim_max);
  return ::setrlimit(resource, &limit) == 0 ? limit.rlim_max : before;
}

// Which way sockets go.
void log_sockets(const io::Network& network, const Settings& settings, Log& log) {
  if (network.has_ring()) return log.info("network I/O uses io_uring");
  const bool unwanted = settings.number(Setting::io_uring) == 0;
  log.info(concat("network I/O uses epoll: ", unwanted ? "io-uring is set to no" : network.ring_trouble()));
}

// Large pages that are partly used take about so much memory, which a small budget cannot spare [auto-fits].
// Only the budget at the start counts: CONFIG SET does not change the size of pages.
void fit_page_size(const MemoryBudget& budget) {
  constexpr int64_t kLargePagesWasteBytes = 16 << 20;
  if (budget.free_pages < kLargePagesWasteBytes) static_cast<void>(::prctl(PR_SET_THP_DISABLE, 1, 0, 0, 0));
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

int fail(const Settings& settings, const Status& status, Log* log) {
  log_fatal_error(settings, status, log);
  return console::kFailed;
}

io::NetworkOptions network_options(const Settings& settings, rlim_t files, ParentLink* parent,
                                   io::TlsCredentials& tls) {
  io::NetworkOptions network;
  if (files < (rlim_t{1} << 30)) network.accepts_below = static_cast<int>(files - std::min(files, kFreeFiles));
  network.keepalive_seconds = static_cast<int>(settings.number(Setting::tcp_keepalive));
  network.ring = settings.number(Setting::io_uring) != 0;
  network.local_sockets = settings.number(Setting::local_sockets) != 0;
  network.lookup = io::look_up_beside(std::string(settings.text(Setting::bind)));
  if (parent != nullptr)
    network.open_listener = [parent](const Address& address) { return parent->take_listener(address); };
  network.tls = &tls;
  return network;
}

// A role as its HTTP pages show it, with what only the process knows.
class ShownRole final : public PageSource {
 public:
  using Metrics = std::function<void(Now, MetricsWriter&)>;
  ShownRole(Process& role, const ParentLink* parent, Metrics metrics)
      : role_(role), parent_(parent), metrics_(std::move(metrics)) {}

  void metrics(Now now, MetricsWriter& out) const override {
    metrics_(now, out);
    out.value(Metric::ready, readiness(now).ok() ? 1 : 0);
  }
  Status health(Now now) const override { return has_failed() ? role_.outcome() : role_.health(now); }
  Status readiness(Now now) const override {
    const Status own = has_failed() ? role_.outcome() : role_.readiness(now);
    return own.ok() && parent_ != nullptr ? parent_->readiness_of_all() : own;
  }
  void ask_status(StatusKind kind) override {
    if (!role_.finished()) role_.ask_status(kind);
  }

 private:
  // The pages of a role that has ended stay open while the other role stops.
  [[nodiscard]] bool has_failed() const { return role_.finished() && !role_.outcome().ok(); }

  Process& role_;
  const ParentLink* const parent_;  // nullptr unless the role is a worker
  const Metrics metrics_;
};

// What the roles of a process have in common: the event loop, the credentials for TLS, and the limits of the system.
class ProcessRun {
 public:
  // `roles` is one role, or a node and its router. `parent` is that of a worker. It and `host` may be nullptr.
  ProcessRun(std::list<RunningRole>& roles, ParentLink* parent, ParentLink* host, FactoryOf factory_of)
      : roles_(roles), parent_(parent), host_(host), factory_of_(factory_of) {}

  int run() {
    const Settings& settings = first_.settings();
    const std::string name(settings.text(Setting::name));
    session::CrashFrame crash_frame(io::read_entropy(), concat(role_name(settings.role()), ' ', name));
    io::CrashHandler crash_handler(name, settings.text(Setting::logfile),
                                   io::log_format(settings.text(Setting::log_format)), exit_frame(incarnation_),
                                   [&](const RequestDigest& request) { return crash_frame.build(request); });
    if (const auto socket = parse_uint(read_variable(kCrashVariable).value_or("")))
      crash_handler.send_log_place_to(static_cast<int>(*socket));
    if (Status prepared = prepare(); !prepared.ok()) return end(prepared);
    const auto made = router_ == nullptr ? make_role(first_, loop_.transport(), facts_of(first_)) : make_pair();
    if (!made) return end(made.status());
    MeasuredProcess process({**made, first_, router_, figures_, supervisor(), [this] { return open_ports(); }});
    const Status outcome = loop_.run(process);
    io::block_stop_signal();
    // Without a signal, a coordinator exits gracefully only when a restart was ordered.
    if (outcome.ok() && host_ != nullptr && settings.role() == kCoordinatorRole && !process.was_signalled())
      host_->report_restart();
    return end(outcome);
  }

 private:
  [[nodiscard]] ParentLink* supervisor() const { return parent_ != nullptr ? parent_ : host_; }
  [[nodiscard]] Settings* router_settings() const { return router_ == nullptr ? nullptr : &router_->settings(); }

  Status prepare() {
    Settings& settings = first_.settings();
    follow_peer_settings(tls_, settings, router_settings());
    limit_socket_buffers();
    if (settings.role() == kCoordinatorRole && !loop_.transport().has_ring())
      loop_.time_short_waits();  // [gathered-entry]
    loop_.watch_signals();
    loop_.watch_signal(SIGHUP, [this] { std::ranges::for_each(roles_, &RunningRole::reopen_log); });
    for (RunningRole& role : roles_) role.introduce(parent_ != nullptr);
    if (router_ != nullptr) {
      router_->log().info(concat("this router runs inside the node ", settings.text(Setting::name),
                                 ", whose log also has the entries about TLS, sockets and crashes"));
    }
    if (Status fits = fit_clients(settings, router_settings(), files_, first_.log()); !fits.ok()) return fits;
    log_sockets(loop_.transport(), settings, first_.log());
    Stopwatch::clocks = {io::read_mono_for_wait, read_wanted_cpu};
    return tls_.load(io::CertificateOptions::of(settings));
  }

  void limit_socket_buffers() {
    size_t sum = 0;
    for (RunningRole& role : roles_) {
      const int64_t bytes = role.settings().memory_budget().sockets;
      if (bytes != MemoryBudget::kUnlimited) sum += static_cast<size_t>(bytes);
    }
    loop_.transport().set_buffer_budget(sum);
  }

  // Only another worker's CONFIG SET changes the certificates' settings without having loaded them here.
  void follow(RunningRole& role, const Settings& now) {
    if (role.follow(now) && host_ != nullptr) host_->report_secrets(now);
    loop_.transport().set_keepalive(static_cast<int>(roles_.back().settings().number(Setting::tcp_keepalive)));
    limit_socket_buffers();
    if (now.flag(Setting::tls_cluster) && !tls_.encrypts_links()) loop_.transport().close_plain_links();
    follow_peer_settings(tls_, now, &role == router_ ? &first_.settings() : router_settings());
    tls_.follow(io::CertificateOptions::of(now));
  }

  session::RoleFacts facts_of(RunningRole& role) {
    session::RoleFacts facts = facts_of_this_process(figures_);
    role.describe(facts, parent_ != nullptr);
    if (&role == &first_) facts.incarnation = incarnation_;
    if (loop_.transport().has_ring()) facts.multiplexing_api = "io_uring";
    facts.settings_changed = [this, &role](const Settings& now) { follow(role, now); };
    facts.load_files = [this](const Settings& next, auto pairs) { return load_named_certificates(tls_, next, pairs); };
    if (parent_ != nullptr) {
      facts.board = parent_->board();
      share_settings(*parent_, loop_, facts);
    }
    if (router_ != nullptr) role.share_settings_with(&role == router_ ? first_ : *router_, facts);
    if (supervisor() != nullptr) facts.on_restart = [this] { supervisor()->report_restart(); };
    facts.is_under_host = host_ != nullptr;
    return facts;
  }

  Result<std::unique_ptr<Process>> make_role(RunningRole& role, Transport& transport, session::RoleFacts facts) {
    auto made = factory_of_(role.settings().role())(
        {role.settings(), transport, role.random(), role.log(), std::move(facts), [this] { return loop_.waker(); }});
    if (!made) return made;
    Process& process = **made;
    const auto metrics = [this, &process, is_inner = &role == router_](Now now, MetricsWriter& out) {
      if (is_inner) return process.metrics(now, out);  // [inside-counts-once]
      count_files(figures_);
      process.metrics(now, out);
      loop_.transport().tls_metrics(out);
      tls_.metrics(now.wall, out);
    };
    role.attach(process, std::make_unique<ShownRole>(process, parent_, metrics));
    return made;
  }

  Result<std::unique_ptr<Process>> make_pair() {
    const Settings& settings = first_.settings();
    auto pair = std::make_unique<RolePair>(loop_.transport(),
                                           Address{std::string(settings.announced_host()), settings.announced_port(0)});
    pair_ = pair.get();
    loop_.transport().reserve_files(static_cast<uint16_t>(settings.number(Setting::port)), files_for_links(files_));
    session::RoleFacts of_node = facts_of(first_), of_router = facts_of(*router_);
    of_node.stop_pair = [this] { pair_->stop_after_turn(); };
    auto node = make_role(first_, pair->sides().node(), std::move(of_node));
    if (!node) return node;
    of_router.local_node = dynamic_cast<session::LocalNode*>(node->get());
    auto router = make_role(*router_, pair->sides().router(), std::move(of_router));
    if (!router) return router;
    pair->set_roles(*std::move(node), *std::move(router));
    loop_.watch_signal(io::kStopRouterSignal, [this] {
      pair_->stop_only_router();
      router_->close_ports_at_end(loop_);
    });
    return std::unique_ptr<Process>(std::move(pair));
  }

  Status open_ports() {
    for (RunningRole& role : roles_) {
      if (Status opened = role.open_ports(loop_, parent_); !opened.ok()) return opened;
      if (pair_ != nullptr && role.tls_port() != 0)
        (&role == router_ ? pair_->sides().router() : pair_->sides().node()).add_port(role.tls_port());
    }
    return {};
  }

  // Returns the exit status.
  int end(const Status& outcome) {
    for (RunningRole& role : roles_) {
      role.log().write_counts();
      if (outcome.ok()) role.log().info("graceful shutdown complete");
    }
    return outcome.ok() ? console::kDone : fail(first_.settings(), outcome, &first_.log());
  }

  std::list<RunningRole>& roles_;
  RunningRole& first_ = roles_.front();
  RunningRole* const router_ = roles_.size() > 1 ? &roles_.back() : nullptr;  // inside the node
  ParentLink* const parent_;
  ParentLink* const host_;
  const FactoryOf factory_of_;
  const Incarnation incarnation_ = first_.settings().role() == kNodeRole ? own_incarnation() : 0;
  const rlim_t files_ = raise_limit(RLIMIT_NOFILE);
  io::TlsCredentials tls_{first_.log()};
  io::Loop loop_{first_.log(), network_options(roles_.back().settings(), files_, parent_, tls_)};
  session::ProcessFigures figures_;
  RolePair* pair_ = nullptr;  // while run() runs two roles
};

// Puts a role in front of `roles`. Returns false after it has logged an error.
bool prepend_role(std::list<RunningRole>& roles, const RoleCommand& command, const Settings& settings) {
  auto logger = open_process_log(settings);
  if (!logger) {
    log_fatal_error(settings, logger.status(), nullptr);
    return false;
  }
  RunningRole& role = roles.emplace_front(command, settings, *std::move(logger));
  const Status found = complete_announced_host(role.settings(), role.log());
  if (!found.ok()) log_fatal_error(settings, found, &role.log());
  return found.ok();
}

}  // namespace

int run_role(const RoleCommand& command, FactoryOf factory_of) {
  Settings settings = command.settings;
  std::unique_ptr<ParentLink> parent;
  if (is_worker_process()) {
    Result<std::unique_ptr<ParentLink>> inherited = ParentLink::inherit(settings);
    if (!inherited) return fail(settings, inherited.status(), nullptr);
    parent = *std::move(inherited);
  }
  const std::unique_ptr<ParentLink> host = inherit_host_link(settings);
  const SystemMemory memory = own_system_memory(settings);
  settings.set_system_memory(memory);
  Result<std::optional<RoleCommand>> inner = read_inner_router(settings);
  if (!inner) return fail(settings, inner.status(), nullptr);
  std::optional<RoleCommand>& router = *inner;
  if (router) fit_pair(settings, router->settings, memory);
  fit_page_size(settings.memory_budget());
  raise_limit(RLIMIT_MEMLOCK);  // for io_uring

  // A failed assertion has the name of the log that was opened last.
  std::list<RunningRole> roles;
  if (router && !prepend_role(roles, *router, router->settings)) return console::kFailed;
  if (!prepend_role(roles, command, settings)) return console::kFailed;
  return ProcessRun(roles, parent.get(), host.get(), factory_of).run();
}

}  // namespace chainring::server
