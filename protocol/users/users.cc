#include "protocol/users/users.h"

#include <algorithm>
#include <utility>

namespace chainring::protocol {

std::string_view name_in_line(std::string_view line) {
  const std::string_view rest = line.substr(line.find(' ') + 1);
  return rest.substr(0, rest.find(' '));
}

size_t count_users(std::span<const std::string> lines) {
  return lines.size() + (std::ranges::count(lines, kDefaultUser, name_in_line) == 0 ? 1 : 0);
}

Users::Users(UserList list, const Users& previous) : list_(std::move(list)) {
  for (const std::string& line : list_.lines) {
    const std::string_view name = name_in_line(line);
    const auto known = previous.by_name_.find(name);
    if (known != previous.by_name_.end() && known->second.line == line) {
      by_name_[name] = {line, known->second.user};
      continue;
    }
    Result<User> parsed = User::parse(line);
    by_name_[name] = {line, std::make_shared<const User>(parsed.ok() ? *std::move(parsed) : User(std::string(name)))};
  }
}

UserRef Users::find(std::string_view name) const {
  const auto found = by_name_.find(name);
  return found == by_name_.end() ? nullptr : found->second.user;
}

UserRef Users::for_scripts(std::string_view name) const {
  if (name.empty()) return nullptr;
  UserRef user = find(name);
  if (user == nullptr) return std::make_shared<const User>(std::string(name));
  return user->rights().is_unlimited() ? nullptr : user;
}

}  // namespace chainring::protocol
