#include "supervisor/up/loss_notice.h"

#include <algorithm>
#include <filesystem>
#include <functional>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/quantity.h"
#include "base/text.h"
#include "base/utf8.h"
#include "client/up_advice.h"
#include "coordinator/report/findings.h"
#include "engine/rdb/backup_file.h"
#include "io/directory.h"
#include "io/real_clock.h"
#include "supervisor/up/probe.h"
#include "supervisor/up/stop_outcome.h"

namespace chainring::supervisor {
namespace {

constexpr Micros kLossCheckInterval = kMicrosPerSecond;
constexpr Micros kWorkerLossCheckInterval = 5 * kMicrosPerSecond;  // `up` does not see the exit of a worker
constexpr size_t kBackupsNamedMax = 4;

// The files of SAVE and BGSAVE at all routers, with those that were kept. The newest comes first.
std::vector<std::string> find_backups(const ClusterPlan& plan, std::string_view name) {
  namespace fs = std::filesystem;
  const std::string kept = engine::kept_backup_prefix(name);
  std::vector<std::pair<fs::file_time_type, std::string>> found;
  for (const PlannedProcess& process : plan.with_role(kRouterRole)) {
    const Result<io::DirectoryListing> listing = io::list_directory(data_directory(process));
    if (!listing) continue;
    for (const std::string& file : listing->files) {
      const std::string path = concat(data_directory(process), '/', file);
      std::error_code ignored;
      if (file == name || file.starts_with(kept)) found.emplace_back(fs::last_write_time(path, ignored), path);
    }
  }
  std::ranges::sort(found, std::greater());
  std::vector<std::string> paths;
  for (auto& [time, path] : found) paths.push_back(std::move(path));
  return paths;
}

}  // namespace

// Every node process registers as a new member. So the loss belongs to this start if it came after the registration of
// a process that this `up` runs.
void LossNotice::check_start(const client::StatusReport& report) {
  const client::StatusReport::Loss loss = report.last_loss.value_or(client::StatusReport::Loss());
  known_version_ = loss.version;
  node_exits_ = cluster_.node_exits();
  if (cluster_.plan().workers > 1) ask_at_ = io::read_mono() + kWorkerLossCheckInterval;
  if (const std::optional<client::StatusReport::WentBack>& back = report.went_back) {
    known_start_ = back->version;
    const auto reader = std::ranges::find(report.members, back->last_reader, &client::StatusReport::Member::id);
    if (reader != report.members.end() && reader->state != client::NodeState::gone)
      output_.trouble(printable(back->text));
  }
  for (const client::StatusReport::Problem& problem : report.problems) {  // [data-never-hidden]
    if (!coordinator::is_kind(problem, protocol::Problem::other_cluster_data)) continue;
    output_.trouble(
        client::with_up_directory(printable(concat("PROBLEM: ", problem.what, ". Next: ", problem.next)), directory_));
  }
  warn_of_single_copies(report);
  if (report.upgrade && report.upgrade->is_under_way())
    output_.trouble(printable(concat(report.upgrade->text, ". Next: ", report.upgrade->next)));
  for (const std::string& name : cluster_.running(kNodeRole)) {
    int64_t newest = 0;
    for (const client::StatusReport::Member& member : report.members) {
      if (node_of_member(member.name) == name) newest = std::max(newest, member.id);
    }
    if (newest != 0 && newest <= loss.last_member) return tell(loss);
  }
}

// Slots that were saved without a leader start with one copy [one-log-wins].
void LossNotice::warn_of_single_copies(const client::StatusReport& report) const {
  if (report.copies < 2 || cluster_.running(kNodeRole).size() < 2) return;
  const int64_t slots = slots_with_one_copy(report);
  if (slots == 0) return;
  output_.trouble(concat(quantity_text(slots, "slot has", "slots have"),
                         " only one copy until the other nodes have copied them; see `chainring status`"));
}

void LossNotice::check_running(Micros now) {
  if (std::exchange(node_exits_, cluster_.node_exits()) != cluster_.node_exits()) {
    lapsed_by_ = now + 2 * settings_.number(Setting::lease_ms) * kMicrosPerMilli;
    ask_at_ = std::min(ask_at_, now + kLossCheckInterval);
  }
  if (now < ask_at_) return;
  const Result<client::StatusReport> report =
      ring_status(cluster_.plan(), client::parent_login(settings_), kCoordinatorRole);
  const bool is_over = report && report->slots.served == kSlotCount && now >= lapsed_by_;
  ask_at_ = io::read_mono() + (is_over ? kWorkerLossCheckInterval : kLossCheckInterval);
  if (is_over && cluster_.plan().workers == 1) ask_at_ = kNever;
  if (report && report->went_back && report->went_back->version > known_start_) {
    known_start_ = report->went_back->version;
    output_.trouble(printable(report->went_back->text));
  }
  if (!report || !report->last_loss || report->last_loss->version <= known_version_) return;
  known_version_ = report->last_loss->version;
  tell(*report->last_loss);
}

void LossNotice::tell(const client::StatusReport::Loss& loss) const {
  if (loss.slots == 0) return;  // a recovery, which the operator ran and which has said what it loses
  const bool all = loss.slots == kSlotCount;
  output_.trouble(
      all ? "all keys are gone: no node had a saved copy of them, so the cluster started EMPTY (locks are kept)"
          : concat("the keys of ", loss.slots, " of ", kSlotCount,
                   " slots are gone: no copy of them was left, so these slots started EMPTY"));
  name_backups(all);
}

void LossNotice::name_backups(bool all_slots) const {
  const std::vector<std::string> backups = find_backups(cluster_.plan(), settings_.text(Setting::dbfilename));
  if (backups.empty()) return output_.trouble(concat("there is no backup from SAVE or BGSAVE in ", directory_));
  output_.trouble(
      concat("the last backup is ", backups[0], "; `chainring import ", backups[0], " --dir ", directory_,
             all_slots ? "` restores it" : " --replace` restores it, and also overwrites the keys that are left"));
  const std::string_view name = settings_.text(Setting::dbfilename);
  if (std::filesystem::path(backups[0]).filename() == name) {
    output_.trouble(concat("the next SAVE or BGSAVE renames that file to ", engine::kept_backup_prefix(name), "*"));
  }
  for (size_t i = 1; i < std::min(backups.size(), kBackupsNamedMax); ++i) {
    output_.trouble(concat("an older backup is ", backups[i]));
  }
}

}  // namespace chainring::supervisor
