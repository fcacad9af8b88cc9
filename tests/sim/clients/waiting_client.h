// A simulated client that waits in line for locks: for one, for two at once, or for a place in a semaphore. While it
// holds a lock it renews it and makes guarded writes. Now and then it misbehaves as real clients do: it hangs up and
// asks again elsewhere, it lets its lock expire, or it writes after that. It also takes and renews a lock under a name
// that an operator turns from data into a Raft lock and back, and makes protected keys.
//
// Thread-safety: none.
#pragma once

#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "tests/sim/clients/router_client.h"

namespace chainring::sim {

// No other client uses these keys.
inline constexpr std::array<std::string_view, 3> kWaitedLocks = {"lock:line", "lock:other", "lock:seats"};
inline constexpr std::string_view kGuardedList = "guarded:list";  // written under the first of them
inline constexpr std::string_view kLockPattern = "job:**";
inline constexpr std::string_view kPatternKey = "job:1";

class WaitingClient final : public RouterClient {
 public:
  using RouterClient::RouterClient;

 private:
  enum class Call : uint8_t { other, acquire, renew, token, release, write, length, list, pattern_key };
  // One owner, from its first request until the client forgets it.
  struct Claim {
    std::vector<std::string> names;  // empty: there is no claim
    Grant grant;                     // without a token until it is granted
    Micros wait = 0;
    bool is_unsure = false;  // a request for it had no certain answer, so it may be granted at any later time
    bool lets_expire = false;
    bool has_guarded = false;  // it has sent a guarded write
    bool has_ended = false;    // it was released or lost
    size_t noted_at = 0;       // the index of its first grant in the notebook
  };

  void call() override;
  void take_reply(const protocol::ReplyValue& reply) override;
  void last_call(size_t left) override;
  [[nodiscard]] size_t last_call_count() const override { return 1; }
  void lost() override;

  void ask(Call what, const Command& command);
  void use_pattern_key();
  void begin_claim();
  void acquire();
  void call_as_holder();
  void write_guarded();
  [[nodiscard]] Command lock_command(std::string_view verb, const Command& options) const;
  void take_acquired(const protocol::ReplyValue& reply);
  void take_held(Call what, const protocol::ReplyValue& reply);
  void note_gone();
  [[nodiscard]] std::span<Grant> noted_grants() const;
  void complain(std::string_view what);

  Call what_ = Call::other;
  Claim claim_;
  bool holds_pattern_key_ = false;
  bool is_named_ = false;  // the connection has the name of a guard
};

}  // namespace chainring::sim
