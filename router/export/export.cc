#include "router/export/export.h"

#include <algorithm>

#include "base/hex_id.h"
#include "base/quantity.h"
#include "protocol/error_kind.h"
#include "router/export/router_spools.h"
#include "session/client/connections.h"
#include "session/users/refusal_log.h"

namespace chainring::router {
namespace {

constexpr uint32_t kVisitLeg = UINT32_MAX;
constexpr Micros kWaitForMoveMax = 600 * kMicrosPerSecond;
constexpr Micros kNextAttemptAfter = 50 * kMicrosPerMilli;

}  // namespace

Export::Export(Services& services, const session::ClientRequest& request, Micros deadline, const ExportOptions& options,
               ExportsState& state)
    : Operation(services, request, deadline), command_(request.command->id), options_(options), state_(state) {}

// A still export stops everybody's writes, as CLIENT PAUSE does [export-rights].
std::optional<protocol::Denial> Export::missing_right(const session::Client& client) const {
  if (!client.login.is_limited) return std::nullopt;
  const protocol::Rights& rights = client.login.user->rights();
  constexpr std::string_view kSync[] = {"SYNC"}, kPause[] = {"CLIENT", "PAUSE", "1", "WRITE"};
  std::optional<protocol::Denial> denial = rights.judge(protocol::command(protocol::CommandId::sync), kSync);
  if (!denial && options_.still) denial = rights.judge(protocol::command(protocol::CommandId::client_pause), kPause);
  return denial;
}

const session::Client* Export::receiver() const {
  return command_ == protocol::CommandId::sync ? services_.clients.connections().find(ticket_.client) : nullptr;
}

std::string Export::refusal() const {
  const session::Client* const client = receiver();
  if (const auto denial = client != nullptr ? missing_right(*client) : std::nullopt) {
    services_.clients.refusal_log().note(*client, *denial);
    return denial->error(client->login.name());
  }
  if (command_ != protocol::CommandId::sync && state_.history.running_since)
    return "ERR Background save already in progress";
  if (state_.running < kRunningMax) return {};
  return concat("ERR ", kRunningMax, " exports are already running on this router; try again later");
}

void Export::start(Micros now) {
  if (const std::string why = refusal(); !why.empty()) return answer_error(why);
  session::Clients& clients = services_.clients;
  if (command_ == protocol::CommandId::sync) {
    sink_ = std::make_unique<ClientSink>(clients, ticket_.client, draw_hex_id(services_.random));
  } else {
    sink_ = std::make_unique<FileSink>(clients, state_.history);
  }
  if (command_ == protocol::CommandId::bgsave) detach("+Background saving started\r\n");
  if (state_.running == 0) remove_old_spools(clients);
  ++state_.running;
  if (!options_.functions_only) state_.on_begun();
  started_at_ = now;
  note_progress(now);
  clients.env().log.info(
      concat("an export to ", sink_->name(), " begins", options_.still ? "; all writes wait for it" : ""));
  try_again(now);
}

void Export::try_again(Micros /*now*/) {
  // A router that stops waits for clients only, and for what its disk has been given.
  if (state_.stopping && command_ == protocol::CommandId::bgsave && stage_ != Stage::finished) {
    return fail("this router is stopping");
  }
  if (!attempt_ || stage_ > Stage::reading) return;
  // A still export takes its cut last, and the file already names the rules with which it began.
  if (stage_ == Stage::reading && !cut() && attempt_->has_other_rules())
    return ask_for_retry("the placement rules changed during the export");
  if (const Status intact = attempt_->check_no_loss(); !intact.ok()) end(intact);
}

void Export::begin_attempt(Micros now) {
  step_at_ = now + kNextAttemptAfter;
  if (!services_.table.has_ranges()) return;
  if (waits_for_move()) {
    if (now < started_at_ + kWaitForMoveMax) return note_progress(now);
    return fail("keys are still moving to other slots; see RING RULES STATUS");
  }
  attempt_ = std::make_unique<ExportAttempt>(services_, options_);
  step_at_ = now;
  if (attempt_->needs_cut() && !options_.retries) sink_->hold_back();  // [backup-begins-again]
  stage_ = cut() ? Stage::cutting : Stage::reading;
  if (stage_ == Stage::cutting) return;
  note_progress(now);
  delay_visit(now);
}

// [backup-begins-again]. An attempt that gets no cut costs little, so only the deadline limits those.
void Export::lose_attempt(const Status& why, Micros now) {
  obstacle_ = why.message();
  if (cut()->has_cut()) {
    if (++lost_cuts_ == kCutsMax) return fail(concat(obstacle_, "; that was attempt ", kCutsMax));
    if (!sink_->begin_again()) return ask_for_retry(obstacle_);
    services_.clients.env().log.info(concat("the export to ", sink_->name(), " begins again: ", obstacle_));
    note_progress(now);
    attempt_->drop_pause();
    --pause_leg_;
  }
  if (now >= deadline_) return fail(concat(obstacle_, "; see RING STATUS"));
  attempt_->abandon_cut();
  stage_ = pause() ? Stage::reading : Stage::waiting;  // what the walk has read stays true during the pause
  step_at_ = attempt_->awaits_replies() ? deadline_ : now + kNextAttemptAfter;
  try_again(now);
}

void Export::backup_answered(const Lane& lane, const protocol::BackupReply& reply, Micros now) {
  if (cut()) cut()->on_reply(lane, reply, now);
}

void Export::note_progress(Micros now) {
  const Micros timeout = services_.clients.env().settings.number(Setting::request_timeout_ms) * kMicrosPerMilli;
  deadline_ = now + kPatience * timeout;
  sink_deadline_ = pause() && stage_ == Stage::reading ? now + timeout : deadline_;
}

// [move-waits-for-visits]. A key that moves could be missed, or be in the file twice.
bool Export::waits_for_move() const {
  const protocol::Placement& placement = services_.table.placement();
  return placement.changing() && !placement.holds_keys_back();
}

// [move-waits-for-visits]. A head holds moves back for request-timeout-ms after each read. So a still export that asks
// no slot, because its sink is slow or because it has come to the locks, asks a head whose answer it does not need.
void Export::delay_visit(Micros now) {
  visit_at_ = now + services_.clients.env().settings.number(Setting::request_timeout_ms) * kMicrosPerMilli / 4;
}

Micros Export::next_attempt() const {
  return std::min({step_at_, visit_at_, pause() ? pause()->next_tick() : kNever, cut() ? cut()->next_work() : kNever});
}

void Export::time_passed(Micros now) {
  if (cut() && now >= cut()->next_work()) {
    if (const Status works = cut()->work(now); !works.ok()) return lose_attempt(works, now);
    if (stage_ != Stage::reading) step_at_ = now;
  }
  if (pause()) {
    if (const Status lasts = pause()->check(now); !lasts.ok()) return end(lasts);
    if (now >= pause()->next_request()) submit_leg(pause_leg_, kRingPlace, Leg::write, pause()->request(now), now);
  }
  if (now >= visit_at_) {
    delay_visit(now);
    submit_leg(kVisitLeg, 0, Leg::read, ExportRead{ExportRead::Kind::settle, 0}.request(), now);
  }
  if (now >= step_at_) step(now);
}

void Export::step(Micros now) {
  const session::Client* const client = receiver();
  if (const auto denial = client != nullptr ? missing_right(*client) : std::nullopt) {
    return fail(concat("the export has lost a right that it needs: ", denial->text(client->login.name())));
  }
  if (attempt_ && attempt_->awaits_replies()) return fail("timed out waiting for the cluster; see RING STATUS");
  const Result<bool> ready = sink_->ready();
  if (!ready.ok()) return end(ready.status());
  if (sink_->passed_on_at() == now) note_progress(now);
  if (!*ready && now >= sink_deadline_) return fail(concat(sink_->name(), " has accepted no data for too long"));
  if (!*ready || (pause() && pause()->pending())) {
    step_at_ = now + BackgroundDisk::kPollInterval;
    return;
  }
  if (stage_ < Stage::reading) return await_cut(now);
  // The locks are read after the cut, so a key that has become a lock since then would be in the file twice.
  if (stage_ == Stage::reading && cut() && attempt_->has_new_lock_pattern())
    return lose_attempt({ErrorCode::unavailable, "a lock pattern was added during the export"}, now);
  ExportWalk& walk = attempt_->walk();
  if (stage_ == Stage::copying && !walk.has_bytes()) copy_keys();
  if (walk.has_bytes()) {
    sink_->append(walk.take_bytes());
    note_progress(now);
    if (walk.has_bytes()) return;
  }
  switch (stage_) {
    case Stage::waiting:
    case Stage::cutting:
    case Stage::copying:
      if (now >= deadline_) fail("timed out waiting for the nodes to send their keys; see RING STATUS");
      return;
    case Stage::reading:
      return begin_round(now);
    case Stage::read:
      stage_ = Stage::ended;
      return walk.finish();
    case Stage::ended:
      stage_ = Stage::finished;
      return sink_->finish();
    case Stage::finished:
      return end({});
  }
}

void Export::await_cut(Micros now) {
  if (now >= deadline_) return fail(concat(obstacle_, "; see RING STATUS"));
  if (stage_ == Stage::waiting) return begin_attempt(now);
  step_at_ = deadline_;  // each work() of the cut brings the next step
  if (!cut()->has_cut()) return;
  stage_ = Stage::reading;
  step_at_ = now;
  note_progress(now);
}

void Export::copy_keys() {
  const ExportAttempt::Copied copied = attempt_->copy_keys();
  if (copied == ExportAttempt::Copied::nothing) step_at_ = deadline_;
  if (copied == ExportAttempt::Copied::all) stage_ = Stage::read;
}

void Export::begin_round(Micros now) {
  const std::vector<ExportRead>& reads = attempt_->begin_round(now);
  if (reads.empty() && attempt_->needs_cut() && !cut()) {  // [still-export]
    stage_ = Stage::cutting;
    return attempt_->begin_cut();
  }
  if (reads.empty()) {
    stage_ = cut() ? Stage::copying : Stage::read;
    visit_at_ = kNever;
    if (pause()) pause()->release();
    return;
  }
  step_at_ = deadline_;  // legs that wait in line at a node have none
  if (is_slot(reads.front().place)) delay_visit(now);
  for (uint32_t leg = 0; leg < reads.size(); ++leg) {
    db_ = reads[leg].db;
    submit_leg(leg, reads[leg].place, Leg::read, reads[leg].request(), now);
  }
}

void Export::leg_ended(uint32_t leg, Ending /*ending*/, std::string_view reply, Micros now) {
  if (leg > pause_leg_) return;  // a visit, or the pause of an earlier attempt
  if (pause() && leg == pause_leg_) {
    if (const Status lasts = pause()->check(now); !lasts.ok()) return end(lasts);
    if (!reply.starts_with('+')) return fail(concat("writes could not be paused: ", error_text(reply)));
    return pause()->granted();
  }
  const bool passes = reply.starts_with("-TRYAGAIN ") || reply.starts_with("-BUSY ");
  if (passes && now + 2 * ExportAttempt::kRepeatAfter < deadline_) {
    attempt_->repeat_read(leg);
  } else {
    if (const Status taken = attempt_->take_reply(leg, reply); !taken.ok()) return end(taken);
    note_progress(now);
  }
  if (!attempt_->awaits_replies()) step_at_ = attempt_->end_round(now);
}

// [backup-begins-again]. A client that retries by itself gets the code TRYAGAIN. Any other shows the text to a person.
void Export::ask_for_retry(std::string why) {
  if (!options_.retries) return fail(concat(why, "; export again"));
  end({ErrorCode::unavailable, std::move(why), ErrorKind::try_again});
}

void Export::end(const Status& outcome) {
  const session::Environment& env = services_.clients.env();
  if (outcome.ok()) {
    const auto hashes = attempt_->walk().hashes_with_deadlines();
    const std::string caveat =
        hashes == 0 ? "" : concat(", including ", hashes, " with hash field TTLs, which Redis will not load");
    env.log.info(concat("the export to ", sink_->name(), " finished after ",
                        (env.now.mono - started_at_) / kMicrosPerMilli,
                        " ms: ", quantity_text(attempt_->walk().keys(), "key"), caveat));
  } else {
    env.log.warning(concat("the export to ", sink_->name(), " has failed: ", outcome.message()));
  }
  if (attempt_) attempt_->abandon_cut();
  --state_.running;
  if (!options_.functions_only) state_.on_ended(outcome);
  // The sink goes now: while legs are still out, the next save may make a file of the same name.
  answer(std::exchange(sink_, nullptr)->close(outcome));
}

}  // namespace chainring::router
