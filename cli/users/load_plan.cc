#include "cli/users/load_plan.h"

#include <algorithm>
#include <map>
#include <set>
#include <sstream>

#include "base/quantity.h"
#include "base/text.h"
#include "base/text_table.h"
#include "base/utf8.h"

namespace chainring::cli {
namespace {

using protocol::User;

// The rules of a user's line, apart from `on` and `off`.
struct RuleParts {
  explicit RuleParts(const User& user) {
    std::istringstream words(user.line());
    std::string word;
    words >> word >> word;  // "user" and the name
    while (words >> word) {
      if (word.starts_with('#') || word == "nopass") {
        passwords.insert(word);
      } else if (word != "on" && word != "off") {
        rights.push_back(word);
      }
    }
  }
  std::set<std::string> passwords;
  std::vector<std::string> rights;
};

// Returns an empty text if there is none.
std::string difference(const User& before, const User& after) {
  const RuleParts old_parts(before), new_parts(after);
  std::vector<std::string_view> parts;
  if (before.is_on() != after.is_on()) parts.emplace_back(after.is_on() ? "switched on" : "switched off");
  if (old_parts.passwords != new_parts.passwords) parts.emplace_back("other passwords");
  if (old_parts.rights != new_parts.rights) parts.emplace_back("other rights");
  return join_with(", ", parts);
}

bool can_administer(const User& user) {
  return user.is_on() && !RuleParts(user).passwords.empty() &&
         (user.rights().allows(protocol::command(protocol::CommandId::acl_setuser)) ||
          user.rights().allows(protocol::command(protocol::CommandId::acl_replace)));
}

std::vector<std::string> load_warnings(std::span<const User> present, std::span<const User> wanted) {
  std::vector<std::string> warnings;
  for (const User& user : wanted) {
    if (user.is_on() && !user.needs_password())
      warnings.push_back(concat("anybody can log in as ", printable(user.name()), ", with any password"));
    if (!user.is_on() || !RuleParts(user).passwords.empty()) continue;
    const auto before = std::ranges::find(present, user.name(), &User::name);
    // Until a command has taken `default` over, requirepass lets it log in.
    const bool could_log_in =
        before == present.end() ? user.name() == protocol::kDefaultUser : !RuleParts(*before).passwords.empty();
    if (could_log_in) {
      warnings.push_back(concat("nobody could log in as ", printable(user.name()),
                                " afterwards, because its line in the file has no password"));
    }
  }
  const auto kept = std::ranges::find(present, protocol::kDefaultUser, &User::name);
  const bool default_stays = std::ranges::count(wanted, protocol::kDefaultUser, &User::name) == 0;
  const bool default_can = default_stays && (kept == present.end() || can_administer(*kept));
  if (!default_can && std::ranges::none_of(wanted, can_administer)) {
    warnings.emplace_back(
        "no user could change the users afterwards. Only commands of this program that can read the peer secret "
        "still could");
  }
  return warnings;
}

}  // namespace

LoadPlan plan_load(std::span<const User> present, std::span<const User> wanted) {
  struct Sides {
    const User *before = nullptr, *after = nullptr;
  };
  std::map<std::string_view, Sides> users;
  for (const User& user : present) users[user.name()].before = &user;
  for (const User& user : wanted) users[user.name()].after = &user;
  LoadPlan plan;
  for (const auto& [name, sides] : users) {
    const bool is_default = name == protocol::kDefaultUser;
    std::string what;
    if (sides.after == nullptr) {
      if (is_default) continue;
      what = "gone";
    } else if (sides.before == nullptr) {
      what = is_default ? "changed: its line replaces requirepass" : "new";
    } else if (const std::string differs = difference(*sides.before, *sides.after); !differs.empty()) {
      what = concat("changed: ", differs);
    } else {
      ++plan.unchanged;
      continue;
    }
    plan.changes.push_back({std::string(name), std::move(what)});
  }
  plan.warnings = load_warnings(present, wanted);
  return plan;
}

std::string to_text(const LoadPlan& plan) {
  TextTable table({"USER", "CHANGE"});
  for (const LoadPlan::Change& change : plan.changes) table.add({change.user, change.what});
  std::string out = table.text();
  if (plan.unchanged > 0) append_text(out, quantity_text(plan.unchanged, "user is", "users are"), " unchanged\n");
  for (const std::string& warning : plan.warnings) append_text(out, "WARNING: ", warning, ".\n");
  return out;
}

}  // namespace chainring::cli
