// Clients that wait in a blocking command (protocol/command/blocking.h). The Backend never waits: it answers null when
// there is nothing. Such a client is held, and its command is sent again when the Backend says that there may be
// something, until there is, its time is up, or CLIENT UNBLOCK ends it. What is under way then still counts
// [waiter-retries].
//
// A client in LOCK ACQUIRE with WAIT is held likewise. But its command is sent once, and only its reply ends the wait
// [leader-times-out].
//
// XREAD's "$" stands for the last id at the beginning, so each is looked up before the first try.
//
// Thread-safety: none; owned by the Clients. Limits: one command for each client.
#pragma once

#include <set>
#include <unordered_map>
#include <vector>

#include "base/activity.h"
#include "protocol/command/blocking.h"
#include "session/client/backend.h"

namespace chainring::session {

class BlockedClients {
 public:
  BlockedClients(const Environment& env, Connections& connections) : env_(env), connections_(connections) {}

  void block(Client& client, const protocol::CommandSpec& command, std::span<const std::string_view> args,
             const protocol::BlockingCall& call);
  void wait_for_lock(Client& client, const protocol::CommandSpec& command, std::span<const std::string_view> args);
  void on_reply(Client& client, std::string_view reply);  // to a try
  // There may be something for the client. Returns false when it does not wait. It never calls the Backend.
  bool try_again(ClientId client);
  // Ends the wait with this error, or without one as if its time were up. Returns whether the client waited.
  bool unblock(ClientId id, std::string_view error = {});
  // These three are for outages [cannot-serve].
  void fail_waits_for_keys();
  void fail_waits_for_locks();
  void try_all_again();
  // The arguments of the command in which the client waits; empty if it does not wait. Lifetime: that of the wait.
  [[nodiscard]] std::vector<std::string_view> request_of(ClientId client) const;
  void watch_for_end(Client& client);
  void forget(ClientId client);
  [[nodiscard]] bool has(ClientId client) const { return clients_.contains(client); }
  [[nodiscard]] size_t count() const { return clients_.size(); }
  void tick(bool writes_paused);  // ends and repeats commands
  [[nodiscard]] Micros next_tick() const {
    if (!trying_.empty() || !gave_up_.empty()) return 0;
    return timers_.empty() ? kNever : timers_.begin()->first;
  }

 private:
  struct Blocked {
    const protocol::CommandSpec* command;
    std::vector<std::string> args;
    RequestDigest request;  // as the client has sent it [router-crash-once]
    protocol::BlockingCall call;
    std::vector<size_t> unknown_ids;  // arguments that are still "$"
    Micros until = kNever;
    Micros poll_after = 0;  // 0: it does not poll
    Micros timer = kNever;  // its entry in timers_
    bool under_way = false;
    bool woken = false;  // since the last try was sent
    std::string answer;  // of unblock(), unless what is under way finds something

    [[nodiscard]] bool waits_for_lock() const { return command->id == protocol::CommandId::lock_acquire; }
  };

  Blocked& add(Client& client, const protocol::CommandSpec& command, std::span<const std::string_view> args);
  [[nodiscard]] std::vector<ClientId> oldest_first() const;
  void send_try(Client& client, Blocked& blocked);
  void finish(Client& client, std::string_view reply);
  void set_timer(ClientId client, Blocked& blocked, Micros at);
  [[nodiscard]] static bool learn_id(Blocked& blocked, std::string_view reply);

  const Environment env_;
  Connections& connections_;
  std::unordered_map<ClientId, Blocked> clients_;
  std::set<std::pair<Micros, ClientId>> timers_;
  std::vector<ClientId> trying_;   // their commands are sent again at the end of the turn
  std::vector<ClientId> gave_up_;  // the Backend is still to be told
};

}  // namespace chainring::session
