#include "node/node.h"

#include <algorithm>
#include <utility>

#include "base/beat.h"
#include "base/text.h"
#include "node/usage/usage.h"
#include "peer/name_taken.h"
#include "ring/table_change.h"
#include "session/client/blocked_clients.h"
#include "session/client/limits.h"
#include "session/outage/availability.h"
#include "session/settings/setting_overrides.h"

namespace chainring::node {
namespace {

constexpr size_t kExpiredKeysPerTurnMax = 1000;
constexpr size_t kCheckedKeysPerTurnMax = 5000;  // for a change of the placement rules
constexpr Micros kExpireInterval = 100 * kMicrosPerMilli;
constexpr Millis kExpirySleepMsMax = 60 * kMillisPerSecond;
constexpr size_t kSlotsSweptAtOnce = 256;  // for silent senders

// Whether some slots are copied because they lack a copy, or because their members are about to exit.
bool has_urgent_copies(const ring::Table& table) {
  const auto leaves = [&](MemberId id) {
    const protocol::TableMember* const member = table.member(id);
    return member == nullptr || member->state == protocol::MemberState::leaving;
  };
  return std::ranges::any_of(table.message().ranges, [&](const protocol::TableRange& range) {
    return range.goal.size() > range.chain.size() || (!range.goal.empty() && std::ranges::all_of(range.chain, leaves));
  });
}

}  // namespace

// ---- start, turns and shutdown --------------------------------------------------------------------------------------

Status Node::start(Now now) {
  view_.now = now;
  const std::string host(view_.settings.text(Setting::bind));
  const Result<uint16_t> port = transport_.listen({host, static_cast<uint16_t>(view_.settings.number(Setting::port))});
  if (!port.ok()) return port.status();
  view_.port = *port;
  if (const int64_t offset = view_.settings.number(Setting::replica_port_offset); offset != 0) {
    if (*port + offset > UINT16_MAX)
      return {ErrorCode::invalid_argument, "port plus replica-port-offset exceeds 65535"};
    const Result<uint16_t> second = transport_.listen({host, static_cast<uint16_t>(*port + offset)});
    if (!second.ok()) return second.status();
  }
  sessions_.set_port(view_.port);
  coordinator_.start();
  agenda_.review();
  return Status();
}

void Node::turn(Now now, std::span<const NetEvent> events) {
  if (now.wall - view_.now.wall >= kClockStepFrom) [[unlikely]]
    view_.lease.check_for_step(view_.now, now, view_.settings.number(Setting::heartbeat_ms) * kMicrosPerMilli);
  view_.now = now;
  agenda_.begin_turn(now.mono);
  if (std::exchange(was_serving_, view_.serving()) != view_.serving()) {
    if (!was_serving_) view_.note_lapse();
    agenda_.wake_all();
  }
  view_.quarantine.begin_turn(now.mono);
  store_.chains().note_time(now.mono);
  if (store_.chains().quiet_times().is_in_use()) store_.chains().quiet_times().begin_turn(now);
  if (!now.is_repeated) store_.statistics.begin_turn(now.worked);
  if (store_.memory.evicts()) store_.memory.set_may_evict(may_change_values());
  store_.note_key_time(view_.key_time());
  store_.read_hints.begin_turn(now.mono);
  ++view_.turn;
  if ((append_log_.needs_marks() || stream_.needs_cuts()) && view_.cut.tick(view_.key_time(), now.mono)) spread_cut();
  sessions_.begin_turn(now);
  if (append_log_.holds_records()) append_log_.release_records();
  overload_.begin_turn(now);
  if (accepted_links_.any_waiting()) unread_links_ = accepted_links_.take_waiting();
  if (direct_clients_.has_walks()) direct_clients_.continue_walk();
  for (const NetEvent& event : events) {
    on_event(event);
    if (finished_) return;
  }
  wake_parts_with_work();
  const bool has_worked = agenda_.work();
  if (has_worked || store_.chains().has_messages()) member_links_.send_messages();
  store_.memory.update_backpressure();
  if (drain_.has_begun()) check_drain();
  if (has_worked) wake_parts_with_work();
  const Micros acks_at = store_.chains().next_message_at();
  acks_at == kNever ? agenda_.cancel(kAcks) : agenda_.wake_by(kAcks, acks_at);
  agenda_.end_turn();
  if (!store_.chains().broken().ok()) end(store_.chains().broken());
  if (stopping_ && sessions_.count() == 0 && !append_log_.is_closing() && !map_file_.is_closing()) finished_ = true;
}

void Node::request_stop(Now now) {
  view_.now = now;
  if (drain_.has_begun()) return;
  drain_.begin();
  append_log_.keep_files();
  saver_.use_reserve();
  coordinator_.send_soon();  // the heartbeat carries the request to leave
  check_drain();
  agenda_.wake_by(kCoordinators, 0);
}

void Node::check_drain() {
  if (stopping_) return;
  const Drain::Step step = drain_.update();
  if (step == Drain::Step::final_save) begin_final_save();
  if (step != Drain::Step::exit) return;
  stopping_ = true;
  disk_copies_.stop();
  append_log_.close();
  map_file_.close(drain_.deadline());
  if (outcome_.ok()) outcome_ = saver_.outcome();
  log_.info("stopping: closing client connections");
  transport_.stop_listening();
  sessions_.end_by(drain_.deadline());
}

// Its copy on disk stands for this process from now on, so it must never acknowledge anything else [final-save]. It
// does not talk to the coordinators again, who treat it like a node that has died.
void Node::begin_final_save() {
  coordinator_.give_up_lease();
  sessions_.users().stop_relying();
  transactions_.abort_all();
  store_.executions.abort_all();
  store_.chains().membership().stop_for_good();
  disk_copies_.stop();
  saver_.begin_final_save();
  if (saver_.is_saving()) map_file_.note_final_save();
}

Status Node::health(Now now) const {
  const Status serves = why_not_serving(now);
  return serves.ok() ? sessions_.limits().health(now) : serves;
}

Status Node::readiness(Now now) const {
  if (drain_.has_begun()) return Status(ErrorCode::unavailable, "this node is stopping");
  const Status serves = why_not_serving(now);
  return serves.ok() ? view_.readiness.status() : serves;
}

Status Node::why_not_serving(Now now) const {
  if (stopping_ || saver_.is_final()) return Status(ErrorCode::unavailable, "this node is stopping");
  if (map_file_.is_refused())
    return Status(ErrorCode::unavailable, "this node has a newer cluster map on its disk than the coordinators");
  if (view_.table.version() == 0)
    return Status(
        ErrorCode::unavailable,
        concat("this node has no cluster map yet: no leading coordinator has answered. ", coordinator_.last_attempt()));
  if (disk_copies_.is_loading()) return Status(ErrorCode::unavailable, "this node is loading its slots");
  if (!view_.lease.valid(now.mono)) return Status(ErrorCode::unavailable, "this node has no lease");
  return {};
}

void Node::end(Status why) {
  if (finished_) return;
  log_.error(why.message());
  outcome_ = std::move(why);
  finished_ = true;
}

// ---- the agenda: which parts work in a turn, and in which order (docs/design/event-loop.md) -------------------------

// The parts that execute requests come before those that handle what the requests have changed.
void Node::fill_agenda() {
  add_request_parts();
  add_background_parts();
}

void Node::add_request_parts() {
  using enum Agenda::Wakes;
  const auto executions_due = [this] { return store_.executions.any_ready() ? view_.now.mono : kNever; };
  agenda_.add(kExecutions, {"executions", all, [this] { continue_executions(); }, executions_due});
  // A slot can be copied between two long executions.
  agenda_.add(kLogCopy, {"log copy", itself, [this] { append_log_.copy(); }, [] { return kNever; }});
  const auto transactions_due = [this] { return std::min(transactions_.next_tick(), requests_.next_tick()); };
  const auto run_transactions = [this] {
    continue_transactions();
    wake_parts_with_work();
  };
  agenda_.add(kTransactions, {"transactions", all, run_transactions, transactions_due});

  const auto read_links = [this] {
    if (unread_links_.empty()) return;
    accepted_links_.resume(std::exchange(unread_links_, {}));
    wake_parts_with_work();
  };
  const auto reading_due = [this] { return accepted_links_.any_waiting() ? view_.now.mono : kNever; };
  agenda_.add(kUnreadLinks, {"unread links", itself, read_links, reading_due});

  const auto end_waits = [this] {
    direct_clients_.give_up_replies();
    sessions_.availability().update({view_.serving(), view_.serving(), view_.lease.length()});
    call_waiters();
  };
  const auto waits_due = [this] {
    const Micros lease_ends_at = view_.serving() ? view_.now.mono + view_.lease.left(view_.now.mono) : kNever;
    return std::min({direct_clients_.next_tick(), store_.blocking.waiters().next_call(),
                     router_requests_.next_give_up(), lease_ends_at, sessions_.availability().next_tick()});
  };
  agenda_.add(kWaiters, {"waiters", all, end_waits, waits_due});

  const auto serve_clients = [this] {
    sessions_.flush(view_.now);
    wake_parts_with_work();
  };
  agenda_.add(kClients, {"clients", itself, serve_clients, [this] { return sessions_.next_tick(); }});
  const auto send_messages = [this] {
    channels_.update(leader_link());
    if (sessions_.has_work()) agenda_.wake(kClients);
  };
  agenda_.add(kChannels, {"channels", all, send_messages, [this] { return channels_.next_tick(); }});
}

void Node::add_background_parts() {
  using enum Agenda::Wakes;
  agenda_.add(kExpiry, {"expiry", all, [this] { expire(); }, [this] { return next_expiry(); }});
  const auto eviction_due = [this] {
    return std::min(store_.read_hints.next_work(),
                    view_.table.has_ranges() ? store_.eviction.next_work(view_.now.mono) : kNever);
  };
  agenda_.add(kEviction, {"eviction", itself, [this] { evict(); }, eviction_due});

  const auto tend_links = [this] {
    stream_.work();
    member_links_.update();
    accepted_links_.tick();
    backups_.drop_abandoned();
    copy_to_learners();
    check_rules();
  };
  const auto links_due = [this] {
    const Micros now = view_.now.mono;
    const Micros copy_at = copying_goes_on_ ? std::max(copy_rate_.next(now), copy_pace_.next(now)) : kNever;
    return moved_keys_check_.has_work()
               ? now
               : std::min({member_links_.next_tick(), accepted_links_.next_tick(), copy_at, key_mover_.next_tick(),
                           move_walk_.next_tick(), traces_.next_tick(), backups_.next_tick(), stream_.next_tick()});
  };
  agenda_.add(kLinks, {"links", all, tend_links, links_due});

  const auto files_due = [this] {
    return std::min({disk_copies_.next_tick(), recent_records_.next_tick(), saver_.next_tick(), map_file_.next_tick(),
                     drain_.next_tick()});
  };
  agenda_.add(kFiles, {"files", all, [this] { work_on_files(); }, files_due});
  agenda_.add(kLog, {"log", itself, [this] { work_on_log(); }, [this] { return append_log_.next_tick(); }});

  const auto tend_memory = [this] {
    ask_for_receipts();
    check_memory();
    store_.memory.free_some(view_.now.mono);
    Allocator* const allocator = sessions_.facts().allocator;
    if (allocator != nullptr && !saver_.is_at_work()) store_.defragmenter.work(*allocator, view_.now.mono);
  };
  const auto memory_due = [this] {
    return std::min({store_.memory.next_freeing(view_.now.mono), receipts_.next_tick(),
                     saver_.is_at_work() ? kNever : store_.defragmenter.next_work()});
  };
  agenda_.add(kMemory, {"memory", itself, tend_memory, memory_due});

  const auto count_usage = [this] {
    if (store_.usage) store_.usage->work(view_.now.mono);
  };
  agenda_.add(kUsage,
              {"usage", itself, count_usage, [this] { return store_.usage ? store_.usage->next_work() : kNever; }});

  const auto talk_to_leader = [this] {
    coordinator_.tick(stopping_);
    direct_clients_.leader_requests().tick(coordinator_link_);
  };
  agenda_.add(kCoordinators, {"coordinators", all, talk_to_leader, [this] { return coordinator_.next_tick(); }});
  // They leave with the other messages, at the end of the turn.
  agenda_.add(kAcks, {"acknowledgements", itself, [] {}, [this] { return store_.chains().next_message_at(); }});
}

// While one of these goes on, any record or acknowledgement may give work to any part.
bool Node::has_unusual_work() const {
  return store_.busy.any() || store_.executions.is_full() || !requests_.empty() ||
         (view_.table.placement().changing() && transactions_.is_active()) || coordinator_.chains_change() ||
         moved_keys_check_.under_way() || traces_.has_new_drafts() || member_links_.has_news() ||
         accepted_links_.needs_ticks() || drain_.has_begun() || agenda_.has_deadline(kFiles);
}

// This is all that routine traffic can cause [always-woken]. Any other event has woken all parts.
[[gnu::flatten]] void Node::wake_parts_with_work() {
  const bool has_unusual_client = sessions_.take_unusual();
  if (requests_.take_unusual() || has_unusual_client || has_unusual_work()) agenda_.wake_all();
  if (transactions_.is_active()) agenda_.wake(kTransactions);
  if (accepted_links_.any_waiting()) agenda_.wake(kUnreadLinks);
  if (sessions_.has_work()) agenda_.wake(kClients);
  if (channels_.has_work()) agenda_.wake(kChannels);
  agenda_.wake_by(kWaiters, std::min(direct_clients_.next_tick(), store_.blocking.waiters().next_call()));
  agenda_.wake_by(kExpiry, expire_at_);
  if (store_.read_hints.take_news()) agenda_.wake_by(kEviction, store_.read_hints.next_work());
  if (const Micros due = receipts_.next_tick(); due != kNever) agenda_.wake_by(kMemory, due);
  if (append_log_.is_in_use()) {
    agenda_.wake(kLogCopy);
    agenda_.wake(kLog);
  }
  const uint64_t used_bytes = store_.memory.used_bytes();
  metrics_.note_memory(used_bytes);
  if (store_.memory.needs_watching(used_bytes)) {
    agenda_.wake(kEviction);
    agenda_.wake(kMemory);
  }
}

// ---- reads of the router inside this process, between the turns of the node [local-read] ----------------------------

bool Node::begin_reads(const Reader& reader) {
  const bool has_same_map =
      reader.table_version == view_.table.version() && reader.generation == view_.table.message().generation;
  if (finished_ || !has_same_map) return false;                            // [agreed-slot]
  if (reader.cut < view_.cut.number()) return false;                       // [one-cut]
  if (sessions_.users().is_outdated(reader.users_revision)) return false;  // [requests-state-revision]
  return router_requests_.joint_reader().begin_reads(reader.incarnation);
}

void Node::add_router_traffic(uint64_t bytes) { coordinator_.add_router_traffic(bytes); }

void Node::look_ahead(std::span<session::ReadKey> keys) { router_requests_.joint_reader().look_ahead(keys); }

Node::Outcome Node::read(const session::LocalRead& read, std::string& out) {
  const Outcome outcome = router_requests_.joint_reader().read(read, out);
  if (outcome != Outcome::declined) router_requests_.count_answered_at_once(command_of(read));
  return outcome;
}

// A read can learn of a commit or ask for one, publish a key miss, and leave a hint for other members [always-woken].
void Node::end_reads() {
  router_requests_.joint_reader().end_reads();
  const bool is_hurried = store_.read_hints.is_hurried();
  if (is_hurried) store_.read_hints.work();
  if (is_hurried || store_.chains().has_messages()) member_links_.send_messages();
  wake_parts_with_work();
  agenda_.wake_by(kAcks, store_.chains().next_message_at());
  agenda_.end_turn();
}

// ---- events and frames ----------------------------------------------------------------------------------------------

void Node::on_event(const NetEvent& event) {
  if (event.kind != NetEvent::Kind::input) agenda_.wake_all();
  if (event.kind == NetEvent::Kind::accepted) {
    if (stopping_) return transport_.close(event.conn);
    return sessions_.accepted(event.conn, view_.now);
  }
  if (coordinator_link_.owns(event.conn)) {
    agenda_.wake_all();
    coordinator_.on_event(event);
    if (view_.version.is_excluded()) return end(view_.version.exclusion());
    coordinator_link_.frames(view_.now.mono, [this](const protocol::Frame& frame) { on_coordinator_frame(frame); });
    return;
  }
  // Requests and records come on accepted links. The search among the dialled links grows with the cluster.
  if (accepted_links_.on_event(event) || member_links_.on_event(event)) return;
  if (sessions_.owns(event.conn) && sessions_.on_event(event, view_.now) == session::Clients::Outcome::became_peer) {
    accepted_links_.on_handshake(event.conn, sessions_.peer_args());
  }
}

void Node::on_peer_frame(const peer::PeerIdentity& peer, MemberId from, ConnId via, const protocol::Frame& frame) {
  using protocol::FrameType;
  if (Chains::handles(frame.type)) {
    const bool may_commit = frame.type == FrameType::ack || frame.type == FrameType::synced;
    if (frame.type != FrameType::records && !may_commit && frame.type != FrameType::ack_wanted) agenda_.wake_all();
    if (may_commit) accepted_links_.note_acknowledgement();
    const Status taken = store_.chains().on_frame(from, frame.type, frame.payload);
    if (!taken.ok()) log_.warning(concat("from node ", peer.id, ": ", taken.message()));
    return;
  }
  if (frame.type == FrameType::keys_read) {
    agenda_.wake(kEviction);
    return store_.read_hints.on_frame(from, frame);
  }
  if (Eviction::handles(frame.type)) {
    agenda_.wake(kEviction);
    return store_.eviction.on_frame(from, frame, view_.now.mono);
  }
  if (TransactionManager::handles(frame.type)) {
    agenda_.wake(kTransactions);
    if (from != kNoMember) transactions_.on_frame(via, frame.type, frame.payload);
    return;
  }
  agenda_.wake_all();
  if (frame.type == protocol::FrameType::cut) return on_cut(from, frame);
  if (frame.type == protocol::FrameType::users) return apply_users(frame);
  if (frame.type == FrameType::backup_request) return on_backup_request(via, frame);
  if (frame.type == FrameType::stream_request) {
    if (const auto request = frame.read<protocol::StreamRequest>()) stream_.on_request(via, *request);
    return;
  }
  if (TraceKeeper::handles(frame.type) && from != kNoMember) return traces_.on_frame(via, frame.type, frame.payload);
  if (frame.type == FrameType::receipt) {
    if (const auto receipt = frame.read<protocol::Receipt>()) receipts_.on_receipt(peer.incarnation, *receipt);
    router_requests_.scheduler().note_change();
    return;
  }
  if (frame.type == FrameType::listeners) revocations_.add(via);
  if (ChannelBroker::handles(frame.type)) return channels_.on_frame(peer.incarnation, via, frame);
  if (frame.type == protocol::FrameType::crashed && coordinator_.on_crash_report(frame.payload))
    accepted_links_.tell_crash(frame.payload);
  // Frames of later versions are ignored.
}

void Node::on_cut(MemberId from, const protocol::Frame& frame) {
  const auto heard = frame.read<protocol::CutNumber>();
  if (heard) stream_.note_cut_of(from, heard->number);
  if (heard && view_.cut.hear(heard->number, view_.now.mono)) spread_cut();
}

// The number has risen. It has to be in the log and on all links before anything else is [one-cut].
void Node::spread_cut() {
  append_log_.write_mark();
  member_links_.send_cut();
  coordinator_.send_cut();
  backups_.on_cut();
  agenda_.wake(kLinks);
}

// Without logs and a stream, only a backup lets the number rise. It rises no faster than for logs, whose rules count
// the marks.
void Node::on_backup_request(ConnId via, const protocol::Frame& frame) {
  const auto request = frame.read<protocol::BackupRequest>();
  if (!request) return;
  if (backups_.waits_for_cut(*request) && view_.cut.tick(view_.key_time(), view_.now.mono)) spread_cut();
  backups_.on_request(via, *request);
}

// ---- coordinators ---------------------------------------------------------------------------------------------------

void Node::on_coordinator_frame(const protocol::Frame& frame) {
  // A leader that can grant no lease may still send this one.
  if (frame.type == protocol::FrameType::status) return sessions_.facts().on_status(frame.payload, view_.now.mono);
  if (frame.type == protocol::FrameType::cut) return on_cut(kNoMember, frame);
  if (saver_.is_final()) return;
  if (frame.type == protocol::FrameType::statement_wanted) {
    const bool has_keys = store_.has_keys();
    coordinator_link_.link().send(protocol::FrameType::statement,
                                  table_statement(view_, sessions_.users().list(), {}, has_keys));
    return;
  }
  coordinator_.heard();
  switch (frame.type) {
    case protocol::FrameType::grant:
      coordinator_.on_grant(frame);
      store_.note_key_time(view_.key_time());
      return sessions_.users().rely_until(view_.now.mono + view_.lease.left(view_.now.mono));
    case protocol::FrameType::users:
      return apply_users(frame);
    case protocol::FrameType::table:
      sessions_.users().note_leader();  // the users come before the first table
      if (const auto message = ring::decode_table(frame.payload, frame.version, view_.table.message()))
        apply_table(*message);
      break;
    case protocol::FrameType::shared:
      if (const auto said = frame.read<protocol::Shared>()) {
        coordinator_.on_shared(*said);
        sessions_.follow(*said);
        sessions_.users().note_leader();
        requests_.note_change();
      }
      break;
    case protocol::FrameType::crashed:
      coordinator_.on_crash_report(frame.payload);
      break;
    case protocol::FrameType::kept_scripts:
      if (auto kept = frame.read<protocol::KeptScripts>()) view_.kept_scripts = *std::move(kept);
      break;
    case protocol::FrameType::scripts_change:
      // The leader knows which copy it has sent on this link, so the change fits.
      if (const auto change = frame.read<protocol::ScriptsChange>()) change->apply_to(view_.kept_scripts);
      break;
    case protocol::FrameType::name_taken:
      if (const auto taken = frame.read<protocol::NameTaken>(); taken && view_.self == kNoMember) {
        end(peer::name_taken(view_.identity, {taken->host, taken->port}));
      }
      break;
    case protocol::FrameType::map_refused:
      if (const auto refusal = frame.read<protocol::MapRefusal>()) map_file_.on_refusal(*refusal);
      break;
    case protocol::FrameType::restart:
      // The coordinators have given this node up before it saw a map that listed it [new-incarnation].
      if (view_.self == kNoMember && view_.table.version() != 0 && !drain_.has_begun())
        return end(Status(ErrorCode::unavailable, why_gone()));
      log_.info("exiting for a restart that an operator has ordered");
      sessions_.facts().on_restart();
      return sessions_.facts().stop_pair ? sessions_.facts().stop_pair() : request_stop(view_.now);
    case protocol::FrameType::level:
      if (const auto level = frame.read<protocol::Level>()) store_.chains().membership().on_level(*level);
      break;
    case protocol::FrameType::reply:
      return direct_clients_.leader_requests().on_reply(frame.payload);
    case protocol::FrameType::invalidated:
      return direct_clients_.leader_requests().on_invalidated(frame);
    case protocol::FrameType::listeners_known:
    case protocol::FrameType::listeners_missed:
      return channels_.on_frame(0, leader_link(), frame);
    case protocol::FrameType::script_ran:
      return direct_clients_.leader_requests().on_script_ran(frame);
    case protocol::FrameType::lock_wait_reply:
      return direct_clients_.leader_requests().lock_waits().on_reply(frame.payload, view_.now.mono);
    case protocol::FrameType::step_results:
    case protocol::FrameType::vote:
    case protocol::FrameType::finished:
    case protocol::FrameType::ask_outcome:
      return transactions_.on_frame(coordinator_link_.link().conn(), frame.type, frame.payload);
    default:
      break;  // frames of newer coordinators are ignored
  }
}

void Node::apply_users(const protocol::Frame& frame) {
  auto list = frame.read<protocol::UserList>();
  const uint64_t revoked_at = sessions_.users().list().revoked_at;
  if (!list || !sessions_.follow(*std::move(list))) return;
  view_.kept_users = sessions_.users().list();
  view_.users = protocol::UsersNote::of(view_.kept_users);
  direct_clients_.leader_requests().follow_users();
  if (sessions_.users().list().revoked_at != revoked_at) revocations_.tell(sessions_.users().users());
}

void Node::apply_table(const protocol::TableMessage& message) {
  const bool was_member = view_.self != kNoMember;
  if (!coordinator_.adopt_table(message)) return;
  if (was_member && view_.self == kNoMember && !drain_.has_begun()) {
    // A member that is gone never comes back [new-incarnation]; another incarnation of the node may.
    return end(Status(ErrorCode::unavailable, why_gone()));
  }
  store_.chains().stream().note_table(view_.table);
  transactions_.follow_table();
  saver_.follow_table();
  disk_copies_.follow_table();
  const bool was_out = store_.chains().learner().returns();
  if (Status applied = store_.apply_table(view_.table, view_.self, view_.lease.number(view_.now.mono)); !applied.ok())
    return end(std::move(applied));
  store_.defragmenter.follow_table(coordinator_.chains_change(), view_.now.mono);
  copy_pace_.set_mode(has_urgent_copies(view_.table) ? CopyPace::Mode::urgent : CopyPace::Mode::yielding);
  append_log_.follow_table();
  recent_records_.follow_table();
  member_links_.follow_table();
  append_log_.release_records();
  if (store_.chains().learner().returns() != was_out) {
    log_.info(was_out
                  ? "this node has no outdated copies any more"
                  : "chains have gone on without this node; it keeps its copies, and will fetch what it has missed");
  }
  direct_clients_.forget_keys_elsewhere();
  sessions_.overrides().adopt_lock_prefixes(message.lock_prefixes, view_.settings, log_);
  moved_keys_check_.follow(view_.table, store_.rules().gate);
  traces_.follow_table();
  move_walk_.follow_table();
  coordinator_.confirm_table();
}

// Explains why the cluster map no longer lists this process.
std::string Node::why_gone() const {
  for (const protocol::TableMember& member : view_.table.message().members) {
    if (member.name != view_.identity.id || member.state == protocol::MemberState::gone) continue;
    return concat("while this node had no lease, another process with the name ", member.name, " at ", member.host, ":",
                  member.port, " replaced it; exiting");
  }
  return "this node was unreachable for longer than repair-after-ms and has been replaced; exiting, restart it";
}

// ---- the work of the parts ------------------------------------------------------------------------------------------

void Node::work_on_files() {
  disk_copies_.work();
  recent_records_.work();
  saver_.work();
  if (view_.cut.hear(disk_copies_.last_mark(), view_.now.mono)) spread_cut();
  if (store_.has_keys()) map_file_.note_keys();
  map_file_.work();
  if (!map_file_.misfit().ok()) return end(map_file_.misfit());
  if (!drain_.has_begun()) drain_.warn_of_long_save();
}

void Node::work_on_log() {
  append_log_.work();
  if (append_log_.has_report_due()) agenda_.wake_all();
}

// When expire() has work. Keys with far deadlines do not wake the node.
Micros Node::next_expiry() const {
  if (store_.database() == nullptr) return kNever;
  const Millis now = view_.key_time();
  const Millis earliest = store_.database()->earliest_deadline();
  const Millis due = earliest > store_.expiry_stop.at() ? engine::kNoDeadline : earliest;
  const Millis left = std::clamp(due, now, now + kExpirySleepMsMax) - now;
  return std::max(expire_at_, std::min(view_.now.mono + left * kMicrosPerMilli, store_.chains().senders().next_due()));
}

void Node::expire() {
  if (view_.now.mono < expire_at_) return;
  expire_at_ = next_beat(view_.now.mono, kExpireInterval);
  store_.chains().senders().drop_silent(kSlotsSweptAtOnce);
  if (!view_.serving() || !view_.table.has_ranges()) return;
  if (view_.now.mono < view_.paused_until) return;  // as in Redis [still-export]
  if (store_.database()->earliest_deadline() > store_.expiry_stop.limit(view_.key_time())) return;
  const std::vector<protocol::SlotRange> headed = store_.chains().headed(view_.table.headed_by(view_.self));
  if (headed.empty()) return;
  if (store_.expire(store_.busy.others_among(headed), view_.key_time(), kExpiredKeysPerTurnMax) ==
      kExpiredKeysPerTurnMax) {
    expire_at_ = view_.now.mono;  // more keys have expired: go on in the next turn
  }
}

void Node::ask_for_receipts() {
  if (view_.now.mono < receipts_.next_tick()) return;
  const Millis timeout = view_.settings.number(Setting::request_timeout_ms);
  const auto link_of = [this](Incarnation router) { return member_links_.link_from(router); };
  const auto heads = [this](Slot slot) {
    return view_.table.has_ranges() && view_.self != kNoMember && view_.table.head(slot) == view_.self;
  };
  for (const auto& [link, wanted] : receipts_.ask(view_.now.mono, timeout, link_of, heads)) {
    protocol::send_frame(transport_, link, protocol::FrameType::receipt_wanted, wanted);
  }
}

// Compression would move what is being saved or loaded. A pause stops evictions as in Redis [still-export].
bool Node::may_change_values() const {
  return view_.serving() && view_.table.has_ranges() && view_.now.mono >= view_.paused_until && !saver_.is_at_work();
}

void Node::evict() {
  store_.read_hints.work();
  const bool may_change = may_change_values();
  store_.memory.set_may_evict(may_change);
  if (!view_.table.has_ranges()) return;
  store_.eviction.work(view_.table, may_change, {view_.now.mono, view_.key_time()});
}

// Copies for one turn. The next turn follows at once, unless the links are full or down: then an event tells when to go
// on.
void Node::copy_to_learners() {
  Chains& chains = store_.chains();
  const bool is_resting = !copy_pace_.may_copy(view_.now.mono);
  if (is_resting) copy_pace_.note_other_work(view_.now.worked);
  if (is_resting && chains.copies().owed_bytes() == 0) return;
  const uint64_t before = chains.copies().bytes_sent();
  const uint64_t rated_before = chains.copies().rated_bytes_sent();
  const auto rate = static_cast<uint64_t>(view_.settings.number(Setting::copy_rate));
  const uint64_t allowed = copy_rate_.allowed(rate, view_.now.mono);
  chains.copy([&](MemberId member) { return std::min<uint64_t>(member_links_.room(member, is_resting), allowed); });
  const uint64_t sent = chains.copies().bytes_sent() - before;
  copy_rate_.consume(chains.copies().rated_bytes_sent() - rated_before);
  if (is_resting) return;
  copying_goes_on_ = chains.copies().has_work() && (sent != 0 || allowed == 0);
  const bool at_once = copying_goes_on_ && copy_rate_.next(view_.now.mono) <= view_.now.mono;
  copy_pace_.copied(view_.now.mono, at_once);
}

void Node::check_memory() {
  MemoryLimit& memory = store_.memory;
  const protocol::CopyRoom before = memory.copy_room();
  memory.check(view_.now.mono);
  protocol::NodeState state = memory.memory_state();
  state.lacks_lease = !view_.serving() && view_.version.current() >= kGrowthVersion;
  accepted_links_.tell_state(state);
  const protocol::CopyRoom room = memory.copy_room();
  if (room == before) return;
  agenda_.wake_all();
  coordinator_.send_soon();  // the coordinators give slots to members that have room
  if (room == protocol::CopyRoom::none && store_.chains().learner().learns()) {
    log_.warning(concat("not enough memory for more slots: ", memory.used_bytes(), " bytes used, maxmemory is ",
                        store_.memory.max(), "; copying to this node stops until memory is free"));
  }
}

void Node::check_rules() {
  traces_.work({append_log_.marks(), append_log_.synced_marks()});
  if (!moved_keys_check_.under_way()) return;
  const KeyRules& rules = store_.rules();
  if (!rules.placement.holds_keys_back()) {
    key_mover_.work();
    return move_walk_.work(kCheckedKeysPerTurnMax);
  }
  if (moved_keys_check_.note_time(rules.gate, view_.now.mono)) {
    requests_.note_change();
    agenda_.wake_all();
  }
  if (store_.busy.any()) return;  // a key that an execution has removed comes back when that is rolled back
  moved_keys_check_.work({*store_.database(), store_.chains(), store_.locks(), rules.placement, rules.gate},
                         kCheckedKeysPerTurnMax, view_.now.mono);
}

// Tells clients that wait in blocking commands whose turn it is.
void Node::call_waiters() {
  std::vector<KeyWaiters::Turn> turns = store_.blocking.call(view_.now.mono, view_.key_time());
  std::erase_if(turns, [this](const KeyWaiters::Turn& turn) {
    const bool is_own = turn.waiter.link == kNoConn;
    if (is_own) sessions_.blocked().try_again(turn.waiter.id);
    return is_own;
  });
  router_requests_.call(turns);
  router_requests_.give_up_early();
}

// Comes behind the events of the turn, since one of them may have renewed the lease.
void Node::continue_executions() {
  if (store_.busy.any() && !view_.serving()) store_.executions.abort_all();
  const bool was_busy = store_.busy.any();
  store_.executions.resume(view_.now.mono);
  if (!was_busy || store_.busy.any()) return;
  // The next long command may be waiting for the slot, and would keep it busy again [upkeep-by-key].
  expire_at_ = view_.now.mono;
  expire();
}

void Node::continue_transactions() {
  for (const ConnId link : member_links_.take_closed()) {
    transactions_.link_closed(link);
    channels_.link_closed(link);
    backups_.link_closed(link);
    revocations_.link_closed(link);
  }
  for (const ConnId link : member_links_.take_silent()) transactions_.link_closed(link);
  transactions_.use_leader_link(leader_link());
  transactions_.work();
  store_.memory.update_backpressure();  // acknowledgements may have made room for parked requests
  router_requests_.tell_who_waits();
  requests_.run_parked();
}

}  // namespace chainring::node
