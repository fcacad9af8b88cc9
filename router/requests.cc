#include "router/requests.h"

#include "protocol/command/backup.h"
#include "protocol/command/peek.h"
#include "protocol/command/sentinel.h"
#include "protocol/resp.h"
#include "protocol/usage/usage_replies.h"
#include "protocol/wire/joint_read.h"
#include "protocol/wire/lock_messages.h"
#include "router/operation/fanout.h"
#include "router/operation/flush.h"
#include "router/operation/guarded_write.h"
#include "router/operation/long_split.h"
#include "router/operation/pipelined_exec.h"
#include "router/operation/scan.h"
#include "router/operation/settings_command.h"
#include "router/operation/snapshot.h"
#include "router/operation/split.h"
#include "router/operation/tracked_read.h"
#include "router/peer/every_router.h"
#include "router/script/scripts_command.h"
#include "router/transaction/split_commands.h"
#include "session/client/blocked_clients.h"
#include "session/client/client.h"
#include "session/client/connections.h"
#include "session/pubsub/tracking.h"

namespace chainring::router {
namespace {

uint16_t flags_of(const session::ClientRequest& request) {
  const uint16_t flags = protocol::request_flags(request.resp, protocol::may_write(*request.command));
  return request.tracks ? flags | protocol::kRequestTracks : flags;
}

// Where the request writes to.
void note_places(const Plan& plan, session::WrittenPlaces& written) {
  if (plan.kind == Plan::Kind::all_slots) written.add_all();
  if (plan.kind == Plan::Kind::one_place) written.add(plan.place);
  if (plan.kind != Plan::Kind::split && plan.kind != Plan::Kind::spans) return;
  for (const Plan::Key& key : plan.keys) written.add(key.place);
}

// Whether the request comes from its client now. Otherwise it is routed again, and later ones may have come since.
bool is_new(const session::ClientRequest& request) { return request.written != nullptr; }

// The place of the first key that is no lock. REQUIRES: there are keys.
Place first_slot_of(const Plan& plan) {
  const auto rank = [](const Plan::Key& key) { return std::pair(!is_slot(key.place), key.order); };
  return std::ranges::min_element(plan.keys, {}, rank)->place;
}

// Whether heads tell of changes of all that the request reads.
bool can_track(const Plan& plan) {
  if (plan.kind == Plan::Kind::spans) return true;  // TrackedRead::try_begin() decides
  if (plan.kind == Plan::Kind::one_place) return is_slot(plan.place);
  const auto in_slot = [](const Plan::Key& key) { return is_slot(key.place); };
  return plan.kind == Plan::Kind::split && std::all_of(plan.keys.begin(), plan.keys.end(), in_slot);
}

// For a blocking command. Keys of locks and of slots can be waited for together, since they are
// asked one after the other, but nothing moves between them.
bool can_wait(const Plan& plan, const protocol::CommandSpec& command) {
  if (plan.keys.empty()) return false;
  if (plan.kind != Plan::Kind::refused) return true;
  const bool moves = command.id == protocol::CommandId::blmove || command.id == protocol::CommandId::brpoplpush;
  return plan.refusal == protocol::errors::kCrossSlot && !moves;
}

}  // namespace

Requests::Requests(session::Clients& clients, Links& links, Dispatcher& dispatcher, const ring::Table& table,
                   const Settings& settings, const Now& now, Operations& operations, Backpressure& backpressure,
                   EvalTexts& eval_texts, WaitingKeys& waiting_keys, session::LockWaits& lock_waits, Channels& channels,
                   OtherRouters& other_routers, Diagnostics& diagnostics, Sentinel& sentinel)
    : clients_(clients),
      links_(links),
      dispatcher_(dispatcher),
      table_(table),
      settings_(settings),
      now_(now),
      operations_(operations),
      backpressure_(backpressure),
      eval_texts_(eval_texts),
      waiting_keys_(waiting_keys),
      lock_waits_(lock_waits),
      channels_(channels),
      other_routers_(other_routers),
      diagnostics_(diagnostics),
      sentinel_(sentinel),
      lock_prefixes_(protocol::parse_lock_prefixes(settings.text(Setting::lock_prefixes))) {}

void Requests::settings_changed() {
  timeout_ = settings_.number(Setting::request_timeout_ms) * kMicrosPerMilli;
  dispatcher_.set_reads_anywhere(settings_.text(Setting::read_from) == "any");
  dispatcher_.set_read_locality(static_cast<size_t>(settings_.number(Setting::read_locality)));
  const int64_t slow_after = settings_.number(Setting::slowlog_log_slower_than);
  dispatcher_.set_slow_after(slow_after < 0 ? kNever : slow_after);
}

void Requests::start_operations() {
  if (!lines_.empty()) lines_.send();
  if (outages_.any()) outages_.tick();
}

// No cluster map is applied within a batch, so these places hold until the requests are sent.
[[gnu::flatten]] void Requests::look_ahead(std::span<session::ParsedRequest> requests) {
  std::array<Place, session::RequestBatch::kRequestsMax> places{};
  size_t count = 0;
  for (session::ParsedRequest& request : requests) {
    clients_.blame(request);
    request.is_placed =
        request.command != nullptr && request.command->has(protocol::kOneKey) && request.args.size() > 1;
    if (request.is_placed) places[count++] = request.slot = placing().place_of(request.args[1]);
  }
  if (count > 1) dispatcher_.look_ahead({places.data(), count});
  if (local_reads_.has_node()) local_reads_.look_ahead(requests);
}

// Whether a read keeps its order only as one more of its client's snapshots [joint-order].
bool Requests::joins_snapshots(const session::ClientRequest& request) {
  session::JointReads& reads = dispatcher_.joint_reads();
  return reads.size() != 0 && reads.has_snapshots(request.ticket.client) &&
         (!request.is_placed || !reads.lets_pass(request.ticket.client, request.slot));
}

[[gnu::flatten]] void Requests::request(const session::ClientRequest& request) {
  if (is_answered_locally(request)) return;
  backpressure_.throttle(request.ticket.client, [&] {
    if (!request.is_placed || request.tracks || !request.guard.empty() ||
        lines_.has_transactions(request.ticket.client) || outages_.any() || joins_snapshots(request))
      return start(request, deadline());
    if (protocol::may_write(*request.command)) request.written->add(request.slot);
    forward(request, request.slot, request.bytes, deadline());
  });
}

[[gnu::noinline]] void Requests::start(const session::ClientRequest& request, Micros deadline) {
  const protocol::CommandSpec& command = *request.command;
  if (command.id == protocol::CommandId::explain) {
    return diagnostics_.explain(request, placing().place_of(request.args[1]), dispatcher_.reads_anywhere());
  }
  if (protocol::is_sentinel_query(command.id)) return sentinel_.request(clients_, request);
  if (protocol::is_backup(command.id)) return exports_.request(request, deadline);
  if (command.id == protocol::CommandId::ring_expiry) return expiry_holds_.request(request, deadline);
  if (protocol::tracks_hot_keys(command.id) ||
      (command.id == protocol::CommandId::ring_top && equals_ignoring_case(request.args[2], "keys"))) {
    return operations_.begin_alone(diagnostics_.usage(request, deadline));
  }
  if (command.has(protocol::kAllRouters)) {
    return operations_.begin(operations_.make<EveryRouter>(request, deadline, other_routers_));
  }
  if (command.has(protocol::kSetsForAll)) {
    auto setting = operations_.make<SettingsCommand>(request, deadline);
    return setting->stays_here() ? operations_.begin(std::move(setting)) : operations_.begin_alone(std::move(setting));
  }
  const bool is_long = is_long_split(command, request.args.size(), request.bytes.size()) && is_new(request) &&
                       !request.tracks && (request.guard.empty() || !protocol::may_write(command));
  if (is_long) plan_.kind = Plan::Kind::all_slots;  // its places are not known yet
  if (!is_long) route(command, request.args, placing(), plan_);
  if (outages_.is_failing(request.ticket.client) && plan_.kind != Plan::Kind::refused &&
      plan_.kind != Plan::Kind::info && !session::LockWaits::takes(request) &&
      fails_now(request.ticket, plan_.places(), deadline))
    return;
  if (outages_.any() && !request.blocks) {
    const std::string_view error = outages_.refusal_of_signal(request.ticket, session::rank_of(command));
    if (!error.empty()) return clients_.complete(request.ticket, error);
  }
  if (is_new(request) && joins_snapshots(request)) return start_spanning(request, deadline);
  if (is_new(request) && protocol::may_write(command)) note_places(plan_, *request.written);
  if (is_long) return begin_alone<LongSplit>(request, deadline, placing());
  if (plan_.kind == Plan::Kind::split) make_atomic(request);
  if (request.tracks && plan_.kind == Plan::Kind::one_place && plan_.place == kLockPlace) {
    clients_.tracking().track_locks(request.ticket, command);
  } else if (request.tracks && !can_track(plan_)) {
    clients_.tracking().distrust(request.ticket);
  }
  if (session::LockWaits::takes(request)) return lock_waits_.add(request);
  if (!request.guard.empty() && writes_data(command)) {
    const std::string payload = single_transaction(request.bytes);
    const uint16_t flags = flags_of(request) | protocol::kRequestSingle;
    const Place first = plan_.kind == Plan::Kind::one_place ? plan_.place : kLockPlace;
    Dispatcher::Submission guarded{home_for(first), request.db, flags, payload, {request.ticket}, deadline};
    guarded.alone = request.alone;
    if (request.names_client) guarded.client = request.ticket.client;
    return submit_guarded(request.guard, guarded, protocol::LazyTransaction(payload, request.db));
  }
  if (request.blocks && can_wait(plan_, command)) return begin_alone<Blocking>(request, deadline, plan_, waiting_keys_);
  if (is_new(request) && lines_.has_transactions(request.ticket.client) && plan_.kind != Plan::Kind::spans &&
      !protocol::runs_script(command)) {
    return lines_.add({Needs::earlier_sent,
                       {first_slot_of(plan_), request.db, flags_of(request), request.bytes, {request.ticket}, deadline},
                       &command});
  }
  switch (plan_.kind) {
    case Plan::Kind::one_place:
      return start_at_one_place(request, deadline);
    case Plan::Kind::split:
      return operations_.begin(operations_.make<Split>(request, plan_, deadline, !request.tracks));
    case Plan::Kind::spans:
      return start_spanning(request, deadline);
    case Plan::Kind::all_slots:
      if (protocol::may_write(command) && table_.placement().has_one_slot()) {  // [one-redis]
        const uint16_t flags = flags_of(request) | protocol::kOnlySlot;
        return begin_alone<LoneRequest>(request, deadline, protocol::kHomeSlot, flags, request.bytes);
      }
      if (protocol::may_write(command)) {
        const bool is_followed = clients_.env().settings.number(Setting::stream_backlog) != 0;  // [flush-divides]
        return begin_alone<Flush>(request, deadline, !is_followed && is_listed(split_commands(), command.name));
      }
      return begin_alone<Fanout>(request, deadline);
    case Plan::Kind::scan:
      return begin_alone<Scan>(request, deadline);
    case Plan::Kind::info:
      return operations_.begin_alone(diagnostics_.node_info(request, deadline));
    case Plan::Kind::refused:
      return clients_.complete(request.ticket, protocol::error_reply(plan_.refusal));
  }
}

// [pipeline-fails-together]. If a request of a failing client needs a place that is down, its deadline counts from
// its arrival. Returns true if that deadline has passed, and the request has got its error.
bool Requests::fails_now(session::Ticket ticket, std::span<const Place> places, Micros& deadline) {
  if (!outages_.is_down(places)) return false;
  deadline = outages_.arrival_deadline(ticket.client);
  if (deadline > now_.mono) return false;
  fail({ticket});
  return true;
}

void Requests::fail(const Recipient& to) {
  answered(to, Ending::not_run, protocol::error_reply(protocol::errors::kClusterDown));
}

std::vector<Place> Requests::places_of(const Dispatcher::Submission& request) {
  if ((request.flags & protocol::kRequestTransaction) != 0)
    return places_of_transaction(request.place, protocol::LazyTransaction(request.bytes, request.db));
  std::vector<Place> places = {request.place};
  route_again(request.bytes);
  std::ranges::copy(plan_.places(), std::back_inserter(places));
  return places;
}

std::vector<Place> Requests::places_of_transaction(Place first, const protocol::LazyTransaction& lazy) {
  std::vector<Place> places = {first};
  const Result<protocol::Transaction>& parsed = lazy.parsed();
  if (!parsed.ok()) return places;
  for (const protocol::QueuedCommand& queued : parsed->commands) {
    plan_.keys.clear();
    route(*queued.spec, queued.args, placing(), plan_);
    if (!plan_.keys.empty()) std::ranges::copy(plan_.places(), std::back_inserter(places));
  }
  return places;
}

// [split-commands]. The first cluster map may put all keys into one slot, where every command is atomic [one-slot].
std::string_view Requests::split_commands() const {
  return table_.version() == 0 ? std::string_view() : settings_.text(Setting::split_commands);
}

void Requests::make_atomic(const session::ClientRequest& request) {
  if (!must_be_atomic(*request.command, split_commands(), plan_.keys.size(), request.bytes.size())) return;
  plan_.kind = Plan::Kind::spans;
  plan_.place = first_slot_of(plan_);
}

void Requests::start_at_one_place(const session::ClientRequest& request, Micros deadline) {
  const protocol::CommandSpec& command = *request.command;
  if (protocol::publishes(command) && channels_.publish_here(request, now_.mono)) return;
  if (command.has(protocol::kManagesScripts) && command.routing == protocol::Routing::coordinator) {
    return begin_alone<ScriptsCommand>(request, deadline, eval_texts_);
  }
  const Place place = plan_.keys.empty() && is_slot(plan_.place) ? served_slot() : plan_.place;
  std::string_view bytes = request.bytes;
  if (protocol::runs_script(command)) {
    using Way = SpanningScripts::Way;
    // A script without keys may use other slots each time.
    const Way way = plan_.keys.empty() ? Way::trial : spanning_scripts_.take_way(request.args[1], place);
    if (way == Way::spanning) return start_spanning(request, deadline);
    bytes = eval_texts_.with_text(request, place);
    // The coordinators run a script that names a lock, and its data has no place in the order of its slot meanwhile.
    const bool names_other_place = std::ranges::any_of(plan_.keys, [&](const auto& key) { return key.place != place; });
    if (way == Way::trial || names_other_place) {
      return begin_alone<TrialRun>(request, deadline, place, flags_of(request), bytes, spanning_scripts_);
    }
    if (!request.alone && protocol::may_write(command))
      return forward(request, place, bytes, deadline, publishing_scripts_.may_publish(request, now_.mono, deadline));
  }
  forward(request, place, bytes, deadline);
}

void Requests::forward(const session::ClientRequest& request, Place place, std::string_view bytes, Micros deadline,
                       bool is_publishing_script) {
  const protocol::CommandSpec& command = *request.command;
  uint16_t flags = flags_of(request);
  if (!request.tracks && any_member_answers(command))
    flags |= protocol::kRequestAnyMember;  // only heads tell of changes
  session::Rank rank = place == kRingPlace ? session::Rank::none : session::rank_of(command);
  if (is_publishing_script) rank = is_slot(place) ? session::Rank::publishing_script : session::Rank::publishing_lock;
  // It need not wait for the writes to its own slot [messages-in-line].
  if (rank == session::Rank::message && table_.placement().has_home()) rank = session::Rank::publishing_script;
  const std::string_view key = Dispatcher::Submission::key_of(command, request.args);
  const Recipient to{request.ticket};
  const uint64_t client = request.names_client ? request.ticket.client : 0;
  dispatcher_.submit({place, request.db, flags, bytes, to, deadline, request.alone, client, rank, key}, now_.mono);
}

// A script may use data whatever keys it names.
bool Requests::writes_data(const protocol::CommandSpec& command) const {
  if (!protocol::may_write(command) || protocol::publishes(command) || command.has(protocol::kManagesScripts)) {
    return false;
  }
  if (plan_.kind == Plan::Kind::one_place) return is_slot(plan_.place) || protocol::runs_script(command);
  return plan_.kind != Plan::Kind::refused;
}

// REQUIRES: the request is the transaction in `lazy`, and its place is a slot.
void Requests::submit_guarded(std::string_view guard_name, Dispatcher::Submission request,
                              const protocol::LazyTransaction& lazy) {
  const protocol::ConnectionGuard guard = *protocol::parse_guard_name(guard_name);
  if (placing().place_of(guard.name) != kLockPlace) {
    return clients_.complete(request.to.ticket, protocol::error_reply(protocol::not_a_lock(guard.name)));
  }
  if ((request.flags & protocol::kRequestTracks) != 0) clients_.tracking().distrust(request.to.ticket);
  const std::string payload = GuardedWrite::with_guard(guard, eval_texts_.with_texts(lazy, std::nullopt));
  request.bytes = payload;
  request.flags = lone_spanning_flags(request);
  submit_alone<GuardedWrite>(request);
}

void Requests::answered(const Recipient& to, Ending ending, std::string_view reply) {
  const bool is_plain = to.operation == nullptr && ending == Ending::replied && lines_.empty() &&
                        !reply.starts_with(protocol::kLockMessagesMark);
  is_plain ? clients_.complete(to.ticket, reply) : pass_on(to, ending, reply);
}

// Takes a reply that concerns more than its client.
[[gnu::noinline]] void Requests::pass_on(const Recipient& to, Ending ending, std::string_view reply) {
  if (to.operation == &lock_replies_ || reply.starts_with(protocol::kLockMessagesMark)) {
    if (const auto done = lock_replies_.answered(to, reply, now_.mono, deadline()))
      answered(done->to, Ending::replied, done->text);
    return;
  }
  if (ending != Ending::replied || !lines_.empty()) outages_.note_reply(to.ticket.client, reply);
  if (to.operation == nullptr) return clients_.complete(to.ticket, reply);
  if (lines_.is_in_round(to)) return lines_.answered(to, ending, reply);
  if (to.operation == &publishing_scripts_) return publishing_scripts_.answered(to.leg, reply);
  auto& operation = static_cast<Operation&>(*to.operation);
  operation.end_leg(to.leg, ending, reply, now_.mono);
  operations_.retire_if_finished(operation);
}

[[gnu::noinline]] void Requests::extend_deadline(Outstanding& request) { dispatcher_.wait_on(request, deadline()); }

// Publishers in different slots run one by one, so the timeout of the rest begins again with each [publishers-wait].
std::string_view Requests::has_waited(Outstanding& request) {
  if (session::is_publishing(request.rank) && !outages_.is_failing(request.to.ticket.client) &&
      request.deadline < deadline() - timeout_ / 16)
    extend_deadline(request);
  // The message of a script on locks is younger than the requests after it, which must not time out before it.
  if (request.to.operation == &lock_replies_) dispatcher_.wait_on(request, request.deadline);
  if (request.to.operation != nullptr || !outages_.is_failing(request.to.ticket.client)) return {};
  const bool is_message_in_line = request.rank == session::Rank::publishing_script &&
                                  (request.flags & protocol::kRequestTransaction) == 0 &&
                                  protocol::publishes(parse_again(request.bytes));
  return outages_.refusal_of_signal(request.to.ticket, is_message_in_line ? session::Rank::message : request.rank);
}

// For commands without keys: the first slot whose head is linked.
Place Requests::served_slot() const {
  if (table_.placement().has_home()) return protocol::kHomeSlot;
  for (const protocol::TableRange& range : table_.message().ranges) {
    if (links_.open_lane(range.first) != nullptr) return range.first;
  }
  return 0;
}

// ---- transactions: to one place as one request, or led by the head of one of their slots

void Requests::transaction(const session::ClientTransaction& transaction) {
  if (is_answered_locally(transaction)) return;
  if (transaction.spans) clients_.note_unusual();
  const session::ClientId client = transaction.ticket.client;
  uint16_t flags = protocol::request_flags(transaction.resp, transaction.writes) | protocol::kRequestTransaction;
  if (transaction.tracks) flags |= protocol::kRequestTracks;
  if (transaction.spans && !transaction.runs_scripts) flags |= protocol::kRequestNoScripts;
  // No head tells of Raft locks, nor of what the transaction itself changes behind a read.
  if (transaction.tracks &&
      (!is_slot(transaction.place) || (transaction.writes && !clients_.tracking().ignores_own_changes(client))))
    clients_.tracking().distrust(transaction.ticket);
  if (transaction.spans) flags = spanning_flags(flags);
  Dispatcher::Submission request{transaction.place,   transaction.db,       flags,
                                 transaction.payload, {transaction.ticket}, deadline()};
  const protocol::LazyTransaction& lazy = *transaction.lazy;
  if (outages_.is_failing(client) &&
      fails_now(transaction.ticket, places_of_transaction(request.place, lazy), request.deadline))
    return;
  if (transaction.names_client) request.client = client;
  if (transaction.writes) request.rank = session::Rank::transaction;
  if (transaction.publishes)
    request.rank = is_slot(request.place) ? session::Rank::publishing_transaction : session::Rank::publishing_lock;
  if (!transaction.guard.empty() && transaction.writes && (is_slot(transaction.place) || transaction.runs_scripts)) {
    request.alone = transaction.alone;
    if (!is_slot(request.place)) request.place = served_slot();
    return backpressure_.throttle(client, [&] { submit_guarded(transaction.guard, request, lazy); });
  }
  if (transaction.runs_scripts) {
    const std::optional<Place> place = transaction.spans ? std::nullopt : std::optional(transaction.place);
    request.bytes = eval_texts_.with_texts(lazy, place);
  }
  if (transaction.spans && try_pipeline(transaction, request.deadline)) return;
  if (transaction.spans || dispatcher_.joint_reads().has_snapshots(client)) {
    request.flags = spanning_flags(flags);
    request.alone = transaction.alone;
    if (!is_slot(request.place)) request.place = served_slot();
    return submit_spanning(request, lazy, nullptr);
  }
  if (lines_.has_transactions(client)) return lines_.add({Needs::earlier_sent, request});
  request.alone = transaction.runs_scripts && transaction.alone;  // scripts may use keys of other slots
  backpressure_.throttle(
      client, [&] { transaction.runs_scripts ? submit_alone(request) : dispatcher_.submit(request, now_.mono); });
}

uint16_t Requests::lone_spanning_flags(const Dispatcher::Submission& request) const {
  const session::ClientId client = request.to.ticket.client;
  return spanning_flags(request.flags) | outages_.flags_for(client, outages_.arrival_deadline(client));
}

// It is sent when all earlier requests of its client have been answered.
template <class Kind>
void Requests::submit_alone(const Dispatcher::Submission& request) {
  const protocol::RespVersion resp = protocol::resp_of(request.flags);
  const session::ClientRequest origin{request.to.ticket, nullptr, {}, {}, request.db, resp, now_.mono, request.alone};
  auto operation =
      operations_.make<Kind>(origin, request.deadline, request.place, request.flags, request.bytes, request.client);
  if (!request.alone) operation->places = {request.place};
  lines_.run_alone(std::move(operation));
}

void Requests::start_spanning(const session::ClientRequest& request, Micros deadline) {
  const uint16_t flags = spanning_flags(flags_of(request) | protocol::kRequestSingle);
  const auto payload = offer(single_transaction(request.bytes));
  const protocol::LazyTransaction lazy(*payload, request.db);
  const std::string_view whole =
      protocol::runs_script(*request.command) ? eval_texts_.with_texts(lazy, std::nullopt) : lazy.payload();
  const Place first = home_for(plan_.kind == Plan::Kind::split ? first_slot_of(plan_) : plan_.place);
  Dispatcher::Submission spanning{first, request.db, flags, whole, {request.ticket}, deadline};
  if (request.names_client) spanning.client = request.ticket.client;
  spanning.alone = request.alone;
  if (is_new(request)) return submit_spanning(spanning, lazy, request.command);
  if (!TrackedRead::try_begin(operations_, clients_, placing(), spanning, lazy)) submit_alone(spanning);
}

// `command` is nullptr for a MULTI. REQUIRES: the request is the latest of its client.
void Requests::submit_spanning(const Dispatcher::Submission& request, const protocol::LazyTransaction& lazy,
                               const protocol::CommandSpec* command) {
  if (!try_snapshot(request, lazy, placing(), dispatcher_, clients_, now_.mono))
    submit_in_round(request, lazy, command);
}

void Requests::submit_in_round(Dispatcher::Submission request, const protocol::LazyTransaction& lazy,
                               const protocol::CommandSpec* command) {
  if (TrackedRead::try_begin(operations_, clients_, placing(), request, lazy)) return;
  request.place = contended_keys_.choose_home(lazy, request.bytes.size(), placing(), request.place);
  lines_.add({Needs::round, request, command});
}

// The first key stands for all.
bool Requests::admits_heavy(const session::Client& client, const session::ParsedRequest& request) {
  const bool is_script = protocol::runs_script(*request.command);
  const size_t key = is_script ? 3 : 1;
  if (key >= request.args.size() || !(is_script || request.command->has(protocol::kPlain))) return true;
  const Place place = request.is_placed ? request.slot : placing().place_of(request.args[key]);
  return flow_.admits(client, place, request.bytes.size(), now_.mono);
}

bool Requests::send_ordinary(const Dispatcher::Submission& request, bool must_split) {
  if (must_split) {
    const protocol::CommandSpec& command = route_again(request.bytes);
    if (plan_.kind == Plan::Kind::split) {
      operations_.begin(operations_.make<Split>(request_again(request, command), plan_, request.deadline, true));
      return true;
    }
  } else if ((request.flags & protocol::kRequestTransaction) != 0) {
    const bool is_in_place = !is_misplaced(request.place, request.flags, request.bytes);
    is_in_place ? dispatcher_.submit(request, now_.mono) : lines_.add({Needs::earlier_answered, request});
    return is_in_place;
  }
  const protocol::CommandSpec& command = route_again(request.bytes);
  start(request_again(request, command), request.deadline);
  return plan_.kind != Plan::Kind::spans;  // the placement rules may have changed
}

bool Requests::takes_visitors(Place home) const {
  return links_.open_lane(home) != nullptr && !table_.lacks_log(home) && !is_out_of_memory(home) &&
         !table_.placement().holds_keys_back();
}

// The lock keyspace leads no transaction. A slot of the request that was routed last does, if it has one.
Place Requests::home_for(Place place) const {
  if (!is_slot(place) && !plan_.keys.empty()) place = first_slot_of(plan_);
  return is_slot(place) ? place : served_slot();
}

// ---- which requests of a client may be in flight beside its transactions and snapshots [one-line, joint-order]

// A request follows if it can wait in its client's queue, or if it changes only the connection. A script in one slot
// does not follow, because each of its calls would cross the network. Neither does a request that may block.
bool Requests::may_follow(const session::Client& client, const session::ParsedRequest& request) {
  using Id = protocol::CommandId;
  const protocol::CommandSpec& command = *request.command;
  const session::Transaction& queued = client.transaction;
  if (!lines_.has_room(client.id) || client.options.guarded || clients_.tracking().tracks(client.id)) return false;
  if (command.id == Id::exec) {
    return is_slot(queued.place().value_or(kLockPlace)) && queued.next_wide().empty() &&
           (queued.spans() || !queued.runs_scripts());
  }
  if (queued.open() || command.id == Id::multi || command.id == Id::select || command.id == Id::ping)
    return command.id != Id::reset;
  if (!command.has(protocol::kPlain) && !protocol::runs_script(command)) return false;
  if (is_long_split(command, request.args.size(), request.bytes.size())) return false;
  route(command, request.args, placing(), plan_);
  if (plan_.kind == Plan::Kind::spans) return true;
  const auto in_slot = [](const Plan::Key& key) { return is_slot(key.place); };
  if (plan_.kind == Plan::Kind::refused || plan_.keys.empty() || !std::ranges::all_of(plan_.keys, in_slot))
    return false;
  return !protocol::runs_script(command) ||
         spanning_scripts_.way_of(request.args[1], plan_.place) == SpanningScripts::Way::spanning;
}

// A snapshot may still become a transaction, so only what can be a snapshot too may follow it. A loose one lets
// requests for other slots pass. It waits for earlier requests for its slots, which costs less than becoming a
// transaction.
bool Requests::waits_for_order(const session::Client& client, const session::ParsedRequest& request) {
  using Id = protocol::CommandId;
  const protocol::CommandSpec& command = *request.command;
  session::JointReads& reads = dispatcher_.joint_reads();
  const bool has_snapshots = reads.has_snapshots(client.id);
  // Its snapshots have fallen back. If later ones joined them in the line, it would never get back to snapshots.
  if (client.state.awaits_snapshots && !has_snapshots && client.state.queued) return true;
  if (has_snapshots) {
    if (command.id == Id::multi || command.id == Id::exec) return !reads.admits_snapshot(client.id, {}, false);
    if (request.is_placed && !client.transaction.open()) {
      if (!is_slot(request.slot) || client.options.guarded) return true;
      const Place slot = request.slot;
      return !reads.lets_pass(client.id, slot) &&
             !(protocol::reads_jointly(command) && reads.admits_snapshot(client.id, {&slot, 1}, true));
    }
    if (!protocol::reads_jointly(command) || request.bytes.size() > protocol::kJointReadBytesMax) return true;
    if (client.transaction.open()) return false;
    if (command.has(protocol::kOneKey)) return true;
    if (reads.admits_snapshot(client.id, {}, false)) return false;
    if (!can_be_split(command)) return true;
  } else if (table_.placement().is_unsharded() || client.state.queued || client.transaction.open() ||
             !protocol::reads_jointly(command) || request.bytes.size() > protocol::kJointReadBytesMax ||
             !must_be_atomic(command, split_commands(), request.args.size(), request.bytes.size())) {
    return false;
  }
  route(command, request.args, placing(), plan_);
  if (!has_snapshots && plan_.kind != Plan::Kind::split) return false;
  const std::vector<Place> places = plan_.places();
  return !std::ranges::all_of(places, is_slot) || !reads.admits_snapshot(client.id, places, true);
}

// [split-commands]
bool Requests::try_pipeline(const session::ClientTransaction& transaction, Micros deadline) {
  const session::ClientId client = transaction.ticket.client;
  if (!transaction.writes || transaction.names_client || !is_listed(split_commands(), "exec") ||
      lines_.has_transactions(client) || dispatcher_.joint_reads().has_snapshots(client))
    return false;
  std::optional<session::DividedCommands> pieces = PipelinedExec::divide(transaction, placing());
  if (!pieces) return false;
  const session::ClientRequest origin{transaction.ticket, nullptr,          {},        {},
                                      transaction.db,     transaction.resp, now_.mono, transaction.alone};
  backpressure_.throttle(
      client, [&] { operations_.begin(operations_.make<PipelinedExec>(origin, deadline, *std::move(pieces))); });
  return true;
}

// ---- requests that begin again

// REQUIRES for this and the next: `bytes` are those of a request that was routed before.
const protocol::CommandSpec& Requests::parse_again(std::string_view bytes) {
  parser_.next();
  const bool whole = parser_.parse(bytes) == protocol::RequestParser::State::ready && !parser_.args().empty();
  const protocol::CommandSpec* const command = whole ? protocol::find_command(parser_.args()) : nullptr;
  ASSERT(command != nullptr, "what was placed before is a request");
  return *command;
}

// Fills plan_ by the rules in force.
const protocol::CommandSpec& Requests::route_again(std::string_view bytes) {
  const protocol::CommandSpec& command = parse_again(bytes);
  route(command, parser_.args(), placing(), plan_);
  return command;
}

// REQUIRES: route_again() has returned `command` for the request.
session::ClientRequest Requests::request_again(const Dispatcher::Submission& request,
                                               const protocol::CommandSpec& command) const {
  session::ClientRequest again{request.to.ticket, &command,   parser_.args(),
                               request.bytes,     request.db, protocol::resp_of(request.flags),
                               now_.mono};
  again.tracks = (request.flags & protocol::kRequestTracks) != 0;
  again.guard = clients_.guard_of(again.ticket.client);  // its lock may have become data
  return again;
}

// ---- requests that return without having run [one-line, rerouted-in-order]

// The leader of a transaction over several slots finds the keys by its own rules, wherever it is.
bool Requests::is_transaction_misplaced(Place place, uint16_t flags, const protocol::LazyTransaction& lazy) const {
  if (!is_slot(place) || flags == spanning_flags(flags)) return false;
  const Result<protocol::Transaction>& parsed = lazy.parsed();
  ASSERT(parsed.ok(), "the session queues whole commands");
  return std::ranges::any_of(parsed->commands, [&](const protocol::QueuedCommand& queued) {
    const session::CommandPlacement where = placement(*queued.spec, queued.args);
    return where.spans || (!where.anywhere && where.place != place);
  });
}

bool Requests::is_misplaced(Place place, uint16_t flags, std::string_view bytes) {
  if ((flags & protocol::kRequestTransaction) != 0)
    return is_transaction_misplaced(place, flags, protocol::LazyTransaction(bytes, 0));
  if (place == kRingPlace) return false;
  plan_.keys.clear();
  route_again(bytes);
  if (plan_.kind == Plan::Kind::one_place) return !plan_.keys.empty() && plan_.place != place;
  if (plan_.kind == Plan::Kind::all_slots && (flags & protocol::kOnlySlot) != 0)
    return !table_.placement().has_one_slot();
  if (plan_.kind == Plan::Kind::all_slots) return is_slot(place) && table_.placement().is_moving();  // see Flush
  return plan_.kind == Plan::Kind::split || plan_.kind == Plan::Kind::spans || plan_.kind == Plan::Kind::refused;
}

// If a request has not come back since the previous change, an earlier one for its key may be in another slot by now.
// So it comes back even if its own slot is right again, and the requests of its client then run one by one.
void Requests::find_misplaced() {
  spanning_scripts_.forget();
  for (const auto& [id, client] : clients_.connections().by_id()) client->transaction.distrust_place();
  dispatcher_.find_misplaced([this](const Outstanding& request) {
    const Activity activity(request);
    if (request.misplaced && !runs_alone(request.to)) lines_.keep_order_until(request.to.ticket);
    const bool misplaced = request.misplaced || is_misplaced(request);
    if (misplaced) backpressure_.hold(request.to.ticket.client, session::HoldReason::placement);
    return misplaced;
  });
}

bool Requests::runs_alone(const Recipient& to) const {
  if (to.operation == &lock_replies_ || to.operation == &publishing_scripts_) return true;  // they enter no line
  return lines_.is_in_round(to) || (to.operation != nullptr && static_cast<const Operation*>(to.operation)->wide);
}

void Requests::returned(const Dispatcher::Submission& request, Dispatcher::Return why) {
  switch (why) {
    case Dispatcher::Return::misplaced:
      return reroute(request);
    case Dispatcher::Return::spans:
      return span(request);
    case Dispatcher::Return::declined:
      return follow_declined(request);
  }
}

// A read of one key was a snapshot only for its order, so it needs no transaction.
void Requests::follow_declined(const Dispatcher::Submission& request) {
  const protocol::LazyTransaction lazy(request.bytes, request.db);
  if ((request.flags & protocol::kRequestSingle) == 0) return submit_in_round(request, lazy, nullptr);
  const std::string_view bytes = only_command_of(request.bytes);
  const protocol::CommandSpec& command = parse_again(bytes);
  if (!command.has(protocol::kOneKey)) return submit_in_round(request, lazy, &command);
  const uint16_t flags = protocol::request_flags(protocol::resp_of(request.flags), false);
  lines_.add({Needs::earlier_sent, {request.place, request.db, flags, bytes, request.to, request.deadline}, &command});
}

// The script's earlier attempt has left nothing behind. It begins again when all before it have been answered.
void Requests::span(const Dispatcher::Submission& request) {
  if ((request.flags & protocol::kRequestTransaction) != 0)
    return span_as(request, protocol::LazyTransaction(request.bytes, request.db));
  const std::string payload = single_transaction(request.bytes);
  span_as(request, protocol::LazyTransaction(payload, request.db));
}

// REQUIRES: `lazy` is the request as a transaction.
void Requests::span_as(const Dispatcher::Submission& request, const protocol::LazyTransaction& lazy) {
  if ((request.flags & protocol::kRequestTracks) != 0) clients_.tracking().distrust(request.to.ticket);
  const bool transaction = (request.flags & protocol::kRequestTransaction) != 0;
  plan_.keys.clear();
  if (!transaction) {
    const protocol::CommandSpec& command = route_again(request.bytes);
    if (protocol::runs_script(command)) spanning_scripts_.note_run(command, parser_.args()[1], request.place, true);
  }
  const std::string whole(eval_texts_.with_texts(lazy, std::nullopt));
  Dispatcher::Submission again = request;
  again.place = home_for(request.place);
  again.flags = lone_spanning_flags(request) | (transaction ? 0 : uint16_t{protocol::kRequestSingle});
  again.bytes = whole;
  if (!runs_alone(request.to)) return lines_.add({Needs::earlier_answered, again});
  if (!lines_.is_in_round(request.to)) static_cast<Operation*>(request.to.operation)->has_spanned = true;
  dispatcher_.submit(again, now_.mono);
}

void Requests::reroute(const Dispatcher::Submission& request) {
  if (runs_alone(request.to)) return send_again(request);
  if ((request.flags & protocol::kRequestTransaction) != 0 || must_return(request.to))
    return lines_.add({Needs::earlier_answered, request});
  const protocol::CommandSpec& command = route_again(request.bytes);
  const bool is_simple = plan_.kind == Plan::Kind::one_place && !protocol::runs_script(command);
  is_simple ? send_again(request) : lines_.add({Needs::earlier_answered, request});
}

// [rerouted-in-order]. The slot of its first key. In its former slot, a request could wait long for those of others.
std::optional<Place> Requests::new_home_of(const protocol::CommandSpec& command,
                                           std::span<const std::string_view> args) const {
  const session::CommandPlacement where = placement(command, args);
  return !where.anywhere && where.place && is_slot(*where.place) ? where.place : std::nullopt;
}

std::optional<Place> Requests::new_home_of(const protocol::LazyTransaction& lazy) const {
  for (const protocol::QueuedCommand& queued : lazy.parsed()->commands) {
    if (const auto home = new_home_of(*queued.spec, queued.args)) return home;
  }
  return std::nullopt;
}

// A request gets one reply of the form that its sender expects. So one whose keys are apart now becomes a transaction.
// REQUIRES: it may then run alone.
void Requests::send_again(Dispatcher::Submission request) {
  if ((request.flags & protocol::kRequestTransaction) != 0) {
    const protocol::LazyTransaction lazy(request.bytes, request.db);
    if (!is_transaction_misplaced(request.place, request.flags, lazy)) return dispatcher_.submit(request, now_.mono);
    request.place = new_home_of(lazy).value_or(request.place);
    return span_as(request, lazy);
  }
  if (!is_misplaced(request.place, request.flags, request.bytes)) return dispatcher_.submit(request, now_.mono);
  const protocol::CommandSpec& command = route_again(request.bytes);
  if (plan_.kind == Plan::Kind::all_slots)
    return (request.flags & protocol::kOnlySlot) != 0 ? span(request) : fail(request.to);
  if (protocol::publishes(command)) request.rank = session::Rank::message;  // [messages-in-line] may not apply there
  // A write to a lock that has become data needs the guard of its connection.
  if (request.to.operation == nullptr && !is_slot(request.place))
    return start(request_again(request, command), request.deadline);

  if ((request.flags & protocol::kRequestWaits) != 0) {
    // [waiters-follow]. This try joins no wait queue. If it finds nothing, the next one is planned by the new rules.
    if (protocol::is_peek(command, parser_.args())) return answered(request.to, Ending::replied, ":1\r\n");
    clients_.blocked().try_again(request.to.ticket.client);
    request.flags &= static_cast<uint16_t>(~protocol::kRequestWaits);
    request.client = 0;
  }
  std::string first_key_only;
  if (plan_.kind == Plan::Kind::one_place) {
    request.place = plan_.place;
    request.key = Dispatcher::Submission::key_of(command, parser_.args());
    request.bytes = eval_texts_.with_text(request_again(request, command), request.place);
  } else if (command.id == protocol::CommandId::watch) {
    // One mark cannot cover these keys. Its EXEC returns null, as after any WATCH under the older rules.
    if (session::Client* const client = clients_.connections().find(request.to.ticket.client))
      client->transaction.lose_watch();
    request.place = placing().place_of(parser_.args()[1]);
    first_key_only = protocol::request_bytes(parser_.args().first(2));
    request.bytes = first_key_only;
  } else {
    request.flags &= static_cast<uint16_t>(~protocol::kRequestAnyMember);
    request.place = new_home_of(command, parser_.args()).value_or(request.place);
    return span(request);
  }
  dispatcher_.submit(request, now_.mono);
}

// ---- what the session asks

session::CommandPlacement Requests::placement(const protocol::CommandSpec& command,
                                              std::span<const std::string_view> args) const {
  if (command.has(protocol::kOneKey) && args.size() > 1) return {placing().place_of(args[1]), {}};
  Plan plan;
  route(command, args, placing(), plan);
  // LOCK and RING are more than commands on keys.
  const bool of_keys = protocol::takes_keys(command) && command.routing != protocol::Routing::coordinator;
  if (protocol::publishes(command)) return {plan.place, {}, true};
  if (command.id == protocol::CommandId::lock_guard) {
    const Result<protocol::LockCall> call = protocol::parse_lock_call(command, args);
    if (!call.ok()) return {{}, std::string(call.status().message())};
    if (placing().place_of(args[2]) != kLockPlace) return {{}, protocol::not_a_lock(args[2])};
    return {kLockPlace, {}};
  }
  if (protocol::covers_keyspace(command)) return {served_slot(), {}, false, true};
  if (plan.kind == Plan::Kind::one_place && of_keys) return {plan.place, {}, plan.keys.empty()};
  if (plan.kind == Plan::Kind::split || plan.kind == Plan::Kind::spans) {
    return {first_slot_of(plan), {}, false, true};
  }
  // Redis queues an MSET whose last key has no value, and refuses it when it runs.
  if (command.routing == protocol::Routing::split_ok && args.size() % 2 == 0) return {served_slot(), {}, false, true};
  if (plan.kind == Plan::Kind::refused) return {{}, plan.refusal};
  return {{}, session::not_in_transaction(command)};
}

// The leader tells nobody of elements of lock keys.
bool Requests::must_poll(const protocol::CommandSpec& command, std::span<const std::string_view> args) const {
  Plan plan;
  route(command, args, placing(), plan);
  return std::any_of(plan.keys.begin(), plan.keys.end(), [](const Plan::Key& key) { return !is_slot(key.place); });
}

// As the head decides it.
bool Requests::is_out_of_memory(session::Place place) const {
  const std::span<Lane* const> chain = links_.chain(place);
  const auto refuses = [&](Lane* lane) {
    return lane == chain[0] ? lane->node_state().full : lane->node_state().near_limit;
  };
  return is_slot(place) && std::any_of(chain.begin(), chain.end(), refuses);
}

std::optional<size_t> Requests::complete_logs(std::span<const session::Place> written) const {
  return table_.complete_logs_of(written, settings_.text(Setting::appendfsync) == "always");
}

int64_t Requests::replicas(std::span<const session::Place> written) const {
  return static_cast<int64_t>(written.empty() ? table_.replicas_of_all() : table_.replicas_of(written));
}

}  // namespace chainring::router
