// For the tests that no command touches a key that was not judged [one-judge]. They observe what a request does to a
// key, and then ask the judge whether a user without the right to do that could have sent it.
//
// Thread-safety: pure functions.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "protocol/users/user.h"
#include "tests/support/extreme_requests.h"

namespace chainring::testing {

enum class Touch { look_up, read, change };

// The pattern that matches only this word.
inline std::string literal_pattern(std::string_view word) {
  std::string pattern;
  for (const char letter : word) {
    if (std::string_view("*?[]\\").find(letter) != std::string_view::npos) pattern.push_back('\\');
    pattern.push_back(letter);
  }
  return pattern;
}

// Whether the request is refused to a user who may not touch `key` in this way. That user has all commands, all other
// words of the request as keys, and the opposite right on all keys. REQUIRES: the request comes from make_odd().
inline bool is_judged(const Request& request, std::string_view key, Touch touch) {
  std::vector<std::string> rules = {"+@all", "&*"};
  if (touch != Touch::look_up) rules.emplace_back(touch == Touch::read ? "%W~*" : "%R~*");
  for (const std::string& word : request) {
    if (word != key) rules.push_back(concat('~', literal_pattern(word)));
  }
  protocol::User user("limited");
  const Status applied = user.apply(std::vector<std::string_view>(rules.begin(), rules.end()));
  ASSERT(applied.ok(), "these are valid rules");
  const std::vector<std::string_view> args(request.begin(), request.end());
  return user.rights().judge(*protocol::find_command(args), args).has_value();
}

// The keywords of a command, such as STORE.
inline void collect_keywords(std::span<const protocol::Argument> syntax, std::vector<std::string>& keywords) {
  for (const protocol::Argument& argument : syntax) {
    if (!argument.token.empty()) keywords.emplace_back(argument.token);
    collect_keywords(argument.arguments, keywords);
  }
}

// Makes forms that the syntax does not show, but that a command may accept. Some of `words` replace arguments, and
// runs of arguments are moved or repeated. Words that no pattern of a user can name are replaced.
inline void make_odd(Request& request, size_t name_words, std::span<const std::string> words, Random& random) {
  for (uint64_t changes = random.below(4); changes > 0 && request.size() > name_words; --changes) {
    const auto any_place = [&](size_t beyond) {
      return request.begin() + static_cast<ptrdiff_t>(name_words + random.below(request.size() - name_words + beyond));
    };
    const auto from = any_place(0);
    const auto to = from + std::min(static_cast<ptrdiff_t>(1 + random.below(3)), request.end() - from);
    const Request run(from, to);
    const uint64_t kind = random.below(4);
    if (kind < 2) {
      *from = words[random.below(words.size())];
      continue;
    }
    if (kind == 2) request.erase(from, to);
    request.insert(any_place(1), run.begin(), run.end());
  }
  for (std::string& word : request) {
    const auto is_visible = [](unsigned char letter) { return letter > ' ' && letter < 0x7f; };
    if (word.empty() || !std::ranges::all_of(word, is_visible)) word = "x";
  }
}

}  // namespace chainring::testing
