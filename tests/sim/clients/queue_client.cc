#include "tests/sim/clients/queue_client.h"

#include <utility>

#include "base/text.h"

namespace chainring::sim {
namespace {

using Kind = protocol::ReplyValue::Kind;

const std::vector<std::string> kQueueLists = {"queue:a", "queue:b"};
const std::string kByScore = "queue:scored";
// Leaves the lists as they were. Meanwhile each lacks an element, and has one that nobody has added.
constexpr std::string_view kStir =
    "local taken = {} "
    "for i, list in ipairs(ARGV) do taken[i] = redis.call('lpop', list) redis.call('lpush', list, 'ghost') end "
    "for i, list in ipairs(ARGV) do redis.call('lpop', list) if taken[i] then redis.call('lpush', list, taken[i]) end "
    "end";

}  // namespace

std::vector<std::string> queue_keys() { return {kQueueLists[0], kQueueLists[1], kByScore, std::string(kMovedTo)}; }

void QueueClient::call() {
  if (random_.percent(85)) return random_.percent(38) ? add() : take();
  const size_t first = random_.below(2);  // of two that begin at different ends, one is undone
  what_ = Call::stir;
  send({"EVAL", std::string(kStir), "1", kQueueLists[first], kQueueLists[first], kQueueLists[1 - first]});
}

void QueueClient::add() {
  const bool scored = random_.percent(30);
  const std::string& queue = scored ? kByScore : any(kQueueLists);
  Command command = {scored ? "ZADD" : "RPUSH", queue};
  added_ = notebook_.queues.added.size();
  for (uint64_t left = random_.percent(30) ? 2 + random_.below(3) : 1; left > 0; --left) {
    const uint64_t number = notebook_.calls++;
    const std::string element = concat(plan_.id, ".", number);
    notebook_.queues.added.push_back({queue, element, world_time_, kNever});
    if (scored) command.push_back(concat(number));
    command.push_back(element);
  }
  added_end_ = notebook_.queues.added.size();
  what_ = Call::add;
  send(command);
}

void QueueClient::take() {
  const std::string seconds = concat("0.", 10 + random_.below(90));
  const uint64_t choice = random_.below(100);
  what_ = Call::take;
  if (choice < 60) {
    send({"BLPOP", kQueueLists[0], kQueueLists[1], seconds});
  } else if (choice < 75) {
    send({"BLMOVE", any(kQueueLists), std::string(kMovedTo), "LEFT", "RIGHT", seconds});
  } else {
    send({"BZPOPMIN", kByScore, seconds});
  }
  if (random_.percent(3)) hang_up();
}

void QueueClient::note_unknown() {
  ++notebook_.queues.unknown;
  notebook_.queues.last_unknown_at = world_time_;
}

void QueueClient::lost() {
  if (std::exchange(what_, std::nullopt) == Call::take) note_unknown();
}

void QueueClient::last_call(size_t left) {
  read_ = queue_keys()[left];
  what_ = Call::read;
  send(read_ == kByScore ? Command{"ZRANGE", read_, "0", "-1"} : Command{"LRANGE", read_, "0", "-1"});
}

void QueueClient::take_reply(const protocol::ReplyValue& reply) {
  const Call what = *std::exchange(what_, std::nullopt);
  if (reply.kind == Kind::error) {
    if (!accepts(reply)) return;
    if (what == Call::take && is_unknown(reply)) note_unknown();
    return;
  }
  switch (what) {
    case Call::add:
      for (size_t i = added_; i < added_end_; ++i) notebook_.queues.added[i].returned = world_time_;
      return;
    case Call::take:
      if (reply.kind == Kind::bulk) notebook_.queues.taken.push_back({reply.text, asked_at_, world_time_});
      if (reply.kind == Kind::array && reply.items.size() > 1) {
        notebook_.queues.taken.push_back({reply.items[1].text, asked_at_, world_time_});
      }
      return;
    case Call::stir:
      notebook_.queues.scripts.push_back({asked_at_, world_time_});
      return;
    case Call::read:
      for (const protocol::ReplyValue& element : reply.items) notebook_.queues.left[read_].push_back(element.text);
      return;
  }
}

}  // namespace chainring::sim
