// The users of one UserList, compiled. A list that has changed is a new object, so a script that holds a user runs to
// its end with the rights that it began with.
//
// Thread-safety: none; one thread. Ownership: shares the users whose lines have not changed with the previous list.
#pragma once

#include <map>
#include <memory>

#include "protocol/users/user.h"
#include "protocol/wire/user_messages.h"

namespace chainring::protocol {

using UserRef = std::shared_ptr<const User>;

// No user has this name. It stands for a client that is gone, who may do nothing.
inline constexpr std::string_view kNobody = " ";

// The name in a line of a UserList.
[[nodiscard]] std::string_view name_in_line(std::string_view line);
// The number of users, with `default`, who exists even without a line.
[[nodiscard]] size_t count_users(std::span<const std::string> lines);

class Users {
 public:
  Users() = default;
  // A user whose line cannot be parsed is `off`.
  Users(UserList list, const Users& previous);
  Users(const Users&) = delete;
  Users& operator=(const Users&) = delete;

  [[nodiscard]] const UserList& list() const { return list_; }
  [[nodiscard]] UserRef find(std::string_view name) const;  // nullptr: there is no such line
  // The user by whose rights the scripts of Judgement::user run; nullptr if they are not limited. For an unknown name
  // it is a user who may do nothing.
  [[nodiscard]] UserRef for_scripts(std::string_view name) const;

 private:
  struct Compiled {
    std::string_view line;
    UserRef user;
  };

  const UserList list_;
  std::map<std::string_view, Compiled> by_name_;  // the views point into list_
};

}  // namespace chainring::protocol
