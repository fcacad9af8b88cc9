// Any number of simulated clients that behave alike, each with a connection of its own. They know each reply
// beforehand, so they notice errors, wrong values and a wrong order.
//
// Thread-safety: none. The transport is not owned and outlives it.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/world/process.h"
#include "protocol/resp.h"

namespace chainring::sim {

class Crowd final : public Process {
 public:
  static constexpr size_t kEndless = SIZE_MAX;

  struct Exchange {
    std::vector<std::string> command;
    std::string reply;  // in RESP2
  };
  struct Plan {
    std::string name;
    uint16_t port = 0;
    size_t clients = 1;
    size_t calls = kEndless;       // of each client
    size_t depth = kEndless;       // how many calls of a client may be unanswered
    size_t single_calls = 0;       // so many calls at the beginning are not pipelined
    Micros pause = 0;              // after each reply, before further calls
    Micros timeout = 0;            // a client that waits so long for a reply connects again; 0: never
    size_t read_bytes_per_ms = 0;  // of each client; 0: no limit
    std::function<Exchange(size_t client, size_t call)> exchange;
  };

  Crowd(Plan plan, Transport& transport) : plan_(std::move(plan)), transport_(transport), members_(plan_.clients) {}

  [[nodiscard]] Status start(Now) override { return {}; }
  void turn(Now now, std::span<const NetEvent> events) override;
  [[nodiscard]] Micros next_wake() const override { return tick_at_; }
  void request_stop(Now) override {}
  [[nodiscard]] bool finished() const override { return false; }
  [[nodiscard]] Status outcome() const override { return {}; }

  [[nodiscard]] bool is_done() const { return (answered_ + abandoned_) / plan_.clients == plan_.calls; }
  [[nodiscard]] uint64_t answered() const { return answered_; }
  // The first unexpected reply or lost connection, or an empty text. The clients go on after it.
  [[nodiscard]] const std::string& complaint() const { return complaint_; }
  // The longest time that a call has waited since the last call of this method.
  [[nodiscard]] Micros take_longest_wait() { return std::exchange(longest_wait_, 0); }

 private:
  struct Awaited {
    Micros since = 0;
    size_t reply_hash = 0;
  };
  struct Member {
    ConnId conn = kNoConn;
    bool is_up = false;
    size_t calls = 0;
    Micros call_at = 0;
    Micros read_at = kNever;  // while it does not read
    size_t seen_bytes = 0;    // of the input
    std::deque<Awaited> awaited;
    protocol::ReplyScanner scanner;
  };

  void tick(size_t client);
  void read(Member& member);
  void write(size_t client);
  void hang_up(Member& member);
  void complain(std::string_view what);

  const Plan plan_;
  Transport& transport_;
  std::vector<Member> members_;
  std::map<ConnId, size_t> client_of_;
  Micros now_ = 0;
  Micros tick_at_ = 0;
  Micros longest_wait_ = 0;
  uint64_t answered_ = 0;
  uint64_t abandoned_ = 0;
  std::string complaint_;
};

}  // namespace chainring::sim
