#include "cli/users/users_file.h"

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <utility>

#include "base/hex_bytes.h"
#include "base/settings/redis_settings.h"
#include "base/settings/typed_list.h"
#include "base/text.h"
#include "base/utf8.h"
#include "protocol/error_kind.h"
#include "protocol/wire/user_messages.h"
#include "server/config/config_lines.h"
#include "server/config/setting_reader.h"

namespace chainring::cli {
namespace {

using protocol::NewChannels;
using protocol::User;
using Words = std::vector<std::string>;

constexpr size_t kMistakesShownMax = 20;
constexpr size_t kNotesMax = 1000;
constexpr std::string_view kChannelsSetting = "acl-pubsub-default";
constexpr size_t kFirstRule = 2;  // behind "user" and the name
constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf", kQuotationMarks = "\"'";
// The no-break space, the narrow one, the zero-width space and the byte-order mark. Copied text has them.
constexpr std::array<std::string_view, 4> kInvisible = {"\xc2\xa0", "\xe2\x80\xaf", "\xe2\x80\x8b", kByteOrderMark};

struct FileLine {
  size_t number = 0;
  std::string text;
  Words words;              // split at blanks, without regard to quotation marks
  bool is_literal = false;  // redis-cli has printed it, and its quoting has been undone

  [[nodiscard]] bool begins_with(std::string_view word) const { return equals_ignoring_case(words.front(), word); }
};

Status mistake(std::string why) { return {ErrorCode::invalid_argument, std::move(why)}; }

bool has_quotation_marks(std::string_view text) {
  return text.find_first_of(kQuotationMarks) != std::string_view::npos;
}

bool has_invisible_characters(std::string_view word) {
  return has_control_characters(word) || std::ranges::any_of(kInvisible, [&](std::string_view one) {
           return word.find(one) != std::string_view::npos;
         });
}

Words split_at(std::string_view separators, std::string_view text) {
  Words words;
  for (size_t at = text.find_first_not_of(separators); at != std::string_view::npos;) {
    const size_t end = text.find_first_of(separators, at);
    words.emplace_back(text.substr(at, end - at));
    at = text.find_first_not_of(separators, end);
  }
  return words;
}

// Turns `12) "user a on"` into `user a on`.
void undo_numbering(FileLine& line) {
  const std::string_view first = line.words.front();
  if (!first.ends_with(')') || !parse_uint(first.substr(0, first.size() - 1))) return;
  const std::optional<Words> parts = server::split_as_configuration(line.text);
  if (!parts || parts->size() != 2) return;
  Words words = split_at(" ", parts->back());
  if (!words.empty()) line = {line.number, parts->back(), std::move(words), true};
}

// Such as "127.0.0.1:6379> ACL LIST".
bool is_prompt(const Words& words) {
  const bool asks =
      words.size() == 3 && equals_ignoring_case(words[1], "acl") && equals_ignoring_case(words[2], "list");
  return words.front().ends_with('>') && !words.front().starts_with('>') && (asks || words.size() == 1);
}

// Leaves out blank lines, comments and prompts.
std::vector<FileLine> lines_of_file(std::string_view text) {
  std::vector<FileLine> lines;
  for (const server::ConfigLine& one : server::config_lines(text)) {
    FileLine line{one.number, std::string(one.text), split_at(" \t", one.text)};
    if (is_prompt(line.words)) continue;
    undo_numbering(line);
    lines.push_back(std::move(line));
  }
  return lines;
}

// The error of User::apply() quotes the rule, so only its reason is passed on.
Status rule_mistake(const Words& words, const Status& status) {
  if (status.code() == ErrorCode::resource_exhausted) return mistake("the user has too many rules, or too long ones");
  const ErrorKind kind = protocol::error_kind(status.message());
  if (kind == ErrorKind::unclosed_selector) return mistake("a selector lacks its closing parenthesis");
  if (kind != ErrorKind::invalid_rule) return mistake("the rules are not valid");
  const auto [rule, reason] = protocol::error_details(status.message());
  const auto word = std::find(words.begin() + kFirstRule, words.end(), rule);
  return mistake(
      concat(word == words.end() ? "a rule" : concat("word ", word - words.begin() + 1), " is not valid: ", reason));
}

Result<User> user_of_words(Words words, NewChannels channels) {
  if (words.size() < kFirstRule) return mistake("the user's name is missing");
  words.erase(std::find(words.begin() + kFirstRule, words.end(), "#"), words.end());  // a comment
  if (words[1] == protocol::kBuiltInUser) return mistake("this name is reserved for the built-in user");
  if (!protocol::check_user_name(words[1]).ok()) return mistake("no user can have this name");
  User user(words[1], channels);
  const std::vector<std::string_view> rules(words.begin() + kFirstRule, words.end());
  if (const Status applied = user.apply(rules, channels); !applied.ok()) return rule_mistake(words, applied);
  return user;
}

Result<User> read_user(const FileLine& line, NewChannels channels, bool is_configuration) {
  if (line.is_literal) return user_of_words(line.words, channels);
  const auto invisible = std::ranges::find_if(line.words, has_invisible_characters);
  if (invisible != line.words.end()) {
    return mistake(concat("word ", invisible - line.words.begin() + 1,
                          " has an invisible character, such as a no-break space; type it again"));
  }
  if (line.words.size() > 1 && line.words[1].starts_with('>')) return mistake("the user's name is missing");
  Result<User> plain = user_of_words(line.words, channels);
  if (!has_quotation_marks(line.text)) return plain;
  const bool is_plain = plain.ok() && !has_quotation_marks(plain->name().substr(0, 1));
  const std::optional<Words> unquoted = server::split_as_configuration(line.text);
  if (!unquoted)
    return is_plain ? plain : Result<User>(mistake("a rule is not valid, or the quotation marks do not match"));
  Result<User> quoted = user_of_words(*unquoted, channels);
  if (!is_plain || (is_configuration && quoted.ok())) return quoted;
  if (!quoted || quoted->line() == plain->line()) return plain;
  return mistake(
      "it is not clear whether the quotation marks belong to the password or pattern; put the whole rule in quotes, "
      "as in \">secret\" or '>\"secret\"'");
}

// The second half of a wrapped line must not pass for a setting, because it may take rights away.
bool looks_like_setting(const FileLine& line) {
  const std::string name = to_lower(line.words.front());
  const std::array<std::string_view, 1> as_rule = {name};
  return line.words.size() > 1 && name.front() >= 'a' && name.front() <= 'z' && name != "acl" &&
         name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_.") == std::string::npos &&
         !User("probe").apply(as_rule).ok();
}

bool is_known_setting(const FileLine& line) {
  return !line.begins_with("user") && looks_like_setting(line) && is_setting_name(line.words.front());
}

// The command's new name is a secret. REQUIRES: looks_like_setting().
std::string note_about_renaming(const FileLine& line) {
  const std::string name = to_lower(unquoted(line.words[1]));
  if (protocol::find_command(name) == nullptr) return "rename-command is not applied; it names no command of Chainring";
  return concat("rename-command is not applied, so users may still run ", to_upper(name), "; to forbid that, add -",
                name, " to the rules of each user, including default");
}

// What the operator must know about a setting that is not loaded. It is empty if that takes no protection away.
std::string note_about_setting(const FileLine& line) {
  const std::string name = to_lower(line.words.front());
  if (!is_setting_name(name)) return "the line is not read, because it is neither a user nor a known setting";
  if (!concerns_security(name)) return {};
  if (name == "rename-command") return note_about_renaming(line);
  if (name == "requirepass") return "requirepass is not read; `chainring password` sets that password";
  if (name == "aclfile" || name == "include")
    return "the file that this line names is not read, so its users are left out";
  return concat(name, " is not read, because this command loads only users; see docs/settings.md");
}

// Reads a line with acl-pubsub-default as a process would.
Result<NewChannels> channels_of_line(const FileLine& line) {
  Settings settings(kRouterRole);
  std::set<Setting> given;
  server::SettingReader reader(settings, given);
  const std::string value = join_with(" ", Words(line.words.begin() + 1, line.words.end()));
  reader.apply_quoted({server::SettingOrigin::Kind::redis_conf, ""}, line.words.front(),
                      value.substr(0, value.find('#')));
  if (!reader.finish().ok()) return mistake("acl-pubsub-default must be allchannels or resetchannels");
  return settings.text(Setting::acl_pubsub_default) == "allchannels" ? NewChannels::all : NewChannels::none;
}

class UsersFileReader {
 public:
  UsersFileReader(std::string_view text, std::string_view file, NewChannels channels)
      : file_(file), lines_(lines_of_file(text)), channels_(channels) {}

