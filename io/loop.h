// The event loop that drives one Process (base/world/process.h) with real sockets and clocks.
//
// One turn waits for sockets or for next_wake(), reads all ready sockets, reads the clocks once, calls process.turn(),
// and writes all output [lease-check]. The Process needs transport(), so the Loop is created first and outlives it.
// Thread-safety: none; everything happens on the thread that calls run().
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <optional>

#include "base/world/process.h"
#include "io/fd.h"
#include "io/http_server.h"
#include "io/net/network.h"
#include "io/poller.h"

namespace chainring::io {

class Loop {
 public:
  // `log` outlives it.
  explicit Loop(Log& log, const NetworkOptions& options = {});
  ~Loop();
  Loop(const Loop&) = delete;
  Loop& operator=(const Loop&) = delete;

  [[nodiscard]] Network& transport() { return *network_; }

  // Serves HTTP at this address between turns, on connections that the process does not see. Returns the port that was
  // bound. Each role of the process may call it once.
  [[nodiscard]] Result<uint16_t> serve_http(const Address& address, HttpServer::Pages pages);
  void close_http_port(uint16_t port);

  // From now on the first SIGTERM or SIGINT asks the process to stop, and a second one ends run() at once.
  // kStopSignal (io/stop_signal.h) also asks it to stop, but is not counted. Only one Loop of a program may watch
  // signals.
  void watch_signals();
  // From now on the signal calls this, between turns, and does nothing else. REQUIRES: it is not watched yet.
  void watch_signal(int signal, std::function<void()> on_signal);

  // From now on this is called between turns while the descriptor is readable, until it returns false. The descriptor
  // outlives the Loop. REQUIRES: called at most once.
  void watch_readable(int fd, std::function<bool()> on_readable);

  // Returns a function that ends the present or the next wait, so that the process is asked for next_wake() again.
  // Any thread may call that function while the Loop lives.
  [[nodiscard]] std::function<void()> waker();

  void time_short_waits() { poller_.time_short_waits(); }

  // Starts the process and drives it until finished(). Returns process.outcome().
  [[nodiscard]] Status run(Process& process);

  // Runs one turn, which waits for at most `wait_max`.
  void turn(Process& process, Micros wait_max = kNever);

 private:
  // Monitoring has a Network of its own, so that it does not mix with the process' connections or use their memory.
  struct HttpEndpoint {
    HttpEndpoint(Poller& poller, Log& log, const NetworkOptions& options, HttpServer::Pages pages);
    void turn(Now now);

    Network network;
    HttpServer server;
  };

  void on_stop_signal(int signal);
  void wait(Micros deadline, Micros wait_max);

  Poller poller_;
  Log& log_;
  const NetworkOptions http_options_;
  std::unique_ptr<Network> network_;
  std::list<HttpEndpoint> http_;
  std::list<Watch> signals_;
  std::optional<Watch> readable_watch_;
  Micros turned_at_ = 0;  // when the turn began that has not ended yet; 0: there is none
  Micros turn_ended_at_ = 0;
  Micros worked_ = 0;            // how long the process' last turn took
  int stop_signals_ = 0;         // SIGTERM and SIGINT
  bool stop_signalled_ = false;  // by any signal
  bool stop_requested_ = false;
};

}  // namespace chainring::io
