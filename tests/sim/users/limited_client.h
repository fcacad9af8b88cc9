// A client of one process that logs in as the user of an account, and notes what it sends and gets. It goes on sending
// while earlier requests are unanswered, so some are parked at a revocation, and others queue behind them.
//
// Thread-safety: none. What the constructor takes is not owned and outlives it.
#pragma once

#include "tests/sim/users/users_operator.h"

namespace chainring::sim {

// The keys into which limited clients write the numbers of their calls, each followed by a comma.
[[nodiscard]] const std::vector<std::string>& marked_keys();

class LimitedClient final : public PipeliningClient {
 public:
  enum class Habit : uint8_t {
    calls,        // commands on keys, locks and channels that do not block
    waits,        // for elements of lists, and for a lock
    listens,      // to a channel
    administers,  // by commands that never leave their process
  };
  struct Plan {
    uint16_t port = 0;
    Habit habit = Habit::calls;
  };
  LimitedClient(Plan plan, const Account& account, RightsHistory& history, const World& world, Transport& transport,
                Random& random)
      : PipeliningClient(world, transport, random), plan_(plan), account_(account), history_(history) {}

 private:
  enum class Form : uint8_t { other, write_in_one_slot, over_several_slots };

  void act() override;
  void opened() override;
  void lost() override;
  void take_unasked(const Reply& reply) override;

  void call_anything();
  void call_script();
  void call_transaction();
  void call_as_stranger();
  void wait_for_something();
  // Sends the commands as one call. The last reply is its result.
  void call(const std::vector<Command>& commands, RightSet needs, Form form = Form::other);
  [[nodiscard]] size_t note(const std::vector<Command>& commands, RightSet needs);
  void take(size_t index, const Reply& reply, bool is_last);
  [[nodiscard]] std::string number() const;  // of the next call
  [[nodiscard]] std::string key(std::string_view kind);

  const Plan plan_;
  const Account& account_;
  RightsHistory& history_;
  std::string user_;  // of the connection
  Micros dialled_at_ = 0;
  bool is_logged_in_ = false;
  size_t subscription_ = 0;  // its call
  size_t transactions_ = 0;  // unanswered calls over several slots
};

}  // namespace chainring::sim
