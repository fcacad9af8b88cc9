#include "router/router.h"

#include <algorithm>

#include "base/hex_id.h"
#include "base/settings/stop_deadline.h"
#include "base/text.h"
#include "peer/inner_router.h"
#include "peer/name_taken.h"
#include "protocol/error_kind.h"
#include "ring/table_change.h"
#include "router/receipt.h"
#include "session/client/connections.h"
#include "session/client/latency_events.h"
#include "session/diagnostics/monitors.h"
#include "session/outage/availability.h"
#include "session/pubsub/tracking.h"
#include "session/sender/joint_reads.h"
#include "session/settings/setting_overrides.h"

namespace chainring::router {
namespace {

session::RoleFacts router_facts(session::RoleFacts facts, Random& random, std::function<void()> settings_changed) {
  facts.settings_changed = [own = std::move(settings_changed),
                            outer = std::move(facts.settings_changed)](const Settings& settings) {
    own();
    if (outer) outer(settings);
  };
  facts.role = session::kRouterTraits;
  if (facts.run_id.empty()) facts.run_id = draw_hex_id(random);
  facts.client_ids_from = session::draw_client_ids(random);
  return facts;
}

// Whether the slot has restarted between the two maps, empty or from a disk [no-retry-after-loss]. A router may miss
// maps, so it can take a slot that has only moved for one that has restarted.
bool may_have_lost_records(Slot slot, const ring::Table& before, const ring::Table& after) {
  if (!before.has_ranges() || !after.has_ranges()) return false;
  const protocol::TableRange &old = before.range(slot), &range = after.range(slot);
  if (range.epoch == old.epoch) return false;
  // A recovery of the coordinators counts as a loss, but the members that stay in the chain keep their records.
  const bool was_recovered =
      after.message().generation != before.message().generation &&
      std::ranges::any_of(old.chain, [&](MemberId id) { return ring::contains(range.chain, id); });
  if (after.message().last_loss > before.version()) return !was_recovered;
  const bool may_be_loaded =
      protocol::seal_of(before.message().seals, old) != nullptr || after.version() > before.version() + 1;
  return std::ranges::all_of(old.chain, [&](MemberId id) {
    const protocol::TableMember* const member = after.member(id);
    if (member != nullptr && member->state == protocol::MemberState::gone) return true;
    const bool is_away = member == nullptr || member->state == protocol::MemberState::absent;
    return is_away && may_be_loaded && !ring::contains(range.chain, id);
  });
}

}  // namespace

Router::Router(Settings settings, Transport& transport, Random& random, Log& log, session::RoleFacts facts)
    : settings_(std::move(settings)),
      transport_(transport),
      log_(log),
      identity_(
          peer::own_identity(peer::PeerRole::router, settings_, random,
                             facts.local_node == nullptr ? 0 : peer::router_inside(facts.local_node->incarnation()))),
      requests_(clients_, links_, dispatcher_, table_, settings_, now_, operations_, backpressure_, eval_texts_,
                waiting_keys_, lock_waits_, channels_, other_routers_, diagnostics_, sentinel_),
      clients_(settings_, transport, random, log, requests_, quarantine_,
               router_facts(std::move(facts), random, [this] { sentinel_port_.clients().settings_changed(); })),
      links_(transport, random, log, settings_, *this),
      dispatcher_(links_, requests_, quarantine_, random),
      sentinel_port_(sentinel_, quarantine_, settings_, transport, random, log),
      operations_({links_, dispatcher_, table_, random, clients_, requests_.lines()}, now_) {
  requests_.settings_changed();
  fill_agenda();
}

Status Router::start(Now now) {
  now_ = now;
  const Result<uint16_t> port = transport_.listen(
      {std::string(settings_.text(Setting::bind)), static_cast<uint16_t>(settings_.number(Setting::port))});
  if (!port.ok()) return port.status();
  port_ = *port;
  clients_.set_port(port_);
  dispatcher_.use(clients_.reply_room());
  dispatcher_.follow_marks(clients_.connections().marks());
  if (Status listens = sentinel_port_.listen(); !listens.ok()) return listens;
  sentinel_.start(settings_.announced_port(port_), sentinel_port_.clients());
  requests_.exports().start(leader_, now);
  requests_.local_reads().start(clients_.facts().local_node, identity_.incarnation);
  leader_.start(identity_.incarnation, settings_.announced_port(port_), now.mono);
  links_.tick(now.mono, identity_);
  clients_.begin_turn(now);
  clients_.availability().update(requests_.outages().sight());
  agenda_.review();
  return {};
}

void Router::turn(Now now, std::span<const NetEvent> events) {
  now_ = now;
  agenda_.begin_turn(now.mono);
  quarantine_.begin_turn(now.mono);
  dispatcher_.begin_turn(now.mono);
  clients_.begin_turn(now);
  culprits_.begin_turn(now);
  for (const NetEvent& event : events) on_event(event);
  wake_parts_with_work();
  if (agenda_.work()) wake_parts_with_work();
  requests_.local_reads().end_reads();
  requests_.local_reads().report_traffic();
  agenda_.wake_by(kLinks, links_.end_turn(now.mono));
  agenda_.end_turn();
}

void Router::on_event(const NetEvent& event) {
  if (event.kind == NetEvent::Kind::accepted) return accept(event.conn);
  if (links_.on_event(event, now_.mono, identity_)) {
    if (transport_.version().is_excluded()) fail(transport_.version().exclusion());
    return;
  }
  session::Clients& owner = sentinel_port_.clients().owns(event.conn) ? sentinel_port_.clients() : clients_;
  if (&owner != &clients_) agenda_.wake_all();
  if (owner.on_event(event, now_) == session::Clients::Outcome::handled) return;
  if (std::string* out = transport_.output(event.conn)) {
    protocol::ReplyWriter(*out, protocol::RespVersion::resp2)
        .error(concat(protocol::phrases::kPeerRefused, "this is a router, which takes clients only"));
  }
  transport_.close_after_flush(event.conn);
}

void Router::accept(ConnId conn) {
  agenda_.wake_all();
  if (ports_closed()) return transport_.close(conn);
  (sentinel_port_.has_accepted(conn) ? sentinel_port_.clients() : clients_).accepted(conn, now_);
  hand_over_.on_accepted(conn);
}

void Router::request_stop(Now now) {
  now_ = now;
  if (stopping()) return;
  agenda_.wake_by(kLinks, 0);
  Micros timeout = settings_.number(Setting::drain_timeout_ms) * kMicrosPerMilli;
  // A router that the cluster refuses can only let its requests time out [misfit-refuses].
  if (transport_.version().is_excluded())
    timeout = std::min(timeout, settings_.number(Setting::request_timeout_ms) * kMicrosPerMilli);
  stop_by_ = std::min(now.mono + timeout, stop_deadline(settings_, now.mono));  // [stop-in-time]
  const Micros limit = stop_by_ - now.mono;
  leader_.note_stop();
  requests_.exports().request_stop(now.mono);
  // A stopped cluster serves nothing until the node that waits for this router has restarted.
  const bool delays_node = clients_.facts().local_node != nullptr || clients_.facts().is_under_host;
  const bool hurries = delays_node && table_.message().stopped;
  hand_over_.begin(now.mono, links_.lease(), hurries ? 0 : limit / 2);  // the rest is for the requests in flight
  sentinel_.tick(now.mono);
  if (!hand_over_.in_progress()) return close_ports();
  log_.info("stopping: giving clients time to finish their work and move to other routers");
}

void Router::close_ports() {
  log_.info("stopping: finishing the requests in flight and refusing new clients");
  transport_.stop_listening();
  clients_.end_by(stop_by_);
  sentinel_port_.clients().end_by(stop_by_);
}

bool Router::finished() const { return ports_closed() && clients_.count() + sentinel_port_.clients().count() == 0; }

void Router::metrics(Now now, MetricsWriter& out) const {
  clients_.metrics(now, out);
  diagnostics_.metrics(out);
}

Status Router::health(Now now) const {
  return stopping() ? Status(ErrorCode::unavailable, "this router is stopping") : diagnostics_.health(now);
}

Status Router::readiness(Now now) const {
  return stopping() ? health(now) : leader_.readiness(sentinel_.choice().has_others(), now.mono);
}

// ---- the agenda: which parts work in a turn, and in which order (docs/design/event-loop.md)

void Router::fill_agenda() {
  using enum Agenda::Wakes;
  const auto tend_links = [this] {
    leader_.tick(now_.mono);
    links_.tick(now_.mono, identity_);
    patience_.tick(now_.mono);
    dispatcher_.follow_version(now_.mono);
    if (std::exchange(links_opened_, false)) retry_operations();  // once, since it looks at all slots
    clients_.availability().update(requests_.outages().sight());
  };
  const auto links_due = [this] {
    return std::min({leader_.next_tick(), links_.next_tick(), requests_.outages().next_change(),
                     clients_.availability().next_tick()});
  };
  agenda_.add(kLinks, {"links", all, tend_links, links_due});
  const auto dispatch = [this] {
    dispatcher_.tick(now_.mono);
    if (requests_.has_operations()) agenda_.wake_all();  // it may have handed a request back
  };
  agenda_.add(kDispatcher, {"dispatcher", itself, dispatch, [this] { return dispatcher_.next_tick(); }});
  const auto tend_replies = [this] {
    abandoned_reads_.tick(now_.mono);
    spare_rooms_.tick(now_.mono);
    patience_.tick(now_.mono);
  };
  agenda_.add(kReplies, {"replies", all, tend_replies,
                         [this] { return std::min(abandoned_reads_.next_tick(), spare_rooms_.next_tick()); }});

  const auto continue_operations = [this] {
    operations_.tick();
    backpressure_.tick();
    requests_.flow().tick(now_.mono);
  };
  const auto operations_due = [this] {
    return std::min(backpressure_.next_tick(now_.mono), requests_.flow().next_tick(now_.mono));
  };
  agenda_.add(kOperations, {"operations", all, continue_operations, operations_due});

  const auto serve_clients = [this] {
    clients_.flush(now_);
    wake_parts_with_work();
  };
  agenda_.add(kClients, {"clients", itself, serve_clients, [this] { return clients_.next_tick(); }});

  const auto serve_sentinel = [this] {
    if (hand_over_.tick(now_.mono)) close_ports();
    sentinel_port_.clients().begin_turn(now_);
    sentinel_port_.flush(now_);
    sentinel_.tick(now_.mono);
    departures_.tick(stopping(), links_.lease(), now_.mono);
  };
  const auto sentinel_due = [this] {
    return std::min(
        {hand_over_.next_tick(), sentinel_.next_tick(), departures_.next_tick(), sentinel_port_.clients().next_tick()});
  };
  agenda_.add(kSentinel, {"sentinel", all, serve_sentinel, sentinel_due});

  const auto send_messages = [this] {
    channels_.announce_listeners(now_.mono);
    other_routers_.tick(now_.mono);
    dispatcher_.set_monitored(clients_.monitors().active());
    monitors_latency_ = clients_.latency_events().is_on();
    free_pages_.limit(clients_.facts().allocator, settings_.memory_budget(), now_.mono);
  };
  const auto messages_due = [this] { return std::min(channels_.next_tick(), other_routers_.next_tick()); };
  agenda_.add(kMessages, {"messages", all, send_messages, messages_due});
  agenda_.add(kWaiting, {"waiting operations", all, [this] { requests_.start_operations(); },
                         [this] { return std::min(operations_.next_tick(), requests_.lines().next_tick()); }});
  agenda_.add(kLockWaits,
              {"lock waits", all, [this] { lock_waits_.tick(now_.mono); }, [this] { return lock_waits_.next_tick(); }});
}

// This is all that plain requests and their replies can cause [always-woken]. Any other event has woken all parts.
[[gnu::flatten]] void Router::wake_parts_with_work() {
  if (clients_.take_unusual() || requests_.has_operations() || backpressure_.holds_any() ||
      requests_.flow().has_work() || stopping())
    return agenda_.wake_all();
  if (clients_.has_work()) clients_.room().is_tight() ? agenda_.wake_all() : agenda_.wake(kClients);
  if (clients_.tracking().has_redirected()) agenda_.wake(kMessages);
  if (lock_waits_.any()) agenda_.wake(kLockWaits);
  agenda_.wake_by(kDispatcher, dispatcher_.next_tick());
  if (abandoned_reads_.has_work() || spare_rooms_.has_work())
    agenda_.wake_by(kReplies, std::min(abandoned_reads_.next_tick(), spare_rooms_.next_tick()));
}

// ---- links

void Router::on_frame(Lane& lane, const protocol::Frame& frame) {
  if (frame.type == protocol::FrameType::reply) return on_reply(lane, frame.payload);
  if (frame.type == protocol::FrameType::write_reply) return on_write_replies(frame.payload);
  if (frame.type == protocol::FrameType::slots_reply) return on_slots_reply(lane, frame.payload);
  const uint64_t before = clients_.connections().message_cost();
  on_other_frame(lane, frame);
  if (const uint64_t cost = clients_.connections().message_cost() - before; cost != 0)
    links_.spend(lane, cost, now_.mono);
}

[[gnu::noinline]] void Router::on_other_frame(Lane& lane, const protocol::Frame& frame) {
  agenda_.wake_all();
  if (&lane == &links_.leader()) on_leader_frame(frame);
  switch (frame.type) {
    case protocol::FrameType::lock_wait_reply:
      return lock_waits_.on_reply(frame.payload, now_.mono);
    case protocol::FrameType::backup_reply:
      if (const auto reply = frame.read<protocol::BackupReply>())
        operations_.for_each_wide([&](Operation& operation) { operation.answer_backup(lane, *reply, now_.mono); });
      return;
    case protocol::FrameType::stream_reply:
      if (const auto reply = frame.read<protocol::StreamReply>())
        operations_.for_each_wide([&](Operation& operation) { operation.answer_stream(lane, *reply, now_.mono); });
      return;
    case protocol::FrameType::receipt_wanted:
      return send_receipt(lane, frame, dispatcher_, settings_);
    case protocol::FrameType::try_again:
      if (const auto turns = frame.read<protocol::TryAgain>()) return waiting_keys_.on_turns(lane, *turns);
      return log_.warning("a peer sent a truncated wake-up for blocked clients");
    case protocol::FrameType::script_ran:
    case protocol::FrameType::invalidated:
    case protocol::FrameType::listeners_known:
    case protocol::FrameType::listeners_missed:
    case protocol::FrameType::delivered_wanted:
    case protocol::FrameType::delivery:
    case protocol::FrameType::published:
      return channels_.on_frame(lane, frame, now_.mono);
    case protocol::FrameType::unheard:
      return links_.on_unheard(lane, frame, now_.mono);
    case protocol::FrameType::ran_long:
      return culprits_.on_ran_long(lane, frame);
    case protocol::FrameType::overloaded:
      return culprits_.on_overloaded(lane, frame);
    case protocol::FrameType::users:
      return apply_users(frame);
    case protocol::FrameType::node_state: {
      protocol::NodeState state;
      if (std::string_view rest; frame.split(state, rest)) lane.node_state() = state;
      return;
    }
    case protocol::FrameType::crashed:  // it comes before the link breaks, so before anything is retried [crash-once]
      if (quarantine_.add(frame.payload)) leader_.subscribe(now_.mono);
      return;
    case protocol::FrameType::between_routers:
      if (auto* caller = other_routers_.on_frame(lane, frame.payload, now_.mono))
        operations_.retire_if_finished(*caller);
      return;
    default:
      return;  // a peer of a later version may send further types
  }
}

[[gnu::flatten]] void Router::on_reply(Lane& lane, std::string_view payload) {
  protocol::Reply reply;
  std::string_view body;
  if (!protocol::split_payload(payload, reply, body)) return log_.warning("a peer sent a reply without a header");
  if (&lane == &links_.leader()) leader_.heard(now_.mono);
  if (lane.is_worth_loading(reply.id)) dispatcher_.look_ahead(lane, reply.id);
  const bool waits_on = reply.status == protocol::ReplyStatus::in_line;
  InFlight* const item = waits_on ? lane.find(reply.id) : lane.take(reply.id);
  if (item == nullptr) return;
  if (item->kind != InFlight::Kind::request) {
    if (!waits_on) on_item_lost(*item, lane);
    return;
  }
  auto& request = static_cast<Outstanding&>(*item);
  if (waits_on) {
    if (!dispatcher_.on_admission(request)) requests_.extend_deadline(request);
    return;
  }
  if (reply.status == protocol::ReplyStatus::not_leader) on_not_leader(body);
  if (reply.status == protocol::ReplyStatus::done) note_answer(lane, request, body.size());
  if (reply.status == protocol::ReplyStatus::too_long) spare_rooms_.note_use(lane);
  dispatcher_.on_reply(request, reply, body, now_.mono);
}

// When no leader is named, the answer to the next Subscribe tells more.
[[gnu::noinline]] void Router::on_not_leader(std::string_view address) {
  agenda_.wake_all();
  if (Address leader = peer::parse_address(address); !leader.host.empty()) links_.set_leader_hint(std::move(leader));
}

[[gnu::flatten]] void Router::on_write_replies(std::string_view items) {
  protocol::WriteReply reply;
  for (std::string_view body; protocol::take_item(items, reply, body);) on_write_reply(reply, body);
  if (!items.empty()) log_.warning("a peer sent a reply without a header");
}

// Any member may send it. The write may have been answered or sent again meanwhile, so its number is compared, too.
void Router::on_write_reply(const protocol::WriteReply& reply, std::string_view body) {
  Lane* const head = links_.member_lane(reply.head);
  if (head == nullptr) return;
  head->note_use();
  if (head->is_worth_loading(reply.id)) dispatcher_.look_ahead(*head, reply.id);
  InFlight* const item = head->find(reply.id);
  if (item == nullptr || item->kind != InFlight::Kind::request) return;
  auto& request = static_cast<Outstanding&>(*item);
  if (request.place != reply.slot || request.number != reply.number) return;
  static_cast<void>(head->take(reply.id));
  if (reply.status == protocol::ReplyStatus::done) {
    note_answer(*head, request, body.size());
    dispatcher_.note_commit(request);
  }
  dispatcher_.on_reply(request, {reply.id, reply.epoch, reply.status}, body, now_.mono);
}

void Router::note_answer(Lane& lane, const Outstanding& request, size_t bytes) {
  if (bytes > request.grant.room) spare_rooms_.note_use(lane);
  lane.times().add(request.is_write(), now_.mono - request.sent_at);
  if (monitors_latency_) note_latency(lane, request.came_at, request.sent_at);
}

// Apart: waiting here, until the slot had a head, and waiting for the node.
[[gnu::noinline]] void Router::note_latency(const Lane& lane, Micros came_at, Micros sent_at) {
  const Micros took = now_.mono - sent_at;
  const Micros waited = sent_at - came_at;
  if (std::max(took, waited) < kMicrosPerMilli) return;
  clients_.latency_events().note("wait-slot", {}, waited);
  const protocol::TableMember* const node = table_.member(lane.member());
  if (node != nullptr) clients_.latency_events().note("wait-node-", node->name, took);
}

[[gnu::noinline]] void Router::on_slots_reply(Lane& lane, std::string_view payload) {
  protocol::SlotsReply reply;
  std::string_view body;
  if (!protocol::split_payload(payload, reply, body)) return log_.warning("a peer sent a reply without a header");
  InFlight* const item = lane.take(reply.id);
  if (item == nullptr) return;
  if (item->kind == InFlight::Kind::joint_read) {
    auto& read = static_cast<session::JointReads::Call&>(*item);
    if (body.empty() || body.size() > read.grant.room) spare_rooms_.note_use(lane);
    lane.times().add(false, now_.mono - read.sent_at);
    if (monitors_latency_) note_latency(lane, read.sent_at, read.sent_at);
    return dispatcher_.joint_reads().on_reply(read, body, now_.mono);
  }
  agenda_.wake_all();
  if (item->kind != InFlight::Kind::slots_call) return on_item_lost(*item, lane);
  auto& call = static_cast<SlotsCall&>(*item);
  if (reply.answered.empty() || body.size() > call.room) spare_rooms_.note_use(lane);
  Operation& operation = *call.owner;
  operation.answer_call(call, reply, body, now_.mono);
  operations_.retire_if_finished(operation);
}

// The operation is not removed here: other calls of it may be about to be lost, too.
[[gnu::noinline]] void Router::on_item_lost(InFlight& item, const Lane& lane) {
  if (item.kind == InFlight::Kind::request) {
    return dispatcher_.on_lost(static_cast<Outstanding&>(item), lane, now_.mono);
  }
  if (item.kind == InFlight::Kind::joint_read) {
    return dispatcher_.joint_reads().on_lost(static_cast<session::JointReads::Call&>(item), lane);
  }
  auto& call = static_cast<SlotsCall&>(item);
  call.owner->lose_call(call, now_.mono);
}

void Router::on_open(Lane& lane) {
  agenda_.wake_all();
  if (&lane == &links_.leader()) leader_.subscribe(now_.mono);
  spare_rooms_.note_use(lane);
  dispatcher_.on_open(now_.mono);
  links_opened_ = true;
}

void Router::on_broken(Lane& lane, const std::vector<InFlight*>& items) {
  channels_.forget_keys_of_lost_heads(requests_.placing());
  lane.node_state() = {};
  for (InFlight* const item : items) on_item_lost(*item, lane);
  dispatcher_.on_broken(lane, now_.mono);
  operations_.for_each_wide([](Operation&) {});  // retires those that have ended by the loss
}

// After a change of the table or the links.
void Router::retry_operations() {
  waiting_keys_.retry_outdated();
  channels_.forget_keys_of_lost_heads(requests_.placing());
  operations_.for_each_wide([this](Operation& operation) { operation.retry(now_.mono); });
}

// ---- coordinators

void Router::on_leader_frame(const protocol::Frame& frame) {
  if (frame.type == protocol::FrameType::status) return clients_.facts().on_status(frame.payload, now_.mono);
  if (frame.type == protocol::FrameType::statement_wanted) return leader_.send_statement(clients_.users().list());
  leader_.heard(now_.mono);
  if (frame.type == protocol::FrameType::table) return apply_table(frame);
  if (frame.type == protocol::FrameType::routers) {
    sentinel_.on_list(frame);
    return other_routers_.follow_routers();
  }
  if (frame.type == protocol::FrameType::name_taken) return on_name_taken(frame);
  if (frame.type == protocol::FrameType::restart) {
    log_.info("exiting for a restart that an operator has ordered");
    clients_.facts().on_restart();
    request_stop(now_);
  } else if (frame.type == protocol::FrameType::grant) {
    const auto grant = frame.read<protocol::Grant>();
    if (!grant) return;
    leader_.on_grant(*grant, now_.mono);
    sentinel_.on_grant(grant->sent_at);
  } else if (frame.type == protocol::FrameType::users_valid) {
    if (const auto valid = frame.read<protocol::UsersValid>())
      clients_.users().rely_until(valid->sent_at + valid->valid_us);
  } else if (frame.type == protocol::FrameType::exited) {
    if (const auto notice = frame.read<protocol::ExitNotice>()) links_.on_exit(notice->incarnation, now_.mono);
  } else if (frame.type == protocol::FrameType::shared) {
    const auto shared = frame.read<protocol::Shared>();
    if (!shared) return;
    leader_.confirm_shared(*shared, now_.mono);
    eval_texts_.set_flushes(shared->scripts.flushes);
    requests_.publishing_scripts().set_revision(shared->scripts.revision);
    quarantine_.follow(shared->crashes);
    clients_.follow(*shared);
    clients_.users().note_leader();
    sentinel_port_.clients().users().note_leader();
  }
}

// The list comes from the leader, or from a node that knows of a revocation [requests-state-revision].
void Router::apply_users(const protocol::Frame& frame) {
  auto list = frame.read<protocol::UserList>();
  if (!list || !clients_.follow(*std::move(list))) return;
  const session::KnownUsers& users = clients_.users();
  sentinel_port_.clients().follow(users.users());
  dispatcher_.follow_users(clients_.judge(), now_.mono);
  leader_.confirm_users(users.is_in_use() ? users.list().revision : 0, now_.mono);
  links_opened_ = true;  // so that operations ask again for the slots that were refused
}

void Router::apply_table(const protocol::Frame& frame) {
  const auto message = ring::decode_table(frame.payload, frame.version, table_.message());
  if (!message) return log_.warning("the leader sent a truncated cluster map");
  const protocol::TableMessage& present = table_.message();
  const bool is_new_generation = message->generation != present.generation;
  if (is_new_generation ? message->generation < present.generation : message->version <= present.version) return;
  if (identity_.cluster_id != 0 && identity_.cluster_id != message->cluster_id) {
    return log_.error("ignored a cluster map from the leader: it belongs to another cluster");
  }
  Result<ring::Table> table = ring::Table::from_message(*message);
  if (!table.ok()) return log_.error(concat("ignored a cluster map from the leader: ", table.status().message()));
  // The end of a move changes no rule, but a router that was cut off may have missed a move and the one back.
  const bool other_rules = message->rules != present.rules || message->move.era != present.move.era ||
                           message->lock_prefixes != present.lock_prefixes;
  if (other_rules || is_new_generation) dispatcher_.joint_reads().return_legs(now_.mono);
  dispatcher_.give_up_forgotten([&](Slot slot) { return may_have_lost_records(slot, table_, *table); });
  table_ = *std::move(table);
  requests_.local_reads().end_reads();
  identity_.cluster_id = message->cluster_id;
  requests_.set_lock_prefixes(message->lock_prefixes);
  clients_.overrides().adopt_lock_prefixes(message->lock_prefixes, settings_, log_);
  links_.apply_table(table_, now_.mono);
  if (other_rules) requests_.find_misplaced();
  clients_.tracking().follow_map(table_.message());
  channels_.follow_map(now_.mono);
  dispatcher_.on_table(table_.message(), is_new_generation, now_.mono);
  retry_operations();
  log_.debug(concat("applied cluster map ", table_.version()));
}

// A router that has a table is known by its name already. A router inside a node keeps asking for its name, because its
// exit would stop the node [name-spares-node].
void Router::on_name_taken(const protocol::Frame& frame) {
  const auto taken = frame.read<protocol::NameTaken>();
  if (!taken || table_.version() != 0) return;
  const Status why = peer::name_taken(identity_, {taken->host, taken->port});
  if (clients_.facts().local_node == nullptr) return fail(why);
  if (!std::exchange(has_logged_name_taken_, true))
    log_.error(concat("this router serves nothing until its name is free, but its node goes on: ", why.message()));
}

void Router::fail(Status why) {
  if (stopping()) return;
  outcome_ = std::move(why);
  log_.error(outcome_.message());
  request_stop(now_);
}

}  // namespace chainring::router
