#include "tests/sim/clients/operator.h"

#include "base/text.h"
#include "protocol/placement_rules.h"
#include "tests/sim/clients/calls.h"
#include "tests/sim/clients/waiting_client.h"

namespace chainring::sim {
namespace {

constexpr Micros kDialCoordinatorAgain = 50 * kMicrosPerMilli;
constexpr Micros kDutyAgain = 200 * kMicrosPerMilli;

}  // namespace

Operator::Operator(Plan plan, Transport& transport, Random& random)
    : plan_(std::move(plan)), transport_(transport), random_(random) {}

Status Operator::start(Now now) {
  dial(now);
  return {};
}

void Operator::dial(Now now) {
  conn_ = transport_.connect(plan_.routers[random_.below(plan_.routers.size())]);
  up_ = waits_ = false;
  ask_at_ = now.mono;
  dial_at_ = kNever;
}

Micros Operator::next_wake() const {
  if (conn_ == kNoConn) return dial_at_;
  return up_ && !waits_ ? ask_at_ : kNever;
}

void Operator::turn(Now now, std::span<const NetEvent> events) {
  for (const NetEvent& event : events) {
    if (event.conn != conn_) continue;
    if (event.kind == NetEvent::Kind::connected) up_ = true;
    if (event.kind == NetEvent::Kind::closed) {
      conn_ = kNoConn;
      dial_at_ = now.mono + kDialCoordinatorAgain;
    }
  }
  if (conn_ == kNoConn) {
    if (now.mono >= dial_at_) dial(now);
    return;
  }
  protocol::ReplyValue reply;
  for (;;) {
    const protocol::ReplyExtent extent = protocol::parse_reply(transport_.input(conn_), reply);
    if (extent.state != protocol::ReplyExtent::State::ready) break;
    transport_.consume(conn_, extent.size);
    take(reply);
    waits_ = false;
    const Micros think_most =
        on_duty_ ? kDutyAgain : plan_.think_most / (pattern_changes_left_ > 0 || moves_keys_ ? 4 : 1);
    ask_at_ = now.mono + static_cast<Micros>(random_.below(static_cast<uint64_t>(think_most)));
  }
  if (up_ && !waits_ && now.mono >= ask_at_) ask();
}

void Operator::take(const protocol::ReplyValue& reply) {
  const bool is_idle = retired_ && asked_ == &Granted::of_the_ring;
  if (reply.kind != protocol::ReplyValue::Kind::error && !is_idle) ++(granted_.*asked_);
  if (reply.kind != protocol::ReplyValue::Kind::error && changes_pattern_) has_pattern_ = !has_pattern_;
}

// Some of the requests are refused, with "in the ring already" or "no change is under way". That is intended.
std::vector<std::string> Operator::draw_request() {
  if (moves_keys_ && random_.percent(50)) {
    if (plan_.switches && has_asked_for_one_slot_ && random_.percent(60)) {
      // Each spreads some keys of most groups that clients use together, but no key of a ledger.
      const char* const rule = random_.percent(50) ? "spread:*1" : "spread:*2";
      return {"RING", "RULES", random_.percent(70) ? "ADD" : "REMOVE", rule, "MOVE"};
    }
    if (plan_.switches && random_.percent(80)) {
      has_asked_for_one_slot_ = !has_asked_for_one_slot_;
      if (has_asked_for_one_slot_) ++switches_to_home_;
      return {"RING", "RULES", has_asked_for_one_slot_ ? "ADD" : "REMOVE", std::string(protocol::kHomeRule), "MOVE"};
    }
    const size_t rule = random_.below(std::size(kMovingRules));
    has_asked_for_rule_.at(rule) = !has_asked_for_rule_.at(rule);
    return {"RING", "RULES", has_asked_for_rule_.at(rule) ? "ADD" : "REMOVE", std::string(kMovingRules[rule]), "MOVE"};
  }
  if (retired_) return {"RING", "RESUME"};
  const std::string& node = plan_.nodes[random_.below(plan_.nodes.size())];
  const uint64_t choice = random_.below(leaves_the_rules_ ? 100 : 150);
  // Holders make most changes of the pattern fail. So they come in series, or a removal would seldom meet a lock.
  if (choice >= 120 && pattern_changes_left_ == 0) pattern_changes_left_ = 4;
  if (pattern_changes_left_ > 0) {
    --pattern_changes_left_;
    changes_pattern_ = true;
    return {"RING", "LOCKS", has_pattern_ ? "REMOVE" : "ADD", std::string(kLockPattern)};
  }
  if (choice >= 100) return {"RING", "RULES", random_.percent(50) ? "ADD" : "REMOVE", std::string(kPlacementRule)};
  if (choice < 35) return {"RING", "ADD", node};
  if (choice < 55) return {"RING", "REMOVE", node};
  if (choice < 70) return {"RING", "WEIGHT", node, concat(50 + 50 * random_.below(5))};
  if (choice < 80) return {"RING", "COPIES", concat(2 + random_.below(2))};
  if (choice < 85) return {"RING", "PAUSE"};
  if (choice < 95) return {"RING", "RESUME"};
  return {"RING", "CANCEL"};
}

void Operator::ask() {
  std::vector<std::string> words = duties_ == nullptr ? std::vector<std::string>() : duties_->next();
  on_duty_ = !words.empty();
  changes_pattern_ = false;
  if (!on_duty_) words = draw_request();
  asked_ = on_duty_                                     ? &Granted::of_duty
           : words[1] == "RULES" || words[1] == "LOCKS" ? &Granted::of_placement_rules
                                                        : &Granted::of_the_ring;
  const bool wants_two_copies = words[1] == "COPIES" && words[2] == "2";
  has_allowed_spreading_ |=
      wants_two_copies || words[1] == "ADD" || std::ranges::any_of(words, protocol::concerns_home);
  has_lowered_copies_ |= wants_two_copies || words[1] == "REMOVE";
  has_set_weights_ |= words[1] == "WEIGHT";
  const std::vector<std::string_view> views(words.begin(), words.end());
  if (std::string* out = transport_.output(conn_)) protocol::append_request(*out, views);
  waits_ = true;
}

}  // namespace chainring::sim
