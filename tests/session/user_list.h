// Lists of users for tests.
//
// Thread-safety: a pure function.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "base/check.h"
#include "base/text.h"
#include "protocol/users/users.h"

namespace chainring::session {

// A list whose last change has revoked something. Each text is a name and rules.
inline protocol::UserList user_list(uint64_t revision, const std::vector<std::string>& users) {
  protocol::UserList list{revision, revision, {}};
  for (const std::string& text : users) {
    const Result<protocol::User> user = protocol::User::parse(concat("user ", text));
    ASSERT(user.ok(), "the rules of a test are valid");
    list.lines.push_back(user->line());
  }
  std::ranges::sort(list.lines);
  return list;
}

}  // namespace chainring::session
