#include "node/transaction/group_run.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "engine/paced_copy.h"
#include "node/transaction/group_queues.h"
#include "protocol/reply.h"

namespace chainring::node {
namespace {

using Verdict = protocol::Vote::Verdict;

// The marks of a group are judged before its first member runs, so they do not show what a member has changed.
bool watches_keys_of(const LedTransaction& watcher, std::span<LedTransaction* const> earlier) {
  for (const std::string& mark : watcher.transaction->marks) {
    const Slot slot = Watches::slot_of_mark(mark).value_or(protocol::kLockPart);
    std::vector<uint64_t> watched;
    Watches::add_watched_keys({mark}, watched);
    for (const LedTransaction* const member : earlier) {
      const auto used = member->known.hashes.find(slot);
      if (used == member->known.hashes.end()) continue;
      if (std::ranges::any_of(watched, [&](uint64_t hash) { return used->second.contains(hash); })) return true;
    }
  }
  return false;
}

void collect_reply(Attempt& attempt, LedTransaction& member, const std::vector<DeferredReply>& replies) {
  member.reply = member.single ? std::string() : concat('*', replies.size(), "\r\n");
  const auto give_way = [&] { attempt.fiber().pace(cost_of(engine::kBytesPerPace)); };
  if (member.group.members.size() == 1) {
    engine::reserve_in_parts(member.reply, std::min<size_t>(attempt.result_bytes(), protocol::kReplyBytesMax),
                             give_way);
  }
  for (const DeferredReply& reply : replies) {
    const size_t start = member.reply.size();
    engine::append_in_parts(member.reply, reply(), give_way);
    const bool is_missing = protocol::is_too_long_error(std::string_view(member.reply).substr(start));  // [reply-fits]
    if (member.reply.size() <= protocol::kReplyBytesMax && !is_missing) continue;
    attempt.give_up({Verdict::refused, std::string(protocol::errors::kReplyTooLong)});
  }
}

}  // namespace

void GroupRun::run(PacedFiber& fiber) {
  attempt_.begin(fiber);
  lock_keys();
  execute();
}

// [crash-once]: a participant sees only its steps, so they carry the digest of the whole request. When it has crashed,
// the leader answers the request instead of retrying it.
void GroupRun::identify(LedTransaction& member) const {
  if (member.request.command.empty()) {
    const auto pace = [&] { attempt_.fiber().pace(cost_of(session::RawRequest::kPaceBytes)); };
    const bool is_short = member.transaction && member.payload.size() <= session::RawRequest::kPaceBytes;
    member.request = is_short ? session::digest_of(member.transaction->commands)
                              : session::RawRequest{member.payload, true}.digest(pace);
  }
  if (view_.quarantine.find(member.request) != nullptr) attempt_.give_up({Verdict::moved});
}

void GroupRun::locate_keys(LedTransaction& member) {
  const Activity activity(member.request);
  if (!member.transaction) {
    Result<protocol::Transaction> parsed =
        protocol::parse_transaction(member.payload, member.requested.db, [&] { attempt_.fiber().pace(cost_of() / 2); });
    if (!parsed.ok())
      attempt_.give_up(
          {Verdict::refused, concat("ERR a peer forwarded an invalid transaction: ", parsed.status().message())});
    member.transaction = *std::move(parsed);
  }
  member.known.no_touch = member.requested.no_touch && view_.version.current() >= kGrowthVersion;
  attempt_.add_member(member.known, member.request);
  if (member.purpose == Purpose::peek || member.purpose == Purpose::short_peek) return;
  const bool is_alone = member.transaction->commands.size() == 1 && member.transaction->marks.empty();
  if (is_alone && !store_.chains().stream().is_on())  // [flush-divides]
    member.known.spared = spared_databases(member.transaction->commands.front());
  std::vector<size_t> positions;
  for (const protocol::QueuedCommand& command : member.transaction->commands) {
    if (command.db >= engine::kDatabaseCount)
      attempt_.give_up({Verdict::refused, std::string(protocol::errors::kDbIndex)});
    if (!protocol::takes_keys(*command.spec)) continue;
    protocol::key_positions(*command.spec, command.args, positions);
    for (const size_t position : positions) attempt_.locate(command.args[position]);
  }
}

// The attempt waits for the contended keys before it takes its group, so all that arrive meanwhile go along. A script
// claims its named keys before it runs. So it does not run in vain, and no Lua state waits with it.
void GroupRun::lock_keys() {
  LedTransaction::Group& group = first_.group;
  const bool home_is_locked = store_.locks().any(first_.requested.slot);
  const KnownKeys contended = GroupQueues::take_contended(first_, home_is_locked);
  const bool awaits_turn = first_.may_join && first_.conflicts == 0 && !contended.hashes.empty();
  group.is_shared = awaits_turn;
  if (first_.conflicts == 0) attempt_.pass_flushes();
  if (awaits_turn) attempt_.wait_for(contended);

  group.members = GroupQueues::group_of(first_, store_.memory.room_for_transactions());
  group.is_shared = awaits_turn || group.members.size() > 1;
  group.since = view_.now.mono;
  uint64_t bytes = 0;
  for (LedTransaction* const member : group.members) {
    member->is_member = true;
    bytes += member->weight();
  }
  line_.carry(first_, bytes);
  bool has_scripts = false;
  std::vector<std::string_view> marks;
  for (LedTransaction* const member : group.members) {
    identify(*member);
    locate_keys(*member);
    marks.insert(marks.end(), member->transaction->marks.begin(), member->transaction->marks.end());
    const auto is_script = [](const protocol::QueuedCommand& command) { return protocol::runs_script(*command.spec); };
    has_scripts = has_scripts || std::ranges::any_of(member->transaction->commands, is_script);
  }
  Attempt::Locking locking = has_scripts ? Attempt::Locking::at_once : Attempt::Locking::marked;
  if (!awaits_turn && (has_scripts || home_is_locked || first_.conflicts > 0)) locking = Attempt::Locking::in_order;
  const RequestDigest request = first_.digest_of_group();
  const Activity activity(request);
  attempt_.act_for(first_.known, request);
  if (first_.yields()) attempt_.never_wait();
  attempt_.lock(locking, marks);
  if (first_.is_outdated(inputs_)) attempt_.give_up({Verdict::moved});  // the other members were admitted later
}

DeferredReply GroupRun::start(LedTransaction& member, const protocol::QueuedCommand& command) {
  const RequestContext& requested = member.requested;
  if (member.purpose != Purpose::request) {
    const PlannedCommand own{inputs_, attempt_, *command.spec, command.args, command.db, requested.resp, false};
    if (member.purpose == Purpose::peek || member.purpose == Purpose::short_peek)
      return known_reply(attempt_, read_in_previous_slot(own, member.purpose));
    attempt_.note_only_moves();
    fetch_keys(own, member.purpose);
    return known_reply(attempt_, "+OK\r\n");
  }
  const std::string_view refusal = store_.write_refusal(requested);  // it may have waited for its keys [standby-state]
  if (!refusal.empty() && command.spec->has(protocol::kWrite))
    attempt_.give_up({Verdict::refused, std::string(refusal)});
  if (!protocol::runs_script(*command.spec)) {
    const bool needs_memory = command.spec->has(protocol::kDenyOom);
    return start_command({inputs_, attempt_, *command.spec, command.args, command.db, requested.resp, needs_memory});
  }
  if (member.scripts == nullptr) {
    member.scripts = std::make_unique<SpanningScript>(view_, store_, inputs_, attempt_, member.seed);
    member.scripts->begin_calls(requested.user, requested.tracks, requested.monitored, refusal);
  }
  member.script = command.spec;
  member.scripts->run(command, requested.resp);
  member.script = nullptr;
  return known_reply(attempt_, std::move(member.scripts->reply));
}

// The members that have not begun when the group ends early stay in the queue, for the next group.
void GroupRun::execute() {
  std::vector<LedTransaction*>& members = first_.group.members;
  std::vector<std::vector<DeferredReply>> replies;
  const Micros ends_at = view_.now.mono + slow_after(view_) / 2;
  first_.group.since = view_.now.mono;
  for (LedTransaction* const member : members) {
    const auto earlier = std::span(members).first(replies.size());
    const bool lacks_room =
        attempt_.result_bytes() > SlotDeduplication::kRoomBytes / 2 || member->needs_receipt(store_.chains().senders());
    if (!earlier.empty() && (view_.now.mono >= ends_at || lacks_room || watches_keys_of(*member, earlier))) break;
    const Activity activity(member->request);
    attempt_.act_for(member->known, member->request);
    std::vector<DeferredReply>& own = replies.emplace_back();
    for (const protocol::QueuedCommand& command : member->transaction->commands) {
      const RunTimes::Scope timed = attempt_.charge(member->times, own.size());
      own.push_back(start(*member, command));
    }
  }
  for (; members.size() > replies.size(); members.pop_back()) members.back()->is_member = false;

  const RequestDigest request = first_.digest_of_group();
  const Activity activity(request);
  attempt_.act_for(first_.known, request);
  attempt_.vote();
  for (size_t index = 0; index < members.size(); ++index) {
    LedTransaction& member = *members[index];
    const Activity replying(member.request);
    attempt_.act_for(member.known, member.request);
    if (member.scripts != nullptr) member.scripts->check_ignored_calls();
    collect_reply(attempt_, member, replies[index]);
  }
}

}  // namespace chainring::node
