#include "router/export/export.h"

#include <algorithm>

#include "base/hex_id.h"
#include "base/quantity.h"
#include "protocol/error_kind.h"
#include "router/export/router_spools.h"
#include "session/client/connections.h"
#include "session/settings/setting_overrides.h"
#include "session/users/refusal_log.h"

namespace chainring::router {
namespace {

constexpr uint32_t kVisitLeg = UINT32_MAX;
// What a round aims at. While writes wait for the export, it hurries.
constexpr size_t kRoundBytes = size_t{16} << 10;
constexpr size_t kStillRoundBytes = size_t{512} << 10;
constexpr size_t kRestFromBytes = 2048;
constexpr Micros kRestMax = 2 * kMicrosPerMilli;
constexpr Micros kWaitForMoveMax = 600 * kMicrosPerSecond;
constexpr Micros kNextAttemptAfter = 50 * kMicrosPerMilli;
constexpr Micros kRepeatAfter = 5 * kMicrosPerMilli;

std::string subject_of(const ExportRead& read) {
  if (is_slot(read.place)) return concat("slot ", read.place);
  if (read.kind == ExportRead::Kind::tokens) return "the fencing tokens";
  if (read.kind == ExportRead::Kind::scripts) return "the scripts";
  return read.place == kLockPlace ? "the locks" : "the functions";
}

std::string_view error_text(std::string_view reply) {
  return reply.starts_with('-') ? reply.substr(1, reply.find('\r') - 1) : "unexpected reply";
}

bool has_new_lock_pattern(const std::vector<std::string>& rules, const std::vector<std::string>& earlier) {
  return std::ranges::any_of(rules, [&](const std::string& rule) {
    return protocol::is_lock_rule(rule) && std::ranges::count(earlier, rule) == 0;
  });
}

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
  if (!rules_ || stage_ > Stage::reading) return;
  const protocol::TableMessage& table = services_.table.message();
  // A key that was read, deleted, and made again under other rules could be read again in another slot.
  if (stage_ == Stage::reading && !cut_ && (table.rules != *rules_ || table.move.era != era_))
    return ask_for_retry("the placement rules changed during the export");
  if (table.generation != generation_)
    return fail("the cluster was recovered during the export; check it, and export again");
  // The file could replace a backup that has the keys [backup-kept].
  if (table.last_loss > version_) fail("slots lost their keys during the export; check the cluster, and export again");
}

void Export::begin_attempt(Micros now) {
  step_at_ = now + kNextAttemptAfter;
  if (!services_.table.has_ranges()) return;
  if (waits_for_move()) {
    if (now < started_at_ + kWaitForMoveMax) return note_progress(now);
    return fail("keys are still moving to other slots; see RING RULES STATUS");
  }
  const protocol::TableMessage& table = services_.table.message();
  rules_ = table.rules;
  generation_ = table.generation;
  era_ = table.move.era;
  version_ = table.version;
  step_at_ = now;
  needs_cut_ = version_of_cluster() >= kDeliveryVersion && !options_.functions_only;
  if (needs_cut_ && !options_.retries) sink_->hold_back();  // [backup-begins-again]
  if (needs_cut_ && !options_.still) {
    begin_cut();
  } else {
    const session::Clients& clients = services_.clients;
    if (options_.still) pause_.emplace(clients.pauses(), clients.env().settings.number(Setting::lease_ms));
    stage_ = Stage::reading;
    note_progress(now);
    delay_visit(now);
  }
  walk_ = std::make_unique<ExportWalk>(options_, services_.random.next(), version_of_cluster());
  walk_->set_origin({table.cluster_id, table.version, table.last_loss});
  engine::BackupConfig config{.is_point_in_time = needs_cut_ || pause_, .lock_prefixes = table.lock_prefixes};
  config.add_map_rules(table.rules);
  walk_->add_config(config);
}

void Export::begin_cut() {
  cut_ = std::make_unique<CutReader>(services_);
  stage_ = Stage::cutting;
}

// [backup-begins-again]. An attempt that gets no cut costs little, so only the deadline limits those.
void Export::lose_attempt(const Status& why, Micros now) {
  obstacle_ = why.message();
  if (cut_->has_cut()) {
    if (++lost_cuts_ == kCutsMax) return fail(concat(obstacle_, "; that was attempt ", kCutsMax));
    if (!sink_->begin_again()) return ask_for_retry(obstacle_);
    services_.clients.env().log.info(concat("the export to ", sink_->name(), " begins again: ", obstacle_));
    note_progress(now);
    pause_.reset();
    --pause_leg_;
  }
  if (now >= deadline_) return fail(concat(obstacle_, "; see RING STATUS"));
  std::exchange(cut_, nullptr)->abandon();
  stage_ = pause_ ? Stage::reading : Stage::waiting;  // what the walk has read stays true during the pause
  step_at_ = round_.missing > 0 ? deadline_ : now + kNextAttemptAfter;
  try_again(now);
}

void Export::backup_answered(const Lane& lane, const protocol::BackupReply& reply, Micros now) {
  if (cut_) cut_->on_reply(lane, reply, now);
}

void Export::note_progress(Micros now) {
  const Micros timeout = services_.clients.env().settings.number(Setting::request_timeout_ms) * kMicrosPerMilli;
  deadline_ = now + kPatience * timeout;
  sink_deadline_ = pause_ && stage_ == Stage::reading ? now + timeout : deadline_;
}

// [move-waits-for-visits]. A key that moves could be missed, or be in the file twice.
bool Export::waits_for_move() const {
  const protocol::Placement& placement = services_.table.placement();
  return placement.changing() && !placement.holds_keys_back();
}

// [move-waits-for-visits]. A head holds moves back for request-timeout-ms after each read. So an export that reads no
// slot, because its sink is slow or because it has come to the locks, asks a head whose answer it does not need.
void Export::delay_visit(Micros now) {
  visit_at_ = now + services_.clients.env().settings.number(Setting::request_timeout_ms) * kMicrosPerMilli / 4;
}

Micros Export::next_attempt() const {
  return std::min({step_at_, visit_at_, pause_ ? pause_->next_tick() : kNever, cut_ ? cut_->next_work() : kNever});
}

void Export::time_passed(Micros now) {
  if (cut_ && now >= cut_->next_work()) {
    if (const Status works = cut_->work(now); !works.ok()) return lose_attempt(works, now);
    if (stage_ != Stage::reading) step_at_ = now;
  }
  if (pause_) {
    if (const Status lasts = pause_->check(now); !lasts.ok()) return end(lasts);
    if (now >= pause_->next_request()) submit_leg(pause_leg_, kRingPlace, Leg::write, pause_->request(now), now);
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
  if (round_.missing > 0) return fail("timed out waiting for the cluster; see RING STATUS");
  const Result<bool> ready = sink_->ready();
  if (!ready.ok()) return end(ready.status());
  if (sink_->passed_on_at() == now) note_progress(now);
  if (!*ready && now >= sink_deadline_) return fail(concat(sink_->name(), " has accepted no data for too long"));
  if (!*ready || (pause_ && pause_->pending())) {
    step_at_ = now + BackgroundDisk::kPollInterval;
    return;
  }
  if (stage_ < Stage::reading) return await_cut(now);
  // The locks are read after the cut, so a key that has become a lock since then would be in the file twice.
  if (stage_ == Stage::reading && cut_ && rules_ && has_new_lock_pattern(services_.table.message().rules, *rules_))
    return lose_attempt({ErrorCode::unavailable, "a lock pattern was added during the export"}, now);
  if (stage_ == Stage::copying && !walk_->has_bytes()) copy_keys();
  if (walk_->has_bytes()) {
    sink_->append(walk_->take_bytes());
    note_progress(now);
    if (walk_->has_bytes()) return;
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
      return walk_->finish();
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
  if (!cut_->has_cut()) return;
  stage_ = Stage::reading;
  step_at_ = now;
  note_progress(now);
}

void Export::copy_keys() {
  if (std::optional<std::string> records = cut_->take()) return walk_->add_records(*std::move(records));
  if (!cut_->is_taken()) {
    step_at_ = deadline_;
    return;
  }
  walk_->count_keys(cut_->keys(), cut_->hashes_with_deadlines());
  cut_.reset();
  stage_ = Stage::read;
}

void Export::begin_round(Micros now) {
  round_ = {.reads = walk_->next_round(round_reads_), .began_at = now};
  if (round_.reads.empty()) {
    if (needs_cut_ && !cut_) return begin_cut();  // [still-export]
    stage_ = cut_ ? Stage::copying : Stage::read;
    visit_at_ = kNever;
    if (pause_) pause_->release();
    return;
  }
  step_at_ = deadline_;  // legs that wait in line at a node have none
  if (is_slot(round_.reads.front().place)) delay_visit(now);
  for (const ExportRead& read : round_.reads) {
    db_ = read.db;
    submit_leg(static_cast<uint32_t>(round_.missing++), read.place, Leg::read, read.request(), now);
  }
}

void Export::leg_ended(uint32_t leg, Ending /*ending*/, std::string_view reply, Micros now) {
  if (leg > pause_leg_) return;  // a visit, or the pause of an earlier attempt
  if (pause_ && leg == pause_leg_) {
    if (const Status lasts = pause_->check(now); !lasts.ok()) return end(lasts);
    if (!reply.starts_with('+')) return fail(concat("writes could not be paused: ", error_text(reply)));
    return pause_->granted();
  }
  ExportRead& read = round_.reads[leg];
  const bool passes = reply.starts_with("-TRYAGAIN ") || reply.starts_with("-BUSY ");
  if (passes && now + 2 * kRepeatAfter < deadline_) {
    round_.repeats = true;
    walk_->repeat(std::move(read));
  } else if (walk_->take(read, reply)) {
    // A router that has just started knows the settings by the time that the leader has answered it.
    if (read.kind == ExportRead::Kind::tokens)
      walk_->add_config({.settings = services_.clients.overrides().cluster_wide()});
    note_progress(now);
  } else {
    return fail(concat(subject_of(read), " could not be read: ", error_text(reply)));
  }
  round_.reply_bytes += reply.size();
  if (--round_.missing == 0) end_round(now);
}

// It rests as long as the round took, so it slows down when the cluster is busy.
void Export::end_round(Micros now) {
  const size_t fitting = round_.reads.size() * (pause_ ? kStillRoundBytes : kRoundBytes) / (round_.reply_bytes + 1);
  round_reads_ = std::clamp<size_t>(fitting, 1, std::min(2 * round_reads_, kRoundReadsMax));
  step_at_ = now;
  if (round_.repeats) {
    step_at_ += kRepeatAfter;
  } else if (!pause_ && round_.reply_bytes >= kRestFromBytes) {
    step_at_ += std::min(now - round_.began_at, kRestMax);
  }
}

// [backup-begins-again]. A client that retries by itself gets the code TRYAGAIN. Any other shows the text to a person.
void Export::ask_for_retry(std::string why) {
  if (!options_.retries) return fail(concat(why, "; export again"));
  end({ErrorCode::unavailable, std::move(why), ErrorKind::try_again});
}

void Export::end(const Status& outcome) {
  const session::Environment& env = services_.clients.env();
  if (outcome.ok()) {
    const auto hashes = walk_->hashes_with_deadlines();
    const std::string caveat =
        hashes == 0 ? "" : concat(", including ", hashes, " with hash field TTLs, which Redis will not load");
    env.log.info(concat("the export to ", sink_->name(), " finished after ",
                        (env.now.mono - started_at_) / kMicrosPerMilli, " ms: ", quantity_text(walk_->keys(), "key"),
                        caveat));
  } else {
    env.log.warning(concat("the export to ", sink_->name(), " has failed: ", outcome.message()));
  }
  if (cut_) std::exchange(cut_, nullptr)->abandon();
  --state_.running;
  if (!options_.functions_only) state_.on_ended(outcome);
  // The sink goes now: while legs are still out, the next save may make a file of the same name.
  answer(std::exchange(sink_, nullptr)->close(outcome));
}

}  // namespace chainring::router
