// WATCH, and the way from MULTI to the reply of EXEC. What a client has queued is in session/client/transaction.h.
//
// Thread-safety: none. What the constructor gets is not owned and outlives it.
#pragma once

#include "session/client/transaction.h"
#include "session/pubsub/tracking.h"

namespace chainring::session {

class Transactions {
 public:
  // Runs one of the session's own commands, and returns its reply.
  using RunOwn = std::function<std::string(const Client& client, std::span<const std::string_view> args)>;

  Transactions(const Environment& env, Connections& connections, Tracking& tracking, RunOwn run_own)
      : env_(env), connections_(connections), tracking_(tracking), run_own_(std::move(run_own)) {}

  void watch(Client& client, const protocol::CommandSpec& command, std::span<const std::string_view> args,
             std::string_view bytes);
  void queue(Client& client, const protocol::CommandSpec& command, std::span<const std::string_view> args);
  void exec(Client& client);
  void on_reply(Client& client, std::string_view reply);  // that WATCH or EXEC awaits
  void continue_exec(Client& client);                     // REQUIRES: the awaited reply has come
  // A request was refused, which fails an open transaction. Returns the error to answer.
  [[nodiscard]] static std::string fail(Client& client, const protocol::CommandSpec* command, std::string error);

 private:
  [[nodiscard]] bool admits(const Transaction& transaction, std::optional<Place> place) const;
  void ask_wide(Client& client, uint64_t position);
  void run_queued(Client& client, uint64_t position);
  void finish_exec(Client& client, uint64_t position, std::string_view reply);

  const Environment env_;
  Connections& connections_;
  Tracking& tracking_;
  const RunOwn run_own_;
};

}  // namespace chainring::session
