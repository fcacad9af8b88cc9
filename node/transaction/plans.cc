#include "node/transaction/plans.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/text.h"
#include "engine/step.h"
#include "protocol/command/blocking.h"
#include "protocol/split_replies.h"

namespace chainring::node {
namespace {

using protocol::CommandId;
using Kind = protocol::Step::Kind;
using Args = std::vector<std::string_view>;

DeferredReply reply_of(Attempt& attempt, Attempt::Ticket ticket) {
  return [&attempt, ticket] { return attempt.take(ticket).reply; };
}

// ---- each: DEL, MGET, MSET, MSETEX

std::string merge_replies(protocol::Routing routing, const std::vector<std::string>& replies,
                          const std::vector<std::vector<uint32_t>>& keys) {
  int64_t sum = 0;
  for (std::string_view reply : replies) {
    if (reply.starts_with('-')) return std::string(reply);
    sum += protocol::take_number(':', reply).value_or(0);
  }
  if (routing == protocol::Routing::split_sum) return concat(':', sum, "\r\n");
  if (routing == protocol::Routing::split_ok) return replies.front();
  return protocol::merge_values(replies, keys).value_or("-ERR a peer sent a malformed reply\r\n");
}

// The indices of the command's keys in each slot.
std::map<Slot, std::vector<uint32_t>> keys_by_slot(const PlannedCommand& command) {
  std::map<Slot, std::vector<uint32_t>> by_slot;
  for (uint32_t key = 0; key < command.keys.size(); ++key) {
    command.attempt.fiber().pace(1);
    by_slot[command.keys[key].slot].push_back(key);
  }
  return by_slot;
}

// Every slot runs `each` with its own keys of the command.
DeferredReply split_by_slot(const PlannedCommand& command, const protocol::CommandSpec& each) {
  std::vector<Attempt::Ticket> tickets;
  std::vector<std::vector<uint32_t>> keys;
  for (auto& [slot, indices] : keys_by_slot(command)) {
    Args args = {each.name};
    for (const uint32_t key : indices) {
      const auto own = command.args.subspan(command.keys[key].position, static_cast<size_t>(each.step));
      args.insert(args.end(), own.begin(), own.end());
    }
    tickets.push_back(command.attempt.send(command.step(Kind::run, slot, std::move(args))));
    keys.push_back(std::move(indices));
  }
  return [&attempt = command.attempt, &each, tickets = std::move(tickets), keys = std::move(keys)] {
    std::vector<std::string> replies;
    for (const Attempt::Ticket ticket : tickets) replies.push_back(attempt.take(ticket).reply);
    return merge_replies(each.routing, replies, keys);
  };
}

DeferredReply set_if_all_absent(const PlannedCommand& command) {
  if (split_by_slot(command, protocol::command(CommandId::exists))() != ":0\r\n")
    return known_reply(command.attempt, ":0\r\n");
  return [set = split_by_slot(command, protocol::command(CommandId::mset))] {
    const std::string reply = set();
    return reply.starts_with('-') ? reply : ":1\r\n";
  };
}

// The options of MSETEX without repetitions, because every slot gets a copy of them.
struct MsetexOptions {
  std::string_view condition;                  // NX, XX or empty
  std::span<const std::string_view> lifetime;  // such as KEEPTTL, or EX and its number

