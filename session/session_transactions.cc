// MULTI, EXEC, DISCARD, WATCH, UNWATCH.

#include <utility>

#include "base/bytes.h"
#include "base/shared_bytes.h"
#include "base/text.h"
#include "protocol/reply.h"
#include "protocol/resp.h"
#include "session/commands/commands.h"
#include "session/session.h"

namespace chainring::session {
namespace {

using protocol::CommandId;
using protocol::CommandSpec;
using protocol::ReplyWriter;

constexpr std::string_view kAborted = "EXECABORT Transaction discarded because of previous errors.";
constexpr std::string_view kAbortedBecause = "EXECABORT Transaction discarded because of: ";
constexpr std::string_view kNotAllowed = "ERR Command not allowed inside a transaction";

// Whether the Backend answers one of the session's commands for the whole cluster, also in a transaction.
bool asks_cluster(const Backend& backend, CommandId id) {
  return backend.sets_for_all(id) || (id == CommandId::info && backend.gathers(id));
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
  return concat("ERR '", command.name, "' cannot be part of a transaction: it is not about keys of one slot");
}

void add_transaction_commands(HandlerTable& table) {
  set_handler(table, CommandId::multi, multi);
  set_handler(table, CommandId::discard, discard);
  set_handler(table, CommandId::unwatch, unwatch);
}

std::string Session::fail_transaction(Client& client, const CommandSpec* command, std::string error) {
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
bool Session::admits(const Transaction& transaction, std::optional<Place> place) const {
  const std::optional<Place> first = transaction.first_place();
  return !place || !first || backend_.joins(*first, *place);
}

void Session::queue(Client& client, const CommandSpec& command, std::span<const std::string_view> args) {
  Transaction& transaction = client.transaction;
  const auto refuse = [&](std::string_view error) {
    transaction.fail();
    answer_error(client, error);
  };
  const bool asks = asks_cluster(backend_, command.id);
  const bool own = !asks && find_handler(command.id) != nullptr;
  const bool wide = asks || command.has(protocol::kManagesScripts);
  // Its confirmation comes later than the others' replies.
  const bool subscribes =
      !own && (command.id == CommandId::client_tracking ||
               (command.group == protocol::Group::pubsub && command.routing == protocol::Routing::session));
  if (subscribes || command.has(protocol::kNoMulti | protocol::kNotQueued)) {
    return refuse(kNotAllowed);
  }
  if (wide) {
    if (const std::string refusal = transaction.refuse_wide(command); !refusal.empty()) return refuse(refusal);
  }
  CommandPlacement where;
  if (!own && !wide) where = backend_.placement(command, args);
  if (!own && !wide && !where.place) return refuse(where.refusal);
  if (where.anywhere) transaction.suggest(*std::exchange(where.place, std::nullopt));
  if (!admits(transaction, where.place)) return refuse(protocol::errors::kCrossSlot);
  const bool grows = command.has(protocol::kDenyOom);
  if (grows && where.place && backend_.is_out_of_memory(*where.place)) return refuse(protocol::errors::kOutOfMemory);
  size_t bytes = 0;
  for (const std::string_view arg : args) bytes += arg.size();
  if (!transaction.has_room(bytes)) {
    return refuse(concat("ERR a transaction may have at most ", protocol::kTransactionCommandsMax, " commands and ",
                         protocol::kTransactionBytesMax, " bytes"));
  }
  // A failed transaction will not run, so its commands need not be kept.
  if (!transaction.failed() && wide) transaction.queue_wide(command, args);
  if (!transaction.failed() && !wide) transaction.queue(command, args, own, where.place, where.spans);
  answer(client, "+QUEUED\r\n");
}

void Session::exec(Client& client) {
  Transaction& transaction = client.transaction;
  if (!transaction.open()) return answer_error(client, "ERR EXEC without MULTI");
  if (transaction.failed()) {
    transaction = {};
    return answer_error(client, kAborted);
  }
  const uint64_t position = open_position(client);
  if (transaction.watch_lost()) {
    std::string null;
    ReplyWriter(null, client.resp).null_array();
    return finish_exec(client, position, null);
  }
  if (!transaction.next_wide().empty()) return ask_wide(client, position);
  run_queued(client, position);
}

// Asks for the next command that concerns the whole cluster.
void Session::ask_wide(Client& client, uint64_t position) {
  const std::string bytes(client.transaction.next_wide());
  protocol::RequestParser parser;
  ASSERT(parser.parse(bytes) == protocol::RequestParser::State::ready, "only whole requests are queued");
  Awaited reply;
  reply.position = position;
  reply.what = Awaited::For::wide;
  wait_for_reply(client, std::move(reply));
  const CommandSpec* const command = protocol::find_command(parser.args());
  const bool alone = client.replies.is_first(position);
  current_ = &client;
  backend_.request({{client.id, position},
                    command,
                    parser.args(),
                    bytes,
                    client.db,
                    client.resp,
                    now_.mono,
                    alone,
                    &client.written});
  current_ = nullptr;
}

void Session::continue_exec(Client& client) {
  const std::string reply = std::move(*client.awaited->reply);
  const uint64_t position = client.awaited->position;
  const Awaited::For what = take_awaited(client).what;
  if (what == Awaited::For::exec) return finish_exec(client, position, reply);
  client.transaction.answer_wide(reply);
  if (!client.transaction.next_wide().empty()) return ask_wide(client, position);
  run_queued(client, position);
}

// Sends the commands that have a place.
void Session::run_queued(Client& client, uint64_t position) {
  Transaction& transaction = client.transaction;
  if (!transaction.asks_place()) return finish_exec(client, position, "*0\r\n");

  const auto owner = offer(transaction.take_payload(client.db, settings_.number(Setting::databases)));
  const std::string_view payload = *owner;
  const ClientTransaction request{{client.id, position},
                                  *transaction.place(),
                                  transaction.writes(),
                                  payload,
                                  client.db,
                                  client.resp,
                                  now_.mono,
                                  transaction.runs_scripts(),
                                  transaction.spans(),
                                  client.replies.is_first(position),
                                  track_transaction({client.id, position}, payload),
                                  tracks(client.id)};
  if (request.writes && request.spans) client.written.add_all();
  if (request.writes && !request.spans) client.written.add(request.place);
  if (transaction.has_own()) {
    Awaited reply;
    reply.position = position;
    wait_for_reply(client, std::move(reply));
  } else {
    transaction = {};
  }
  current_ = &client;
  backend_.transaction(request);
  current_ = nullptr;
}

void Session::finish_exec(Client& client, uint64_t position, std::string_view reply) {
  size_t wide = 0;
  const std::string merged =
      client.transaction.merge(reply, [&](const CommandSpec& command, auto args, std::string& out) {
        const Handler handler = asks_cluster(backend_, command.id) ? nullptr : find_handler(command.id);
        if (handler == nullptr) {
          out.append(client.transaction.wide_replies()[wide++]);
          return;
        }
        ReplyWriter writer(out, client.resp);
        CommandContext call{*this, client, args, writer};
        handler(call);
      });
  client.transaction = {};
  if (client.awaited) take_awaited(client);
  complete(client, position, merged);
}

void Session::watch(Client& client, const CommandSpec& command, std::span<const std::string_view> args,
                    std::string_view bytes) {
  Transaction& transaction = client.transaction;
  if (transaction.open()) return answer_error(client, "ERR WATCH inside MULTI is not allowed");
  const auto refuse = [&](std::string_view error) {
    transaction.lose_watch();
    answer_error(client, error);
  };
  const CommandPlacement where = backend_.placement(command, args);
  if (!where.place) return refuse(where.refusal);
  if (!admits(transaction, where.place)) return refuse(protocol::errors::kCrossSlot);
  const size_t keys = args.size() - 1;
  if (transaction.watched() + keys > protocol::kWatchedKeysMax) {
    return refuse(concat("ERR a client may watch at most ", protocol::kWatchedKeysMax, " keys"));
  }
  Awaited mark;
  mark.position = open_position(client);
  mark.what = Awaited::For::watch;
  mark.keys_place = *where.place;
  mark.keys = keys;
  mark.spans = where.spans;
  const Ticket ticket{client.id, mark.position};
  wait_for_reply(client, std::move(mark));
  current_ = &client;
  backend_.request({ticket, &command, args, bytes, client.db, client.resp, now_.mono});
  current_ = nullptr;
}

void Session::wait_for_reply(Client& client, Awaited awaited) {
  hold(client, awaited.reason());
  client.awaited = std::move(awaited);
}

Awaited Session::take_awaited(Client& client) {
  release(client, client.awaited->reason());
  return *std::exchange(client.awaited, std::nullopt);
}

void Session::on_awaited_reply(Client& client, std::string_view reply) {
  if (client.awaited->what == Awaited::For::blocking) return on_blocked_reply(client, reply);
  if (client.awaited->what == Awaited::For::redirect) return on_found(client, reply);
  if (client.awaited->what != Awaited::For::watch) {
    // The session's own commands may call the Backend, which is in the midst of other work now. So they run later in
    // the turn.
    client.awaited->reply = reply;
    if (!std::exchange(client.resuming, true)) resuming_.push_back(client.id);
    return;
  }
  const Awaited awaited = take_awaited(client);
  if (std::optional<std::string> mark = bulk_of(reply)) {
    std::vector<std::string> marks;
    if (awaited.spans) marks = decode<std::vector<std::string>>(*mark).value_or(std::vector<std::string>());
    if (!awaited.spans) marks.push_back(*std::move(mark));
    client.transaction.watch(marks, awaited.keys, awaited.keys_place);
    return complete(client, awaited.position, "+OK\r\n");
  }
  client.transaction.lose_watch();
  complete(client, awaited.position, reply);
}

}  // namespace chainring::session
