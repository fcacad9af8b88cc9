#include "tests/sim/users/users_operator.h"

#include <utility>

#include "base/text.h"

namespace chainring::sim {
namespace {

constexpr Micros kOperatorPatience = 1500 * kMicrosPerMilli;
constexpr Micros kAskAgainAfter = 20 * kMicrosPerMilli;
constexpr Micros kGrantedForMost = 900 * kMicrosPerMilli;
constexpr Micros kRevokedForLeast = 200 * kMicrosPerMilli;
constexpr Micros kRevokedForMost = 1500 * kMicrosPerMilli;

}  // namespace

UsersOperator::UsersOperator(Plan plan, Account& account, RightsHistory& history, const World& world,
                             Transport& transport, Random& random)
    : PipeliningClient(world, transport, random), plan_(std::move(plan)), account_(account), history_(history) {
  if (account.kind != Account::Kind::stranger) return;
  user_ = "default";
  step_ = Step::revoke;
}

void UsersOperator::act() {
  if (is_dialled()) return failed();
  dial(plan_.ports[random_.below(plan_.ports.size())]);
  act_in(kOperatorPatience);
}

void UsersOperator::opened() {
  if (step_ == Step::create) {
    user_ = concat(account_.prefix, ++users_made_);
    is_unlimited_ = account_.kind == Account::Kind::changing && random_.percent(30);
  } else if (step_ == Step::give_back) {
    history_.revocations[noted_].given_back = world_.now();
  } else if (attempts_ == 0) {
    noted_ = history_.revocations.size();
    history_.revocations.push_back({.user = user_, .right = right_, .asked = world_.now()});
  }
  ++attempts_;
  send(step_ == Step::revoke ? revocation() : grant(),
       [this](const Reply& reply) { reply.kind == Reply::Kind::error ? failed() : acknowledged(); });
}

void UsersOperator::acknowledged() {
  hang_up();
  rest();
  const bool was_repeated = std::exchange(attempts_, 0) > 1;
  account_.user = user_;
  if (step_ == Step::revoke) history_.revocations[noted_].acknowledged = world_.now();
  if (account_.kind != Account::Kind::changing) return;
  if (step_ != Step::revoke) return plan_revocation();
  step_ = was_repeated || random_.percent(30) ? Step::create : Step::give_back;
  act_in(kRevokedForLeast + up_to(kRevokedForMost - kRevokedForLeast));
}

void UsersOperator::failed() {
  hang_up();
  if (step_ == Step::give_back && attempts_ > 0) step_ = Step::create;
  act_in(kAskAgainAfter);
}

void UsersOperator::plan_revocation() {
  step_ = Step::revoke;
  right_ = static_cast<Right>(random_.below(kRightNames.size()));
  const Micros after = up_to(kGrantedForMost);
  plan_.before_revocation(world_.now() + after);
  act_in(after);
}

UsersOperator::Command UsersOperator::grant() const {
  Command command = {"ACL", "SETUSER", user_, "reset", "on", concat(">", kAccountPassword), "+@all"};
  const Command names = is_unlimited_ ? Command{"~*", "&*"} : Command{"~a:*", "~b:*", "~lock:a:*", "&a:*"};
  command.insert(command.end(), names.begin(), names.end());
  return command;
}

UsersOperator::Command UsersOperator::revocation() const {
  const auto set = [this](Command rules) {
    rules.insert(rules.begin(), {"ACL", "SETUSER", user_});
    return rules;
  };
  if (account_.kind == Account::Kind::stranger) return set({"-substr", "-acl|users"});
  switch (right_) {
    case Right::keys:
      return set({"resetkeys", "~b:*"});
    case Right::commands:
      return set({"-append", "-strlen", "-mset", "-mget", "-rpush", "-blpop", "-lock", "-publish"});
    case Right::scripts:
      return set({"-eval"});
    case Right::channels:
      return set({"resetchannels"});
    case Right::admin:
      return set({"-@admin"});
    case Right::on:
      return set({"off"});
    case Right::password:
      return set({"resetpass", ">another"});
    case Right::existence:
      break;
  }
  return {"ACL", "DELUSER", user_};
}

}  // namespace chainring::sim
