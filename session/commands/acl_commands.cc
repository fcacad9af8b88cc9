// The reading half of ACL: there is one user, who may do everything.

#include <openssl/evp.h>

#include <span>

#include "base/check.h"
#include "base/hex_bytes.h"
#include "protocol/command/command_docs.h"
#include "session/commands/commands.h"

namespace chainring::session {
namespace {

using protocol::CommandId;

std::string sha256_of(std::string_view text) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  unsigned int size = 0;
  const int made = EVP_Digest(text.data(), text.size(), digest.data(), &size, EVP_sha256(), nullptr);
  ASSERT(made == 1, "SHA-256 is always available");
  return hex_of_bytes(std::span(digest).first(size));
}

void whoami(CommandContext& call) { call.reply.bulk(kDefaultUser); }

void name_users(CommandContext& call) {
  call.reply.array(1);
  call.reply.bulk(kDefaultUser);
}

void list_users(CommandContext& call) {
  const std::string_view password = call.clients.env().settings.text(Setting::requirepass);
  call.reply.array(1);
  call.reply.bulk(concat("user ", kDefaultUser, " on ", password.empty() ? "nopass" : concat('#', sha256_of(password)),
                         " ~* &* +@all"));
}

void getuser(CommandContext& call) {
  if (call.args[2] != kDefaultUser) return call.reply.null();
  const std::string_view password = call.clients.env().settings.text(Setting::requirepass);
  call.reply.map(6);
  call.reply.bulk("flags");
  call.reply.set(password.empty() ? 2 : 1);
  call.reply.bulk("on");
  if (password.empty()) call.reply.bulk("nopass");
  call.reply.bulk("passwords");
  call.reply.array(password.empty() ? 0 : 1);
  if (!password.empty()) call.reply.bulk(sha256_of(password));
  constexpr std::array<std::string_view, 6> kRights = {"commands", "+@all", "keys", "~*", "channels", "&*"};
  for (const std::string_view word : kRights) call.reply.bulk(word);
  call.reply.bulk("selectors");
  call.reply.array(0);
}

void list_categories(CommandContext& call) { protocol::answer_categories(call.args.subspan(2), call.reply); }

}  // namespace

void add_acl_commands(HandlerTable& table) {
  set_handler(table, CommandId::acl_cat, list_categories);
  set_handler(table, CommandId::acl_getuser, getuser);
  set_handler(table, CommandId::acl_list, list_users);
  set_handler(table, CommandId::acl_users, name_users);
  set_handler(table, CommandId::acl_whoami, whoami);
}

}  // namespace chainring::session
