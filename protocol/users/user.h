// One user: a name, hashed passwords and rights. The rules of ACL SETUSER change it, and its text is a line of ACL
// LIST.
//
// Thread-safety: none; a value.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "protocol/users/rights.h"

namespace chainring::protocol {

inline constexpr std::string_view kDefaultUser = "default";
inline constexpr std::string_view kBuiltInUser = "chainring";  // [built-in-user]

inline constexpr size_t kUserNameBytesMax = 256;
// These limits hold for the line of a user, and for the rules of one ACL SETUSER.
inline constexpr size_t kUserRulesMax = 2048;
inline constexpr size_t kUserLineBytesMax = 60000;

// The SHA-256 of the password, in lower-case hex.
[[nodiscard]] std::string hash_password(std::string_view password);
// The error of ACL SETUSER for a name that no user may have, such as kBuiltInUser.
[[nodiscard]] Status check_user_name(std::string_view name);

class User {
 public:
  // A user who is `off` and may run no command.
  explicit User(std::string name, NewChannels channels = NewChannels::none);
  // Parses "user NAME RULES...". The error is a sentence without an error code.
  [[nodiscard]] static Result<User> parse(std::string_view line, NewChannels channels = NewChannels::none);

  // Applies all rules of an ACL SETUSER, or none. The error is the text for the client, with its code.
  [[nodiscard]] Status apply(std::span<const std::string_view> rules, NewChannels channels = NewChannels::none);
  // The line of ACL LIST. parse() makes an equal user of it, whatever its `channels` is.
  [[nodiscard]] std::string line() const;

  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] bool is_on() const { return is_on_; }
  [[nodiscard]] bool needs_password() const { return needs_password_; }  // false: `nopass`
  // Whether a password with this hash_password() fits, or none is needed. The user may be `off`.
  [[nodiscard]] bool accepts(std::string_view hash) const;
  [[nodiscard]] const Rights& rights() const { return rights_; }  // the first selector is the one without parentheses
  [[nodiscard]] std::vector<std::string_view> flags() const;      // as in ACL GETUSER
  [[nodiscard]] const std::vector<std::string>& hashes() const { return hashes_; }
  // Whether everybody who could log in as `older` certainly still can, and has all the rights of `older`.
  [[nodiscard]] bool covers(const User& older) const;

 private:
  [[nodiscard]] Status apply_rule(std::string_view rule, NewChannels channels, std::vector<Selector>& selectors);
  [[nodiscard]] Status apply_password(std::string_view rule);

  std::string name_;
  bool is_on_ = false;
  bool needs_password_ = true;
  bool skips_sanitizing_ = false;  // has no effect, because RESTORE checks every payload
  std::vector<std::string> hashes_;
  Rights rights_;
};

}  // namespace chainring::protocol
