#include "router/export/attempt.h"

#include <algorithm>
#include <utility>

#include "session/settings/setting_overrides.h"

namespace chainring::router {
namespace {

// What a round aims at. While writes wait for the export, it hurries.
constexpr size_t kRoundBytes = size_t{16} << 10;
constexpr size_t kStillRoundBytes = size_t{512} << 10;
constexpr size_t kRestFromBytes = 2048;
constexpr Micros kRestMax = 2 * kMicrosPerMilli;

std::string subject_of(const ExportRead& read) {
  if (is_slot(read.place)) return concat("slot ", read.place);
  if (read.kind == ExportRead::Kind::tokens) return "the fencing tokens";
  if (read.kind == ExportRead::Kind::scripts) return "the scripts";
  return read.place == kLockPlace ? "the locks" : "the functions";
}

}  // namespace

std::string_view error_text(std::string_view reply) {
  return reply.starts_with('-') ? reply.substr(1, reply.find('\r') - 1) : "unexpected reply";
}

ExportAttempt::ExportAttempt(Services& services, const ExportOptions& options)
    : services_(services),
      rules_(services.table.message().rules),
      generation_(services.table.message().generation),
      era_(services.table.message().move.era),
      map_version_(services.table.message().version),
      walk_(options, services.random.next()) {
  const session::Clients& clients = services.clients;
  if (options.still) pause_.emplace(clients.pauses(), clients.env().settings.number(Setting::lease_ms));
  describe_cluster();
}

void ExportAttempt::describe_cluster() {
  const protocol::TableMessage& table = services_.table.message();
  walk_.set_origin({table.cluster_id, table.version, table.last_loss});
  engine::BackupConfig config{.is_point_in_time = true, .lock_prefixes = table.lock_prefixes};
  config.add_map_rules(table.rules);
  walk_.add_config(config);
}

bool ExportAttempt::has_other_rules() const {
  const protocol::TableMessage& table = services_.table.message();
  return table.rules != rules_ || table.move.era != era_;
}

bool ExportAttempt::has_new_lock_pattern() const {
  return std::ranges::any_of(services_.table.message().rules, [this](const std::string& rule) {
    return protocol::is_lock_rule(rule) && std::ranges::count(rules_, rule) == 0;
  });
}

Status ExportAttempt::check_no_loss() const {
  const protocol::TableMessage& table = services_.table.message();
  if (table.generation != generation_)
    return {ErrorCode::unavailable, "the cluster was recovered during the export; check it, and export again"};
  // The file could replace a backup that has the keys [backup-kept].
  if (table.last_loss > map_version_)
    return {ErrorCode::unavailable, "slots lost their keys during the export; check the cluster, and export again"};
  return {};
}

void ExportAttempt::abandon_cut() {
  if (cut_) std::exchange(cut_, nullptr)->abandon();
}

ExportAttempt::Copied ExportAttempt::copy_keys() {
  if (std::optional<std::string> records = cut_->take()) {
    walk_.add_records(*std::move(records));
    return Copied::some;
  }
  if (!cut_->is_taken()) return Copied::nothing;
  walk_.count_keys(cut_->keys(), cut_->hashes_with_deadlines());
  cut_.reset();
  return Copied::all;
}

const std::vector<ExportRead>& ExportAttempt::begin_round(Micros now) {
  round_ = {.reads = walk_.next_round(round_reads_), .began_at = now};
  round_.missing = round_.reads.size();
  return round_.reads;
}

Status ExportAttempt::take_reply(uint32_t leg, std::string_view reply) {
  const ExportRead& read = round_.reads[leg];
  if (!walk_.take(read, reply))
    return {ErrorCode::unavailable, concat(subject_of(read), " could not be read: ", error_text(reply))};
  // A router that has just started knows the settings by the time that the leader has answered it.
  if (read.kind == ExportRead::Kind::tokens) {
    std::map<std::string, std::string> settings = services_.clients.overrides().cluster_wide();
    settings.erase("standby-of");  // a restore must neither promote nor demote a cluster [standby-state]
    walk_.add_config({.settings = std::move(settings)});
  }
  round_.reply_bytes += reply.size();
  --round_.missing;
  return {};
}

void ExportAttempt::repeat_read(uint32_t leg) {
  walk_.repeat(std::move(round_.reads[leg]));
  round_.repeats = true;
  --round_.missing;
}

// It rests as long as the round took, so it slows down when the cluster is busy.
Micros ExportAttempt::end_round(Micros now) {
  const size_t fitting = round_.reads.size() * (pause_ ? kStillRoundBytes : kRoundBytes) / (round_.reply_bytes + 1);
  round_reads_ = std::clamp<size_t>(fitting, 1, std::min(2 * round_reads_, kRoundReadsMax));
  if (round_.repeats) return now + kRepeatAfter;
  if (pause_ || round_.reply_bytes < kRestFromBytes) return now;
  return now + std::min(now - round_.began_at, kRestMax);
}

}  // namespace chainring::router
