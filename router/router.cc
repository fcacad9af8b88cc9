#include "router/router.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/text.h"
#include "protocol/reply.h"
#include "protocol/wire/messages.h"
#include "router/blocking.h"
#include "router/every_router.h"
#include "router/fanout.h"
#include "router/flush.h"
#include "router/scan.h"
#include "router/scripts_command.h"
#include "router/settings_command.h"
#include "router/split.h"

namespace chainring::router {
namespace {

// Cluster-wide commands under way at once; others wait until one of them is done.
constexpr size_t kClusterWideMax = 256;
// While clients are held back: how often the router checks whether they still must be.
constexpr Micros kHoldRecheck = kMicrosPerMilli;

std::string draw_run_id(Random& random) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string id;
  for (int i = 0; i < 40; ++i) id.push_back(kDigits[random.below(kDigits.size())]);
  return id;
}

session::RoleFacts router_facts(session::RoleFacts facts, Random& random) {
  facts.mode = "standalone";
  facts.role_name = "router";
  if (facts.run_id.empty()) facts.run_id = draw_run_id(random);
  facts.client_ids_from = session::draw_client_ids(random);
  return facts;
}

}  // namespace

Router::Router(Settings settings, Transport& transport, Random& random, Log& log, session::RoleFacts facts)
    : settings_(std::move(settings)),
      transport_(transport),
      random_(random),
      log_(log),
      identity_(session::own_identity(session::PeerRole::router, settings_, random)),
      lock_prefixes_(protocol::parse_lock_prefixes(settings_.text(Setting::lock_prefixes))),
      clients_(settings_, transport, random, log, *this, router_facts(std::move(facts), random)),
      links_(transport, random, log, settings_, *this),
      dispatcher_(links_, *this, random),
      holds_(clients_),
      waiting_keys_(links_, table_),
      listener_links_(clients_, transport),
      other_routers_(links_, clients_, identity_.incarnation),
      services_{links_, dispatcher_, table_, random_, clients_} {}

Router::~Router() = default;

Status Router::start(Now now) {
  now_ = now;
  const Result<uint16_t> port = transport_.listen(
      {std::string(settings_.text(Setting::bind)), static_cast<uint16_t>(settings_.number(Setting::port))});
  if (!port.ok()) return port.status();
  port_ = *port;
  clients_.set_port(port_);
  leader_heard_ = now.mono;
  links_.tick(now.mono, identity_);
  return {};
}

void Router::turn(Now now, std::span<const NetEvent> events) {
  now_ = now;
  replica_reads_allowed_ = settings_.text(Setting::read_from) == "any";
  dispatcher_.set_read_locality(static_cast<size_t>(settings_.number(Setting::read_locality)));
  const int64_t slow_after = settings_.number(Setting::slowlog_log_slower_than);
  dispatcher_.set_slow_after(slow_after < 0 ? kNever : slow_after);
  dispatcher_.begin_turn(now.mono);
  dispatcher_.set_monitored(clients_.shows_commands());
  clients_.begin_turn(now);
  for (const NetEvent& event : events) on_event(event);
  check_leader();
  links_.tick(now.mono, identity_);
  dispatcher_.tick(now.mono);
  wide_.for_each([&](Operation& operation) {
    if (operation.next_tick() > now.mono) return;
    operation.tick(now.mono);
    retire_if_finished(operation);
  });
  release_holds();
  clients_.flush(now);
  tell_listeners();
  other_routers_.tick(now.mono);
  start_waiting();
}

void Router::on_event(const NetEvent& event) {
  if (event.kind == NetEvent::Kind::accepted) {
    if (stopping_) return transport_.close(event.conn);
    return clients_.accepted(event.conn, now_);
  }
  if (links_.on_event(event, now_.mono, identity_)) return;
  if (clients_.on_event(event, now_) == session::Clients::Outcome::handled) return;
  if (std::string* out = transport_.output(event.conn)) {
    protocol::ReplyWriter(*out, protocol::RespVersion::resp2)
        .error("ERR peer refused: this is a router, which takes clients only");
  }
  transport_.close_after_flush(event.conn);
}