  Result<UsersFile> read() && {
    for (const FileLine& line : lines_) {
      if (!line.begins_with(kChannelsSetting)) continue;
      const Result<NewChannels> channels = channels_of_line(line);
      if (!channels) return mistake(at_line(line, channels.status().message()));
      channels_ = *channels;
    }
    Words mistakes;
    for (const FileLine& line : lines_) {
      const Status taken = line.begins_with("user") ? take_user(line) : skip_setting(line);
      if (!taken.ok()) mistakes.push_back(at_line(line, taken.message()));
      if (mistakes.size() == kMistakesShownMax) break;
    }
    if (!mistakes.empty()) return mistake(join_with("\n", mistakes));
    return std::move(read_);
  }

 private:
  [[nodiscard]] std::string at_line(const FileLine& line, std::string_view text) const {
    return concat(file_, ':', line.number, ": ", text);
  }

  Status take_user(const FileLine& line) {
    Result<User> user = read_user(line, channels_, is_configuration_);
    if (!user) return user.status();
    const auto [first, is_new] = first_lines_.emplace(user->name(), line.number);
    if (!is_new) return mistake(concat("line ", first->second, " defines the same user"));
    if (first_lines_.size() - first_lines_.count(protocol::kDefaultUser) > protocol::kUsersMax) {
      return mistake(concat("a cluster has at most ", protocol::kUsersMax, " users besides default"));
    }
    read_.users.push_back(*std::move(user));
    return {};
  }

