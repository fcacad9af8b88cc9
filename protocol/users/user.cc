#include "protocol/users/user.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/sha.h>

#include <algorithm>
#include <array>

#include "base/hex_bytes.h"
#include "base/text.h"
#include "protocol/resp.h"

namespace chainring::protocol {
namespace {

using Rules = std::span<const std::string_view>;

constexpr size_t kHashDigits = size_t{2} * SHA256_DIGEST_LENGTH;
constexpr std::string_view kWhiteSpace = " \t\n\v\f\r";

Status invalid_user(std::string message) { return {ErrorCode::invalid_argument, std::move(message)}; }

Status user_too_large() {
  return {ErrorCode::resource_exhausted,
          concat("ERR A user can have at most ", kUserRulesMax, " rules, and a line of ", kUserLineBytesMax, " bytes")};
}

std::vector<std::string_view> words_of_line(std::string_view text) {
  std::vector<std::string_view> words;
  for (size_t at = text.find_first_not_of(kWhiteSpace); at != std::string_view::npos;) {
    const size_t end = text.find_first_of(kWhiteSpace, at);
    words.push_back(text.substr(at, end - at));
    at = text.find_first_not_of(kWhiteSpace, end);
  }
  return words;
}

// Counts the rules within selectors, too.
bool fits_limits(Rules rules) {
  size_t bytes = 0;
  size_t count = 0;
  for (const std::string_view rule : rules) {
    bytes += rule.size() + 1;
    if (bytes > kUserLineBytesMax) return false;
    count += rule.starts_with('>') || rule.starts_with('<') ? 1 : words_of_line(rule).size();
  }
  return count <= kUserRulesMax;
}

// Joins the arguments from "(a" to "b)" into one rule.
Result<std::vector<std::string>> join_selectors(Rules rules) {
  std::vector<std::string> joined;
  for (size_t i = 0; i < rules.size(); ++i) {
    const std::string_view first = rules[i];
    std::string& rule = joined.emplace_back(first);
    while (first.starts_with('(') && !rules[i].ends_with(')')) {
      if (++i == rules.size()) {
        return invalid_user(concat("ERR Unmatched parenthesis in acl selector starting at '", first, "'."));
      }
      append_text(rule, ' ', rules[i]);
    }
  }
  return joined;
}

// The rules between the parentheses are written like an inline command, so they may have quotes.
Result<Selector> parse_selector(std::string_view inside, NewChannels channels) {
  std::string text = concat(' ', inside);
  std::ranges::replace(text, '\n', ' ');
  text += "\r\n";
  RequestParser parser;
  if (inside.find('\0') != std::string_view::npos || parser.parse(text) != RequestParser::State::ready) {
    return rule_syntax_error();
  }
  if (parser.args().size() > kUserRulesMax) return rule_syntax_error();
  Selector selector(channels);
  for (const std::string_view rule : parser.args()) {
    if (Status applied = selector.apply(rule); !applied) return applied;
  }
  return selector;
}

// Within a selector, a rule needs quotes if it has a quote itself, or if it would seem to end the selector.
std::string quoted_in_selector(const std::string& rule) {
  if (rule.find_first_of("\"'") == std::string::npos && !rule.ends_with(')')) return rule;
  std::string quoted = "\"";
  for (const char c : rule) append_text(quoted, c == '"' || c == '\\' ? "\\" : "", c);
  return quoted + '"';
}

}  // namespace

std::string hash_password(std::string_view password) {
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
  static const EVP_MD* const sha256 = EVP_MD_fetch(nullptr, "SHA256", nullptr);  // this takes longer than a digest
  const int made = EVP_Digest(password.data(), password.size(), digest.data(), nullptr, sha256, nullptr);
  ASSERT(made == 1, "SHA-256 is always available");
  return hex_of_bytes(digest);
}

Status check_user_name(std::string_view name) {
  if (has_spaces(name)) return invalid_user("ERR Usernames can't contain spaces or null characters");
  if (name.empty() || name.size() > kUserNameBytesMax) {
    return invalid_user(concat("ERR A username must have from 1 to ", kUserNameBytesMax, " bytes"));
  }
  if (name == kBuiltInUser) return invalid_user(concat("ERR The user '", name, "' is built in and cannot be changed"));
  return {};
}

User::User(std::string name, NewChannels channels) : name_(std::move(name)), rights_({Selector(channels)}) {}

Result<User> User::parse(std::string_view line, NewChannels channels) {
  const auto without_code = [](const Status& error) {
    return Status(error.code(), std::string(error.message().substr(error.message().find(' ') + 1)));
  };
  if (line.size() > 2 * kUserLineBytesMax) return without_code(user_too_large());
  const std::vector<std::string_view> words = words_of_line(line);
  if (words.size() < 2 || words[0] != "user") return invalid_user("The line must begin with 'user' and a name");
  if (const Status named = check_user_name(words[1]); !named) return without_code(named);
  User user(std::string(words[1]), channels);
  if (const Status applied = user.apply(Rules(words).subspan(2), channels); !applied) return without_code(applied);
  return user;
}

Status User::apply(Rules rules, NewChannels channels) {
  if (!fits_limits(rules)) return user_too_large();
  const Result<std::vector<std::string>> joined = join_selectors(rules);
  if (!joined) return joined.status();
  User changed = *this;
  std::vector<Selector> selectors = rights_.selectors();
  for (const std::string& rule : *joined) {
    if (const Status applied = changed.apply_rule(rule, channels, selectors); !applied) {
      return invalid_user(concat("ERR Error in ACL SETUSER modifier '", rule, "': ", applied.message()));
    }
  }
  changed.rights_ = Rights(std::move(selectors));
  // The line has one space between two words, and its first two words are no rules.
  const std::string text = changed.line();
  if (text.size() > kUserLineBytesMax || static_cast<size_t>(std::ranges::count(text, ' ')) > kUserRulesMax + 1) {
    return user_too_large();
  }
  *this = std::move(changed);
  return {};
}

Status User::apply_rule(std::string_view rule, NewChannels channels, std::vector<Selector>& selectors) {
  const auto is = [rule](std::string_view word) { return equals_ignoring_case(rule, word); };
  if (rule.empty()) return {};
  if (std::string_view("><#!").find(rule.front()) != std::string_view::npos) return apply_password(rule);
  if (is("on") || is("off")) {
    is_on_ = is("on");
  } else if (is("sanitize-payload") || is("skip-sanitize-payload")) {
    skips_sanitizing_ = is("skip-sanitize-payload");
  } else if (is("nopass") || is("resetpass")) {
    needs_password_ = is("resetpass");
    hashes_.clear();
  } else if (is("clearselectors")) {
    selectors.erase(selectors.begin() + 1, selectors.end());
  } else if (is("reset")) {
    *this = User(name_, channels);
    selectors = rights_.selectors();
  } else if (rule.starts_with('(') && rule.ends_with(')')) {
    Result<Selector> selector = parse_selector(rule.substr(1, rule.size() - 2), channels);
    if (!selector) return selector.status();
    selectors.push_back(*std::move(selector));
  } else {
    return selectors.front().apply(rule);
  }
  return {};
}

Status User::apply_password(std::string_view rule) {
  const bool is_hashed = rule.front() == '#' || rule.front() == '!';
  const std::string hash = is_hashed ? std::string(rule.substr(1)) : hash_password(rule.substr(1));
  if (hash.size() != kHashDigits || hash.find_first_not_of("0123456789abcdef") != std::string::npos) {
    return invalid_user(
        "The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters");
  }
  if (rule.front() == '>' || rule.front() == '#') {
    if (std::ranges::find(hashes_, hash) == hashes_.end()) hashes_.push_back(hash);
    needs_password_ = true;
  } else if (std::erase(hashes_, hash) == 0) {
    return invalid_user("The password you are trying to remove from the user does not exist");
  }
  return {};
}

std::vector<std::string_view> User::flags() const {
  std::vector<std::string_view> names = {is_on_ ? "on" : "off"};
  if (!needs_password_) names.emplace_back("nopass");
  names.emplace_back(skips_sanitizing_ ? "skip-sanitize-payload" : "sanitize-payload");
  return names;
}

std::string User::line() const {
  std::string text = concat("user ", name_);
  for (const std::string_view flag : flags()) append_text(text, ' ', flag);
  for (const std::string& hash : hashes_) append_text(text, " #", hash);
  const std::span<const Selector> selectors = rights_.selectors();
  for (const std::string& rule : selectors.front().rules()) append_text(text, ' ', rule);
  for (const Selector& selector : selectors.subspan(1)) {
    std::string_view before = " (";
    for (const std::string& rule : selector.rules()) {
      append_text(text, before, quoted_in_selector(rule));
      before = " ";
    }
    text += ')';
  }
  return text;
}

bool User::accepts(std::string_view hash) const {
  // The comparison takes the same time wherever two hashes differ.
  return !needs_password_ || std::ranges::any_of(hashes_, [hash](const std::string& known) {
    return hash.size() == known.size() && CRYPTO_memcmp(hash.data(), known.data(), known.size()) == 0;
  });
}

bool User::covers(const User& older) const {
  const auto is_accepted = [this](const std::string& hash) { return accepts(hash); };
  return (is_on_ || !older.is_on_) && (!needs_password_ || older.needs_password_) &&
         std::ranges::all_of(older.hashes_, is_accepted) && rights_.covers(older.rights_);
}

}  // namespace chainring::protocol