Micros Router::next_wake() const {
  Micros next = std::min({clients_.next_tick(), links_.next_tick(), dispatcher_.next_tick(), wide_.next_tick(),
                          listener_links_.next_tick(), other_routers_.next_tick()});
  if (links_.leader().open()) next = std::min(next, subscribe_at_);
  for (const auto& operation : waiting_) next = std::min(next, operation->deadline());
  return holds_.any() ? std::min(next, now_.mono + kHoldRecheck) : next;
}

void Router::request_stop(Now now) {
  now_ = now;
  if (std::exchange(stopping_, true)) return;
  log_.info("stopping: what is under way is answered, and new clients are refused");
  transport_.stop_listening();
  clients_.end_by(now.mono + settings_.number(Setting::drain_timeout_ms) * kMicrosPerMilli);
}

// ---- requests of clients ----------------------------------------------------------------------------------------

Micros Router::deadline() const { return now_.mono + settings_.number(Setting::request_timeout_ms) * kMicrosPerMilli; }

void Router::request(const session::ClientRequest& request) {
  const size_t parked_before = before_submitting();
  start_request(request, deadline());
  hold_back(request.ticket.client, parked_before);
}

void Router::start_request(const session::ClientRequest& request, Micros deadline) {
  if (request.command->id == protocol::CommandId::explain) return explain(request);
  if (OtherRouters::concern(request.command->id)) {
    return begin(std::make_unique<EveryRouter>(services_, request, deadline, other_routers_));
  }
  if (protocol::sets_for_all(request.command->id)) {
    auto settings = std::make_unique<SettingsCommand>(services_, request, deadline);
    return settings->stays_here() ? begin(std::move(settings)) : begin_alone(std::move(settings), request.alone);
  }
  route(*request.command, request.args, Placing{lock_prefixes_, table_.placement()}, plan_);
  if (request.written != nullptr && protocol::may_write(*request.command)) note_places(*request.written);
  if (request.tracks && !can_track()) clients_.distrust(request.ticket);
  if (request.blocks && can_wait(*request.command)) {
    return begin_alone(std::make_unique<Blocking>(services_, request, deadline, plan_, waiting_keys_), request.alone);
  }
  switch (plan_.kind) {
    case Plan::Kind::one_place:
      if (protocol::publishes(*request.command) && carry_here(request)) return;
      if (concerns_scripts(*request.command)) {
        return begin_alone(std::make_unique<ScriptsCommand>(services_, request, deadline, eval_texts_), request.alone);
      }
      if (is_spanning_script(request)) return begin_alone(spanning(request, deadline), request.alone);
      if (plan_.keys.empty() && is_slot(plan_.place)) plan_.place = served_slot();
      if (is_first_run(request)) return begin_alone(first_run(request, deadline), request.alone);
      return forward(request, deadline);
    case Plan::Kind::split:
      return begin(
          std::make_unique<Split>(services_, request, plan_, deadline, replica_reads_allowed_ && !request.tracks));
    case Plan::Kind::spans:
      return begin_alone(spanning(request, deadline), request.alone);
    case Plan::Kind::all_slots:
      if (protocol::may_write(*request.command)) {
        return begin_alone(std::make_unique<Flush>(services_, request, deadline), request.alone);
      }
      return begin_alone(std::make_unique<Fanout>(services_, request, deadline), request.alone);
    case Plan::Kind::scan:
      return begin_alone(std::make_unique<Scan>(services_, request, deadline), request.alone);
    case Plan::Kind::info:
      return begin_alone(node_info(request, deadline), request.alone);
    case Plan::Kind::refused:
      break;
  }
  std::string reply;
  protocol::ReplyWriter(reply, request.resp).error(plan_.refusal);
  clients_.complete(request.ticket, reply);
}

// For commands without keys: the first slot whose head is linked.
Place Router::served_slot() const {
  for (const protocol::TableRange& range : table_.message().ranges) {
    const Lane* const lane = links_.lane(range.first);
    if (lane != nullptr && lane->open()) return range.first;
  }
  return 0;
}

