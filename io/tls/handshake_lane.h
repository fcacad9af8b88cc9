// Runs the steps of TLS handshakes on a thread beside the event loop, and decides which connection may begin one
// [handshakes-beside]. A Network has one lane for peers and one for clients, so that peers never wait for clients.
//
// A connection first waits for a *place*, which costs no CPU time. It keeps the place until its handshake ends. A place
// is given only while the thread has few steps to do. So a handshake that has begun finishes soon, however many wait.
//
// A connection has 10 s to complete its first record. It then waits for one of 1,024 places, in the order in which the
// connections were accepted. Only maxclients and the time limit for logging in end that wait. With a place, it has 10 s
// to finish. Peers are known by the name of their key in the first record.
//
// The thread for clients has the nice value 5. Where cores are scarce, an event loop gets three times its CPU time. A
// higher value would starve new clients on a busy machine.
//
// Closing 10,000 connections takes about as long as a lease lasts. So the loop notices the ends of at most 128 clients'
// connections in one iteration, and reads other input first. After a change of settings, it closes 128 TLS connections
// every 10 ms [stricter-reaches-all].
//
// Thread-safety: none; it belongs to one event loop. The Poller is not owned and outlives it.
#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "base/world/transport.h"
#include "io/fd.h"
#include "io/poller.h"
#include "io/tls/session.h"

namespace chainring::io {

// One call of TlsSession::shake_hands(), with its arguments and then with its results.
struct HandshakeStep {
  ConnId conn = kNoConn;
  std::unique_ptr<TlsSession> session;
  std::string arrived = {};
  std::string leaving = {};
  TlsSession::Progress progress = TlsSession::Progress::needs_input;
};

class HandshakeLane {
 public:
  static constexpr size_t kStepsAheadMax = 32;  // no place is given while the thread has so many steps

  // Is called on the event loop, between turns, with each step that is done.
  using Taker = std::function<void(HandshakeStep)>;

  // The thread's nice value is that of the process plus `niceness`.
  HandshakeLane(Poller& poller, size_t places, int niceness, Taker take);
  ~HandshakeLane();  // waits for the present step
  HandshakeLane(const HandshakeLane&) = delete;
  HandshakeLane& operator=(const HandshakeLane&) = delete;

  // Starts the thread, unless it runs already. A process that never sees TLS so needs no thread and no descriptor.
  [[nodiscard]] Status start();

  void wait_for_place(ConnId conn) { waiting_.insert(conn); }
  // Gives a place to the waiting connection that was accepted first. Returns kNoConn if none can get one now.
  [[nodiscard]] ConnId give_place();
  // The connection stops waiting, or gives up its place. It may have done neither.
  void leave(ConnId conn);
  [[nodiscard]] size_t waiting() const { return waiting_.size(); }

  // REQUIRES for these two: start() has succeeded.
  void run(HandshakeStep step);
  // Frees the session on the thread, because thousands of connections may close in one turn.
  void discard(std::unique_ptr<TlsSession> session);

 private:
  void work();
  void take_done();

  Poller& poller_;
  const size_t places_;
  const int niceness_;
  const Taker take_;
  std::set<ConnId> waiting_;  // ids grow with time
  std::set<ConnId> placed_;
  size_t steps_ahead_ = 0;  // given to run() and not yet taken
  Fd done_event_;
  std::optional<Watch> done_watch_;

  std::mutex mutex_;  // guards all below but the thread
  std::condition_variable has_work_;
  std::deque<HandshakeStep> to_do_;
  std::vector<HandshakeStep> done_;
  std::vector<std::unique_ptr<TlsSession>> discarded_;
  bool is_stopping_ = false;
  std::thread thread_;
};

}  // namespace chainring::io
