// RING RULES: the placement rules and changes of them [agreed-slot].

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "base/utf8.h"
#include "coordinator/coordinator.h"
#include "protocol/reply.h"

namespace chainring::coordinator {
namespace {

using protocol::ReplyWriter;

// A request that waits for longer is answered with "ask again": a router does not wait forever for a silent leader.
constexpr int64_t kAnswerHeartbeatsMax = 3;
constexpr size_t kPendingRulesRepliesMax = 1024;
constexpr std::string_view kStillLooking =
    "TRYAGAIN the keys are still being looked through; send the command again to hear the outcome";

std::optional<RulesEntry> parse_rules_request(std::span<const std::string_view> args) {
  if (args.size() != 2) return std::nullopt;
  if (equals_ignoring_case(args[0], "add")) return RulesEntry{RulesVerb::add, std::string(args[1])};
  if (equals_ignoring_case(args[0], "remove")) return RulesEntry{RulesVerb::remove, std::string(args[1])};
  return std::nullopt;
}

}  // namespace

void Coordinator::run_rules(const LockRequest& request) {
  const LockCommand command = request.command();
  const std::span<const std::string_view> args = command.args.subspan(2);  // behind RING RULES
  std::string body;
  ReplyWriter writer(body, request.resp);
  if (args.size() == 1 && equals_ignoring_case(args[0], "list")) {
    writer.array(state_.ring().rules().size());
    for (const std::string& rule : state_.ring().rules()) writer.bulk(rule);
    return answer(request.origin, protocol::ReplyStatus::done, body);
  }
  const std::optional<RulesEntry> rules_request = parse_rules_request(args);
  if (!rules_request) {
    writer.error(protocol::errors::kSyntax);
    return answer(request.origin, protocol::ReplyStatus::done, body);
  }
  // Checked here and not in the replicated state, where a rule that was accepted by an earlier release stays.
  if (rules_request->verb == RulesVerb::add && has_control_characters(rules_request->pattern)) {
    writer.error(concat("ERR the rule '", printable(rules_request->pattern), "' holds control characters"));
    return answer(request.origin, protocol::ReplyStatus::done, body);
  }
  if (Status refused = state_.ring().check(*rules_request); !refused.ok()) {
    writer.error(concat("ERR ", refused.message()));
    return answer(request.origin, protocol::ReplyStatus::done, body);
  }
  propose_ring_request(request, encode_entry(*rules_request));
}

// An operator's change request was applied. It is answered now, or when the change of rules that it began has ended.
void Coordinator::on_ring_request_applied(raft::Index index, const std::optional<LockOutcome>& outcome) {
  const auto waiting = ring_requests_.find(index);
  if (waiting == ring_requests_.end()) return;
  LockRequest request = std::move(waiting->second);
  ring_requests_.erase(waiting);
  const TableVersion change = state_.ring().rules_change().since;
  if (outcome && !outcome->expired && outcome->reply.resp.empty() &&
      pending_rules_replies_.size() < kPendingRulesRepliesMax) {
    const Micros patience = kAnswerHeartbeatsMax * settings_.number(Setting::heartbeat_ms) * kMicrosPerMilli;
    pending_rules_replies_.push_back({std::move(request), change, now_.mono + patience});
    return;
  }
  const bool expired = outcome && outcome->expired;
  answer(request.origin, expired ? protocol::ReplyStatus::expired : protocol::ReplyStatus::done,
         outcome ? std::string_view(outcome->reply.resp) : "+OK\r\n");
}

// A change of the placement rules has ended.
void Coordinator::rules_settled(const std::optional<RulesOutcomeEntry>& outcome) {
  if (!outcome || state_.ring().rules_change().since == outcome->change) return;  // the change goes on
  if (leading_) {
    log_.info(outcome->refusal.empty() ? std::string("new placement rules are in force")
                                       : concat("the placement rules stay as they are: ", outcome->refusal));
  }
  std::erase_if(pending_rules_replies_, [&](const PendingRulesReply& pending) {
    if (pending.change != outcome->change) return false;
    answer(pending.request.origin, protocol::ReplyStatus::done,
           outcome->refusal.empty() ? ":1\r\n" : protocol::error_reply(concat("ERR ", outcome->refusal)));
    return true;
  });
}

void Coordinator::check_rules_change() {
  std::erase_if(pending_rules_replies_, [&](const PendingRulesReply& pending) {
    if (now_.mono < pending.until) return false;
    answer(pending.request.origin, protocol::ReplyStatus::done, protocol::error_reply(kStillLooking));
    return true;
  });
  if (rules_index_ > replica_->applied()) return;  // checked again when it has been applied
  if (!std::exchange(rules_due_, false) && now_.mono < rules_check_.next_check()) return;
  const std::optional<RulesOutcomeEntry> outcome = rules_check_.decide(state_.ring(), leases_, now_.mono);
  if (!outcome) return;
  rules_due_ = true;  // an outcome that was not accepted or changed nothing is decided again
  if (const auto index = propose_entry(encode_entry(*outcome))) rules_index_ = *index;
}

Micros Coordinator::next_rules_tick() const {
  Micros next = rules_index_ <= replica_->applied() ? rules_check_.next_check() : kNever;
  for (const PendingRulesReply& pending : pending_rules_replies_) next = std::min(next, pending.until);
  return next;
}

}  // namespace chainring::coordinator
