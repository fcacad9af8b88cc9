#include "supervisor/up/local_cluster.h"

#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <utility>

#include "base/activity.h"
#include "base/text.h"
#include "io/directory.h"
#include "io/net/socket.h"
#include "io/stop_signal.h"
#include "io/whole_file.h"
#include "node/disk/log_format.h"
#include "server/config/environment.h"
#include "server/config/mistyped_variables.h"
#include "server/host/client_socket.h"
#include "server/parent/inner_router.h"

namespace chainring::supervisor {
namespace {

constexpr Micros kNodeStopTimeout = 10 * kMicrosPerSecond;
constexpr size_t kOutputTailBytesMax = 2000;
constexpr char kSeeAbove[] = "see its log above";

std::string title_of(const PlannedProcess& process) {
  return concat(server::role_name(process.role), ' ', process.name);
}
std::string config_path(const PlannedProcess& process) { return process.directory + "/config.toml"; }
std::string output_path(const PlannedProcess& process) { return process.directory + "/output"; }
std::string pid_path(const PlannedProcess& process) { return process.directory + "/pid"; }

// The end of the child's output.
std::string output_tail(const PlannedProcess& process) {
  const Result<std::string> output = io::read_file(output_path(process));
  if (!output || output->empty()) return concat("see ", process.directory, "/log");
  const size_t begin = output->size() > kOutputTailBytesMax ? output->size() - kOutputTailBytesMax : 0;
  std::string words = output->substr(begin);
  while (!words.empty() && words.back() == '\n') words.pop_back();
  return words;
}

// The configuration file has the settings that count. An inherited variable would override it.
// Mistyped variables are left out too, because `up` has warned of them.
std::vector<std::string> environment_without_settings() {
  std::vector<std::string> kept;
  for (char** variable = environ; *variable != nullptr; ++variable) {
    const std::string_view text = *variable;
    const std::string_view name = text.substr(0, text.find('='));
    if (name == server::kInnerRouterVariable) continue;
    if (!server::is_setting_variable(name) && !server::is_mistyped_variable(name)) kept.emplace_back(text);
  }
  return kept;
}

}  // namespace

LocalCluster::LocalCluster(ClusterPlan plan, const Settings& settings, bool restart, UpOutput output)
    : plan_(std::move(plan)),
      settings_(settings),
      output_(output),
      trouble_([output](std::string_view line) { output.trouble(line); }),
      has_output_files_(!settings.flag(Setting::container)),
      executable_(io::own_executable()),
      restart_(restart) {
  for (const PlannedProcess& process : plan_.processes) members_.add({process});
}

LocalCluster::LocalCluster(const Settings& node, Log& log)
    : settings_(node),
      output_(node),
      trouble_([&log](std::string_view line) { log.warning(line); }),
      has_output_files_(false),
      executable_("/proc/self/exe"),
      restart_(true),
      was_ready_(true) {}

LocalCluster::~LocalCluster() {
  for (const Role role : {kRouterRole, kNodeRole, kCoordinatorRole}) kill_all(role);
}

Status LocalCluster::check_ports(const PlannedProcess& process) const {
  return check_free_ports(process, plan_.address(process.role).bind, settings_);
}

Status check_free_ports(const PlannedProcess& process, const std::string& bind, const Settings& settings) {
  std::vector<int> ports = ports_of(process);
  if (process.sentinel_port != 0) ports.push_back(process.sentinel_port);
  if (process.tls_port != 0) ports.push_back(process.tls_port);
  for (const int port : ports) {
    const auto listener = io::open_listener({bind, static_cast<uint16_t>(port)});
    if (listener) continue;
    const char* const option = port == process.sentinel_port ? "--sentinel-port"
                               : port == process.tls_port    ? "--tls-port"
                                                             : "--port";
    return Status(listener.status().code(),
                  concat(title_of(process), ": ", listener.status().message(), " with ", option));
  }
  return process.unixsocket.empty() ? Status() : server::open_client_socket(process.unixsocket, settings).status();
}

Status LocalCluster::prepare(const UpCommand& up) {
  for (const PlannedProcess& process : plan_.processes) {
    if (Status free = check_ports(process); !free.ok()) return free;
  }
  for (Member& member : members_) {
    if (Status prepared = prepare(member, up); !prepared.ok()) return prepared;
  }
  return {};
}

// The file is written only when it has to change. So CONFIG REWRITE stays in force, and a full disk prevents no start.
Status LocalCluster::configure(Member& member, ChildSettings settings) {
  if (!member.process.inside.empty() && !settings.options.empty()) {
    const std::string& option = settings.options.front();
    return {ErrorCode::invalid_argument,
            concat("router-inside: the value of ", option.substr(0, option.find('=')), " must be UTF-8")};
  }
  if (Status made = io::make_directory(member.process.directory); !made.ok()) return made;
  const std::string path = config_path(member.process);
  const Result<std::string> present = io::read_file(path);
  if (!present || (settings.config != *present && settings.config != member.settings.config)) {
    if (Status written = io::write_file(path, settings.config); !written.ok()) return written;
  }
  for (std::string& variable : environment_without_settings()) settings.environment.push_back(std::move(variable));
  member.settings = std::move(settings);
  return {};
}

Status LocalCluster::run(const PlannedProcess& process, ChildSettings settings, Micros now) {
  for (Member& member : members_) {
    if (member.process.name == process.name) return configure(member, std::move(settings));
  }
  Member member{process};
  if (Status configured = configure(member, std::move(settings)); !configured.ok()) return configured;
  start_or_wait(member, now);
  members_.add(std::move(member));
  return {};
}

Status LocalCluster::prepare(Member& member, const UpCommand& up) const {
  const PlannedProcess& process = member.process;
  if (Status configured = configure(member, child_settings(plan_, process, up)); !configured.ok()) return configured;
  if (process.role == kNodeRole) {
    auto ends = server::WorkerChannel::open();
    if (!ends) return ends.status();
    member.crashes = *std::move(ends);
    member.settings.inherited.push_back(member.crashes.second.fd());
    member.settings.environment.push_back(concat(server::kCrashVariable, '=', member.crashes.second.fd()));
  }
  if (has_output_files_) return io::write_file(output_path(process), "");
  Result<OutputPipe> pipe = OutputPipe::open();
  if (!pipe) return pipe.status();
  member.pipe = *std::move(pipe);
  return {};
}

Status LocalCluster::add_node(const PlannedProcess& node, const UpCommand& up, Micros now) {
  Member member{node};
  plan_.processes.push_back(node);  // first, because each node's share of the memory depends on their number
  Status started = prepare(member, up);
  if (started.ok()) started = start(member, now);
  if (!started.ok()) {
    plan_.processes.pop_back();
    return started;
  }
  note_pid(member);
  for (const Member& other : members_) {
    if (other.process.role != kNodeRole) continue;
    const Status written = io::write_file(config_path(other.process), child_settings(plan_, other.process, up).config);
    if (!written.ok())
      trouble_(concat(other.process.name, " would restart with too large a memory-share: ", written.message()));
  }
  members_.add(std::move(member));
  return {};
}

void LocalCluster::stop_child(const std::string& name, Micros now) {
  for (Member& member : members_) {
    if (member.process.name != name || member.child.is_retired()) continue;
    member.kill_at = now + kNodeStopTimeout;
    member.child.retire();
  }
  remove_stopped_members();  // it may not be running
}

void LocalCluster::remove_stopped_members() {
  members_.remove_retired();
  std::erase_if(plan_.processes, [&](const PlannedProcess& process) { return !has(process.name); });
}

void LocalCluster::start_all(Micros now) {
  for (Member& member : members_) start_or_wait(member, now);
}

void LocalCluster::start_again(Role role, Micros now) {
  for (Member& member : members_) {
    if (member.child.runs() || member.process.role != role) continue;
    member.process.inside.clear();
    start_or_wait(member, now);
  }
}

const PlannedProcess* LocalCluster::router_inside(const Member& node) const {
  for (const Member& member : members_) {
    if (member.process.inside == node.process.name) return &member.process;
  }
  return nullptr;
}

Status LocalCluster::start(Member& member, Micros now) {
  const PlannedProcess& process = member.process;
  std::vector<std::string> arguments{"chainring", std::string(server::role_name(process.role)), "--config",
                                     config_path(process)};
  arguments.insert(arguments.end(), member.settings.options.begin(), member.settings.options.end());
  std::vector<std::string> environment = member.settings.environment;
  if (const PlannedProcess* const router = router_inside(member))
    environment.push_back(concat(server::kInnerRouterVariable, '=', config_path(*router)));
  return member.child.start({.executable = executable_,
                             .arguments = std::move(arguments),
                             .environment = std::move(environment),
                             .output_file = has_output_files_ ? output_path(process) : "",
                             .inherited = member.settings.inherited,
                             .output = member.pipe ? member.pipe->writing_end() : -1},
                            now);
}

// The program may be missing while it is built again, and the system may lack processes or space on the disk. The
// other children serve on, so this one waits.
bool LocalCluster::start_or_wait(Member& member, Micros now) {
  if (!member.process.inside.empty()) return false;
  const Status started = start(member, now);
  if (started.ok()) {
    note_pid(member);
  } else {
    start_later(member, started.message(), now);
  }
  return started.ok();
}

void LocalCluster::start_later(Member& member, std::string_view why, Micros now) {
  const Micros delay = member.child.schedule_restart(now);
  trouble_(concat(title_of(member.process), " will be started again in ", delay / kMicrosPerMilli, " ms; ", why));
}

// The file is for the operator. While it cannot be written, check_child() tries again.
void LocalCluster::note_pid(Member& member) {
  const std::string line = concat(member.child.pid(), '\n');
  const PlannedProcess* const router = router_inside(member);
  Status noted = io::write_file(pid_path(member.process), line);
  if (noted.ok() && router != nullptr) noted = io::write_file(pid_path(*router), line);
  const bool was_told = std::exchange(member.lacks_pid_file, !noted.ok());
  if (!noted.ok() && !was_told) trouble_(concat(noted.message(), "; retrying"));
}

// Returns what the operator has to know if the node, or one of its workers, has crashed at a record of its append-only
// log since the last call. Otherwise it returns an empty text.
std::string LocalCluster::take_crash_at_record(Member& member) const {
  const auto record = member.crashes.first.receive_plain<Activity::LogPlace>();
  if (!record) return {};
  const std::string place = node::place_text(record->writer, record->position);
  const std::string_view earlier = settings_.text(Setting::appendonly_stop_at);
  return concat(member.process.name, " could not load its append-only log: it crashed at the record ", place,
                "\nto load the slot of that record up to it, and all other slots in full, start `chainring up` with "
                "--appendonly-stop-at ",
                earlier, earlier.empty() ? "" : ",", place);
}

std::vector<pollfd> LocalCluster::poll_fds() const {
  std::vector<pollfd> fds;
  for (const Member& member : members_) {
    if (member.pipe) fds.push_back({member.pipe->reading_end(), POLLIN, 0});
  }
  return fds;
}

OutputPipe::OnLine LocalCluster::relay_of(const Member& member) const {
  return [this, &member](std::string_view line) { output_.relay(member.process.name, line); };
}

void LocalCluster::relay_output() {
  for (Member& member : members_) {
    if (member.pipe) member.pipe->read_lines(relay_of(member));
  }
}

// The last lines of a child come before what `up` says about its exit.
void LocalCluster::clean_up_after(Member& member) const {
  if (member.pipe) member.pipe->read_rest(relay_of(member));
  ::unlink(pid_path(member.process).c_str());
  if (const PlannedProcess* const router = router_inside(member)) ::unlink(pid_path(*router).c_str());
}

Status LocalCluster::check_children(Micros now) {
  for (Member& member : members_) {
    // The exit of a worker is not seen here, so this does not wait for an exit.
    if (std::string crash = was_ready_ ? "" : take_crash_at_record(member); !crash.empty())
      return Status(ErrorCode::corrupt, std::move(crash));
    if (Status status = check_child(member, now); !status.ok()) return status;
  }
  remove_stopped_members();
  for (Member& member : members_) {
    PlannedProcess& router = member.process;
    if (router.inside.empty() || has(router.inside)) continue;
    trouble_(concat(title_of(router), " gets a process of its own, because ", router.inside, " was removed"));
    router.inside.clear();
    start_or_wait(member, now);
  }
  return {};
}

Status LocalCluster::check_child(Member& member, Micros now) {
  const PlannedProcess& process = member.process;
  if (member.child.runs()) {
    const pid_t pid = member.child.pid();
    const std::optional<ChildExit> end = members_.poll(member.child);
    if (!end) {
      if (member.kill_at <= now) member.child.signal(SIGKILL);
      if (member.lacks_pid_file) note_pid(member);
      return {};
    }
    clean_up_after(member);
    if (member.child.is_retired()) return {};
    if (process.role == kNodeRole) ++node_exits_;
    trouble_(concat(title_of(process), " (pid ", pid, ") ", end->text()));
    return on_child_exit(member, *end, now);
  }
  if (member.child.restart_at() > now) return {};
  if (start_or_wait(member, now)) {
    trouble_(concat(title_of(process), " was started again, pid ", member.child.pid()));
  }
  return {};
}

Status LocalCluster::on_child_exit(Member& member, const ChildExit& end, Micros now) {
  if (!was_ready_ && !end.by_signal) {
    return Status(
        ErrorCode::unavailable,
        concat(member.process.name, " could not start: ", member.pipe ? kSeeAbove : output_tail(member.process)));
  }
  if (const std::string crash = was_ready_ ? take_crash_at_record(member) : ""; !crash.empty()) trouble_(crash);
  if (!restart_) return {};
  start_later(member, has_output_files_ ? concat("its log is ", member.process.directory, "/log") : kSeeAbove, now);
  return {};
}

Settings LocalCluster::node_settings() const {
  if (settings_.role() == kNodeRole) return settings_;
  Settings settings = settings_;
  const Status set = settings.set(Setting::coordinators, coordinator_list(plan_));
  return set.ok() ? settings : settings_;
}

int LocalCluster::count_running(Role role) {
  for (Member& member : members_) {
    if (member.process.role == role && members_.poll(member.child)) clean_up_after(member);
  }
  return static_cast<int>(running(role).size());
}

void LocalCluster::stop_all(Role role, const std::function<bool()>& wait) {
  signal_all(io::kStopSignal, role);
  while (count_running(role) > 0 && wait()) {
  }
  kill_all(role);
}

void LocalCluster::stop_inner_routers() const {
  for (const Member& member : members_) {
    if (router_inside(member) != nullptr) member.child.signal(io::kStopRouterSignal);
  }
}

// A router keeps its HTTP port until it has drained. Free ports are also what start_again() needs, if the cluster has
// to serve on.
bool LocalCluster::have_inner_routers_stopped() const {
  return std::ranges::all_of(members_, [this](const Member& member) {
    return member.process.inside.empty() || check_ports(member.process).ok();
  });
}

void LocalCluster::kill_all(Role role) {
  members_.kill(role, [this](Member& member) { clean_up_after(member); });
}

}  // namespace chainring::supervisor
