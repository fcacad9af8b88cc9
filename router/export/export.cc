#include "router/export/export.h"

#include <algorithm>

#include "base/activity.h"
#include "base/hex_id.h"
#include "base/quantity.h"
#include "protocol/error_kind.h"
#include "protocol/wire/questions.h"
#include "protocol/wire/runs.h"
#include "router/export/router_spools.h"
#include "session/client/connections.h"
#include "session/users/refusal_log.h"

namespace chainring::router {
namespace {

constexpr uint32_t kVisitLeg = UINT32_MAX;
constexpr Micros kWaitForMoveMax = 600 * kMicrosPerSecond;
constexpr Micros kNextAttemptAfter = 50 * kMicrosPerMilli;

}  // namespace

void ExportsState::prepare_spools(session::Clients& clients) {
  if (!std::exchange(has_had_spools, true)) remove_old_spools(clients);
}

Export::Export(Services& services, const session::ClientRequest& request, Micros deadline, const ExportOptions& options,
               ExportsState& state, std::unique_ptr<ExportSink> sink)
    : Operation(services, request, deadline),
      command_(request.command->id),
      options_(options),
      state_(state),
      sink_(std::move(sink)) {}

Export::~Export() {
  if (!fiber_ || fiber_->idle()) return;
  outcome_ = {ErrorCode::unavailable, "this router is stopping"};
  fiber_->resume();
}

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
  if (command_ != protocol::CommandId::sync && !options_.is_followed && state_.history.running_since)
    return "ERR Background save already in progress";
  if (state_.running < kRunningMax) return {};
  return concat("ERR ", kRunningMax, " exports are already running on this router; try again later");
}

void Export::start(Micros now) {
  if (const std::string why = refusal(); !why.empty())
    return sink_ ? answer(sink_->close({ErrorCode::unavailable, why.substr(why.find(' ') + 1)})) : answer_error(why);
  session::Clients& clients = services_.clients;
  if (command_ == protocol::CommandId::sync) {
    sink_ = std::make_unique<ClientSink>(clients, ticket_.client, draw_hex_id(services_.random));
  } else if (!sink_) {
    sink_ = std::make_unique<FileSink>(clients, state_.history);
  }
  if (command_ == protocol::CommandId::bgsave) detach("+Background saving started\r\n");
  state_.prepare_spools(clients);
  ++state_.running;
  if (is_backup()) state_.on_begun();
  started_at_ = now_ = now;
  note_progress();
  clients.env().log.info(
      concat("an export to ", sink_->name(), " begins", options_.still ? "; all writes wait for it" : ""));
}

// ---- the sequence

void Export::run() {
  const Activity activity(*this);
  try {
    keep_up();
    while (!attempt()) begin_again();
    finish_file();
  } catch (const Failed&) {
    ASSERT(!outcome_.ok(), "a failure has a cause");
  }
}

bool Export::attempt() {
  try {
    if (options_.still) {  // [still-export]
      begin_attempt();
      settle_slots();
      read_functions_and_locks();
      while (!take_cut()) await_sink();  // what it has read stays true during the pause
      visit_at_ = kNever;
      pause()->release();
    } else {
      begin_attempt();
      while (!options_.functions_only && !take_cut()) begin_attempt();
      read_functions_and_locks();
    }
    has_moment_ = true;
    if (!options_.functions_only) copy_keys();
    return true;
  } catch (const LostCut&) {
    return false;
  }
}

void Export::begin_attempt() {
  for (await_sink(); !services_.table.has_ranges() || waits_for_move(); step(now_ + kNextAttemptAfter)) {
    if (now_ >= deadline_) fail(concat(obstacle_, "; see RING STATUS"));
    if (!services_.table.has_ranges()) continue;
    if (now_ >= started_at_ + kWaitForMoveMax) fail("keys are still moving to other slots; see RING RULES STATUS");
    note_progress();
  }
  attempt_ = std::make_unique<ExportAttempt>(services_, options_);
  if (!options_.functions_only && !options_.retries) sink_->hold_back();  // [backup-begins-again]
  if (pause() == nullptr) return;
  note_progress();
  await_sink();
  visit_at_ = now_;
}

// Each head names those of its slots in which no write is under way. The pause keeps them so [still-export].
void Export::settle_slots() {
  if (services_.links.transport().version().current() < kGrowthVersion) return attempt_->walk().settle_each_slot();
  const std::string question = protocol::encode_question(protocol::Question::settled);
  while (!attempt_->unsettled().empty()) {
    if (now_ >= deadline_) {
      fail(concat("slot ", attempt_->unsettled().first(), " is not served, or its writes do not end; see RING STATUS"));
    }
    SlotsOfLanes slots_of;
    attempt_->unsettled().add_by_head(services_.links, slots_of);
    for (auto& [lane, slots] : slots_of) {
      if (std::ranges::count(calls(), lane, &SlotsCall::lane) == 0) send_own_call(*lane, 0, std::move(slots), question);
    }
    step(now_ + ExportAttempt::kRepeatAfter);
  }
  forget_calls();
  note_progress();
}