  Status skip_setting(const FileLine& line) {
    if (!is_configuration_ || !looks_like_setting(line)) {
      return mistake("the line does not begin with `user` and a blank; write each user on one line, as ACL LIST does");
    }
    const std::string note = note_about_setting(line);
    if (note.empty() || line.begins_with(kChannelsSetting)) return {};
    if (read_.notes.size() == kNotesMax)
      return mistake("too many lines are not read; put the users into a file of their own");
    read_.notes.push_back(at_line(line, note));
    return {};
  }

  const std::string_view file_;
  const std::vector<FileLine> lines_;
  const bool is_configuration_ = std::ranges::any_of(lines_, is_known_setting);
  NewChannels channels_;
  std::map<std::string, size_t, std::less<>> first_lines_;  // by the user's name
  UsersFile read_;
};

std::string quoted_for_file(std::string_view word) {
  std::string out = "\"";
  for (const char c : word) {
    if (c < ' ' || c > '~') {
      append_text(out, "\\x", hex_of_bytes(std::string_view(&c, 1)));
    } else {
      append_text(out, c == '"' || c == '\\' ? "\\" : "", c);
    }
  }
  return out + '"';
}

}  // namespace

Result<UsersFile> parse_users_file(std::string bytes, std::string_view file, NewChannels channels) {
  const std::string text = decode_file(std::move(bytes));
  return UsersFileReader(text, file, channels).read();
}

std::string users_file_text(std::span<const std::string> lines) {
  std::string text;
  for (const std::string& line : lines) {
    Words words = split_at(" ", line);
    for (std::string& word : words) {
      if (has_quotation_marks(word) || has_invisible_characters(word) || word.starts_with('>'))
        word = quoted_for_file(word);
    }
    append_text(text, join_with(" ", words), '\n');
  }
  return text;
}

}  // namespace chainring::cli
