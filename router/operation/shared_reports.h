// Lets equal INFO or DBSIZE commands of many clients share one operation, and its reply.
//
// **[reports-shared]** Many libraries send INFO when they connect, so its cost does not grow with the clients or slots.
// Equal commands share one request to each node. Only avg_ttl and the memory of clients need a walk, so a process keeps
// these two estimates for a moment.
//
// A command never joins an operation that has begun, because that may have missed a write which was acknowledged
// before the command came. While an equal operation runs, the next one waits for a moment and collects its clients.
//
// Thread-safety: none. Ownership: owns the operations that wait. Limits: one waiting operation for each running kind.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/time.h"

namespace chainring::router {

class Operation;

class SharedReports {
 public:
  // An operation waits for an equal one at most so long, because that one may be waiting for a silent node.
  static constexpr Micros kWaitMax = 5 * kMicrosPerMilli;
  static constexpr size_t kClientsMax = 256;  // of one operation, whose replies are all written in one turn

  SharedReports();
  ~SharedReports();

  // Returns true if an equal operation waits and has taken over the client of this one.
  [[nodiscard]] bool join(const Operation& operation);
  // Keeps the operation if an equal one runs. Returns an operation that has to begin now, or nullptr.
  [[nodiscard]] std::unique_ptr<Operation> add(std::unique_ptr<Operation> operation, Micros now);
  // REQUIRES: add() or take_due() has returned this operation.
  void note_end(const Operation& operation);
  [[nodiscard]] std::vector<std::unique_ptr<Operation>> take_due(Micros now);  // they have to begin now

  [[nodiscard]] bool empty() const { return kinds_.empty(); }
  [[nodiscard]] Micros next_tick() const;

 private:
  struct Kind {
    size_t running = 0;
    std::unique_ptr<Operation> waiting;
    Micros due = kNever;
  };

  std::map<std::string, Kind> kinds_;  // by Operation::shared_as
};

}  // namespace chainring::router
