#include "protocol/users/rights.h"

#include <algorithm>

#include "base/text.h"
#include "protocol/command/key_specs.h"

namespace chainring::protocol {
namespace {

using Request = std::span<const std::string_view>;

// A thread keeps the memory for this many positions of keys between two judgements.
constexpr size_t kKeptPositionsMax = 4096;

// What one selector does not allow. The object is a view into the request.
struct Objection {
  Denial::Reason reason = Denial::Reason::command;
  size_t position = 0;  // of the object in the request, or 0
  std::string_view object = {};
};
using Verdict = std::optional<Objection>;  // nullopt: the selector allows the request

Objection key_at(Request args, size_t position) { return {Denial::Reason::key, position, args[position]}; }

Verdict need_all_keys(const Selector& selector, KeyAccess access) {
  if (selector.allows_all_keys(access)) return std::nullopt;
  return Objection{Denial::Reason::key, 0, "*"};
}

std::vector<std::vector<KeySpec>> make_specs_by_id() {
  std::vector<std::vector<KeySpec>> specs(kCommandCount);
  for (const CommandSpec& row : command_table()) specs[static_cast<size_t>(row.id)] = key_specs(row);
  return specs;
}

// What the request does to the `index`-th key that key_positions() finds.
KeyAccess access_to_key(const CommandSpec& command, Request args, size_t index) {
  static const std::vector<std::vector<KeySpec>> specs = make_specs_by_id();
  const std::string_view use = use_of_key(command, args, specs[static_cast<size_t>(command.id)], index);
  const auto has = [use](std::string_view flag) { return use.find(flag) != std::string_view::npos; };
  return (has("access") ? KeyAccess::read : KeyAccess::none) |
         (has("update") || has("insert") || has("delete") ? KeyAccess::write : KeyAccess::none);
}

Verdict judge_named_keys(const Selector& selector, const CommandSpec& command, Request args) {
  static thread_local std::vector<size_t> positions;
  if (positions.capacity() > kKeptPositionsMax) positions = std::vector<size_t>();
  const bool are_all_found = key_positions(command, args, positions);
  for (size_t i = 0; i < positions.size(); ++i) {
    const KeyAccess access = selector.tells_access_apart() ? access_to_key(command, args, i) : KeyAccess::both;
    if (!selector.allows_key(args[positions[i]], access)) return key_at(args, positions[i]);
  }
  if (are_all_found) return std::nullopt;
  return need_all_keys(selector, access_to_key(command, args, positions.size()));
}

Verdict judge_pattern_at(const Selector& selector, Request args, size_t position) {
  return selector.reads_pattern(args[position]) ? Verdict() : key_at(args, position);
}

// SCAN and LOCK LIST. Each of their options has one value.
Verdict judge_match_option(const Selector& selector, Request args) {
  bool has_pattern = false;
  for (size_t i = 2; i + 1 < args.size(); i += 2) {
    if (!equals_ignoring_case(args[i], "MATCH")) continue;
    if (const Verdict verdict = judge_pattern_at(selector, args, i + 1)) return verdict;
    has_pattern = true;
  }
  return has_pattern ? Verdict() : need_all_keys(selector, KeyAccess::read);
}

// With BCAST, a client learns the names of all changed keys that have one of its prefixes.
Verdict judge_tracking(const Selector& selector, Request args) {
  if (!equals_ignoring_case(args[2], "ON")) return std::nullopt;
  bool broadcasts = false;
  bool has_prefix = false;
  for (size_t i = 3; i < args.size(); ++i) {
    if (equals_ignoring_case(args[i], "BCAST")) {
      broadcasts = true;
    } else if (equals_ignoring_case(args[i], "PREFIX") && i + 1 < args.size()) {
      if (!selector.reads_prefix(args[++i])) return key_at(args, i);
      has_prefix = true;
    }
  }
  return broadcasts && !has_prefix ? need_all_keys(selector, KeyAccess::read) : Verdict();
}

// The keys that key_positions() does not find [unnamed-keys].
Verdict judge_other_keys(const Selector& selector, const CommandSpec& command, Request args) {
  switch (command.id) {
    case CommandId::flushall:
    case CommandId::flushdb:
    case CommandId::swapdb:
    case CommandId::lock_flush:
      return need_all_keys(selector, KeyAccess::write);
    case CommandId::randomkey:
    case CommandId::cluster_getkeysinslot:
    case CommandId::sync:
    case CommandId::psync:
    case CommandId::save:
    case CommandId::bgsave:
    case CommandId::ring_export:
    case CommandId::ring_top:  // [names-need-rights]
    case CommandId::hotkeys_get:
      return need_all_keys(selector, KeyAccess::read);
    case CommandId::sort:
    case CommandId::sort_ro:
      return uses_key_patterns(command, args) ? need_all_keys(selector, KeyAccess::read) : Verdict();
    case CommandId::debug:
      return equals_ignoring_case(args[1], "OBJECT") ? need_all_keys(selector, KeyAccess::read) : Verdict();
    case CommandId::keys:
      return judge_pattern_at(selector, args, 1);
    case CommandId::scan:
    case CommandId::lock_list:
      return judge_match_option(selector, args);
    case CommandId::client_tracking:
      return judge_tracking(selector, args);
    default:
      return std::nullopt;
  }
}

// [channel-rights] Everybody may unsubscribe.
Verdict judge_channels(const Selector& selector, const CommandSpec& command, Request args) {
  const bool has_patterns = command.id == CommandId::psubscribe;
  const bool subscribes = has_patterns || command.id == CommandId::subscribe || command.id == CommandId::ssubscribe;
  const size_t end = subscribes ? args.size() : publishes(command) ? 2 : 0;
  for (size_t i = 1; i < end; ++i) {
    if (has_patterns ? selector.allows_channel_pattern(args[i]) : selector.allows_channel(args[i])) continue;
    return Objection{Denial::Reason::channel, i, args[i]};
  }
  return std::nullopt;
}

// ACL REPLACE does the work of ACL SETUSER and ACL DELUSER. Rules that were written for Redis forbid only those two.
bool lacks_implied_commands(const CommandRules& commands, CommandId id) {
  return id == CommandId::acl_replace &&
         !(commands.allows(command(CommandId::acl_setuser)) && commands.allows(command(CommandId::acl_deluser)));
}

Verdict judge_arguments(const Selector& selector, const CommandSpec& command, Request args) {
  if (command.has(kPubSub)) return judge_channels(selector, command, args);
  if (selector.allows_all_keys(KeyAccess::both)) return std::nullopt;
  if (takes_keys(command)) {
    if (const Verdict verdict = judge_named_keys(selector, command, args)) return verdict;
  }
  return judge_other_keys(selector, command, args);
}

}  // namespace

std::string Denial::text(std::string_view user, bool is_verbose) const {
  if (reason == Reason::command) return concat("User ", user, " has no permissions to run the '", object, "' command");
  const std::string_view kind = reason == Reason::key ? "key" : "channel";
  if (!is_verbose) return concat("No permissions to access a ", kind);
  return concat("User ", user, " has no permissions to access the '", object, "' ", kind);
}

std::string Denial::error(std::string_view user) const { return concat("NOPERM ", text(user)); }

Rights::Rights(std::vector<Selector> selectors) : selectors_(std::move(selectors)) {
  is_unlimited_ = std::ranges::any_of(selectors_, [](const Selector& selector) {
    return selector.commands().allows_all() && selector.allows_all_keys(KeyAccess::both) &&
           selector.allows_all_channels();
  });
}

std::optional<Denial> Rights::judge(const CommandSpec& command, Request args) const {
  return judge_part(command, command, args);
}

std::optional<Denial> Rights::judge_part(const CommandSpec& sent, const CommandSpec& part, Request args) const {
  if (sent.has(kNoAuth)) return std::nullopt;
  // As in Redis, the denial is that of the selector which has come furthest.
  Objection furthest{.object = sent.name};
  for (const Selector& selector : selectors_) {
    const CommandRules& commands = selector.commands();
    const bool has_first_argument = sent.id == part.id && args.size() > 1;
    if (!commands.allows(sent) && !(has_first_argument && commands.allows_first(sent.id, args[1]))) continue;
    if (lacks_implied_commands(commands, sent.id)) continue;
    const Verdict verdict = judge_arguments(selector, part, args);
    if (!verdict) return std::nullopt;
    if (verdict->reason > furthest.reason || verdict->position > furthest.position) furthest = *verdict;
  }
  return Denial{furthest.reason, std::string(furthest.object)};
}

bool Rights::allows(const CommandSpec& command) const {
  return command.has(kNoAuth) || std::ranges::any_of(selectors_, [&](const Selector& selector) {
           if (lacks_implied_commands(selector.commands(), command.id)) return false;
           return selector.commands().allows(command) || selector.commands().allows_first(command.id, std::nullopt);
         });
}

bool Rights::covers(const Rights& older) const {
  return std::ranges::all_of(older.selectors_, [this](const Selector& old) {
    return std::ranges::any_of(selectors_, [&](const Selector& selector) { return selector.covers(old); });
  });
}

}  // namespace chainring::protocol
