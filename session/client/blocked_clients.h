// Clients that wait in a blocking command (protocol/command/blocking.h). The Backend never waits: it answers null when
// there is nothing. Such a client is held, and its command is sent again when the Backend says that there may be
// something, until there is, its time is up, or CLIENT UNBLOCK ends it. What is under way then still counts
// [waiter-retries].
//
// XREAD's "$" stands for the last id at the beginning, so each is looked up before the first try.
//
// Pure. Thread-safety: none; owned by the Session. Limits: one command for each client.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/time.h"
#include "protocol/command/blocking.h"
#include "protocol/command/command.h"
#include "session/clients.h"

namespace chainring::session {

class BlockedClients {
 public:
  // `polls`: the Backend does not say when to try again.
  void begin(ClientId client, const protocol::CommandSpec& command, std::span<const std::string_view> args,
             const protocol::BlockingCall& call, bool polls, Micros now);
  void forget(ClientId client);
  [[nodiscard]] bool has(ClientId client) const { return clients_.contains(client); }
  [[nodiscard]] size_t count() const { return clients_.size(); }

  // What to send to the Backend now. REQUIRES: the client has nothing under way.
  struct Request {
    const protocol::CommandSpec* command;
    std::vector<std::string_view> args;  // Lifetime: until the client's next call here
    bool blocks;                         // it is the command itself, and not a look-up for it
  };
  [[nodiscard]] Request next_request(ClientId client);

  enum class Next : uint8_t {
    wait,
    try_again,
    answer,
  };
  // The reply to that request. With `answer`, it is the client's, or, if an end came meanwhile, take_answer() is.
  [[nodiscard]] Next on_reply(ClientId client, std::string_view reply, Micros now);
  // There may be something. False: the client has something under way, or does not wait.
  [[nodiscard]] bool wake(ClientId client);
  // Its time is up, or it is unblocked. Returns whether it can be answered so at once; otherwise a reply is under way,
  // which counts if it is not null.
  [[nodiscard]] bool end(ClientId client, std::string answer);
  // The client waits no more. Returns the answer of end(); empty for none.
  [[nodiscard]] std::string take_answer(ClientId client);

  // Clients whose time is up, and those to try again. Each is named once.
  struct Due {
    std::vector<ClientId> over;
    std::vector<ClientId> again;
  };
  [[nodiscard]] Due take_due(Micros now);
  [[nodiscard]] Micros next_due() const { return timers_.empty() ? kNever : timers_.begin()->first; }

 private:
  struct Blocked {
    const protocol::CommandSpec* command;
    std::vector<std::string> args;
    protocol::BlockingCall call;
    std::vector<size_t> unknown_ids;  // arguments that are still "$"
    Micros until = kNever;
    Micros poll_after = 0;  // 0: it does not poll
    Micros timer = kNever;  // its entry in timers_
    bool under_way = false;
    bool woken = false;  // while something was under way
    std::string answer;  // of end()
  };

  void set_timer(ClientId client, Blocked& blocked, Micros at);
  [[nodiscard]] static bool learn_id(Blocked& blocked, std::string_view reply);

  std::unordered_map<ClientId, Blocked> clients_;
  std::set<std::pair<Micros, ClientId>> timers_;
};

}  // namespace chainring::session
