// A transaction of plain SETs and deletions that runs as a pipeline, because split-commands lists `exec`. Other clients
// may see a part of it, and a failure may leave a part.
//
// Thread-safety: none. Limits: kAtomicKeysMax keys.
#pragma once

#include <optional>

#include "router/operation/operation.h"
#include "router/route/route.h"
#include "session/sender/divided_commands.h"

namespace chainring::router {

class PipelinedExec final : public Operation {
 public:
  // Returns nullopt if the transaction has a WATCH, a lock, a second database, or any other command.
  [[nodiscard]] static std::optional<session::DividedCommands> divide(const session::ClientTransaction& transaction,
                                                                      const Placing& placing);

  PipelinedExec(Services& services, const session::ClientRequest& origin, Micros deadline,
                session::DividedCommands commands);

  void start(Micros now) override;

 private:
  void leg_ended(uint32_t leg, Ending ending, std::string_view reply, Micros now) override;

  const session::DividedCommands commands_;
  std::vector<std::string> replies_;  // by piece
  size_t missing_;
  size_t executed_ = 0;
  bool is_unknown_ = false;  // nobody knows whether some piece has run
};

}  // namespace chainring::router
