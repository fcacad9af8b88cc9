#include "tests/sim/clients/spanning_client.h"

#include <algorithm>

#include "base/text.h"

namespace chainring::sim {
namespace {

using Kind = protocol::ReplyValue::Kind;

const std::vector<std::string> kAccounts = {"account0", "account1", "account2", "account3", "account4", "account5"};
const std::vector<std::string> kLists = {"list0", "list1", "list2", "list3", "lock:list"};
const std::vector<std::string> kTwins = {"twin0", "twin1"};
const std::vector<std::string> kBatons = {"baton0", "baton1", "baton2"};

constexpr Micros kTwinTtl = 40 * kMicrosPerMilli;
constexpr std::string_view kMove =
    "redis.call('decrby', KEYS[1], ARGV[1]) redis.call('incrby', KEYS[2], ARGV[1]) return redis.call('get', KEYS[1])";
constexpr std::string_view kMoveUnnamed =
    "redis.call('decrby', ARGV[2], ARGV[1]) redis.call('incrby', ARGV[3], ARGV[1]) return redis.call('get', ARGV[2])";
// The ghost is there between its steps alone.
constexpr std::string_view kMoveWithGhost =
    "redis.call('set', 'ghost', 1) redis.call('decrby', ARGV[2], ARGV[1]) redis.call('incrby', ARGV[3], ARGV[1]) "
    "return redis.call('del', 'ghost')";
// Finds its keys one by one, forward or backward: so two of them lock each other's.
constexpr std::string_view kUseLists =
    "local replies, n = {}, (#ARGV - 1) / 2 "
    "for turn = 1, n do "
    "  local i = ARGV[1] == 'forward' and turn or n + 1 - turn "
    "  local key, value = ARGV[2 * i], ARGV[2 * i + 1] "
    "  replies[i] = value == '' and redis.call('lrange', key, 0, -1) or redis.call('rpush', key, value) "
    "end "
    "return replies";
// Its SORT is suspended in the slot of an account, which others read and lock. The result travels.
constexpr std::string_view kSortMany =
    "local numbers = {} for i = 1, 1500 do numbers[i] = i * 7 % 1501 end "
    "redis.call('rpush', KEYS[1], unpack(numbers)) redis.call('sort', KEYS[1], 'LIMIT', 0, 3, 'STORE', KEYS[2]) "
    "redis.call('del', KEYS[1]) return table.concat(redis.call('lrange', KEYS[2], 0, -1))";

std::vector<std::vector<std::string>> reads_of(std::string_view command, const std::vector<std::string>& keys) {
  std::vector<std::vector<std::string>> reads;
  for (const std::string& key : keys) reads.push_back({std::string(command), key});
  return reads;
}

}  // namespace

std::vector<std::string> spanning_keys() {
  std::vector<std::string> keys = kAccounts;
  keys.insert(keys.end(), kLists.begin(), kLists.end());
  keys.insert(keys.end(), kTwins.begin(), kTwins.end());
  keys.insert(keys.end(), kBatons.begin(), kBatons.end());
  keys.insert(keys.end(), {"ghost", "sorted"});
  return keys;
}

const std::string& SpanningClient::any_but(const std::string& but, const std::vector<std::string>& keys) {
  const std::string* key = nullptr;
  do key = &any(keys);
  while (*key == but);
  return *key;
}

void SpanningClient::ask(const std::vector<Command>& commands, Call what) {
  what_ = what;
  if (commands.size() == 1) return send(commands.front());
  set_up({"MULTI"});
  for (const Command& command : commands) set_up(command);
  send({"EXEC"});
}

void SpanningClient::last_call(size_t left) {
  left == 0 ? use_lists(true) : ask(reads_of("GET", kAccounts), Call::sum);
}

void SpanningClient::call() {
  const uint64_t choice = random_.below(100);
  if (choice < 3 && plan_.slow_commands) {
    return ask({{"EVAL", std::string(kSortMany), "2", "{account0}numbers", "sorted"}}, Call::sort);
  }
  if (choice < 4) return ask({{"KEYS", "ghost*"}, {"EXISTS", "account0"}}, Call::look_for_ghost);
  if (choice < 6) return ask({{"EXISTS", "ghost"}}, Call::look_for_ghost);
  if (choice < 32) return transfer();
  if (choice < 39 && !notebook_.splits_commands) {
    Command sum = {"MGET"};
    sum.insert(sum.end(), kAccounts.begin(), kAccounts.end());
    return ask({sum}, Call::sum);
  }
  if (choice < 45) return ask(reads_of("GET", kAccounts), Call::sum);
  if (choice < 55) return pipeline_lists();
  if (choice < 75) return use_lists(false);
  if (choice < 87) return use_twins();
  if (choice < 94) return ask(reads_of("EXISTS", kBatons), Call::count_batons);
  // Created once: its outcome may be unknown, and a second one would be another baton.
  if (!std::exchange(notebook_.baton_made, true)) return ask({{"SET", kBatons[0], "baton"}}, Call::pass_baton);
  const std::string& from = any(kBatons);
  ask({{"RENAMENX", from, any_but(from, kBatons)}}, Call::pass_baton);
}

// They expire while they are written to and read. Whoever reads both sees both, or neither.
void SpanningClient::use_twins() {
  const uint64_t choice = random_.below(100);
  if (choice < 50) return ask(reads_of("GET", kTwins), Call::twins);
  const std::string value = concat(plan_.id, ".", notebook_.calls++);
  std::vector<Command> writes;
  for (const std::string& twin : kTwins) {
    const std::string ttl = concat(kTwinTtl / kMicrosPerMilli);
    writes.push_back(choice < 70 ? Command{"SET", twin, value, "PX", ttl} : Command{"APPEND", twin, value});
  }
  ask(writes, Call::transfer);
}

void SpanningClient::transfer() {
  const std::string& from = any(kAccounts);
  const std::string& to = any_but(from, kAccounts);
  const std::string amount = concat(1 + random_.below(9));
  const uint64_t choice = random_.below(100);
  if (choice < 10) return ask({{"EVAL", std::string(kMoveWithGhost), "1", "ghost", amount, from, to}}, Call::transfer);
  if (choice < 50) return ask({{"DECRBY", from, amount}, {"INCRBY", to, amount}}, Call::transfer);
  if (choice < 65) return ask({{"EVAL", std::string(kMove), "2", from, to, amount}}, Call::transfer);
  if (choice < 75) return ask({{"EVAL", std::string(kMoveUnnamed), "0", amount, from, to}}, Call::transfer);
  from_ = from;
  to_ = to;
  set_up({"WATCH", from, to});
  ask({{"MGET", from, to}}, Call::watched_read);
}

// Were a change between the read and EXEC overlooked, money would come or go.
void SpanningClient::transfer_watched(const protocol::ReplyValue& seen) {
  if (seen.kind != Kind::array || seen.items.size() != 2) return ask({{"UNWATCH"}}, Call::transfer);
  const int64_t from = parse_int(seen.items[0].text).value_or(0);
  const int64_t to = parse_int(seen.items[1].text).value_or(0);
  ask({{"SET", from_, concat(from - 1)}, {"SET", to_, concat(to + 1)}}, Call::watched_transfer);
}

void SpanningClient::use_lists(bool reads_all) {
  ListTransaction transaction;
  transaction.client = plan_.id;
  transaction.called = world_time_;
  std::vector<Command> commands;
  // Two lists alone may both be where an old table says, when others are not.
  const bool pair = !reads_all && random_.percent(40);
  const std::string& one = any(kLists);
  const std::string& other = any_but(one, kLists);
  for (const std::string& list : kLists) {
    const bool left_out = pair ? list != one && list != other : random_.percent(50);
    if (!reads_all && left_out) continue;
    const bool reads = reads_all || random_.percent(pair ? 80 : 50);
    const std::string value = concat(plan_.id, ".", notebook_.calls++);
    transaction.steps.push_back({list, reads ? std::string() : value});
    commands.push_back(reads ? Command{"LRANGE", list, "0", "-1"} : Command{"RPUSH", list, value});
  }
  if (commands.empty()) return;
  if (commands.size() > 1 && random_.percent(35)) {
    Command script = {"EVAL", std::string(kUseLists), "1", transaction.steps.back().list,
                      random_.percent(50) ? "forward" : "backward"};
    for (const auto& step : transaction.steps) script.insert(script.end(), {step.list, step.appended});
    commands = {script};
  }
  transaction_ = notebook_.list_transactions.size();
  notebook_.list_transactions.push_back(std::move(transaction));
  ask(commands, Call::lists);
}

// All clients begin with the same list, so their pipelines meet at one leader.
void SpanningClient::pipeline_lists() {
  const size_t count = 2 + random_.below(4);
  const bool is_unsharded = notebook_.sharding == Sharding::never;
  const bool has_multi = !is_unsharded || random_.percent(30);
  const std::vector<std::string> only_lock = {kLists.back()};
  std::vector<std::string> before;
  for (size_t index = 0; index < count; ++index) {
    std::vector<std::string> lists = {index == 0 ? kLists.front() : any(kLists)};
    if (has_multi && (index % 2 == 0 || random_.percent(50))) lists.push_back(any_but(lists.front(), kLists));
    ListTransaction transaction{plan_.id, {}, world_time_};
    // Under a rule, two lists may share a slot. Such a transaction keeps its order only within that slot.
    const bool shares_list = std::ranges::find_first_of(lists, before) != lists.end();
    // Without sharding, all commands on data keep their order [one-slot]. A Raft lock is in no slot.
    const bool is_ordered = is_unsharded ? lists != only_lock && before != only_lock : !notebook_.keys_move;
    if (index > 0 && (shares_list || is_ordered)) transaction.follows = transaction_;
    before = lists;
    std::vector<Command> commands;
    for (const std::string& list : lists) {
      const std::string value = random_.percent(40) ? std::string() : concat(plan_.id, ".", notebook_.calls++);
      transaction.steps.push_back({list, value});
      commands.push_back(value.empty() ? Command{"LRANGE", list, "0", "-1"} : Command{"RPUSH", list, value});
    }
    transaction_ = notebook_.list_transactions.size();
    notebook_.list_transactions.push_back(std::move(transaction));
    if (index + 1 == count) return ask(commands, Call::lists);
    if (commands.size() > 1) commands = {{"MULTI"}, commands[0], commands[1], {"EXEC"}};
    for (const Command& command : commands) set_up(command);
    pipelined_.resize(pipelined_.size() + commands.size());
    pipelined_.back() = transaction_;
  }
}

void SpanningClient::take_skipped(const protocol::ReplyValue& reply) {
  if (pipelined_.empty()) return;
  if (const std::optional<size_t> ended = pipelined_.front()) took_lists(*ended, reply);
  pipelined_.pop_front();
}

void SpanningClient::take_reply(const protocol::ReplyValue& reply) {
  if (what_ == Call::lists) return took_lists(transaction_, reply);
  if (what_ == Call::watched_read) return transfer_watched(reply);
  if (reply.kind == Kind::error) {
    const bool no_baton = what_ == Call::pass_baton && reply.text.starts_with("ERR no such key");
    if (no_baton) {
      ++notebook_.errors;
    } else {
      static_cast<void>(accepts(reply));
    }
    return;
  }
  switch (what_) {
    case Call::sum:
      return took_sum(reply);
    case Call::sort:
      if (reply.text != "123") complain("SORT", reply);
      return;
    case Call::look_for_ghost:
      if (reply.items.empty() ? reply.integer != 0 : !reply.items[0].items.empty()) seen_in_part("a step was seen");
      return;
    case Call::count_batons: {
      int64_t batons = 0;
      for (const protocol::ReplyValue& one : reply.items) batons += one.integer;
      if (reply.items.size() != kBatons.size() || batons > 1) seen_in_part("there is more than one baton");
      return;
    }
    case Call::twins: {
      const bool equal = reply.items.size() == kTwins.size() && reply.items[0].text == reply.items[1].text;
      if (!equal) seen_in_part("twins differ");
      return;
    }
    case Call::lists:
    case Call::transfer:
    case Call::watched_transfer:
    case Call::pass_baton:
    case Call::watched_read:
      return;
  }
}

void SpanningClient::took_sum(const protocol::ReplyValue& reply) {
  int64_t sum = 0;
  for (const protocol::ReplyValue& one : reply.items) sum += parse_int(one.text).value_or(0);
  notebook_.sums.push_back({asked_at_, world_time_, reply.items.size() == kAccounts.size() ? sum : INT64_MIN});
}

void SpanningClient::took_lists(size_t index, const protocol::ReplyValue& reply) {
  ListTransaction& transaction = notebook_.list_transactions[index];
  if (reply.kind == Kind::error) {
    if (accepts(reply) && !is_unknown(reply)) transaction.outcome = Operation::Outcome::refused;
    return;
  }
  const bool single = transaction.steps.size() == 1;
  if (!single && reply.items.size() != transaction.steps.size()) return complain("EXEC over several slots", reply);
  for (size_t i = 0; i < transaction.steps.size(); ++i) {
    const protocol::ReplyValue& one = single ? reply : reply.items[i];
    for (const protocol::ReplyValue& value : one.items) transaction.steps[i].found.push_back(value.text);
  }
  transaction.outcome = Operation::Outcome::returned;
  transaction.returned = world_time_;
}

void SpanningClient::seen_in_part(std::string_view what) {
  notebook_.seen_in_part.push_back(concat("client ", plan_.id, " from ", asked_at_, " to ", world_time_, ": ", what));
}

void SpanningClient::complain(std::string_view about, const protocol::ReplyValue& reply) {
  notebook_.complaints.push_back(concat("client ", plan_.id, " at ", world_time_, ": ", about, ": ", reply.text));
}

}  // namespace chainring::sim
