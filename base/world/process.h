// The interface between an event loop and the node, router or coordinator that it runs.
//
// A Process is a state machine that owns no socket, file or thread. That lets the real event loop (io/loop.h) and the
// simulator (tests/sim) run the same code.
//
// One iteration of the event loop is called a turn. In each turn, the loop reads all sockets, reads the clock once,
// calls turn(), and then writes all output. Leases depend on this order [lease-check].
//
// Thread-safety: none; all calls come from one thread.
#pragma once

#include <span>

#include "base/log.h"
#include "base/metrics/metrics.h"
#include "base/result.h"
#include "base/time.h"
#include "base/world/transport.h"

namespace chainring {

// The forms of the status of the cluster (docs/status.md).
enum class StatusKind : uint8_t { full, compact, history };
inline constexpr size_t kStatusKinds = 3;

class Process {
 public:
  virtual ~Process() = default;

  // Opens listeners and reads stored state. Called once, before the first turn.
  [[nodiscard]] virtual Status start(Now now) = 0;

  // Handles all events since the last turn. Called without events when the time next_wake() has come.
  virtual void turn(Now now, std::span<const NetEvent> events) = 0;

  // The monotonic time at which turn() must be called even without events, or kNever. The loop asks after each turn.
  [[nodiscard]] virtual Micros next_wake() const = 0;

  // For checkers: see Agenda::overslept().
  [[nodiscard]] virtual std::string_view overslept() const { return {}; }

  // Begins an orderly stop (SIGTERM). finished() turns true when it is done.
  virtual void request_stop(Now now) = 0;
  // Changes while a stop that may take long gets on, so that the service manager can be asked for more time.
  [[nodiscard]] virtual uint64_t stop_progress() const { return 0; }
  [[nodiscard]] virtual bool finished() const = 0;

  // Once finished() is true: ok after an orderly stop, otherwise the fault. The loop's owner logs it and exits with 1.
  [[nodiscard]] virtual Status outcome() const = 0;

  // For monitoring; called between turns. While the process cannot serve, health() is an error that says why.
  virtual void metrics(Now, MetricsWriter&) const {}
  [[nodiscard]] virtual Status health(Now) const { return {}; }
  // Whether a rollout may go on, and a router may get clients (docs/design/probes.md). The error says why not.
  [[nodiscard]] virtual Status readiness(Now now) const { return health(now); }
  // Asks the leading coordinator, right after turn(). An answer, if one comes, goes to RoleFacts::on_status.
  virtual void ask_status(StatusKind) {}
};

}  // namespace chainring