// An attempt that gets no cut costs little, so only the deadline limits those [backup-begins-again].
bool Export::take_cut() {
  attempt_->begin_cut(options_);
  while (cut() != nullptr && !cut()->has_cut() && now_ < deadline_) {
    yield(deadline_);  // the work of the cut ends this
    await_sink();
  }
  if (cut() != nullptr && cut()->has_cut()) {
    sink_->note_cut(cut()->number());
    note_progress();
    return true;
  }
  if (now_ >= deadline_) fail(concat(obstacle_, "; see RING STATUS"));
  rest(now_ + kNextAttemptAfter);
  return false;
}

void Export::read_functions_and_locks() {
  while (true) {
    pass_on_bytes();
    // The locks are read after the cut, so a key that has become a lock since then would be in the file twice.
    if (cut() != nullptr && attempt_->has_new_lock_pattern()) {
      obstacle_ = "a lock pattern was added during the export";
      throw LostCut();
    }
    const std::vector<ExportRead>& reads = attempt_->begin_round(now_);
    if (reads.empty()) return;
    for (uint32_t leg = 0; leg < reads.size(); ++leg) {
      db_ = reads[leg].db;
      submit_leg(leg, reads[leg].place, Leg::read, reads[leg].request(), now_);
    }
    await_replies();
    step(attempt_->end_round(now_));
  }
}

void Export::copy_keys() {
  for (auto copied = ExportAttempt::Copied::some; copied != ExportAttempt::Copied::all;) {
    if (copied == ExportAttempt::Copied::nothing && now_ >= deadline_)
      fail("timed out waiting for the nodes to send their keys; see RING STATUS");
    yield(copied == ExportAttempt::Copied::nothing ? deadline_ : now_);
    await_sink();
    copied = attempt_->copy_keys();
    pass_on_bytes();
  }
}

// [backup-begins-again]
void Export::begin_again() {
  attempt_->abandon_cut();
  attempt_->drop_pause();
  --pause_leg_;
  has_moment_ = false;
  visit_at_ = kNever;
  if (++lost_cuts_ == kCutsMax) fail(concat(obstacle_, "; that was attempt ", kCutsMax));
  if (!sink_->begin_again()) ask_for_retry(obstacle_);
  services_.clients.env().log.info(concat("the export to ", sink_->name(), " begins again: ", obstacle_));
  note_progress();
  await_replies();
  rest(now_ + kNextAttemptAfter);
}

void Export::finish_file() {
  attempt_->walk().finish();
  step(now_);
  pass_on_bytes();
  sink_->finish();
  is_sink_finished_ = true;
  step(now_);
}

// ---- waiting

void Export::yield(Micros until) {
  wake_at_ = until;
  fiber_->suspend();
  if (!outcome_.ok()) throw Failed();
  keep_up();
}

// It gives way at least once [short-turns].
void Export::rest(Micros until) {
  yield(until);
  while (now_ < until) yield(until);
}

void Export::step(Micros not_before) {
  rest(not_before);
  await_sink();
}

// Returns when the sink takes more, and the pause is known to hold or to have held.
void Export::await_sink() {
  while (true) {
    const session::Client* const client = receiver();
    if (const auto denial = client != nullptr ? missing_right(*client) : std::nullopt)
      fail(concat("the export has lost a right that it needs: ", denial->text(client->login.name())));
    const Result<bool> ready = sink_->ready();
    check(ready.status());
    if (sink_->passed_on_at() == now_) note_progress();
    if (*ready && (pause() == nullptr || !pause()->pending())) return;
    if (!*ready && now_ >= sink_deadline_) fail(concat(sink_->name(), " has accepted no data for too long"));
    rest(now_ + BackgroundDisk::kPollInterval);
  }
}

// Legs that wait in line at a node have no deadline of their own.
void Export::await_replies() {
  while (attempt_->awaits_replies()) {
    if (now_ >= deadline_) fail("timed out waiting for the cluster; see RING STATUS");
    yield(deadline_);
  }
}

// REQUIRES: the sink is ready.
void Export::pass_on_bytes() {
  for (ExportWalk& walk = attempt_->walk(); walk.has_bytes();) {
    sink_->append(walk.take_bytes());
    note_progress();
    if (walk.has_bytes()) step(now_);
  }
}