  // REQUIRES: the engine has accepted them.
  explicit MsetexOptions(std::span<const std::string_view> options) {
    while (!options.empty()) {
      const bool is_condition = equals_ignoring_case(options[0], "nx") || equals_ignoring_case(options[0], "xx");
      const size_t words = is_condition || equals_ignoring_case(options[0], "keepttl") || options.size() == 1 ? 1 : 2;
      if (is_condition) condition = options[0];
      if (!is_condition) lifetime = options.first(words);
      options = options.subspan(words);
    }
  }
};

// The engine's error for the options of MSETEX, or the empty text. It asks a slot of data, because the time of locks is
// smaller and lets more TTLs fit.
std::string msetex_error(const PlannedCommand& command, std::span<const std::string_view> options) {
  if (options.empty()) return {};
  const auto key = std::ranges::find_if(command.keys, [](const auto& one) { return one.slot != protocol::kLockPart; });
  Args args = {command.spec.name, "1", key->name, {}};
  args.insert(args.end(), options.begin(), options.end());
  std::string reply = command.attempt.call(command.step(Kind::rehearse, key->slot, std::move(args))).reply;
  return reply.starts_with('-') ? reply : std::string();
}

// The keys get one deadline, because all steps run at the attempt's time [transaction-time].
DeferredReply set_with_options(const PlannedCommand& command) {
  Attempt& attempt = command.attempt;
  const std::span<const std::string_view> words = command.args.subspan(command.keys.back().position + 2);
  if (std::string error = msetex_error(command, words); !error.empty()) return known_reply(attempt, std::move(error));
  const MsetexOptions options(words);
  if (!options.condition.empty()) {
    const size_t wanted = equals_ignoring_case(options.condition, "xx") ? command.keys.size() : 0;
    const std::string existing = split_by_slot(command, protocol::command(CommandId::exists))();
    if (existing != concat(':', wanted, "\r\n")) return known_reply(attempt, ":0\r\n");
  }
  std::vector<Attempt::Ticket> tickets;
  for (const auto& [slot, indices] : keys_by_slot(command)) {
    const std::string count = concat(indices.size());
    Args args = {command.spec.name, count};
    for (const uint32_t key : indices) {
      const auto pair = command.args.subspan(command.keys[key].position, 2);
      args.insert(args.end(), pair.begin(), pair.end());
    }
    if (!options.condition.empty()) args.push_back(options.condition);  // NX protects the keys [protected-keys]
    args.insert(args.end(), options.lifetime.begin(), options.lifetime.end());
    tickets.push_back(attempt.send(command.step(Kind::run, slot, std::move(args))));
  }
  return [&attempt, tickets = std::move(tickets)] {
    std::string merged = ":1\r\n";
    for (const Attempt::Ticket ticket : tickets) {
      std::string reply = attempt.take(ticket).reply;
      if (reply.starts_with('-')) merged = std::move(reply);
    }
    return merged;
  };
}

// The same command for one of its keys alone.
protocol::Step step_on_key(const PlannedCommand& command, Kind kind, const PlannedCommand::Key& key) {
  protocol::BlockingCall call{.first_key = command.keys.front().position, .keys = command.keys.size()};
  if (command.spec.search.kind == protocol::KeySearch::Kind::streams) call.takes = protocol::BlockingCall::Takes::all;
  return command.step(kind, key.slot, args_for_some_keys(call, command.args, key.position - call.first_key, 1, "1"));
}

// XREAD and XREADGROUP: the first error, or one array or map of what the streams have.
std::string read_streams(const PlannedCommand& command, Kind kind) {
  std::vector<Attempt::Ticket> tickets;
  for (const PlannedCommand::Key& key : command.keys)
    tickets.push_back(command.attempt.send(step_on_key(command, kind, key)));
  std::vector<std::string> found;
  std::string null, error;
  for (const Attempt::Ticket ticket : tickets) {
    std::string reply = command.attempt.take(ticket).reply;
    if (error.empty() && reply.starts_with('-')) error = reply;
    (protocol::is_null_reply(reply) ? null : found.emplace_back()) = std::move(reply);
  }
  if (!error.empty()) return error;
  return found.empty() ? null : protocol::join_aggregates(found);
}

DeferredReply run_at_each(const PlannedCommand& command) {
  if (command.spec.id == CommandId::msetnx) return set_if_all_absent(command);
  if (command.spec.id == CommandId::msetex) return set_with_options(command);
  if (command.spec.search.kind != protocol::KeySearch::Kind::streams) return split_by_slot(command, command.spec);
  std::string rehearsed = protocol::may_write(command.spec) ? read_streams(command, Kind::rehearse) : std::string();
  return known_reply(command.attempt,
                     rehearsed.starts_with('-') ? std::move(rehearsed) : read_streams(command, Kind::run));
}

// ---- first: LMPOP, BZPOPMIN

// [ask-at-once]. The first key is tried alone, so that the others stay unclaimed if it has elements. A key that exists
// has elements or the wrong type, so the command ends there.
DeferredReply run_at_first(const PlannedCommand& command) {
  constexpr size_t kLooksAtOnceMax = 1024;
  Attempt& attempt = command.attempt;
  std::span<const PlannedCommand::Key> keys = command.keys;
  if (keys.back().position + 1 == command.args.size())
    return known_reply(attempt, command.syntax_error());  // which end?
  std::string reply = attempt.call(step_on_key(command, Kind::run, keys.front())).reply;
  if (!protocol::is_null_reply(reply)) return known_reply(attempt, std::move(reply));
  for (keys = keys.subspan(1); keys.size() > 1;) {
    std::vector<Attempt::Ticket> tickets;
    for (const PlannedCommand::Key& key : keys.first(std::min(keys.size(), kLooksAtOnceMax)))
      tickets.push_back(attempt.send(command.step(Kind::look, key.slot, {key.name})));
    const PlannedCommand::Key* first = nullptr;
    for (size_t at = 0; at < tickets.size(); ++at) {
      const bool exists = decode_reply<engine::KeyLook>(attempt, attempt.take(tickets[at]).reply).exists;
      if (exists && first == nullptr) first = &keys[at];
    }
    if (first != nullptr) return reply_of(attempt, attempt.send(step_on_key(command, Kind::run, *first)));
    keys = keys.subspan(tickets.size());
  }
  if (!keys.empty()) reply = attempt.call(step_on_key(command, Kind::run, keys.front())).reply;
  return known_reply(attempt, std::move(reply));
}

// ---- pass: LMOVE, SMOVE

// From the source to itself, the command tells its errors and its element.
std::string pass_element(const PlannedCommand& command) {
  Attempt& attempt = command.attempt;
  const PlannedCommand::Key &from = command.keys[0], &to = command.keys[1];
  protocol::Step to_itself = command.step(Kind::rehearse, from.slot);
  to_itself.args[to.position] = from.name;
  const Attempt::Ticket tickets[] = {attempt.send(command.step(Kind::look, from.slot, {from.name})),
                                     attempt.send(command.step(Kind::look, to.slot, {to.name})),
                                     attempt.send(std::move(to_itself))};
  const auto source = decode_reply<engine::KeyLook>(attempt, attempt.take(tickets[0]).reply);
  const auto target = decode_reply<engine::KeyLook>(attempt, attempt.take(tickets[1]).reply);
  std::string reply = attempt.take(tickets[2]).reply;
  if (!source.exists || reply.starts_with('-')) return reply;
  if (target.exists && target.type != source.type) return protocol::error_reply(protocol::errors::kWrongType);

  if (command.spec.id == CommandId::smove) {
    if (reply != ":1\r\n") return reply;
    attempt.post(command.step(Kind::run, from.slot, {"SREM", from.name, command.args[3]}));
    attempt.post(command.step(Kind::run, to.slot, {"SADD", to.name, command.args[3]}));
    return reply;
  }
  std::string_view bulk = reply;
  const std::optional<std::string_view> element = protocol::take_bulk(bulk);
  if (!element) return reply;
  const bool names_ends = command.spec.id == CommandId::lmove || command.spec.id == CommandId::blmove;
  const bool from_left = names_ends && equals_ignoring_case(command.args[3], "left");
  const bool to_left = !names_ends || equals_ignoring_case(command.args[4], "left");
  attempt.post(command.step(Kind::run, to.slot, {to_left ? "LPUSH" : "RPUSH", to.name, *element}));
  attempt.post(command.step(Kind::run, from.slot, {from_left ? "LPOP" : "RPOP", from.name}));
  return reply;
}

DeferredReply run_in_slot(const PlannedCommand& command, Slot slot) {
  protocol::Step step = command.step(Kind::run, slot);
  if (command.in_script && command.needs_memory) step.on_full = protocol::Step::OnFull::fails;
  const bool is_awaited = command.in_script && (!command.is_ignored || slot == protocol::kLockPart);
  if (!is_awaited) return reply_of(command.attempt, command.attempt.send(std::move(step)));
  return known_reply(command.attempt, command.attempt.call(std::move(step)).reply);
}

}  // namespace

DeferredReply known_reply(Attempt& attempt, std::string reply) {
  return reply_of(attempt, attempt.keep(std::move(reply)));
}

// All keys are absent guests of home's slot.
std::string PlannedCommand::syntax_error() const {
  const Slot home = attempt.id().home;
  for (const Key& key : keys) {
    if (key.slot != home) attempt.post({Kind::write, home, engine::kGuestDatabase, {key.name, {}}});
  }
  const Attempt::Ticket ticket = attempt.send(step(Kind::rehearse, home));
  attempt.post({Kind::dismiss, home});
  return attempt.take(ticket).reply;
}

DeferredReply start_command(PlannedCommand command) {
  const protocol::CommandSpec& spec = command.spec;
  if (protocol::covers_keyspace(spec) || spec.id == CommandId::info)
    return known_reply(command.attempt, run_on_keyspace(command));
  if (spec.id == CommandId::lock_guard) {
    return reply_of(command.attempt, command.attempt.send(command.step(Kind::guard, protocol::kLockPart)));
  }
  std::vector<size_t> positions;
  const bool well_formed = !protocol::takes_keys(spec) || protocol::key_positions(spec, command.args, positions);
  bool together = true;
  for (const size_t position : positions) {
    command.keys.push_back({command.args[position], position, command.attempt.locate(command.args[position])});
    together = together && command.keys.back().slot == command.keys.front().slot;
  }
  fetch_keys(command);
  if (protocol::uses_key_patterns(spec, command.args)) return known_reply(command.attempt, run_with_guests(command));
  // Messages leave with home's record [channel-order].
  if (together) return run_in_slot(command, command.keys.empty() ? command.attempt.id().home : command.keys[0].slot);
  const bool lacks_value = spec.step > 1 && (command.args.size() - 1) % static_cast<size_t>(spec.step) != 0;
  if (!well_formed || lacks_value) return known_reply(command.attempt, command.syntax_error());
  if (spec.has(protocol::kApartEach)) return run_at_each(command);
  if (spec.has(protocol::kApartFirst)) return run_at_first(command);
  if (spec.has(protocol::kApartPass)) return known_reply(command.attempt, pass_element(command));
  return known_reply(command.attempt, spec.has(protocol::kApartMove) ? move_value(command) : run_with_guests(command));
}

}  // namespace chainring::node