// Where the request that was routed last writes to.
void Router::note_places(session::WrittenPlaces& written) const {
  if (plan_.kind == Plan::Kind::all_slots) written.add_all();
  if (plan_.kind == Plan::Kind::one_place) written.add(plan_.place);
  if (plan_.kind != Plan::Kind::split) return;
  for (const Plan::Key& key : plan_.keys) written.add(key.place);
}

void Router::forward(const session::ClientRequest& request, Micros deadline) {
  uint16_t flags = protocol::request_flags(request.resp, protocol::may_write(*request.command));
  if (request.tracks) flags |= protocol::kRequestTracks;
  const bool anywhere = replica_reads_allowed_ && !request.tracks;  // only heads tell of changes
  if (anywhere && any_member_answers(*request.command)) flags |= protocol::kRequestAnyMember;
  const Recipient to{request.ticket};
  const std::string_view bytes = protocol::runs_script(*request.command) ? with_text(request) : request.bytes;
  const uint64_t client = request.names_client ? request.ticket.client : 0;
  dispatcher_.submit({plan_.place, request.db, flags, bytes, to, deadline, request.alone, client}, now_.mono);
}

// Fills plan_ by the rules in force. REQUIRES: `bytes` are those of a request that was routed before.
const protocol::CommandSpec& Router::route_again(std::string_view bytes) {
  parser_.next();
  const bool whole = parser_.parse(bytes) == protocol::RequestParser::State::ready && !parser_.args().empty();
  const protocol::CommandSpec* const command = whole ? protocol::find_command(parser_.args()) : nullptr;
  ASSERT(command != nullptr, "what was placed before is a request");
  route(*command, parser_.args(), Placing{lock_prefixes_, table_.placement()}, plan_);
  return *command;
}

// A transaction stays where it is: its place was settled command by command, as they were queued.
bool Router::is_misplaced(const Outstanding& request) {
  if (!is_slot(request.place) || (request.flags & protocol::kRequestTransaction) != 0) return false;
  route_again(request.bytes);
  if (plan_.kind == Plan::Kind::one_place) return !plan_.keys.empty() && plan_.place != request.place;
  return plan_.kind == Plan::Kind::split || plan_.kind == Plan::Kind::refused;  // its keys are in different places now
}

void Router::reroute(const Dispatcher::Submission& request) {
  const protocol::CommandSpec& command = route_again(request.bytes);
  if (request.to.operation == nullptr) {
    return start_request({request.to.ticket, &command, parser_.args(), request.bytes, request.db,
                          protocol::resp_of(request.flags), now_.mono},
                         request.deadline);
  }
  if (plan_.kind != Plan::Kind::one_place) {  // a leg gets one reply, so it cannot be split
    return answered(request.to, Ending::not_run, protocol::error_reply(protocol::errors::kClusterDown));
  }
  Dispatcher::Submission anew = request;
  anew.place = plan_.place;
  dispatcher_.submit(anew, now_.mono);
}

session::CommandPlacement Router::placement(const protocol::CommandSpec& command,
                                            std::span<const std::string_view> args) const {
  Plan plan;
  route(command, args, Placing{lock_prefixes_, table_.placement()}, plan);
  // LOCK and RING are more than commands on keys.
  const bool of_keys = protocol::takes_keys(command) && command.routing != protocol::Routing::coordinator;
  if (protocol::publishes(command)) return {plan.place, {}, true};
  if (protocol::covers_keyspace(command)) return {served_slot(), {}, false, true};
  if (plan.kind == Plan::Kind::one_place && of_keys) return {plan.place, {}, plan.keys.empty()};
  if (plan.kind == Plan::Kind::split || plan.kind == Plan::Kind::spans) {
    const auto is_lock = [](const Plan::Key& key) { return !is_slot(key.place); };
    // The first one leads, but for locks.
    const auto first = std::min_element(plan.keys.begin(), plan.keys.end(), [&](const auto& one, const auto& other) {
      return std::pair(is_lock(one), one.order) < std::pair(is_lock(other), other.order);
    });
    return {first->place, {}, false, true};
  }
  // Redis queues an MSET whose last key has no value, and refuses it when it runs.
  if (command.routing == protocol::Routing::split_ok && args.size() % 2 == 0) return {served_slot(), {}, false, true};
  if (plan.kind == Plan::Kind::refused) return {{}, plan.refusal};
  return {{}, session::not_in_transaction(command)};
}

