// How long the commands of one request have executed, without the time that they have waited [slow-is-execution].
//
// A command that can take long runs on a fiber, and the node times each slice of that fiber (base/world/stopwatch.h).
// It also times each part of a walk such as KEYS. Short commands read no clock. The participants of a transaction
// report the time of their steps to its leader (StepTime). The node sends RanLong to the router, which adds up the
// parts. The head then answers the request itself, because a reply from the tail could pass the report.
//
// Thread-safety: none; plain state of one request. Limits: kCommandsMax commands of a transaction are kept apart.
#pragma once

#include <map>
#include <span>

#include "node/execution/execution.h"
#include "node/execution/paced_fiber.h"
#include "protocol/wire/transaction.h"

namespace chainring::node {

class RunTimes {
 public:
  static constexpr size_t kCommandsMax = 128;

  // Adds the time for which a fiber works during the life of this object, also if the work is aborted.
  class Scope {
   public:
    Scope(RunTimes& times, uint32_t command, const PacedFiber& fiber)
        : times_(times), command_(command), fiber_(fiber), began_(fiber.worked()) {}
    ~Scope() { times_.add(command_, fiber_.worked() - began_); }
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;

   private:
    RunTimes& times_;
    const uint32_t command_;
    const PacedFiber& fiber_;
    const Micros began_;
  };

  // `command` is a position in the transaction, or protocol::kWholeRequest. Short times count for the latter.
  void add(uint32_t command, Micros duration);
  // Gives the times to the receiver of the request, and forgets them. Call it before the request is answered.
  // It may clear `requested.tail_answers`. REQUIRES: `commands` has all positions that were added.
  void report(RequestContext& requested, std::span<const protocol::QueuedCommand> commands, bool is_multi);

 private:
  std::map<uint32_t, Micros> by_command_;
  Micros rest_ = 0;
};

// Tells the receiver of the request about one command, if that has run for long enough. Returns whether it has.
bool report_run(const RequestContext& requested, uint32_t command, std::span<const std::string_view> args,
                Micros duration);

}  // namespace chainring::node
