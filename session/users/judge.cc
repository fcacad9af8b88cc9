#include "session/users/judge.h"

#include "base/text.h"
#include "protocol/command/sentinel.h"
#include "protocol/wire/transaction.h"
#include "session/client/connections.h"

namespace chainring::session {
namespace {

using protocol::CommandId;
using protocol::CommandSpec;
using protocol::Denial;

constexpr std::string_view kNoContact =
    "CLUSTERDOWN this process cannot check your rights without the leading coordinator, and the command was not "
    "executed; retry";

struct Credentials {
  std::string_view user, password;
};

std::optional<Credentials> credentials_in(const CommandSpec& command, std::span<const std::string_view> args) {
  if (command.id == CommandId::auth) return Credentials{args.size() > 2 ? args[1] : kDefaultUser, args.back()};
  if (command.id != CommandId::hello) return std::nullopt;
  for (size_t i = 2; i + 2 < args.size(); i += 2) {
    if (equals_ignoring_case(args[i], "auth")) return Credentials{args[i + 1], args[i + 2]};
  }
  return std::nullopt;
}

// No node or leader sees these commands, so none could bounce them. Sentinel clients need their answers during outages.
bool is_local_administration(const CommandSpec& command) {
  return command.has(protocol::kAdmin) && command.routing == protocol::Routing::session &&
         !protocol::is_sentinel_query(command.id);
}

// Clients need these to connect, and to find a process that serves. They tell no more than the public page does. The
// role itself decides who may send the commands of a recovery, which come while there is no leader.
bool never_waits(CommandId id) {
  using enum CommandId;
  constexpr std::array kCommands = {ping,           echo,          info,         role,
                                    select,         readonly,      client_id,    client_setinfo,
                                    client_setname, cluster_info,  cluster_myid, cluster_nodes,
                                    cluster_shards, cluster_slots, ring_table,   ring_recover};
  return std::ranges::count(kCommands, id) > 0 || protocol::is_sentinel_query(id);
}

// A guarded write tells its client who holds the lock [lock-rights].
std::optional<Denial> judge_guard(const Client& client, const CommandSpec& command) {
  if (!client.options.guarded || !protocol::may_write(command) || protocol::publishes(command)) return std::nullopt;
  const protocol::ConnectionGuard guard = *protocol::parse_guard_name(client.options.name);
  const std::string_view args[] = {"LOCK", "GUARD", guard.name, guard.owner};
  return client.login.user->rights().judge_part(command, protocol::command(CommandId::lock_guard), args);
}

// Judges a command that is sent on behalf of the client's command `sent`. Those of an EXEC are the client's own, except
// that a router may have added a guard, or replaced EVALSHA by EVAL.
std::optional<Denial> judge_again(const protocol::Rights& rights, const CommandSpec& sent, const CommandSpec& part,
                                  std::span<const std::string_view> args) {
  if (sent.id == part.id) return rights.judge(part, args);
  if (sent.id != CommandId::exec || part.id == CommandId::lock_guard) return rights.judge_part(sent, part, args);
  std::optional<Denial> denial = rights.judge(part, args);
  if (!denial || (part.id != CommandId::eval && part.id != CommandId::eval_ro)) return denial;
  const CommandId by_name = part.id == CommandId::eval ? CommandId::evalsha : CommandId::evalsha_ro;
  return rights.judge_part(protocol::command(by_name), part, args);
}

std::optional<Denial> judge_again(const protocol::Rights& rights, const CommandSpec& sent, const RawRequest& request) {
  if (!rights.allows(sent)) return Denial{Denial::Reason::command, std::string(sent.name)};
  if (request.is_transaction) {
    const Result<protocol::Transaction> transaction = protocol::parse_transaction(request.bytes, 0);
    if (!transaction.ok()) return std::nullopt;  // its receiver refuses it
    for (const protocol::QueuedCommand& queued : transaction->commands) {
      if (auto denial = judge_again(rights, sent, *queued.spec, queued.args)) return denial;
    }
    return std::nullopt;
  }
  protocol::RequestParser parser;
  const bool is_whole = parser.parse(request.bytes) == protocol::RequestParser::State::ready && !parser.args().empty();
  const CommandSpec* const part = is_whole ? protocol::find_command(parser.args()) : nullptr;
  if (part == nullptr || !protocol::arity_fits(*part, parser.args().size())) return std::nullopt;  // the same
  return judge_again(rights, sent, *part, parser.args());
}

// The command that the client has sent for this position; nullptr if its reply has left.
const CommandSpec* sent_at(const Client& client, uint64_t position) {
  const CommandId id = position < client.replies.head() ? CommandId::count_ : client.arrivals.command_at(position);
  return id == CommandId::count_ ? nullptr : &protocol::command(id);
}

}  // namespace

const protocol::UserRef& nobody() {
  static const protocol::UserRef user = std::make_shared<const protocol::User>(std::string(protocol::kNobody));
  return user;
}

// ---- new requests ---------------------------------------------------------------------------------------------------

Judge::Knowledge Judge::knowledge() const {
  if (!env_.users.is_known()) return Knowledge::none;
  return env_.users.is_current(env_.now.mono) ? Knowledge::current : Knowledge::doubtful;
}

// A name or password that this process's settings do not have may be in the list that is about to come.
bool Judge::needs_list_to_log_in(const CommandSpec& command, std::span<const std::string_view> args) const {
  const std::optional<Credentials> given = credentials_in(command, args);
  return given && !env_.users.is_known() && (given->user != kDefaultUser || !logins_.is_requirepass(given->password));
}

bool Judge::needs_newer_list(const Client& client, const CommandSpec& command,
                             std::span<const std::string_view> args) const {
  if (env_.users.is_current(env_.now.mono) || client.login.is_built_in) return false;
  if (command.has(protocol::kNoAuth)) return needs_list_to_log_in(command, args);
  if (never_waits(command.id) || env_.role.is_sentinel) return false;
  if (env_.role.speaks_cluster || (env_.role.fronts_cluster && !env_.users.is_known())) return true;
  if (command.id != CommandId::exec || !client.transaction.open()) return is_local_administration(command);
  return client.transaction.any_command([](const auto& queued, auto) { return is_local_administration(queued); });
}

// A held client is not read, so `active_at` stays the time at which the request came. A pipeline therefore waits once.
bool Judge::hold_back(Client& client, const CommandSpec& command, std::span<const std::string_view> args) {
  if (!needs_newer_list(client, command, args)) return false;
  const Micros until = client.active_at + env_.settings.number(Setting::request_timeout_ms) * kMicrosPerMilli;
  if (until <= env_.now.mono) return false;
  waited_with_ = waiting_.empty() ? knowledge() : std::min(waited_with_, knowledge());
  waiting_.emplace(until, client.id);
  connections_.hold(client, HoldReason::users);
  return true;
}

std::string Judge::refusal(const Client& client, const CommandSpec& command, std::span<const std::string_view> args) {
  if (needs_newer_list(client, command, args)) {
    const std::optional<Credentials> given = credentials_in(command, args);
    if (!given || given->user != kDefaultUser) return std::string(kNoContact);
  }
  if (!client.login.is_limited) return {};
  std::optional<Denial> denial = client.login.user->rights().judge(command, args);
  if (!denial) denial = judge_guard(client, command);
  if (!denial) return {};
  log_.note(client, *denial);
  return denial->error(client.login.name());
}

void Judge::tick() {
  if (waiting_.empty()) return;
  const bool knows_more = knowledge() > waited_with_;
  while (!waiting_.empty() && (knows_more || waiting_.begin()->first <= env_.now.mono)) {
    Client* const client = connections_.find(waiting_.begin()->second);
    waiting_.erase(waiting_.begin());
    if (client != nullptr) connections_.release(*client, HoldReason::users);
  }
}

Micros Judge::next_tick() const {
  if (waiting_.empty()) return kNever;
  return knowledge() > waited_with_ ? 0 : waiting_.begin()->first;
}

// ---- requests that have not begun -----------------------------------------------------------------------------------

std::string Judge::refusal_now(Ticket ticket, const RawRequest& request) const {
  const Client* const client = connections_.find(ticket.client);
  if (client == nullptr || !client->login.is_limited || ticket.position >= client->login.doubted_below) return {};
  const CommandSpec* const sent = sent_at(*client, ticket.position);
  if (sent == nullptr) return std::string(protocol::errors::kRightRevoked);
  const std::optional<Denial> denial = judge_again(client->login.user->rights(), *sent, request);
  return denial ? denial->error(client->login.name()) : std::string();
}

protocol::UserRef Judge::user_of_scripts(Ticket ticket) const {
  const Client* const client = connections_.find(ticket.client);
  if (client == nullptr) return ticket.client == 0 ? nullptr : nobody();
  if (!client->login.is_limited) return nullptr;
  const CommandSpec* const sent = sent_at(*client, ticket.position);
  const bool may_run_scripts = sent == nullptr || sent->id == CommandId::exec || protocol::runs_script(*sent);
  if (may_run_scripts) return client->login.user;
  // The refusal of these commands names keys only to some users [names-need-rights].
  return sent->id == CommandId::ring_rules || sent->id == CommandId::ring_locks ? client->login.user : nullptr;
}

bool Judge::is_orphan(Ticket ticket) const {
  return ticket.client != 0 && connections_.find_alive(ticket.client) == nullptr;
}

}  // namespace chainring::session
