// A simulated operator. Now and then it asks the cluster, through a router, to change the ring. Its duties come first.
//
// Thread-safety: none.
#pragma once

#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "base/world/process.h"
#include "base/world/transport.h"
#include "protocol/resp.h"

namespace chainring::sim {

// The commands that an operator who watches logs and status has to send. Thread-safety: none.
class Duties {
 public:
  virtual ~Duties() = default;
  // The next command to send; empty when nothing has to be done.
  [[nodiscard]] virtual std::vector<std::string> next() = 0;
};

class Operator final : public Process {
 public:
  struct Plan {
    std::vector<Address> routers;    // it connects to any of them
    std::vector<std::string> nodes;  // all of them, in the ring or not
    Micros think_most = 1500 * kMicrosPerMilli;
    bool switches = false;  // most of its moves of keys switch sharding off or on, or spread a kind
    bool begins_unsharded = false;
  };
  Operator(Plan plan, Transport& transport, Random& random);

  [[nodiscard]] Status start(Now now) override;
  void turn(Now now, std::span<const NetEvent> events) override;
  [[nodiscard]] Micros next_wake() const override;
  void request_stop(Now) override {}
  [[nodiscard]] bool finished() const override { return false; }
  [[nodiscard]] Status outcome() const override { return {}; }

  // How many of its requests were granted.
  struct Granted {
    uint64_t of_the_ring = 0;
    uint64_t of_placement_rules = 0;
    uint64_t of_duty = 0;
  };
  [[nodiscard]] const Granted& granted() const { return granted_; }

  // REQUIRES: `duties` outlives the operator.
  void follow(Duties& duties) { duties_ = &duties; }
  // From now on it sends only its duties, and resumes paused moves.
  void retire() { retired_ = true; }
  [[nodiscard]] bool has_retired() const { return retired_ && !waits_; }  // its last change may still be on its way
  // It changes no placement rules from now on. While rules change, requests for the affected keys wait until all
  // routers and nodes know the new rules.
  void leave_the_rules() { leaves_the_rules_ = true; }
  // Half of its requests add or remove one of kMovingRules, also after leave_the_rules() and retire().
  void move_keys(bool moves) { moves_keys_ = moves; }
  // What it has asked for so far, whatever the replies were.
  [[nodiscard]] bool has_allowed_spreading() const { return has_allowed_spreading_; }  // [growth-spreads], or a switch
  [[nodiscard]] uint64_t switches_to_home() const { return switches_to_home_; }
  [[nodiscard]] bool has_lowered_copies() const { return has_lowered_copies_; }  // or has removed a node
  [[nodiscard]] bool has_set_weights() const { return has_set_weights_; }

 private:
  void dial(Now now);
  void ask();
  [[nodiscard]] std::vector<std::string> draw_request();
  void take(const protocol::ReplyValue& reply);

  Plan plan_;
  Transport& transport_;
  Random& random_;
  ConnId conn_ = kNoConn;
  bool up_ = false;
  bool waits_ = false;
  bool retired_ = false;
  bool leaves_the_rules_ = false;
  bool moves_keys_ = false;
  std::array<bool, 2> has_asked_for_rule_ = {};  // of kMovingRules
  bool has_asked_for_one_slot_ = plan_.begins_unsharded;
  uint64_t switches_to_home_ = 0;
  int pattern_changes_left_ = 0;
  bool changes_pattern_ = false;  // the open request does
  bool has_pattern_ = false;      // as far as the replies have told
  bool has_allowed_spreading_ = false;
  bool has_lowered_copies_ = false;
  bool has_set_weights_ = false;
  Duties* duties_ = nullptr;
  bool on_duty_ = false;                 // whether the open request is a duty
  uint64_t Granted::* asked_ = nullptr;  // the counter to increase when the open request is granted
  Granted granted_;
  Micros dial_at_ = 0;
  Micros ask_at_ = 0;
};

}  // namespace chainring::sim
