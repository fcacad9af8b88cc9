#include "coordinator/requests/shared_requests.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/settings/eviction_scope.h"
#include "base/text.h"
#include "coordinator/requests/sync_promise.h"
#include "engine/script/names_publish.h"
#include "protocol/command/version_gate.h"
#include "protocol/wire/questions.h"
#include "session/users/user_changes.h"

namespace chainring::coordinator {
namespace {

constexpr size_t kWaitingUserChangesMax = 1024;
constexpr std::string_view kUsersNeedSecret =
    "ERR users need a peer secret: without one, whoever knows requirepass can pass for a node. Set it with "
    "`chainring secret`";

Result<RaiseTokensEntry> plan_raise(std::span<const std::string_view> args) {
  if (args.size() != 4 || !equals_ignoring_case(args[2], "above")) {
    return Status(ErrorCode::invalid_argument, std::string(protocol::errors::kSyntax));
  }
  const auto above = parse_uint(args[3]);
  if (!above) return Status(ErrorCode::invalid_argument, "ERR the token is not an integer or out of range");
  return RaiseTokensEntry{*above};
}

// The processes of the previous release would not take these values [new-behaviour-waits].
Result<SharedEntry> refuse_new_values(Result<SharedEntry> entry, const State& state, WireVersion version) {
  if (!entry.ok() || version >= kGrowthVersion) return entry;
  if (turns_syncs_on(entry->settings, state))
    return Status(ErrorCode::invalid_argument, protocol::needs_finished_upgrade("appendfsync always"));
  const auto split = std::ranges::find(entry->settings, "split-commands", &protocol::SharedSetting::name);
  for (const std::string_view name : {"exec", "flushall", "flushdb", "swapdb"}) {
    if (split != entry->settings.end() && split->value.find(name) != std::string::npos)
      return Status(ErrorCode::invalid_argument, protocol::needs_finished_upgrade(concat("split-commands ", name)));
  }
  return entry;
}

std::string all_scripts_reply(const ScriptSpace& space, protocol::RespVersion resp) {
  const protocol::KeptScripts kept = space.kept();
  std::string body;
  protocol::ReplyWriter writer(body, resp);
  writer.array(kept.scripts.size());
  for (const std::string& text : kept.scripts) writer.bulk(text);
  return body;
}

std::string may_publish_reply(const ScriptSpace& space, std::string_view name) {
  const protocol::Scripts::Known script = space.find(std::string(name));
  if (!script.loaded) return protocol::error_reply("ERR no such script or function is loaded");
  return engine::names_publish(script.contents) ? ":1\r\n" : ":0\r\n";
}

std::string reply_to_question(const LeaderRequest& request, const ScriptSpace& space) {
  const std::span<const std::string_view> args = request.command().args;
  const std::optional<protocol::Question> question = protocol::decode_question(args);
  if (question == protocol::Question::all_scripts) return all_scripts_reply(space, request.resp);
  if (question == protocol::Question::may_publish) return may_publish_reply(space, protocol::script_in_question(args));
  return protocol::error_reply(protocol::errors::kSyntax);
}

// A client may have to load the script with which it releases its lock.
Growth growth_of(const ScriptsEntry& entry, const State& state) {
  const uint64_t bytes = entry.contents.size(), memory = state.scripts().memory_for(entry);
  return {memory == 0 ? 0 : bytes, bytes, entry.verb == ScriptsVerb::load_script, memory};
}

// A right can still be revoked when new locks are refused.
Growth growth_of(const UsersEntry& entry, const State& state) {
  uint64_t bytes = 0;
  for (const std::string& line : entry.lines) bytes += line.size();
  const uint64_t memory = state.users().memory_for(entry);
  return {memory == 0 ? 0 : bytes, bytes, entry.revokes, memory, entry.revokes};
}

// The other entries change only a few bytes of the state.
Growth growth_of(const auto&, const State&) { return {}; }

}  // namespace

bool SharedRequests::takes(const protocol::CommandSpec& command) {
  using protocol::CommandId;
  return command.has(protocol::kManagesScripts) || command.has(protocol::kSetsForAll) ||
         command.id == CommandId::ring_lift || command.id == CommandId::ring_expiry ||
         command.id == CommandId::ring_tokens || command.id == CommandId::ring_export;
}

// Of all nodes; nullptr when none has told one.
const protocol::RunningFunction* SharedRequests::longest_function() const {
  const protocol::RunningFunction* longest = nullptr;
  for (const auto& [conn, peer] : peers_.all()) {
    for (const protocol::RunningFunction& one : peer.functions) {
      if (longest == nullptr || one.runs_for > longest->runs_for) longest = &one;
    }
  }
  return longest;
}

// Returns the entry's index, or 0 if the request has been answered instead.
template <class Entry>
raft::Index SharedRequests::propose(LeaderRequest request, Result<Entry> entry) {
  Growth growth = entry.ok() ? growth_of(*entry, state_) : Growth();
  const Pending pending{request.memory_bytes() + 2 * growth.entry_bytes, growth.memory_bytes};
  if (growth.memory_bytes != 0) growth.memory_bytes += pending_.growth_bytes;
  if (std::string refusal = entry.ok() ? replies_.refuse_growth(growth) : ""; !refusal.empty()) {
    entry = Status(ErrorCode::resource_exhausted, std::move(refusal));
  }
  if (!entry.ok()) {
    // The state that refuses a retry may be the result of its first copy, as with FUNCTION LOAD [safe-retry].
    if (const auto before = state_.answered_before(request.tag)) {
      answer(request, *before);
    } else {
      replies_.error(request.origin, entry.status().message());
    }
    return 0;
  }
  entry->tag = request.tag;
  const bool waits = has_no_room() || replies_.must_wait_for_log(growth.entry_bytes);
  const auto index = waits ? std::nullopt : group_.propose(*entry);
  if (index) {
    pending_.request_bytes += pending.request_bytes;
    pending_.growth_bytes += pending.growth_bytes;
    proposed_.emplace(*index, Proposed{std::move(request), pending});
  } else {
    replies_.answer(request.origin, ReplyStatus::bounced, {});
  }
  return index.value_or(0);
}

void SharedRequests::run(LeaderRequest request) {
  if (request.spec->id == protocol::CommandId::script_kill || request.spec->id == protocol::CommandId::function_kill) {
    return replies_.done(request.origin, ":0\r\n");  // scripts on locks are short [leader-runs]
  }
  if (protocol::changes_users(*request.spec)) {
    if (user_changes_.size() == kWaitingUserChangesMax)
      return replies_.answer(request.origin, ReplyStatus::bounced, {});
    return user_changes_.push_back(std::move(request));
  }
  const auto propose = [&](auto entry) { this->propose(std::move(request), std::move(entry)); };
  if (request.spec->id == protocol::CommandId::ring_lift)
    return propose(plan_lift(request.command().args[2], locks_.time()));
  if (request.spec->id == protocol::CommandId::ring_expiry)
    return propose(plan_hold(request.command().args, locks_.time(), group_.clock().at(env_.now)));
  if (request.spec->id == protocol::CommandId::ring_export)
    return replies_.done(request.origin, reply_to_question(request, state_.scripts()));
  if (request.spec->id == protocol::CommandId::ring_tokens) {
    if (request.command().args.size() > 2) return propose(plan_raise(request.command().args));
    const uint64_t bound = ((state_.locks().token_generation() + 1) << kTokenGenerationShift) - 1;
    return replies_.done(request.origin, concat(':', bound, "\r\n"));
  }
  if (request.spec->has(protocol::kSetsForAll)) {
    return propose(
        refuse_new_values(plan_settings(request.command(), locks_.time()), state_, env_.version().current()));
  }
  const std::string_view refusal = request.spec->has(protocol::kWrite) ? replies_.write_refusal(request) : "";
  if (!refusal.empty()) return propose(Result<ScriptsEntry>(Status(ErrorCode::invalid_argument, std::string(refusal))));
  Result<ScriptsEntry> entry = plan_scripts(request.command(), state_.scripts().catalogue());
  // A proposed entry may be from the same client, so the log has to order the read behind it [client-order].
  const bool needs_log = !entry.ok() || entry->verb != ScriptsVerb::read || !proposed_.empty() || has_no_room();
  if (needs_log) return propose(std::move(entry));
  reads_.push_back({++last_read_, request.origin, state_.scripts().read(request.command(), longest_function())});
  pending_.request_bytes += sizeof(Read) + reads_.back().reply.size();
}

bool SharedRequests::has_no_room() const {
  return pending_.request_bytes >= static_cast<uint64_t>(replies_.budget().in_flight);
}

void SharedRequests::confirmed(uint64_t round) {
  for (; !reads_.empty() && reads_.front().number <= round; reads_.pop_front()) {
    pending_.request_bytes -= sizeof(Read) + reads_.front().reply.size();
    replies_.done(reads_.front().origin, reads_.front().reply);
  }
}

// A retry gets the answer that its first copy got, so its entry need not say anything.
Result<UsersEntry> SharedRequests::plan_users(const LeaderRequest& request) const {
  if (state_.answered_before(request.tag)) return UsersEntry();
  Result<UsersEntry> entry = state_.users().plan(request.command(), session::new_channels(env_.settings));
  if (!entry.ok() || !entry->changes_users()) return entry;
  if (env_.settings.text(Setting::peer_secret).empty()) {
    return Status(ErrorCode::invalid_argument, std::string(kUsersNeedSecret));  // [secret-first]
  }
  std::string refusal = user_feed_.refuse_change();
  if (refusal.empty()) return entry;
  return Status(ErrorCode::unavailable, std::move(refusal));
}

// The change before this one may have revoked the right to it.
void SharedRequests::change_users() {
  while (has_user_change_due()) {
    LeaderRequest request = std::move(user_changes_.front());
    user_changes_.pop_front();
    if (replies_.stops_revoked(request)) continue;
    Result<UsersEntry> entry = plan_users(request);
    users_index_ = propose(std::move(request), std::move(entry));
  }
}

void SharedRequests::replicate_crashes(const session::Quarantine& heard) {
  if (group_.is_pending(proposed_crash_)) return;
  const Millis time = locks_.time();
  if (const std::vector<protocol::CrashReport> reports = heard.unconfirmed(); !reports.empty()) {
    const protocol::CrashReport& report = reports.front();
    proposed_crash_ = group_.propose(plan_quarantine(report, time)).value_or(0);
    if (proposed_crash_ == 0) return;
    env_.log.warning(concat("a request crashed ", report.process, " (", session::describe_request(report),
                            "); identical requests are refused for ten minutes"));
  } else if (state_.crashes().has_expired(time)) {
    proposed_crash_ = group_.propose(QuarantineEntry{QuarantineVerb::expire, time}).value_or(0);
  }
}

void SharedRequests::applied(raft::Index index, const RequestOutcome& outcome) {
  const uint64_t revision = state_.shared_revision();
  const protocol::ScriptsVersion before = std::exchange(sent_scripts_, state_.scripts().version());
  if (before != sent_scripts_) {
    for (const Member& member : state_.ring().members()) send_kept_scripts(peers_.link_of(member.listed.incarnation));
  }
  const bool has_new_library = before.library_count != sent_scripts_.library_count;
  if (std::exchange(sent_revision_, revision) != revision || has_new_library) broadcast();
  const auto waiting = proposed_.extract(index);
  if (waiting.empty()) return;
  pending_.request_bytes -= waiting.mapped().pending.request_bytes;
  pending_.growth_bytes -= waiting.mapped().pending.growth_bytes;
  answer(waiting.mapped().request, outcome);
}

// A process may still go by what has changed. So the answer waits until all have said that they know.
void SharedRequests::answer(const LeaderRequest& request, const RequestOutcome& outcome) {
  if (outcome.expired) return replies_.answer(request.origin, ReplyStatus::expired, {});
  std::string reply = outcome.reply.resp;
  if (reply.empty()) reply = state_.scripts().read(request.command(), longest_function());
  // Also when this entry changed nothing: an earlier one may have, which a leader before this one did not answer.
  const bool lifts = request.spec->id == protocol::CommandId::ring_lift;
  if (lifts) env_.log.info(concat("an operator has lifted a quarantine: RING LIFT ", request.command().args[2]));
  if (request.spec->has(protocol::kManagesScripts) && !takes_scripts_back(request.spec->id)) {
    return replies_.done(request.origin, reply);
  }
  const bool of_users = protocol::changes_users(*request.spec) && state_.users().is_in_use();
  const bool of_logs = request.spec->id == protocol::CommandId::config_set && reply.starts_with('+') &&
                       std::ranges::any_of(request.command().args, is_setting_of_logs);
  propagation_.answer_when_known(request.origin, std::move(reply), {.users = of_users, .logs = of_logs});
}

// Nodes hear of a pause a little later than routers, with their next lease. So hardly any write comes to a head that
// holds it back already, where all that its router sends behind it for the slot would have to wait.
void SharedRequests::broadcast() {
  const bool paused = state_.shared_settings().pause_left(locks_.time()) > 0;
  for (const auto& [conn, peer] : peers_.all()) {
    const bool is_router = peer.who.role == PeerRole::router;
    if (is_router || peer.who.role == PeerRole::node) user_feed_.send(conn);
    if (is_router || (peer.who.role == PeerRole::node && !paused)) send(conn);
  }
}

protocol::Shared shared_of(const State& state, Millis lock_time) {
  const SharedSettings& settings = state.shared_settings();
  protocol::Shared said;
  said.revision = state.shared_revision();
  said.scripts.revision = state.scripts().revision();
  said.scripts.flushes = state.scripts().flushes();
  said.scripts.library_count = state.scripts().version().library_count;
  said.settings = settings.settings();
  said.resets = settings.resets();
  said.crashes = state.crashes().reports(lock_time);
  said.expiry_stops_at = state.expiry_hold().stops_at();
  said.token_generation = state.locks().token_generation();
  return said;
}

void SharedRequests::send(ConnId conn, Micros asked_at, const std::vector<std::string>& wanted_scripts) {
  user_feed_.send(conn);
  protocol::Shared said = shared_of(state_, locks_.time());
  said.scripts.asked_at = asked_at;
  for (const std::string& name : wanted_scripts) said.scripts.known.push_back(state_.scripts().find(name));
  said.pause_ms = state_.shared_settings().pause_left(locks_.time());
  said.pauses_all = state_.shared_settings().pauses_all();
  if (said.pause_ms > 0) said.readers = state_.scripts().readers();
  env_.send(conn, FrameType::shared, said);
}

void SharedRequests::send_kept_scripts(ConnId conn) {
  Peer* const peer = peers_.find(conn);
  if (peer == nullptr || !peer->kept_scripts || env_.transport.unsent(conn) > protocol::KeptScripts::kBytesMax / 2)
    return;
  const auto send_payload = [&](FrameType type, std::string_view payload) {
    if (std::string* const out = env_.transport.output(conn)) {
      protocol::append_frame(*out, protocol::label(type, env_.transport), [&](std::string& body) { body += payload; });
    }
  };
  peer->kept_scripts = script_feed_.update(state_.scripts(), *peer->kept_scripts, env_.now.mono, send_payload);
}

// One node's disk must not stop a cluster that serves. A cluster without a peer secret cannot have users
// [secret-first].
bool SharedRequests::locks_out_for(const protocol::Heartbeat& newcomer) {
  const protocol::FormerUsers& former = newcomer.former_users;
  const RingState& ring = state_.ring();
  if (!former.note.is_in_use || former.cluster_id == ring.cluster_id() || !ring.ranges().empty()) return false;
  if (ring.members().find(newcomer.incarnation) != nullptr || env_.settings.text(Setting::peer_secret).empty())
    return false;
  if (lockout_index_ != 0) return group_.is_pending(lockout_index_);
  if (group_.is_pending(users_index_)) return true;
  lockout_index_ = users_index_ = group_.propose(state_.users().plan_lockout()).value_or(0);
  if (lockout_index_ == 0) return true;
  env_.log.error(concat("node ", newcomer.name, " comes from cluster ", hex(former.cluster_id),
                        ", whose users this new cluster lacks. All users are switched off, so no client can log in: "
                        "see docs/operations/recovery.md"));
  return true;
}

// [kept-agreed]. A node of the ring that has not reported may be the reason for the present value.
void SharedRequests::agree_on_eviction(std::string_view reported) {
  const std::vector<protocol::SharedSetting>& settings = state_.shared_settings().settings();
  const auto found = std::ranges::find(settings, kEvictOnlyOfNodes, &protocol::SharedSetting::name);
  const std::string_view agreed = found == settings.end() ? std::string_view() : found->value;
  if (reported == agreed || group_.is_pending(scope_index_)) return;
  std::set<std::string_view> values;
  for (const Member& member : state_.ring().members()) {
    const Peer* const peer = peers_.find(peers_.link_of(member.listed.incarnation));
    if (peer != nullptr && peer->load.evict_only) {
      values.insert(*peer->load.evict_only);
    } else if (member.placed) {
      values.insert(agreed);
    }
  }
  values.erase("");
  EvictionScope common;
  for (const std::string_view value : values) common = common.intersection(EvictionScope::of(value));
  const std::string text = common.text();
  if (text == agreed) return;
  SharedEntry entry;
  entry.time = locks_.time();
  entry.settings = {{std::string(kEvictOnlyOfNodes), text.empty() ? std::string(kOwnValue) : text}};
  scope_index_ = group_.propose(entry).value_or(0);
  if (scope_index_ == 0) return;
  if (values.size() <= 1) return env_.log.info(concat("the options of the nodes set evict-only to '", text, "'"));
  env_.log.warning(concat("the nodes have different values of evict-only; what they have in common is '", text, "'"));
}

// A restart of Redis ends its pause, too [pause-ends-at-restart].
void SharedRequests::end_pause_after_restart() {
  if (state_.shared_settings().pause_left(locks_.time()) == 0 || group_.is_pending(unpause_index_)) return;
  if (!state_.restarted_since_pause()) return;
  SharedEntry entry;
  entry.verb = SharedVerb::unpause;
  entry.time = locks_.time();
  const auto index = group_.propose(entry);
  if (!index) return;
  unpause_index_ = *index;
  env_.log.info("the cluster has been restarted, which ends the CLIENT PAUSE from before the restart");
}

// Heartbeats give the leader a turn often enough, so this needs no timer.
void SharedRequests::end_lapsed_hold() {
  if (!state_.expiry_hold().has_run_out(locks_.time()) || group_.is_pending(lapse_index_)) return;
  const auto index = group_.propose(ExpiryHoldEntry{HoldVerb::lapse, locks_.time()});
  if (!index) return;
  lapse_index_ = *index;
  env_.log.warning("the hold on expiry was not renewed in time, so keys expire again");
}

Micros SharedRequests::next_tick() const { return has_user_change_due() ? env_.now.mono : propagation_.next_tick(); }

void SharedRequests::abort_requests() {
  for (const LeaderRequest& one : std::exchange(user_changes_, {}))
    replies_.answer(one.origin, ReplyStatus::not_leader, {});
  for (const auto& [index, one] : std::exchange(proposed_, {}))
    replies_.answer(one.request.origin, ReplyStatus::unsettled, {});
  for (const Read& one : std::exchange(reads_, {})) replies_.answer(one.origin, ReplyStatus::not_leader, {});
  pending_ = {};
  propagation_.abort_requests();
}

}  // namespace chainring::coordinator
