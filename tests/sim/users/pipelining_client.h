// A simulated client that may have many requests in flight. What it asks and concludes is in the derived classes.
//
// Thread-safety: none. What the constructor takes is not owned and outlives it.
#pragma once

#include <deque>
#include <functional>
#include <string>
#include <vector>

#include "base/world/process.h"
#include "protocol/resp.h"
#include "tests/sim/world.h"

namespace chainring::sim {

class PipeliningClient : public Process {
 public:
  PipeliningClient(const World& world, Transport& transport, Random& random)
      : world_(world), random_(random), transport_(transport) {}

  [[nodiscard]] Status start(Now now) override;
  void turn(Now now, std::span<const NetEvent> events) override;
  [[nodiscard]] Micros next_wake() const override { return acts_at_; }
  void request_stop(Now /*now*/) override {}
  [[nodiscard]] bool finished() const override { return false; }
  [[nodiscard]] Status outcome() const override { return {}; }

 protected:
  using Command = std::vector<std::string>;
  using Reply = protocol::ReplyValue;
  using Handler = std::function<void(const Reply&)>;

  virtual void act() = 0;     // at its start, and when the time of act_in() has come
  virtual void opened() = 0;  // after dial()
  virtual void lost() = 0;    // the other end has closed or refused the connection
  virtual void take_unasked(const Reply& /*reply*/) {}

  void act_in(Micros length) { acts_at_ = now_ + length; }
  void rest() { acts_at_ = kNever; }
  void dial(uint16_t port);
  void hang_up();  // no handler is called after it
  // Without a handler, the reply goes to take_unasked(). REQUIRES: opened().
  void send(const Command& command, Handler handler = {});
  [[nodiscard]] bool is_dialled() const { return conn_ != kNoConn; }
  [[nodiscard]] size_t unanswered() const { return handlers_.size(); }
  [[nodiscard]] Micros up_to(Micros most) { return static_cast<Micros>(random_.below(static_cast<uint64_t>(most))); }

  const World& world_;
  Random& random_;

 private:
  void take_replies();

  Transport& transport_;
  ConnId conn_ = kNoConn;
  std::deque<Handler> handlers_;
  Micros now_ = 0;
  Micros acts_at_ = 0;
};

}  // namespace chainring::sim
