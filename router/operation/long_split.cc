#include "router/operation/long_split.h"

#include <utility>

#include "protocol/split_replies.h"

namespace chainring::router {
namespace {

static_assert(protocol::kRequestBytesMax <= UINT32_MAX);

size_t count_split_keys(const session::ClientRequest& request) {
  return (request.args.size() - 1) / static_cast<size_t>(request.command->step);
}

}  // namespace

LongSplit::LongSplit(Services& services, const session::ClientRequest& request, Micros deadline, Placing placing)
    : SplitOperation(services, request, deadline, Reach::many_keys, count_split_keys(request), true),
      placing_(placing),
      step_(static_cast<size_t>(request.command->step)),
      keys_(count_split_keys(request)) {}

void LongSplit::start(Micros now) {
  timeout_ = deadline_ - now;
  begin_pass();
}

LongSplit::Rules LongSplit::present_rules() const {
  const protocol::TableMessage& table = services_.table.message();
  return {table.rules, table.move.era, placing_.lock_prefixes.list()};
}

// The dispatcher routes the legs again that it has already [agreed-slot].
void LongSplit::try_again(Micros) {
  if (is_sending() && present_rules() != rules_) begin_pass();
}

void LongSplit::begin_pass() {
  rules_ = present_rules();
  pass_ = {};
  pass_.groups.resize(kPlaceCount);
  pass_.unplaced = kept_request().substr(kept_request().find('$'));
  name_ = protocol::take_reply(pass_.unplaced).value_or("");
}

void LongSplit::time_passed(Micros now) {
  if (!is_sending()) return SplitOperation::time_passed(now);
  wait_until(now + timeout_);
  WorkShare share = services_.share;
  place_keys(share);
  if (!has_sent_ && pass_.groups[kLockPlace].keys.size() > protocol::kLockKeysMax)
    return answer_error(protocol::too_many_lock_keys());
  send_legs(share, now);
}

void LongSplit::place_keys(WorkShare& share) {
  std::string_view& rest = pass_.unplaced;
  for (; !rest.empty() && !share.is_used_up(); ++pass_.next_order) {
    const size_t before = rest.size();
    const std::optional<std::string_view> key = protocol::take_bulk(rest);
    const bool has_value = step_ == 1 || protocol::take_reply(rest).has_value();
    ASSERT(key && has_value, "the session has parsed the request");
    share.spend(WorkShare::kKeyBytes + key->size());
    if (merge_.has_leg(pass_.next_order)) continue;
    Group& group = pass_.groups[placing_.place_of(*key)];
    const auto size = static_cast<uint32_t>(before - rest.size());
    group.keys.push_back({pass_.next_order, static_cast<uint32_t>(kept_request().size() - before), size});
    group.bytes += size;
  }
}

// Returns whether the leg is complete.
bool LongSplit::fill_leg(const Group& group, WorkShare& share) {
  std::string& leg = pass_.leg;
  if (leg.empty()) {
    leg = concat('*', 1 + step_ * group.keys.size(), "\r\n", name_);
    leg.reserve(leg.size() + group.bytes);
    pass_.next_key = 0;
  }
  for (share.copy(pass_.uncopied, leg); !share.is_used_up(); share.copy(pass_.uncopied, leg)) {
    if (pass_.next_key == group.keys.size()) return true;
    const Key& key = group.keys[pass_.next_key++];
    pass_.uncopied = kept_request().substr(key.begin, key.size);
    share.spend(WorkShare::kKeyBytes);
  }
  return false;
}

void LongSplit::send_legs(WorkShare& share, Micros now) {
  for (; is_sending() && !share.is_used_up(); ++pass_.next_place) {
    Group& group = pass_.groups[pass_.next_place];
    if (group.keys.empty()) continue;
    is_whole_ = group.keys.size() == keys_;
    if (!is_whole_ && !fill_leg(group, share)) return;
    const auto bytes = offer(std::exchange(pass_.leg, {}));
    submit_leg(merge_.add_leg(group.keys), static_cast<Place>(pass_.next_place), leg_flags_,
               is_whole_ ? kept_request() : std::string_view(*bytes), now);
    group = {};
    has_sent_ = true;
    share.spend(WorkShare::kLegBytes);
  }
}

void LongSplit::leg_ended(uint32_t leg, Ending ending, std::string_view reply, Micros now) {
  is_whole_ ? answer(reply) : SplitOperation::leg_ended(leg, ending, reply, now);
}

}  // namespace chainring::router
