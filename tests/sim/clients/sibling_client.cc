#include "tests/sim/clients/sibling_client.h"

#include <algorithm>

#include "base/text.h"

namespace chainring::sim {
namespace {

constexpr int64_t kSiblingKeys = 4;

}  // namespace

RouterClient::Command SiblingClient::draw() {
  if (!has_selected_) return {"SELECT", "2"};
  // With spread keys, these commands take long to simulate.
  if (random_.below(1000) < (notebook_.sharding == Sharding::never && !notebook_.rules_change ? 40 : 2))
    return random_.percent(50) ? Command{"FLUSHDB"} : Command{"SWAPDB", "2", "3"};
  Command command = {any({"MSET", "MSET", "MGET", "MGET", "MGET", "EXISTS", "DEL"})};
  const std::string value = concat(notebook_.calls++);
  for (int64_t i = 0; i < kSiblingKeys; ++i) {
    command.push_back(concat("{sibling", i, "}"));
    if (command.front() == "MSET") command.push_back(value);
  }
  return command;
}

void SiblingClient::call() {
  if (notebook_.sharding != Sharding::never && !notebook_.has_spread_siblings) return stop_calling();
  const Command command = draw();
  verb_ = command.front();
  send(command);
}

void SiblingClient::take_reply(const protocol::ReplyValue& reply) {
  if (reply.kind == protocol::ReplyValue::Kind::error) return static_cast<void>(accepts(reply));
  has_selected_ = true;
  const auto differs = [&](const protocol::ReplyValue& item) { return item.text != reply.items.front().text; };
  const bool counts_a_part = reply.kind == protocol::ReplyValue::Kind::integer && reply.integer % kSiblingKeys != 0;
  const bool are_together =
      notebook_.sharding == Sharding::never || (notebook_.has_spread_siblings && notebook_.lost_slots.empty());
  if (are_together && (counts_a_part || std::ranges::any_of(reply.items, differs))) {
    notebook_.complaints.push_back(concat("[all-or-nothing] client ", plan_.id, " from ", asked_at_, " to ",
                                          world_time_, ": ", verb_, " has seen a part of another command"));
  }
}

}  // namespace chainring::sim
