#include "node/node.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "session/client/limits.h"
#include "session/features/blocked_clients.h"
#include "session/features/slow_log.h"
#include "session/peer/name_taken.h"
#include "session/peer/peer_secrets.h"
#include "session/shared/pause.h"
#include "session/shared/setting_overrides.h"

namespace chainring::node {
namespace {

// Backpressure [memory-backpressure]: when uncommitted records or held replies exceed these limits, no requests are
// read until half of the limit is free.
constexpr size_t kUncommittedBytesMax = size_t{256} << 20;
constexpr size_t kHeldBytesMax = size_t{64} << 20;
constexpr size_t kInFlightBytesHarmless = size_t{1} << 20;  // no memory budget sets a lower limit
constexpr size_t kExpiredKeysPerTurnMax = 1000;
constexpr size_t kCheckedKeysPerTurnMax = 5000;  // for a change of the placement rules
constexpr Micros kExpireInterval = 100 * kMicrosPerMilli;
constexpr size_t kSlotsSweptAtOnce = 64;  // for silent senders; all slots take half a minute

std::string text_or(std::string_view text, std::string_view otherwise) {
  return std::string(text.empty() ? otherwise : text);
}

session::RoleFacts node_facts(session::RoleFacts facts, Random& random) {
  facts.client_ids_from = session::draw_client_ids(random);
  facts.mode = "cluster";
  facts.role_name = "node";
  return facts;
}

// For FUNCTION STATS.
protocol::RunningFunction description_of(const ResumableExecution& run, Micros now) {
  const auto call = std::find_if(run.commands().begin(), run.commands().end(),
                                 [&run](const protocol::QueuedCommand& one) { return one.spec == run.script; });
  ASSERT(call != run.commands().end(), "the run knows which of its commands is a script");
  protocol::RunningFunction function;
  function.name = call->args[1];
  function.runs_for = now - run.requested.to.came_at;
  function.command = session::SlowLog::shortened(call->args);
  return function;
}

}  // namespace

Node::Node(Settings settings, Transport& transport, Random& random, Log& log, session::RoleFacts facts)
    : state_(std::move(settings), transport, random, log, *this),
      files_(state_, facts.disk),
      requests_(state_),
      direct_clients_(state_, requests_, node_facts(std::move(facts), random)),
      coordinator_(transport, random, log, state_.settings),
      member_links_(state_),
      channels_(state_, member_links_, direct_clients_.sessions()),
      transactions_(state_, member_links_),
      router_requests_(state_, requests_, direct_clients_.sessions()),
      accepted_links_(state_, member_links_, router_requests_) {
  requests_.use_leader(transactions_.leader());
}

Status Node::start(Now now) {
  state_.now = now;
  const Result<uint16_t> port = state_.transport.listen(
      {std::string(state_.settings.text(Setting::bind)), static_cast<uint16_t>(state_.settings.number(Setting::port))});
  if (!port.ok()) return port.status();
  state_.port = *port;
  if (const int64_t offset = state_.settings.number(Setting::replica_port_offset); offset != 0) {
    if (*port + offset > UINT16_MAX)
      return {ErrorCode::invalid_argument, "port and replica-port-offset add up to no port"};
    const Result<uint16_t> second = state_.transport.listen(
        {std::string(state_.settings.text(Setting::bind)), static_cast<uint16_t>(*port + offset)});
    if (!second.ok()) return second.status();
  }
  direct_clients_.sessions().set_port(state_.port);
  state_.store.committer.use_audience(channels_);
  state_.store.committer.use_observer(channels_);
  coordinator_heard_ = now.mono;
  coordinator_.tick(now.mono, state_.identity);
  return Status();
}

void Node::turn(Now now, std::span<const NetEvent> events) {
  state_.now = now;
  state_.quarantine.begin_turn(now.mono);
  state_.store.chains().note_time(now.mono);
  state_.store.uses.begin_turn(now.worked);
  state_.store.memory.set_may_evict(may_change_values());
  if (state_.store.memory.evicts() && state_.store.database() != nullptr) {
    state_.store.database()->note_time(state_.lease.wall(now.mono));
  }
  ++state_.turn;
  direct_clients_.sessions().begin_turn(now);
  const std::vector<ConnId> waiting_links = accepted_links_.take_waiting();
  direct_clients_.continue_walk();
  for (const NetEvent& event : events) {
    on_event(event);
    if (finished_) return;
  }
  continue_runs();
  accepted_links_.resume(waiting_links);
  direct_clients_.give_up_replies();
  call_waiters();
  // May execute requests that were held back, so it comes before the steps that handle ops.
  direct_clients_.sessions().flush(now);
  channels_.update();
  expire();
  evict();
  member_links_.update();
  accepted_links_.tick();
  copy_to_learners();
  check_rules();
  files_.work();
  check_memory();
  talk_to_coordinator();
  direct_clients_.leader_requests().tick(coordinator_);
  member_links_.send_chain_messages();
  member_links_.send_eviction_messages();
  update_backpressure();
  check_drain();
  state_.store.memory.free_some(now.mono);
  if (Allocator* const allocator = direct_clients_.sessions().facts().allocator;
      allocator != nullptr && !files_.is_at_work()) {
    state_.store.defragmenter.work(*allocator, now.mono);
  }
  if (!state_.store.chains().broken().ok()) end(state_.store.chains().broken());
  if (stopping_ && direct_clients_.sessions().count() == 0) finished_ = true;
}

Micros Node::next_wake() const {
  const Micros now = state_.now.mono;
  Micros next =
      std::min({heartbeat_at_, coordinator_.next_tick(), direct_clients_.next_tick(), requests_.next_tick(), expire_at_,
                drain_.next_tick(), files_.next_tick(), accepted_links_.next_tick(), member_links_.next_tick(),
                transactions_.next_tick(), channels_.next_tick(), router_requests_.next_give_up(),
                state_.store.chains().next_message_at(), state_.store.blocking.waiters().next_call()});
  if (state_.table.has_ranges()) next = std::min(next, state_.store.eviction.next_work(now));
  if (!files_.is_at_work()) next = std::min(next, state_.store.defragmenter.next_work());
  if (copying_goes_on_) next = std::min(next, std::max(copy_rate_.next(now), copy_pace_.next(now)));
  next = std::min(next, state_.store.memory.next_freeing(now));
  const bool at_once = state_.store.runs.any_ready() || accepted_links_.any_waiting() || moved_keys_check_.has_work();
  return at_once ? now : next;
}

void Node::request_stop(Now now) {
  state_.now = now;
  if (drain_.has_begun()) return;
  drain_.begin();
  check_drain();
}

void Node::check_drain() {
  if (!drain_.has_begun() || stopping_) return;
  const Drain::Step step = drain_.update();
  if (step == Drain::Step::final_save) begin_final_save();
  if (step != Drain::Step::exit) return;
  stopping_ = true;
  if (outcome_.ok()) outcome_ = files_.outcome();
  state_.log.info("stopping: clients are closed");
  state_.transport.stop_listening();
  direct_clients_.sessions().end_by(drain_.deadline());
}

// The files stand for this process from now on, so it must never acknowledge anything that they lack [final-save]. It
// does not talk to the coordinators again, who treat it like a node that has died.
void Node::begin_final_save() {
  state_.lease.give_up();
  transactions_.abort_all();
  state_.store.runs.abort_all();
  state_.store.chains().membership().stop_for_good();
  files_.begin_final_save();
}

Status Node::health(Now now) const {
  if (stopping_ || files_.is_final()) return Status(ErrorCode::unavailable, "this node is stopping");
  if (state_.table.version() == 0)
    return Status(ErrorCode::unavailable, "this node knows no table yet: no coordinator leads");
  if (files_.is_loading()) return Status(ErrorCode::unavailable, "this node loads its slots");
  if (!state_.lease.valid(now.mono)) return Status(ErrorCode::unavailable, "this node has no lease");
  return direct_clients_.sessions().limits().health(now);
}

void Node::end(Status why) {
  if (finished_) return;
  state_.log.error(why.message());
  outcome_ = std::move(why);
  finished_ = true;
}

void Node::on_event(const NetEvent& event) {
  if (event.kind == NetEvent::Kind::accepted) {
    if (stopping_) return state_.transport.close(event.conn);
    return direct_clients_.sessions().accepted(event.conn, state_.now);
  }
  if (coordinator_.owns(event.conn)) {
    const session::PeerLink::Change change = coordinator_.on_event(event, state_.now.mono, state_.identity);
    if (change == session::PeerLink::Change::up) {
      coordinator_heard_ = state_.now.mono;
      state_.heartbeat_due = true;
      // A node that does not know its cluster yet takes the id from the first coordinator that it reaches
      // [cluster-identity].
      if (state_.identity.cluster_id == 0) state_.identity.cluster_id = coordinator_.link().theirs().cluster_id;
    }
    coordinator_.frames(state_.now.mono, [this](const protocol::Frame& frame) { on_coordinator_frame(frame); });
    return;
  }
  if (member_links_.on_event(event) || accepted_links_.on_event(event)) return;
  session::Clients& sessions = direct_clients_.sessions();
  if (sessions.owns(event.conn) && sessions.on_event(event, state_.now) == session::Clients::Outcome::became_peer) {
    accepted_links_.on_handshake(event.conn, sessions.peer_args());
  }
}

void Node::on_coordinator_frame(const protocol::Frame& frame) {
  // A leader that can grant no lease may still send this one.
  if (frame.type == protocol::FrameType::status)
    return direct_clients_.sessions().facts().on_status(frame.payload, state_.now.mono);
  if (files_.is_final()) return;
  coordinator_heard_ = state_.now.mono;
  switch (frame.type) {
    case protocol::FrameType::grant:
      if (const auto grant = decode<protocol::Grant>(frame.payload); grant && grant->member == state_.self) {
        state_.lease.grant(*grant, state_.now);
      }
      break;
    case protocol::FrameType::table:
      if (const auto message = decode<protocol::TableMessage>(frame.payload)) apply_table(*message);
      break;
    case protocol::FrameType::shared:
      if (const auto said = decode<protocol::Shared>(frame.payload)) on_shared(*said);
      break;
    case protocol::FrameType::crashed:
      return state_.on_crash_report(frame.payload);
    case protocol::FrameType::name_taken:
      if (const auto taken = decode<protocol::NameTaken>(frame.payload); taken && state_.self == kNoMember) {
        end(session::name_taken(state_.identity, {taken->host, taken->port}));
      }
      break;
    case protocol::FrameType::level:
      if (const auto level = decode<protocol::Level>(frame.payload))
        state_.store.chains().membership().on_level(*level);
      break;
    case protocol::FrameType::reply:
      return direct_clients_.leader_requests().on_reply(frame.payload);
    case protocol::FrameType::lock_wait_reply:
      return direct_clients_.leader_requests().lock_waits().on_reply(frame.payload, state_.now.mono);
    case protocol::FrameType::step_results:
    case protocol::FrameType::vote:
    case protocol::FrameType::finished:
    case protocol::FrameType::ask_outcome:
      return transactions_.on_frame(coordinator_.link().conn(), frame.type, frame.payload);
    default:
      break;  // frames of newer coordinators are ignored
  }
}

void Node::apply_table(const protocol::TableMessage& message) {
  if (state_.identity.cluster_id != 0 && message.cluster_id != state_.identity.cluster_id) {
    state_.log.warning(
        "a table of another cluster was ignored: is a coordinator of another cluster among --coordinators?");
    return;
  }
  if (message.version <= state_.table.version()) return;
  Result<ring::Table> table = ring::Table::from_message(message);
  if (!table.ok()) {
    state_.log.warning(concat("a malformed table was ignored: ", table.status().message()));
    return;
  }
  state_.identity.cluster_id = message.cluster_id;
  state_.table = *std::move(table);
  const MemberId before = std::exchange(state_.self, state_.member_of(state_.identity.incarnation));
  if (before != kNoMember && state_.self == kNoMember && !drain_.has_begun()) {
    // A member that is gone never comes back [new-incarnation]; another incarnation of the node may.
    return end(Status(ErrorCode::unavailable, why_gone()));
  }
  transactions_.follow_table();
  files_.follow_table();
  if (Status applied = state_.store.apply_table(state_.table, state_.self, state_.lease.number(state_.now.mono));
      !applied.ok())
    return end(std::move(applied));
  direct_clients_.forget_keys_elsewhere();
  direct_clients_.sessions().overrides().adopt_lock_prefixes(message.lock_prefixes, state_.settings, state_.log);
  moved_keys_check_.follow(state_.table);
  state_.heartbeat_due = true;  // it names the table that is applied, on which the next lease may depend [lease-grant]
  coordinator_.set_generation(message.generation);
  coordinator_.follow(message.coordinators, state_.now.mono);
}

// Why this node is no member any more, as the table shows it.
std::string Node::why_gone() const {
  for (const protocol::TableMember& member : state_.table.message().members) {
    if (member.name != state_.identity.id || member.state == protocol::MemberState::gone) continue;
    return concat("while this node had no lease, another process with the name ", member.name, " at ", member.host, ":",
                  member.port, " has taken its place: this one ends");
  }
  return "this node was away for longer than repair-after-ms, and its place is another's: it ends, and has to be "
         "started again";
}

void Node::talk_to_coordinator() {
  const Micros interval = state_.settings.number(Setting::heartbeat_ms) * kMicrosPerMilli;
  coordinator_.tick(state_.now.mono, state_.identity);
  // A coordinator that has not answered for so long does not lead, or does not receive the heartbeats. Without another
  // one this node would lose its lease.
  const Micros patience = std::max(2 * interval, state_.lease_length() / 2);
  if (coordinator_.up() && state_.now.mono - coordinator_heard_ > patience) {
    coordinator_.suspect(state_.now.mono);
    coordinator_heard_ = state_.now.mono;
  }
  const bool regular = state_.now.mono >= heartbeat_at_;
  if (regular) {
    heartbeat_at_ = state_.now.mono + interval;
    if (!files_.is_final()) log_outage();
    accepted_links_.confirm_alive();
  }
  // The first heartbeat registers this process, and has to name the logs of earlier ones [log-noted-first].
  if (!coordinator_.up() || !files_.has_listed() || files_.is_final()) return;
  if (regular) files_.measure_room();
  if (std::exchange(state_.heartbeat_due, false) || regular) send_heartbeat();
  Chains& chains = state_.store.chains();
  // A statement might give slots to a process that is about to be gone, and make their files void.
  if ((chains.membership().take_stopped_due() || regular) && !stopping_) {
    for (protocol::Stopped& statement : chains.membership().stopped()) {
      statement.member = state_.self;
      coordinator_.link().send(protocol::FrameType::stopped, statement);
    }
  }
  if (regular) chains.learner().ask();
  if (chains.learner().take_learned_due() || (regular && chains.learner().learns())) {
    protocol::Learned learned = chains.learner().learned();
    learned.member = state_.self;
    coordinator_.link().send(protocol::FrameType::learned, learned);
  }
  if (moved_keys_check_.take_due() || (regular && moved_keys_check_.under_way())) {
    coordinator_.link().send(protocol::FrameType::rules_checked, moved_keys_check_.statement(chains, state_.self));
  }
}

void Node::send_heartbeat() {
  for (const auto& report : state_.quarantine.unconfirmed())
    coordinator_.link().send(protocol::FrameType::crashed, report);
  protocol::Heartbeat heartbeat;
  heartbeat.name = state_.identity.id;
  heartbeat.incarnation = state_.identity.incarnation;
  heartbeat.host = state_.settings.announced_host();
  heartbeat.port = state_.port;
  heartbeat.failure_host = text_or(state_.settings.text(Setting::failure_host), heartbeat.host);
  heartbeat.failure_zone = std::string(state_.settings.text(Setting::failure_zone));
  heartbeat.weight = static_cast<uint32_t>(state_.settings.number(Setting::weight));
  heartbeat.sent_at = state_.now.mono;
  heartbeat.applied = state_.store.chains().membership().table_version();
  heartbeat.leaving = drain_.leaves();
  heartbeat.disk = files_.report();
  heartbeat.disk.ending = drain_.ending();
  heartbeat.room = state_.store.memory.copy_room();
  heartbeat.silent_members = member_links_.silent_members();
  heartbeat.load = load();
  heartbeat.time_ms = state_.lease.wall(state_.now.mono);
  heartbeat.shared_revision = state_.shared_revision;
  heartbeat.wanted_scripts = state_.scripts.wanted();
  if (const ResumableExecution* run = state_.store.runs.longest_function())
    heartbeat.functions.push_back(description_of(*run, state_.now.mono));
  heartbeat.secrets = session::secret_marks(state_.settings);
  coordinator_.link().send(protocol::FrameType::heartbeat, heartbeat);
}

// Without a lease this node serves nothing [lease-grant].
void Node::log_outage() {
  switch (lease_outage_.update(state_.serving(), state_.now.mono)) {
    case Outage::Change::none:
      return;
    case Outage::Change::ended:
      return state_.log.info(concat("the lease is renewed after ", lease_outage_.length(), ": this node serves again"));
    case Outage::Change::began:
      break;
  }
  const Address& asked = coordinator_.link().address();
  const std::string_view trouble = coordinator_.link().trouble();
  state_.log.warning(concat("no coordinator has granted a lease for ", lease_outage_.length(),
                            ": until one does, this node serves none of its slots. Asked last: ", asked.host, ":",
                            asked.port, trouble.empty() ? "" : ", ", trouble,
                            "; `chainring status` shows which coordinators run"));
}

// Counting the keys walks all slots, so the figures are reused for a second.
const protocol::NodeLoad& Node::load() {
  Store& store = state_.store;
  if (state_.now.mono >= load_until_ && store.database() != nullptr) {
    load_until_ = state_.now.mono + kMicrosPerSecond;
    const auto& counted = store.database()->statistics();
    load_ = store.uses.sample(state_.now.mono, {counted.hits, counted.misses, counted.evicted});
    load_.repeated_acquires = counted.repeated_acquires;
    load_.protected_keys = store.database()->protected_keys().keys;
    load_.protected_bytes = store.database()->protected_keys().bytes;
    load_.keys = store.count_keys(store.chains().headed(state_.table.headed_by(state_.self)));
  }
  load_.memory = store.memory.used_bytes();
  load_.memory_max = state_.memory_max();
  load_.evicts = store.memory.evicts();
  load_.refuses_writes = store.memory.refuses_writes();
  load_.fitting_max = static_cast<uint64_t>(state_.settings.fitting_maxmemory());
  return load_;
}

void Node::expire() {
  if (state_.now.mono < expire_at_) return;
  expire_at_ = state_.now.mono + kExpireInterval;
  state_.store.chains().senders().drop_silent(kSlotsSweptAtOnce);
  if (!state_.serving() || !state_.table.has_ranges()) return;
  state_.store.database()->note_time(state_.lease.wall(state_.now.mono));
  if (state_.now.mono < state_.paused_until) return;  // as in Redis [still-export]
  if (state_.store.database()->earliest_deadline() > state_.lease.wall(state_.now.mono)) return;
  const std::vector<protocol::SlotRange> headed = state_.store.chains().headed(state_.table.headed_by(state_.self));
  if (headed.empty()) return;
  if (state_.store.expire(state_.store.busy.idle_slots(headed), state_.lease.wall(state_.now.mono),
                          kExpiredKeysPerTurnMax) == kExpiredKeysPerTurnMax) {
    expire_at_ = state_.now.mono;  // more keys have expired: go on in the next turn
  }
}

// Compression would move what is being saved or loaded. A pause stops evictions as in Redis [still-export].
bool Node::may_change_values() const {
  return state_.serving() && state_.table.has_ranges() && state_.now.mono >= state_.paused_until &&
         !files_.is_at_work();
}

void Node::evict() {
  const bool may_change = may_change_values();
  state_.store.memory.set_may_evict(may_change);
  if (!state_.table.has_ranges()) return;
  state_.store.eviction.work(state_.table, may_change, {state_.now.mono, state_.lease.wall(state_.now.mono)});
}

// Copies for one turn. The next turn follows at once, unless the links are full or down: then an event tells when to go
// on.
void Node::copy_to_learners() {
  if (!copy_pace_.may_copy(state_.now.mono)) return;
  Chains& chains = state_.store.chains();
  const uint64_t before = chains.copies().bytes_sent();
  const auto rate = static_cast<uint64_t>(state_.settings.number(Setting::copy_rate));
  const uint64_t allowed = copy_rate_.allowed(rate, state_.now.mono);
  chains.copy([&](MemberId member) { return std::min<uint64_t>(member_links_.room(member), allowed); });
  const uint64_t sent = chains.copies().bytes_sent() - before;
  copy_rate_.consume(sent);
  copying_goes_on_ = chains.copies().has_work() && (sent != 0 || allowed == 0);
  const bool at_once = copying_goes_on_ && copy_rate_.next(state_.now.mono) <= state_.now.mono;
  copy_pace_.copied(state_.now.mono, at_once);
}

void Node::check_memory() {
  MemoryLimit& memory = state_.store.memory;
  const protocol::CopyRoom before = memory.copy_room();
  memory.check(state_.now.mono);
  accepted_links_.tell_memory_state(memory.memory_state());
  metrics_.note_memory();
  const protocol::CopyRoom room = memory.copy_room();
  if (room == before) return;
  state_.heartbeat_due = true;  // the coordinators give slots to members that have room
  if (room == protocol::CopyRoom::none && state_.store.chains().learner().learns()) {
    state_.log.warning(concat("no room for more slots: ", memory.used_bytes(), " bytes of a maxmemory of ",
                              state_.memory_max(), " are used; what is being copied here is given up until there is"));
  }
}

// A key that an execution has removed comes back when that is undone.
void Node::check_rules() {
  if (state_.store.busy.any()) return;
  moved_keys_check_.work(state_.store.database(), state_.store.chains(), state_.table.placement(),
                         kCheckedKeysPerTurnMax, state_.lease.wall(state_.now.mono));
}

void Node::update_backpressure() {
  // This runs before each request, so the usual case comes first.
  const size_t in_flight = state_.store.chains().uncommitted_bytes() + state_.store.committer.outbox().bytes();
  if (in_flight < kInFlightBytesHarmless && !state_.backpressure && !state_.store.memory.may_evict()) return;
  const auto is_too_much = [this](size_t bytes, size_t usual_max) {
    const size_t max = std::min(usual_max, static_cast<size_t>(state_.settings.memory_budget().in_flight));
    return bytes > (state_.backpressure ? max / 2 : max);
  };
  const bool close = is_too_much(state_.store.chains().uncommitted_bytes(), kUncommittedBytesMax) ||
                     is_too_much(state_.store.committer.outbox().bytes(), kHeldBytesMax) ||
                     state_.store.memory.holds_requests();
  if (close == state_.backpressure) return;
  state_.backpressure = close;
  accepted_links_.update_reading();
}

void Node::on_shared(const protocol::Shared& said) {
  const bool news = std::exchange(state_.shared_revision, said.revision) != said.revision;
  if (news) state_.heartbeat_due = true;  // the leader waits for this node's message
  state_.store.chains().acknowledgements().note_revision(said.revision);
  state_.scripts.learn(said.scripts);
  state_.follow_crashes(said.crashes);
  state_.paused_until = said.pause_ms == 0 ? 0 : state_.now.mono + said.pause_ms * kMicrosPerMilli;
  direct_clients_.sessions().follow(said);
  requests_.note_change();
}

// Tells clients that wait in blocking commands whose turn it is.
void Node::call_waiters() {
  std::vector<KeyWaiters::Turn> turns = state_.store.blocking.call(state_.now.mono);
  std::erase_if(turns, [this](const KeyWaiters::Turn& turn) {
    const bool is_own = turn.waiter.link == kNoConn;
    if (is_own) direct_clients_.sessions().blocked().try_again(turn.waiter.id);
    return is_own;
  });
  router_requests_.call(turns);
  router_requests_.give_up_early();
}

// Comes behind the events of the turn, since one of them may have renewed the lease.
void Node::continue_runs() {
  if (state_.store.busy.any() && !state_.serving()) state_.store.runs.abort_all();
  state_.store.runs.resume();
  for (const ConnId link : member_links_.take_closed()) {
    transactions_.link_closed(link);
    channels_.link_closed(link);
  }
  transactions_.use_leader_link(coordinator_.up() ? coordinator_.link().conn() : kNoConn);
  transactions_.work();
  update_backpressure();  // acknowledgements may have made room for parked requests
  router_requests_.tell_who_waits();
  requests_.run_parked();
}

// ---- what the store says to those who have sent requests ------------------------------------------------------------

void Node::release(Slot slot, const Destination& to, std::string_view reply) {
  if (to.message == protocol::FrameType::published) return channels_.publish(reply);
  if (to.message != protocol::FrameType{}) return transactions_.release(to.link, to.message, reply);
  if (to.link == kNoConn) return direct_clients_.release(to, reply);
  router_requests_.release(slot, to, reply);
}

void Node::unsettled(Slot slot, const Destination& to) {
  if (to.link == kNoConn) return direct_clients_.unsettled(to);
  router_requests_.unsettled(slot, to);
}

void Node::release_all(const Destination& to, std::span<const protocol::SlotRange> slots, std::string_view reply) {
  if (to.link == kNoConn) return direct_clients_.release_all(to, slots, reply);
  router_requests_.release_all(to, slots, reply);
}

void Node::resumed(Slot /*slot*/, const Destination& to) {
  if (const Request* const direct = requests_.execution_ended(to)) direct_clients_.note_duration(*direct);
}

bool Node::pause_holds(const protocol::CommandSpec& command, std::span<const std::string_view> args) const {
  return direct_clients_.sessions().pauses().counts_as_write(command, args);
}

bool Node::take_channel_frame(Incarnation from, ConnId via, const protocol::Frame& frame) {
  if (!Channels::handles(frame.type)) return false;
  channels_.on_frame(from, via, frame);
  return true;
}

bool Node::take_transaction_frame(MemberId from, ConnId via, const protocol::Frame& frame) {
  if (!Transactions::handles(frame.type)) return false;
  if (from != kNoMember) transactions_.on_frame(via, frame.type, frame.payload);
  return true;
}

void Node::undone(Slot slot, const Destination& to, std::optional<Slot> wanted) {
  if (to.link == kNoConn) return direct_clients_.undone(to, wanted);
  router_requests_.undone(slot, to, wanted);
}

}  // namespace chainring::node