// As the head decides (Store::refuses_growth).
bool Router::is_out_of_memory(session::Place place) const {
  if (memory_states_.empty() || !is_slot(place)) return false;
  const std::span<Lane* const> chain = links_.chain(place);
  return std::any_of(chain.begin(), chain.end(), [&](const Lane* lane) {
    const auto known = memory_states_.find(lane->member());
    return known != memory_states_.end() && (lane == chain.front() ? known->second.full : known->second.near_limit);
  });
}

void Router::on_memory_state(MemberId member, std::string_view payload) {
  protocol::MemoryState said;
  std::string_view rest;
  if (!protocol::split_payload(payload, said, rest)) return;
  if (said.full || said.near_limit) memory_states_[member] = said;
  if (!said.full && !said.near_limit) memory_states_.erase(member);
}

void Router::begin(std::unique_ptr<Operation> operation, bool held) {
  if (operation->reaches_cluster) ++cluster_wide_;
  Operation& begun = (operation->wide ? wide_ : splits_).add(std::move(operation));
  begun.start(now_.mono);
  const session::ClientId client = begun.ticket().client;
  if (begun.wide && !held && !begun.answered()) clients_.hold(client, session::HoldReason::execution);
  retire_if_finished(begun);
}

// Begins a cluster-wide command when all earlier requests of its client have been answered (`alone`), and holds the
// client until it has been answered itself [client-order].
void Router::begin_alone(std::unique_ptr<Operation> operation, bool alone) {
  const bool room = !operation->reaches_cluster || cluster_wide_ < kClusterWideMax;
  if (alone && waiting_.empty() && room) return begin(std::move(operation));
  const session::ClientId client = operation->ticket().client;
  clients_.hold(client, session::HoldReason::execution);
  waiting_.push_back(std::move(operation));
}

void Router::start_waiting() {
  std::erase_if(scripts_again_,
                [this](const auto& script) { return !clients_.is_held(script.first, session::HoldReason::execution); });
  for (std::unique_ptr<Operation>& operation : std::exchange(waiting_, {})) {
    const session::ClientId client = operation->ticket().client;
    if (!clients_.has(client)) continue;
    if (operation->deadline() <= now_.mono) {
      operation->give_up();
    } else if ((!operation->reaches_cluster || cluster_wide_ < kClusterWideMax) &&
               clients_.is_next(operation->ticket())) {
      begin(std::move(operation), true);
    } else {
      waiting_.push_back(std::move(operation));
    }
  }
}

// Returns the bytes that are parked already. Also forgets a crowded lane that was reported before: operations of others
// crowded it, and the next client is not to blame.
size_t Router::before_submitting() {
  static_cast<void>(dispatcher_.take_congested_member());
  return dispatcher_.parked_bytes();
}

void Router::hold_back(session::ClientId client, size_t parked_before) {
  const size_t parked = dispatcher_.parked_bytes();
  const std::optional<MemberId> congested = dispatcher_.take_congested_member();
  if (parked > parked_before && parked > static_cast<size_t>(settings_.number(Setting::parked_bytes_max))) {
    holds_.hold(client, {session::HoldReason::parked});
  } else if (congested) {
    holds_.hold(client, {session::HoldReason::link, *congested});
  }
}

void Router::release_holds() {
  // The client's next request may use keys of a request that is still to be routed again [client-order].
  if (!holds_.any() || dispatcher_.misplaced() > 0) return;
  holds_.release_if([this](const HoldCause& cause) {
    if (cause.reason == session::HoldReason::placement) return true;
    if (cause.reason == session::HoldReason::parked) {
      return dispatcher_.parked_bytes() <= static_cast<size_t>(settings_.number(Setting::parked_bytes_max)) / 4 * 3;
    }
    const MemberId member = cause.member;
    const Lane* const lane = member == kNoMember ? &links_.leader() : links_.member_lane(member);
    return lane == nullptr || lane->unsent() <= kLaneBacklogMax / 2;
  });
}

