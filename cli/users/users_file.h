// Reads and writes the files of `chainring users` [no-aclfile]. It reads Redis' ACL files, the `user` lines of a
// redis.conf, and what redis-cli prints for ACL LIST.
//
// An ACL file knows no quoting, but a redis.conf does. A line with quotation marks is therefore read in both ways. If
// both readings are valid and differ, the line is refused, unless other settings show that the file is a redis.conf.
//
// Thread-safety: pure functions.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "protocol/users/user.h"

namespace chainring::cli {

inline constexpr size_t kUsersFileBytesMax = size_t{16} << 20;

struct UsersFile {
  std::vector<protocol::User> users;  // in the order of the file
  std::vector<std::string> notes;     // one for each line that may concern security, but was not read
};

// `channels` applies unless the file sets acl-pubsub-default. The error has one line for each of the first mistakes,
// which begins with "FILE:LINE: ". It quotes nothing from the file, because any word may be a password.
[[nodiscard]] Result<UsersFile> parse_users_file(std::string bytes, std::string_view file,
                                                 protocol::NewChannels channels);

// The file for these lines of ACL LIST. It has no comments, which Redis 7 refuses in an ACL file. Only words that
// parse_users_file() would misread are quoted.
[[nodiscard]] std::string users_file_text(std::span<const std::string> lines);

}  // namespace chainring::cli
