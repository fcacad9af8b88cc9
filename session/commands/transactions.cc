#include "session/commands/transactions.h"

#include "base/bytes.h"
#include "protocol/command/backup.h"
#include "session/commands/commands.h"
#include "session/diagnostics/flush_log.h"
#include "session/quarantine/quarantine.h"

namespace chainring::session {
namespace {

using protocol::CommandId;
using protocol::CommandSpec;
using protocol::ReplyWriter;

constexpr std::string_view kAborted = "EXECABORT Transaction discarded because of previous errors.";
constexpr std::string_view kAbortedBecause = "EXECABORT Transaction discarded because of: ";
constexpr std::string_view kNotAllowed = "ERR Command not allowed inside a transaction";
constexpr std::string_view kTooManyReports =
    "ERR too many administrative commands in one transaction; send them outside MULTI";

// Whether the Backend answers one of the session's commands for the whole cluster, also in a transaction.
bool asks_cluster(const RoleTraits& role, const CommandSpec& command) {
  return role.fronts_cluster &&
         (command.has(protocol::kSetsForAll) || command.id == CommandId::info || protocol::is_backup(command.id));
}

// These commands of an EXEC run one by one, and their user may lose a right meanwhile. Returns the error reply then.
std::string revoked_reply(const Client& client, const CommandSpec& command, std::span<const std::string_view> args) {
  if (!client.login.is_limited) return {};
  const std::optional<protocol::Denial> denial = client.login.user->rights().judge(command, args);
  return denial ? protocol::error_reply(denial->error(client.login.name())) : std::string();
}

void multi(CommandContext& call) {
  if (call.client.transaction.open()) return call.reply.error("ERR MULTI calls can not be nested");
  call.client.transaction.open_queue();
  call.reply.ok();
}

void discard(CommandContext& call) {
  if (!call.client.transaction.open()) return call.reply.error("ERR DISCARD without MULTI");
  call.client.transaction = {};
  call.reply.ok();
}

void unwatch(CommandContext& call) {
  call.client.transaction.unwatch();
  call.reply.ok();
}

// The bytes of a bulk string; nullopt for any other reply.
std::optional<std::string> bulk_of(std::string_view reply) {
  protocol::ReplyValue value;
  const protocol::ReplyExtent extent = protocol::parse_reply(reply, value);
  if (extent.state != protocol::ReplyExtent::State::ready || value.kind != protocol::ReplyValue::Kind::bulk) {
    return std::nullopt;
  }
  return std::move(value.text);
}

}  // namespace

std::string not_in_transaction(const CommandSpec& command) {
  if (command.name.starts_with("lock|")) {
    return concat("ERR '", command.name, "' cannot be part of a transaction: of the LOCK commands, only GUARD can");
  }
  return concat("ERR '", command.name, "' cannot be part of a transaction: it does not operate on keys of one slot");
}

void add_transaction_commands(HandlerTable& table) {
  set_handler(table, CommandId::multi, multi);
  set_handler(table, CommandId::discard, discard);
  set_handler(table, CommandId::unwatch, unwatch);
}

std::string Transactions::fail(Client& client, const CommandSpec* command, std::string error) {
  if (command == nullptr || command->id != CommandId::exec) {
    client.transaction.fail();
    return error;
  }
  client.transaction = {};
  constexpr std::string_view kPlainCode = "ERR ";
  return concat(kAbortedBecause, std::string_view(error).substr(error.starts_with(kPlainCode) ? kPlainCode.size() : 0));
}

// Whether keys of this place may be watched or queued together with the present ones. A command without keys always
// may.
bool Transactions::admits(const Transaction& transaction, std::optional<Place> place) const {
  const std::optional<Place> first = transaction.first_place();
  return !place || !first || env_.backend.joins(*first, *place);
}

void Transactions::queue(Client& client, const CommandSpec& command, std::span<const std::string_view> args) {
  Transaction& transaction = client.transaction;
  const auto refuse = [&](std::string_view error) {
    transaction.fail();
    connections_.answer_error(client, error);
  };
  const bool asks = asks_cluster(env_.role, command);
  const bool own = !asks && find_handler(command.id) != nullptr;
  const bool wide = asks || command.has(protocol::kManagesScripts);
  // Its confirmation comes later than the others' replies.
  const bool subscribes = !own && (command.id == CommandId::client_tracking ||
                                   (command.has(protocol::kPubSub) && command.routing == protocol::Routing::session));
  if (subscribes || command.has(protocol::kNoMulti | protocol::kNotQueued)) return refuse(kNotAllowed);
  if (wide) {
    if (const std::string refusal = transaction.refuse_wide(command); !refusal.empty()) return refuse(refusal);
  }
  if (const size_t cost = own ? TurnLine::cost_of_report(command, connections_.by_id().size()) : 0; cost > 0) {
    if (transaction.own_cost() >= TurnLine::kBudgetBytes) return refuse(kTooManyReports);  // [clients-yield]
    transaction.add_own_cost(cost);
  }
  CommandPlacement where;
  if (!own && !wide) where = env_.backend.placement(command, args);
  if (!own && !wide && !where.place) return refuse(where.refusal);
  if (where.anywhere) transaction.suggest(*std::exchange(where.place, std::nullopt));
  if (!admits(transaction, where.place)) return refuse(protocol::errors::kCrossSlot);
  const bool grows = command.has(protocol::kDenyOom);
  if (grows && where.place && env_.backend.is_out_of_memory(*where.place))
    return refuse(protocol::errors::kOutOfMemory);
  const protocol::RequestSize size = transaction.size_with(command, args);
  const MemoryBudget& budget = env_.settings.memory_budget();
  const std::string too_large = protocol::size_refusal(size, budget.clients);
  if (!too_large.empty()) return refuse(too_large);
  if (std::cmp_greater(size.bytes, budget.one_client())) {
    transaction = {};
    transaction.open_queue();
    return refuse(concat("OOM the transaction is larger than the ", budget.clients,
                         " bytes that this process has for its clients; split it, or give the process more memory"));
  }
  // A failed transaction will not run, so its commands need not be kept.
  if (!transaction.failed() && wide) transaction.queue_wide(command, args);
  if (!transaction.failed() && !wide) transaction.queue(command, args, own, where.place, where.spans);
  connections_.answer(client, "+QUEUED\r\n");
}

void Transactions::exec(Client& client) {
  Transaction& transaction = client.transaction;
  if (!transaction.open()) return connections_.answer_error(client, "ERR EXEC without MULTI");
  if (transaction.failed()) {
    transaction = {};
    return connections_.answer_error(client, kAborted);
  }
  const uint64_t position = connections_.open_position(client);
  if (transaction.watch_lost()) {
    std::string null;
    ReplyWriter(null, client.options.resp).null_array();
    return finish_exec(client, position, null);
  }
  if (client.executing == nullptr) client.executing = std::make_unique<Client::CommandsByExec>();
  // An EXEC that was answered without an array has left its entry behind.
  client.executing->erase(client.executing->begin(), client.executing->lower_bound(client.replies.head()));
  client.executing->emplace(position, transaction.command_ids());
  run_queued(client, position);
}

// Asks for the next command that concerns the whole cluster.
void Transactions::ask_wide(Client& client, uint64_t position) {
  const std::string bytes(client.transaction.next_wide());
  protocol::RequestParser parser;
  ASSERT(parser.parse(bytes) == protocol::RequestParser::State::ready, "only whole requests are queued");
  connections_.wait_for_reply(client, {position, Awaited::For::wide});
  const CommandSpec& command = *protocol::find_command(parser.args());
  if (const std::string error = revoked_reply(client, command, parser.args()); !error.empty())
    return on_reply(client, error);
  connections_.ask(client, connections_.request_of(client, position, command, parser.args(), bytes));
}

void Transactions::continue_exec(Client& client) {
  const Activity activity(client.transaction);
  const Awaited awaited = connections_.take_awaited(client);
  if (awaited.what == Awaited::For::exec) return finish_exec(client, awaited.position, *awaited.reply);
  client.transaction.answer_wide(*awaited.reply);
  run_queued(client, awaited.position);
}

// Sends the wide commands one by one, then those that have a place.
void Transactions::run_queued(Client& client, uint64_t position) {
  Transaction& transaction = client.transaction;
  if (!transaction.next_wide().empty()) return ask_wide(client, position);
  if (!transaction.asks_place()) return finish_exec(client, position, "*0\r\n");

  const auto owner = offer(transaction.take_payload(client.options.db, env_.settings.number(Setting::databases)));
  const std::string_view payload = *owner;
  // From here on the transaction lacks the session's own commands, so it may have another digest [router-crash-once].
  const RawRequest raw{payload, true};
  if (const Quarantine::Entry* const crash = env_.quarantine.find(raw))
    return finish_exec(client, position, protocol::error_reply(env_.quarantine.refusal(*crash)));
  const Activity activity(raw);
  client.window.add_requests(payload.size(), position + 1);
  client.memory.exceeds_budget = false;
  const bool tracks = tracking_.tracks(client.id);
  const protocol::LazyTransaction lazy(payload, client.options.db);
  if (transaction.covers_keyspace()) log_flushes(env_, client, lazy);
  const ClientTransaction request{{client.id, position},
                                  *transaction.place(),
                                  transaction.writes(),
                                  payload,
                                  client.options.db,
                                  client.options.resp,
                                  env_.now.mono,
                                  transaction.runs_scripts(),
                                  transaction.spans(),
                                  client.replies.is_first(position),
                                  tracks && tracking_.track_transaction({client.id, position}, lazy),
                                  tracks,
                                  client.options.guard(),
                                  transaction.publishes(),
                                  &lazy};
  if (request.writes && request.spans) client.written.add_all();
  if (request.writes && !request.spans) client.written.add(request.place);
  if (transaction.has_own()) {
    connections_.wait_for_reply(client, {position, Awaited::For::exec});
  } else {
    transaction = {};
  }
  env_.backend.transaction(request);
}

void Transactions::finish_exec(Client& client, uint64_t position, std::string_view reply) {
  size_t wide = 0;
  const auto run = [&](const CommandSpec& command, auto args) {
    const bool own = !asks_cluster(env_.role, command) && find_handler(command.id) != nullptr;
    if (!own) return client.transaction.wide_replies()[wide++];
    std::string error = revoked_reply(client, command, args);
    return error.empty() ? run_own_(client, args) : error;
  };
  const auto is_muted = [&client] { return client.options.replies_off || client.options.skip_this; };
  const bool was_muted = is_muted();
  const std::string merged = client.transaction.merge(reply, run, is_muted);
  client.transaction = {};
  if (client.awaited) connections_.take_awaited(client);
  tracking_.complete(client, position, was_muted ? reply : merged);
  // The position of EXEC stays muted, but the client gets what follows a queued CLIENT REPLY ON.
  if (was_muted && !merged.empty()) connections_.push(client.id, merged);
}

void Transactions::watch(Client& client, const CommandSpec& command, std::span<const std::string_view> args,
                         std::string_view bytes) {
  Transaction& transaction = client.transaction;
  if (transaction.open()) return connections_.answer_error(client, "ERR WATCH inside MULTI is not allowed");
  const auto refuse = [&](std::string_view error) {
    transaction.lose_watch();
    connections_.answer_error(client, error);
  };
  const CommandPlacement where = env_.backend.placement(command, args);
  if (!where.place) return refuse(where.refusal);
  if (!admits(transaction, where.place)) return refuse(protocol::errors::kCrossSlot);
  const size_t keys = args.size() - 1;
  if (transaction.watched() + keys > protocol::kWatchedKeysMax) {
    return refuse(concat("ERR a client may watch at most ", protocol::kWatchedKeysMax, " keys"));
  }
  if (!connections_.has_room_for(client, keys * WatchCounts::kKeyBytes)) return refuse(kNoRoomForState);
  transaction.reserve_watched(keys, connections_.watch_counts());
  const Ticket ticket{client.id, connections_.open_position(client)};
  std::vector<uint64_t> hashes;
  hashes.reserve(keys);
  for (const std::string_view key : args.subspan(1)) hashes.push_back(WatchCounts::hash_of(client.options.db, key));
  connections_.wait_for_reply(client,
                              {ticket.position, Awaited::For::watch, *where.place, std::move(hashes), where.spans});
  connections_.ask(client, {ticket, &command, args, bytes, client.options.db, client.options.resp, env_.now.mono});
}

void Transactions::on_reply(Client& client, std::string_view reply) {
  if (client.awaited->what != Awaited::For::watch) {
    // The session's own commands may call the Backend, which is in the midst of other work now. So they run later in
    // the turn.
    client.awaited->reply = reply;
    return connections_.resume_later(client);
  }
  const Awaited awaited = connections_.take_awaited(client);
  if (std::optional<std::string> mark = bulk_of(reply)) {
    std::vector<std::string> marks;
    if (awaited.spans) marks = decode<std::vector<std::string>>(*mark).value_or(std::vector<std::string>());
    if (!awaited.spans) marks.push_back(*std::move(mark));
    client.transaction.watch(marks, awaited.key_hashes, awaited.keys_place);
    return connections_.complete(client, awaited.position, "+OK\r\n");
  }
  client.transaction.lose_watch();
  connections_.complete(client, awaited.position, reply);
}

}  // namespace chainring::session