void Router::answered(const Recipient& to, Ending ending, std::string_view reply) {
  if (to.operation == nullptr) return clients_.complete(to.ticket, reply);
  auto& operation = static_cast<Operation&>(*to.operation);
  operation.end_leg(to.leg, ending, reply, now_.mono);
  retire_if_finished(operation);
}

// ---- operations ---------------------------------------------------------------------------------------------------

Operation& Router::Operations::add(std::unique_ptr<Operation> operation) {
  operation->index = items_.size();
  items_.push_back(std::move(operation));
  return *items_.back();
}

void Router::retire_if_finished(Operation& operation) {
  if (!operation.finished()) return;
  if (operation.reaches_cluster) --cluster_wide_;
  (operation.wide ? wide_ : splits_).remove(operation);
}

void Router::Operations::remove(Operation& operation) {
  const size_t index = operation.index;
  std::swap(items_[index], items_.back());
  items_[index]->index = index;
  items_.pop_back();
}

Micros Router::Operations::next_tick() const {
  Micros next = kNever;
  for (const auto& operation : items_) next = std::min(next, operation->next_tick());
  return next;
}

// ---- links ----------------------------------------------------------------------------------------------------------

void Router::on_frame(Lane& lane, const protocol::Frame& frame) {
  const bool from_leader = &lane == &links_.leader();
  if (from_leader) leader_heard_ = now_.mono;
  switch (frame.type) {
    case protocol::FrameType::reply:
      return on_reply(lane, frame.payload);
    case protocol::FrameType::write_reply:
      return on_write_reply(frame.payload);
    case protocol::FrameType::slots_reply:
      return on_slots_reply(lane, frame.payload);
    case protocol::FrameType::try_again:
      return on_try_again(lane, frame.payload);
    case protocol::FrameType::script_ran:
      return on_script_ran(lane, frame.payload);
    case protocol::FrameType::invalidated:
    case protocol::FrameType::listeners_known:
    case protocol::FrameType::published:
      return on_channel_frame(lane, frame);
    case protocol::FrameType::memory_state:
      return on_memory_state(lane.member(), frame.payload);
    case protocol::FrameType::between_routers:
      return on_other_router(lane, frame.payload);
    case protocol::FrameType::table:
      if (from_leader) adopt_table(frame.payload);
      return;
    case protocol::FrameType::name_taken:
      if (from_leader) on_name_taken(frame.payload);
      return;
    case protocol::FrameType::shared:
      if (const auto said = decode<protocol::Shared>(frame.payload); from_leader && said) on_shared(*said);
      return;
    case protocol::FrameType::grant:
      if (const auto grant = decode<protocol::Grant>(frame.payload); from_leader && grant) {
        links_.on_grant(grant->lease_us, now_.mono);
      }
      return;
    default:
      return;  // a peer of a later version may send further types
  }
}

void Router::on_reply(Lane& lane, std::string_view payload) {
  protocol::Reply reply;
  std::string_view body;
  if (!protocol::split_payload(payload, reply, body)) return log_.warning("a peer sent a reply without a header");
  const bool waits_on = reply.status == protocol::ReplyStatus::in_line;
  InFlight* const item = waits_on ? lane.find(reply.id) : lane.take(reply.id);
  if (item == nullptr) return;  // the request was given up
  if (waits_on) return wait_on(*item);
  if (item->kind != InFlight::Kind::request) return on_item_lost(*item, lane);
  if (reply.status == protocol::ReplyStatus::not_leader) {
    // When no leader is named, the answer to the next Subscribe tells more.
    if (Address leader = session::parse_address(body); !leader.host.empty()) links_.set_leader_hint(std::move(leader));
  }
  if (reply.status == protocol::ReplyStatus::done) note_answer(lane, static_cast<Outstanding&>(*item));
  dispatcher_.on_reply(static_cast<Outstanding&>(*item), reply, body, now_.mono);
}

