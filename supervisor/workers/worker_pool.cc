#include "supervisor/workers/worker_pool.h"

#include <unistd.h>

#include <algorithm>

#include "base/hex_id.h"
#include "base/text.h"
#include "io/entropy.h"
#include "server/host/client_socket.h"
#include "server/parent/shared_board.h"

namespace chainring::supervisor {

Result<std::vector<io::Listener>> WorkerPool::open_node_listeners(const server::PlannedWorker& plan) const {
  const std::string host(settings_.text(Setting::bind));
  std::vector<io::Listener> listeners;
  Result<io::Listener> own = io::open_listener({host, plan.port});
  if (!own) return own.status();
  const uint16_t port = own->port;
  listeners.push_back(*std::move(own));
  if (plan.tls_port != 0) {
    Result<io::Listener> tls = io::open_listener({host, plan.tls_port});
    if (!tls) return tls.status();
    listeners.push_back(*std::move(tls));
  }
  const int64_t offset = settings_.number(Setting::replica_port_offset);
  if (offset == 0) return listeners;
  if (port + offset > UINT16_MAX) {
    return Status(ErrorCode::invalid_argument, "port plus replica-port-offset exceeds 65535");
  }
  Result<io::Listener> replica = io::open_listener({host, static_cast<uint16_t>(port + offset)});
  if (!replica) return replica.status();
  listeners.push_back(*std::move(replica));
  return listeners;
}

// With a socket for each worker of a router, the system spreads the connections. On a common socket, the worker that
// wakes first would take all that are waiting.
Result<std::vector<io::Listener>> WorkerPool::open_router_listeners(const server::PlannedWorker& plan) const {
  const std::string host(settings_.text(Setting::bind));
  std::vector<uint16_t> ports = {workers_.empty() ? plan.port : workers_.begin()->plan.port};
  if (plan.tls_port != 0) ports.push_back(plan.tls_port);
  if (const int64_t sentinel_port = settings_.number(Setting::sentinel_port); sentinel_port != 0) {
    ports.push_back(static_cast<uint16_t>(sentinel_port));
  }
  std::vector<io::Listener> listeners;
  for (uint16_t& shared_port : ports) {
    if (workers_.empty()) {
      // This fails if the port is in use. A shared socket would silently join those of another router.
      const Result<io::Listener> own = io::open_listener({host, shared_port});
      if (!own) return own.status();
      shared_port = own->port;
    }
    Result<io::Listener> shared = io::open_shared_listener({host, shared_port});
    if (!shared) return shared.status();
    listeners.push_back(*std::move(shared));
  }
  return listeners;
}

Status WorkerPool::open_board(uint32_t workers, Micros now) {
  Result<io::Fd> memory = server::SharedBoard::create(workers);
  if (!memory) return memory.status();
  board_memory_ = *std::move(memory);
  SeededRandom random(io::read_entropy());
  board_ = {.places = workers, .run_id = draw_hex_id(random), .started_at = now};
  return {};
}

Status WorkerPool::add(server::PlannedWorker plan) {
  Result<std::vector<io::Listener>> listeners =
      settings_.role() == kRouterRole ? open_router_listeners(plan) : open_node_listeners(plan);
  if (!listeners) return listeners.status();
  if (const std::string path(settings_.text(Setting::unixsocket)); !path.empty() && !socket_file_) {
    Result<io::SocketFile> file = server::open_client_socket(path, settings_);
    if (!file) return file.status();
    socket_file_.emplace(*std::move(file));
  }
  plan.settings["announce-port"] = concat(server::worker_announce_port(settings_, plan.port));
  plan.port = listeners->front().port;
  plan.settings["port"] = concat(plan.port);
  plan.settings["tls-port"] = concat(settings_.is_tls_only() ? plan.port : plan.tls_port);
  // The worker reads the configuration file again, which may have been edited since these sockets were opened.
  plan.settings["bind"] = settings_.text(Setting::bind);
  plan.settings["announce-host"] = settings_.text(Setting::announce_host);
  plan.settings["dir"] = settings_.text(Setting::dir);
  plan.settings["replica-port-offset"] = settings_.text(Setting::replica_port_offset);
  plan.settings["sentinel-port"] = settings_.text(Setting::sentinel_port);
  plan.settings["unixsocket"] = settings_.text(Setting::unixsocket);
  SupervisedChild child(kRestarts, settings_.role(), plan.name);
  workers_.add({std::move(plan), *std::move(listeners), static_cast<uint32_t>(workers_.size()), std::move(child)});
  return {};
}

void WorkerPool::retire(const std::string& name) {
  for (Worker& worker : workers_) {
    if (worker.plan.name == name && !worker.child.is_retired()) stop(worker);
  }
}

// A worker is the parent's own program file, even if an upgrade has replaced that file since.
Status WorkerPool::start(Worker& worker, Micros now) {
  auto ends = server::WorkerChannel::open();
  if (!ends) return ends.status();
  server::SettingValues settings = worker.plan.settings;
  settings.insert(changed_.begin(), changed_.end());
  if (settings_.flag(Setting::appendonly)) settings.emplace("appendonly", "yes");  // [old-logs-stay]
  for (const SettingSpec& spec : setting_table()) {  // the arguments have only asterisks in their place
    if (spec.type == SettingType::secret) settings.emplace(spec.name, settings_.text(spec.id));
  }
  server::MessageToWorker first{.settings = server::to_list(settings), .board = board_};
  first.board.own_place = worker.place;
  if (!ends->first.send(first)) {
    return {ErrorCode::resource_exhausted, "cannot send its settings to it"};
  }
  ChildCommand command{.executable = "/proc/self/exe",
                       .arguments = {concat("chainring[", worker.plan.name, ']')},
                       .environment = {},
                       .output_file = "",
                       .inherited = {ends->second.fd()},
                       .own_group = false};
  command.arguments.insert(command.arguments.end(), arguments_.begin(), arguments_.end());
  if (board_memory_.is_open()) command.inherited.push_back(board_memory_.number());
  for (const io::Listener& listener : worker.listeners) command.inherited.push_back(listener.fd.number());
  if (socket_file_) command.inherited.push_back(socket_file_->listener().number());
  for (char** variable = environ; *variable != nullptr; ++variable) command.environment.emplace_back(*variable);
  std::string& descriptors = command.environment.emplace_back(concat(server::kWorkerVariable, '='));
  for (const int fd : command.inherited) append_text(descriptors, fd, ' ');
  if (Status started = worker.child.start(command, now); !started.ok()) return started;
  worker.channel = std::move(ends->first);
  worker.unsent.clear();
  worker.owes_acknowledgement = false;
  worker.is_told_readiness = false;
  worker.trouble = worker.not_ready = "it is starting";
  log_.info(concat("started worker ", worker.plan.name, " on port ", worker.plan.port, ", pid ", worker.child.pid()));
  return {};
}

Status WorkerPool::check(Micros now) {
  for (Worker& worker : workers_) receive(worker);
  Status status;
  for (Worker& worker : workers_) {
    if (Status checked = check_process(worker, now); status.ok()) status = std::move(checked);
  }
  update_readiness();
  for (Worker& worker : workers_) {
    if (!worker.has_message_due()) continue;
    if (!worker.channel.send(
            server::MessageToWorker{worker.owes_acknowledgement, server::to_list(worker.unsent), not_ready_}))
      continue;
    worker.is_told_readiness = true;
    worker.unsent.clear();
    worker.owes_acknowledgement = false;
  }
  if (!is_stopping_) workers_.remove_retired();
  return status;
}

// A worker that the parent retires has no slots left, so it does not count.
void WorkerPool::update_readiness() {
  const auto first = std::ranges::find_if(workers_, [this](const Worker& worker) {
    return !worker.not_ready.empty() && (!worker.child.is_retired() || is_stopping_);
  });
  std::string why = is_taking_over_ ? "the workers have not yet taken over from the node's former members" : "";
  if (first != workers_.end()) why = concat("worker ", first->plan.name, ": ", first->not_ready);
  if (std::exchange(not_ready_, why) == why) return;
  for (Worker& worker : workers_) worker.is_told_readiness = false;
}

void WorkerPool::receive(Worker& worker) {
  while (std::optional<server::MessageToParent> message = worker.channel.receive<server::MessageToParent>()) {
    worker.trouble = std::move(message->trouble);
    worker.not_ready = std::move(message->not_ready);
    worker.has_served = worker.has_served || worker.trouble.empty();
    worker.stop_progress = message->stop_progress;
    if (message->restarts && !is_stopping_) stop();
    for (size_t i = 0; i + 1 < message->settings.size(); i += 2) {
      const std::string &name = message->settings[i], &value = message->settings[i + 1];
      const SettingSpec* const spec = find_setting(name);
      const bool is_valid = spec != nullptr && settings_.set(spec->id, value).ok();
      ASSERT(is_valid, "the worker is the same program, and has accepted the value");
      changed_[name] = value;
      for (Worker& other : workers_) other.unsent[name] = value;
      worker.unsent.erase(name);
      worker.owes_acknowledgement = true;
    }
  }
}

Status WorkerPool::check_process(Worker& worker, Micros now) {
  const std::string& name = worker.plan.name;
  const pid_t pid = worker.child.pid();
  if (const std::optional<ChildExit> exit = workers_.poll(worker.child)) {
    receive(worker);
    worker.trouble = worker.not_ready = concat("it ", exit->text());
    const std::string event = concat("worker ", name, " (pid ", pid, ") ", exit->text());
    if (worker.child.is_retired()) {
      log_.info(event);
      return {};
    }
    if (!worker.has_served && !exit->by_signal && exit->number != 0) {
      return {ErrorCode::unavailable, concat(event, " before it served; its log has the reason")};
    }
    return restart_later(worker, event, now);
  }
  if (worker.child.is_retired() || !(std::exchange(worker.is_new, false) || worker.child.restart_at() <= now))
    return {};
  const Status started = start(worker, now);
  return started.ok() ? started : restart_later(worker, concat("worker ", name, ": ", started.message()), now);
}

// Connections would wait forever for a worker that never runs. So the parent exits, and its own supervisor decides.
Status WorkerPool::restart_later(Worker& worker, const std::string& why, Micros now) {
  const Micros delay = worker.child.schedule_restart(now);
  if (worker.child.restarts_in_a_row() > kRestartsInARowMax) {
    return {ErrorCode::unavailable, concat(why, "; giving up after ", kRestartsInARowMax, " restarts in a row")};
  }
  log_.warning(concat(why, "; it will be started again in ", delay / kMicrosPerMilli, " ms"));
  return {};
}

std::vector<pollfd> WorkerPool::poll_fds() const {
  std::vector<pollfd> fds;
  for (const Worker& worker : workers_) {
    if (!worker.channel.is_open()) continue;
    fds.push_back({worker.channel.fd(), static_cast<short>(worker.has_message_due() ? POLLIN | POLLOUT : POLLIN), 0});
  }
  return fds;
}

Micros WorkerPool::next_restart() const {
  Micros next = kNever;
  for (const Worker& worker : workers_) {
    if (!worker.child.is_retired()) next = std::min(next, worker.is_new ? 0 : worker.child.restart_at());
  }
  return next;
}

// The parent closes its sockets, so that new connections are refused as soon as the worker closes its own.
void WorkerPool::stop(Worker& worker) {
  worker.listeners.clear();
  worker.child.retire();
}

void WorkerPool::stop() {
  is_stopping_ = true;
  if (socket_file_) socket_file_->listener().reset();
  for (Worker& worker : workers_) stop(worker);
}

Status WorkerPool::health() const {
  for (const Worker& worker : workers_) {
    if (worker.trouble.empty() || (worker.child.is_retired() && !is_stopping_)) continue;
    return {ErrorCode::unavailable, concat("worker ", worker.plan.name, ": ", worker.trouble)};
  }
  return {};
}

uint64_t WorkerPool::stop_progress() const {
  uint64_t progress = 0;
  for (const Worker& worker : workers_) progress += worker.stop_progress;
  return is_stopping_ ? progress : 0;
}

Status WorkerPool::outcome() const {
  std::string failures;
  for (const auto& [name, exit] : workers_.failed()) append_listed(failures, "worker ", name, ' ', exit);
  return failures.empty() ? Status() : Status(ErrorCode::io_error, concat(failures, "; see the workers' logs"));
}

std::optional<Address> WorkerPool::serving_address() const {
  for (const Worker& worker : workers_) {
    if (!worker.trouble.empty() || worker.child.is_retired()) continue;
    const io::SocketAddress& bound = worker.listeners.front().bound;
    const std::string_view loopback = bound.any.sa_family == AF_INET6 ? "::1" : "127.0.0.1";
    return Address{std::string(io::is_wildcard(bound) ? loopback : settings_.text(Setting::bind)), worker.plan.port};
  }
  return std::nullopt;
}

}  // namespace chainring::supervisor
