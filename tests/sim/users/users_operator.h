// The operator of one account. It asks any process for its changes, as the user `default`.
//
// A change that was not acknowledged may still take effect at any later time. So an operator never changes a user
// again after such a grant, and never grants again after such a revocation. It goes on with a new user.
//
// Thread-safety: none. What the constructor takes is not owned and outlives it.
#pragma once

#include "tests/sim/users/pipelining_client.h"
#include "tests/sim/users/rights_history.h"

namespace chainring::sim {

inline constexpr std::string_view kAccountPassword = "simulated";

// What some clients and their operator share.
struct Account {
  enum class Kind : uint8_t {
    steady,    // a limited user who never loses anything
    stranger,  // `default`, who loses SUBSTR and ACL USERS for good
    changing,  // users who lose something and get it back, again and again
  };
  Kind kind = Kind::changing;
  std::string prefix;     // of its users' names
  std::string user = {};  // as whom its clients log in; empty until there is one
};

class UsersOperator final : public PipeliningClient {
 public:
  struct Plan {
    std::vector<uint16_t> ports;
    std::function<void(Micros at)> before_revocation;  // is told when the next one will be sent
  };
  UsersOperator(Plan plan, Account& account, RightsHistory& history, const World& world, Transport& transport,
                Random& random);

 private:
  enum class Step : uint8_t { create, revoke, give_back };

  void act() override;
  void opened() override;
  void lost() override { failed(); }
  void acknowledged();
  void failed();
  void plan_revocation();
  [[nodiscard]] Command grant() const;
  [[nodiscard]] Command revocation() const;

  const Plan plan_;
  Account& account_;
  RightsHistory& history_;
  Step step_ = Step::create;
  std::string user_;
  size_t users_made_ = 0;
  bool is_unlimited_ = false;  // so the user's requests carry no name
  Right right_ = Right::commands;
  size_t noted_ = 0;     // the index of the latest revocation in the history
  size_t attempts_ = 0;  // of the present step
};

}  // namespace chainring::sim
