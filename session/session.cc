#include "session/session.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "protocol/command/differences.h"
#include "protocol/reply.h"
#include "session/client/limits.h"
#include "session/commands/commands.h"
#include "session/peer/handshake.h"

namespace chainring::session {
namespace {

using protocol::CommandId;
using protocol::CommandSpec;
using protocol::RequestParser;

// With so many requests under way a client is not read any more, until half of them have been answered.
constexpr size_t kPendingRepliesMax = 1024;
// Connections that may stay beyond maxclients until their first request shows whether they are peers. So a full table
// of clients does not cut the cluster's own links.
constexpr size_t kUnadmittedMax = 128;
constexpr size_t kKeptScratchBytesMax = 1024 * 1024;

// Whether this is a request that a web page can make a browser send to a port that does not speak HTTP.
bool is_http(std::string_view name) {
  return equals_ignoring_case(name, "post") || equals_ignoring_case(name, "host:");
}

// Whether the command runs at once, even after MULTI.
bool acts_at_once(CommandId id) {
  return id == CommandId::exec || id == CommandId::discard || id == CommandId::multi || id == CommandId::watch ||
         id == CommandId::quit || id == CommandId::reset;
}

bool is_subscribe(CommandId id) {
  return id == CommandId::subscribe || id == CommandId::psubscribe || id == CommandId::ssubscribe;
}

// SUBSCRIBE, UNSUBSCRIBE and their kin. What answers them belongs to the messages, so CLIENT REPLY does not silence it.
bool changes_subscriptions(CommandId id) {
  if (id == CommandId::count_) return false;
  const CommandSpec& command = protocol::command(id);
  return command.has(protocol::kPubSub) && command.routing == protocol::Routing::session;
}

// In RESP2 a client that listens cannot tell replies from messages, so it may send little else.
bool may_run_while_listening(CommandId id) {
  return changes_subscriptions(id) || id == CommandId::ping || id == CommandId::quit || id == CommandId::reset;
}

}  // namespace

Session::Session(Settings& settings, Transport& transport, Random& random, Log& log, Backend& backend, RoleFacts facts)
    : settings_(settings),
      transport_(transport),
      random_(random),
      log_(log),
      backend_(backend),
      facts_(std::move(facts)),
      port_(static_cast<uint16_t>(settings.number(Setting::port))),
      slow_log_(facts_.client_ids_from) {}

// ---- connections ------------------------------------------------------------------------------------------------

void Session::accepted(ConnId conn, Now now) {
  now_ = now;
  const auto clients_max = static_cast<size_t>(settings_.number(Setting::maxclients));
  if (by_id_.size() >= clients_max + kUnadmittedMax || transport_.is_surplus(conn)) {
    note_turned_away();
    if (std::string* out = transport_.output(conn)) append_text(*out, '-', too_many_clients(), "\r\n");
    transport_.close_after_flush(conn);
    return;
  }
  auto client = std::make_unique<Client>(facts_.client_ids_from + ++last_id_, conn, now.mono);
  client->admitted = admitted_ < clients_max;
  if (client->admitted) ++admitted_;
  set_authenticated(*client, !password_needed());
  ++counters_.connections;
  account(*client);
  transport_.allow_half_close(conn, true);
  by_id_.emplace(client->id, client.get());
  by_conn_.emplace(conn, std::move(client));
}

Clients::Outcome Session::on_event(const NetEvent& event, Now now) {
  now_ = now;
  const auto found = by_conn_.find(event.conn);
  if (found == by_conn_.end()) return Clients::Outcome::handled;
  Client& client = *found->second;
  client.active_at = now.mono;
  auto outcome = Clients::Outcome::handled;
  switch (event.kind) {
    case NetEvent::Kind::input:
      if (client.watched_for_end) watch_for_end(client);
      if (!client.stalled) outcome = serve(client);
      break;
    case NetEvent::Kind::ended:
      client.ended = true;
      if (client.watched_for_end) kill(client);
      if (!client.stalled) outcome = serve(client);
      break;
    case NetEvent::Kind::drained:
      client.output_bytes = transport_.unsent(client.conn);
      check_output(client);
      account(client);
      remove_if_done(client);
      release_for_backlog(client);
      break;
    case NetEvent::Kind::closed:
      forget(client);
      break;
    case NetEvent::Kind::accepted:
    case NetEvent::Kind::connected:
      break;
  }
  remove_dead();
  return outcome;
}

bool Session::admit(Client& client) {
  if (client.admitted) return true;
  if (admitted_ < static_cast<size_t>(settings_.number(Setting::maxclients))) {
    client.admitted = true;
    ++admitted_;
    return true;
  }
  note_turned_away();
  close_after_replies(client);
  answer_error(client, too_many_clients());
  return false;
}

// Answers the first request of a peer by a nonce. The peer's second request has to prove that it knows the secret.
// Until then it is a client beyond maxclients, which has a second to finish.
Session::Verdict Session::begin_peer_handshake(Client& client, std::span<const std::string_view> args) {
  peer_args_.clear();
  if (!parse_peer_request(args).ok()) {
    become_peer(args);
    return Verdict::peer;
  }
  const std::string nonce = draw_nonce(PeerSecrets(settings_), random_);
  client.peer_words = std::make_unique<std::vector<std::string>>(args.begin(), args.end());
  client.peer_words->push_back(nonce);
  if (std::exchange(client.admitted, false)) --admitted_;
  answer(client, peer_challenge(nonce));
  return Verdict::executed;
}

void Session::become_peer(std::span<const std::string_view> args) {
  peer_args_.insert(peer_args_.end(), args.begin(), args.end());
  --counters_.connections;
}

void Session::kill(Client& client) {
  if (client.dead) return;
  client.dead = true;
  dead_.push_back({client.id, false});
}

void Session::close_after_replies(Client& client) {
  client.closing = true;
  transport_.set_reading(client.conn, false);
}

// While much output waits the client stays, and with it the limits on its output. Its `drained` event calls this again.
void Session::remove_if_done(Client& client) {
  if (!client.closing || client.dead || client.replies.pending() > 0) return;
  if (transport_.unsent(client.conn) > kOutputLowWater) return;
  client.dead = true;
  dead_.push_back({client.id, true});
}

void Session::remove_dead() {
  while (!dead_.empty()) {
    const Dead dead = dead_.back();
    dead_.pop_back();
    Client* client = find(dead.id);
    if (client == nullptr) continue;
    if (dead.flushes) {
      transport_.close_after_flush(client->conn);
    } else {
      transport_.close(client->conn);
    }
    forget(*client);
  }
}

void Session::forget(Client& client) {
  const ClientId id = client.id;
  const ConnId conn = client.conn;
  if (client.admitted) --admitted_;
  client_bytes_ -= client.counted_bytes;
  blocked_.forget(id);
  tracking_.stop(id);
  subscriptions_.forget(id);
  by_id_.erase(id);
  by_conn_.erase(conn);
  backend_.client_gone(id);
}

Client* Session::find(ClientId id) {
  if (current_ != nullptr && current_->id == id) return current_;
  const auto found = by_id_.find(id);
  return found == by_id_.end() ? nullptr : found->second;
}

std::vector<Client*> Session::clients() const {
  std::vector<Client*> all;
  all.reserve(by_id_.size());
  for (const auto& [id, client] : by_id_) all.push_back(client);
  std::sort(all.begin(), all.end(), [](const Client* a, const Client* b) { return a->id < b->id; });
  return all;
}

// ---- requests ---------------------------------------------------------------------------------------------------

// Returns the requests at the front of `input`: a batch, or else one, or none.
std::span<const ParsedRequest> Session::parse(Client& client, std::string_view input) {
  batch_.clear();
  for (std::string_view rest = input; client.authenticated;) {  // others have lower limits
    if (!batch_.add(rest, client.db)) break;
  }
  if (!batch_.requests().empty()) {
    backend_.look_ahead(batch_.requests());
    return batch_.requests();
  }
  const RequestParser::State state = client.parser.parse(input);
  if (state == RequestParser::State::ready) {
    const auto args = client.parser.args();
    unbatched_ = {input.substr(0, client.parser.size()), args, args.empty() ? nullptr : protocol::find_command(args)};
    return {&unbatched_, 1};
  }
  if (state == RequestParser::State::need_more) {
    if (client.ended || winding_up_) close_after_replies(client);
  } else if (client.parser.too_big()) {
    close_for_its_query(client);
  } else {
    close_after_replies(client);
    answer_error(client, concat("ERR ", client.parser.error()));
  }
  return {};
}

Clients::Outcome Session::serve(Client& client) {
  const std::string_view input = transport_.input(client.conn);
  input_peak_.see(input.size(), now_.mono);
  client.output_bytes = transport_.unsent(client.conn);
  client.share.begin(turn_);
  auto verdict = Verdict::executed;
  size_t taken = 0;
  std::span<const ParsedRequest> parsed;  // the next requests; those of a held client are parsed again
  while (verdict == Verdict::executed) {
    if (!client.stalled) hold_for_backlog(client);
    if (client.dead || client.closing || client.stalled) break;
    if (parsed.empty() || !client.authenticated) parsed = parse(client, input.substr(taken));
    if (parsed.empty()) break;
    if (client.share.used_up()) {
      client.parser.next();
      hold(client, HoldReason::turn);
      waiting_for_turn_.push_back(client.id);
      break;
    }
    const ParsedRequest& request = parsed.front();
    parsed = parsed.subspan(1);
    const size_t size = request.bytes.size();
    client.share.add_request(size);
    if (!request.args.empty()) verdict = execute(client, request);
    client.parser.next();
    if (verdict != Verdict::postponed) taken += size;
  }
  counters_.net_input_bytes += taken;
  if (taken > 0) transport_.consume(client.conn, taken);
  account(client);
  remove_if_done(client);
  if (verdict != Verdict::peer) return Clients::Outcome::handled;
  transport_.allow_half_close(client.conn, false);
  forget(client);
  return Clients::Outcome::became_peer;
}

Session::Verdict Session::execute(Client& client, const ParsedRequest& request) {
  const CommandSpec* const command = request.command;
  const auto args = request.args;
  if (client.peer_words != nullptr) {
    peer_args_ = std::move(*client.peer_words);
    become_peer(args.subspan(1));
    return Verdict::peer;
  }
  if (!client.asked) {
    client.asked = true;
    if (command != nullptr && command->id == CommandId::peer) return begin_peer_handshake(client, args);
    if (!admit(client)) return Verdict::executed;
  }
  if (command == nullptr && is_http(args[0])) {
    log_.stranger_warning(concat("closed ", transport_.peer_name(client.conn),
                                 ": it speaks HTTP, as a browser does that a page has sent here"));
    kill(client);
    return Verdict::executed;
  }
  const std::string error = refusal(client, command, args);
  if (error.empty() && is_paused(client, *command, args)) {
    hold(client, HoldReason::pause);
    return Verdict::postponed;
  }
  if (error.empty() && command->id == CommandId::wait && !client.transaction.open() && client.replies.pending() > 0) {
    hold(client, HoldReason::order);  // it counts the members that the earlier writes have reached
    return Verdict::postponed;
  }
  client.skip_this = std::exchange(client.skip_next, false);
  if (error.empty()) {
    running_ = command->id;
    run(client, request);
    running_ = CommandId::count_;
  } else {
    if (command != nullptr) ++counters_.rejected[static_cast<size_t>(command->id)];
    answer_error(client, fail_transaction(client, command, error));
  }
  return Verdict::executed;
}

std::string Session::refusal(const Client& client, const CommandSpec* command,
                             std::span<const std::string_view> args) const {
  if (command == nullptr) return protocol::unknown_command(args);
  const bool cluster_disabled = !speaks_cluster() && command->has(protocol::kClusterOnly) && args.size() > 1;
  const bool is_container = command->has(protocol::kContainer);
  if (is_container && args.size() > 1 && !cluster_disabled) return protocol::unknown_command(args);
  if (!cluster_disabled && !protocol::arity_fits(*command, args.size())) {
    return protocol::errors::wrong_arity(command->name);
  }
  const bool needs_auth = !command->has(protocol::kNoAuth);
  if (needs_auth && !client.authenticated && password_needed()) return std::string(protocol::errors::kNoAuth);
  if (!speaks_cluster() && command->has(protocol::kClusterOnly))
    return "ERR This instance has cluster support disabled";
  if (client.resp == protocol::RespVersion::resp2 && !may_run_while_listening(command->id) &&
      subscriptions_.any(client.id)) {
    return concat("ERR Can't execute '", command->name,
                  "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context");
  }
  if (command->id == CommandId::peer) return "ERR PEER must be the first request of a connection";
  return {};
}

void Session::run(Client& client, const ParsedRequest& request) {
  const CommandSpec& command = *request.command;
  const auto args = request.args;
  client.last_command = &command;
  ++counters_.commands;
  ++counters_.calls[static_cast<size_t>(command.id)];
  if (shows_commands()) show_to_monitors(command, args, client.db, transport_.peer_name(client.conn));
  if (command.id == CommandId::exec) return exec(client);
  if (client.transaction.open() && !acts_at_once(command.id)) return queue(client, command, args);
  if (is_subscribe(command.id)) return subscribe(client, command, args);
  if (command.id == CommandId::client_tracking) return track(client, args);
  if (command.id == CommandId::debug && (delay_reply(client, args) || describe_value(client, args))) return;
  const bool gathered = backend_.gathers(command.id);
  const Handler handler = gathered ? nullptr : find_handler(command.id);
  if (handler == nullptr) {
    ask_backend(client, request);
    // What takes long is noted by the Backend, which holds the client meanwhile.
    const bool backend_notes = backend_.notes_all_requests() && !gathered;
    if (!backend_notes && (gathered || !client.holds.any() || client.awaited)) note_answered_at_once(client, args);
    return;
  }
  scratch_.clear();
  protocol::ReplyWriter reply(scratch_, client.resp);
  CommandContext call{*this, client, args, reply};
  handler(call);
  answer(client, scratch_);
  if (scratch_.capacity() > kKeptScratchBytesMax) scratch_ = {};
  note_answered_at_once(client, args);
}

void Session::ask_backend(Client& client, const ParsedRequest& request) {
  const CommandSpec& command = *request.command;
  const auto args = request.args;
  std::string_view bytes = request.bytes;
  if (bytes.front() != '*') {
    inline_bytes_.clear();
    protocol::append_request(inline_bytes_, args);
    bytes = inline_bytes_;
  }
  if (command.id == CommandId::watch) return watch(client, command, args, bytes);
  if (command.has(protocol::kBlocking)) {
    if (const auto call = protocol::parse_blocking(command, args)) return block(client, command, args, *call);
  }
  const Ticket ticket{client.id, open_position(client)};
  current_ = &client;
  const bool alone = client.replies.is_first(ticket.position);
  const bool caches = track_request(ticket, command, args);
  backend_.request({ticket, &command, args, bytes, client.db, client.resp, now_.mono, alone, &client.written, false,
                    caches, tracks(client.id), request.key_hash, request.slot});
  current_ = nullptr;
}

void Session::answer_error(Client& client, std::string_view text) {
  scratch_.clear();
  protocol::ReplyWriter(scratch_, client.resp).error(text);
  answer(client, scratch_);
}

void Session::answer(Client& client, std::string_view reply) { complete(client, open_position(client), reply); }

uint64_t Session::open_position(Client& client) const {
  const bool muted = (client.replies_off || client.skip_this) && !changes_subscriptions(running_);
  const uint64_t position = client.replies.open(muted);
  client.arrivals.came(position, running_, now_.mono);
  return position;
}

std::string* Session::reply_output(Ticket ticket) {
  const Client* const client = find(ticket.client);
  const bool leaves = client != nullptr && !client->dead && !client->awaited &&
                      client->replies.is_first(ticket.position) && client->replies.waiting_count() == 0;
  return leaves ? transport_.output(client->conn) : nullptr;
}

void Session::complete_in_output(Ticket ticket, std::string& out, size_t begin) {
  complete(*find(ticket.client), ticket.position, std::string_view(out).substr(begin), &out);
}

void Session::complete(Ticket ticket, std::string_view reply) {
  Client* client = find(ticket.client);
  if (client == nullptr || client->dead) return;
  if (client->awaited && client->awaited->position == ticket.position) return on_awaited_reply(*client, reply);
  complete(*client, ticket.position, reply);
}

void Session::push(ClientId id, std::string_view bytes) {
  Client* const client = find(id);
  if (client == nullptr || client->dead) return;
  std::string* const out = transport_.output(client->conn);
  if (out == nullptr) return;  // the connection is gone, and its `closed` event is about to come
  const size_t before = out->size();
  client->replies.push(bytes, *out);
  client->output_bytes += out->size() - before;
  counters_.net_output_bytes += out->size() - before;
  add_memory(*client, bytes.size());
  check_output(*client);
}

bool Session::is_next(Ticket ticket) const {
  const auto found = by_id_.find(ticket.client);
  return found == by_id_.end() || found->second->replies.is_first(ticket.position);
}

void Session::complete(Client& client, uint64_t position, std::string_view reply, std::string* written) {
  if (reply.starts_with('-')) {
    counters_.count_error(reply);
    counters_.count_failed(client.arrivals.command_at(position));
  }
  ++client.completed;
  client.share.add_reply(reply.size());
  if (!client.replies.is_first(position)) {
    client.replies.keep(position, reply);
    add_memory(client, reply.size());
  } else if (std::string* out = written != nullptr ? written : transport_.output(client.conn)) {
    ReplyOutput output{transport_, client.conn, out, written != nullptr};
    client.replies.send(position, reply, output);
    const size_t added = output.added;
    client.arrivals.left(client.replies.head(), now_.mono, [this](CommandId command, Micros duration, uint64_t times) {
      counters_.count_answered(command, duration, times);
      if (duration >= kMicrosPerMilli) note_duration(command, duration);
    });
    client.output_bytes += added;
    add_memory(client, added);
    counters_.net_output_bytes += added;
  } else {
    return;  // the connection is gone, and its `closed` event is about to come
  }
  if (tracking_.clients() > 0) tell_behind_reply(client, position, reply.starts_with('-'));
  check_output(client);
  if (client.closing) remove_if_done(client);
  if (client.stalled) release_for_backlog(client);
}

// ---- holding back ---------------------------------------------------------------------------------------------------

void Session::hold(Client& client, HoldReason reason) {
  client.holds.add(reason);
  if (!std::exchange(client.stalled, true)) transport_.set_reading(client.conn, false);
}

void Session::release(Client& client, HoldReason reason) {
  if (!client.holds.remove(reason) || client.holds.any()) return;
  if (!std::exchange(client.resuming, true)) resuming_.push_back(client.id);
}

void Session::hold_for_backlog(Client& client) {
  if (client.replies.pending() >= kPendingRepliesMax) hold(client, HoldReason::pipeline);
  if (client.output_bytes + client.replies.waiting_bytes() > kOutputBytesSoftMax) hold(client, HoldReason::output);
}

void Session::release_for_backlog(Client& client) {
  if (client.replies.pending() == 0) release(client, HoldReason::order);
  if (client.replies.pending() <= kPendingRepliesMax / 2) release(client, HoldReason::pipeline);
  if (client.output_bytes + client.replies.waiting_bytes() <= kOutputBytesSoftMax) release(client, HoldReason::output);
}

// Clients that have used up their share of the last turn go on at the end of this one, after the others.
void Session::begin_turn(Now now) {
  now_ = now;
  counters_.longest_turn = std::max(counters_.longest_turn, now.worked);
  if (now.worked >= kMicrosPerMilli) note_event("execution", {}, now.worked);
  ++turn_;
  for (const ClientId id : std::exchange(waiting_for_turn_, {})) {
    if (Client* const client = find(id)) release(*client, HoldReason::turn);
  }
}

void Session::resume_all() {
  const std::vector<ClientId> ids = std::exchange(resuming_, {});
  for (const ClientId id : ids) {
    Client* client = find(id);
    if (client == nullptr) continue;
    while (!client->dead && client->awaited && client->awaited->reply) continue_exec(*client);
    client->resuming = false;
    if (client->dead || client->closing || client->holds.any()) continue;
    client->stalled = false;
    const Clients::Outcome outcome = serve(*client);
    ASSERT(outcome == Clients::Outcome::handled, "nobody is held back before its first request");
    if (!client->stalled && !client->dead && !client->closing) transport_.set_reading(client->conn, true);
  }
}

void Session::flush(Now now) {
  now_ = now;
  command_rate_.sample(counters_.commands, now.mono);
  input_rate_.sample(counters_.net_input_bytes, now.mono);
  output_rate_.sample(counters_.net_output_bytes, now.mono);
  end_pauses();
  end_login_delays();
  if (end_by_ != kNever) wind_up();
  continue_blocked();
  wake_sleeping();
  resume_all();
  if (now.mono >= check_at_) check_clients();
  evict_clients();
  remove_dead();
}

Micros Session::next_tick() const {
  if (!resuming_.empty() || !waiting_for_turn_.empty() || !dead_.empty()) return 0;
  if (!trying_.empty() || !gave_up_waiting_.empty() || (end_by_ != kNever && !winding_up_)) return 0;
  const Micros delay_ends = login_delays_.empty() ? kNever : login_delays_.begin()->first;
  const Micros sleep_ends = sleeping_.empty() ? kNever : sleeping_.begin()->first;
  return std::min(
      {clients_need_checks() ? check_at_ : kNever, pause_ends(), delay_ends, blocked_.next_due(), sleep_ends, end_by_});
}

// ---- state that commands change ---------------------------------------------------------------------------------

bool Session::password_needed() const { return !settings_.text(Setting::requirepass).empty(); }

void Session::set_authenticated(Client& client, bool authenticated) {
  client.authenticated = authenticated;
  if (authenticated) {
    client.failed_logins = 0;
    client.login_by = kNever;
  } else if (client.login_by == kNever) {
    client.login_by = now_.mono + kLoginTimeout;
  }
  client.parser.set_limits(request_limits(authenticated || !password_needed()));
}

void Session::apply_limits() {
  for (const auto& [id, client] : by_id_) set_authenticated(*client, client->authenticated);
}

void Session::reset_statistics() {
  counters_ = {};
  backend_.reset_stats();
}

}  // namespace chainring::session
