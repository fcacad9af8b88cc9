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
// Thread-safety: none; owned by the Clients. Limits: one command for each client, of at most kKeysMax keys, if there
// is room for it [state-has-room]. Commands are ended and sent again in steps [state-in-steps].
#pragma once

#include <deque>
#include <functional>
#include <set>
#include <unordered_map>
#include <vector>

#include "base/activity.h"
#include "protocol/command/blocking.h"
#include "session/client/backend.h"

namespace chainring::session {

class BlockedClients {
 public:
  static constexpr size_t kKeysMax = 16'384;  // a head puts a client into the queues of all its keys in one turn
  // A router may send a request for each key of a command. So commands with more than kFewKeysMax keys wait in a line,
  // while kKeysInFlightMax keys of such commands are being tried.
  static constexpr size_t kFewKeysMax = 32, kKeysInFlightMax = 4096;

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
  // Ends the waits of commands that write, if `refusal` has an error for their client. That text has to be static.
  void fail_writers(const std::function<std::string_view(ClientId)>& refusal);
  // The arguments of the command in which the client waits; empty if it does not wait. Lifetime: that of the wait.
  [[nodiscard]] std::vector<std::string_view> request_of(ClientId client) const;
  void watch_for_end(Client& client);
  void forget(ClientId client);
  [[nodiscard]] bool has(ClientId client) const { return clients_.contains(client); }
  [[nodiscard]] size_t count() const { return clients_.size(); }
  void tick(bool writes_paused);  // ends and repeats commands
  [[nodiscard]] Micros next_tick() const {
    if (!trying_.empty() || !gave_up_.empty() || !failing_.empty() || may_try_large()) return 0;
    return timers_.empty() ? kNever : timers_.begin()->first;
  }

 private:
  struct Blocked {
    const protocol::CommandSpec* command;
    std::vector<std::string> args;
    RequestDigest request;  // as the client has sent it [router-crash-once]
    protocol::BlockingCall call;
    std::vector<size_t> unknown_ids;  // arguments that are still "$"
    size_t bytes = 0;                 // as Connections counts it
    Micros until = kNever;
    Micros poll_after = 0;  // 0: it does not poll
    Micros timer = kNever;  // its entry in timers_
    bool under_way = false;
    bool is_due = false;       // it is in trying_ or large_
    std::string_view failure;  // its error, while it is in failing_
    bool woken = false;        // since the last try was sent
    std::string answer;        // of unblock(), unless what is under way finds something

    [[nodiscard]] bool is_large() const { return call.keys > kFewKeysMax; }
    [[nodiscard]] bool waits_for_lock() const { return command->id == protocol::CommandId::lock_acquire; }
  };

  // Returns nullptr if there is no room. The client has been answered then.
  [[nodiscard]] Blocked* add(Client& client, const protocol::CommandSpec& command,
                             std::span<const std::string_view> args);
  [[nodiscard]] std::vector<ClientId> oldest_first() const;
  void try_soon(ClientId client, Blocked& blocked);
  void fail_waits(bool (*is_meant)(const Blocked&));
  void end_waits();
  void send_tries(bool writes_paused);
  size_t try_now(ClientId id, bool writes_paused);  // returns the cost
  [[nodiscard]] bool may_try_large() const { return !large_.empty() && keys_in_flight_ < kKeysInFlightMax; }
  void set_under_way(Blocked& blocked, bool is_under_way);
  [[nodiscard]] static size_t cost_of(const Blocked& blocked);  // of sending or ending it, as a TurnLine counts
  void send_try(Client& client, Blocked& blocked);
  void finish(Client& client, std::string_view reply);
  void set_timer(ClientId client, Blocked& blocked, Micros at);
  [[nodiscard]] static bool learn_id(Blocked& blocked, std::string_view reply);

  const Environment env_;
  Connections& connections_;
  std::unordered_map<ClientId, Blocked> clients_;
  std::set<std::pair<Micros, ClientId>> timers_;
  std::deque<ClientId> failing_;   // they get the error of an outage, or that of a standby
  std::deque<ClientId> trying_;    // their commands are sent again at the end of the turn
  std::deque<ClientId> large_;     // the same for large commands, and for their first tries
  size_t keys_in_flight_ = 0;      // of large commands
  std::vector<ClientId> gave_up_;  // the Backend is still to be told
};

}  // namespace chainring::session