// Does what is due wherever the sequence waits.
void Export::keep_up() {
  // A router that stops waits for clients only, and for what its disk has been given.
  if (state_.stopping && command_ == protocol::CommandId::bgsave && !is_sink_finished_) fail("this router is stopping");
  if (attempt_ && !has_moment_) {
    // A still export takes its cut last, and the file already names the rules with which it began.
    if (pause() != nullptr && cut() == nullptr && attempt_->has_other_rules())
      ask_for_retry("the placement rules changed during the export");
    check(attempt_->check_no_loss());
  }
  if (pause() != nullptr) {
    check(pause()->check(now_));
    if (now_ >= pause()->next_request()) {
      // The request has its own time, so that it does not take the blame when the export runs into its deadline.
      const Micros of_export = std::exchange(deadline_, now_ + kPatience * request_timeout());
      submit_leg(pause_leg_, kRingPlace, Leg::write, pause()->request(now_), now_);
      deadline_ = of_export;
    }
  }
  // A head holds moves back for request-timeout-ms after each such question [move-waits-for-visits].
  if (now_ >= visit_at_) {
    visit_at_ = now_ + request_timeout() / 4;
    submit_leg(kVisitLeg, 0, Leg::read, protocol::encode_question(protocol::Question::visit), now_);
  }
  if (cut() == nullptr) return;
  if (const std::string ops = cut()->take_deadline_ops(); !ops.empty()) check(sink_->append_deadlines(ops));
  if (now_ < cut()->next_work()) return;
  const Status works = cut()->work(now_);
  if (works.ok()) return;
  obstacle_ = works.message();
  if (cut()->has_cut()) throw LostCut();
  attempt_->abandon_cut();
}

void Export::check(const Status& status) {
  if (status.ok()) return;
  outcome_ = status;
  throw Failed();
}

void Export::fail(std::string why, ErrorKind kind) {
  outcome_ = {ErrorCode::unavailable, std::move(why), kind};
  throw Failed();
}

// [backup-begins-again]. A client that retries by itself gets the code TRYAGAIN. Any other shows the text to a person.
void Export::ask_for_retry(std::string why) {
  if (!options_.retries) fail(concat(why, "; export again"));
  fail(std::move(why), ErrorKind::try_again);
}

Micros Export::request_timeout() const {
  return services_.clients.env().settings.number(Setting::request_timeout_ms) * kMicrosPerMilli;
}

void Export::note_progress() {
  deadline_ = now_ + kPatience * request_timeout();
  sink_deadline_ = pause() != nullptr && !has_moment_ ? now_ + request_timeout() : deadline_;
}

// [move-waits-for-visits]. A key that moves could be missed, or be in the file twice.
bool Export::waits_for_move() const {
  const protocol::Placement& placement = services_.table.placement();
  return placement.changing() && !placement.holds_keys_back();
}

// ---- the hooks

Micros Export::next_attempt() const {
  if (!outcome_.ok()) return 0;
  return std::min({wake_at_, visit_at_, pause() ? pause()->next_tick() : kNever, cut() ? cut()->next_work() : kNever});
}

void Export::time_passed(Micros now) {
  now_ = now;
  if (fiber_ ? fiber_->resume() : fiber_.emplace().start(*this)) end();
}

void Export::backup_answered(const Lane& lane, const protocol::BackupReply& reply, Micros now) {
  if (cut()) cut()->on_reply(lane, reply, now);
}

void Export::call_answered(SlotsCall& /*call*/, const protocol::SlotsReply& reply, std::string_view body,
                           Micros /*now*/) {
  if (body.starts_with('+')) attempt_->unsettled().note_settled(reply.answered);
}

void Export::leg_ended(uint32_t leg, Ending /*ending*/, std::string_view reply, Micros now) {
  if (leg > pause_leg_ || !outcome_.ok()) return;  // the former is a visit, or the pause of an earlier attempt
  now_ = now;
  outcome_ = take_answer(leg, reply);
  if (!attempt_->awaits_replies()) wake_at_ = now;
}

Status Export::take_answer(uint32_t leg, std::string_view reply) {
  if (pause() && leg == pause_leg_) {
    if (Status lasts = pause()->check(now_); !lasts.ok()) return lasts;
    if (!reply.starts_with('+'))
      return {ErrorCode::unavailable, concat("writes could not be paused: ", error_text(reply))};
    pause()->granted();
    return {};
  }
  const bool passes = reply.starts_with("-TRYAGAIN ") || reply.starts_with("-BUSY ");
  if (passes && now_ + 2 * ExportAttempt::kRepeatAfter < deadline_) {
    attempt_->repeat_read(leg);
    return {};
  }
  note_progress();
  return attempt_->take_reply(leg, reply);
}

void Export::end() {
  const session::Environment& env = services_.clients.env();
  if (outcome_.ok()) {
    const auto hashes = attempt_->walk().hashes_with_deadlines();
    const std::string caveat = hashes == 0 || options_.is_followed
                                   ? ""
                                   : concat(", including ", hashes, " with hash field TTLs, which Redis will not load");
    env.log.info(concat("the export to ", sink_->name(), " finished after ",
                        (env.now.mono - started_at_) / kMicrosPerMilli,
                        " ms: ", quantity_text(attempt_->walk().keys(), "key"), caveat));
  } else {
    env.log.warning(concat("the export to ", sink_->name(), " has failed: ", outcome_.message()));
  }
  if (attempt_) attempt_->abandon_cut();
  --state_.running;
  if (is_backup()) state_.on_ended(outcome_);
  if (is_backup() && outcome_.ok() && !options_.confirms) state_.on_stored();  // [backup-remembered]
  // The sink goes now: while legs are still out, the next save may make a file of the same name.
  answer(std::exchange(sink_, nullptr)->close(outcome_));
}

}  // namespace chainring::router
