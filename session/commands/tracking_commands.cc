// CLIENT TRACKING, CACHING, TRACKINGINFO and GETREDIR, and what clients are told of changed keys.

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <utility>

#include "base/text.h"
#include "protocol/reply.h"
#include "protocol/wire/transaction.h"
#include "session/commands/commands.h"
#include "session/session.h"

namespace chainring::session {
namespace {

using protocol::CommandId;
using protocol::ReplyWriter;
using protocol::RespVersion;
using Kind = protocol::ChannelKind;
using Mode = Tracking::Mode;

constexpr std::string_view kNoSuchClient = "ERR The client ID you want redirect to does not exist";

std::string overlap(std::string_view prefix, std::string_view kind, std::string_view other) {
  return concat("ERR Prefix '", prefix, "' overlaps with ", kind, " prefix '", other,
                "'. Prefixes for a single client must not overlap.");
}

bool overlaps(std::string_view one, std::string_view other) { return one.starts_with(other) || other.starts_with(one); }

// The options behind ON or OFF. Returns the error, or empty.
std::string parse_options(Session& session, std::span<const std::string_view> options, Mode& mode) {
  for (size_t i = 0; i < options.size(); ++i) {
    const std::string_view option = options[i];
    const bool more = i + 1 < options.size();
    if (equals_ignoring_case(option, "redirect") && more) {
      if (mode.redirect != 0) return "ERR A client can only redirect to a single other client";
      const auto id = parse_int(options[++i]);
      if (!id) return std::string(protocol::errors::kNotInteger);
      mode.redirect = static_cast<ClientId>(*id);
      mode.elsewhere = !session.has(mode.redirect);
      if (mode.elsewhere && !session.backend().gathers(CommandId::client_list)) return std::string(kNoSuchClient);
    } else if (equals_ignoring_case(option, "bcast")) {
      mode.broadcasts = true;
    } else if (equals_ignoring_case(option, "optin")) {
      mode.opts_in = true;
    } else if (equals_ignoring_case(option, "optout")) {
      mode.opts_out = true;
    } else if (equals_ignoring_case(option, "noloop")) {
      mode.no_loop = true;
    } else if (equals_ignoring_case(option, "prefix") && more) {
      mode.prefixes.emplace_back(options[++i]);
    } else {
      return std::string(protocol::errors::kSyntax);
    }
  }
  return {};
}

// Why the client may not track so; empty when it may. `present`: its mode so far, or nullptr.
std::string refuse_mode(const Mode& mode, const Mode* present) {
  if (!mode.broadcasts && !mode.prefixes.empty()) return "ERR PREFIX option requires BCAST mode to be enabled";
  if (present != nullptr && present->broadcasts != mode.broadcasts) {
    return "ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling it "
           "with a different mode.";
  }
  if (mode.broadcasts && (mode.opts_in || mode.opts_out)) return "ERR OPTIN and OPTOUT are not compatible with BCAST";
  if (mode.opts_in && mode.opts_out) return "ERR You can't specify both OPTIN mode and OPTOUT mode";
  const bool switches =
      present != nullptr && ((mode.opts_in && present->opts_out) || (mode.opts_out && present->opts_in));
  if (switches) {
    return "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then re-enabling it "
           "with a different mode.";
  }
  for (size_t i = 0; i < mode.prefixes.size(); ++i) {
    const std::string& prefix = mode.prefixes[i];
    if (present != nullptr) {
      for (const std::string& other : present->prefixes) {
        if (overlaps(prefix, other)) return overlap(prefix, "an existing", other);
      }
    }
    for (size_t j = i + 1; j < mode.prefixes.size(); ++j) {
      if (overlaps(prefix, mode.prefixes[j])) return overlap(prefix, "another provided", mode.prefixes[j]);
    }
  }
  return {};
}

std::vector<std::string> keys_of(const protocol::CommandSpec& command, std::span<const std::string_view> args) {
  std::vector<size_t> positions;
  protocol::key_positions(command, args, positions);
  std::vector<std::string> keys;
  for (const size_t position : positions) keys.emplace_back(args[position]);
  return keys;
}

void caching(CommandContext& call) {
  Mode* const mode = call.session.tracking().mode(call.client.id);
  if (mode == nullptr || !(mode->opts_in || mode->opts_out)) {
    if (mode == nullptr || !mode->broadcasts) {
      return call.reply.error(
          "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode "
          "enabled");
    }
  }
  const bool yes = equals_ignoring_case(call.args[2], "yes");
  if (!yes && !equals_ignoring_case(call.args[2], "no")) return call.reply.error(protocol::errors::kSyntax);
  if (yes && !mode->opts_in) {
    return call.reply.error("ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.");
  }
  if (!yes && !mode->opts_out) {
    return call.reply.error("ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.");
  }
  mode->caching = true;
  call.reply.ok();
}

void getredir(CommandContext& call) {
  const Mode* const mode = call.session.tracking().mode(call.client.id);
  call.reply.integer(mode == nullptr ? -1 : static_cast<int64_t>(mode->redirect));
}

void trackinginfo(CommandContext& call) {
  const Mode* const mode = call.session.tracking().mode(call.client.id);
  std::vector<std::string_view> flags = {mode == nullptr ? "off" : "on"};
  const Mode shown = mode == nullptr ? Mode() : *mode;
  if (shown.broadcasts) flags.emplace_back("bcast");
  if (shown.opts_in) flags.emplace_back("optin");
  if (shown.opts_in && shown.caching) flags.emplace_back("caching-yes");
  if (shown.opts_out) flags.emplace_back("optout");
  if (shown.opts_out && shown.caching) flags.emplace_back("caching-no");
  if (shown.no_loop) flags.emplace_back("noloop");
  if (call.session.is_broken(shown)) flags.emplace_back("broken_redirect");
  call.reply.map(3);
  call.reply.bulk("flags");
  call.reply.set(flags.size());
  for (const std::string_view flag : flags) call.reply.bulk(flag);
  call.reply.bulk("redirect");
  call.reply.integer(mode == nullptr ? -1 : static_cast<int64_t>(shown.redirect));
  call.reply.bulk("prefixes");
  call.reply.array(shown.prefixes.size());
  for (const std::string& prefix : shown.prefixes) call.reply.bulk(prefix);
}

}  // namespace

void add_tracking_commands(HandlerTable& table) {
  set_handler(table, CommandId::client_caching, caching);
  set_handler(table, CommandId::client_getredir, getredir);
  set_handler(table, CommandId::client_trackinginfo, trackinginfo);
}

// Who is told of prefixes waits until all nodes know them, like a subscriber.
void Session::track(Client& client, std::span<const std::string_view> args) {
  const bool on = equals_ignoring_case(args[2], "on");
  if (!on && !equals_ignoring_case(args[2], "off")) return answer_error(client, protocol::errors::kSyntax);
  if (!backend_.carries_channels()) {
    return answer_error(client, "ERR clients track keys at routers and nodes, not at coordinators");
  }
  Mode mode;
  std::string error = parse_options(*this, args.subspan(3), mode);
  if (error.empty() && on) error = refuse_mode(mode, tracking_.mode(client.id));
  if (!error.empty()) return answer_error(client, error);
  if (!on) {
    stop_tracking(client.id);
    return answer(client, "+OK\r\n");
  }
  if (mode.elsewhere) return find_elsewhere(client, std::move(mode));
  start_tracking(client, open_position(client), std::move(mode));
}

void Session::start_tracking(Client& client, uint64_t position, Mode mode) {
  const Mode* const present = tracking_.mode(client.id);
  if (mode.broadcasts && mode.prefixes.empty()) mode.prefixes.emplace_back();
  for (const std::string& prefix : mode.prefixes) {
    static_cast<void>(subscriptions_.add(client.id, Kind::prefix, prefix));
  }
  if (present != nullptr) mode.prefixes.insert(mode.prefixes.end(), present->prefixes.begin(), present->prefixes.end());
  std::sort(mode.prefixes.begin(), mode.prefixes.end());
  mode.prefixes.erase(std::unique(mode.prefixes.begin(), mode.prefixes.end()), mode.prefixes.end());
  const bool waits = mode.broadcasts;
  tracking_.start(client.id, std::move(mode));
  if (!waits) return complete(client, position, "+OK\r\n");
  unconfirmed_.push_back({subscriptions_.next_version(), {client.id, position}, "+OK\r\n"});
}

// Asks the other processes for the client that is to be told.
void Session::find_elsewhere(Client& client, Mode mode) {
  const std::string id = concat(mode.redirect);
  const std::array<std::string_view, 4> args = {"CLIENT", "LIST", "ID", id};
  std::string bytes;
  protocol::append_request(bytes, args);
  Awaited found;
  found.position = open_position(client);
  found.what = Awaited::For::redirect;
  found.mode = std::move(mode);
  const Ticket ticket{client.id, found.position};
  const bool alone = client.replies.is_first(ticket.position);
  wait_for_reply(client, std::move(found));
  current_ = &client;
  backend_.request({ticket, &protocol::command(CommandId::client_list), args, bytes, client.db, RespVersion::resp2,
                    now_.mono, alone});
  current_ = nullptr;
}

void Session::on_found(Client& client, std::string_view reply) {
  Awaited awaited = take_awaited(client);
  if (reply.starts_with('$') && !reply.starts_with("$0")) {
    return start_tracking(client, awaited.position, std::move(awaited.mode));
  }
  complete(client, awaited.position, protocol::error_reply(kNoSuchClient));
}

void Session::stop_tracking(ClientId client) {
  tracking_.stop(client);
  for (const std::string& prefix : subscriptions_.names(client, Kind::prefix)) {
    subscriptions_.remove(client, Kind::prefix, prefix);
  }
}

// Returns whether the client caches what it reads now. It has one word for one command.
bool Session::caches_reads(ClientId client) {
  Mode* const mode = tracking_.mode(client);
  if (mode == nullptr || mode->broadcasts) return false;
  const bool said = std::exchange(mode->caching, false);
  return mode->opts_in ? said : !(mode->opts_out && said);
}

bool Session::track_request(Ticket ticket, const protocol::CommandSpec& command,
                            std::span<const std::string_view> args) {
  if (!tracks(ticket.client)) return false;
  if (command.id == CommandId::flushall || command.id == CommandId::flushdb) {
    tracking_.write_all(ticket.client, ticket.position);
  }
  if (!protocol::takes_keys(command)) return false;
  const bool caches = caches_reads(ticket.client);
  const bool runs_script = protocol::runs_script(command);
  std::vector<std::string> keys = keys_of(command, args);
  if (keys.empty() && !runs_script) return false;
  if (protocol::may_write(command)) tracking_.write(ticket.client, ticket.position, keys);
  if (!caches) return false;
  if (runs_script) {
    tracking_.read_by_script(ticket.client, ticket.position, std::move(keys));
    return true;
  }
  if (!command.has(protocol::kReadonly)) return false;
  tracking_.read(ticket.client, ticket.position, std::move(keys));
  if (protocol::touches_other_keys(command)) tracking_.distrust(ticket.client, ticket.position);
  return true;
}

bool Session::track_transaction(Ticket ticket, std::string_view payload) {
  if (!tracks(ticket.client)) return false;
  const Result<protocol::Transaction> transaction = protocol::parse_transaction(payload, 0);
  ASSERT(transaction.ok(), "the session queues whole commands");
  std::vector<std::string> read;
  std::vector<std::string> written;
  std::vector<std::string> named;  // by scripts
  bool runs_scripts = false;
  for (const protocol::QueuedCommand& command : transaction->commands) {
    const std::vector<std::string> keys = keys_of(*command.spec, command.args);
    if (protocol::runs_script(*command.spec)) {
      runs_scripts = true;
      named.insert(named.end(), keys.begin(), keys.end());
    }
    if (command.spec->has(protocol::kReadonly)) read.insert(read.end(), keys.begin(), keys.end());
    if (protocol::may_write(*command.spec)) written.insert(written.end(), keys.begin(), keys.end());
  }
  if (!written.empty()) tracking_.write(ticket.client, ticket.position, std::move(written));
  if (!caches_reads(ticket.client) || (read.empty() && !runs_scripts)) return false;
  tracking_.read(ticket.client, ticket.position, std::move(read));
  if (runs_scripts) tracking_.read_by_script(ticket.client, ticket.position, std::move(named));
  return true;
}

bool Session::tracks(ClientId client) { return tracking_.mode(client) != nullptr; }

void Session::tell_behind_reply(const Client& client, uint64_t position, bool failed) {
  const Tracking::Forgotten forgotten = tracking_.answered(client.id, position, failed);
  if (forgotten.all) return tell_to_forget(client.id, nullptr);
  if (!forgotten.keys.empty()) tell_changes(client.id, forgotten.keys);
}

void Session::tell_changes(ClientId client, const std::vector<std::string>& keys) {
  for (const std::vector<std::string>& message : tracking_.messages(client, keys)) tell_to_forget(client, &message);
}

// `keys` is nullptr for all keys.
void Session::tell_to_forget(ClientId client, const std::vector<std::string>* keys) {
  const Mode* const mode = tracking_.mode(client);
  if (mode == nullptr) return;
  // FLUSHALL and lost heads concern many slots, one after the other. Who has heard nothing since has nothing to forget.
  if (Client* const reader = find(client); keys == nullptr && reader != nullptr) {
    if (std::exchange(reader->forgot_all_at, reader->completed) == reader->completed) return;
  }
  const ClientId told = mode->redirect == 0 ? client : mode->redirect;
  if (mode->elsewhere) {
    redirected_.push_back({client, told, keys == nullptr, keys == nullptr ? std::vector<std::string>() : *keys});
  } else if (const Client* const receiver = find(told)) {
    tell_changed(*receiver, mode->redirect != 0, keys);
  } else {
    redirect_is_broken(client, told);
  }
}

// `instead`: of another client, that caches the keys.
void Session::tell_changed(const Client& receiver, bool instead, const std::vector<std::string>* keys) {
  std::string text;
  ReplyWriter message(text, receiver.resp);
  if (receiver.resp == RespVersion::resp3) {
    message.push(2);
    message.bulk("invalidate");
  } else if (instead && subscriptions_.any(receiver.id)) {
    message.array(3);
    message.bulk("message");
    message.bulk("__redis__:invalidate");
  } else {
    return;
  }
  if (keys == nullptr) {
    message.null();
  } else {
    message.array(keys->size());
    for (const std::string& key : *keys) message.bulk(key);
  }
  push(receiver.id, text);
}

bool Session::tell_redirected(const protocol::Redirected& redirected) {
  const Client* const receiver = find(redirected.told);
  if (receiver == nullptr) return false;
  tell_changed(*receiver, true, redirected.all ? nullptr : &redirected.keys);
  return true;
}

void Session::redirect_is_broken(ClientId reader, ClientId told) {
  Mode* const mode = tracking_.mode(reader);
  if (mode == nullptr || mode->redirect != told) return;
  mode->broken = true;
  const Client* const client = find(reader);
  if (client == nullptr || client->resp == RespVersion::resp2) return;
  std::string text;
  ReplyWriter broken(text, client->resp);
  broken.push(2);
  broken.bulk("tracking-redir-broken");
  broken.id(told);
  push(reader, text);
}

void Session::invalidate(const protocol::Invalidated& invalidated) {
  if (invalidated.all) {
    tracking_.note_all_changed();
    for (const ClientId client : tracking_.all_clients()) {
      if (!tracking_.tells_all_behind(client)) tell_to_forget(client, nullptr);
    }
    return;
  }
  std::map<ClientId, std::vector<std::string>> told;
  for (const protocol::Invalidated::Key& changed : invalidated.keys) {
    std::vector<ClientId> clients = tracking_.changed(changed.key);
    for (const ClientId client : tracking_.broadcast(changed.key)) clients.push_back(client);
    for (const ClientId client : clients) {
      const bool own = client == changed.by;
      const bool silent = own && tracking_.mode(client)->no_loop;
      if (silent || (own && tracking_.tells_behind(client, changed.key))) continue;
      told[client].emplace_back(changed.key);
    }
  }
  for (const auto& [client, keys] : told) tell_changes(client, keys);
}

void Session::forget_keys(const std::function<bool(std::string_view key)>& gone) {
  for (const auto& [client, keys] : tracking_.forget_if(gone)) tell_to_forget(client, &keys);
}

}  // namespace chainring::session
