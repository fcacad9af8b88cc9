#include "coordinator/state/user_book.h"

#include <algorithm>
#include <set>

#include "base/text.h"
#include "coordinator/state/ring_state.h"
#include "protocol/users/selector.h"

namespace chainring::coordinator {
namespace {

using protocol::kDefaultUser;
using protocol::name_in_line;
using protocol::User;

Status refused_change(std::string_view why) { return {ErrorCode::invalid_argument, concat("ERR ", why)}; }

// The position of the user's line, or where it would be.
auto line_at(auto& lines, std::string_view name) { return std::ranges::lower_bound(lines, name, {}, name_in_line); }

bool is_switched_off(std::string_view line) {
  return line.substr(line.find(' ') + 1 + name_in_line(line).size()).starts_with(" off");
}

// Each pattern and each selector is compiled into an object of its own.
uint64_t memory_of(std::string_view line) {
  constexpr uint64_t kRoles = 3, kTextCopies = 4, kBytesPerRule = 32, kBytesPerPattern = 256;
  const auto count = [&](char c) { return static_cast<uint64_t>(std::ranges::count(line, c)); };
  const uint64_t text = line.size() - (is_switched_off(line) ? 1 : 0);
  return kRoles * (sizeof(User) + kTextCopies * text + count(' ') * kBytesPerRule +
                   (count('~') + count('&')) * kBytesPerPattern + (1 + count('(')) * sizeof(protocol::Selector));
}

}  // namespace

bool UserBook::are_all_off() const { return has(kDefaultUser) && std::ranges::all_of(list_.lines, is_switched_off); }

const std::string* UserBook::line_of(std::string_view name) const {
  const auto at = line_at(list_.lines, name);
  return at != list_.lines.end() && name_in_line(*at) == name ? &*at : nullptr;
}

uint64_t UserBook::revision(uint64_t generation) const {
  return std::max(list_.revision, generation << kGenerationShift);
}

void UserBook::apply(const UsersEntry& entry, uint64_t generation) {
  sizes_.reset();
  if (!entry.changes_users()) return;
  ++changes_;
  list_.revision = revision(generation) + 1;
  if (entry.revokes) list_.revoked_at = list_.revision;
  for (const std::string& name : entry.deleted) {
    if (has(name)) list_.lines.erase(line_at(list_.lines, name));
  }
  for (const std::string& line : entry.lines) {
    const auto at = line_at(list_.lines, name_in_line(line));
    if (has(name_in_line(line))) {
      *at = line;
    } else {
      list_.lines.insert(at, line);
    }
  }
}

void UserBook::recover(const std::vector<std::string>& lines, uint64_t generation) {
  sizes_.reset();
  apply({.lines = lines}, generation);
  list_.revoked_at = list_.revision = (generation << kGenerationShift) + 1;
}

// ---- planning -------------------------------------------------------------------------------------------------------

Result<UsersEntry> UserBook::plan(const LockCommand& command, protocol::NewChannels channels) const {
  const std::span<const std::string_view> args = command.args.subspan(2);
  if (command.spec->id == protocol::CommandId::acl_deluser) return plan_delete(args);
  Result<UsersEntry> entry =
      command.spec->id == protocol::CommandId::acl_setuser ? plan_set(args, channels) : plan_replace(args);
  if (!entry.ok()) return entry;
  if (Status fits = check_limits(*entry); !fits.ok()) return fits;
  entry->reply = "+OK\r\n";
  return entry;
}

UsersEntry UserBook::plan_lockout() const {
  constexpr std::string_view kOff[] = {"off"};
  UsersEntry entry{.lines = {User(std::string(kDefaultUser)).line()}, .revokes = true};
  for (const std::string& line : list_.lines) {
    Result<User> user = User::parse(line);
    if (user.ok() && user->name() != kDefaultUser && user->apply(kOff).ok()) entry.lines.push_back(user->line());
  }
  return entry;
}

// Taking `default` over always revokes, because the processes may have had different passwords.
void UserBook::plan_user(const User& user, UsersEntry& entry) const {
  std::string line = user.line();
  if (const std::string* const older = line_of(user.name())) {
    if (*older == line) return;
    const Result<User> before = User::parse(*older);
    entry.revokes = entry.revokes || !before.ok() || !user.covers(*before);
  } else if (user.name() == kDefaultUser) {
    entry.revokes = true;
  }
  entry.lines.push_back(std::move(line));
}

// `args`: the name, the line that the asking process's settings give `default`, and the rules.
Result<UsersEntry> UserBook::plan_set(std::span<const std::string_view> args, protocol::NewChannels channels) const {
  if (args.size() < 2) return refused_change("a peer forwarded ACL SETUSER without preparing it");
  const std::string_view name = args[0];
  if (Status named = protocol::check_user_name(name); !named.ok()) return named;
  const std::string* const known = line_of(name);
  const std::string_view before = known != nullptr ? *known : args[1];
  Result<User> user = before.empty() ? Result<User>(User(std::string(name), channels)) : User::parse(before);
  if (!user.ok() || user->name() != name) return refused_change("the user's rules cannot be read; delete the user");
  if (Status applied = user->apply(args.subspan(2), channels); !applied.ok()) return applied;
  UsersEntry entry;
  if (user->line() != before) plan_user(*user, entry);
  return entry;
}

Result<UsersEntry> UserBook::plan_delete(std::span<const std::string_view> names) const {
  std::set<std::string_view> found;
  for (const std::string_view name : names) {
    if (name == kDefaultUser || name == protocol::kBuiltInUser) {
      return refused_change(concat("The '", name, "' user cannot be removed"));
    }
    if (has(name)) found.insert(name);
  }
  return UsersEntry{
      .deleted = {found.begin(), found.end()}, .revokes = !found.empty(), .reply = concat(':', found.size(), "\r\n")};
}

Result<UsersEntry> UserBook::plan_replace(std::span<const std::string_view> lines) const {
  UsersEntry entry;
  std::set<std::string, std::less<>> named;
  for (const std::string_view line : lines) {
    const Result<User> user = User::parse(line);
    if (!user.ok()) return refused_change(user.status().message());
    if (Status allowed = protocol::check_user_name(user->name()); !allowed.ok()) return allowed;
    if (!named.insert(user->name()).second)
      return refused_change(concat("the user '", user->name(), "' has two lines"));
    plan_user(*user, entry);
  }
  for (const std::string& line : list_.lines) {
    const std::string_view name = name_in_line(line);
    if (name != kDefaultUser && !named.contains(name)) entry.deleted.emplace_back(name);
  }
  entry.revokes = entry.revokes || !entry.deleted.empty();
  return entry;
}

// A full list must not keep an operator from switching a user off, which makes its line one byte longer.
Status UserBook::check_limits(const UsersEntry& entry) const {
  UserBook after = *this;
  after.apply(entry, 0);
  size_t bytes = 0;
  for (const std::string& line : after.list_.lines) {
    bytes += line.size() - (is_switched_off(line) ? 1 : 0);
  }
  if (after.count() - (after.has(kDefaultUser) ? 1 : 0) > protocol::kUsersMax) {
    return refused_change(concat("there may be at most ", protocol::kUsersMax, " users besides default"));
  }
  if (bytes <= protocol::kUserBytesMax) return {};
  return refused_change(concat("the rules of all users may have at most ", protocol::kUserBytesMax, " bytes"));
}

const UserBook::Sizes& UserBook::sizes() const {
  if (sizes_) return *sizes_;
  Sizes sum;
  for (const std::string& line : list_.lines) {
    sum.bytes += line.size();
    sum.memory_bytes += memory_of(line);
  }
  return sizes_.emplace(sum);
}

uint64_t UserBook::memory_for(const UsersEntry& entry) const {
  uint64_t added = 0, freed = 0;
  const auto drop = [&](std::string_view name) {
    if (const std::string* const old = line_of(name)) freed += memory_of(*old);
  };
  std::ranges::for_each(entry.deleted, drop);
  for (const std::string& line : entry.lines) {
    added += memory_of(line);
    drop(name_in_line(line));
  }
  return added - std::min(added, freed);
}

}  // namespace chainring::coordinator
