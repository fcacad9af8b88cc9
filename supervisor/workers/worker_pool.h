// The worker processes of one node or router, as their parent sees them.
//
// **[workers-keep-sockets]** The exit of a worker resets no connection that is waiting to be accepted. The parent keeps
// each worker's listening sockets open, and the next process of that worker inherits them.
//
// Thread-safety: none; used only on the thread that created it. Workers shut down gracefully when that thread exits.
#pragma once

#include <poll.h>

#include <optional>
#include <string>
#include <vector>

#include "base/log.h"
#include "io/net/socket.h"
#include "io/net/socket_file.h"
#include "server/parent/channel.h"
#include "supervisor/supervisor.h"

namespace chainring::supervisor {

class WorkerPool {
 public:
  // The delays are short, because connections wait meanwhile.
  static constexpr RestartPolicy kRestarts{100 * kMicrosPerMilli, 5 * kMicrosPerSecond, 10 * kMicrosPerSecond};
  static constexpr int kRestartsInARowMax = 8;

  // `arguments` is the parent's command line without the program's name and without secrets
  // (server/config/secret_arguments.h). `log` outlives the pool.
  WorkerPool(Settings settings, std::vector<std::string> arguments, Log& log)
      : settings_(std::move(settings)), arguments_(std::move(arguments)), log_(log) {}

  // The parent's settings, with what clients have set at its workers.
  [[nodiscard]] const Settings& settings() const { return settings_; }

  // Lets the workers of a router see each other's statistics. REQUIRES: no worker was added yet, and so many will be.
  [[nodiscard]] Status open_board(uint32_t workers, Micros now);
  // Opens the listening sockets of a worker, which the next check() starts.
  [[nodiscard]] Status add(server::PlannedWorker plan);
  // Asks one worker for a graceful shutdown. It leaves the pool when it has exited.
  void retire(const std::string& name);
  [[nodiscard]] bool has(const std::string& name) const { return workers_.has(name); }

  // Exchanges messages with the workers, notices their exits, and starts those that are due. Returns an error when a
  // worker cannot run: it has failed before it ever served, or it has used up kRestartsInARowMax.
  [[nodiscard]] Status check(Micros now);
  // check() is due when one of these is ready, when a child has exited, and at next_restart().
  [[nodiscard]] std::vector<pollfd> poll_fds() const;
  [[nodiscard]] Micros next_restart() const;

  // While this is set, no worker says that the node is ready, because new workers may not have their places yet.
  void set_taking_over(bool is_taking_over) { is_taking_over_ = is_taking_over; }

  // Asks all workers for a graceful shutdown. None is started afterwards.
  void stop();
  // Whether stop() was called. check() calls it when a worker exits for a restart of the cluster [restart-in-order].
  [[nodiscard]] bool is_stopping() const { return is_stopping_; }
  void kill() { workers_.kill(); }  // and waits until all have exited
  void signal(int number) const { workers_.signal(number); }
  [[nodiscard]] bool any_runs() const { return !workers_.running().empty(); }

  [[nodiscard]] Status health() const;           // ok if all workers serve
  [[nodiscard]] uint64_t stop_progress() const;  // of all workers together
  // An error that names the workers whose last process failed or was killed.
  [[nodiscard]] Status outcome() const;
  // Where this machine reaches a worker that serves, if there is one.
  [[nodiscard]] std::optional<Address> serving_address() const;

 private:
  struct Worker {
    server::PlannedWorker plan;
    std::vector<io::Listener> listeners;
    uint32_t place = 0;  // on the board
    SupervisedChild child;
    server::WorkerChannel channel = {};
    server::SettingValues unsent = {};  // what was set at other workers
    bool owes_acknowledgement = false;
    std::string trouble = "it is starting";    // empty: it serves
    std::string not_ready = "it is starting";  // empty: it is ready
    bool is_told_readiness = false;            // it has the pool's not_ready_
    uint64_t stop_progress = 0;
    bool is_new = true;  // no start was attempted yet
    bool has_served = false;

    [[nodiscard]] bool has_message_due() const { return !unsent.empty() || owes_acknowledgement || !is_told_readiness; }
  };

  [[nodiscard]] Result<std::vector<io::Listener>> open_node_listeners(const server::PlannedWorker& plan) const;
  [[nodiscard]] Result<std::vector<io::Listener>> open_router_listeners(const server::PlannedWorker& plan) const;
  [[nodiscard]] Status start(Worker& worker, Micros now);
  [[nodiscard]] Status check_process(Worker& worker, Micros now);
  [[nodiscard]] Status restart_later(Worker& worker, const std::string& why, Micros now);
  void receive(Worker& worker);
  void update_readiness();
  static void stop(Worker& worker);

  Settings settings_;
  const std::vector<std::string> arguments_;
  Log& log_;
  std::optional<io::SocketFile> socket_file_;  // unixsocket, from which all workers of a router accept
  Supervisor<Worker> workers_{[this] { return settings_; }};
  io::Fd board_memory_;
  session::WorkerBoard::Facts board_;
  server::SettingValues changed_;  // by CONFIG SET at any worker; workers that start later get these
  std::string not_ready_;          // why some worker is not ready; empty: all are
  bool is_taking_over_ = false;
  bool is_stopping_ = false;
};

}  // namespace chainring::supervisor
