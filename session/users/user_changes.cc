#include "session/users/user_changes.h"

#include <algorithm>

#include "base/text.h"

namespace chainring::session {
namespace {

std::string hashed_rule(std::string_view rule) {
  if (!rule.starts_with('>') && !rule.starts_with('<')) return std::string(rule);
  return concat(rule.starts_with('>') ? '#' : '!', protocol::hash_password(rule.substr(1)));
}

// The leader finds the same errors, but could not quote the rules as the client has written them.
Status try_rules(const Environment& env, const Logins& logins, std::string_view name,
                 std::span<const std::string_view> rules) {
  if (Status named = protocol::check_user_name(name); !named.ok()) return named;
  const protocol::UserRef known = logins.user_named(name);
  protocol::User user = known != nullptr ? *known : protocol::User(std::string(name), new_channels(env.settings));
  return user.apply(rules, new_channels(env.settings));
}

}  // namespace

protocol::NewChannels new_channels(const Settings& settings) {
  const bool has_all = settings.text(Setting::acl_pubsub_default) == "allchannels";
  return has_all ? protocol::NewChannels::all : protocol::NewChannels::none;
}

Result<std::vector<std::string>> prepare_user_change(const Environment& env, const Logins& logins, const Client& client,
                                                     const protocol::CommandSpec& command,
                                                     std::span<const std::string_view> args) {
  if (command.id == protocol::CommandId::acl_deluser) return std::vector<std::string>(args.begin(), args.end());
  std::vector<std::string> request(args.begin(), args.begin() + 2);
  if (command.id == protocol::CommandId::acl_replace) {
    for (const std::string_view line : args.subspan(2)) {
      const Result<protocol::User> user = protocol::User::parse(line, new_channels(env.settings));
      if (user.ok()) {
        request.push_back(user->line());
        continue;
      }
      return Status(ErrorCode::invalid_argument,
                    concat("ERR line ", request.size() - 1, ": ", user.status().message()));
    }
    return request;
  }
  const std::string_view name = args[2];
  // After MULTI, the earlier commands may change the user first.
  if (!client.transaction.open() && env.users.is_current(env.now.mono)) {
    if (Status tried = try_rules(env, logins, name, args.subspan(3)); !tried.ok()) return tried;
  }
  request.emplace_back(name);
  request.push_back(name == kDefaultUser ? logins.user_named(name)->line() : std::string());
  for (const std::string_view rule : args.subspan(3)) request.push_back(hashed_rule(rule));
  return request;
}

bool shuts_out_sender(const Logins& logins, const Client& client, const protocol::CommandSpec& command,
                      std::span<const std::string_view> prepared) {
  const std::string_view name = client.login.name();
  const std::span<const std::string_view> args = prepared.subspan(2);
  const auto shuts_out = [&](const protocol::User& user) {
    return !user.is_on() || !user.accepts(client.login.password_hash);
  };
  if (command.id == protocol::CommandId::acl_deluser) return std::ranges::count(args, name) > 0;
  if (command.id == protocol::CommandId::acl_replace) {
    const auto line = std::ranges::find(args, name, protocol::name_in_line);
    if (line == args.end()) return name != kDefaultUser;
    const Result<protocol::User> replaced = protocol::User::parse(*line);
    return replaced.ok() && shuts_out(*replaced);
  }
  const protocol::UserRef known = args[0] == name ? logins.user_named(name) : nullptr;
  if (known == nullptr) return false;
  protocol::User changed = *known;
  return changed.apply(args.subspan(2)).ok() && shuts_out(changed);
}

}  // namespace chainring::session
