#include "tests/sim/clients/unsharded_client.h"

#include <algorithm>

#include "base/text.h"

namespace chainring::sim {
namespace {

constexpr int64_t kSiblingKeys = 4;

}  // namespace

RouterClient::Command UnshardedClient::draw() {
  if (!has_selected_) return {"SELECT", "2"};
  // A move does not begin while these commands keep coming [move-waits-for-visits].
  if (!notebook_.keys_move && !notebook_.rules_change && random_.percent(4))
    return random_.percent(50) ? Command{"FLUSHDB"} : Command{"SWAPDB", "2", "3"};
  Command command = {any({"MSET", "MSET", "MGET", "MGET", "MGET", "EXISTS", "DEL"})};
  const std::string value = concat(notebook_.calls++);
  for (int64_t i = 0; i < kSiblingKeys; ++i) {
    command.push_back(concat("{sibling", i, "}"));
    if (command.front() == "MSET") command.push_back(value);
  }
  return command;
}

void UnshardedClient::call() {
  if (notebook_.sharding != Sharding::never) return stop_calling();
  const Command command = draw();
  verb_ = command.front();
  send(command);
}

void UnshardedClient::take_reply(const protocol::ReplyValue& reply) {
  if (reply.kind == protocol::ReplyValue::Kind::error) return static_cast<void>(accepts(reply));
  has_selected_ = true;
  const auto differs = [&](const protocol::ReplyValue& item) { return item.text != reply.items.front().text; };
  const bool counts_a_part = reply.kind == protocol::ReplyValue::Kind::integer && reply.integer % kSiblingKeys != 0;
  if (notebook_.sharding == Sharding::never && (counts_a_part || std::ranges::any_of(reply.items, differs))) {
    notebook_.complaints.push_back(concat("[one-slot] client ", plan_.id, " from ", asked_at_, " to ", world_time_,
                                          ": ", verb_, " has seen a part of another command"));
  }
}

}  // namespace chainring::sim
