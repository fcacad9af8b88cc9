#include "tests/sim/users/limited_client.h"

#include <algorithm>
#include <utility>

#include "base/text.h"

namespace chainring::sim {
namespace {

constexpr size_t kMarkedSlots = 3;
constexpr size_t kUnansweredMost = 60;
constexpr Micros kLimitedThinksMost = 100 * kMicrosPerMilli;
constexpr size_t kMessagesInARow = 20;  // enough for a router to get a lease on the channel
constexpr const char* kLimitedChannel = "a:news";

// A script's call fails with an error of its own.
bool is_refusal(const protocol::ReplyValue& reply) {
  if (reply.kind != protocol::ReplyValue::Kind::error) return std::ranges::any_of(reply.items, is_refusal);
  return reply.text.find("NOPERM") != std::string::npos || reply.text.find("ACL failure") != std::string::npos;
}

bool has_failed(const protocol::ReplyValue& reply) {
  return reply.kind == protocol::ReplyValue::Kind::error || std::ranges::any_of(reply.items, has_failed);
}

}  // namespace

const std::vector<std::string>& marked_keys() {
  static const std::vector<std::string> kKeys = [] {
    std::vector<std::string> keys;
    for (size_t slot = 0; slot < kMarkedSlots; ++slot) {
      for (const char* const kind : {"log", "last"}) keys.push_back(concat("a:{", slot, "}:", kind));
    }
    return keys;
  }();
  return kKeys;
}

std::string LimitedClient::key(std::string_view kind) { return concat("a:{", random_.below(kMarkedSlots), "}:", kind); }

std::string LimitedClient::number() const { return concat(history_.calls.size()); }

void LimitedClient::act() {
  act_in(up_to(kLimitedThinksMost));
  if (account_.user.empty()) return;
  if (!is_dialled() || user_ != account_.user) {
    user_ = account_.user;
    dialled_at_ = world_.now();
    is_logged_in_ = false;
    return dial(plan_.port);
  }
  if (!is_logged_in_) return;
  if (plan_.habit == Habit::waits && unanswered() == 0) wait_for_something();
  if (plan_.habit == Habit::administers && unanswered() == 0)
    call({random_.percent(50) ? Command{"CONFIG", "GET", "timeout"} : Command{"ACL", "LIST"}}, {Right::admin});
  if (plan_.habit != Habit::calls || unanswered() >= kUnansweredMost) return;
  if (account_.kind == Account::Kind::stranger) return call_as_stranger();
  do {
    call_anything();
  } while (random_.percent(40));
}

// The stranger's first request leaves at once, so that it can reach a process before the list of users does.
void LimitedClient::opened() {
  transactions_ = 0;
  if (account_.kind == Account::Kind::stranger) {
    is_logged_in_ = true;
    return call_as_stranger();
  }
  send({"AUTH", user_, std::string(kAccountPassword)}, [this](const Reply& reply) {
    if (reply.kind == Reply::Kind::error) return hang_up();
    is_logged_in_ = true;
    if (plan_.habit != Habit::listens) return;
    const Command subscribe = {"SUBSCRIBE", kLimitedChannel};
    subscription_ = note({subscribe}, {Right::channels});
    send(subscribe);
  });
}

void LimitedClient::lost() {
  if (account_.kind == Account::Kind::stranger) act_in(kMicrosPerMilli);  // to be there when the process starts
  if (std::exchange(is_logged_in_, false))
    history_.closings.push_back({user_, plan_.port, plan_.habit == Habit::listens, dialled_at_, world_.now()});
}

void LimitedClient::take_unasked(const Reply& reply) {
  if (reply.kind == Reply::Kind::error) {
    take(subscription_, reply, false);
    return hang_up();
  }
  if (reply.items.at(0).text != "message") return;
  const size_t publish = parse_uint(reply.items.at(2).text).value_or(SIZE_MAX);
  RightsHistory::Call& call = history_.calls.at(publish);
  call.seen = std::min(call.seen, world_.now());
  call.is_kept = true;
  history_.hearings.push_back({user_, publish, world_.now()});
}

void LimitedClient::call_anything() {
  const RightSet on_keys = {Right::keys, Right::commands};
  const std::string mark = number() + ",";
  switch (random_.below(11)) {
    case 0:
      return call({{"STRLEN", key("log")}}, on_keys);
    case 1:
      return call({{"MGET", "b:other", key("last")}}, on_keys, Form::over_several_slots);
    case 2:
    case 3:
      return call({{"APPEND", key("log"), mark}}, on_keys, Form::write_in_one_slot);
    case 4: {
      const std::string first = key("last");
      const std::string second = key("last");
      return call({{"MSET", first, mark, second, mark}}, on_keys,
                  first == second ? Form::write_in_one_slot : Form::over_several_slots);
    }
    case 5:
      return call_transaction();
    case 6:
    case 7:
      return call_script();
    case 8:
      return call({{"RPUSH", key("queue"), number()}}, on_keys);
    case 9:
      return call({{"LOCK", "ACQUIRE", concat("lock:a:", random_.below(4)), number(), "TTL", "20"}}, on_keys);
    default:
      for (size_t left = random_.percent(5) ? kMessagesInARow : 1; left > 0; --left)
        call({{"PUBLISH", kLimitedChannel, number()}}, {Right::channels, Right::commands});
  }
}

// A router remembers which scripts have used several slots, so each kind has a text of its own.
void LimitedClient::call_script() {
  const RightSet rights = {Right::keys, Right::commands, Right::scripts};
  const std::string mark = number() + ",";
  switch (random_.below(3)) {
    case 0:
      return call({{"EVAL", "return redis.call('APPEND', KEYS[1], ARGV[1])", "1", key("log"), mark}}, rights,
                  Form::write_in_one_slot);
    case 1:
      return call({{"EVAL", "return redis.call('APPEND', ARGV[1], ARGV[2])", "0", key("log"), mark}}, rights,
                  Form::over_several_slots);
    default:
      return call({{"EVAL", "redis.call('INCR', KEYS[1]) return redis.call('APPEND', ARGV[1], ARGV[2])", "1", "b:count",
                    key("log"), mark}},
                  rights, Form::over_several_slots);
  }
}

void LimitedClient::call_transaction() {
  const Command append = {"APPEND", key("log"), number() + ","};
  const RightSet rights = {Right::keys, Right::commands};
  if (random_.percent(30)) return call({{"MULTI"}, append, {"EXEC"}}, rights, Form::write_in_one_slot);
  call({{"MULTI"}, {"INCR", "b:count"}, append, {"EXEC"}}, rights, Form::over_several_slots);
}

void LimitedClient::call_as_stranger() {
  call({random_.percent(50) ? Command{"ACL", "USERS"} : Command{"SUBSTR", key("log"), "0", "0"}}, {Right::commands});
}

void LimitedClient::wait_for_something() {
  const RightSet rights = {Right::keys, Right::commands};
  switch (random_.below(3)) {
    case 0:
      return call({{"BLPOP", key("queue"), "2"}}, rights);
    case 1:
      return call({{"BLPOP", key("queue"), key("queue"), "2"}}, rights);
    default:
      return call({{"LOCK", "ACQUIRE", "lock:a:line", number(), "TTL", "150", "WAIT", "2000"}}, rights);
  }
}

size_t LimitedClient::note(const std::vector<Command>& commands, RightSet needs) {
  std::string what;
  for (const Command& command : commands) {
    for (const std::string& word : command) append_text(what, word, " ");
  }
  append_text(what, "to port ", plan_.port);
  history_.calls.push_back({.user = user_, .what = std::move(what), .needs = needs, .called = world_.now()});
  return history_.calls.size() - 1;
}

// A write that stands between two transactions goes to their leader, and runs as a transaction [transaction-order].
void LimitedClient::call(const std::vector<Command>& commands, RightSet needs, Form form) {
  const size_t index = note(commands, needs);
  history_.calls[index].writes_at_once = form == Form::write_in_one_slot && transactions_ == 0;
  if (form == Form::over_several_slots) ++transactions_;
  for (const Command& command : commands) {
    const bool is_last = &command == &commands.back();
    send(command, [this, index, is_last, form](const Reply& reply) {
      if (is_last && form == Form::over_several_slots) --transactions_;
      take(index, reply, is_last);
    });
  }
}

// A router may end a wait with null by itself, so null does not show that the command has run.
void LimitedClient::take(size_t index, const Reply& reply, bool is_last) {
  RightsHistory::Call& call = history_.calls[index];
  if (is_refusal(reply)) {
    call.refused = std::min(call.refused, world_.now());
    call.failed_in_script = reply.text.starts_with("ERR ACL failure in script");
  }
  if (!is_last || has_failed(reply) || reply.kind == Reply::Kind::null) return;
  call.done = world_.now();
  if (call.what.starts_with("LOCK")) call.token = reply.items.at(0).integer;
  if (call.what.starts_with("BLPOP"))
    call.caused = history_.calls.at(parse_uint(reply.items.at(1).text).value_or(SIZE_MAX)).called;
}

}  // namespace chainring::sim
