#include "io/loop.h"

#include <sys/eventfd.h>

#include <algorithm>
#include <csignal>
#include <utility>

#include "io/crash_handler.h"
#include "io/real_clock.h"
#include "io/stop_signal.h"

namespace chainring::io {
namespace {

constexpr size_t kHttpInputBytesMax = size_t{4} * 1024 * 1024;
constexpr int kOpenForHttp = 6;  // descriptors that are left to HTTP when clients have taken theirs
constexpr Micros kWaitMax = 3600 * kMicrosPerSecond;  // even when there is nothing to wait for

}  // namespace

Loop::HttpEndpoint::HttpEndpoint(Poller& poller, Log& log, const NetworkOptions& options, HttpServer::Pages pages)
    : network(poller, log, options), server(network, std::move(pages)) {}

Loop::Loop(Log& log, const NetworkOptions& options)
    : log_(log),
      http_options_{.input_bytes_max = kHttpInputBytesMax,
                    .ring = false,
                    .local_sockets = options.local_sockets,
                    .accepts_below = options.accepts_below + kOpenForHttp,
                    .tls = options.tls,
                    .checks_clients = false},
      network_(std::make_unique<Network>(poller_, log, options)) {}

Loop::~Loop() = default;

Result<uint16_t> Loop::serve_http(const Address& address, HttpServer::Pages pages) {
  return http_.emplace_back(poller_, log_, http_options_, std::move(pages)).network.listen(address);
}

void Loop::close_http_port(uint16_t port) {
  for (HttpEndpoint& http : http_) http.network.stop_listening_at(port);
}

void Loop::watch_signals() {
  std::signal(SIGPIPE, SIG_IGN);  // the log may go into a pipe whose reader has ended
  std::signal(SIGXFSZ, SIG_IGN);  // a limit on the size of files fails the write, as a full disk does
  for (const int signal : {SIGTERM, SIGINT, kStopSignal}) {
    signals_.emplace_back(poller_, signal, [this, signal](int) { on_stop_signal(signal); }).set(EV_SIGNAL);
  }
}

void Loop::on_stop_signal(int signal) {
  stop_signalled_ = true;
  if (signal == kStopSignal || ++stop_signals_ > 1) return;
  log_.info("graceful shutdown: a second SIGTERM or Ctrl-C would end this process at once, without saving anything");
}

void Loop::watch_signal(int signal, std::function<void()> on_signal) {
  signals_.emplace_back(poller_, signal, [call = std::move(on_signal)](int) { call(); }).set(EV_SIGNAL);
}

void Loop::watch_readable(int fd, std::function<bool()> on_readable) {
  const auto call = [this, read = std::move(on_readable)](int) {
    if (!read() && readable_watch_) readable_watch_->set(0);
  };
  readable_watch_.emplace(poller_, fd, call).set(EV_READ);
}

std::function<void()> Loop::waker() {
  return [fd = network_->wake_descriptor()] { ::eventfd_write(fd, 1); };
}

Status Loop::run(Process& process) {
  if (Status started = process.start(read_clocks()); !started.ok()) return started;
  network_->finish_turn();
  bool cut_short = false;
  while (!process.finished() && !cut_short) {
    turn(process);
    cut_short = stop_signals_ > 1;
  }
  network_->wait(0);  // the last turn's output may still have to leave
  if (!cut_short) return process.outcome();
  return Status(ErrorCode::outcome_unknown,
                "a second signal ended the process before its graceful shutdown was complete");
}

void Loop::turn(Process& process, Micros wait_max) {
  Micros deadline = std::min(process.next_wake(), network_->next_deadline());
  deadline = std::min(deadline, log_.next_tick());
  for (const HttpEndpoint& http : http_)
    deadline = std::min(deadline, std::min(http.network.next_deadline(), http.server.next_tick()));
  wait(deadline, wait_max);

  Now now = read_clocks();
  now.worked = worked_;
  now.last_turn_ended = std::max(turn_ended_at_, resumed_at());
  log_.begin_turn(now.mono);
  const std::span<const NetEvent> events = network_->begin_turn(now.mono);
  if (stop_signalled_ && !stop_requested_) {
    stop_requested_ = true;
    process.request_stop(now);
  }
  if (!events.empty() || now.mono >= process.next_wake()) {
    turned_at_ = now.mono;
    const CrashHandler::Turn marked;
    process.turn(now, events);
  }
  network_->finish_turn();
  for (HttpEndpoint& http : http_) http.turn(now);
}

void Loop::HttpEndpoint::turn(Now now) {
  const bool due = now.mono >= std::min(network.next_deadline(), server.next_tick());
  if (!due && !server.awaits_pages() && !network.has_events()) return;
  server.turn(now, network.begin_turn(now.mono));
  network.finish_turn();
}

[[gnu::always_inline]] inline void Loop::wait(Micros deadline, Micros wait_max) {
  const Micros now = read_mono_for_wait();
  if (const Micros began = std::exchange(turned_at_, 0); began != 0) {
    worked_ = now - began;
    turn_ended_at_ = now;
  }
  const Micros left = network_->has_events() || deadline <= now ? 0 : deadline - now;
  poller_.note_time(now);
  network_->wait(std::min({left, wait_max, kWaitMax}));
}

}  // namespace chainring::io
