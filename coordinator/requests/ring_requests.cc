#include "coordinator/requests/ring_requests.h"

#include "base/text.h"
#include "base/utf8.h"
#include "coordinator/report/json.h"
#include "coordinator/report/status_text.h"
#include "coordinator/requests/lost_slots.h"
#include "coordinator/requests/rules_command.h"
#include "coordinator/ring/spreading.h"
#include "protocol/command/version_gate.h"
#include "protocol/error_kind.h"
#include "protocol/rules_change.h"
#include "protocol/usage/usage_replies.h"

namespace chainring::coordinator {
namespace {

using protocol::CommandId;
using protocol::ReplyWriter;

// A change of the rules that takes longer is answered with "ask again".
constexpr int64_t kAnswerHeartbeatsMax = 3;
// With append-only logs, each change takes as long as they need to settle [rules-after-logs].
constexpr Micros kLogsSettleWithin = static_cast<Micros>(protocol::kCutWindow + 3) * kMicrosPerSecond;
constexpr size_t kPendingRepliesMax = 1024;
constexpr std::string_view kStillLooking =
    "TRYAGAIN the keys are still being checked; send the command again to get the result";
static_assert(kStillLooking.starts_with(protocol::phrases::kStillChecking));

// [names-need-rights]. `user` is null if it is not limited.
bool reads_all_keys(const protocol::UserRef& user) {
  return user == nullptr || std::ranges::any_of(user->rights().selectors(), [](const protocol::Selector& selector) {
           return selector.allows_all_keys(protocol::KeyAccess::read);
         });
}

// The change request in `args`, the verb first. It is validated when it is applied.
std::optional<ReshardEntry> parse_ring_request(std::span<const std::string_view> args) {
  ReshardEntry entry;
  const auto is = [&](std::string_view verb, size_t count) {
    return equals_ignoring_case(args[0], verb) && args.size() == count;
  };
  std::string_view value;
  if (is("add", 2) || is("remove", 2)) {
    entry.verb = is("add", 2) ? ReshardVerb::add : ReshardVerb::remove;
    entry.name = args[1];
  } else if (is("weight", 3)) {
    entry.verb = ReshardVerb::weight;
    entry.name = args[1];
    value = args[2];
  } else if (is("copies", 2)) {
    entry.verb = ReshardVerb::copies;
    value = args[1];
  } else if (is("pause", 1)) {
    entry.verb = ReshardVerb::pause;
  } else if (is("resume", 1)) {
    entry.verb = ReshardVerb::resume;
  } else if (is("cancel", 1)) {
    entry.verb = ReshardVerb::cancel;
  } else {
    return std::nullopt;
  }
  if (!value.empty()) {
    const auto number = parse_uint(value);
    if (!number || *number > UINT32_MAX) return std::nullopt;
    entry.value = static_cast<uint32_t>(*number);
  }
  return entry;
}

// The error reply to RING SHUTDOWN RESTART; empty when the nodes can be asked to save.
std::string_view why_no_restart(const RingState& ring, bool saves) {
  if (ring.ranges().empty()) return "ERR the cluster has no slots yet; restart its processes on their hosts";
  if (ring.stopped() && !ring.stop().saves) return "ERR the cluster has been shut down without saving";
  if (saves) return {};
  return "ERR no node saves its data, so a restart would lose all keys; make sure that each node can write in its dir, "
         "and run CONFIG SET save-on-stop yes";
}

// A restart is planned, so it can wait until a failing disk has been repaired [restart-in-order].
bool have_all_saved(const RingState& ring) {
  const auto has_failed = [&](const protocol::Saved& saved) {
    const Member* const member = ring.member(saved.member);
    return !saved.trouble.empty() && member != nullptr && member->is_there();
  };
  return ring.stop().saves && std::ranges::none_of(ring.stop().seals, [&](const protocol::Seal& seal) {
           return std::ranges::any_of(seal.saved, has_failed);
         });
}

// A node that is dialling again would miss the order to restart. If it does not come back, its lease expires.
bool are_all_linked(const RingState& ring, const Peers& peers) {
  return std::ranges::all_of(ring.members(), [&](const Member& member) {
    return !member.is_there() || peers.link_of(member.listed.incarnation) != kNoConn;
  });
}

// The plan for a node that has not registered repeats its name.
bool is_showable_name(std::string_view name) {
  constexpr size_t kPlannedNameBytesMax = 128;
  return name.size() <= kPlannedNameBytesMax && is_utf8(name) && !has_control_characters(name);
}

std::string joined(std::span<const std::string_view> args) {
  std::string text;
  for (const std::string_view arg : args) append_text(text, " ", arg);
  return text;
}

bool any_chain_has_log(const RingState& ring) {
  return std::ranges::any_of(ring.ranges(),
                             [&](const auto& range) { return ring.stop().append_logs.any_of(range.chain); });
}

}  // namespace

void RingRequests::run(const LeaderRequest& request, Millis lock_time) {
  const std::span<const std::string_view> args = request.command().args.subspan(1);
  std::string body;
  ReplyWriter writer(body, request.resp);
  switch (request.spec->id) {
    case CommandId::ring_status:
      if (args.size() == 1) {
        writer.verbatim(to_text(reporter_.report_after_login(lock_time)));
      } else if (args.size() == 2 && equals_ignoring_case(args[1], "json")) {
        writer.bulk(json_of(reporter_.report_after_login(lock_time)));
      } else {
        writer.error(protocol::errors::kSyntax);
      }
      break;
    case CommandId::ring_top: {
      if (!equals_ignoring_case(args[1], "locks"))
        return replies_.error(request.origin, "ERR RING TOP takes LOCKS, or at a router KEYS");
      protocol::TopReport report;
      report.locks = reporter_.most_awaited_locks();
      writer.bulk(protocol::encode_top(report));
      break;
    }
    case CommandId::ring_reshard:
      writer.bulk(json_of(reshard_report(ring_, reporter_.status_facts(lock_time))));
      break;
    case CommandId::ring_plan: {
      std::optional<ReshardEntry> change = args.size() == 1 ? ReshardEntry() : parse_ring_request(args.subspan(1));
      if (!change) return replies_.error(request.origin, protocol::errors::kSyntax);
      if (!is_showable_name(change->name)) return replies_.error(request.origin, "ERR no node can have this name");
      change = resolved(*change);
      const Result<std::string> plan =
          plan_json(ring_, args.size() == 1 ? nullptr : &*change, leader_.mover().targets(), spreading_forecast());
      if (plan.ok()) writer.bulk(*plan);
      if (!plan.ok()) writer.error(concat("ERR ", plan.status().message()));
      break;
    }
    case CommandId::ring_table:  // the same statement as a node's, but not signed
      writer.bulk(protocol::encode_statement(protocol::TableStatement{.wire_version = env_.version().current(),
                                                                      .name = group_.self().id,
                                                                      .incarnation = group_.self().incarnation,
                                                                      .lease_us = leader_.leases().lease_us(),
                                                                      .table = ring_.table(),
                                                                      .users = state_.user_list()}));
      break;
    case CommandId::ring_lost:
      writer.bulk(lost_json(ring_, leader_.leases(), env_.now.mono, reporter_.waits_for_logs(), leader_.kept()));
      break;
    case CommandId::ring_serve_empty:
      return serve_empty(request, args.subspan(1));
    case CommandId::ring_serve_older:
      return serve_older(request, args.subspan(1));
    case CommandId::ring_locks:
    case CommandId::ring_rules:
      return run_rules(request, args.subspan(1));
    case CommandId::ring_shutdown:
      return shut_down(request.origin, args.subspan(1));
    default: {
      std::optional<ReshardEntry> change = parse_ring_request(args);
      if (!change) return replies_.error(request.origin, protocol::errors::kSyntax);
      env_.log.info(concat("received RING", joined(args)));
      change->tag = request.tag;
      return reshard(request, resolved(*change));
    }
  }
  replies_.done(request.origin, body);
}

// The entry for a request whose name may stand for workers, or for a node that is gone.
ReshardEntry RingRequests::resolved(const ReshardEntry& change) const {
  return for_gone_node(for_workers(change, ring_.members(), reporter_.workers_of(change.name)), ring_.members());
}

SpreadingForecast RingRequests::spreading_forecast() const {
  return [this](const RingState& after, const TargetPlanner& targets) {
    return leader_.forecast_spreading(after, targets);
  };
}

// The kinds that would not fit the home stay spread. Returns false until they are counted.
bool RingRequests::choose_spread_kinds(RulesEntry& homecoming) const {
  const TargetPlanner& targets = leader_.mover().targets();
  if (ring_.rules_change().since != 0) {  // the request may be a repetition
    homecoming.spread = protocol::spread_kinds(ring_.rules_change().next);
    return true;
  }
  if (ring_.ranges().empty() || !home_share(ring_, targets.workers()) || !spreads_by_itself(ring_, targets.memory()))
    return true;
  const Spreading needed = ring_.has_home() ? Spreading() : leader_.forecast_spreading(ring_, targets);
  homecoming.spread = needed.entry(ring_).spread;
  return !needed.lacks_figures;
}

// The count and the members' memory are not replicated, so the leader checks them before it proposes. A retry still
// gets its first answer.
void RingRequests::reshard(const LeaderRequest& request, ReshardEntry change) {
  if (change.verb == ReshardVerb::remove && leader_.scaler().is_former_worker(ring_, change.name))
    change.verb = ReshardVerb::remove_former;
  const bool is_retry = state_.answered_before(request.tag).has_value();
  Status allowed = is_retry ? Status() : leader_.scaler().check(ring_, change);
  if (!is_retry && allowed.ok()) allowed = check_fit(ring_, change, leader_.mover().targets(), spreading_forecast());
  if (!allowed.ok()) return replies_.error(request.origin, concat("ERR ", allowed.message()));
  propose(request.origin, change);
}

void RingRequests::shut_down(const Origin& origin, std::span<const std::string_view> args) {
  const bool restarts = args.size() == 1 && equals_ignoring_case(args[0], "restart");
  if (!args.empty() && !restarts) return replies_.error(origin, protocol::errors::kSyntax);
  const bool saves = leader_.seal_planner().saves(env_.now.mono);
  if (restarts && restarts_.has_cluster) return replies_.done(origin, "+OK\r\n");
  if (const std::string_view why = restarts ? why_no_restart(ring_, saves) : ""; !why.empty())
    return replies_.error(origin, why);
  env_.log.info(concat(restarts ? "a restart" : "a graceful shutdown", " of the whole cluster was requested"));
  if (!saves || ring_.ranges().empty()) {
    propose(origin, ShutdownEntry{});
    return;
  }
  const auto index = stoppers_.size() < kPendingRepliesMax ? group_.propose(StopEntry{true}) : std::nullopt;
  if (!index) return replies_.answer(origin, ReplyStatus::bounced, {});
  stoppers_.emplace(*index, Stopper{origin, restarts});
}

// RING SHUTDOWN is answered when the nodes have saved.
void RingRequests::answer_stoppers(bool tells) {
  const Saving saving = ring_.stopped() ? saving_of(ring_) : Saving::failed;
  std::erase_if(stoppers_, [&](const auto& waiting) {
    const auto& [origin, restarts] = waiting.second;
    const bool awaits_link = restarts && saving == Saving::done && !are_all_linked(ring_, peers_);
    if (group_.is_pending(waiting.first) || saving == Saving::under_way || awaits_link) {
      if (tells && origin.link != kNoConn) replies_.answer(origin, ReplyStatus::in_line, {});
      return false;
    }
    if (saving == Saving::done && (!restarts || have_all_saved(ring_))) {
      replies_.done(origin, "+OK\r\n");
      if (restarts && !std::exchange(restarts_.has_cluster, true)) restarts_.cluster_is_due = true;
    } else {
      // The other copies are saved, so the shutdown would not end by itself.
      if (saving == Saving::done) static_cast<void>(group_.propose(StopLapsedEntry{}));
      const std::string why = stop_status(ring_, leader_.start_planner()).reasons;
      replies_.error(origin, concat("ERR some slots could not be saved, so the cluster keeps running",
                                    why.empty() ? "" : ": ", why));
    }
    return true;
  });
}

// Returns false when it has answered the request, because that is a repetition or comes during a start.
bool RingRequests::may_plan_loss(const LeaderRequest& request) {
  if (const auto before = state_.answered_before(request.tag)) {
    replies_.answer(request.origin, before->expired ? ReplyStatus::expired : ReplyStatus::done, before->reply.resp);
    return false;
  }
  if (!leader_.start_planner().holds_moves()) return true;
  replies_.error(request.origin, "ERR nodes are loading saved slots, or are about to serve them; try again afterwards");
  return false;
}

// [last-copy]: the entry declares members without a lease lost. They are granted none until it is applied or void.
void RingRequests::propose_loss(const LeaderRequest& request, auto entry) {
  entry.tag = request.tag;
  if (const auto index = propose(request.origin, entry)) leader_.deny_leases(entry.gone, *index);
}

void RingRequests::serve_older(const LeaderRequest& request, std::span<const std::string_view> args) {
  if (!may_plan_loss(request)) return;
  if (auto offers = kept_offers(ring_, leader_.leases(), env_.now.mono, reporter_.waits_for_logs(), leader_.kept());
      !offers.empty()) {
    Result<ServeKeptEntry> kept = plan_serve_kept(ring_, leader_.leases(), env_.now.mono, args, std::move(offers));
    if (!kept.ok()) return replies_.error(request.origin, concat("ERR ", kept.status().message()));
    kept->random = static_cast<uint32_t>(env_.random.next());
    kept->time = group_.clock().at(env_.now);
    env_.log.warning(concat("an operator lets slots go on from outdated copies: RING SERVE-OLDER", joined(args)));
    return propose_loss(request, *std::move(kept));
  }
  Result<ServeOlderEntry> planned =
      plan_serve_older(ring_, leader_.leases(), env_.now.mono, args, reporter_.waits_for_logs());
  if (!planned.ok()) return replies_.error(request.origin, concat("ERR ", planned.status().message()));
  env_.log.warning(concat("an operator lets slots start from older append-only logs: RING SERVE-OLDER", joined(args)));
  propose_loss(request, *std::move(planned));
}

void RingRequests::serve_empty(const LeaderRequest& request, std::span<const std::string_view> args) {
  if (!may_plan_loss(request)) return;
  Result<ServeEmptyEntry> planned =
      plan_serve_empty(ring_, leader_.leases(), env_.now.mono, args, reporter_.waits_for_logs());
  if (!planned.ok()) return replies_.error(request.origin, concat("ERR ", planned.status().message()));
  if (planned->runs.empty()) {
    env_.log.info(concat("an operator declares nodes gone; their slots are saved: RING SERVE-EMPTY", joined(args)));
  } else {
    env_.log.warning(concat("an operator declares slots lost; they restart empty: RING SERVE-EMPTY", joined(args)));
  }
  propose_loss(request, *std::move(planned));
}

// RING LOCKS is the same for the rules that are lock patterns [lock-patterns].
void RingRequests::run_rules(const LeaderRequest& request, std::span<const std::string_view> args) {
  const bool of_locks = request.spec->id == CommandId::ring_locks;
  if (args.size() == 1 && equals_ignoring_case(args[0], "list")) {
    std::vector<std::string> rules = ring_.rules();
    std::erase_if(rules, [&](const std::string& rule) { return protocol::is_lock_rule(rule) != of_locks; });
    std::string body;
    ReplyWriter writer(body, request.resp);
    writer.array(rules.size());
    for (const std::string_view rule : rules) writer.bulk(rule.substr(of_locks ? 1 : 0));
    return replies_.done(request.origin, body);
  }
  if (!of_locks && args.size() == 1 && equals_ignoring_case(args[0], "status"))
    return replies_.done(request.origin, rules_status_reply(ring_, leader_.rules_progress()));
  std::optional<RulesEntry> entry = parse_rules_request(args, of_locks);
  if (!entry) return replies_.error(request.origin, protocol::errors::kSyntax);
  if (!of_locks && protocol::is_lock_rule(entry->pattern)) {
    return replies_.error(request.origin,
                          concat("ERR the rule '", printable(entry->pattern), "' has a ')' that closes nothing"));
  }
  // Checked here and not in the replicated state, where a rule that was accepted by an earlier release stays.
  if (entry->verb == RulesVerb::add && has_control_characters(entry->pattern)) {
    return replies_.error(request.origin,
                          concat("ERR the rule '", printable(entry->pattern), "' contains control characters"));
  }
  if (of_locks) entry->pattern.insert(entry->pattern.begin(), protocol::kLockRuleMark);
  if (entry->verb == RulesVerb::add && entry->pattern == protocol::kHomeRule &&
      outgrows_one_chain(ring_, leader_.mover().targets().workers())) {
    return replies_.error(request.origin,
                          "ERR the ring is growing, which needs sharding; see chainring reshard status");
  }
  if (protocol::is_spread_rule(entry->pattern) && env_.version().current() < kGrowthVersion)
    return replies_.error(request.origin, protocol::needs_finished_upgrade(protocol::kSpreadRuleMark));
  if (entry->verb == RulesVerb::add && entry->pattern == protocol::kHomeRule && !choose_spread_kinds(*entry))
    return replies_.error(request.origin, "TRYAGAIN the kinds of keys are being counted; send the command again");
  if (Status refused = ring_.check(*entry); !refused.ok()) {
    return replies_.error(request.origin, concat("ERR ", refused.message()));
  }
  const bool moves_nothing = ring_.ranges().empty() || ring_.rules_after(*entry) == ring_.rules();
  if (entry->phase == protocol::RulesPhase::plan && moves_nothing) return replies_.done(request.origin, plan_reply({}));
  if (const auto index = propose(request.origin, *entry))
    proposed_.at(*index).reads_all_keys = reads_all_keys(request.user);
}

// An operator's change request was applied. It is answered now, or when the change of rules that it began has ended.
void RingRequests::applied(raft::Index index, const std::optional<RequestOutcome>& outcome) {
  const auto waiting = proposed_.extract(index);
  if (waiting.empty()) return;
  const TableVersion change = ring_.rules_change().since;
  if (outcome && !outcome->expired && outcome->reply.resp.empty() &&
      pending_rules_replies_.size() < kPendingRepliesMax) {
    const Micros patience = protocol::kHoldersWait + kAnswerHeartbeatsMax * env_.micros(Setting::heartbeat_ms) +
                            (any_chain_has_log(ring_) ? kLogsSettleWithin : 0);
    pending_rules_replies_.push_back({waiting.mapped(), change, env_.now.mono + patience});
    return;
  }
  const bool expired = outcome && outcome->expired;
  replies_.answer(waiting.mapped().origin, expired ? ReplyStatus::expired : ReplyStatus::done,
                  outcome ? std::string_view(outcome->reply.resp) : "+OK\r\n");
}

// A change of the placement rules has ended.
void RingRequests::on_rules_outcome(const RulesOutcomeEntry& outcome) {
  if (ring_.rules_change().since == outcome.change) return;  // the change goes on
  std::string reply = ":1\r\n";
  if (!outcome.refusal.empty()) {
    env_.log.info(concat("the change of placement rules or lock patterns was refused: ", outcome.refusal));
  } else if (outcome.is_plan) {
    reply = plan_reply(outcome.estimate);
  } else if (ring_.is_moving_keys()) {
    env_.log.info(concat("new placement rules are in force; keys to move: ", ring_.key_move().keys));
  } else {
    env_.log.info("the change of placement rules or lock patterns is complete");
  }
  std::erase_if(pending_rules_replies_, [&](const PendingRulesReply& pending) {
    if (pending.change != outcome.change) return false;
    if (outcome.refusal.empty()) {
      replies_.done(pending.origin, reply);
    } else {
      const std::string why = pending.reads_all_keys ? outcome.refusal : without_names_of_keys(outcome.refusal);
      replies_.done(pending.origin, protocol::error_reply(concat("ERR ", why)));
    }
    return true;
  });
}

// A router lets a request time out unless it hears of it now and then.
void RingRequests::tick() {
  const bool tells = env_.now.mono >= tell_at_;
  if (tells) tell_at_ = env_.now.mono + env_.micros(Setting::heartbeat_ms);
  if (!stoppers_.empty()) answer_stoppers(tells);
  std::erase_if(pending_rules_replies_, [&](const PendingRulesReply& pending) {
    if (tells && pending.origin.link != kNoConn) replies_.answer(pending.origin, ReplyStatus::in_line, {});
    if (env_.now.mono < pending.until) return false;
    replies_.error(pending.origin, kStillLooking);
    return true;
  });
}

Micros RingRequests::next_tick() const {
  Micros next = stoppers_.empty() && pending_rules_replies_.empty() ? kNever : tell_at_;
  for (const PendingRulesReply& pending : pending_rules_replies_) next = std::min(next, pending.until);
  return next;
}

void RingRequests::abort_requests() {
  for (const auto& [index, stopper] : std::exchange(stoppers_, {}))
    replies_.answer(stopper.origin, ReplyStatus::bounced, {});
  for (const auto& [index, asker] : std::exchange(proposed_, {})) replies_.outcome_unknown(asker.origin);
  for (const PendingRulesReply& pending : std::exchange(pending_rules_replies_, {})) {
    replies_.answer(pending.origin, ReplyStatus::bounced, {});  // the client's router sends it again
  }
}

}  // namespace chainring::coordinator
