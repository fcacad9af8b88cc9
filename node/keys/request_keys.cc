#include "node/keys/request_keys.h"

#include <algorithm>

#include "node/keys/long_names.h"

namespace chainring::node {
namespace {

bool runs_in_transaction(const protocol::CommandSpec& command) {
  using protocol::Routing;
  const bool of_keys = command.routing == Routing::slot || command.routing == Routing::split_sum ||
                       command.routing == Routing::split_values || command.routing == Routing::split_ok;
  return (of_keys || protocol::publishes(command)) && engine::Database::runs(command.id);
}

}  // namespace

void RequestKeys::reset(Slot slot) {
  at_ = At::here;
  whole_slot_ = false;
  slot_ = slot;
  forbidden_ = nullptr;
  hashes_.clear();
  names_.clear();
  commands_.clear();
}

void RequestKeys::add(const protocol::CommandSpec& command, std::span<const std::string_view> args, uint8_t db) {
  protocol::key_positions(command, args, positions_);
  commands_.push_back({&command, db, names_.size(), positions_.size()});
  for (const size_t position : positions_) names_.push_back(args[position]);
}

RequestKeys::At RequestKeys::locate(const Named& named) {
  if (protocol::publishes(*named.command)) return At::here;  // a channel is no key
  Slot first = slot_;
  const std::span<const std::string_view> keys = names_of(named);
  for (size_t i = 0; i < keys.size(); ++i) {
    const KeyLocation found = locate_key(rules_, keys[i], slot_);
    if (found.at == KeyAt::held_back || found.at == KeyAt::refused) return At::held_back;
    if (found.at == KeyAt::lock) return At::elsewhere;  // its sender has an older table [lock-patterns]
    if (i == 0) first = found.slot;
    if (found.slot != first) return At::apart;
    hashes_.push_back(database_->hash_of(keys[i]));
  }
  return first == slot_ ? At::here : At::elsewhere;
}

void RequestKeys::resolve_by_arguments(const Execution& execution) {
  const protocol::CommandSpec& command = *execution.command;
  reset(execution.slot);
  if (!protocol::publishes(command)) {
    add(command, execution.args, execution.db);
    at_ = locate(commands_.front());
  }
  whole_slot_ = touches_unknown_keys(command) || (hashes_.empty() && !protocol::runs_script(command));
  if (whole_slot_) hashes_.clear();
}

void RequestKeys::resolve(const protocol::Transaction& transaction, Slot slot) {
  reset(slot);
  for (const protocol::QueuedCommand& queued : transaction.commands) add(*queued.spec, queued.args, queued.db);
  bool any_key = false;
  for (const Named& named : commands_) {
    if (!runs_in_transaction(*named.command) || named.db >= engine::kDatabaseCount) {
      forbidden_ = named.command;
      break;
    }
    at_ = locate(named);
    if (at_ == At::elsewhere && &named != &commands_.front()) at_ = At::apart;
    if (at_ != At::here) return;
    any_key = any_key || touches_unknown_keys(*named.command);
  }
  whole_slot_ = hashes_.empty() || (any_key && forbidden_ == nullptr);
  if (whole_slot_) hashes_.clear();
}

// Only a head knows whether a key with two slots is served, and in which of them [heads-read-moving-keys].
bool RequestKeys::needs_head_in_change(const Execution& execution) const {
  return std::ranges::any_of(
      names_, [&](std::string_view key) { return arrivals_.may_be_elsewhere(execution.slot, key, execution.db); });
}

// It goes on after a command that has to wait, so that one fetch serves the whole transaction.
bool RequestKeys::want_missing() {
  if (!rules_.placement.is_moving()) return false;
  arrivals_.remember_at_least(names_.size());
  awaited_.reset();
  for (const Named& named : commands_) {
    if (!protocol::takes_keys(*named.command)) continue;
    const std::optional<uint64_t> last = arrivals_.want_keys(slot_, names_of(named));
    if (last && (!awaited_ || arrivals_.is_pending(*last))) awaited_ = last;
  }
  return awaited_.has_value();
}

bool RequestKeys::is_overdue() const {
  return std::ranges::any_of(names_, [this](std::string_view key) { return rules_.refuses(key); });
}

RequestKeys::At RequestKeys::admit_in_change() {
  if (at_ == At::here) {
    if (!want_missing()) return At::here;
    return is_overdue() ? At::refused : At::arriving;
  }
  if (is_overdue()) return At::refused;
  return want_missing() ? At::arriving : at_;
}

// A key that is held back counts even behind a command that is misplaced or not allowed, where resolve() has stopped.
RequestKeys::At RequestKeys::admit_transaction() {
  const auto is_held_back = [this](std::string_view key) { return rules_.holds_back(key); };
  if (want_missing()) {
    at_ = At::arriving;
  } else if (rules_.placement.holds_keys_back() && std::ranges::any_of(names_, is_held_back)) {
    at_ = is_overdue() ? At::refused : At::held_back;
  }
  return at_;
}

bool RequestKeys::has_refused_name() const {
  for (const Named& named : commands_) {
    if (!protocol::may_write(*named.command) || protocol::publishes(*named.command)) continue;
    for (const std::string_view key : names_of(named)) {
      if (is_refused_name(*database_, rules_.placement, slot_, named.db, key)) return true;
    }
  }
  return false;
}

}  // namespace chainring::node