// Any member may send it. The write may have been answered or sent again meanwhile, so its number is compared, too.
void Router::on_write_reply(std::string_view payload) {
  protocol::WriteReply reply;
  std::string_view body;
  if (!protocol::split_payload(payload, reply, body)) return log_.warning("a peer sent a reply without a header");
  Lane* const head = links_.member_lane(reply.head);
  InFlight* const item = head == nullptr ? nullptr : head->find(reply.id);
  if (item == nullptr || item->kind != InFlight::Kind::request) return;
  auto& request = static_cast<Outstanding&>(*item);
  if (request.place != reply.slot || request.number != reply.number) return;
  static_cast<void>(head->take(reply.id));
  if (reply.status == protocol::ReplyStatus::done) note_answer(*head, request);
  dispatcher_.on_reply(request, {reply.id, reply.epoch, reply.status}, body, now_.mono);
}

void Router::on_slots_reply(Lane& lane, std::string_view payload) {
  protocol::SlotsReply reply;
  std::string_view body;
  if (!protocol::split_payload(payload, reply, body)) return log_.warning("a peer sent a reply without a header");
  InFlight* const item = lane.take(reply.id);
  if (item == nullptr) return;
  if (item->kind != InFlight::Kind::slots_call) return on_item_lost(*item, lane);
  auto& call = static_cast<SlotsCall&>(*item);
  Operation& operation = *call.owner;
  operation.answer_call(call, reply, body, now_.mono);
  retire_if_finished(operation);
}

// The operation is not removed here: other calls of it may be about to be lost, too.
void Router::on_item_lost(InFlight& item, const Lane& lane) {
  if (item.kind == InFlight::Kind::request) {
    return dispatcher_.on_lost(static_cast<Outstanding&>(item), lane, now_.mono);
  }
  auto& call = static_cast<SlotsCall&>(item);
  call.owner->lose_call(call, now_.mono);
}

void Router::on_open(Lane& lane) {
  if (&lane == &links_.leader()) subscribe();
  dispatcher_.on_open(now_.mono);
  retry_operations();
}

void Router::on_broken(Lane& lane, const std::vector<InFlight*>& items) {
  forget_keys_of_lost_heads();
  memory_states_.erase(lane.member());
  for (InFlight* const item : items) on_item_lost(*item, lane);
  dispatcher_.on_broken(lane, now_.mono);
  wide_.for_each([this](Operation& operation) { retire_if_finished(operation); });
}

void Router::on_silent(Lane& lane) { dispatcher_.on_silent(lane, now_.mono); }

void Router::retry_operations() {
  retry_waiting();
  forget_keys_of_lost_heads();
  wide_.for_each([this](Operation& operation) {
    operation.retry(now_.mono);
    retire_if_finished(operation);
  });
}

// ---- coordinators -----------------------------------------------------------------------------------------------

void Router::adopt_table(std::string_view payload) {
  const auto message = decode<protocol::TableMessage>(payload);
  if (!message) return log_.warning("the leader sent a table that is cut short");
  const protocol::TableMessage& present = table_.message();
  const bool anew = message->generation != present.generation;
  if (anew ? message->generation < present.generation : message->version <= present.version) return;
  if (identity_.cluster_id != 0 && identity_.cluster_id != message->cluster_id) {
    return log_.error("the leader sent the table of another cluster; it is not used");
  }
  Result<ring::Table> table = ring::Table::from_message(*message);
  if (!table.ok()) return log_.error(concat("the leader sent a table that is not used: ", table.status().message()));
  const bool other_rules = message->rules != present.rules;
  table_ = *std::move(table);
  identity_.cluster_id = message->cluster_id;
  lock_prefixes_ = message->lock_prefixes;
  links_.use_table(table_, now_.mono);
  if (other_rules) {
    dispatcher_.find_misplaced([this](const Outstanding& request) {
      const bool misplaced = is_misplaced(request);
      if (misplaced) holds_.hold(request.to.ticket.client, {session::HoldReason::placement});
      return misplaced;
    });
  }
  dispatcher_.on_table(table_.message(), anew, now_.mono);
  retry_operations();
  log_.debug(concat("table ", table_.version(), " is in use"));
}

}  // namespace chainring::router
