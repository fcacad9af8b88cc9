// A simulated client of a router that has one call under way at a time. It dials a random router, and another one after
// each end. What clients ask and conclude is in the derived classes.
//
// Thread-safety: none. What the constructor takes is not owned and outlives it.
#pragma once

#include <string>
#include <vector>

#include "base/random.h"
#include "base/world/process.h"
#include "protocol/resp.h"
#include "tests/sim/clients/calls.h"

namespace chainring::sim {

class RouterClient : public Process {
 public:
  struct Plan {
    size_t id = 0;
    std::vector<Address> routers;
    Micros think_most = 20 * kMicrosPerMilli;
    bool slow_commands = false;  // see Shape
  };
  RouterClient(Plan plan, Notebook& notebook, const Micros& world_time, Transport& transport, Random& random);

  [[nodiscard]] Status start(Now now) override;
  void turn(Now now, std::span<const NetEvent> events) override;
  [[nodiscard]] Micros next_wake() const override {
    return conn_ == kNoConn || (calling_ && !asked_) ? call_at_ : kNever;
  }
  void request_stop(Now) override { stop_calling(); }
  [[nodiscard]] bool finished() const override { return false; }
  [[nodiscard]] Status outcome() const override { return {}; }

  void stop_calling() { calling_ = false; }
  // It has all its answers, and no last call to make.
  [[nodiscard]] bool quiet() const { return !asked_ && last_calls_ == 0; }
  // For the end of a run, when all others are quiet too. REQUIRES: quiet(), and that it has a turn now.
  void make_last_calls() { last_calls_ = last_call_count(); }

 protected:
  using Command = std::vector<std::string>;

  virtual void call() = 0;                                         // sends one command
  virtual void take_reply(const protocol::ReplyValue& reply) = 0;  // to that
  // Instead of call(), `left` times at the end of a run.
  virtual void last_call(size_t left) = 0;
  [[nodiscard]] virtual size_t last_call_count() const = 0;
  virtual void opened() {}  // for set_up(), before any call
  virtual void lost() {}    // the connection; a call under way may have happened
  virtual void take_skipped(const protocol::ReplyValue& /*reply*/) {}  // to set_up()
  virtual void take_push(const protocol::ReplyValue& /*push*/) {}

  void send(const Command& command);
  // Sends a command whose reply is skipped.
  void set_up(const Command& command);
  void hang_up(bool dials_at_once = false);
  // Whether this error may come at this time. Any other one is noted as a complaint.
  [[nodiscard]] bool accepts(const protocol::ReplyValue& error);
  // Whether the call may have happened in spite of the error.
  [[nodiscard]] static bool is_unknown(const protocol::ReplyValue& error) {
    return error.text.find("TIMEOUT") != std::string::npos;
  }
  [[nodiscard]] const std::string& any(const std::vector<std::string>& from) const {
    return from[random_.below(from.size())];
  }

  [[nodiscard]] ConnId conn() const { return conn_; }
  [[nodiscard]] bool is_at_failing_router() const { return plan_.routers[router_].port == notebook_.failing_router; }
  // A router that stops gracefully answers a waiting call as if its time were up.
  [[nodiscard]] bool has_met_drain() const { return notebook_.drained_until[plan_.routers[router_].port] >= asked_at_; }

  const Plan plan_;
  Notebook& notebook_;
  const Micros& world_time_;
  Transport& transport_;
  Random& random_;
  Micros asked_at_ = 0;

 private:
  void end(Micros now);

  ConnId conn_ = kNoConn;
  size_t router_ = 0;  // that it has dialled last
  bool up_ = false;
  bool calling_ = true;
  bool asked_ = false;
  size_t skipped_ = 0;  // replies of set_up() that are still to come
  size_t last_calls_ = 0;
  Micros call_at_ = 0;
};

}  // namespace chainring::sim
